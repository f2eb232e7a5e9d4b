//! Takes commands out of the manual, and runs them in a shell.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};
use cluster_tests::command_line::{Printed, TOKEN};
use cluster_tests::users::TOKEN_FILE;
use cluster_tests::{Node, binary};

/// Runs a line of bash in the directory of a node. `rollcall` in it asks this node.
pub(crate) async fn shell(node: &Node, line: &str) -> Result<Printed> {
    let (mut command, address) = (Command::new("bash"), node.http_address());
    let token = if node.dir().join(TOKEN).exists() {
        TOKEN
    } else {
        TOKEN_FILE
    };
    let flags = format!(
        "--bind {} --port {} --operator-token-file {token}",
        address.ip(),
        address.port()
    );
    command
        .args(["-e", "-o", "pipefail", "-c"])
        .arg(format!("rollcall() {{ \"$0\" \"$@\" {flags}; }}\n{line}"))
        .arg(binary::rollcall())
        .env_clear()
        .envs(std::env::var_os("PATH").map(|path| ("PATH", path)))
        .current_dir(node.dir());
    let output = binary::output(command).await?;
    Ok(Printed {
        code: output.status.code().context("ended by a signal")?,
        output: String::from_utf8(output.stdout)?,
        error: String::from_utf8(output.stderr)?,
    })
}

/// The text from a heading to the next one.
pub(crate) fn section(document: &str, heading: &str) -> Result<String> {
    let text = fs::read_to_string(
        Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("../docs")
            .join(document),
    )?;
    let (_, section) = text
        .split_once(&format!("# {heading}\n"))
        .context(heading.to_owned())?;
    Ok(section.split("\n#").next().unwrap_or_default().to_owned())
}

/// The commands below a heading that save or restore, from blocks and from sentences, in their order.
pub(crate) fn recipe(document: &str, heading: &str) -> Result<Vec<String>> {
    let section = section(document, heading)?;
    let code = section.split('`').skip(1).step_by(2).flat_map(str::lines);
    let verbs = [
        "rollcall backup ",
        "rollcall restore ",
        "rollcall config complete",
    ];
    let commands = code.filter(|line| verbs.iter().any(|verb| line.starts_with(verb)));
    Ok(commands.map(str::to_owned).collect())
}
