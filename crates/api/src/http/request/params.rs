//! Parameters of a request, from the query and the body. If both have a parameter, the query counts.

#[cfg(test)]
use std::collections::BTreeSet;
use std::str::FromStr;
use std::sync::Arc;

use bytes::Bytes;
use http::HeaderMap;
use parking_lot::Mutex;
use rollcall_app::audit::Changed;
use rollcall_app::request::Sender;
use rollcall_core::model::service_key::{DEFAULT_GROUP, DEFAULT_NAMESPACE};
use rollcall_core::{Limit, Metadata};
use rollcall_wire::api_version::{Api, MissingText};
use rollcall_wire::grpc::lenient_json::Pairs;
use serde::de::IgnoredAny;
use smol_str::SmolStr;

use crate::http::request::client_address::Caller;
use crate::http::request::decoding::{add_form, add_json, decode, most, unreadable};
use crate::http::request::error::HttpError;
use crate::http::request::{headers, multipart};
use crate::status_codes::HttpFailure;

/// Texts that v2 and v3 take for true.
const LATER_TRUE: &[&str] = &["true", "on", "yes", "1"];
/// Parameters of v1 for which the text of Nacos about a wrong number is recorded. The text has no name.
const RECORDED: [&str; 2] = ["weight", "udpPort"];

/// Largest number of changes in one entry of the audit log.
pub const NOTED_CHANGES: usize = 200;

/// Decoded parameters, the query first, with the rules of this kind of request.
#[derive(Clone, Debug, Default)]
pub struct Params {
    pairs: Vec<(SmolStr, SmolStr)>,
    api: Api,
    missing_text: MissingText,
    caller: Option<Caller>,
    gzip_agent: Option<Box<[u8]>>,
    sender: Sender,
    /// What the handler has changed, if the request stands in the audit log.
    changes: Option<Arc<Mutex<Vec<Changed>>>>,
    /// Only requests about configurations need this.
    headers: HeaderMap,
    files: Vec<(SmolStr, Bytes)>,
    body: Bytes,
    /// Names of parameters that a handler has read.
    #[cfg(test)]
    read: Arc<Mutex<BTreeSet<String>>>,
}

/// Form of a body.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum BodyKind {
    /// A form. This is the default.
    Form,
    /// Parts with this boundary between them. The boundary is empty when the content type names none.
    Multipart(String),
    /// A JSON object with texts and numbers. Only few paths accept this.
    Json,
    /// A document that the handler reads, such as a JSON array.
    Document,
    /// A body that is not read, such as JSON on other paths.
    Ignored,
}

impl BodyKind {
    /// The form for a content type.
    pub fn of(content_type: Option<&str>) -> Self {
        let Some(content_type) = content_type else {
            return BodyKind::Form;
        };
        let kind = content_type.split(';').next().unwrap_or_default().trim();
        if is_one_of(kind, &["application/x-www-form-urlencoded", "", "text/plain"]) {
            BodyKind::Form
        } else if is_one_of(kind, &["multipart/form-data"]) {
            BodyKind::Multipart(multipart::boundary(content_type).unwrap_or_default().to_owned())
        } else {
            BodyKind::Ignored
        }
    }
}

impl Params {
    /// Reads the query and the body, up to one parameter more than allowed.
    ///
    /// # Errors
    /// 400 for a broken escape, for text that is not UTF-8, and for raw characters that must be escaped in a query.
    pub fn read(query: &str, body: &Bytes, kind: &BodyKind) -> Result<Self, HttpError> {
        let bytes = query.as_bytes();
        let raw = [
            memchr::memchr3(b'"', b'{', b'}', bytes),
            memchr::memchr2(b'<', b'>', bytes),
        ];
        if let Some(raw) = raw.into_iter().flatten().min().map(|at| char::from(bytes[at])) {
            return Err(unreadable(&format!(
                "the query holds a raw {raw:?}, which must be percent-escaped"
            )));
        }
        let mut pairs = Vec::with_capacity(16);
        add_form(&mut pairs, query.as_bytes(), "query")?;
        let (mut files, mut document) = (Vec::new(), Bytes::new());
        match kind {
            BodyKind::Form => add_form(&mut pairs, body, "body")?,
            BodyKind::Multipart(boundary) if boundary.is_empty() && !body.is_empty() => {
                return Err(unreadable(
                    "the Content-Type multipart/form-data names no boundary",
                ));
            }
            BodyKind::Multipart(boundary) if !boundary.is_empty() => {
                let parts = multipart::parts(body, boundary, most())
                    .ok_or_else(|| unreadable("the parts of the body cannot be read"))?;
                pairs.extend(parts.fields);
                files = parts.files;
            }
            BodyKind::Document => document = body.clone(),
            BodyKind::Json => add_json(&mut pairs, body)?,
            BodyKind::Multipart(_) | BodyKind::Ignored => {}
        }
        Ok(Params {
            pairs,
            files,
            body: document,
            ..Params::default()
        })
    }

