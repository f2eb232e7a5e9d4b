//! Everything that the store holds at one moment, for a backup. Unlike a reader of the feed, it never holds up writes.

use std::sync::Arc;

use rollcall_os::blocking_work::run_blocking;

use super::database::Database;
use super::feed::{View, chunk, view};
use crate::error::ReadError;
use crate::parts::Change;
use crate::tables::{ReadRows, RowsError};

/// All rows of all parts at one moment.
#[derive(Debug)]
pub struct Contents {
    /// `None` for a store that keeps nothing.
    view: Option<Arc<View>>,
    /// Key of the last row that was read.
    after: Option<Vec<u8>>,
    is_read: bool,
}

impl Contents {
    /// The contents of a store that keeps nothing.
    pub(crate) fn empty() -> Contents {
        Contents {
            view: None,
            after: None,
            is_read: true,
        }
    }

    /// The contents at this moment.
    pub(super) async fn of(database: Arc<Database>) -> Result<Contents, RowsError> {
        let view = run_blocking(move || view(&database)).await??;
        Ok(Contents {
            view: Some(Arc::new(view)),
            after: None,
            is_read: false,
        })
    }

    /// The number of entries of the log that these contents have.
    pub fn position(&self) -> u64 {
        self.view.as_ref().map_or(0, |view| view.applied)
    }

    /// Reads rows of this moment that [`Contents::next`] does not have, as [`Store::read`](crate::Store::read) does.
    ///
    /// # Errors
    /// The reason why the file cannot be read.
    pub async fn read<T: Default + Send + 'static>(
        &self,
        read: impl FnOnce(&dyn ReadRows) -> Result<T, RowsError> + Send + 'static,
    ) -> Result<T, ReadError> {
        let Some(view) = self.view.clone() else {
            return Ok(T::default());
        };
        let found = run_blocking(move || view.read(read)).await;
        found?.map_err(ReadError::Rows)
    }

    /// The next rows, at most 1,000, each as if it had just been written. Empty when there are no more.
    ///
    /// # Errors
    /// The reason why the file cannot be read.
    pub async fn next(&mut self) -> Result<Vec<Change>, ReadError> {
        while let Some(view) = self.view.clone().filter(|_| !self.is_read) {
            let after = self.after.clone();
            let read = run_blocking(move || chunk(&view, after)).await;
            let (changes, last) = read?.map_err(|error| ReadError::Rows(error.into()))?;
            self.is_read = last.is_none();
            self.after = last;
            if !changes.is_empty() {
                return Ok(changes);
            }
        }
        Ok(Vec::new())
    }
}
