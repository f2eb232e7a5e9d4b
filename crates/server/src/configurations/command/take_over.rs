//! `rollcall config import --from`: takes over all configurations of a running Nacos server. Can be repeated until all
//! applications use this cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use futures_util::{StreamExt, stream};
use reqwest::Method;
use rollcall_core::model::configuration_key::namespace_of;
use serde::Deserialize;
use serde_json::Value;

use super::server::{Configuration, Name, Namespace, Server};
use crate::ask_as_operator::OperatorClient;
use crate::configurations::draft::{KINDS, TEXT};
use crate::tls::trust::CommandTls;

/// The author of all texts that are taken over. A text with this author can be replaced by a newer one from there.
const AUTHOR: &str = "rollcall-import";
/// Number of configurations that are on their way at a time.
const AT_A_TIME: usize = 16;
/// Number of failed configurations after which no further one is tried.
const FAILURES: usize = 16;

/// Where to take configurations from, and how.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Source {
    /// Address of the Nacos server, such as `http://10.0.0.1:8848/nacos`.
    pub url: String,
    /// User and file with the password.
    pub login: Option<(String, String)>,
    /// Replace also texts that were changed here.
    pub overwrites: bool,
    /// Only say what differs.
    pub is_check: bool,
}

/// What a configuration is, compared with that on the other server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Found {
    /// Missing here.
    New,
    /// Changed there since it was taken over.
    Changed,
    /// Changed here.
    ChangedHere,
    /// Missing there.
    OnlyHere,
}

impl Found {
    fn text(self, is_check: bool) -> &'static str {
        match (self, is_check) {
            (Found::New, false) => "taken over",
            (Found::New, true) => "missing here",
            (Found::Changed, false) => "updated",
            (Found::Changed, true) => "changed there",
            (Found::ChangedHere, _) => "changed here, left as it is",
            (Found::OnlyHere, _) => "only here",
        }
    }
}

/// Takes over all namespaces and configurations. Returns what to print.
///
/// # Errors
/// The reason. Some configurations may be taken over then, and the command can be repeated.
pub async fn run(here: &Server, source: &Source, tls: &CommandTls) -> Result<String, String> {
    let there = connect(source, tls).await?;
    let known = here.namespaces().await?;
    let known: BTreeSet<&str> = known
        .iter()
        .map(|namespace| namespace_of(&namespace.namespace))
        .collect();
    let (mut report, mut n_same, mut n_taken) = (String::new(), 0, 0);
    let mut failures = Vec::new();
    for namespace in there.namespaces().await? {
        let id = namespace_of(&namespace.namespace);
        if !known.contains(id) && !source.is_check {
            create(here, &namespace).await?;
        }
        let (found, same) = compare(here, &there, id).await?;
        n_same += same;
        let write = |(name, found): (Name, Found)| take(here, &there, source, name, found);
        let mut all = stream::iter(found).map(write).buffered(AT_A_TIME);
        while failures.len() < FAILURES
            && let Some(done) = all.next().await
        {
            let Ok((name, found)) = done.map_err(|reason| failures.push(reason)) else {
                continue;
            };
            n_taken += usize::from(matches!(found, Found::New | Found::Changed));
            let Name { group, data_id, .. } = name;
            let _ = writeln!(report, "{}: {id} {group} {data_id}", found.text(source.is_check));
        }
    }
    if !failures.is_empty() {
        let (n_failed, failures) = (failures.len(), failures.join("\nfailed: "));
        return Err(format!(
            "{n_failed} configurations have failed\n{report}failed: {failures}"
        ));
    }
    if source.is_check {
        let _ = writeln!(
            report,
            "{n_same} configurations are equal, {n_taken} would be taken over"
        );
        return Ok(report);
    }
    // The address may lead to this cluster itself. Then clients must not hear that their configurations do not exist.
    match n_taken {
        0 => report.push_str("nothing is new. If this cluster still awaits an import, check the address, or run `rollcall config complete`\n"),
        _ => super::complete(here).await?,
    }
    let _ = writeln!(
        report,
        "{n_taken} configurations taken over, {n_same} were equal already"
    );
    Ok(report)
}

async fn connect(source: &Source, tls: &CommandTls) -> Result<Server, String> {
    let url = source.url.trim_end_matches('/');
    let (scheme, rest) = url
        .split_once("://")
        .filter(|(scheme, rest)| ["http", "https"].contains(scheme) && !rest.is_empty())
        .ok_or_else(|| {
            format!("{url:?} is no address of a Nacos server, want one such as http://10.0.0.1:8848/nacos")
        })?;
    let (host, path) = match rest.split_once('/') {
        Some((host, path)) => (host, format!("/{path}")),
        None => (rest, "/nacos".to_owned()),
    };
    let base = format!("{scheme}://{host}");
    let client = OperatorClient::at(base.clone(), None, tls)?;
    let Some((user, file)) = &source.login else {
        return Server::of_any_version(client, &path).await;
    };
    let password = std::fs::read_to_string(file).map_err(|error| format!("cannot read {file}: {error}"))?;
    let token = log_in(&Server::new(client, &path), user, password.trim_end()).await?;
    Server::of_any_version(OperatorClient::at(base, Some(token), tls)?, &path).await
}

