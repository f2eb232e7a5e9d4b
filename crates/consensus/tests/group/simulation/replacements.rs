//! The accidents in which machines are replaced, or a name server says so.

use super::world::World;

impl World {
    /// Lists all machines but `gone`.
    fn list_without(&mut self, gone: Option<usize>) {
        let mut addresses = self.cluster.addresses.clone();
        if let Some(gone) = gone {
            addresses.remove(gone);
        }
        self.cluster.list_addresses(addresses);
    }

    fn add_machine(&mut self) -> usize {
        let address = self.new_address();
        self.cluster.add_machine(&address)
    }

    pub(super) async fn replace_old_first(&mut self, nodes: &[usize]) {
        self.cluster.is_binding = false;
        for &old in nodes {
            self.stop(old).await;
            let new = self.add_machine();
            // The name server may still have the old machine when the new one can vote.
            let is_late = self.random.bool();
            if is_late {
                self.pause(3_000..6_000).await;
            }
            self.list_without((!is_late).then_some(old));
            self.cluster.run(new).await;
            if is_late {
                self.pause(0..15_000).await;
                self.list_without(Some(old));
            }
            self.await_ready(new).await;
            self.retire(old).await;
        }
        self.check_writes().await;
    }

    pub(super) async fn replace_new_first(&mut self, nodes: &[usize]) {
        self.cluster.is_binding = false;
        for &old in nodes {
            let new = self.add_machine();
            self.list_without(None);
            self.cluster.run(new).await;
            self.await_ready(new).await;
            // A machine may leave the list before it stops, or afterwards.
            if self.random.bool() {
                self.list_without(Some(old));
                self.pause(0..3_000).await;
            }
            if self.random.bool() {
                self.cluster.store(old).hand_over().await;
            }
            self.retire(old).await;
            self.pause(0..3_000).await;
            self.list_without(None);
        }
        self.check_writes().await;
    }

    pub(super) async fn replace_slowly(&mut self, nodes: &[usize]) {
        let (old, new) = (nodes[0], self.add_machine());
        *self.cluster.net.wrong_mtu.lock() = Some(self.cluster.addresses[new].clone());
        self.list_without(Some(old));
        self.cluster.run(new).await;
        self.pause(5_000..10_000).await;
        for &node in &nodes[1..=nodes.len() / 2] {
            self.stop(node).await;
        }
        self.check_writes().await;
        self.heal().await;
        self.await_ready(new).await;
        self.retire(old).await;
    }

    pub(super) async fn ask_wrong_name_server(&mut self, down: &[usize]) {
        self.cluster.is_binding = false;
        for &node in down {
            self.stop(node).await;
        }
        let running = self.nodes().filter(|node| !down.contains(node));
        let mut told: Vec<String> = running.map(|node| self.cluster.addresses[node].clone()).collect();
        told.retain(|_| self.random.u8(..4) > 0);
        if self.random.bool() {
            told.push(self.new_address());
        }
        self.cluster.list_addresses(told);
        self.pause(10_000..20_000).await;
        self.check_unharmed().await;
    }
}
