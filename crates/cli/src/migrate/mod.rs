//! `rollcall migrate`: says what a move from a running Nacos would mean, and brings all its data. Changes nothing there.
//!
//! | files | contents |
//! |---|---|
//! | `inventory.rs` | reads what Nacos has |
//! | `findings.rs` | what cannot come along, and what to do about it |
//! | `check.rs`, `import.rs` | the two subcommands |
//! | `holdings.rs` | reads and writes the settings and persistent instances of this cluster |
//! | `comparison.rs` | the table with which an import ends |

mod ai_resources;
mod check;
mod comparison;
mod findings;
mod holdings;
mod import;
mod inventory;

use clap::{Args, Subcommand};

use crate::common_flags::{allow, json};
use crate::config::import::from_server::{Former, FormerServer};
use crate::config::server::Server;
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};

/// Checks a running Nacos server, and imports all its data
#[derive(Subcommand)]
pub(crate) enum Migrate {
    /// Says what a move would mean. Changes nothing, and needs no node of Rollcall
    #[command(arg = json(), after_help = "Exit codes: 0 all can come, 1 something needs your attention, 2 not all could be read.")]
    Check(NacosLogin),
    /// Imports namespaces, configurations, users, persistent instances and settings of services
    #[command(arg = allow(), after_help = "It can be repeated, removes nothing, and ends with a comparison.")]
    Import {
        #[command(flatten)]
        nacos: NacosLogin,
        /// leave configurations and persistent instances to `rollcall bridge`
        #[arg(long)]
        for_bridge: bool,
        /// replace also what differs here, passwords included
        #[arg(long)]
        overwrite: bool,
    },
}

#[derive(Args)]
pub(crate) struct NacosLogin {
    #[arg(help = "a Nacos node, such as http://10.0.0.1:8848/nacos")]
    url: String,
    /// administrator of Nacos; ROLLCALL_USER names the user here
    #[arg(long, value_name = "name", requires = "password_file")]
    user: Option<String>,
    /// file with the password of that administrator
    #[arg(long, value_name = "path", requires = "user")]
    password_file: Option<String>,
}

impl NacosLogin {
    fn source(self, overwrites: bool) -> FormerServer {
        FormerServer {
            url: self.url,
            login: self.user.zip(self.password_file),
            overwrites,
            is_check: false,
        }
    }
}

/// Runs the command.
pub(crate) async fn run(call: &Invocation, action: Migrate) -> Result<Outcome, CommandError> {
    let tls = &call.target.config.tls.commands;
    match action {
        Migrate::Check(nacos) => {
            let former = Former::connect(&nacos.source(false), tls).await?;
            Ok(Box::pin(check::run(call, &former)).await?)
        }
        Migrate::Import {
            nacos,
            for_bridge,
            overwrite,
        } => {
            let source = nacos.source(overwrite);
            let former = Former::connect(&source, tls).await?;
            let here = Server::of(call).await?;
            Ok(Box::pin(import::run(&here, &former, source.options(), for_bridge)).await?)
        }
    }
}
