//! Configurations of applications, in the forms of v1, v2 and v3.
//!
//! | files | requests |
//! |---|---|
//! | `text.rs` | read, publish and remove one configuration |
//! | `gray.rs` | read and end gray releases |
//! | `search.rs` | lists |
//! | `listeners.rs` | requests that wait for a change, and who listens |
//! | `metadata.rs` | change description and tags |
//! | `held.rs` | what clients hold |
//! | `history.rs` | former texts |
//! | `transfer/` | import, export and clone |

pub mod gray;
pub mod held;
pub mod history;
pub mod listeners;
pub mod metadata;
pub mod search;
pub mod text;
pub mod transfer;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use http::header::CONTENT_TYPE;
use http::{HeaderMap, HeaderValue, StatusCode};
use rollcall_configs::draft;
use rollcall_configs::refusal::Refusal;
use rollcall_configs::table::{Reader, Tag};
use rollcall_configs::writer::Writer;
use rollcall_consensus::parts::configurations::{Release, ReleaseKey};
use rollcall_core::model::audience::Channel;
use rollcall_core::model::configuration_key::namespace_of;
use rollcall_core::{ConfigurationKey, Limit};
use rollcall_node::Subject;
use rollcall_wire::api_version::{Api, MissingText};
use rollcall_wire::document::Document;
use rollcall_wire::json;
use serde_json::Value;
use smol_str::SmolStr;

use crate::http::app::HttpApp;
use crate::http::request::params::Params;
use crate::status_codes::{Code, HttpFailure, HttpForm, UnsupportedParameter};

/// Header with the tag of a reader.
const TAG: &str = "Vipserver-Tag";

// All calls of v3 about configurations share one form in Nacos. So each has these fields, whether it reads them or not.
const GRAY_NAME: UnsupportedParameter =
    UnsupportedParameter::new("grayName", "a gray release is named by `tag` or by `betaIps`");
const GRAY_RULE: UnsupportedParameter =
    UnsupportedParameter::new("grayRuleExp", "choose the readers with `tag` or `betaIps`");
const GRAY_TAG: UnsupportedParameter = UnsupportedParameter::new(
    "tag",
    "only a publication, a removal and a query of a client can name the gray release for a tag",
);
const BETA_IPS: &str = "betaIps";
const CAS_MD5: &str = "casMd5";
const REMOVAL_IPS: UnsupportedParameter = UnsupportedParameter::new(
    BETA_IPS,
    "`beta=true` ends the gray release for all its addresses",
)
.or_header();
const REMOVAL_MD5: UnsupportedParameter = UnsupportedParameter::new(
    CAS_MD5,
    "the native API removes a configuration on the condition of its version",
)
.or_header();

/// Names of the parameters that differ between the versions of the API.
struct Names {
    namespace: &'static str,
    group: &'static str,
    tags: &'static str,
    user: &'static str,
    /// The types that a search looks for.
    kinds: &'static str,
}

fn names(api: Api) -> &'static Names {
    match api {
        Api::V1 => &Names {
            namespace: "tenant",
            group: "group",
            tags: "config_tags",
            user: "src_user",
            kinds: "types",
        },
        Api::V2 => &Names {
            namespace: "namespaceId",
            group: "group",
            tags: "configTags",
            user: "srcUser",
            kinds: "types",
        },
        Api::V3 => &Names {
            namespace: "namespaceId",
            group: "groupName",
            tags: "configTags",
            user: "srcUser",
            kinds: "type",
        },
    }
}

/// The namespace in the parameters. v1 takes two names for it.
fn namespace(params: &Params) -> &str {
    let own = params.exact(names(params.api()).namespace);
    let own = own.filter(|own| !own.is_empty());
    own.or_else(|| params.exact("namespaceId")).unwrap_or_default()
}

/// The value of a required parameter, as sent.
fn required<'a>(params: &'a Params, name: &str) -> Result<&'a str, HttpFailure> {
    let value = params.exact(name);
    match params.api() {
        Api::V1 => value.ok_or_else(|| HttpFailure::not_present(name)),
        Api::V2 | Api::V3 => value
            .filter(|value| !value.trim().is_empty())
            .ok_or_else(|| HttpFailure::missing(params.missing_text(), name, "String")),
    }
}

/// The configuration in the parameters as the subject of a call, with the names that handlers use.
pub fn subject(params: &Params) -> Subject<'_> {
    Subject::Configuration {
        namespace: namespace(params),
        group: params.exact(names(params.api()).group).unwrap_or_default(),
        data_id: params.exact("dataId").unwrap_or_default(),
    }
}

/// The configuration that the parameters name. Checks the right, because some paths also serve requests about many.
///
/// # Errors
/// 400 when a name is missing or breaks a rule; 500 for a missing one in v1, as in Nacos.
fn key(params: &Params) -> Result<ConfigurationKey, HttpFailure> {
    let data_id = required(params, "dataId")?;
    let group = required(params, names(params.api()).group)?;
    params.sender().check(subject(params))?;
    Ok(draft::key(namespace(params), group, data_id)?)
}

