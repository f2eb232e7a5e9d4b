//! The rules of secrets, their encryption, and the contents that recipients get.
//!
//! | file | contents |
//! |---|---|
//! | `value.rs`, `keys.rs` | a value in clear text; its encryption |
//! | `expansion.rs` | a content with values in place of its references |
//! | `error.rs` | all refusals |
//! | `near_miss.rs` | misspelled references |

mod error;
mod expansion;
mod keys;
mod near_miss;
mod value;

pub use rollcall_consensus::parts::secrets::references;

pub use self::error::{ReferenceFault, SecretError};
pub use self::expansion::{Expansion, position};
pub use self::keys::{EncryptionKeys, KeyError, KeyId};
pub use self::near_miss::near_miss;
pub use self::value::{MAX_VALUE_BYTES, SecretValue};
