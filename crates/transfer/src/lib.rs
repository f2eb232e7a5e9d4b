//! The files by which data come into a cluster and leave it. Nothing here needs a running node, so the command line and the use
//! cases of `rollcall_app` read them with the same code.
//!
//! | module | contents | begin with |
//! |---|---|---|
//! | [`import`] | readers of the files that `config import` takes, and its batches | [`import::Item`] |
//! | [`changes`] | a change that is saved for another environment, and its merge | `file`, `merge` |
//! | [`backup`] | the backup file: one item a line, and a checksum | `item`, `whole_file` |

pub mod backup;
pub mod changes;
pub mod import;
