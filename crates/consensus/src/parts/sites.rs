//! Sites, one in each row: other clusters whose lists this one reads.
//!
//! Releases without this table apply the commands of fallback rules too, so those never read it. A rule may therefore name a
//! source that no site has.

use std::fmt;
use std::ops::ControlFlow;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::parts::fallbacks;
use crate::parts::table_numbers::{FALLBACKS, SITES};
use crate::tables::{RowChange, Tables, encode};

/// Largest number of sites. All members must decide alike, so another number needs a new command.
pub const MAX_SITES: usize = 8;

/// How to read another cluster.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Site {
    /// A random number that tells it from a removed site with the same name. A replacement keeps it.
    pub id: u64,
    /// The version of the store at which it was last set.
    pub revision: u64,
    /// The URLs of its nodes or load balancers.
    pub urls: Vec<String>,
    /// The ids of the namespaces that are read.
    pub namespaces: Vec<SmolStr>,
    /// The token for polls, in clear text.
    pub token: Option<String>,
    /// The certificates of its CAs, as PEM.
    pub ca: Option<String>,
}

impl fmt::Debug for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Site")
            .field("id", &self.id)
            .field("revision", &self.revision)
            .field("urls", &self.urls)
            .field("namespaces", &self.namespaces)
            .finish_non_exhaustive()
    }
}

/// A change of the site with this name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Adds or replaces it. The store sets the revision, and takes the id only for a new site.
    Set(SmolStr, Box<Site>),
    /// Removes it.
    Remove(SmolStr),
}

/// What a command has done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// What it says.
    Done {
        /// The version of the store at this change.
        revision: u64,
    },
    /// Nothing, because there are [`MAX_SITES`] other sites.
    Full,
    /// Nothing, because there is no such site to remove.
    Missing,
    /// Nothing, because a fallback rule would lose a source.
    InUse {
        /// One such rule.
        rule: Box<fallbacks::Key>,
        /// The source, such as `prod@west`.
        source: SmolStr,
    },
}

/// A site that has changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// Its name.
    pub name: SmolStr,
    /// The new state; `None`: removed.
    pub now: Option<Site>,
}

impl Command {
    pub(super) fn apply(self, tables: &mut Tables<'_>) -> Outcome {
        match self {
            Command::Set(name, site) => set(tables, &name, *site),
            Command::Remove(name) => remove(tables, &name),
        }
    }
}

fn set(tables: &mut Tables<'_>, name: &str, mut site: Site) -> Outcome {
    if let Some(former) = stored(tables, name) {
        let has = |site: &Site, id: &str| site.namespaces.iter().any(|other| other == id);
        if let Some(refusal) = in_use(tables, name, |id| has(&former, id) && !has(&site, id)) {
            return refusal;
        }
        site.id = former.id;
    } else if count(tables) >= MAX_SITES {
        return Outcome::Full;
    }
    site.revision = tables.version();
    tables.put(SITES, name.as_bytes(), encode(&site).unwrap_or_default());
    Outcome::Done {
        revision: site.revision,
    }
}

fn remove(tables: &mut Tables<'_>, name: &str) -> Outcome {
    if stored(tables, name).is_none() {
        return Outcome::Missing;
    }
    if let Some(refusal) = in_use(tables, name, |_| true) {
        return refusal;
    }
    tables.remove(SITES, name.as_bytes());
    Outcome::Done {
        revision: tables.version(),
    }
}

fn stored(tables: &mut Tables<'_>, name: &str) -> Option<Site> {
    postcard::from_bytes(&tables.get(SITES, name.as_bytes())?).ok()
}

fn count(tables: &mut Tables<'_>) -> usize {
    let mut count = 0;
    tables.scan(SITES, &[], |_, _| {
        count += 1;
        ControlFlow::Continue(())
    });
    count
}

/// The refusal for the first rule that names a namespace of this site which `is_dropped`.
fn in_use(tables: &mut Tables<'_>, name: &str, is_dropped: impl Fn(&str) -> bool) -> Option<Outcome> {
    let is_lost = |source: &SmolStr| {
        source
            .split_once('@')
            .is_some_and(|(id, site)| site == name && is_dropped(id))
    };
    let refusal_of = |key: &[u8], row: &[u8]| {
        let rule: fallbacks::StoredFallback = postcard::from_bytes(row).ok()?;
        let (source, _) = rule.sources.into_iter().find(|(source, _)| is_lost(source))?;
        Some(Outcome::InUse {
            rule: postcard::from_bytes(key).ok()?,
            source,
        })
    };
    let mut refusal = None;
    tables.scan(FALLBACKS, &[], |key, row| {
        refusal = refusal_of(key, row);
        match refusal {
            Some(_) => ControlFlow::Break(()),
            None => ControlFlow::Continue(()),
        }
    });
    refusal
}

