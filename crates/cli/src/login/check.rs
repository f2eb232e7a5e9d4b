//! `rollcall login check`: lets a node try its settings for LDAP and OIDC.

use clap::Args;
use rollcall_api_types::NoQuery;
use rollcall_api_types::administration::{CheckLogin, LoginCheckRequest, LoginStep};

use crate::common_flags::json;
use crate::connection::ClientError;
use crate::error::CommandError;
use crate::exit_code::{FAILURE, SUCCESS};
use crate::invocation::{Invocation, Outcome};
use crate::output::Output;
use crate::output::colour::Tone;
use crate::output::table::{Cell, Table, cell};
use crate::password::read_secret;

/// Lets a node try LDAP and OIDC step by step, and says which step fails
#[derive(Args)]
#[command(arg = json())]
pub(super) struct Check {
    /// user of LDAP whose groups and roles are shown
    name: Option<String>,
    /// file with the password of that user, - for standard input
    #[arg(long, value_name = "path", requires = "name")]
    password_file: Option<String>,
    /// file with a bearer token of the OIDC provider
    #[arg(long, value_name = "path")]
    token_file: Option<String>,
}

pub(super) async fn run(call: &Invocation, arguments: Check) -> Result<Outcome, CommandError> {
    let read = |file: Option<String>| {
        file.as_deref()
            .map(read_secret)
            .transpose()
            .map_err(ClientError::Password)
    };
    let request = LoginCheckRequest {
        username: arguments.name,
        password: read(arguments.password_file)?,
        token: read(arguments.token_file)?,
    };
    let check = call.connection.call::<CheckLogin>(&NoQuery {}, &request).await?;
    if check.steps.is_empty() {
        let origin = call.connection.origin();
        return Err(CommandError::Failed(format!(
            "{origin} has neither the setting ldap_urls nor oidc_issuer"
        )));
    }
    let row = |step: &LoginStep| {
        let result = match step.passed {
            true => Cell::toned("ok", Tone::Good),
            false => Cell::toned("FAILED", Tone::Bad),
        };
        vec![cell(&step.server), cell(&step.step), result, cell(&step.detail)]
    };
    Ok(Outcome {
        output: call.show(&check, |_| {
            Output::Table(Table::new(
                "SERVER STEP RESULT DETAIL",
                check.steps.iter().map(row),
            ))
        }),
        code: if check.steps.iter().all(|step| step.passed) {
            SUCCESS
        } else {
            FAILURE
        },
    })
}