/// The sender of a request as a reader of configurations.
fn reader(params: &Params) -> Result<Reader, HttpFailure> {
    let tag = match gray_tag(params)? {
        Some(tag) => Tag::Only(SmolStr::new(tag)),
        None => params.header(TAG)?.map_or(Tag::None, |tag| Tag::Own(tag.into())),
    };
    Ok(Reader {
        ip: ip(params),
        tag,
        channel: Some(Channel::Http),
    })
}

/// The parameter `tag`. Refuses a tag of invisible characters, which would otherwise mean the formal release.
fn gray_tag(params: &Params) -> Result<Option<&str>, HttpFailure> {
    match (params.get("tag"), params.exact("tag")) {
        (None, Some(tag)) if !tag.is_ascii() => Err(Refusal::Tag(tag.to_owned()).into()),
        (tag, _) => Ok(tag),
    }
}

/// IP address of the sender; empty when only a proxy knows it.
fn ip(params: &Params) -> SmolStr {
    params
        .caller()
        .and_then(|caller| caller.ip_text())
        .unwrap_or_default()
}

fn author(params: &Params) -> Writer {
    params.sender().writer(
        params
            .sender()
            .author(params.exact(names(params.api()).user).map(SmolStr::new)),
        ip(params),
    )
}

/// The release that a request means: that of `beta=true`, that of `tag`, or the formal release.
fn which(params: &Params) -> Result<ReleaseKey, HttpFailure> {
    Ok(match (params.choice("beta", false)?, gray_tag(params)?) {
        (true, Some(_)) => return Err(Refusal::TwoAudiences.into()),
        (true, None) => ReleaseKey::Beta,
        // Some tools name a gray release by its inner name in Nacos.
        (false, Some(tag)) => ReleaseKey::Tag(SmolStr::new(tag.strip_prefix("tag_").unwrap_or(tag))),
        (false, None) => ReleaseKey::Formal,
    })
}

/// Refuses a request about a configuration that does not exist.
fn missing(api: Api) -> HttpFailure {
    let text = "config data not exist";
    let failure = match api {
        Api::V1 => HttpFailure::new(HttpForm::Bare, StatusCode::NOT_FOUND, format!("{text}\n")),
        Api::V2 | Api::V3 => HttpFailure::not_found(text),
    };
    failure.with(Code::NOT_FOUND)
}

/// The key of the client that has encrypted a text. Without one, a gray release has none, and the formal release has an
/// empty one.
pub fn encrypted_key(release: &Release) -> Option<&str> {
    let key = release.attributes.encrypted_key.as_deref();
    key.or(release.audience.is_none().then_some(""))
}

/// Names the character set in an answer of v1 about configurations, as Nacos does. An answer without a type is JSON there,
/// even if it is a text.
pub(crate) fn complete_content_type(headers: &mut HeaderMap) {
    let named = headers.get(CONTENT_TYPE).and_then(|named| named.to_str().ok());
    let named = named.unwrap_or("application/json");
    if !named.contains("charset")
        && let Ok(named) = HeaderValue::from_str(&format!("{named};charset=UTF-8"))
    {
        headers.insert(CONTENT_TYPE, named);
    }
}

/// A configuration in lists and details, with its text if that is asked for.
struct Shown<'a> {
    key: &'a ConfigurationKey,
    release: &'a Arc<Release>,
    text: Option<Bytes>,
    /// Lists of v1 and v2 leave out the MD5.
    has_md5: bool,
}

impl Shown<'_> {
    /// Writes the fields that lists of this version of the API have, without the end of the object.
    fn write(self, out: &mut Document, api: Api) {
        let Shown {
            key,
            release,
            text,
            has_md5,
        } = self;
        let md5 = has_md5.then(|| release.md5_text());
        let attributes = &release.attributes;
        let app = attributes.app.as_deref().unwrap_or_default();
        out.extend_from_slice(b"{\"id\":");
        json::string(out, &release.id.to_string());
        if api == Api::V3 {
            texts(
                out,
                &[
                    ("namespaceId", Some(key.namespace())),
                    ("groupName", Some(key.group())),
                    ("dataId", Some(key.data_id())),
                    ("md5", md5.as_deref()),
                    ("type", attributes.kind.as_deref()),
                    ("appName", Some(app)),
                ],
            );
            times(out, release);
            if let Some(text) = text {
                json::member(out, "content");
                out.string(text);
            }
            return;
        }
        texts(
            out,
            &[("dataId", Some(key.data_id())), ("group", Some(key.group()))],
        );
        json::member(out, "content");
        let has_text = text.is_some();
        match text {
            Some(text) => out.string(text),
            None => out.extend_from_slice(b"null"),
        }
        texts(
            out,
            &[
                ("md5", md5.as_deref()),
                (
                    "encryptedDataKey",
                    has_text.then(|| encrypted_key(release)).flatten(),
                ),
                ("tenant", Some(tenant(key))),
                ("appName", Some(app)),
                ("type", attributes.kind.as_deref()),
            ],
        );
    }

    /// Writes everything about the configuration.
    fn write_all(self, out: &mut Document, api: Api) {
        let (attributes, author) = (&self.release.attributes, &self.release.author);
        let release = self.release.clone();
        self.write(out, api);
        let tags = attributes.tags.as_deref().filter(|tags| !tags.is_empty());
        if api == Api::V3 {
            texts(
                out,
                &[
                    ("desc", attributes.description.as_deref()),
                    ("encryptedDataKey", encrypted_key(&release)),
                    ("createUser", author.user.as_deref()),
                    ("createIp", Some(&author.ip)),
                    ("configTags", tags),
                ],
            );
        } else {
            write_attributes(out, &release);
        }
    }
}

