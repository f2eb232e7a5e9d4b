//! Words for a node whose lists are unconfirmed.

use rollcall_api_types::administration::UnconfirmedLists;

use crate::output::times::age;

/// For how long the lists have been unconfirmed, whose data are missing, and what the node does with silent instances.
pub(crate) fn describe(state: &UnconfirmedLists) -> String {
    let cause = match state.unheard.is_empty() {
        true => "it still loads the data of other members".to_owned(),
        false => format!("no data arrive from {}", state.unheard.join(", ")),
    };
    let effect = match state.hides_silent {
        true => "hides silent instances, unless a service would have none left",
        false => "keeps silent instances",
    };
    format!(
        "lists are unconfirmed for {}: {cause}, so it {effect}",
        age(state.since)
    )
}
