//! A node sets its member list on another thread than the one on which the store reads it.

use std::sync::mpsc::{self, TryRecvError};
use std::thread;
use std::time::Duration;

use tokio::runtime::Builder;
use tokio::time::sleep;

use crate::net::put;
use crate::unreached_leader::group_of;

/// Lets a leader check its members some hundred times, while another thread sets the same list again and again.
async fn lead_while_the_list_is_set() {
    let (cluster, leader, _) = group_of(3, 1).await;
    let (store, listed) = (cluster.store(leader), cluster.listed_at(leader));
    let (_running, has_ended) = mpsc::channel::<()>();
    thread::spawn(move || {
        while has_ended.try_recv() == Err(TryRecvError::Empty) {
            store.set_listed(listed.clone());
        }
    });
    sleep(Duration::from_secs(100)).await;
    put(&cluster.store(leader), "a", b"1").await;
}

#[test]
fn a_leader_goes_on_while_its_list_is_set() {
    let (end, has_ended) = mpsc::channel();
    thread::spawn(move || {
        let mut builder = Builder::new_current_thread();
        let runtime = builder.enable_all().start_paused(true).build().unwrap();
        runtime.block_on(lead_while_the_list_is_set());
        end.send(())
    });
    let ended = has_ended.recv_timeout(Duration::from_mins(2));
    ended.expect("the store hangs");
}