    /// Number of parameters.
    pub fn len(&self) -> usize {
        self.pairs.len()
    }

    /// All names with their values, as sent.
    pub fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.pairs
            .iter()
            .map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// True when there is no parameter.
    pub fn is_empty(&self) -> bool {
        self.pairs.is_empty()
    }

    /// Sets the version of the API and the text for missing parameters.
    pub fn of(self, api: Api, missing_text: MissingText) -> Self {
        Params {
            api,
            missing_text,
            ..self
        }
    }

    /// Adds a parameter from the path. Replaces a parameter of the query with the same name.
    ///
    /// # Errors
    /// 400 for a value that cannot be decoded.
    pub fn add_from_path(&mut self, name: &'static str, raw: &str) -> Result<(), HttpFailure> {
        let value = decode(raw.as_bytes(), "path")?;
        self.pairs.insert(0, (SmolStr::new_static(name), value));
        Ok(())
    }

    /// Notes the headers of the request, for handlers that read some.
    pub fn set_headers(&mut self, headers: HeaderMap) {
        self.headers = headers;
    }

    /// The value of a header; `None` if it is missing.
    ///
    /// # Errors
    /// As [`headers::ascii`].
    pub fn header(&self, name: &str) -> Result<Option<&str>, HttpFailure> {
        headers::ascii(&self.headers, name)
    }

    /// The file in the field `name` of a form.
    pub fn file(&self, name: &str) -> Option<&Bytes> {
        self.files
            .iter()
            .find(|(field, _)| field == name)
            .map(|(_, file)| file)
    }

    /// The document in the body; empty when the body has parameters.
    pub fn body(&self) -> &Bytes {
        &self.body
    }

    /// Notes the sender of the request, for handlers that need its address.
    pub fn set_caller(&mut self, caller: Caller) {
        self.caller = Some(caller);
    }

    /// The sender of the request, if the handler needs it.
    pub fn caller(&self) -> Option<&Caller> {
        self.caller.as_ref()
    }

    /// Notes name and version of a client whose `Accept-Encoding` allows gzip.
    pub(crate) fn set_gzip_agent(&mut self, agent: &[u8]) {
        self.gzip_agent = Some(agent.into());
    }

    /// Name and version of the client, if it asks for a list and allows gzip.
    pub(crate) fn gzip_agent(&self) -> Option<&[u8]> {
        self.gzip_agent.as_deref()
    }

    /// Notes the admitted caller.
    pub fn set_sender(&mut self, sender: Sender) {
        self.sender = sender;
    }

    /// Who sends the request, and what the sender may do.
    pub fn sender(&self) -> &Sender {
        &self.sender
    }

    /// Returns the list to which [`Params::note`] adds from now on.
    pub fn collect_changes(&mut self) -> Arc<Mutex<Vec<Changed>>> {
        self.changes.get_or_insert_default().clone()
    }

    /// Adds a change to the entry of this request in the audit log.
    pub fn note(&self, changed: impl IntoIterator<Item = Changed>) {
        if let Some(mut changes) = self
            .changes
            .as_deref()
            .map(Mutex::lock)
            .filter(|all| all.len() < NOTED_CHANGES)
        {
            changes.extend(changed);
        }
    }

    /// Names of parameters that a handler has read so far.
    #[cfg(test)]
    pub(crate) fn names_read(&self) -> BTreeSet<String> {
        self.read.lock().clone()
    }

    /// The version of the API that the request uses.
    pub fn api(&self) -> Api {
        self.api
    }

    /// The text for missing parameters.
    pub fn missing_text(&self) -> MissingText {
        self.missing_text
    }

    /// True when the parameter exists, even if it is blank.
    pub fn has(&self, name: &str) -> bool {
        #[cfg(test)]
        self.read.lock().insert(name.to_owned());
        self.pairs.iter().any(|(key, _)| key == name)
    }

