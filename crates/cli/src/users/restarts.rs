//! What the commands that end tokens mean for running applications.

use clap::ArgMatches;

use super::table::{ADD_USER, REMOVE_TOKEN, REMOVE_USER, REVOKE, ROTATE_KEY, SET_PASSWORD};

/// The closing remark in the help of this command.
pub(super) fn help(command: &str) -> Option<&'static str> {
    Some(match command {
        ADD_USER => "Applications of a removed user of this name need a restart.",
        SET_PASSWORD => {
            "Even with --keep-tokens, clients that send the password with each request (Node) stop at once."
        }
        ROTATE_KEY => {
            "Before a second one within token_life, restart the applications that log in with a password."
        }
        _ => return None,
    })
}

/// Says which applications to restart after this command, if it ends credentials.
pub(super) fn advice(command: &str, arguments: &ArgMatches) -> Option<String> {
    let user = || arguments.get_one::<String>("username");
    Some(match command {
        SET_PASSWORD => format!(
            "restart the applications that log in as {}, with the new password",
            user()?
        ),
        REVOKE => format!(
            "restart the applications that log in as {}. Most SDKs keep a revoked token for hours, and get no changes",
            user()?
        ),
        REMOVE_USER => format!(
            "restart the applications that log in as {}, also if you add this user again",
            user()?
        ),
        REMOVE_TOKEN => format!(
            "restart the applications that use {}, with another token",
            arguments.get_one::<String>("tokenName")?
        ),
        ROTATE_KEY => {
            "between two rotations within token_life, restart the applications that log in with a password. \
                       If this was the second and you have not, restart them now"
                .into()
        }
        _ => return None,
    })
}
