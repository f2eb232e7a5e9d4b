//! Checks of everything that clients and operators write, whatever way it comes in.
//!
//! A row or a record that passes them fits into a message between members, and official clients can read it. The rules
//! for records stand with their kinds, in `record.rs`.

use crate::limit_table::{AboveLimit, Limit, Limits};
use crate::model::instance::{Instance, KEY_BEAT_INTERVAL, KEY_BEAT_TIMEOUT, KEY_DELETE_TIMEOUT, is_number};
use crate::model::limits::{Violation, metadata_length, metadata_too_long};
use crate::model::metadata::Metadata;

/// The checks, with the limits of a node.
#[derive(Clone, Copy, Debug)]
pub struct WriteChecks<'a> {
    /// The table of limits.
    pub limits: &'a Limits,
    /// Largest sum of the lengths of all metadata keys and values of an instance, in UTF-16 units.
    pub metadata_limit: usize,
}

/// Reason why a write is refused.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Refusal {
    /// A value is above a limit of the table.
    #[error(transparent)]
    Limit(#[from] AboveLimit),
    /// A text breaks a rule.
    #[error(transparent)]
    Rule(#[from] Violation),
}

impl WriteChecks<'_> {
    /// Checks an instance that a client registers.
    ///
    /// # Errors
    /// [`Refusal`] with the first broken rule.
    pub fn check_instance(&self, instance: &Instance) -> Result<(), Refusal> {
        self.check_size(instance)?;
        if !instance.has_address() {
            return Err(Violation::Blank { param: "ip" }.into());
        }
        check_name("ip", &instance.ip)?;
        check_name("cluster", &instance.cluster)?;
        check_name("instance id", instance.instance_id.as_deref().unwrap_or_default())?;
        self.check_metadata(&instance.metadata)
    }

    /// Checks the pairs of an instance, a service or a cluster.
    ///
    /// # Errors
    /// [`Refusal`] with the first broken rule.
    pub fn check_metadata(&self, metadata: &Metadata) -> Result<(), Refusal> {
        self.limits.check(Limit::MetadataPairs, metadata.len())?;
        for (key, _) in metadata.iter() {
            if key.is_empty() {
                return Err(Violation::Blank {
                    param: "metadata key",
                }
                .into());
            }
            check_name("metadata key", key)?;
        }
        // Clients read these texts as numbers. A number that does not fit makes some of them refuse the whole list.
        for key in [KEY_BEAT_INTERVAL, KEY_BEAT_TIMEOUT, KEY_DELETE_TIMEOUT] {
            if let Some(time) = metadata.get(key).filter(|text| is_number(text)) {
                let time = time.parse().unwrap_or(usize::MAX);
                self.limits.check(Limit::ClientTime, time)?;
            }
        }
        Ok(())
    }

    /// Checks a row that readers see before and after a change by an operator. A row may not grow above the limits of a
    /// registration. A change that makes it no longer is always allowed.
    ///
    /// # Errors
    /// [`Refusal`] with the limit.
    pub fn check_change(&self, before: &Instance, after: &Instance) -> Result<(), Refusal> {
        let length = metadata_length(&after.metadata);
        if length > self.metadata_limit && length > metadata_length(&before.metadata) {
            return Err(metadata_too_long(self.metadata_limit).into());
        }
        if after.size() > before.size() {
            self.check_size(after)?;
        }
        Ok(())
    }

    /// Checks the size of a row.
    ///
    /// # Errors
    /// [`AboveLimit`].
    pub fn check_size(&self, instance: &Instance) -> Result<(), AboveLimit> {
        self.limits.check(Limit::RowBytes, instance.size())
    }
}

fn check_name(param: &'static str, text: &str) -> Result<(), Violation> {
    if text.contains(char::is_control) {
        Err(Violation::IllegalCharacter { param })
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use smol_str::SmolStr;

    use super::*;

    fn with(key: &str, value: &str) -> Instance {
        Instance {
            metadata: Metadata::from_pairs([(key.into(), value.into())]),
            ..Instance::at("10.0.0.1", 80)
        }
    }

    fn refusal(instance: &Instance) -> String {
        let checks = WriteChecks {
            limits: &Limits::default(),
            metadata_limit: 1024,
        };
        let refused = checks.check_instance(instance);
        refused.map_or_else(|refusal| refusal.to_string(), |()| String::new())
    }

    #[test]
    fn blanks_and_ids_count_as_bytes_of_a_row() {
        let blanks = " ".repeat(70_000);
        let long = "above the limit row_bytes: at most 65536 bytes";
        assert!(refusal(&with("k", &blanks)).starts_with(long));
        let named = Instance {
            instance_id: Some(SmolStr::new(&blanks)),
            ..Instance::at("10.0.0.1", 80)
        };
        assert!(refusal(&named).starts_with(long));
        assert_eq!(refusal(&with("k", &blanks[..60_000])), "");
    }

    #[test]
    fn names_have_no_control_characters_and_keys_are_not_empty() {
        for bad in [
            with("a\0", "1"),
            Instance::at("10.0.0.1\u{1}", 80),
            Instance {
                instance_id: Some("a\nb".into()),
                ..Instance::at("10.0.0.1", 80)
            },
        ] {
            assert!(refusal(&bad).contains("illegal characters"), "{bad:?}");
        }
        assert!(refusal(&with("", "1")).contains("metadata key is blank"));
        assert_eq!(refusal(&with("k", "two\nlines")), "");
    }

    #[test]
    fn ur_98_an_instance_needs_an_address() {
        for blank in ["", " ", "\u{3000}"] {
            assert!(refusal(&Instance::at(blank, 80)).contains("ip is blank"));
        }
    }

    #[test]
    fn times_that_clients_read_have_a_limit() {
        let day = "above the limit client_time: at most 86400000 milliseconds";
        for key in [KEY_BEAT_INTERVAL, KEY_BEAT_TIMEOUT, KEY_DELETE_TIMEOUT] {
            for long in ["86400001", "18446744073709551615", "99999999999999999999"] {
                let refused = refusal(&with(key, long));
                assert!(refused.starts_with(day), "{key}={long}: {refused}");
            }
            assert_eq!(refusal(&with(key, "86400000")), "");
            assert_eq!(refusal(&with(key, "not a number")), "");
        }
    }

    #[test]
    fn a_change_may_not_lengthen_a_row_above_the_limit() {
        let limits = Limits::default();
        let checks = WriteChecks {
            limits: &limits,
            metadata_limit: 10,
        };
        let (short, long, longer) = (
            with("k", "1"),
            with("k", "123456789ab"),
            with("k", "123456789abc"),
        );
        assert_eq!(
            checks.check_change(&short, &long),
            Err(metadata_too_long(10).into())
        );
        assert_eq!(
            checks.check_change(&long, &longer),
            Err(metadata_too_long(10).into())
        );
        assert_eq!(checks.check_change(&longer, &long), Ok(()));
        let blank = with("k", &" ".repeat(70_000));
        let refused = checks.check_change(&short, &blank).unwrap_err().to_string();
        assert!(
            refused.starts_with("above the limit row_bytes: at most 65536 bytes, not 701"),
            "{refused}"
        );
    }
}
