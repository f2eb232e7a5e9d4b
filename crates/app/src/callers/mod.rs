//! Who is calling: counts the requests of each caller, and writes the access log.

pub mod access_log;
pub(crate) mod access_summary;
pub(crate) mod counts;
pub mod observation;
mod packed_names;
pub mod request_record;
