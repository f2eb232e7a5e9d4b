//! Finds the names of all configurations of a former server, while people go on changing them.

use std::collections::BTreeSet;

use rollcall_core::model::service_key::DEFAULT_NAMESPACE;
use serde::Deserialize;

use super::former::Former;
use crate::config::import::ImportError;
use crate::config::import::report::Report;
use crate::config::server::{Name, Namespace, Page};
use crate::connection::Refusal;
use crate::progress::Progress;

/// In a search of Nacos, this namespace stands for all, also for those that nobody has created.
const ALL: &str = "*";
/// Largest number of times that a list is read.
const PASSES: usize = 6;

/// The configurations of a server.
pub(super) struct Listing {
    /// Their names, with the namespaces as the server spells them. The empty one comes first.
    pub(super) names: BTreeSet<Name>,
    /// False if the server has refused the search in all namespaces.
    pub(super) has_all_namespaces: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Listed {
    #[serde(alias = "namespaceId")]
    tenant: Option<String>,
    #[serde(alias = "groupName")]
    group: Option<String>,
    data_id: Option<String>,
}

/// Lists all namespaces at once, and then each created one that has not shown up, in case the server knows no wildcard.
pub(super) async fn all(
    former: &Former,
    created: &[Namespace],
    report: &mut Report,
) -> Result<Listing, ImportError> {
    let mut progress = Progress::new("Names read", None);
    let (mut names, has_all_namespaces) = match list(former, ALL, report, &mut progress).await {
        Ok(names) => (names, true),
        Err(refusal) if refusal.status.is_none() || former.lacks_login(&refusal) => {
            return Err(former.error(&refusal));
        }
        Err(refusal) => {
            report.warn(format_args!(
                "namespaces that nobody has created may be missing, because the search in all namespaces fails: {}",
                former.error(&refusal)
            ));
            (BTreeSet::new(), false)
        }
    };
    let mut rest: BTreeSet<&str> = created.iter().map(|created| created.namespace.as_str()).collect();
    // Before 3.0, clients that name the namespace `public` get one of their own.
    if names.is_empty() && former.server.is_old() && rest.contains("") {
        rest.insert(DEFAULT_NAMESPACE);
    }
    for name in &names {
        rest.remove(name.namespace.as_str());
    }
    for namespace in rest {
        match list(former, namespace, report, &mut progress).await {
            Ok(more) => names.extend(more),
            Err(refusal) if refusal.status.is_none() || former.lacks_login(&refusal) => {
                return Err(former.error(&refusal));
            }
            Err(refusal) => report.fail(format_args!(
                "the list of namespace {namespace:?}: {}",
                former.error(&refusal)
            )),
        }
    }
    Ok(Listing {
        names,
        has_all_namespaces,
    })
}

/// Nacos pages by offset, so a removal moves a name from the next page to one that is read already. Even the total stays the
/// same if something is added too. So a list of several pages is whole only when a further pass finds nothing new.
async fn list(
    former: &Former,
    namespace: &str,
    report: &mut Report,
    progress: &mut Progress,
) -> Result<BTreeSet<Name>, Refusal> {
    let wanted = Name {
        namespace: namespace.to_owned(),
        ..Name::default()
    };
    let mut names = BTreeSet::new();
    for _ in 0..PASSES {
        let (n_before, mut totals, mut n_pages) = (names.len(), BTreeSet::new(), 0);
        loop {
            n_pages += 1;
            let page: Page<Listed> = former.server.page(&wanted, n_pages).await?;
            let is_last = page.is_last(n_pages);
            totals.extend(page.total_count);
            progress.add(page.page_items.len() as u64);
            for Listed {
                tenant,
                group,
                data_id,
            } in page.page_items
            {
                let Some(namespace) = tenant.or_else(|| (namespace != ALL).then(|| namespace.to_owned()))
                else {
                    return Ok(names); // The list does not say whose they are.
                };
                let (group, data_id) = (group.unwrap_or_default(), data_id.unwrap_or_default());
                names.insert(Name {
                    namespace,
                    group,
                    data_id,
                });
            }
            if is_last {
                break;
            }
        }
        let is_steady = totals.len() <= 1 && totals.iter().all(|total| *total <= names.len());
        if is_steady && (n_pages == 1 || names.len() == n_before) {
            return Ok(names);
        }
    }
    report.fail(format_args!(
        "the list of namespace {namespace:?} has changed each of {PASSES} times that it was read, or is shorter than the server \
         says. Configurations may be missing; repeat the import"
    ));
    Ok(names)
}
