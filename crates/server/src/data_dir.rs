//! What a start does with the data directory before the node exists.

use std::path::Path;

use rollcall_platform::clock::Clock;
use rollcall_runtime::disk::operator_data::{KeptData, OperatorDataFile};
use rollcall_settings::data_dir_names::{FileNames, StrangeData};
use rollcall_settings::{Config, first_start};
use smol_str::SmolStr;
use tracing::warn;

use crate::start_error::StartError;

/// Checks that this node may have its data in the directory, and opens the file of operator data, which it makes first of all.
pub(crate) fn open(config: &Config) -> Result<(Option<OperatorDataFile>, KeptData), StartError> {
    let Some(dir) = &config.data_dir else {
        return Ok((None, KeptData::default()));
    };
    first_start::check(config).map_err(StartError::FirstStart)?;
    let (file, kept) =
        OperatorDataFile::open_at(file_names(config, dir).operator_data(), Clock::start().now())?;
    Ok((Some(file), kept))
}

/// The files of this node in the data directory.
pub(crate) fn file_names<'a>(config: &'a Config, dir: &'a Path) -> FileNames<'a> {
    FileNames::new(dir, config.address(config.port)).advertised_as(&config.node.self_address)
}

/// Warns about data in the directory that belong to no member. There were more nodes, or this one had another port.
pub(crate) fn warn_of_strange_data(config: &Config, members: &[SmolStr]) {
    let found = config
        .data_dir
        .iter()
        .flat_map(|dir| file_names(config, dir).strange_data(members));
    for StrangeData { path, own } in found {
        warn!(
            path = %path.display(),
            "data_dir has data that no member reads. If they are of other nodes that the cluster still needs, start those too. \
             If this node had another port before, it starts without them: to use them, \
             stop the node, move {own} away if it exists, and rename this path to {own}",
            own = own.display()
        );
    }
}
