//! The exit codes. `docs/reference/cli.md` lists them.

/// The command has done its work.
pub(crate) const SUCCESS: u8 = 0;
/// The command has failed, or a comparison has found a difference.
pub(crate) const FAILURE: u8 = 1;
/// The result lacks the part of a member, or a comparison could not be made.
pub(crate) const INCOMPLETE: u8 = 2;
/// Exit code for wrong settings or arguments (`EX_USAGE`).
pub const BAD_SETTINGS: u8 = 64;
/// The program for `register` cannot be run, as in shells.
pub(crate) const NOT_EXECUTABLE: u8 = 126;
/// The program for `register` does not exist, as in shells.
pub(crate) const NO_SUCH_PROGRAM: u8 = 127;
/// Added to the number of the signal that has ended the program for `register`, as in shells.
pub(crate) const SIGNALLED: u8 = 128;
