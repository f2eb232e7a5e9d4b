//! What a starting node must load and check before it serves, and the tasks that go on from there.
//!
//! | file | contents |
//! |---|---|
//! | `follow_store` | loads the replicated store into memory, and follows its changes |
//! | `store_gate`, `key_gate` | keep the node unready while it lacks data or encryption keys |
//! | `newer_members` | finds the members that have newer data of the store, so that the node refuses to serve its own |
//! | `operator_retention` | decides about the operator data on disk after a long absence |
//! | `member_answers` | the table of the questions that the node answers for other members |

mod follow_store;
pub(crate) mod key_gate;
mod member_answers;
mod newer_members;
pub(crate) mod operator_retention;
mod store_gate;

pub use follow_store::follow_store;
pub use member_answers::{QuestionRow, answer_questions, question_row};
pub use operator_retention::retain_operator_data;
