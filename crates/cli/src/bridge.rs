//! `rollcall bridge`.

use std::time::Duration;

use clap::{Args, Subcommand};
use rollcall_api_types::NoQuery;
use rollcall_api_types::bridge::{
    BridgeChangeAction, BridgeFinding, BridgeFindingKind as Kind, BridgePruned, BridgePush, BridgePushed,
    BridgeStatus, BridgeStatusQuery, BridgeVerdict, FinishBridge, FinishBridgeQuery, GetBridgeStatus,
    NewBridge, PruneBridge, PushBridge, StartBridge,
};
use tokio::time::{Instant, sleep};

use crate::common_flags::json;
use crate::connection::Connection;
use crate::error::CommandError;
use crate::exit_code::{FAILURE, INCOMPLETE, SUCCESS};
use crate::invocation::{Invocation, Outcome};
use crate::output::table::{Table, cell, maybe};
use crate::output::{Output, counted, note, times};
use crate::password::read_secret;

/// Longest time for a response. The node reads all of Nacos first.
const RESPONSE: Duration = Duration::from_mins(30);
/// Longest wait for equal sides after a start.
const SETTLING_TIMEOUT: Duration = Duration::from_mins(2);
/// Pause between two checks of that.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Items that are printed of each list.
const SHOWN: usize = 10;
const FRESH: BridgeStatusQuery = BridgeStatusQuery { fresh: true };

/// Joins this cluster with a running Nacos, while applications move
#[derive(Subcommand)]
pub(crate) enum BridgeAction {
    /// Checks Nacos, starts the bridge, and waits until both sides are equal
    #[command(arg = json())]
    Start(Start),
    /// Says whether Nacos can be switched off: exits with 0 for yes, 1 for no, 2 for unknown
    #[command(arg = json())]
    Status {
        /// also list the instances of each service
        #[arg(long)]
        services: bool,
    },
    /// Accepts the removals and changes at Nacos that the bridge holds back
    #[command(arg = json())]
    Prune,
    /// Shows how Nacos differs, and with --apply writes this cluster's state to it
    #[command(arg = json(), after_help = "It repairs the Nacos of the running bridge.\nAfter `bridge finish` it needs a URL, and starts a new bridge.")]
    Push {
        #[command(flatten)]
        nacos: NacosArguments,
        /// make the changes
        #[arg(long)]
        apply: bool,
    },
    /// Takes over persistent instances, and ends the bridge
    #[command(arg = json())]
    Finish {
        /// also if Nacos has clients, or does not answer
        #[arg(long)]
        force: bool,
    },
}

#[derive(Args)]
pub(crate) struct NacosArguments {
    #[arg(
        value_delimiter = ',',
        help = "one Nacos node or all, such as http://10.0.0.1:8848/nacos"
    )]
    url: Vec<String>,
    /// administrator of Nacos; ROLLCALL_USER names the user here
    #[arg(long, value_name = "name", requires_all = ["password_file", "url"])]
    user: Option<String>,
    /// file with the password of that administrator
    #[arg(long, value_name = "path", requires = "user")]
    password_file: Option<String>,
    /// a namespace with instances that Nacos does not list; repeatable
    #[arg(long, value_name = "id", requires = "url")]
    namespace: Vec<String>,
    /// go on although Nacos requires logins and this cluster does not
    #[arg(long, requires = "url")]
    allow_open_access: bool,
}

impl NacosArguments {
    fn read(self) -> Result<NewBridge, CommandError> {
        let password = self.password_file.as_deref().map(read_secret).transpose();
        Ok(NewBridge {
            nodes: self.url,
            user: self.user,
            password: password.map_err(|error| CommandError::Failed(error.to_string()))?,
            namespaces: self.namespace,
            overwrite: false,
            allow_open_access: self.allow_open_access,
        })
    }
}

#[derive(Args)]
#[command(mut_arg("url", |url| url.required(true)))]
pub(crate) struct Start {
    #[command(flatten)]
    nacos: NacosArguments,
    /// replace data and settings here that differ from those of Nacos
    #[arg(long)]
    overwrite: bool,
    /// do not wait until both sides are equal
    #[arg(long)]
    no_wait: bool,
}

