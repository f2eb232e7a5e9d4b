//! Builds the Java applications of `ecosystem/`.

use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use parking_lot::Mutex;

/// Returns the Java program and the class path of an application.
///
/// # Errors
/// The build fails, or has no such application.
pub fn prepare(kind: &str) -> Result<(String, String)> {
    static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());
    let _guard = ONE_AT_A_TIME.lock();
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../scripts/ecosystem.sh");
    let output = Command::new("bash")
        .arg(script)
        .stderr(Stdio::inherit())
        .output()?;
    ensure!(
        output.status.success(),
        "scripts/ecosystem.sh ended with {}",
        output.status
    );
    let text = String::from_utf8(output.stdout)?;
    let value = |name: &str| {
        let found = text
            .lines()
            .find_map(|line| line.strip_prefix(name)?.strip_prefix('='));
        found
            .map(str::to_owned)
            .with_context(|| format!("scripts/ecosystem.sh does not print {name}"))
    };
    Ok((value("java")?, value(kind)?))
}
