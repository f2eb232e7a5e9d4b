//! `rollcall config`: reads and changes configurations on the command line.
//!
//! | file | contents |
//! |---|---|
//! | `arguments.rs` | the arguments |
//! | `server.rs` | requests to this cluster, and to a Nacos server |
//! | `take_over.rs` | takes over all configurations of a running Nacos server |

pub mod arguments;
pub mod server;
pub mod take_over;

use std::fmt::Write as _;
use std::fs;
use std::io::{self, Read, Write as _};
use std::path::Path;
use std::process::Command as Program;

use reqwest::Method;
use rollcall_core::Millis;
use rollcall_core::model::configuration_key::namespace_of;
use rollcall_core::model::service_key::DEFAULT_NAMESPACE;
use serde_json::Value;
use similar::TextDiff;

use self::server::{Configuration, Entry, Name, Server, parameters};
pub use self::take_over::Source;
use super::draft::kind_of;
use super::syntax;
use crate::ask_as_operator::OperatorClient;
use crate::config::Config;
use crate::http::timestamp::timestamp;
use crate::new_file::NewFile;

/// Name of the file for standard input and output.
const STANDARD: &str = "-";
/// No text has this MD5. So a publication with this condition can only create a configuration.
const NO_MD5: &str = "none";
/// Largest number of entries of a history that are shown.
const ENTRIES: &str = "500";

/// A command about configurations.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Command {
    /// What to do.
    pub job: Job,
    /// The configuration. Commands about many use its namespace only.
    pub name: Name,
    /// Address of the main port of a node. `None`: the node on this machine.
    pub node: Option<String>,
}

/// What to do.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Job {
    /// List the configurations of the namespace.
    #[default]
    List,
    /// Print the text, or that of an entry in the history.
    Get(Option<String>),
    /// Publish the text of a file.
    Put {
        /// Path of the file.
        file: String,
        /// Type of the text.
        kind: Option<String>,
        /// MD5 that the present text must have.
        md5: Option<String>,
    },
    /// Change the text in an editor.
    Edit,
    /// Show the last change, or how the text in a file differs.
    Diff(Option<String>),
    /// List the changes.
    History,
    /// Take back the last change.
    Undo,
    /// Publish the texts in a zip file.
    Import {
        /// Path of the file.
        file: String,
        /// What to do with configurations that exist.
        policy: String,
    },
    /// Take over all configurations of a Nacos server.
    TakeOver(Source),
    /// Save the configurations of the namespace as a zip file.
    Export(String),
    /// Say that no more configurations of a former server are to come.
    Complete,
}

/// Does what the command says. Returns what to print.
///
/// # Errors
/// The reason why it is not done.
pub async fn run(config: &Config, command: &Command) -> Result<Vec<u8>, String> {
    let client = OperatorClient::to(config, command.node.as_deref())?;
    let (server, name) = (Server::new(client, &config.context_path), &command.name);
    let needs_namespace = matches!(
        command.job,
        Job::List | Job::Export(_) | Job::Put { .. } | Job::Edit
    );
    if needs_namespace && is_unknown(&server, &name.namespace).await {
        return Err(format!(
            "there is no namespace {}. Check the id, or create the namespace with POST {}/v3/admin/core/namespace",
            name.namespace, config.context_path
        ));
    }
    let text = match &command.job {
        Job::List => list(&server, name).await?,
        Job::Get(None) => return Ok(present(&server, name).await?.content.unwrap_or_default().into()),
        Job::Get(Some(number)) => entry(&server, name, number).await?.content.unwrap_or_default(),
        Job::Put { file, kind, md5 } => {
            let text = read(file)?;
            put(&server, name, text, kind.as_deref(), md5.as_deref()).await?
        }
        Job::Edit => edit(&server, name).await?,
        Job::Diff(file) => diff(&server, name, file.as_deref()).await?,
        Job::History => history(&server, name).await?,
        Job::Undo => {
            let mut form = parameters(name).to_vec();
            let user = user();
            form.push(("srcUser", &user));
            let request = server
                .own_request(Method::POST, "/rollcall/configurations/undo")
                .form(&form);
            server.send::<Value>(request).await?;
            String::new()
        }
        Job::Import { file, policy } => import(&server, &name.namespace, file, policy).await?,
        Job::TakeOver(_) if namespace_of(&name.namespace) != DEFAULT_NAMESPACE => {
            return Err("--from takes over all namespaces, so remove --namespace".into());
        }
        Job::TakeOver(source) => take_over::run(&server, source, &config.tls.commands).await?,
        Job::Export(file) => export(&server, &name.namespace, file).await?,
        Job::Complete => {
            complete(&server).await?;
            String::new()
        }
    };
    Ok(text.into_bytes())
}

