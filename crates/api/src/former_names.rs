//! What release 0.6.0 exported of this crate, so that programs written against it still compile. No product code calls it.

use rollcall_app::configs::import::{ImportError, ImportFailure};
use rollcall_app::configs::import_zip::ZipImportError;

use crate::status_codes::HttpFailure;

impl From<ImportError> for HttpFailure {
    fn from(error: ImportError) -> Self {
        ImportFailure::from(error).into()
    }
}

impl From<ZipImportError> for HttpFailure {
    fn from(error: ZipImportError) -> Self {
        match error {
            ZipImportError::AllForbidden(named) => ImportFailure::AllForbidden(named).into(),
            ZipImportError::Other(error) => error.into(),
        }
    }
}
