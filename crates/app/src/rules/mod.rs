//! Rules that ask for a review or a rollout. The store enforces them; these are the use cases around that.
//!
//! | file | contents |
//! |---|---|
//! | [`administration`] | lists, sets and removes rules; what they ask of a caller |
//! | [`recent_writers`] | whom a new rule would concern |
//! | `census` | whether anybody listens to a configuration |
//! | `rollout_rules` | what rules ask of the plan and the promotion of a rollout |
//! | `second_user` | who is not the author |
//! | `plans` | which rule's plan holds for a configuration |

pub mod administration;
pub(crate) mod census;
pub(crate) mod plans;
pub mod recent_writers;
pub(crate) mod rollout_rules;
pub(crate) mod second_user;
