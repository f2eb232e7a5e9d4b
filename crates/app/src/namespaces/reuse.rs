//! Keeps a new namespace from inheriting what a removed one with its id has left: the former team could read the new contents, and the
//! new team the former ones.

use rollcall_configs::risk::{Risk, way_to_insist};
use rollcall_consensus::StoreError;
use rollcall_consensus::parts::configurations::has_history_in;
use rollcall_consensus::parts::users::Row;
use rollcall_core::registry::RecordKey;
use rollcall_node::rights::Permission;

use crate::application::Application;
use crate::request::sender::Sender;

/// Why an id is not used again.
#[derive(Debug, thiserror::Error)]
pub enum ReuseError {
    /// These kinds of data are left.
    #[error(
        "a former namespace {id} has left {}, which the new one would inherit. Choose another id. {}, or the header `Rollcall-Allow: {name}`",
        .left.join(" and "),
        way_to_insist(Risk::ReusedNamespace.name()),
        name = Risk::ReusedNamespace.name()
    )]
    Leftovers {
        /// The id.
        id: String,
        /// Their names.
        left: Vec<&'static str>,
    },
    /// The history cannot be read.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Checks whether a namespace with this id may be created. Needs no quorum.
///
/// # Errors
/// [`ReuseError`].
pub async fn check(app: &Application, sender: &Sender, id: Option<&str>) -> Result<(), ReuseError> {
    let (id, all) = (id.unwrap_or_default().trim(), app.namespaces());
    let is_removed = app
        .executor()
        .node()
        .registry()
        .records()
        .is_removed(&RecordKey::Namespace(id.into()));
    // Clients may use a namespace before anybody creates it.
    let is_first = !is_removed && all.exists(id);
    if id.is_empty() || is_first || sender.allowed.has(Risk::ReusedNamespace) || app.store().check().is_err()
    {
        return Ok(());
    }
    let namespace = id.to_owned();
    let has_history = app
        .store()
        .read(move |rows| has_history_in(rows, &namespace))
        .await?;
    let has_proposals = app.proposals().has_any_in(id);
    // Permissions may also be given in advance, so they alone show no former namespace.
    let has_permissions = (is_removed || has_history || has_proposals) && is_named_by_permission(app, id);
    let kinds = [
        ("permissions", has_permissions),
        ("history", has_history),
        ("proposals", has_proposals),
    ];
    let left = Vec::from_iter(
        kinds
            .into_iter()
            .filter_map(|(name, is_left)| is_left.then_some(name)),
    );
    match left.is_empty() {
        true => Ok(()),
        false => Err(ReuseError::Leftovers { id: id.into(), left }),
    }
}

/// A pattern such as `*` is meant for future namespaces too, and does not count.
fn is_named_by_permission(app: &Application, id: &str) -> bool {
    app.users().directory().rows.values().any(|row| match row {
        Row::Grant(grant, _) => {
            Permission::read(&grant.resource, &grant.action).is_ok_and(|it| it.namespace() == id)
        }
        _ => false,
    })
}
