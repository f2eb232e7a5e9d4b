//! Runs commands such as `rollcall backup` beside a node, with its settings.

use anyhow::{Context, Result, ensure};

use crate::binary;
use crate::node::Node;
use crate::users::TOKEN_FILE;

/// File with the token of operators, in the directory of each node.
pub const TOKEN: &str = "operator.token";

/// What a command has printed.
#[derive(Debug)]
pub struct Printed {
    /// Exit code.
    pub code: i32,
    /// Standard output.
    pub output: String,
    /// Standard error.
    pub error: String,
}

impl Printed {
    /// The output of a command that has succeeded.
    ///
    /// # Errors
    /// The command has failed, or has complained.
    pub fn ok(self) -> Result<String> {
        ensure!(self.code == 0 && self.error.is_empty(), "{self:?}");
        Ok(self.output)
    }

    /// The output of a command that has succeeded, with one note that has this text.
    ///
    /// # Errors
    /// The command has failed, or has said something else.
    pub fn noted(self, text: &str) -> Result<String> {
        let has_note = self.error.lines().count() == 1 && self.error.contains(text);
        ensure!(self.code == 0 && has_note, "{self:?} without {text:?}");
        Ok(self.output)
    }

    /// Checks that exactly one line says why nothing was done.
    ///
    /// # Errors
    /// The command has succeeded, or gave another reason.
    pub fn refused(&self, text: &str) -> Result<()> {
        let is_one_line = self.error.lines().count() == 1 && self.output.is_empty();
        ensure!(
            self.code == 1 && is_one_line && self.error.contains(text),
            "{self:?} without {text:?}"
        );
        Ok(())
    }
}

/// Runs `rollcall` in the directory of a node, with its settings and the token in [`TOKEN`].
///
/// # Errors
/// The program cannot be started.
pub async fn rollcall(node: &Node, arguments: &[&str]) -> Result<Printed> {
    rollcall_with(node, TOKEN, arguments).await
}

/// The same with another file for the token.
///
/// # Errors
/// As [`rollcall`].
pub async fn rollcall_with(node: &Node, token_file: &str, arguments: &[&str]) -> Result<Printed> {
    let mut command = binary::command();
    let address = node.http_address();
    command
        .args(arguments)
        .args([
            "--bind",
            &address.ip().to_string(),
            "--port",
            &address.port().to_string(),
        ])
        .args(["--operator-token-file", token_file])
        .current_dir(node.dir());
    let output = binary::output(command).await?;
    Ok(Printed {
        code: output.status.code().context("ended by a signal")?,
        output: String::from_utf8(output.stdout)?,
        error: String::from_utf8(output.stderr)?,
    })
}

/// Runs a command as the operator of a node. Spaces separate its arguments.
///
/// # Errors
/// The command has failed.
pub async fn operate(node: &Node, command: &str) -> Result<()> {
    let arguments: Vec<&str> = command.split(' ').collect();
    let printed = rollcall_with(node, TOKEN_FILE, &arguments).await?;
    ensure!(printed.code == 0, "{command}: {printed:?}");
    Ok(())
}
