//! Both sides of a bridge, and the copy of one configuration from Nacos to the store.

use std::collections::BTreeSet;
use std::sync::Arc;

use rollcall_app::application::Application;
use rollcall_app::configs::transfer::import::draft_of;
use rollcall_app::naming::followed_values::AUTHOR;
use rollcall_configs::draft::store_key;
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::bridge::{Bridge, Command, Outcome as BridgeOutcome};
use rollcall_consensus::parts::bridge_agreements::Agreement;
use rollcall_consensus::parts::configurations::{
    Action, Attributes, Condition, Edit, Outcome, Publication, Release, ReleaseKey,
};
use rollcall_core::ConfigurationKey;
use rollcall_migration::{Inventory, Nacos};
use rollcall_node::rights::Scope;
use rollcall_transfer::import::broken_rule;
use smol_str::SmolStr;

use crate::attached::Attached;
use crate::error::BridgeError;
use crate::{agreements, nacos};

/// Times that a copy begins anew because the configuration has changed here.
const ATTEMPTS: usize = 8;

pub(crate) struct Link {
    pub(crate) app: Application,
    pub(crate) bridge: Arc<Bridge>,
    pub(crate) nacos: Arc<Nacos>,
}

/// How far a copy trusts Nacos.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Accept {
    /// New and changed contents, unless Nacos was set back.
    Changes,
    /// Also a removal.
    Removals,
    /// Whatever Nacos has, as an operator has decided.
    Anything,
}

/// A formal release of Nacos.
pub(crate) struct Found {
    pub(crate) publication: Publication,
    /// The time of its last change by the clock of Nacos, if that says it.
    pub(crate) modified: Option<u64>,
}

impl Found {
    /// Read the agreement before the release, or a newer agreement makes it look old.
    pub(crate) fn is_withheld(&self, agreement: Option<&Agreement>) -> bool {
        let known = agreement.zip(self.modified);
        known.is_some_and(|(agreement, modified)| {
            agreements::withholds(agreement, self.publication.md5, modified)
        })
    }
}

