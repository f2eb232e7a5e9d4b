//! `rollcall config import --from`: takes over all configurations of a running Nacos server. Can be repeated until all
//! applications use this cluster.
//!
//! | files | contents |
//! |---|---|
//! | `former.rs` | finds the former server, logs in, and reads one configuration |
//! | `listing.rs` | finds the names of all its configurations |

mod former;
pub(crate) mod listing;

use std::collections::BTreeSet;

use futures_util::{StreamExt, stream};
use rollcall_core::limits;
use rollcall_core::model::configuration_key::namespace_of;
use rollcall_core::model::service_key::DEFAULT_NAMESPACE;
use rollcall_migration::nacos::{ConfigName, Configuration, Namespace};
use rollcall_migration::{AT_A_TIME, ReadError, StoredConfiguration};
use rollcall_net::tls::options::CommandTls;
use rollcall_transfer::import::protocol::ImportKind;

pub(crate) use self::former::{Former, FormerServer};
use self::listing::Listing;
use super::pipeline::Pipeline;
use super::{ImportError, namespaces};
use crate::config::server::Server;

/// The import stops when the server has failed for this many configurations in a row.
const FAILURES: usize = 16;

/// Takes over all namespaces and configurations. Returns what to print.
///
/// # Errors
/// The reason. Some configurations may be taken over then, and the command can be repeated.
pub(crate) async fn run(
    here: &Server,
    source: &FormerServer,
    tls: &CommandTls,
) -> Result<String, ImportError> {
    let imported = async {
        let former = Former::connect(source, tls).await?;
        let mut pipeline = Pipeline::start(here, source.options()).await?;
        let ended = take_over(&mut pipeline, &former).await;
        pipeline.conclude(ended)
    };
    Box::pin(imported).await
}

async fn take_over(pipeline: &mut Pipeline<'_>, former: &Former) -> Result<(), ImportError> {
    let created = former.admin.namespaces().await?;
    let listing = listing::all(&former.admin, &created).await?;
    namespaces::create(pipeline, &created).await?;
    if listing.names.is_empty() && listing.failures.is_empty() && pipeline.report.n_failed == 0 {
        return Err(ImportError::EmptyServer(former.admin.url().into()));
    }
    let has_imported_ones = configurations(pipeline, former, &listing).await?;
    list_only_here(pipeline, &created, &listing.names).await?;
    // The address may lead to this cluster itself. Then clients must not hear that their configurations do not exist.
    let report = &mut pipeline.report;
    let is_other_server = report.n_written > 0 || report.n_imported_before > 0 && !has_imported_ones;
    let is_whole = is_other_server && listing.refused_search.is_none() && report.n_failed == 0;
    if report.n_written == 0 && report.n_failed == 0 && !pipeline.options.check {
        report.detail("nothing is new");
    }
    pipeline.declare_complete(is_whole).await;
    Ok(())
}

/// Sends all listed configurations. Returns whether an import had brought any of them to the former server.
pub(crate) async fn configurations(
    pipeline: &mut Pipeline<'_>,
    former: &Former,
    listing: &Listing,
) -> Result<bool, ImportError> {
    listing
        .refused_search
        .iter()
        .for_each(|line| pipeline.report.warn(line));
    listing
        .failures
        .iter()
        .for_each(|line| pipeline.report.fail(line));
    pipeline.expect(listing.names.len() as u64);
    let read = async |name| (name, former.nacos.configuration(name).await);
    let mut all = stream::iter(&listing.names).map(read).buffered(AT_A_TIME);
    let (mut n_failures, mut has_imported_ones) = (0, false);
    while let Some((name, read)) = all.next().await {
        match read {
            Ok(Some(StoredConfiguration { item, author, .. })) => {
                n_failures = 0;
                has_imported_ones |= ImportKind::Server.has_made(author.as_deref());
                pipeline.add(name.to_string(), item).await?;
            }
            Ok(None) => {} // It was removed there in this moment.
            Err(ReadError::Item(reason)) => pipeline.fail(format_args!("{name}: {reason}")),
            Err(ReadError::Server(error)) => {
                let error = ImportError::from(error);
                pipeline.fail(format_args!("{name}: {error}"));
                n_failures += 1;
                if n_failures == FAILURES {
                    pipeline.flush().await?;
                    return Err(error);
                }
            }
        }
    }
    pipeline.flush().await?;
    Ok(has_imported_ones)
}

/// Names what this cluster has beside the configurations of the former server, in the namespaces of those.
pub(crate) async fn list_only_here(
    pipeline: &mut Pipeline<'_>,
    created: &[Namespace],
    there: &BTreeSet<ConfigName>,
) -> Result<(), ImportError> {
    let mut namespaces = std::mem::take(&mut pipeline.n_in_both);
    for id in created.iter().map(|created| namespace_of(&created.id)) {
        if limits::check_namespace(id).is_ok() {
            namespaces.entry(id.to_owned()).or_default();
        }
    }
    for (namespace, n_in_both) in namespaces {
        let spellings = [
            namespace.clone(),
            if namespace == DEFAULT_NAMESPACE {
                String::new()
            } else {
                namespace.clone()
            },
        ];
        for no in 1..usize::MAX {
            let page = pipeline.here.page(&namespace, no).await?;
            let is_last = page.is_last(no) || page.total_count == Some(n_in_both);
            for Configuration { group, data_id, .. } in page.page_items {
                let (group, data_id) = (group.unwrap_or_default(), data_id.unwrap_or_default());
                let name = |namespace: &String| ConfigName {
                    namespace: namespace.clone(),
                    group: group.clone(),
                    data_id: data_id.clone(),
                };
                if !spellings.iter().any(|namespace| there.contains(&name(namespace))) {
                    pipeline
                        .report
                        .detail(format_args!("only here: {namespace} {group} {data_id}"));
                }
            }
            if is_last {
                break;
            }
        }
    }
    Ok(())
}
