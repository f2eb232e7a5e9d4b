//! Ends the override that an operator names.

use rollcall_api_types::naming::OverrideKey;
use rollcall_api_types::{ApiError, ItemKind, Name};
use rollcall_node::rights::Scope;
use serde::{Deserialize, Serialize};

use crate::application::Application;
use crate::naming::target::Target;
use crate::naming::{override_writes, rights};
use crate::request::member_questions::{Question, ask_all};
use crate::request::names;
use crate::request::naming_error::NamingError;
use crate::request::sender::Sender;

/// Ends an override.
///
/// # Errors
/// The key is wrong, the caller lacks the right, or there is no such override.
pub async fn end(app: &Application, sender: &Sender, key: &OverrideKey) -> Result<(), NamingError> {
    let target = Target::read(key)?;
    if target.is_for_operators() {
        rights::check_operator(sender)?;
    }
    rights::check_write(sender, target.subject())?;
    let was_set = match &target {
        Target::KeptList(service) => {
            let released = ask_all(app, sender, ReleaseList(names::name_of(service))).await;
            released.answers.iter().any(|(_, was_kept)| *was_kept)
        }
        _ => override_writes::end(app, sender, &target).await?,
    };
    let missing = || {
        ApiError::not_found(format!("there is no such override on {}", target.subject()))
            .because(ItemKind::Override.missing(target.subject()))
            .into()
    };
    was_set.then_some(()).ok_or_else(missing)
}

/// Makes a member show the current list of a service. Each member keeps the last list by itself.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ReleaseList(Name);

impl Question for ReleaseList {
    const NAME: &'static str = "releaseList";
    /// True when the member has kept the last list until now.
    type Answer = bool;

    async fn answer(self, app: &Application, _: Scope) -> bool {
        let service = names::known_key(&self.0);
        app.executor()
            .with_node(|node, turn| node.registry().release_now(&service, turn))
    }
}