/// Runs the command.
pub(crate) async fn run(call: &Invocation, action: BridgeAction) -> Result<Outcome, CommandError> {
    let connection = Connection::waiting(&call.target, call.connection.credentials.clone(), RESPONSE)?;
    match action {
        BridgeAction::Start(arguments) => start(call, &connection, arguments).await,
        BridgeAction::Status { services } => {
            let status = connection.call::<GetBridgeStatus>(&FRESH, &()).await?;
            let (answer, code) = match status.verdict {
                BridgeVerdict::Yes => ("yes: run `rollcall bridge finish` first", SUCCESS),
                BridgeVerdict::No => ("no", FAILURE),
                BridgeVerdict::Unknown => ("unknown", INCOMPLETE),
            };
            Ok(Outcome {
                output: call.show(&status, |status| report(status, services, answer)),
                code,
            })
        }
        BridgeAction::Prune => {
            let pruned = connection.call::<PruneBridge>(&NoQuery {}, &()).await?;
            Ok(call.show(&pruned, accepted).into())
        }
        BridgeAction::Push { nacos, apply } => {
            let nacos = (!nacos.url.is_empty()).then(|| nacos.read()).transpose()?;
            let request = BridgePush { nacos, apply };
            let pushed = connection.call::<PushBridge>(&NoQuery {}, &request).await?;
            Ok(Outcome {
                output: call.show(&pushed, |pushed| changes(pushed, &request)),
                code: if pushed.failed.is_empty() {
                    SUCCESS
                } else {
                    FAILURE
                },
            })
        }
        BridgeAction::Finish { force } => {
            let finished = connection
                .call::<FinishBridge>(&FinishBridgeQuery { force }, &())
                .await?;
            finished
                .skipped
                .iter()
                .for_each(|step| note(format_args!("skipped: {step}")));
            for difference in &finished.differences {
                note(format_args!("not taken over: {difference}"));
            }
            let taken = counted(finished.persistent_instances, "persistent instance");
            let line = format!("ended the bridge, and took over {taken}. Stop Nacos, and keep its data");
            Ok(call.show(&finished, |_| Output::line(line)).into())
        }
    }
}

async fn start(
    call: &Invocation,
    connection: &Connection,
    arguments: Start,
) -> Result<Outcome, CommandError> {
    let new = NewBridge {
        overwrite: arguments.overwrite,
        ..arguments.nacos.read()?
    };
    let bridge = connection.call::<StartBridge>(&NoQuery {}, &new).await?;
    let runs = format!("the bridge to {} runs", bridge.nodes.join(", "));
    if arguments.no_wait {
        return Ok(call.show(&bridge, |_| Output::line(runs)).into());
    }
    note(format_args!("{runs}; waiting until both sides are equal"));
    let deadline = Instant::now() + SETTLING_TIMEOUT;
    let status = loop {
        sleep(POLL_INTERVAL).await;
        let status = connection.call::<GetBridgeStatus>(&FRESH, &()).await?;
        let passes = |it: &BridgeFinding| {
            matches!(
                it.kind,
                Kind::ListsDiffer | Kind::ConfigurationsDiffer | Kind::NacosSilent | Kind::MemberSilent
            )
        };
        if !status.findings.iter().any(passes) || Instant::now() > deadline {
            break status;
        }
    };
    let unexpected = status
        .findings
        .iter()
        .filter(|it| !matches!(it.kind, Kind::Clients | Kind::Instances));
    let lines = unexpected.flat_map(finding).chain([summary(&status)]);
    Ok(Outcome {
        output: call.show(&bridge, |_| Output::plain_lines(lines)),
        code: if status.in_sync { SUCCESS } else { INCOMPLETE },
    })
}

fn accepted(pruned: &BridgePruned) -> Output {
    let mut lines = vec![format!("removed {}", counted(pruned.removed, "configuration"))];
    for (count, noun) in [(pruned.replaced, "configuration"), (pruned.instances, "instance")] {
        lines
            .extend((count > 0).then(|| format!("accepted the state of Nacos for {}", counted(count, noun))));
    }
    Output::plain_lines(lines.into_iter())
}