impl Change {
    pub(super) fn read(row: &RowChange) -> Option<Change> {
        Some(Change {
            name: std::str::from_utf8(&row.key).ok()?.into(),
            now: row.value.as_deref().map(postcard::from_bytes).transpose().ok()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parts;
    use crate::tables::MemoryRows;

    const DONE: Outcome = Outcome::Done { revision: 1 };

    fn site(id: u64, namespaces: &[&str]) -> Site {
        Site {
            id,
            revision: 0,
            urls: vec!["u".into()],
            namespaces: namespaces.iter().map(SmolStr::new).collect(),
            token: Some("secret".into()),
            ca: Some("pem".into()),
        }
    }

    fn rule_key() -> fallbacks::Key {
        fallbacks::Key {
            namespace: "n".into(),
            group: None,
            service: None,
        }
    }

    fn used(source: &str) -> Outcome {
        Outcome::InUse {
            rule: Box::new(rule_key()),
            source: source.into(),
        }
    }

    #[test]
    fn what_is_stored_never_changes() {
        let setting = parts::Command::from(Command::Set("w".into(), Box::new(site(7, &["p"]))));
        let removal = parts::Command::from(Command::Remove("w".into()));
        assert_eq!(
            encode(&setting).unwrap(),
            b"\x0b\x00\x01w\x07\x00\x01\x01u\x01\x01p\x01\x06secret\x01\x03pem"
        );
        assert_eq!(encode(&removal).unwrap(), b"\x0b\x01\x01w");
        let outcomes = [DONE, Outcome::Full, Outcome::Missing, used("p@w")].map(parts::Outcome::Sites);
        assert_eq!(
            encode(&outcomes).unwrap(),
            b"\x0a\x00\x01\x0a\x01\x0a\x02\x0a\x03\x01n\x00\x00\x03p@w"
        );
        let mut rows = MemoryRows::new();
        setting.apply(&mut Tables::new(&mut rows, 5));
        let row = b"\x07\x05\x01\x01u\x01\x01p\x01\x06secret\x01\x03pem".to_vec();
        assert_eq!(rows, MemoryRows::from([(b"\x17w".to_vec(), row)]));
        removal.apply(&mut Tables::new(&mut rows, 6));
        assert!(rows.is_empty());
    }

    #[test]
    fn the_id_lasts_until_the_site_is_removed() {
        let mut rows = MemoryRows::new();
        set(&mut Tables::new(&mut rows, 1), "w", site(7, &["p"]));
        let tables = &mut Tables::new(&mut rows, 2);
        set(tables, "w", site(8, &["q"]));
        assert_eq!(
            stored(tables, "w"),
            Some(Site {
                revision: 2,
                ..site(7, &["q"])
            })
        );
        remove(tables, "w");
        assert_eq!(remove(tables, "w"), Outcome::Missing);
        set(tables, "w", site(9, &["q"]));
        assert_eq!(stored(tables, "w").unwrap().id, 9);
    }

    #[test]
    fn at_the_limit_a_site_is_replaced_but_none_is_added() {
        let mut rows = MemoryRows::new();
        let tables = &mut Tables::new(&mut rows, 1);
        for number in 0..MAX_SITES {
            assert_eq!(set(tables, &format!("s{number}"), site(1, &["p"])), DONE);
        }
        assert_eq!(set(tables, "w", site(1, &["p"])), Outcome::Full);
        assert_eq!(set(tables, "s0", site(1, &["q"])), DONE);
        remove(tables, "s0");
        assert_eq!(set(tables, "w", site(1, &["p"])), DONE);
    }

    #[test]
    fn a_source_stays_while_a_rule_names_it() {
        let mut rows = MemoryRows::new();
        let tables = &mut Tables::new(&mut rows, 1);
        let sources = ["q", "q@other", "p@w", "restored@w"].map(|id| (SmolStr::new(id), None));
        let rule = fallbacks::StoredFallback {
            sources: sources.into(),
            min_instances: 1,
        };
        fallbacks::Command::Set(rule_key(), rule).apply(tables);
        assert_eq!(set(tables, "w", site(1, &["p", "q"])), DONE);
        assert_eq!(set(tables, "w", site(1, &["q"])), used("p@w"));
        assert_eq!(remove(tables, "w"), used("p@w"));
        assert_eq!(stored(tables, "w").unwrap().namespaces, ["p", "q"]);
        assert_eq!(set(tables, "w", site(1, &["p"])), DONE);
        fallbacks::Command::Remove(rule_key()).apply(tables);
        assert_eq!(remove(tables, "w"), DONE);
    }

    #[test]
    fn debug_output_hides_the_token() {
        assert!(!format!("{:?}", site(1, &["p"])).contains("secret"));
    }
}
