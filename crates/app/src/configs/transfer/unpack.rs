//! Reads a zip file for a caller who proposes its configurations instead of importing them.

use bytes::Bytes;
use rollcall_api_types::configurations::{UnpackedConfiguration, UnpackedFile};
use rollcall_api_types::{ApiError, ErrorCode, ErrorDetail, Name};
use rollcall_core::Limit;
use rollcall_formats::zip_entries::ZipFault;
use rollcall_transfer::import::archive::Fault;

use crate::application::Application;
use crate::configs::api_values::{attributes_of, namespace_id};
use crate::configs::request_error::RequestError;
use crate::configs::transfer::import::ImportFailure;
use crate::configs::transfer::import_zip;
use crate::configs::transfer::reports::unrecognized;

/// Largest number of configurations. Each becomes a proposal that somebody must read.
const ITEMS: usize = 100;

/// The configurations in a zip file.
///
/// # Errors
/// The file cannot be read, or has too much.
pub async fn unpack(app: &Application, namespace: &str, file: Bytes) -> Result<UnpackedFile, RequestError> {
    let namespace = namespace_id(namespace)?;
    let limit = app.executor().node().limits().max(Limit::Message);
    let (items, unknown) = match app
        .scans()
        .run(move |_| import_zip::read(&file, limit, limit))
        .await
    {
        Ok((items, unknown)) if items.len() <= ITEMS => (items, unknown),
        Ok(_) | Err(Fault::Zip(ZipFault::AllTooLarge)) => {
            let rule = format!("want at most {ITEMS} configurations, with {limit} bytes together");
            let detail = ErrorDetail::TooMuchToPropose {
                max: ITEMS,
                bytes: limit,
            };
            return Err(ApiError::new(ErrorCode::Invalid, rule).because(detail).into());
        }
        Err(fault) => return Err(ImportFailure::Archive(fault).into()),
    };
    let mut unpacked = UnpackedFile::default();
    unpacked.unrecognized.extend(unknown.iter().map(unrecognized));
    unpacked.items.extend(items.into_iter().map(|item| {
        let name = Name::new(namespace, &item.group, &item.data_id);
        UnpackedConfiguration::new(name, attributes_of(&item.data_id, &item.attributes), item.content)
    }));
    Ok(unpacked)
}
