//! Which store a backup is from. A job with a fixed name goes on after the loss of a store, and at a node that is behind. So a
//! backup replaces only its own predecessor.

use std::fmt;
use std::str::FromStr;

use rollcall_consensus::parts::restores::StorePosition;
use serde::{Deserialize, Serialize};

/// One moment of one store. Its text is the id of the store in hexadecimal digits, `@`, and the position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Moment(pub StorePosition);

/// A text that is no [`Moment`].
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("want the id of a store and a position, such as 00c0ffee00c0ffee@42")]
pub struct NoMoment;

impl fmt::Display for Moment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}@{}", self.0.store, self.0.position)
    }
}

impl FromStr for Moment {
    type Err = NoMoment;

    fn from_str(text: &str) -> Result<Self, NoMoment> {
        let (store, position) = text.split_once('@').ok_or(NoMoment)?;
        Ok(Moment(StorePosition {
            store: u64::from_str_radix(store, 16).map_err(|_| NoMoment)?,
            position: position.parse().map_err(|_| NoMoment)?,
        }))
    }
}

impl TryFrom<String> for Moment {
    type Error = NoMoment;

    fn try_from(text: String) -> Result<Self, NoMoment> {
        text.parse()
    }
}

impl From<Moment> for String {
    fn from(moment: Moment) -> Self {
        moment.to_string()
    }
}

/// What the first line of a backup says of its store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    /// The moment of the backup.
    pub position: Moment,
    /// For each store of which that store had restored a backup, the latest moment.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub restored: Vec<Moment>,
    /// True when the node could not catch up with a leader.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unconfirmed: bool,
    /// True when it also knew that another member has newer data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub outdated: bool,
}

/// Why a backup may lack data of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Gap {
    /// The file is of a lost store, or of another cluster.
    #[error("it is from another store, and this one has not restored it")]
    OtherStore,
    /// The node is behind, or its store has gone back.
    #[error("it has later writes than this node")]
    Later,
}

impl Origin {
    /// Checks that this backup continues one of that moment.
    ///
    /// # Errors
    /// It does not.
    pub fn continues(&self, Moment(former): Moment) -> Result<(), Gap> {
        let known = self.restored.iter().chain([&self.position]);
        let of_store = known.filter(|Moment(it)| it.store == former.store);
        match of_store.map(|Moment(it)| it.position).max() {
            None => Err(Gap::OtherStore),
            Some(position) if position < former.position => Err(Gap::Later),
            Some(_) => Ok(()),
        }
    }

    /// The line of a report, if the data may be old.
    pub fn warning(&self) -> Option<&'static str> {
        match (self.outdated, self.unconfirmed) {
            (true, _) => Some(
                "warning: the backup has old data, because its node was outdated. Another member had newer ones\n",
            ),
            (_, true) => {
                Some("warning: the backup may lack the latest writes, because its node reached no leader\n")
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_continues_its_own_past_and_what_its_store_has_restored() {
        let line =
            r#"{"position":"000000000000000a@50","restored":["000000000000000b@7","000000000000000a@60"]}"#;
        let origin: Origin = serde_json::from_str(line).unwrap();
        assert_eq!(serde_json::to_string(&origin).unwrap(), line);
        for (former, verdict) in [
            ("a@1", Ok(())),
            ("a@60", Ok(())),
            ("a@61", Err(Gap::Later)),
            ("b@7", Ok(())),
            ("b@8", Err(Gap::Later)),
            ("c@0", Err(Gap::OtherStore)),
        ] {
            assert_eq!(origin.continues(former.parse().unwrap()), verdict, "{former}");
        }
        assert_eq!("a".parse::<Moment>(), Err(NoMoment));
    }
}
