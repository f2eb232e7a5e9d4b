//! Sends the configurations of any source to a node, in batches, and keeps the report.

use std::collections::{BTreeMap, HashMap};
use std::fmt::Display;

use reqwest::{Method, StatusCode};
use rollcall_core::model::configuration_key::namespace_of;
use rollcall_domain::import::protocol::{
    Batch, Imported, MAX_BYTES, MAX_ITEMS, Options, Origin, Outcome, PATH, Policy,
};
use rollcall_domain::import::{ENCRYPTED_PREFIX, Item};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

use super::ImportError;
use super::report::Report;
use crate::config::server::{self, Server};
use crate::progress::Progress;

/// One import. Only one batch of contents is in memory.
pub(in super::super) struct Pipeline<'a> {
    pub(in super::super) here: &'a Server,
    pub(in super::super) options: Options,
    pub(in super::super) report: Report,
    /// Largest content that the node takes, in bytes.
    pub(super) message_limit: usize,
    awaits_import: bool,
    /// The items that are not sent yet, with their names in the report.
    pending: Vec<(String, Item)>,
    pending_bytes: usize,
    /// A hash of each content, by a hash of its name.
    seen: HashMap<u128, u64>,
    /// For each namespace, the number of configurations that both the source and this cluster have.
    pub(in super::super) n_in_both: BTreeMap<String, usize>,
    progress: Progress,
}

impl<'a> Pipeline<'a> {
    /// Asks the node with an empty batch whether it takes any.
    pub(in super::super) async fn start(here: &'a Server, options: Options) -> Result<Self, ImportError> {
        let probe = Options {
            check: true,
            ..options
        };
        let node = send(here, probe, Vec::new()).await?;
        Ok(Pipeline {
            here,
            options,
            report: Report::new(options),
            message_limit: node.message_limit,
            awaits_import: node.awaits_import,
            pending: Vec::new(),
            pending_bytes: 0,
            seen: HashMap::new(),
            n_in_both: BTreeMap::new(),
            progress: Progress::new("", None),
        })
    }

    /// Shows the progress towards this number of configurations.
    pub(in super::super) fn expect(&mut self, total: u64) {
        let what = if self.options.check { "Checked" } else { "Imported" };
        self.progress = Progress::new(what, Some(total));
    }

    /// Names a configuration that the source cannot give.
    pub(in super::super) fn fail(&mut self, line: impl Display) {
        self.report.fail(line);
        self.progress.add(1);
    }

    /// Takes the next configuration, which has this name in the report.
    pub(in super::super) async fn add(&mut self, name: String, item: Item) -> Result<(), ImportError> {
        let (key, content) = (
            name_hash(&item.namespace, &item.group, &item.data_id),
            xxh3_64(item.content.as_bytes()),
        );
        if let Some(first) = self.seen.get(&key) {
            match *first == content {
                true => self.progress.add(1),
                false => self.fail(format_args!(
                    "{name}: the source has it twice with different contents, and the first one is taken. The namespace \
                     `public` and the one without a name are the same here"
                )),
            }
            return Ok(());
        }
        self.seen.insert(key, content);
        if item.content.len() > self.message_limit {
            let limit = self.message_limit;
            self.fail(format_args!(
                "{name}: the content has more than {limit} bytes (message_limit)"
            ));
            return Ok(());
        }
        if item.data_id.starts_with(ENCRYPTED_PREFIX)
            && item.attributes.encrypted_key.as_deref().is_none_or(str::is_empty)
        {
            self.report.warn(format_args!(
                "{name} comes without a key, so it is stored in clear text. To encrypt it, publish it with a client that has \
                 the plug-in"
            ));
        }
        // JSON makes a text up to six times as long, and a node takes a body of three times its limit.
        let size = size_of_item(&item);
        if self.pending.len() == MAX_ITEMS
            || self.pending_bytes + size > MAX_BYTES.min(self.message_limit / 2)
        {
            self.flush().await?;
        }
        self.pending_bytes += size;
        self.pending.push((name, item));
        Ok(())
    }

