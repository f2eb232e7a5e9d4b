//! Both sides of a bridge, and the copy of one configuration from Nacos to the store.

use std::sync::Arc;

use rollcall_client::machine::{Request, Response, Topic, Value};
use rollcall_consensus::parts::bridge::{Bridge, Command, Outcome as BridgeOutcome};
use rollcall_consensus::parts::configurations::{
    Action, Attributes, Condition, Edit, Outcome, Publication, Release, Which,
};
use rollcall_core::ConfigurationKey;
use rollcall_domain::configs::draft::{Draft, store_key};
use rollcall_domain::configs::refusal::Refusal;
use rollcall_domain::configs::writer::Writer;
use rollcall_domain::import::broken_rule;
use rollcall_node::rights::Scope;
use rollcall_outbound::nacos::ServiceName;
use smol_str::SmolStr;

use crate::application::Application;
use crate::bridge::convert;
use crate::bridge::error::BridgeError;
use crate::bridge::nacos::{Nacos, client_name};

/// The author of copies in the history.
const AUTHOR: &str = "nacos-bridge";
/// Times that a copy begins anew because the configuration has changed here.
const ATTEMPTS: usize = 8;

pub(super) struct Link {
    pub(super) app: Application,
    pub(super) bridge: Arc<Bridge>,
    pub(super) nacos: Arc<Nacos>,
}

/// What becomes of a configuration that Nacos does not have.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum IfMissing {
    Keep,
    Remove,
}

/// The attributes under their names in a publication for Nacos.
pub(super) fn named(attributes: &Attributes) -> [(&'static str, Option<&str>); 8] {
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

fn is_equal(here: &Release, there: &Publication) -> bool {
    let values = |attributes| named(attributes).map(|(_, value)| value.unwrap_or_default());
    here.md5 == there.md5 && values(&here.attributes) == values(&there.attributes)
}

impl Link {
    /// A link that logs in anew, and so notices a changed password.
    pub(super) fn new(app: &Application, bridge: Bridge) -> Result<Self, BridgeError> {
        Ok(Link {
            app: app.clone(),
            nacos: Arc::new(Nacos::new(&bridge.source)?),
            bridge: Arc::new(bridge),
        })
    }

    /// A link with the shared clients of this member.
    pub(super) fn shared(app: &Application, bridge: &Arc<Bridge>) -> Result<Self, BridgeError> {
        Ok(Link {
            app: app.clone(),
            nacos: app.bridging().nacos(&bridge.source)?,
            bridge: bridge.clone(),
        })
    }

    /// Whether Nacos lacked this release at the start.
    pub(super) fn was_only_here(&self, key: &ConfigurationKey, release: &Release) -> bool {
        let only_here = &self.bridge.only_here;
        only_here
            .binary_search(&(store_key(key), release.version))
            .is_ok()
    }

    /// The services of Nacos in all bridged namespaces.
    pub(super) async fn services(&self) -> Result<Vec<ServiceName>, BridgeError> {
        let mut more = self.bridge.source.namespaces.clone();
        more.extend(
            self.app
                .namespaces()
                .list(&Scope::Everything)
                .iter()
                .map(|(it, _)| it.id.to_string()),
        );
        self.nacos.services(more).await
    }

    /// The formal release here.
    pub(super) fn here(&self, key: &ConfigurationKey) -> Option<Arc<Release>> {
        self.app.configurations().table().releases(key).formal().cloned()
    }

    /// The formal release at Nacos, checked by the rules of this cluster.
    pub(super) async fn there(&self, key: &ConfigurationKey) -> Result<Option<Publication>, BridgeError> {
        let Some(mut found) = self.nacos.configuration(key).await? else {
            return Ok(None);
        };
        if found.is_decrypted(key.data_id()) {
            let (connection, _pushes) = self.nacos.connect(key.namespace()).await?;
            match connection
                .send(&Request::Query(Topic::Config(client_name(key))))
                .await?
            {
                Response::Value(Value::Content(Some(stored)))
                    if found.stores(stored.content()) == Some(true) =>
                {
                    found.content = Some(stored.content().into());
                    found.encrypted_data_key = stored
                        .encrypted_data_key()
                        .map(Into::into)
                        .or(found.encrypted_data_key);
                }
                _ => {
                    return Err(BridgeError::Unfit(
                        "Nacos does not send its encrypted form".into(),
                    ));
                }
            }
        }
        let draft = Draft {
            namespace: key.namespace().into(),
            group: key.group().into(),
            data_id: key.data_id().into(),
            attributes: convert::attributes(&found),
            text: found.content.unwrap_or_default(),
            addresses: None,
            tag: None,
            condition: Condition::None,
            author: Writer::default(),
        };
        let checked = draft.check(
            self.app.configurations().table(),
            self.app.executor().node().limits(),
        );
        checked
            .map(Some)
            .map_err(|refusal| BridgeError::Unfit(broken_rule(&refusal)))
    }

    /// Makes a configuration here what it is at Nacos. Returns whether Nacos has it.
    pub(super) async fn copy(
        &self,
        key: &ConfigurationKey,
        if_missing: IfMissing,
    ) -> Result<bool, BridgeError> {
        let (app, writer) = (&self.app, Writer::exempt(Some(SmolStr::new_static(AUTHOR))));
        for _ in 0..ATTEMPTS {
            let before = self.here(key);
            let there = Box::pin(self.there(key)).await?;
            let exists = there.is_some();
            let action = match (there, &before) {
                (Some(there), Some(here)) if is_equal(here, &there) => return Ok(true),
                (Some(there), _) => Action::Publish(Box::new(there)),
                (None, Some(_)) if if_missing == IfMissing::Remove => {
                    Action::Remove(store_key(key), Which::Formal)
                }
                (None, _) => return Ok(false),
            };
            let edit = Edit::plain(action, app.configurations().origin(&writer, app.executor()));
            if self.apply(edit, before.as_deref()).await? != Outcome::Refused {
                app.bridging().counts.copies.add();
                return Ok(exists);
            }
        }
        Err(BridgeError::Contended)
    }

    /// Applies what Nacos has, whatever the rules say, if the formal release is still `before`, and is not from after
    /// the end of the bridge.
    pub(super) async fn apply(
        &self,
        mut edit: Edit,
        before: Option<&Release>,
    ) -> Result<Outcome, BridgeError> {
        edit.base = vec![(Which::Formal, before.map_or(0, |release| release.version))];
        let written = self.app.store().execute(Command::Copy(Box::new(edit))).await;
        match written.map_err(Refusal::from)? {
            BridgeOutcome::Copied(outcome) => Ok(outcome),
            _ => Err(BridgeError::Ended),
        }
    }
}
