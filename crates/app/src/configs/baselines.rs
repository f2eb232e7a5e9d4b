//! Reads and sets the baselines of `rollcall config apply`. They change no configuration, so no rule holds for them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rollcall_api_types::configurations::{self as api, BaselinesQuery, MAX_BASELINES, NamedBaseline};
use rollcall_api_types::{ApiError, Name, Page, U64};
use rollcall_configs::draft::{self, store_key, table_key};
use rollcall_configs::refusal::Refusal;
use rollcall_consensus::Store;
use rollcall_consensus::parts::baselines::{self as part, Baseline, Command, Outcome, Owner};
use rollcall_consensus::parts::configurations::Key;
use rollcall_core::{Limit, Limits};
use rollcall_node::Subject;

use crate::configs::api_values::{key_of, namespace_id};
use crate::configs::disk_reads::DiskReads;
use crate::configs::request_error::RequestError;
use crate::request::sender::Sender;

/// Longest source or alias, in characters.
const MAX_NAME: usize = 256;
/// Number of baselines that a scan holds at a time.
const SCAN_STEP: usize = 1_000;

/// New baselines. One without an owner keeps the one that it has.
type NewBaselines = BTreeMap<Key, (Baseline, Option<Owner>)>;

fn shown(stored: Baseline, owner: Owner) -> api::Baseline {
    api::Baseline {
        before: stored.before,
        after: stored.after,
        submitted: stored.submitted,
        owner: (owner != Owner::default()).then_some(api::BaselineOwner {
            source: owner.source,
            revision: U64(owner.revision),
            alias: owner.alias,
        }),
    }
}

/// What `config apply` remembers.
#[derive(Debug)]
pub struct Baselines {
    pub(super) store: Store,
    pub(super) rows: Arc<DiskReads>,
}

impl Baselines {
    /// A page of the baselines that `sender` may read.
    ///
    /// # Errors
    /// A wrong namespace or cursor, or an error of the store.
    pub async fn page(
        &self,
        query: &BaselinesQuery,
        sender: &Sender,
    ) -> Result<Page<NamedBaseline>, RequestError> {
        let (namespace, limit) = (namespace_id(&query.namespace)?.to_owned(), query.paging.limit);
        let below = query
            .paging
            .after::<(String, String)>()?
            .map(|(group, data_id)| Key {
                namespace: namespace.as_str().into(),
                group: group.into(),
                data_id: data_id.into(),
            });
        let scope = sender.scope.clone();
        let found = self.rows.read(move |rows| {
            let is_readable = |key: &Key| scope.shows(&table_key(key));
            part::page(
                rows,
                Some(&namespace),
                below.as_ref(),
                limit.get() + 1,
                &is_readable,
            )
        });
        let items = found
            .await?
            .into_iter()
            .map(|(key, stored, owner)| NamedBaseline {
                group: key.group.into(),
                name: key.data_id.into(),
                baseline: shown(stored, owner),
            });
        Ok(Page::first(items, limit, |item| {
            (item.group.clone(), item.name.clone())
        }))
    }

    /// The baseline of one configuration as this member has it, or an empty one.
    ///
    /// # Errors
    /// A wrong name, or an error of the store.
    pub async fn of(&self, name: &Name) -> Result<api::Baseline, RequestError> {
        let key = store_key(&key_of(name)?);
        // Nothing sorts between a key and this one.
        let next = Key {
            data_id: format!("{}\0", key.data_id).into(),
            ..key.clone()
        };
        let found = self
            .rows
            .read(move |rows| part::page(rows, None, Some(&next), 1, &|_| true));
        let own = found.await?.pop().filter(|(found, ..)| *found == key);
        Ok(own
            .map(|(_, stored, owner)| shown(stored, owner))
            .unwrap_or_default())
    }