    /// Sends what is pending.
    pub(in super::super) async fn flush(&mut self) -> Result<(), ImportError> {
        if self.pending.is_empty() {
            return Ok(());
        }
        self.pending_bytes = 0;
        let (names, items): (Vec<_>, Vec<_>) = self.pending.drain(..).unzip();
        let namespaces: Vec<_> = items
            .iter()
            .map(|item| namespace_of(&item.namespace).to_owned())
            .collect();
        let outcomes = match send(self.here, self.options, items).await {
            Ok(imported) => imported.outcomes,
            Err(ImportError::Node(refusal))
                if names.len() == 1 && refusal.status == Some(StatusCode::PAYLOAD_TOO_LARGE) =>
            {
                vec![Outcome::Refused(refusal.text)]
            }
            Err(error) => return Err(error),
        };
        self.progress.add(names.len() as u64);
        let mut conflict = None;
        for ((name, namespace), outcome) in names.into_iter().zip(namespaces).zip(outcomes) {
            self.report.count(&name, &outcome);
            let is_here = match outcome {
                Outcome::Created => !self.options.check,
                Outcome::Replaced | Outcome::ImportedBefore | Outcome::Equal | Outcome::Exists => true,
                Outcome::ChangedHere | Outcome::NotTried | Outcome::Refused(_) => false,
            };
            *self.n_in_both.entry(namespace).or_default() += usize::from(is_here);
            if outcome == Outcome::Exists && self.options.policy == Policy::Abort {
                conflict.get_or_insert(name);
            }
        }
        conflict.map_or(Ok(()), |name| Err(ImportError::Exists(name)))
    }

    /// Ends the wait of the cluster for a former server if `is_whole`, and otherwise says that it goes on.
    pub(in super::super) async fn declare_complete(&mut self, is_whole: bool) {
        if self.options.check {
            return;
        }
        let cause = match is_whole {
            true => self.here.declare_complete().await.err(),
            false => None,
        };
        match (self.awaits_import, cause) {
            (true, Some(cause)) => self.report.fail(format_args!("the import is not declared complete: {}", cause.text)),
            (true, None) if !is_whole => self.report.warn(
                "this cluster still awaits an import. When nothing more is to come, run `rollcall config complete`",
            ),
            _ => {}
        }
    }

    /// What to print.
    pub(in super::super) fn conclude(self, ended: Result<(), ImportError>) -> Result<String, ImportError> {
        self.report.conclude(ended)
    }
}

async fn send(here: &Server, options: Options, items: Vec<Item>) -> Result<Imported, ImportError> {
    let user = server::user().filter(|_| options.origin == Some(Origin::File));
    let body = serde_json::to_vec(&Batch { options, user, items }).unwrap_or_default();
    let request = here
        .own_request(Method::POST, PATH)
        .header("content-type", "application/json");
    here.send(request.body(body))
        .await
        .map_err(|refusal| match refusal.status {
            Some(StatusCode::NOT_FOUND) => ImportError::OldNode,
            _ => refusal.into(),
        })
}

fn name_hash(namespace: &str, group: &str, data_id: &str) -> u128 {
    xxh3_128([namespace_of(namespace), group, data_id].join("\n").as_bytes())
}

/// The bytes of all texts of an item, and of the names of its fields.
fn size_of_item(item: &Item) -> usize {
    let of = &item.attributes;
    let attributes = [
        &of.kind,
        &of.app,
        &of.tags,
        &of.description,
        &of.purpose,
        &of.effect,
        &of.schema,
        &of.encrypted_key,
    ];
    let texts = [&item.namespace, &item.group, &item.data_id, &item.content].map(String::len);
    attributes
        .into_iter()
        .flatten()
        .map(|text| text.len())
        .chain(texts)
        .sum::<usize>()
        + 200
}
