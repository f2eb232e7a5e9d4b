//! The program as cargo has built it. This is the smallest test program, so scripts name it to build the program with the
//! features of the tests.

use std::process::Command;

#[test]
fn the_program_prints_its_version() {
    let output = Command::new(env!("CARGO_BIN_EXE_rollcall"))
        .arg("--version")
        .output()
        .unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(
        text.starts_with(concat!("rollcall ", env!("CARGO_PKG_VERSION"), " (commit ")),
        "{text}"
    );
}