    /// The folders of the baselines that `sender` may read.
    ///
    /// # Errors
    /// An error of the store.
    pub async fn applied_folders(&self, sender: &Sender) -> Result<api::AppliedFolders, RequestError> {
        let scope = sender.scope.clone();
        let found = self.rows.read(move |rows| {
            let is_readable = |key: &Key| scope.shows(&table_key(key));
            let mut folders = BTreeSet::new();
            let mut below = None;
            loop {
                let page = part::page(rows, None, below.as_ref(), SCAN_STEP, &is_readable)?;
                let Some((last, ..)) = page.last() else {
                    return Ok(folders);
                };
                below = Some(last.clone());
                folders.extend(page.into_iter().map(|(key, _, owner)| api::AppliedFolder {
                    namespace: key.namespace.into(),
                    source: owner.source,
                    alias: owner.alias,
                }));
            }
        });
        Ok(api::AppliedFolders {
            folders: found.await?.into_iter().collect(),
            stores_owners: true,
        })
    }

    /// Sets all of these baselines, or none.
    ///
    /// # Errors
    /// A broken rule, a configuration that `sender` may not write, an old revision, or an error of the store.
    pub async fn set(
        &self,
        namespace: &str,
        items: Vec<NamedBaseline>,
        sender: &Sender,
        limits: &Limits,
    ) -> Result<(), RequestError> {
        if items.len() > MAX_BASELINES {
            return Err(ApiError::invalid("items", format_args!("want at most {MAX_BASELINES}")).into());
        }
        let mut baselines = BTreeMap::new();
        for NamedBaseline {
            group,
            name,
            baseline,
        } in items
        {
            let key = draft::key(namespace, &group, &name)?;
            if !sender.may(&key).write {
                return Err(RequestError::Unwritable(Subject::from(&key).to_string()));
            }
            let stored = Baseline {
                before: baseline.before,
                after: baseline.after,
                submitted: baseline.submitted,
            };
            check_fingerprints(&stored)?;
            let owner = baseline.owner.map(|owner| Owner {
                source: owner.source,
                revision: owner.revision.0,
                alias: owner.alias,
            });
            owner.iter().try_for_each(check_owner)?;
            baselines.insert(store_key(&key), (stored, owner));
        }
        if let Outcome::Superseded(newer) = self.execute(baselines, true, limits).await? {
            let why = format!("this source has applied the newer revision {newer} meanwhile");
            return Err(ApiError::conflict(why).into());
        }
        Ok(())
    }

    /// Sets checked baselines, whatever revisions they replace.
    pub(crate) async fn write(&self, baselines: NewBaselines, limits: &Limits) -> Result<(), Refusal> {
        self.execute(baselines, false, limits).await.map(drop)
    }

    /// There may be as many baselines as configurations.
    async fn execute(
        &self,
        baselines: NewBaselines,
        only_forward: bool,
        limits: &Limits,
    ) -> Result<Outcome, Refusal> {
        let limit = limits.max(Limit::Configurations) as u64;
        let command = Command::SetOwned {
            baselines,
            limit,
            only_forward,
        };
        match self.store.execute(command).await? {
            Outcome::TooMany => Err(limits.refuse(Limit::Configurations).into()),
            outcome => Ok(outcome),
        }
    }
}

pub(crate) fn check_owner(owner: &Owner) -> Result<(), ApiError> {
    for (field, name) in [("source", &owner.source), ("alias", &owner.alias)] {
        if name
            .as_ref()
            .is_some_and(|name| !(1..=MAX_NAME).contains(&name.chars().count()))
        {
            return Err(ApiError::invalid(
                field,
                format_args!("want 1 to {MAX_NAME} characters"),
            ));
        }
    }
    match owner.source.is_none() && owner.revision > 0 {
        true => Err(ApiError::invalid("revision", "it needs a source")),
        false => Ok(()),
    }
}

pub(crate) fn check_fingerprints(baseline: &Baseline) -> Result<(), ApiError> {
    let is_md5 = |text: &String| {
        text.len() == 32 && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
    };
    match baseline.before.iter().chain(&baseline.after).all(is_md5) {
        true => Ok(()),
        false => Err(ApiError::invalid(
            "baseline",
            "a fingerprint has 32 lower case hexadecimal digits",
        )),
    }
}
