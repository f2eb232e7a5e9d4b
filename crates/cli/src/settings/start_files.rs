//! Checks the files that a node reads only when it starts, with the readers of the start. Writes nothing, and locks nothing,
//! because the node may be running.

use std::io::ErrorKind;
use std::path::Path;

use rollcall_net::tls::Tls;
use rollcall_net::tls::files::TlsError;
use rollcall_outbound::address_server::AddressServer;
use rollcall_outbound::webhook_client::WebhookClient;
use rollcall_settings::{Config, MemberSource, TokenPlace, operator_token};

/// A key, and why a node would not start with it.
type Fault = (&'static str, String);

/// Finds the first file with which a node would not start.
pub(super) fn check(config: &Config) -> Result<(), Fault> {
    let memory = config.memory_limit.try_bytes();
    memory.map_err(|error| ("memory_limit", error.to_string()))?;
    if let Some(dir) = &config.data_dir
        && let Err(error) = std::fs::read_dir(dir)
        && error.kind() != ErrorKind::NotFound
    {
        return Err((
            "data_dir",
            format!("cannot read the directory {}: {error}", dir.display()),
        ));
    }
    if let TokenPlace::File(path) = &config.operator_token {
        check_token(path, config.data_dir.as_deref())
            .map_err(|error| ("operator_token_file", error.to_string()))?;
    }
    if let MemberSource::AddressServer { url, .. } = &config.member_source {
        AddressServer::new(url).map_err(|rule| ("address_server", rule.to_string()))?;
    }
    rollcall_logins::start_check::check(&config.users).map_err(|error| (error.key, error.rule))?;
    let tls = Tls::check(&config.tls).and_then(|()| WebhookClient::check_files(&config.webhooks));
    tls.map_err(|error| match error {
        TlsError::File { file, flaw } => (file.key, format!("the file {} {flaw}", file.path)),
        error => ("tls", error.to_string()),
    })
}

/// A start creates `data_dir` and a missing token, but no other directory.
fn check_token(path: &Path, data_dir: Option<&Path>) -> Result<(), operator_token::TokenError> {
    let absolute = |path: &Path| std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let will_exist =
        |dir: &Path| dir.is_dir() || data_dir.is_some_and(|data| absolute(data).starts_with(dir));
    match operator_token::read(path)?.is_some() || absolute(path).parent().is_some_and(will_exist) {
        true => Ok(()),
        false => Err(operator_token::failed("create", path, ErrorKind::NotFound.into())),
    }
}
