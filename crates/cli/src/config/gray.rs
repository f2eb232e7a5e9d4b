//! `rollcall config gray`.

use rollcall_api_types::configurations::{
    Configuration, GetGrayRelease, GrayBody, GrayRelease, GrayReleaseQuery, PromoteBody, PromoteGrayRelease,
    PublishGrayRelease, WithdrawGrayRelease, WithdrawQuery,
};
use rollcall_api_types::{Name, U64};
use rollcall_platform::printable::Printable;

use super::arguments::{GrayAction, OneGrayRelease, Publishing};
use super::lookup;
use super::publish::{check_syntax, kind_to_check, read_file};
use super::reference_check::{warn_of_published, warn_of_references};
use crate::error::CommandError;
use crate::invocation::{Invocation, Outcome};
use crate::naming::selection::{quoted, short_name};
use crate::output::Output;

/// Runs the command.
pub(super) async fn run(call: &Invocation, action: GrayAction) -> Result<Outcome, CommandError> {
    let connection = &call.connection;
    let output = match action {
        GrayAction::Put { of, file, ip, how } => put(call, of, &file, ip, how).await?,
        GrayAction::Get(of) => {
            let name = of.configuration.name(call).await?;
            let (query, ..) = release_in(lookup::read(call, &name, None).await?, name, of.tag)?;
            let found = connection.call::<GetGrayRelease>(&query, &()).await?;
            call.show(&found, |found| Output::Raw(found.content.clone()))
        }
        GrayAction::Promote { of, why } => {
            let (query, configuration, gray_version) = find(call, of).await?;
            let base_version = configuration.revision.version;
            let body = PromoteBody {
                base_version,
                gray_version,
                note: why.note,
            };
            let version = connection
                .call::<PromoteGrayRelease>(&query, &body)
                .await?
                .version;
            warn_of_published(connection, &query.name).await;
            let name = short_name(&query.name);
            Output::line(format_args!(
                "published the gray release of {name} for everybody, as version {version}"
            ))
        }
        GrayAction::Withdraw { of, why } => {
            let (release, _, base_version) = find(call, of).await?;
            let done = Output::line(format_args!(
                "withdrew the gray release of {}",
                short_name(&release.name)
            ));
            let query = WithdrawQuery {
                release,
                base_version,
                note: why.note,
            };
            connection.call::<WithdrawGrayRelease>(&query, &()).await?;
            done
        }
    };
    Ok(output.into())
}

async fn put(
    call: &Invocation,
    of: OneGrayRelease,
    file: &str,
    ip: Vec<String>,
    how: Publishing,
) -> Result<Output, CommandError> {
    let (name, content) = (of.configuration.name(call).await?, read_file(file)?);
    lookup::check_namespace(call, &name.namespace).await?;
    let (_, configuration) = lookup::present(&call.connection.latest_available(), &name).await?;
    let present = configuration
        .iter()
        .flat_map(|it| &it.gray)
        .find(|gray| gray.tag == of.tag);
    let ips = present
        .filter(|_| ip.is_empty())
        .map_or(ip, |gray| gray.ips.clone());
    if ips.is_empty() && of.tag.is_none() {
        return Err(CommandError::Usage(
            "name the clients of the gray release, with --ip or --tag".into(),
        ));
    }
    let kind = kind_to_check(&name, configuration.as_ref());
    let warning = check_syntax(&name, &kind, &content, how.check)?;
    warn_of_references(&call.connection, &name, &content).await;
    let done = format!(
        "{} for {}",
        short_name(&name),
        of.tag.clone().unwrap_or(ips.join(","))
    );
    let body = GrayBody {
        content,
        ips,
        base_version: present.map_or(U64(0), |gray| gray.revision.version),
        note: how.why.note,
    };
    let query = GrayReleaseQuery { name, tag: of.tag };
    let version = call
        .connection
        .call::<PublishGrayRelease>(&query, &body)
        .await?
        .version;
    Ok(Output::Text(format!(
        "published {}, as version {version}\n{warning}",
        Printable(done)
    )))
}

/// The name of a gray release that exists, its configuration, and its version.
async fn find(
    call: &Invocation,
    of: OneGrayRelease,
) -> Result<(GrayReleaseQuery, Configuration, U64), CommandError> {
    let name = of.configuration.name(call).await?;
    release_in(lookup::latest(call, &name).await?, name, of.tag)
}

fn release_in(
    configuration: Configuration,
    name: Name,
    tag: Option<String>,
) -> Result<(GrayReleaseQuery, Configuration, U64), CommandError> {
    if let Some(found) = configuration.gray.iter().find(|gray| gray.tag == tag) {
        let version = found.revision.version;
        return Ok((GrayReleaseQuery { name, tag }, configuration, version));
    }
    let flag = |gray: &GrayRelease| {
        gray.tag
            .as_ref()
            .map_or("without --tag".into(), |tag| format!("--tag {}", quoted(tag)))
    };
    let others: Vec<_> = configuration.gray.iter().map(flag).collect();
    Err(CommandError::Failed(
        match (short_name(&name), others.is_empty()) {
            (name, true) => format!("{name} has no gray release"),
            (name, false) => format!("{name} has no such gray release. Try {}", others.join(", or ")),
        },
    ))
}
