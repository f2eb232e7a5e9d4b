//! The types of known fields. Typed clients refuse a whole response for one wrong type, also a list of many resources.
//!
//! Assigning by index panics on a value that is no object, so each document passes here before it is changed.

use serde_json::Value;

use self::Shape::{Any, Flag, List, Map, Object, OneOf, Required, Text};
use crate::error::SpecError;

pub(crate) enum Shape {
    Any,
    Text,
    Flag,
    OneOf(&'static [&'static str]),
    List(&'static Shape),
    Map(&'static Shape),
    /// Names of fields, with blanks between them. Other fields may hold anything.
    Object(&'static [(&'static str, Shape)]),
    Required(&'static Shape),
}

const OPAQUE: Shape = Map(&Any);
const SERVICE_REF: Shape = Object(&[("namespaceId groupName serviceName transportProtocol", Text)]);
const FRONT_ENDPOINT: Shape = Object(&[
    ("type protocol endpointType path", Text),
    ("headers", List(&OPAQUE)),
]);
const REMOTE: Shape = Object(&[
    ("exportPath", Text),
    ("serviceRef", SERVICE_REF),
    ("frontEndpointConfigList", List(&FRONT_ENDPOINT)),
]);
const VERSION: Shape = Object(&[
    ("version release_date createdAt updatedAt", Text),
    ("is_latest latest", Flag),
]);
const SKILL: Shape = Object(&[
    ("id name description", Text),
    ("tags examples inputModes outputModes", List(&Text)),
]);

pub(crate) const SERVER: Shape = Object(&[
    ("id name protocol frontProtocol description version status", Text),
    ("enabled", Flag),
    ("capabilities", List(&OneOf(&["TOOL", "PROMPT", "RESOURCE"]))),
    ("versionDetail", VERSION),
    ("repository", Object(&[("url source id subfolder", Text)])),
    ("packages", List(&OPAQUE)),
    ("localServerConfig", OPAQUE),
    ("remoteServerConfig", REMOTE),
]);
pub(crate) const ATTACHMENT: Shape = Object(&[
    (
        "tools",
        List(&Object(&[("name description", Text), ("inputSchema", OPAQUE)])),
    ),
    (
        "toolsMeta",
        Map(&Object(&[("enabled", Flag), ("invokeContext templates", OPAQUE)])),
    ),
    ("securitySchemes resources resourceTemplates", List(&OPAQUE)),
]);
pub(crate) const ENDPOINT: Shape = Object(&[("type", Required(&Text)), ("data", Required(&SERVICE_REF))]);
pub(crate) const CARD: Shape = Object(&[
    (
        "name version protocolVersion preferredTransport url description",
        Text,
    ),
    ("iconUrl documentationUrl registrationType", Text),
    ("supportsAuthenticatedExtendedCard", Flag),
    (
        "capabilities",
        Object(&[("streaming pushNotifications stateTransitionHistory", Flag)]),
    ),
    ("provider", Object(&[("organization url", Text)])),
    ("skills", List(&SKILL)),
    ("defaultInputModes defaultOutputModes", List(&Text)),
    (
        "additionalInterfaces",
        List(&Object(&[("url transport", Required(&Text))])),
    ),
    ("securitySchemes", Map(&OPAQUE)),
    ("security", List(&Map(&List(&Text)))),
]);
pub(crate) const VARIABLES: Shape = List(&Object(&[
    ("name", Required(&Text)),
    ("defaultValue description", Text),
]));
pub(crate) const MANIFEST: Shape = Object(&[
    ("name", Required(&Text)),
    ("latestPublishedVersion", Text),
    ("versionDetails", Required(&List(&VERSION))),
]);

impl Shape {
    /// Checks the types, and drops the null fields of known objects.
    pub(crate) fn conform(&self, path: &str, value: &mut Value) -> Result<(), SpecError> {
        let want = |kind: &str| Err(SpecError::invalid(path, format_args!("want {kind}")));
        match (self, value) {
            (Any, _) | (Text, Value::String(_)) | (Flag, Value::Bool(_)) => Ok(()),
            (OneOf(words), Value::String(word)) if words.contains(&word.as_str()) => Ok(()),
            (Required(shape), value) => shape.conform(path, value),
            (List(shape), Value::Array(items)) => (items.iter_mut().enumerate())
                .try_for_each(|(at, item)| shape.conform(&format!("{path}[{at}]"), item)),
            (Map(shape), Value::Object(map)) => {
                (map.iter_mut()).try_for_each(|(key, item)| shape.conform(&format!("{path}.{key:.64}"), item))
            }
            (Object(known), Value::Object(fields)) => {
                fields.retain(|_, value| !value.is_null());
                known.iter().try_for_each(|(names, shape)| {
                    names
                        .split(' ')
                        .try_for_each(|name| match (fields.get_mut(name), shape) {
                            (Some(value), _) => shape.conform(&format!("{path}.{name}"), value),
                            (None, Required(_)) => Err(SpecError::Missing(format!("{path}.{name}"))),
                            (None, _) => Ok(()),
                        })
                })
            }
            (_, Value::Null) => Err(SpecError::Missing(path.into())),
            (Text, _) => want("a string"),
            (Flag, _) => want("true or false"),
            (OneOf(words), _) => want(&words.join(" or ")),
            (List(_), _) => want("an array"),
            (Map(_) | Object(_), _) => want("an object"),
        }
    }
}