    /// The value of `name` as sent, with blanks; `None` if it is missing.
    pub fn exact(&self, name: &str) -> Option<&str> {
        #[cfg(test)]
        self.read.lock().insert(name.to_owned());
        let pair = self.pairs.iter().find(|(key, _)| key == name);
        pair.map(|(_, value)| value.as_str())
    }

    /// The trimmed value of `name`; `None` if it is missing or blank.
    pub fn get(&self, name: &str) -> Option<&str> {
        #[cfg(test)]
        self.read.lock().insert(name.to_owned());
        let value = self
            .pairs
            .iter()
            .find(|(key, _)| key == name)
            .map(|(_, value)| value.trim())?;
        (!value.is_empty()).then_some(value)
    }

    /// All values of `name` as sent, from the query and from the body.
    pub fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        #[cfg(test)]
        self.read.lock().insert(name.to_owned());
        let named = self.pairs().filter(move |(key, _)| *key == name);
        named.map(|(_, value)| value)
    }

    /// The trimmed value of the first of `names` that has one.
    pub fn first(&self, names: &[&str]) -> Option<&str> {
        names.iter().find_map(|name| self.get(name))
    }

    /// The trimmed value of `name`.
    ///
    /// # Errors
    /// 400 when the parameter is missing or blank.
    pub fn required(&self, name: &str) -> Result<&str, HttpFailure> {
        self.required_as(name, "String")
    }

    /// The trimmed value of `name`. `kind` is the type of the value, for the error text.
    ///
    /// # Errors
    /// 400 when the parameter is missing or blank.
    pub fn required_as(&self, name: &str, kind: &str) -> Result<&str, HttpFailure> {
        self.get(name)
            .ok_or_else(|| HttpFailure::missing(self.missing_text, name, kind))
    }

    /// A boolean of a registration. In v1, `true`, `yes`, `on`, `y` and `t` are true; in v2 and v3, `true`, `yes`, `on` and
    /// `1`. Nacos 2.5.1 takes every other text of v1 for false, so there a typing mistake makes an instance persistent.
    ///
    /// # Errors
    /// 400 for another text.
    pub fn flag(&self, names: &[&str], default: bool) -> Result<bool, HttpFailure> {
        let given = names.iter().find_map(|name| Some((name, self.get(name)?)));
        given.map_or(Ok(default), |(name, value)| match self.api {
            Api::V1 => parse_boolean(name, value, &["true", "yes", "on", "y", "t"]),
            Api::V2 | Api::V3 => parse_boolean(name, value, LATER_TRUE),
        })
    }

    /// A boolean of a query. In v1, only `true` in upper or lower case is true, as in Nacos. v2 and v3 accept the same
    /// texts as [`Params::flag`].
    ///
    /// # Errors
    /// 400 for another text.
    pub fn choice(&self, name: &str, default: bool) -> Result<bool, HttpFailure> {
        self.get(name).map_or(Ok(default), |value| match self.api {
            Api::V1 => parse_boolean(name, value, &["true"]),
            Api::V2 | Api::V3 => parse_boolean(name, value, LATER_TRUE),
        })
    }

    /// True when `name` has its only value, `word`. False when the parameter is missing.
    ///
    /// # Errors
    /// 400 for another value.
    pub fn selects(&self, name: &str, word: &str) -> Result<bool, HttpFailure> {
        match self.get(name) {
            Some(value) if value != word => Err(HttpFailure::unfit(name, value, &format!("{word:?}"))),
            value => Ok(value.is_some()),
        }
    }

    /// A whole number that is not negative; `None` if it is missing.
    ///
    /// # Errors
    /// When the value is no such number.
    pub fn count(&self, name: &str) -> Result<Option<usize>, HttpFailure> {
        self.number(name, "a whole number from 0 on")
    }

    /// A fraction; `None` if it is missing.
    ///
    /// # Errors
    /// When the value is not a number.
    pub fn fraction(&self, name: &str) -> Result<Option<f64>, HttpFailure> {
        self.number(name, "a number")
    }

    /// A whole number; `None` if it is missing.
    ///
    /// # Errors
    /// When the value is not a number.
    pub fn integer(&self, name: &str) -> Result<Option<i64>, HttpFailure> {
        self.number(name, "a whole number")
    }

    fn number<T: FromStr>(&self, name: &str, wanted: &str) -> Result<Option<T>, HttpFailure> {
        let Some(value) = self.get(name) else {
            return Ok(None);
        };
        match value.parse() {
            Ok(number) => Ok(Some(number)),
            Err(_) if self.api == Api::V1 && RECORDED.contains(&name) => Err(HttpFailure::no_number(value)),
            Err(_) => Err(HttpFailure::unfit(name, value, wanted)),
        }
    }

    /// The namespace, or the default one.
    pub fn namespace(&self) -> &str {
        self.get("namespaceId").unwrap_or(DEFAULT_NAMESPACE)
    }

    /// The group, or the default one.
    pub fn group(&self) -> &str {
        self.get("groupName").unwrap_or(DEFAULT_GROUP)
    }

    /// The metadata, a JSON object or a list `k=v,k=v`.
    ///
    /// # Errors
    /// 400 for another form.
    pub fn metadata(&self) -> Result<Metadata, HttpFailure> {
        self.get("metadata")
            .map_or(Ok(Metadata::default()), parse_metadata)
    }
}

