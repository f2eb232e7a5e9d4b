//! Reads and sets the baselines of `rollcall config apply`. They change no configuration, so no rule holds for them.

use std::collections::BTreeMap;

use rollcall_api_types::configurations::{self as api, BaselinesQuery, MAX_BASELINES, NamedBaseline};
use rollcall_api_types::{ApiError, Page};
use rollcall_consensus::parts::baselines::{self as part, Baseline, Command, Outcome};
use rollcall_consensus::parts::configurations::Key;
use rollcall_core::{Limit, Limits};
use rollcall_domain::configs::draft::{self, store_key, table_key};
use rollcall_node::Subject;

use super::api_values::namespace_id;
use super::request_error::RequestError;
use super::{Configurations, Refusal};
use crate::sender::Sender;

impl Configurations {
    /// A page of the baselines that `sender` may read. Afterwards this member has all that was acknowledged before the call.
    ///
    /// # Errors
    /// A wrong namespace or cursor, or an error of the store.
    pub async fn baselines(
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
        self.store.catch_up().await?;
        let scope = sender.scope.clone();
        let found = self.read_rows(move |rows| {
            let is_readable = |key: &Key| scope.shows(&table_key(key));
            part::page(
                rows,
                Some(&namespace),
                below.as_ref(),
                limit.get() + 1,
                &is_readable,
            )
        });
        let items = found.await?.into_iter().map(|(key, stored)| NamedBaseline {
            group: key.group.into(),
            name: key.data_id.into(),
            baseline: api::Baseline {
                before: stored.before,
                after: stored.after,
                submitted: stored.submitted,
            },
        });
        Ok(Page::first(items, limit, |item| {
            (item.group.clone(), item.name.clone())
        }))
    }

    /// Sets all of these baselines, or none.
    ///
    /// # Errors
    /// A broken rule, a configuration that `sender` may not write, or an error of the store.
    pub async fn set_baselines(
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
            baselines.insert(store_key(&key), stored);
        }
        Ok(self.write_baselines(baselines, limits).await?)
    }

    /// Sets checked baselines. There may be as many as configurations.
    pub(crate) async fn write_baselines(
        &self,
        baselines: BTreeMap<Key, Baseline>,
        limits: &Limits,
    ) -> Result<(), Refusal> {
        let limit = limits.max(Limit::Configurations) as u64;
        match self.store.execute(Command::Set { baselines, limit }).await? {
            Outcome::Done => Ok(()),
            Outcome::TooMany => Err(limits.refuse(Limit::Configurations).into()),
        }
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
