//! Runs the command that the arguments name, prints its result, and gives its exit code.

use std::ffi::OsString;
use std::io::ErrorKind;
use std::process::ExitCode;

use clap::{ArgMatches, FromArgMatches, Subcommand};
use rollcall_api_types::Span;
use rollcall_api_types::ai::AiKind;
use rollcall_settings::{Config, environment};

use crate::arguments::{self, Action};
use crate::bridge::BridgeAction;
use crate::cluster::{access_log, drain, members, namespaces, status, switches};
use crate::common_flags::GlobalFlags;
use crate::config::arguments::ConfigAction;
use crate::connection::nacos_probe;
use crate::connection::target::Target;
use crate::error::CommandError;
use crate::exit_code::{BAD_SETTINGS, FAILURE, INCOMPLETE, SUCCESS};
use crate::invocation::{Invocation, Outcome};
use crate::journal::{events, why};
use crate::naming::{changes, clients, dns, fallbacks, instances, overrides, services};
use crate::output::complain;
use crate::{
    ai, artifacts, backup, completion, config, demo, groups, health, login, migrate, register, restore,
    settings, sites, store, users, verify, webhooks,
};

/// Runs a command line, whose first argument is the name of the program.
///
/// `version` is what `--version` prints after that name. Without a subcommand, `serve` gets the settings and runs the node.
pub fn run(
    arguments: impl IntoIterator<Item = OsString>,
    version: &str,
    serve: impl FnOnce(Config) -> ExitCode,
) -> ExitCode {
    let matches = arguments::parse(arguments, version);
    let ran = matches.and_then(|matches| run_parsed(&matches, Box::new(serve)));
    // The help and the version also come this way.
    ran.unwrap_or_else(|error| {
        let _ = error.print();
        ExitCode::from(if error.use_stderr() { BAD_SETTINGS } else { SUCCESS })
    })
}

// If this were generic, the program's own crate would compile all commands, with the optimisation that requests need.
fn run_parsed(
    matches: &ArgMatches,
    serve: Box<dyn FnOnce(Config) -> ExitCode + '_>,
) -> Result<ExitCode, clap::Error> {
    let (mut words, mut innermost) = (Vec::new(), matches);
    while let Some((word, below)) = innermost.subcommand() {
        words.push(word);
        innermost = below;
    }
    let (flags, mut compares) = (GlobalFlags::read(innermost)?, false);
    let ended = match words.first() {
        None => match Config::load_for_start(&flags.settings, environment::of_process()) {
            Ok(config) => return Ok(serve(config)),
            Err(error) => Err(error.into()),
        },
        Some(word) if Action::has_subcommand(word) => {
            let action = Action::from_arg_matches(matches)?;
            compares = match &action {
                Action::Bridge(BridgeAction::Status { .. }) => true,
                Action::Config(ConfigAction::Diff(diff)) => diff.exit_code,
                Action::Config(ConfigAction::Apply(apply)) => apply.exit_code,
                Action::Status(status) => status.exit_code,
                other => matches!(
                    other,
                    Action::Verify(_) | Action::Migrate(migrate::Migrate::Check(_))
                ),
            };
            block_on(&flags, execute(action, flags.clone()))
        }
        Some(_) => block_on(&flags, async {
            Ok(users::run(&Invocation::new(&flags)?, &words, innermost)
                .await?
                .into())
        }),
    };
    Ok(ExitCode::from(match ended {
        Ok(code) => code,
        // The reader has all that it wants, as `head` has.
        Err(CommandError::Output(error)) if error.kind() == ErrorKind::BrokenPipe => SUCCESS,
        Err(error) => {
            complain(&error);
            // For a comparison or a check, 1 means that something differs or is wrong.
            match error.exit_code() {
                FAILURE if compares => INCOMPLETE,
                code => code,
            }
        }
    }))
}

fn print(Outcome { output, code }: Outcome) -> Result<u8, CommandError> {
    match output.print() {
        Err(error) if code == SUCCESS => Err(CommandError::Output(error)),
        _ => Ok(code),
    }
}

/// Runs a command on this thread, and prints its result.
fn block_on(
    flags: &GlobalFlags,
    command: impl Future<Output = Result<Outcome, CommandError>>,
) -> Result<u8, CommandError> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(CommandError::Runtime)?;
    let outcome = runtime.block_on(Box::pin(async {
        let ended = tokio::select! {
            ended = command => ended,
            failure = time_is_up(flags.time_limit) => return Err(failure),
        };
        if ended.as_ref().is_err_and(CommandError::may_lack_path)
            && let Ok(target) = Target::read(flags)
            && let Some(node) = target.nodes.first()
            && let Some(explanation) = nacos_probe::explanation(&target, node).await
        {
            return Err(CommandError::Failed(explanation));
        }
        ended
    }));
    runtime.shutdown_background(); // A look-up of a name may still hang.
    print(outcome?)
}

