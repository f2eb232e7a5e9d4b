//! Counts a machine with an A and an AAAA record as one member.

use std::net::SocketAddr;

use rollcall_os::sockets::is_own_address;
use rollcall_settings::cluster_conf::Entry;

/// Keeps only the records of the advertised family, if the name has this machine in both families. Otherwise the records of the
/// other family are further members.
pub(super) fn drop_second_family(records: &mut Vec<Entry>, advertise: &str) {
    let of_other_family = |record: &Entry| {
        let address = record.text.parse::<SocketAddr>().ok()?;
        (address.is_ipv6() != advertise.starts_with('[')).then_some(address.ip())
    };
    let has_own_family = records.iter().any(|record| of_other_family(record).is_none());
    if has_own_family && records.iter().filter_map(of_other_family).any(is_own_address) {
        records.retain(|record| of_other_family(record).is_none());
    }
}

#[cfg(test)]
mod tests {
    use rollcall_settings::cluster_conf;

    use super::*;

    fn n_members(records: &str) -> usize {
        let mut records = cluster_conf::parse(&records.replace(' ', "\n"));
        drop_second_family(&mut records, "[fd00::1]:8848");
        records.len()
    }

    #[test]
    fn the_other_family_counts_unless_it_has_this_machine_too() {
        assert_eq!(n_members("[fd00::1]:8848 [fd00::2]:8848 192.0.2.3:8848"), 3);
        assert_eq!(
            n_members("[fd00::1]:8848 [fd00::2]:8848 127.0.0.1:8848 192.0.2.2:8848"),
            2
        );
    }
}
