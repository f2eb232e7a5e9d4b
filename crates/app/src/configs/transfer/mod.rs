//! transfer

pub mod clone;
pub mod export;
pub mod import;
pub mod import_zip;
pub mod reports;
mod unpack;
