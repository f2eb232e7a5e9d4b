//! The flag of a namespace that serves production. It is operator data.

use rollcall_core::registry::{TextForm, TextKind};
use rollcall_node::NodeError;
use rollcall_runtime::executor::Executor;
use serde_json::{Value, json};

struct ProductionFlag;

impl TextKind for ProductionFlag {
    const FORM: TextForm = TextForm::ProductionFlag;
    type Key = String;
    type Value = ();

    fn key_text(namespace: &String) -> String {
        namespace.clone()
    }

    fn to_text(namespace: &String, (): &()) -> String {
        json!({"production": namespace}).to_string()
    }

    fn from_text(text: &str) -> Option<(String, ())> {
        let flag: Value = serde_json::from_str(text).ok()?;
        Some((flag.get("production")?.as_str()?.to_owned(), ()))
    }
}

pub(crate) fn is_set(exec: &Executor, namespace: &str) -> bool {
    let flags = exec.node().registry().table::<ProductionFlag>();
    flags.contains(&namespace.to_owned())
}

pub(crate) fn set(exec: &Executor, namespace: &str, is_production: bool) -> Result<(), NodeError> {
    if is_set(exec, namespace) == is_production {
        return Ok(());
    }
    let key = namespace.to_owned();
    exec.with_node(|node, turn| {
        if is_production {
            return node.records.put::<ProductionFlag>(&key, &(), turn);
        }
        node.registry().table::<ProductionFlag>().set(&key, None, turn);
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use rollcall_core::registry::DataKind;

    use super::*;

    #[test]
    fn what_is_stored_never_changes() {
        let (key, stored) = ("prod".to_owned(), r#"{"production":"prod"}"#);
        assert_eq!(
            ProductionFlag::record_key(&key).text(),
            "c\0public##ROLLCALL_OVERRIDE_NOTES@@production\x006754af9632a2745e85c293e5aac08633"
        );
        assert_eq!(ProductionFlag::to_text(&key, &()), stored);
        assert_eq!(ProductionFlag::from_text(stored), Some((key, ())));
    }
}
