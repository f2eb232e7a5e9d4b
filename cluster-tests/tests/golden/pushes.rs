//! Decides which pushes are compared, over gRPC and over UDP.

use std::time::Duration;

use anyhow::{Result, ensure};
use cluster_tests::speed;
use serde_json::{Value, json};

use crate::case::Case;
use crate::compare::{has_all_messages, recorded_among};

/// The list in a push. `None` for other messages.
fn list(message: &Value) -> Option<&Value> {
    message
        .pointer("/body/serviceInfo")
        .or_else(|| message.pointer("/json/data"))
}

/// What a push is about: a list for one client, or a configuration. `None` for other messages.
fn identity(message: &Value) -> Option<Value> {
    if let Some(list) = list(message) {
        return Some(json!([
            message["to"],
            list["groupName"],
            list["name"],
            list["clusters"]
        ]));
    }
    let body = &message["body"];
    (message["type"] == "ConfigChangeNotifyRequest")
        .then(|| json!([body["tenant"], body["group"], body["dataId"]]))
}

/// Removes pushes that were not recorded and that are followed by a later push about the same. The number of pushes
/// for several changes depends on time, because Nacos merges changes within 500 ms.
pub(crate) fn without_superseded(case: &Case, messages: Vec<Value>) -> Vec<Value> {
    let is_recorded = recorded_among(case, &messages);
    let is_superseded = |i: usize, message: &Value| {
        identity(message).is_some_and(|it| {
            messages
                .iter()
                .skip(i + 1)
                .any(|later| identity(later).as_ref() == Some(&it))
        })
    };
    let kept = messages
        .iter()
        .enumerate()
        .filter(|(i, m)| is_recorded.contains(i) || !is_superseded(*i, m));
    kept.map(|(_, message)| message.clone()).collect()
}

/// Time to listen beyond that of the recorder. It is above zero only while a message that must come is missing, and speed is
/// not judged.
pub(crate) fn overtime(case: &Case, messages: &[Value]) -> Duration {
    let may_vary = case.is_heard_whole || case.volatile.iter().any(|place| place == "/received");
    if case.may_differ || may_vary || case.answer["received"].is_null() || has_all_messages(case, messages) {
        Duration::ZERO
    } else {
        speed::deadline(Duration::ZERO)
    }
}

/// Checks the last push, for cases in which the number of pushes may vary.
///
/// # Errors
/// The last push has another state, or no push arrived.
pub(crate) fn check_last(case: &Case, answer: &Value) -> Result<()> {
    let hosts = |answer: &Value| {
        let messages = answer["received"].as_object()?;
        let last = messages.get(&messages.len().checked_sub(1)?.to_string())?;
        let mut hosts = list(last)?["hosts"].as_array()?.clone();
        hosts.sort_by_key(Value::to_string);
        Some(hosts)
    };
    ensure!(hosts(answer).is_some(), "no push: {answer}");
    ensure!(
        hosts(answer) == hosts(&case.answer),
        "the last push shows another state: {answer}"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::case::answered;

    #[test]
    fn only_what_was_not_recorded_and_is_superseded_is_dropped() {
        let push = |name: &str, hosts: u8| {
            let info = json!({"name": name, "groupName": "g", "clusters": "", "hosts": hosts});
            json!({"type": "NotifySubscriberRequest", "body": {"serviceInfo": info}})
        };
        let case = answered(json!({"received": {"0": push("a", 1)}}));
        let kept = |messages: &[Value]| without_superseded(&case, messages.to_vec());
        assert_eq!(kept(&[push("a", 0), push("a", 1)]), [push("a", 1)]);
        assert_eq!(kept(&[push("a", 1), push("a", 1)]), [push("a", 1)]);
        assert_eq!(kept(&[push("b", 0), push("a", 1)]), [push("b", 0), push("a", 1)]);
        assert_eq!(kept(&[push("a", 1), push("a", 2)]), [push("a", 1), push("a", 2)]);
        let reset = json!({"type": "ConnectResetRequest", "body": {}});
        assert_eq!(kept(&[reset.clone(), push("a", 1)]), [reset, push("a", 1)]);
        let datagram =
            |to: &str, hosts: u8| json!({"to": to, "json": {"data": {"name": "a", "hosts": hosts}}});
        let both = [datagram("A", 0), datagram("B", 1)];
        assert_eq!(kept(&both), both);
        assert_eq!(kept(&[datagram("A", 0), datagram("A", 1)]), [datagram("A", 1)]);
        let change = |name: &str, id: u8| {
            let body = json!({"dataId": name, "group": "g", "requestId": id});
            json!({"type": "ConfigChangeNotifyRequest", "body": body})
        };
        let [one, two, other] = [change("a", 1), change("a", 2), change("b", 3)];
        assert_eq!(kept(&[one, other.clone(), two.clone()]), [other, two]);
    }
}