fn changes(pushed: &BridgePushed, request: &BridgePush) -> Output {
    let mut lines = Vec::from_iter(pushed.changes.iter().map(|change| match change.action {
        BridgeChangeAction::Create => format!("create   {}", change.item),
        BridgeChangeAction::Replace => format!("replace  {}", change.item),
        BridgeChangeAction::Remove => format!("remove   {}", change.item),
    }));
    for (title, items) in [
        (
            "These differences stay. A push cannot write users and permissions:",
            &pushed.not_written,
        ),
        (
            "Nacos kept other values, so these got an override there, which hides later registrations:",
            &pushed.overridden,
        ),
        ("Nacos has refused these changes:", &pushed.failed),
    ] {
        lines.extend((!items.is_empty()).then(|| title.to_owned()));
        lines.extend(items.iter().map(|item| format!("  {item}")));
    }
    let all = counted(pushed.changes.len(), "change");
    let starts = request.nacos.is_some();
    lines.push(match (request.apply, pushed.failed.len()) {
        (false, _) if starts => {
            format!("Nothing is written yet. Add --apply to make {all} at Nacos and start the bridge.")
        }
        (false, _) if pushed.changes.is_empty() => "There is nothing to write to Nacos.".into(),
        (false, _) => format!("Nothing is written yet. Add --apply to make {all} at Nacos."),
        (true, 0) if starts => format!("Made {all} at Nacos, and started the bridge."),
        (true, 0) => format!("Made {all} at Nacos."),
        (true, n_failed) => format!("{n_failed} of {all} failed. Remove the cause, and repeat the command."),
    });
    Output::plain_lines(lines.into_iter())
}

fn summary(status: &BridgeStatus) -> String {
    match status.in_sync {
        true => format!(
            "Both sides have the same {} and {}: applications can move.",
            counted(status.services.len(), "service"),
            counted(status.configurations.unwrap_or(0), "configuration")
        ),
        false => "The bridge runs, but the sides are not known to be equal.".into(),
    }
}

fn finding(finding: &BridgeFinding) -> Vec<String> {
    let mark = if finding.blocks { "" } else { "Warning: " };
    let mut lines = vec![format!("{mark}{}. {}.", finding.message, finding.advice)];
    lines.extend(finding.items.iter().take(SHOWN).map(|item| format!("  {item}")));
    lines.extend((finding.count > SHOWN).then(|| format!("  and {} more", finding.count - SHOWN)));
    lines
}

fn report(status: &BridgeStatus, has_services: bool, answer: &str) -> Output {
    let nodes = status
        .nodes
        .iter()
        .map(|it| vec![cell(&it.url), maybe(it.version.as_ref())]);
    let mut tables = vec![Table::new("NACOS VERSION", nodes)];
    if !status.applications.is_empty() {
        let rows = status.applications.iter().map(|it| {
            let addresses = it.addresses.chunks(SHOWN).next().unwrap_or_default();
            vec![
                cell(&it.name),
                cell(it.at_rollcall),
                cell(it.at_nacos),
                cell(addresses.join(",")),
            ]
        });
        tables.push(Table::new("APPLICATION MOVED LEFT AT-NACOS", rows));
    }
    if has_services {
        let rows = status.services.iter().map(|it| {
            let mut row = Vec::from([&it.name.namespace, &it.name.group, &it.name.name].map(cell));
            row.extend([it.native, it.mirrored, it.exported, it.refused].map(cell));
            row.extend([
                cell(if it.equal { "yes" } else { "no" }),
                maybe(it.listed_at.map(times::age)),
            ]);
            row
        });
        tables.push(Table::new(
            "NAMESPACE GROUP SERVICE NATIVE MIRRORED EXPORTED REFUSED EQUAL AGE",
            rows,
        ));
    }
    let mut lines = Vec::new();
    for table in tables {
        lines.extend(table.render(false).lines().chain([""]).map(str::to_owned));
    }
    lines.push(summary(status));
    lines.extend(status.findings.iter().flat_map(finding));
    lines.extend([
        String::new(),
        "Not seen: scripts that read over HTTP, and jobs that do not run now. Check the access log of Nacos."
            .into(),
        format!("Can Nacos be switched off? {answer}"),
    ]);
    Output::plain_lines(lines.into_iter())
}