/// Writes times, author and attributes in the form of v1. Begins with a comma.
fn write_attributes(out: &mut Document, release: &Release) {
    let (attributes, author) = (&release.attributes, &release.author);
    times(out, release);
    texts(
        out,
        &[
            ("createUser", author.user.as_deref()),
            ("createIp", Some(&author.ip)),
            ("desc", attributes.description.as_deref()),
            ("use", attributes.purpose.as_deref()),
            ("effect", attributes.effect.as_deref()),
            ("schema", attributes.schema.as_deref()),
            (
                "configTags",
                attributes.tags.as_deref().filter(|tags| !tags.is_empty()),
            ),
        ],
    );
}

fn times(out: &mut Document, release: &Release) {
    json::member(out, "createTime");
    json::unsigned(out, release.created);
    json::member(out, "modifyTime");
    json::unsigned(out, release.modified);
}

/// The namespace in answers of v1 and v2, where the default one has no name.
fn tenant(key: &ConfigurationKey) -> &str {
    match key.namespace() {
        rollcall_core::model::service_key::DEFAULT_NAMESPACE => "",
        namespace => namespace,
    }
}

/// Appends fields with texts or nulls.
fn texts(out: &mut Document, fields: &[(&str, Option<&str>)]) {
    for (name, value) in fields {
        json::member(out, name);
        json::value(out, value);
    }
}

/// A JSON text with these fields, in this order.
fn object(fields: &[(&str, &str)]) -> String {
    let fields = fields
        .iter()
        .map(|(name, value)| format!("{}:{}", Value::from(*name), Value::from(*value)));
    format!("{{{}}}", fields.collect::<Vec<_>>().join(","))
}

/// Parameters that say that a missing one is an argument, as reads do.
fn as_read(params: &Params) -> Cow<'_, Params> {
    match params.api() {
        Api::V2 if params.missing_text() != MissingText::Argument => {
            Cow::Owned(params.clone().of(Api::V2, MissingText::Argument))
        }
        _ => Cow::Borrowed(params),
    }
}

/// Refuses a request that no node without a store can serve.
fn check_store(app: &HttpApp) -> Result<(), HttpFailure> {
    let checked = app.application().store().check();
    Ok(checked.map_err(Refusal::from)?)
}

/// Splits a list that has at most [`Limit::Batch`] items. Leaves out empty items.
fn batch<'a>(app: &HttpApp, list: &'a str, separator: char) -> Result<Vec<&'a str>, HttpFailure> {
    let limits = app.exec().node().limits();
    let items: Vec<_> = list
        .split_terminator(separator)
        .take(limits.max(Limit::Batch) + 1)
        .collect();
    if items.len() > limits.max(Limit::Batch) {
        return Err(limits.refuse(Limit::Batch).into());
    }
    Ok(items.into_iter().filter(|item| !item.trim().is_empty()).collect())
}

/// The namespace that a call names. A call that may span several namespaces is confined to it.
fn named_namespace(params: &Params) -> Option<&str> {
    let named = Some(namespace(params).trim()).filter(|named| !named.is_empty());
    named.map(namespace_of)
}

/// The configurations with these ids, which have commas between them. Leaves out unknown ids, and those outside `namespace`.
///
/// # Errors
/// 400 for an id that is no number, 403 when the sender has no right for one of them.
fn with_ids(
    app: &HttpApp,
    params: &Params,
    ids: &str,
    namespace: Option<&str>,
) -> Result<Vec<ConfigurationKey>, HttpFailure> {
    let table = app.configurations().table();
    let (mut keys, mut seen) = (Vec::new(), BTreeSet::new());
    for id in batch(app, ids, ',')?.into_iter().map(str::trim) {
        let id = id.parse().map_err(|_| HttpFailure::no_number(id))?;
        keys.extend(table.with_id(id).filter(|_| seen.insert(id)));
    }
    keys.retain(|key: &ConfigurationKey| namespace.is_none_or(|namespace| key.namespace() == namespace));
    keys.iter().try_for_each(|key| params.sender().check(key))?;
    Ok(keys)
}