fn is_one_of(value: &str, words: &[&str]) -> bool {
    // Clients spell nearly all as expected, and that comparison is quicker.
    words.contains(&value) || words.iter().any(|word| value.eq_ignore_ascii_case(word))
}

fn parse_boolean(name: &str, value: &str, true_words: &[&str]) -> Result<bool, HttpFailure> {
    const FALSE: &[&str] = &["false", "no", "off", "n", "f", "0"];
    match is_one_of(value, true_words) {
        true => Ok(true),
        false if is_one_of(value, FALSE) => Ok(false),
        false => Err(HttpFailure::unfit(name, value, "true or false")),
    }
}

/// Reads metadata from a JSON object or a list `k=v,k=v`.
///
/// # Errors
/// 400 for another form.
pub(crate) fn parse_metadata(text: &str) -> Result<Metadata, HttpFailure> {
    if let Ok(Some(pairs)) = serde_json::from_str::<Option<Pairs>>(text) {
        return Ok(pairs.into_metadata());
    }
    // Refuse other JSON, because it is not a list of pairs even if it has a `=`.
    if text.starts_with(['{', '[']) && serde_json::from_str::<IgnoredAny>(text).is_ok() {
        return Err(HttpFailure::no_metadata(text));
    }
    let mut pairs = Vec::new();
    // One pair more than allowed shows the node that there are too many.
    let most = Limit::MetadataPairs.row().default + 1;
    for pair in text.trim_end_matches(',').split(',').take(most) {
        match pair.split_once('=') {
            Some((key, value)) if !value.is_empty() && !value.contains('=') => {
                pairs.push((SmolStr::new(key), SmolStr::new(value)));
            }
            _ => return Err(HttpFailure::no_metadata(text)),
        }
    }
    Ok(Metadata::from_pairs(pairs))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(query: &str, body: &str) -> Params {
        Params::read(query, &Bytes::copy_from_slice(body.as_bytes()), &BodyKind::Form).unwrap_or_default()
    }

    fn refused(query: &str) -> HttpFailure {
        match Params::read(query, &Bytes::new(), &BodyKind::Form) {
            Err(error) => error.into(),
            Ok(params) => panic!("{query} was taken: {params:?}"),
        }
    }

    #[test]
    fn the_query_wins_over_the_body_and_values_are_trimmed() {
        let params = read("a=1&b=%20x+", "a=2&c=%E8%AF%B4&d=");
        assert_eq!(params.get("a"), Some("1"));
        assert_eq!(params.get("b"), Some("x"));
        assert_eq!(params.get("c"), Some("说"));
        assert_eq!((params.get("d"), params.get("e")), (None, None));
    }

    #[test]
    fn what_cannot_be_read_is_named() {
        for (query, text) in [
            ("a=%FF%FE", "the query holds text that is not UTF-8"),
            ("a=%4", "the query holds a broken percent escape"),
            ("a=%zz", "the query holds a broken percent escape"),
            (
                "metadata={\"a\":\"b\"}",
                "the query holds a raw '{', which must be percent-escaped",
            ),
        ] {
            let failure = refused(query);
            assert_eq!((failure.status.as_u16(), failure.text.as_str()), (400, text));
        }
    }

    #[test]
    fn only_forms_are_read() {
        for (content_type, kind) in [
            (None, BodyKind::Form),
            (
                Some("application/x-www-form-urlencoded;charset=UTF-8"),
                BodyKind::Form,
            ),
            (Some("text/plain"), BodyKind::Form),
            (Some("application/json"), BodyKind::Ignored),
            (
                Some("multipart/form-data; boundary=xyz"),
                BodyKind::Multipart("xyz".into()),
            ),
        ] {
            assert_eq!(BodyKind::of(content_type), kind, "{content_type:?}");
        }
    }

    #[test]
    fn in_v1_five_words_are_true_in_flags_and_only_one_in_queries() {
        let of = |word: &str| read(&format!("a={word}"), "");
        for word in ["TRUE", "yes", "on", "Y", "T"] {
            assert_eq!(of(word).flag(&["b", "a"], false), Ok(true), "{word}");
            assert_eq!(of(word).choice("a", false).is_ok(), word == "TRUE", "{word}");
        }
        for word in ["false", "No", "off", "n", "F", "0"] {
            assert_eq!(of(word).flag(&["a"], true), Ok(false), "{word}");
            assert_eq!(of(word).choice("a", true), Ok(false), "{word}");
        }
        for word in ["1", "maybe", "tru", "null"] {
            let text = format!("Param 'a' is illegal, it must be true or false, not \"{word}\".");
            for refused in [of(word).flag(&["b", "a"], true), of(word).choice("a", true)] {
                assert_eq!(refused, Err(HttpFailure::invalid(&text)));
            }
        }
        assert_eq!(
            (of("").flag(&["a"], true), of("").choice("a", true)),
            (Ok(true), Ok(true))
        );
    }

    #[test]
    fn later_generations_refuse_values_of_another_type() {
        let params = read("a=TRUE&b=1&c=off&d=abc&e=&n=1e3&i=7", "").of(Api::V2, MissingText::Form);
        for (name, expected) in [("a", true), ("b", true), ("c", false), ("e", true)] {
            assert_eq!(params.flag(&[name], true), Ok(expected), "{name}");
            assert_eq!(params.choice(name, true), Ok(expected), "{name}");
        }
        assert_eq!(params.fraction("n"), Ok(Some(1000.0)));
        assert_eq!(
            (params.integer("i"), params.integer("e")),
            (Ok(Some(7)), Ok(None))
        );
        for refused in [
            params.flag(&["d"], true).map(|_| ()),
            params.choice("d", true).map(|_| ()),
            params.fraction("d").map(|_| ()),
            params.integer("n").map(|_| ()),
        ] {
            assert_eq!(
                refused.map_err(|f| (f.status.as_u16(), f.code.number)),
                Err((400, 20002))
            );
        }
    }

    #[test]
    fn a_text_instead_of_a_number_is_refused_with_the_name_unless_nacos_leaves_the_name_out() {
        let text = |name, api| {
            let params = read("weight=x&pageNo=x", "").of(api, MissingText::Form);
            params.fraction(name).unwrap_err().text
        };
        assert_eq!(text("weight", Api::V1), "For input string: \"x\"");
        assert_eq!(
            text("weight", Api::V3),
            "Param 'weight' is illegal, it must be a number, not \"x\"."
        );
        assert_eq!(
            text("pageNo", Api::V1),
            "Param 'pageNo' is illegal, it must be a number, not \"x\"."
        );
    }

    #[test]
    fn metadata_comes_in_two_forms() {
        let pairs = |text: &str| {
            parse_metadata(text).ok().map(|m| {
                m.iter()
                    .map(|(k, v)| format!("{k}:{v}"))
                    .collect::<Vec<_>>()
                    .join(" ")
            })
        };
        assert_eq!(pairs(r#"{"a":"1","b":2,"c":null}"#).as_deref(), Some("a:1 b:2"));
        assert_eq!(pairs(r#"{"a":"1","b":"2","a":null}"#).as_deref(), Some("b:2"));
        assert_eq!(pairs("v=1,zone=a").as_deref(), Some("v:1 zone:a"));
        assert_eq!(pairs("a=1,").as_deref(), Some("a:1"));
        assert_eq!(pairs("a= 1, b=2").as_deref(), Some("a: 1  b:2"));
        assert_eq!(pairs("{}").as_deref(), Some(""));
        for bad in [
            "abc",
            "a=b=c",
            "a=",
            r#"{"a":{"b":1}}"#,
            r#"{"a":{"b":"="}}"#,
            r#"["a=b"]"#,
            "[1]",
            r#"{"a":"#,
        ] {
            assert_eq!(
                parse_metadata(bad).err().map(|f| f.text),
                Some(format!("metadata format incorrect:{bad}"))
            );
        }
    }
}