async fn time_is_up(limit: Option<Span>) -> CommandError {
    let Some(limit) = limit else {
        return std::future::pending().await;
    };
    tokio::time::sleep(std::time::Duration::from_millis(limit.0)).await;
    CommandError::Failed(format!(
        "timed out after {limit}. Nothing is taken back; run the command again to go on"
    ))
}

async fn execute(action: Action, mut flags: GlobalFlags) -> Result<Outcome, CommandError> {
    match &action {
        Action::Verify(verify) if !verify.nodes.is_empty() => flags.node.clone_from(&verify.nodes),
        Action::Bridge(BridgeAction::Start(_) | BridgeAction::Push { .. }) => flags.user = None,
        // There, `--user` with `--password-file` names the user of the other server.
        Action::Config(ConfigAction::Import(import)) if import.password_file.is_some() => flags.user = None,
        Action::Migrate(_) => flags.user = None,
        _ => {}
    }
    let call = || Invocation::new(&flags);
    match action {
        Action::Services(it) => services::list(&call()?, it).await,
        Action::Overrides(it) => overrides::list(&call()?, it).await,
        Action::Dns(it) => dns::run(&call()?, it).await,
        Action::Fallbacks(it) => fallbacks::run(&call()?, it).await,
        Action::Sites(it) => sites::run(&call()?, it).await,
        Action::Instances(it) => instances::list(&call()?, it).await,
        Action::Deregister(it) => instances::deregister(&call()?, it).await,
        Action::Subscribers(it) => clients::subscribers(&call()?, it).await,
        Action::Clients(it) => clients::list(&call()?, it).await,
        Action::Change(it) => changes::run(&call()?, it).await,
        Action::Events(it) => events::list(&call()?, it).await,
        Action::Watch(it) => events::watch(&call()?, it).await,
        Action::Why(it) => why::run(&call()?, it).await,
        Action::Bridge(it) => crate::bridge::run(&call()?, it).await,
        Action::Mcp(it) => ai::run(&call()?, AiKind::Mcp, it).await,
        Action::Agents(it) => ai::run(&call()?, AiKind::Agent, it).await,
        Action::Prompts(it) => artifacts::prompts(&call()?, it).await,
        Action::Skills(it) => artifacts::skills(&call()?, it).await,
        Action::Webhooks(it) => webhooks::run(&call()?, it).await,
        Action::Register(it) => register::run(&call()?, &it).await,
        Action::Config(ConfigAction::Apply(it)) if it.check => config::apply::check(&it, flags.allowed),
        Action::Config(ConfigAction::TakeOver(ref it))
            if let (Some(path), Some(dir)) = (&it.file, &it.dir) =>
        {
            config::take_over::file::into_folder(path, dir, it)
        }
        Action::Config(it) => config::run(&call()?, it).await,
        Action::Secrets(it) => config::secrets::run(&call()?, it).await,
        Action::Migrate(it) => migrate::run(&call()?, it).await,
        Action::Dismiss(it) => status::dismiss(&call()?, it).await,
        Action::Status(it) => status::run(&call()?, it).await,
        Action::Namespaces(it) => namespaces::run(&call()?, it).await,
        Action::Switches(it) => switches::run(&call()?, it).await,
        Action::AccessLog(it) => access_log::run(&call()?, it).await,
        Action::Members => members::list(&call()?).await,
        Action::Drain(it) => drain::drain(&call()?, it).await,
        Action::Health => health::run(&flags).await,
        Action::Store(it) => store::run(&call()?, it).await,
        Action::Verify(it) => verify::run(&call()?, it).await,
        Action::Backup(it) => Ok(backup::run(&call()?.connection, it).await?.into()),
        Action::Restore(it) => {
            let call = call()?;
            let spare = call.target.config.data_dir.as_deref();
            Ok(restore::run(&call.connection, it, spare).await?.into())
        }
        Action::Settings => settings::run(&flags).await,
        Action::Groups(it) => groups::run(&call()?, it).await,
        Action::Login(it) => login::log_in(flags, it).await,
        Action::Logout => login::log_out(&flags),
        Action::Whoami => login::who_am_i(&call()?).await,
        Action::Completion(it) => Ok(completion::script(it, arguments::for_completion()).into()),
        Action::Demo => demo::run(&call()?, &flags.settings).await,
    }
}
