//! Files in the data directory (`data_dir`).
//!
//! | file | contents |
//! |---|---|
//! | `operator-<port>.redb` | operator data, see [`operator_data`] |
//! | `ephemeral-<port>.copy` | a copy of all ephemeral instances, see [`ephemeral_copy`] |
//! | `ephemeral-<port>.changes` | what has changed since that copy, see `copy_files` |
//! | `store-<port>/` | the replicated store |
//! | `audit-<port>/` | the audit log |
//! | `operator.token` | the token of operators, see [`rollcall_settings::operator_token`] |
//!
//! [`rollcall_settings::data_dir_names`] says more about the names.
//!
//! Every later version reads the files of all earlier versions. `samples/` has a file of each kind for each version,
//! and a test reads them all.

mod copy_files;
mod copy_format;
pub mod ephemeral_copy;
pub mod last_member_list;
pub mod operator_data;
mod operator_data_error;
mod operator_table;
pub mod tenure;
mod tombstone_purge;

pub use self::operator_data_error::OperatorDataError;

#[cfg(test)]
mod tests;