async fn log_in(server: &Server, user: &str, password: &str) -> Result<String, String> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Answer {
        access_token: String,
    }
    let mut refused = String::new();
    for path in ["/v3/auth/user/login", "/v1/auth/login"] {
        let form = [("username", user), ("password", password)];
        match server
            .send::<Answer>(server.request(Method::POST, path).form(&form))
            .await
        {
            Ok(answer) => return Ok(answer.access_token),
            Err(refusal) => refused = refusal.text,
        }
    }
    Err(format!("the login of {user} is refused: {refused}"))
}

async fn create(here: &Server, namespace: &Namespace) -> Result<(), String> {
    let form = [
        ("namespaceId", namespace.namespace.as_str()),
        ("namespaceName", &namespace.namespace_show_name),
        (
            "namespaceDesc",
            namespace.namespace_desc.as_deref().unwrap_or_default(),
        ),
    ];
    let request = here.request(Method::POST, "/v3/admin/core/namespace").form(&form);
    Ok(here.send::<Value>(request).await.map(drop)?)
}

/// Compares a namespace. Returns the configurations that are not equal, and the number of the others.
async fn compare(
    here: &Server,
    there: &Server,
    namespace: &str,
) -> Result<(BTreeMap<Name, Found>, usize), String> {
    let (ours, theirs) = (here.list(namespace).await?, there.list(namespace).await?);
    let names = |list: Vec<Configuration>| -> BTreeSet<Name> {
        let name = |configuration: Configuration| Name {
            namespace: namespace.to_owned(),
            group: configuration.group.unwrap_or_default(),
            data_id: configuration.data_id.unwrap_or_default(),
        };
        list.into_iter().map(name).collect()
    };
    let (ours, theirs) = (names(ours), names(theirs));
    let new = theirs.difference(&ours).map(|name| (name.clone(), Found::New));
    let only_here = ours
        .difference(&theirs)
        .map(|name| (name.clone(), Found::OnlyHere));
    let (mut found, mut n_same) = (BTreeMap::from_iter(new.chain(only_here)), 0);
    // Lists lack most attributes, so read each configuration.
    let read = async |name| (name, here.find(name).await, there.find(name).await);
    let mut pairs = stream::iter(ours.intersection(&theirs))
        .map(read)
        .buffered(AT_A_TIME);
    while let Some((name, own, other)) = pairs.next().await {
        let difference = match (own?, other?) {
            (Some(own), Some(other)) if compared(&own) == compared(&other) => {
                n_same += 1;
                continue;
            }
            (_, None) => Found::OnlyHere,
            (Some(own), _) if own.create_user.as_deref() == Some(AUTHOR) => Found::Changed,
            _ => Found::ChangedHere,
        };
        found.insert(name.clone(), difference);
    }
    Ok((found, n_same))
}

/// The type, the text, and the attributes that servers of all versions show.
fn compared(of: &Configuration) -> (&str, [&str; 5]) {
    let kind = of.r#type.as_deref().filter(|kind| KINDS.contains(kind));
    let fields = [
        &of.content,
        &of.desc,
        &of.encrypted_data_key,
        &of.app_name,
        &of.config_tags,
    ];
    (
        kind.unwrap_or(TEXT),
        fields.map(|field| field.as_deref().unwrap_or_default()),
    )
}

/// Takes over one configuration if it is newer there. Returns what it was.
async fn take(
    here: &Server,
    there: &Server,
    source: &Source,
    name: Name,
    found: Found,
) -> Result<(Name, Found), String> {
    let found = match found {
        Found::ChangedHere if source.overwrites => Found::Changed,
        // A missing configuration with a history was removed here.
        Found::New
            if !source.overwrites
                && super::entries(here, &name)
                    .await?
                    .iter()
                    .any(|entry| !entry.is_gray()) =>
        {
            Found::ChangedHere
        }
        found => found,
    };
    if source.is_check || matches!(found, Found::ChangedHere | Found::OnlyHere) {
        return Ok((name, found));
    }
    // A configuration that was removed there in this moment is not missed.
    if let Some(mut theirs) = there.find(&name).await? {
        // A publication without these two would keep the former values.
        theirs.app_name.get_or_insert_default();
        theirs.config_tags.get_or_insert_default();
        here.publish(&name, &theirs, AUTHOR, None)
            .await
            .map_err(|refusal| {
                format!(
                    "{} {} {}: {}",
                    name.namespace, name.group, name.data_id, refusal.text
                )
            })?;
    }
    Ok((name, found))
}
