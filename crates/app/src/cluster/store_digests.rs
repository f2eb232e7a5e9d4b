//! Digests of the configurations and users that this node has from the replicated store, for comparisons of members.

use std::collections::BTreeMap;

use md5::{Digest, Md5};
use rollcall_consensus::parts::Part;
use rollcall_consensus::parts::configurations::Audience;

use crate::application::Application;
use crate::auth::directory;

/// One digest for the configurations of each namespace, and one for users, by a name for people. Releases compare them with
/// each other, so names and digests must stay as they are. Reads all configurations: run this on a thread for blocking work.
pub(super) fn store_digests(application: &Application) -> BTreeMap<String, u64> {
    let mut digests = BTreeMap::new();
    for part in Part::all() {
        match part {
            Part::Configurations => digests.extend(of_configurations(application)),
            Part::Secrets => {
                let digest = application.configurations().vault().digest();
                digests.extend(digest.map(|digest| ("the secrets".to_owned(), digest)));
            }
            Part::Users => {
                // Each change raises the version. A digest of the rows would be a digest of secrets.
                let version = directory::version(&application.users().directory().rows);
                digests.extend((version > 0).then(|| ("users and their rights".to_owned(), version)));
            }
            Part::Fallbacks => digests
                .extend(of_fallbacks(application).map(|digest| ("the fallback rules".to_owned(), digest))),
            Part::Sites => {
                // Each change of a site gives it a new revision. A digest of the rows would be a digest of tokens.
                let rows = application.site_rows().all();
                let sum = rows
                    .values()
                    .map(|site| site.id ^ site.revision)
                    .reduce(u64::wrapping_add);
                digests.extend(sum.map(|sum| ("the sites".to_owned(), sum)));
            }
            Part::Instances => {} // The digests of services cover them.
            // Released members have these without a digest, and would seem to differ.
            Part::Bridge | Part::Proposals | Part::ClosedProposals | Part::Rollouts => {}
            Part::History | Part::Notices | Part::Webhooks | Part::Baselines | Part::Restores => {} // Not in memory.
        }
    }
    digests
}

/// `None` without rules, as at a member of an earlier release.
fn of_fallbacks(application: &Application) -> Option<u64> {
    let rows = application.fallback_rows().all();
    let mut hash = Md5::new();
    for (key, rule) in &rows {
        hash.update(postcard::to_vec(&(key, &**rule)).unwrap_or_default());
    }
    let digest: [u8; 16] = hash.finalize().into();
    (!rows.is_empty()).then_some(u128::from_le_bytes(digest) as u64)
}

fn of_configurations(application: &Application) -> BTreeMap<String, u64> {
    let table = application.configurations().table();
    let mut digests = BTreeMap::new();
    for namespace in table.n_by_namespace().into_keys() {
        let mut sum = 0_u64;
        for (key, release) in table
            .find(&namespace, |_, _| true)
            .into_iter()
            .chain(table.gray(&namespace))
        {
            let readers: &str = match &release.audience {
                Some(Audience::Addresses(addresses)) => addresses,
                Some(Audience::Tag(tag)) => tag,
                None => "",
            };
            let names = format!("{} {} {readers} ", key.group(), key.data_id());
            let digest: [u8; 16] = Md5::new_with_prefix(names)
                .chain_update(release.md5)
                .finalize()
                .into();
            sum = sum.wrapping_add(u128::from_le_bytes(digest) as u64);
        }
        digests.insert(format!("the configurations of namespace {namespace}"), sum);
    }
    digests
}
