//! The order in which the addresses of a name are tried. hyper moves on only if it cannot connect, not if a server hangs.

use std::net::SocketAddr;

/// The addresses of one name. The first is in use.
#[derive(Default)]
pub(crate) struct AddressOrder(Vec<SocketAddr>);

impl AddressOrder {
    /// Takes the result of a lookup. Known addresses keep their order, however the name server shuffles them.
    pub(crate) fn update(&mut self, mut found: Vec<SocketAddr>) {
        self.0.retain(|known| found.contains(known));
        found.retain(|new| !self.0.contains(new));
        self.0.append(&mut found);
    }

    /// Puts the first address last.
    pub(crate) fn rotate(&mut self) {
        if !self.0.is_empty() {
            self.0.rotate_left(1);
        }
    }

    pub(crate) fn addresses(&self) -> Vec<SocketAddr> {
        self.0.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_address_has_its_turn_and_a_removed_one_goes() {
        let [a, b, c] = [1, 2, 3].map(|n| SocketAddr::from(([10, 0, 0, n], 0)));
        let mut order = AddressOrder::default();
        order.rotate();
        for (found, expected) in [
            ([a, b], [a, b]),
            ([a, b], [b, a]),
            ([b, a], [a, b]),
            ([c, a], [a, c]),
        ] {
            order.update(found.into());
            assert_eq!(order.addresses(), expected);
            order.rotate();
        }
    }
}
