//! What a reader takes from senders that are unready, or of another cluster.

use rollcall_core::{Freshness, Millis};
use serde_json::{Value, json};

use crate::bucket::index_of;
use crate::error::{MAX_POLL_KB, PollError};
use crate::reader::{Reader, probe_request};
use crate::response::{PollContext, Response};

/// A sender with one service. Ports from 100 on are in a second cluster.
fn sender(id: &str, unready: Option<&str>, ports: &[u16]) -> Value {
    let instances = Vec::from_iter(ports.iter().map(|port| {
        let cluster = format!("c{}", port / 100);
        json!({"ip": "10.0.0.1", "port": port, "cluster": cluster, "weight": 1, "enabled": true, "healthy": true})
    }));
    let digest = format!("{:x}", ports.iter().sum::<u16>());
    let services = json!([{"group": "g", "name": "s", "instances": instances}]);
    let bucket = json!({"index": index_of("g@@s"), "digest": digest, "services": services});
    json!({"clusterId": id, "production": false, "unready": unready, "buckets": [bucket]})
}

const SILENT: Value = Value::Null;

struct Polls {
    reader: Reader,
    now: Millis,
}

impl Polls {
    /// A reader that has these ports from the cluster `west`.
    fn having(n_urls: usize, ports: &[u16]) -> Self {
        let mut polls = Polls {
            reader: Reader::default(),
            now: Millis(0),
        };
        polls.reader.start(n_urls, polls.now);
        polls.run(&[sender("west", None, ports)], 1);
        polls
    }

    /// Polls for so many seconds, and returns each distinct list that the reader has held.
    fn run(&mut self, urls: &[Value], seconds: u64) -> Vec<Vec<u16>> {
        let end = self.now + Millis::secs(seconds);
        let mut held = Vec::new();
        while self.reader.due() <= end {
            self.now = self.reader.due();
            let mut body = urls[self.reader.url()].clone();
            let response = if body == SILENT {
                self.now = self.now + Millis::secs(5);
                Err(PollError::Transport("silent".into()))
            } else {
                if body["buckets"][0]["digest"] == self.reader.request().digests[index_of("g@@s")] {
                    body["buckets"] = json!([]);
                }
                Response::decode(200, body.to_string().as_bytes(), &PollContext::default())
            };
            self.reader.on_response(response, usize::MAX, self.now);
            let buckets = self.reader.buckets();
            let instances = buckets
                .iter()
                .flat_map(|it| &it.lists)
                .flat_map(|it| &it.instances);
            held.push(Vec::from_iter(instances.map(|it| it.port)));
        }
        held.dedup();
        held
    }

    fn freshness(&self) -> Freshness {
        self.reader.freshness(self.now)
    }
}

#[test]
fn unready_lists_are_never_taken_beside_a_ready_url_not_even_after_a_cut() {
    let mut polls = Polls::having(2, &[1]);
    let urls = [sender("west", Some("store"), &[9]), sender("west", None, &[1])];
    polls.run(&[SILENT, SILENT], 20);
    assert_eq!((polls.reader.url(), polls.freshness()), (0, Freshness::Stale));
    assert_eq!(polls.run(&urls, 30), [[1]]);
    assert_eq!(polls.freshness(), Freshness::Current);
}

#[test]
fn a_survivor_updates_stale_lists_after_each_silent_url() {
    let mut polls = Polls::having(4, &[1]);
    let urls = |port| {
        [
            SILENT,
            sender("west", Some("unconfirmed"), &[port]),
            SILENT,
            SILENT,
        ]
    };
    assert_eq!(polls.run(&urls(2), 30), [[1], [2]]);
    for port in 3..9 {
        assert_eq!(polls.run(&urls(port), 1).pop(), Some(vec![port]));
        assert_eq!(polls.freshness(), Freshness::Stale);
    }
}

#[test]
fn of_two_unready_nodes_only_one_is_followed() {
    let urls = [2, 3].map(|port| sender("west", Some("unconfirmed"), &[port]));
    assert_eq!(Polls::having(2, &[1]).run(&urls, 40), [[1], [2]]);
}

#[test]
fn unready_lists_empty_no_cluster_until_their_sender_vouches_for_them() {
    for (reason, sent, held) in [
        ("store", &[][..], &[1, 2, 100][..]),
        ("store", &[3], &[3, 100]),
        ("providers", &[3], &[1, 2, 3, 100]),
    ] {
        let mut polls = Polls::having(1, &[1, 2, 100]);
        let lists = polls.run(&[sender("west", Some(reason), sent)], 20);
        assert_eq!(lists.last().unwrap(), held);
        assert_eq!(polls.reader.n_instances(), held.len());
        assert_eq!(polls.run(&[sender("west", None, sent)], 1), [sent]);
        assert_eq!(polls.freshness(), Freshness::Current);
    }
}

#[test]
fn unready_lists_do_not_revive_missing_ones() {
    let mut polls = Polls::having(1, &[1]);
    polls.run(&[SILENT], 25 * 3600);
    assert_eq!(polls.run(&[sender("west", Some("providers"), &[2])], 5), [[2]]);
}

#[test]
fn another_cluster_counts_only_after_15_seconds_without_the_known_one() {
    let mut polls = Polls::having(2, &[1]);
    let beside = |known| [sender("new", None, &[9]), known];
    polls.run(&[SILENT, SILENT], 20);
    assert_eq!(polls.run(&beside(sender("west", Some("store"), &[1])), 40), [[1]]);
    assert_eq!(polls.run(&beside(SILENT), 14), [[1]]);
    assert_eq!(polls.run(&beside(SILENT), 10).pop(), Some(vec![9]));
    assert_eq!(polls.reader.cluster_id(), Some("new"));
}

#[test]
fn errors_name_the_size_of_a_probe() {
    let n_bytes = serde_json::to_vec(&probe_request()).unwrap().len();
    assert_eq!(n_bytes.div_ceil(1000), MAX_POLL_KB);
}
