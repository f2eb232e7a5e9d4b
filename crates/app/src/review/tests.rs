//! Plans that this release cannot read, in a store of one member. No API can write them.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use rollcall_api_types::review::{Approved, ProposalQuery};
use rollcall_api_types::rollouts::RolloutBody;
use rollcall_api_types::{Name, U64};
use rollcall_configs::draft::store_key;
use rollcall_consensus::parts::configurations::rules::Rule;
use rollcall_consensus::parts::configurations::{Author, Command};
use rollcall_consensus::parts::proposals::{Proposal, ProposedFile};
use rollcall_consensus::{ConfiguredMembers, LOG_GROWTH, Sending, Settings, Store, Transport};
use rollcall_node::rights::{Identity, Scope};
use rollcall_node::{Node, NodeConfig};
use rollcall_platform::clock::Clock;
use rollcall_runtime::executor::Executor;
use tempfile::TempDir;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use super::proposals::{self, Proposals};
use crate::application::{Application, FeatureSettings};
use crate::configs::api_values::key_of;
use crate::configs::request_error::RequestError;
use crate::request::sender::Sender;
use crate::rollouts::start::start;
use crate::rules::administration as rules;
use crate::startup::follow_store;

const ADDRESS: &str = "127.0.0.1:8848";
const NEWER_PLAN: &str = r#"{"steps":["1"],"regions":["east"]}"#;

struct NoPeers;

impl Transport for NoPeers {
    fn send(&self, _: &str, _: Bytes) -> Sending {
        Box::pin(std::future::pending())
    }
}

async fn application(dir: &TempDir) -> Application {
    let settings = Settings {
        dir: dir.path().join("store"),
        address: ADDRESS.into(),
        listed: ConfiguredMembers {
            members: [ADDRESS.into()].into(),
            is_binding: true,
            without_self: None,
        },
        log_growth: LOG_GROWTH,
        seed: 1,
        cluster: "test".into(),
        expected_members: None,
        list_lag: Duration::ZERO,
    };
    let store = Store::unopened();
    store.start(settings, Arc::new(NoPeers)).await.unwrap();
    let clock = Clock::start();
    let node = Node::new(NodeConfig::new(ADDRESS, &[ADDRESS], 1), 1, clock.now());
    let exec = Executor::new(Arc::new(node), clock, None);
    let app = Application::new(exec, store.clone(), None, None, FeatureSettings::default());
    tokio::spawn(follow_store(app.clone(), store.changes(), oneshot::channel().0));
    let leading = async {
        while store.status().leader.is_none() || store.catch_up().await.is_err() {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(Duration::from_mins(1), leading).await.unwrap();
    app
}

fn operator() -> Sender {
    Sender {
        identity: Identity::TokenFile,
        scope: Scope::Everything,
        ..Sender::default()
    }
}

fn name() -> Name {
    Name::new("public", "G", "c.yaml")
}

async fn propose_and_approve(app: &Application, details: String) -> (U64, Result<Approved, RequestError>) {
    let file = ProposedFile {
        key: store_key(&key_of(&name()).unwrap()),
        base: 0,
        base_md5: None,
        removes: false,
        details,
        start: 0,
    };
    let proposal = Proposal {
        files: vec1::Vec1::new(file),
        author: Author::default(),
        maker: None,
        created: app.executor().now().wall.0,
        digest: "".into(),
    };
    let id = proposals::store(app, proposal.clone(), "a: 1".into(), None, None)
        .await
        .unwrap();
    let sender = &operator();
    let proposals = Proposals { app, sender };
    let query = ProposalQuery { name: name(), id };
    let closing = proposals.closing(id, None).unwrap();
    (id, proposals.approve_open(&query, &proposal, closing).await)
}

#[tokio::test]
async fn a_proposal_with_an_unreadable_plan_publishes_nothing_and_is_named() {
    let dir = TempDir::new().unwrap();
    let app = application(&dir).await;
    let (id, refused) = propose_and_approve(&app, format!(r#"{{"plan":{NEWER_PLAN}}}"#)).await;
    let error = refused.unwrap_err().to_string();
    assert!(
        error.contains(&format!("proposal {id} ")) && error.contains("c.yaml"),
        "{error}"
    );
    assert_eq!(app.configurations().table().len(), 0);

    propose_and_approve(&app, "{}".into()).await.1.unwrap();
    assert_eq!(app.configurations().table().len(), 1);
}

#[tokio::test]
async fn a_rule_with_an_unreadable_plan_starts_no_rollout_and_can_be_removed() {
    let dir = TempDir::new().unwrap();
    let app = application(&dir).await;
    let pattern = "public:G:config/*";
    let rule = Rule {
        pattern: rules::literal_pattern(pattern).unwrap(),
        review: false,
        rollout: Some(NEWER_PLAN.into()),
        exempt_roles: [].into(),
    };
    app.store()
        .execute(Command::SetRule(Box::new(rule)))
        .await
        .unwrap();
    let body = RolloutBody {
        content: Some("a: 1".into()),
        base_version: Some(U64(0)),
        ..RolloutBody::default()
    };
    let error = start(&app, &operator(), &name(), body)
        .await
        .unwrap_err()
        .to_string();
    assert!(
        error.contains(&format!("the rollout plan of the rule {pattern}")),
        "{error}"
    );
    assert_eq!(app.configurations().table().len(), 0);

    rules::remove(&app, pattern).await.unwrap();
    assert_eq!(rules::list(&app).await.unwrap(), []);
}