/// True for a namespace that nobody has created, and that has no configuration.
async fn is_unknown(server: &Server, namespace: &str) -> bool {
    let known = server.namespaces().await;
    known.is_ok_and(|known| {
        known
            .iter()
            .all(|known| namespace_of(&known.namespace) != namespace_of(namespace))
    }) && server.list(namespace).await.is_ok_and(|list| list.is_empty())
}

async fn present(server: &Server, name: &Name) -> Result<Configuration, String> {
    server.find(name).await?.ok_or_else(|| missing(name))
}

fn missing(name: &Name) -> String {
    let Name {
        namespace,
        group,
        data_id,
    } = name;
    format!("there is no configuration {data_id} in group {group} of namespace {namespace}")
}

async fn list(server: &Server, name: &Name) -> Result<String, String> {
    let mut list = String::new();
    for Configuration {
        group,
        data_id,
        r#type,
        md5,
        ..
    } in server.list(&name.namespace).await?
    {
        let texts = [group, data_id, r#type, md5].map(Option::unwrap_or_default);
        let _ = writeln!(list, "{}", texts.join("  "));
    }
    let request = server.own_request(Method::GET, "/rollcall/configurations/gray");
    for gray in server
        .send::<Vec<Value>>(request.query(&[("namespaceId", &name.namespace)]))
        .await?
    {
        let field = |name| gray.get(name).and_then(Value::as_str).unwrap_or_default();
        let [group, data_id, md5, tag, addresses] =
            ["groupName", "dataId", "md5", "tag", "betaIps"].map(field);
        let _ = writeln!(list, "{group}  {data_id}  gray  {md5}  for {tag}{addresses}");
    }
    Ok(list)
}

/// Publishes a text. The attributes of the configuration stay as they are.
async fn put(
    server: &Server,
    name: &Name,
    text: String,
    kind: Option<&str>,
    md5: Option<&str>,
) -> Result<String, String> {
    let mut now = match (server.find_whole(name).await?, md5) {
        (Some(now), _) => now,
        (None, None | Some(NO_MD5)) => Configuration::default(),
        // The server would create a missing configuration, because clients rely on that.
        (None, Some(_)) => return Err(missing(name)),
    };
    refuse_encrypted(&now)?;
    if let Some(kind) = kind.or_else(|| now.r#type.is_none().then(|| kind_of(&name.data_id))) {
        now.r#type = Some(kind.to_owned());
    }
    let checked = syntax::check(now.r#type.as_deref().unwrap_or_default(), &text);
    now.content = Some(text);
    server.publish(name, &now, &user(), md5).await?;
    Ok(match checked {
        Ok(()) => String::new(),
        Err(wrong) => format!(
            "published, but the text is no {}: {wrong}\n",
            now.r#type.unwrap_or_default()
        ),
    })
}

/// Refuses to replace an encrypted text. Clients would decrypt the new text with the former key, and fail.
fn refuse_encrypted(now: &Configuration) -> Result<(), String> {
    match now.encrypted_data_key.as_deref() {
        None | Some("") => Ok(()),
        Some(_) => {
            Err("the text is encrypted. Publish it with a client that has the plug-in for encryption".into())
        }
    }
}

async fn edit(server: &Server, name: &Name) -> Result<String, String> {
    let now = server.find(name).await?.unwrap_or_default();
    refuse_encrypted(&now)?;
    let text = now.content.unwrap_or_default();
    // The name helps editors to choose their colours.
    let end = Path::new(&name.data_id)
        .extension()
        .unwrap_or_default()
        .to_string_lossy();
    let draft = tempfile::Builder::new().suffix(&format!(".{end}")).tempfile();
    let mut draft = draft.map_err(|error| format!("cannot write a file for the editor: {error}"))?;
    let path = draft.path().to_owned();
    let edited = draft.write_all(text.as_bytes()).and_then(|()| open_editor(&path));
    let edited = edited.and_then(|()| fs::read_to_string(&path));
    let edited = edited.map_err(|error| format!("cannot edit {}: {error}", path.display()))?;
    if edited == text {
        return Ok("nothing has changed\n".into());
    }
    let md5 = now.md5.as_deref().unwrap_or(NO_MD5);
    match put(server, name, edited, None, Some(md5)).await {
        Ok(done) => Ok(done),
        Err(reason) => {
            // Nobody wants to write the text again.
            let kept = draft
                .keep()
                .map_or_else(|error| error.to_string(), |(_, path)| path.display().to_string());
            Err(format!("{reason}; your text is in {kept}"))
        }
    }
}

/// Opens the editor that `VISUAL` or `EDITOR` names, with its arguments, and waits for its end.
fn open_editor(path: &Path) -> io::Result<()> {
    let editor = ["VISUAL", "EDITOR"]
        .iter()
        .find_map(|name| std::env::var(name).ok());
    let editor = editor
        .filter(|editor| !editor.trim().is_empty())
        .unwrap_or_else(|| "vi".into());
    let mut program = Program::new("sh");
    let status = program
        .args(["-c", &format!("{editor} \"$0\"")])
        .arg(path)
        .status()?;
    match status.success() {
        true => Ok(()),
        false => Err(io::Error::other(format!("{editor} ended with {status}"))),
    }
}

async fn diff(server: &Server, name: &Name, file: Option<&str>) -> Result<String, String> {
    let now = server
        .find(name)
        .await?
        .and_then(|now| now.content)
        .unwrap_or_default();
    let (old, new, labels) = match file {
        Some(file) => (now, read(file)?, ("published", file)),
        None => (
            former_text(server, name, &now).await?,
            now,
            ("before the last change", "published"),
        ),
    };
    let diff = TextDiff::from_lines(&old, &new);
    Ok(diff.unified_diff().header(labels.0, labels.1).to_string())
}

/// The last text for everybody that differs from the present one. Empty before the creation.
async fn former_text(server: &Server, name: &Name, now: &str) -> Result<String, String> {
    for last in entries(server, name)
        .await?
        .iter()
        .filter(|entry| !entry.is_gray())
    {
        if last.op_type.trim() == "I" {
            return Ok(String::new());
        }
        if let Some(text) = entry(server, name, &last.id)
            .await?
            .content
            .filter(|text| text != now)
        {
            return Ok(text);
        }
    }
    Err("there is no history, name a file to compare with".into())
}

async fn entries(server: &Server, name: &Name) -> Result<Vec<Entry>, String> {
    #[derive(serde::Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Page {
        page_items: Vec<Entry>,
    }
    let request = server
        .request(Method::GET, "/v3/admin/cs/history/list")
        .query(&parameters(name));
    let page: Page = server.send(request.query(&[("pageSize", ENTRIES)])).await?;
    Ok(page.page_items)
}

async fn entry(server: &Server, name: &Name, number: &str) -> Result<Entry, String> {
    let request = server
        .request(Method::GET, "/v3/admin/cs/history")
        .query(&parameters(name));
    Ok(server.send(request.query(&[("nid", number)])).await?)
}

async fn history(server: &Server, name: &Name) -> Result<String, String> {
    let mut list = String::new();
    for entry in entries(server, name).await? {
        let what = match entry.op_type.trim() {
            "I" => "created",
            "D" => "removed",
            _ => "changed",
        };
        let gray = if entry.is_gray() { " (gray)" } else { "" };
        let time = timestamp(Millis(u64::try_from(entry.modify_time).unwrap_or_default()));
        let [user, ip] = [entry.src_user, entry.src_ip].map(|text| text.filter(|text| !text.is_empty()));
        let (user, ip) = (
            user.unwrap_or_else(|| "?".into()),
            ip.unwrap_or_else(|| "?".into()),
        );
        let _ = writeln!(list, "{}  {time}  {what}{gray}  by {user} from {ip}", entry.id);
    }
    Ok(list)
}

async fn import(server: &Server, namespace: &str, file: &str, policy: &str) -> Result<String, String> {
    let bytes = fs::read(file).map_err(|error| format!("cannot read {file}: {error}"))?;
    let boundary = format!("{:032x}", fastrand::u128(..));
    let head = format!(
        "--{boundary}\r\nContent-Disposition: form-data; name=\"file\"; filename=\"import.zip\"\r\n\r\n"
    );
    let body = [
        head.as_bytes(),
        &bytes,
        format!("\r\n--{boundary}--\r\n").as_bytes(),
    ]
    .concat();
    let request = server
        .request(Method::POST, "/v3/admin/cs/config/import")
        .query(&[
            ("namespaceId", namespace),
            ("policy", policy),
            ("srcUser", &user()),
        ])
        .header(
            "content-type",
            format!("multipart/form-data; boundary={boundary}"),
        )
        .body(body);
    let done: Value = server.send(request).await?;
    let count = |name: &str| done.get(name).and_then(Value::as_u64).unwrap_or_default();
    let names = |field: &str| {
        let items = done.get(field).and_then(Value::as_array).into_iter().flatten();
        let name = |item: &Value| {
            let text = |name: &str| item.get(name).and_then(Value::as_str).unwrap_or_default();
            [text("group"), text("dataId"), text("itemName")]
                .join(" ")
                .trim()
                .to_owned()
        };
        items.map(name).collect::<Vec<_>>()
    };
    if let [first, ..] = names("failData").as_slice() {
        return Err(format!(
            "{first} exists already, so only {} configurations are published. Say with --policy what to do with such ones",
            count("succCount")
        ));
    }
    let mut report = format!(
        "{} configurations published, {} left out\n",
        count("succCount"),
        count("skipCount")
    );
    for (field, what) in [("skipData", "left out"), ("unrecognizedData", "unclear")] {
        for name in names(field) {
            let _ = writeln!(report, "{what}: {name}");
        }
    }
    Ok(report)
}

async fn export(server: &Server, namespace: &str, file: &str) -> Result<String, String> {
    let request = server
        .request(Method::GET, "/v3/admin/cs/config/export")
        .query(&[("namespaceId", namespace)]);
    let bytes = server.fetch(request).await?;
    let written = match file {
        STANDARD => io::stdout().write_all(&bytes),
        file => NewFile::create(file).and_then(|mut new| {
            new.write_all(&bytes)?;
            new.finish()
        }),
    };
    written.map_err(|error| format!("cannot write {file}: {error}"))?;
    Ok(String::new())
}

/// Says that all configurations of a former server are here.
async fn complete(server: &Server) -> Result<(), String> {
    let request = server.own_request(Method::POST, "/rollcall/configurations/complete");
    Ok(server.fetch(request).await.map(drop)?)
}

fn read(file: &str) -> Result<String, String> {
    let mut text = String::new();
    let read = match file {
        STANDARD => io::stdin().read_to_string(&mut text),
        file => fs::File::open(file).and_then(|mut file| file.read_to_string(&mut text)),
    };
    read.map_err(|error| format!("cannot read {file}: {error}"))?;
    Ok(text)
}

/// Name of the user for the history.
fn user() -> String {
    std::env::var("USER").unwrap_or_else(|_| "rollcall".into())
}
