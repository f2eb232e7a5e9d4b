//! Copies of the names in a request. Names of usual length need no allocation, and are formatted only when they are shown.

use std::borrow::Cow;

use rollcall_configs::draft;
use rollcall_core::ConfigurationKey;
use rollcall_node::Subject;
use smallvec::SmallVec;

/// Bytes that are kept of the names of a subject. Those of any valid service or configuration fit.
pub(super) const SUBJECT_BYTES: usize = 768;

/// Three names in one buffer.
#[derive(Clone, PartialEq, Eq, Default)]
pub(super) struct PackedNames {
    lengths: [usize; 3],
    bytes: SmallVec<u8, 128>,
}

impl PackedNames {
    /// Replaces the names, and cuts them after `limit` bytes in all.
    pub(super) fn set(&mut self, names: [&[u8]; 3], limit: usize) {
        self.bytes.clear();
        for (name, length) in names.iter().zip(&mut self.lengths) {
            *length = name.len().min(limit - self.bytes.len());
            if *length > 0 {
                self.bytes.extend(&name[..*length]);
            }
        }
    }

    fn parts(&self) -> [&[u8]; 3] {
        let (first, rest) = self.bytes.split_at(self.lengths[0]);
        let (second, third) = rest.split_at(self.lengths[1]);
        [first, second, third]
    }

    pub(super) fn texts(&self) -> [Cow<'_, str>; 3] {
        self.parts().map(String::from_utf8_lossy)
    }
}

/// Makes a subject from its names.
type Unpack = for<'a> fn([&'a str; 3]) -> Subject<'a>;

/// A [`Subject`] that outlives its request, or none.
#[derive(Clone, Default)]
pub(super) struct PackedSubject {
    unpack: Option<Unpack>,
    pub(super) names: PackedNames,
}

impl PackedSubject {
    #[rustfmt::skip] // A table.
    pub(super) fn set(&mut self, subject: Subject<'_>) {
        use Subject as S;
        let mut pack = |[first, second, third]: [&str; 3], unpack: Unpack| {
            self.names.set([first.as_bytes(), second.as_bytes(), third.as_bytes()], SUBJECT_BYTES);
            self.unpack = Some(unpack);
        };
        match subject {
            S::Service { namespace, group, name } =>
                pack([namespace, group, name], |[namespace, group, name]| S::Service { namespace, group, name }),
            // Blanks around a name must not push it out of the log.
            S::Configuration { namespace, group, data_id } => pack([namespace, group, data_id].map(str::trim),
                |[namespace, group, data_id]| S::Configuration { namespace, group, data_id }),
            S::Secrets { namespace, group, data_id } =>
                pack([namespace, group, data_id], |[namespace, group, data_id]| S::Secrets { namespace, group, data_id }),
            S::AiResource { namespace, name } =>
                pack([namespace, name, ""], |[namespace, name, _]| S::AiResource { namespace, name }),
            S::Services(id) => pack([id.unwrap_or("*"), "", ""], |[id, ..]| S::Services(Some(id))),
            S::Configurations(id) => pack([id.unwrap_or("*"), "", ""], |[id, ..]| S::Configurations(Some(id))),
            S::AiResources(id) => pack([id, "", ""], |[id, ..]| S::AiResources(id)),
            S::Namespace(id) => pack([id, "", ""], |[id, ..]| S::Namespace(id)),
            S::Namespaces => pack([""; 3], |_| S::Namespaces),
            S::Cluster => pack([""; 3], |_| S::Cluster),
S::AuditLog => pack([""; 3], |_| S::AuditLog),
            S::Users | S::Password(_) | S::FirstAdministrator => pack([""; 3], |_| S::Users),
            S::Public => {}
        }
    }

    /// Becomes equal to `other`, in the buffer that it has.
    pub(super) fn copy_from(&mut self, other: &Self) {
        self.unpack = other.unpack;
        self.names.set(other.names.parts(), SUBJECT_BYTES);
    }

    /// The key, if the subject is one valid configuration.
    pub(super) fn configuration(&self) -> Option<ConfigurationKey> {
        let names = self.names.texts();
        match (self.unpack?)(names.each_ref().map(|name| &**name)) {
            Subject::Configuration {
                namespace,
                group,
                data_id,
            } => draft::key(namespace, group, data_id).ok(),
            _ => None,
        }
    }

    /// The subject as permissions name it; empty for none.
    pub(super) fn text(&self) -> String {
        let Some(unpack) = self.unpack else {
            return String::new();
        };
        let names = self.names.texts();
        unpack(names.each_ref().map(|name| without_values(name))).to_string()
    }
}

/// Ends a name after its first `=`. In a URL that is joined or escaped wrongly, a name takes in the rest of the query, as in
/// `group=G?accessToken=...`.
fn without_values(name: &str) -> &str {
    name.split_inclusive('=').next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(subject: Subject<'_>) -> String {
        let mut packed = PackedSubject::default();
        packed.set(subject);
        packed.text()
    }

    #[test]
    fn a_subject_reads_as_in_the_audit_log() {
        let name = "s".repeat(512);
        for subject in [
            Subject::Service {
                namespace: "",
                group: "",
                name: "g@@说",
            },
            Subject::Service {
                namespace: "n",
                group: "g",
                name: &name,
            },
            Subject::Configuration {
                namespace: "",
                group: "g",
                data_id: "d",
            },
            Subject::AiResource {
                namespace: "n",
                name: "a",
            },
            Subject::Configurations(None),
            Subject::Services(None),
            Subject::Cluster,
        ] {
            assert_eq!(shown(subject), subject.to_string());
        }
    }

    #[test]
    fn a_name_is_bounded_and_takes_in_no_query() {
        assert!(shown(Subject::Namespace(&"a说说".repeat(9_000))).len() < 800);
        assert_eq!(
            shown(Subject::Namespace("n?accessToken=abc")),
            "namespace n?accessToken="
        );
    }
}
