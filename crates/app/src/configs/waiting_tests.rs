//! Tests of which work waits for which. Each test holds the places itself, so none depends on time.

use std::sync::Arc;

use futures_util::FutureExt;
use futures_util::future::join_all;
use rollcall_api_types::configurations::ConfigurationsQuery;
use rollcall_node::{Node, NodeConfig};
use rollcall_platform::clock::Clock;
use rollcall_runtime::executor::Executor;
use serde_json::json;

use crate::application::Application;
use crate::configs::reading::{changed_keys, list, merge, take_over};
use crate::request::sender::Sender;

fn application() -> Application {
    let (address, clock) = ("127.0.0.1:8848", Clock::start());
    let node = Node::new(NodeConfig::new(address, &[address], 1), 1, clock.now());
    let exec = Executor::new(Arc::new(node), clock, None);
    Application::alone(exec)
}

#[tokio::test]
async fn a_list_passes_the_comparisons_that_wait() {
    let app = application();
    let running = app.scans().comparisons().take_all().await;
    let keys = json!({"type": "yaml", "before": "a: 1", "after": "a: 2"});
    let merge = json!({"type": "yaml", "base": "a: 1", "mine": "a: 2", "theirs": "a: 1"});
    let take = json!({"type": "yaml", "content": "a: 1", "source": "a: 2", "keys": []});
    let mut waiting = [
        changed_keys::of_contents(&app, serde_json::from_value(keys).unwrap())
            .map(|result| result.is_ok())
            .boxed_local(),
        merge::merge(&app, serde_json::from_value(merge).unwrap())
            .map(|result| result.is_ok())
            .boxed_local(),
        take_over::preview(&app, serde_json::from_value(take).unwrap())
            .map(|result| result.is_ok())
            .boxed_local(),
    ];
    for comparison in &mut waiting {
        assert_eq!(comparison.now_or_never(), None);
    }
    assert_eq!(app.scans().comparisons().n_waiting(), 3);
    assert!(app.scans().pages().take_all().now_or_never().is_some());

    let (sender, query) = (Sender::default(), ConfigurationsQuery::default());
    assert!(list::page(&app, &sender, &query).await.is_ok());
    assert_eq!(app.scans().comparisons().n_waiting(), 3);
    drop(running);
    assert_eq!(join_all(waiting).await, [true; 3]);
}

#[tokio::test]
async fn only_a_faultless_text_of_the_same_type_is_not_parsed_again() {
    let app = application();
    let configurations = app.configurations();
    let sound = String::from_iter((0..1_000).map(|number| format!("key{number}: 1\n")));
    let (broken, doubtful) = (format!("{sound}a: ["), format!("{sound}a:\n  b: 1\na.b: 2\n"));
    for (text, wanted) in [
        (&sound, (false, false)),
        (&broken, (true, false)),
        (&doubtful, (false, true)),
    ] {
        let (found, _) = configurations
            .writes
            .contents
            .syntax_of("yaml", text.clone())
            .await;
        assert_eq!((found.mistake.is_some(), found.warning.is_some()), wanted);
    }
    let _running = configurations.writes.contents.places.take_all().await;
    let is_parsed = |kind: &'static str, text: &str| {
        let check = configurations.writes.contents.syntax_of(kind, text.to_owned());
        check.now_or_never().is_none()
    };
    assert!(!is_parsed("yaml", &sound));
    assert!(is_parsed("json", &sound));
    assert!(is_parsed("yaml", &broken));
    assert!(is_parsed("yaml", &doubtful));
}
