//! Imports the configurations of a zip file. All of them are in memory meanwhile.

use std::io::Cursor;

use bytes::Bytes;
use rollcall_core::Limit;
use rollcall_formats::zip_entries::ZipFault;
use rollcall_platform::work_limit::WorkPermit;
use rollcall_transfer::import::Item;
use rollcall_transfer::import::archive::{Archive, Bounds, Entry, Fault, Unknown};

use crate::configs::transfer::import::{Import, ImportFailure, ImportSummary, RefusedEntry};
use crate::request::scans::Scans;

/// An upload may have one file for this many bytes that it may unpack to. A file costs about so much beside its content.
const BYTES_PER_FILE: usize = 1_000;

/// Largest number of entries that the text of an error names.
const NAMED: usize = 20;

impl Import<'_> {
    /// Publishes the configurations in a zip file in the namespace `to`. An entry that breaks a rule keeps no other one out.
    ///
    /// # Errors
    /// [`ImportFailure`]. A missing file counts as an empty one.
    pub async fn publish_zip(
        &self,
        file: Option<Bytes>,
        to: &str,
        scans: &Scans,
    ) -> Result<ImportSummary, ImportFailure> {
        let (items, unknown, _alone) = self.read_zip(file, to, scans).await?;
        let (mut done, refused) = self.write_all(items).await?;
        let unreadable = unknown
            .iter()
            .filter(|entry| matches!(entry, Unknown::Unreadable(_)))
            .map(|entry| RefusedEntry {
                text: entry.to_string(),
                is_forbidden: false,
            });
        let named: Vec<_> = refused.into_iter().chain(unreadable).take(NAMED).collect();
        if done.n_written + done.skipped.len() + done.failed.len() == 0 && !named.is_empty() {
            let is_forbidden = named.iter().all(|entry| entry.is_forbidden);
            let texts = named.into_iter().map(|entry| entry.text).collect();
            if is_forbidden {
                return Err(ImportFailure::AllForbidden(texts));
            }
            return Err(ImportFailure::AllRefused(texts));
        }
        done.refused.extend(unknown.iter().map(Unknown::to_string));
        Ok(done)
    }

    /// The configurations in a zip file for the namespace `to`, its other entries, and the place to keep while they are in
    /// memory.
    pub(super) async fn read_zip(
        &self,
        file: Option<Bytes>,
        to: &str,
        scans: &Scans,
    ) -> Result<(Vec<Item>, Vec<Unknown>, WorkPermit), ImportFailure> {
        self.check_namespace(to)?;
        let file = file.ok_or(ImportFailure::Empty)?;
        let limit = self.exec.node().limits().max(Limit::Message);
        let (alone, all) = (self.configurations.transfers.may_transfer().await, self.largest());
        // The reading goes on when its caller has gone, so the reading owns the place.
        let (read, alone) = scans.run(move |_| (read(&file, limit, all), alone)).await;
        let (mut items, unknown) = match read {
            Ok((items, unknown)) if items.is_empty() && unknown.is_empty() => {
                return Err(ImportFailure::Empty);
            }
            Ok(read) => read,
            Err(Fault::Zip(ZipFault::AllTooLarge)) => return Err(self.too_large().into()),
            Err(fault) => return Err(ImportFailure::Archive(fault)),
        };
        for item in &mut items {
            to.clone_into(&mut item.namespace);
        }
        Ok((items, unknown, alone))
    }
}

/// The configurations in `file`, and the entries that are none. No text may be larger than `limit`, and their sum not larger
/// than `all`.
///
/// # Errors
/// [`Fault`].
pub fn read(file: &Bytes, limit: usize, all: usize) -> Result<(Vec<Item>, Vec<Unknown>), Fault> {
    let bounds = Bounds {
        files: (all / BYTES_PER_FILE).max(10_000),
        content: limit,
        metadata: limit,
        all,
    };
    let (mut items, mut unknown) = (Vec::new(), Vec::new());
    for entry in Archive::open(Cursor::new(file), bounds)?.entries()? {
        match entry? {
            Entry::Configuration(item) => items.push(*item),
            Entry::Unknown(entry) => unknown.push(entry),
        }
    }
    Ok((items, unknown))
}