/// The attributes under their names in a publication for Nacos.
pub(crate) fn named(attributes: &Attributes) -> [(&'static str, Option<&str>); 8] {
    [
        ("type", &attributes.kind),
        ("appName", &attributes.app),
        ("config_tags", &attributes.tags),
        ("desc", &attributes.description),
        ("use", &attributes.purpose),
        ("effect", &attributes.effect),
        ("schema", &attributes.schema),
        ("encryptedDataKey", &attributes.encrypted_key),
    ]
    .map(|(name, value)| (name, value.as_deref()))
}

pub(crate) fn is_equal(here: &Release, there: &Publication) -> bool {
    let values = |attributes| named(attributes).map(|(_, value)| value.unwrap_or_default());
    here.md5 == there.md5 && values(&here.attributes) == values(&there.attributes)
}

/// Nacos 3 stores three attributes that it does not return. So their absence is no difference, and a copy must not erase them.
fn keep_unshown(there: &mut Attributes, here: &Attributes) {
    there.purpose = there.purpose.take().or_else(|| here.purpose.clone());
    there.effect = there.effect.take().or_else(|| here.effect.clone());
    there.schema = there.schema.take().or_else(|| here.schema.clone());
}

impl Link {
    /// A link that logs in anew, and so notices a changed password.
    pub(crate) fn new(app: &Application, bridge: Bridge) -> Result<Self, BridgeError> {
        Ok(Link {
            app: app.clone(),
            nacos: Arc::new(nacos::open(&bridge.source)?),
            bridge: Arc::new(bridge),
        })
    }

    /// A link with the shared clients of this member.
    pub(crate) fn shared(app: &Application, bridge: &Arc<Bridge>) -> Result<Self, BridgeError> {
        Ok(Link {
            app: app.clone(),
            nacos: app.bridging().nacos(&bridge.source)?,
            bridge: bridge.clone(),
        })
    }

    /// Whether Nacos lacked this release at the start.
    pub(crate) fn was_only_here(&self, key: &ConfigurationKey, release: &Release) -> bool {
        let only_here = &self.bridge.only_here;
        only_here
            .binary_search(&(store_key(key), release.version))
            .is_ok()
    }

    /// The namespaces of Nacos, and its services in all bridged namespaces.
    pub(crate) async fn inventory(&self) -> Result<Inventory, BridgeError> {
        let mut more = BTreeSet::from_iter(self.bridge.source.namespaces.iter().cloned());
        let here = self.app.namespaces().list(&Scope::Everything);
        more.extend(here.iter().map(|(it, _)| it.id.to_string()));
        Ok(self.nacos.inventory(more, &|| {}).await?)
    }

    /// The formal release here.
    pub(crate) fn here(&self, key: &ConfigurationKey) -> Option<Arc<Release>> {
        self.app.configurations().table().releases(key).formal().cloned()
    }

    /// The formal release at Nacos, checked by the rules of this cluster.
    pub(crate) async fn there(&self, key: &ConfigurationKey) -> Result<Option<Found>, BridgeError> {
        let name = nacos::admin_name(&self.nacos, key).await?;
        let Some(mut stored) = self.nacos.configuration(&name).await? else {
            return Ok(None);
        };
        if self.nacos.read(|node| node.is_v3()).await?
            && let Some(here) = self.here(key)
        {
            keep_unshown(&mut stored.item.attributes, &here.attributes);
        }
        let draft = draft_of(stored.item, Condition::None, Writer::default());
        let checked = draft.check(
            self.app.configurations().table(),
            self.app.executor().node().limits(),
        );
        Ok(Some(Found {
            publication: checked.map_err(|refusal| BridgeError::Unfit(broken_rule(&refusal)))?,
            modified: stored.modified,
        }))
    }

    /// Makes a configuration here what it is at Nacos. Returns whether both sides have it then, with the same content.
    pub(crate) async fn copy(&self, key: &ConfigurationKey, accept: Accept) -> Result<bool, BridgeError> {
        let (app, writer) = (&self.app, Writer::exempt(Some(SmolStr::new_static(AUTHOR))));
        for _ in 0..ATTEMPTS {
            let before = self.here(key);
            let agreement = agreements::of(app, key)
                .await?
                .filter(|_| accept != Accept::Anything);
            let there = Box::pin(self.there(key)).await?;
            let exists = there.is_some();
            let has_content = |there: &Found| {
                before
                    .as_ref()
                    .is_some_and(|here| here.md5 == there.publication.md5)
            };
            let action = match (there, &before) {
                (Some(there), Some(here)) if is_equal(here, &there.publication) => return Ok(true),
                (Some(there), _) if !has_content(&there) && there.is_withheld(agreement.as_ref()) => {
                    return Ok(false);
                }
                (Some(there), _) => Action::Publish(Box::new(there.publication)),
                (None, Some(_)) if accept != Accept::Changes => {
                    Action::Remove(store_key(key), ReleaseKey::Formal)
                }
                (None, _) => return Ok(false),
            };
            let edit = Edit::plain(
                action,
                app.configurations().history.authorship(&writer, app.executor()),
            );
            if self.apply(edit, before.as_deref()).await? != Outcome::Refused {
                app.bridging().counts.copies.add();
                return Ok(exists);
            }
        }
        Err(BridgeError::Contended)
    }

    /// Applies what Nacos has, whatever the rules say, if the formal release is still `before`, and is not from after
    /// the end of the bridge.
    pub(crate) async fn apply(
        &self,
        mut edit: Edit,
        before: Option<&Release>,
    ) -> Result<Outcome, BridgeError> {
        edit.base = vec![(ReleaseKey::Formal, before.map_or(0, |release| release.version))];
        let written = self.app.store().execute(Command::Copy(Box::new(edit))).await;
        match written? {
            BridgeOutcome::Copied(outcome) => Ok(outcome),
            _ => Err(BridgeError::Ended),
        }
    }
}
