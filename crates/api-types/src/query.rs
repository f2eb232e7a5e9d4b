//! Converts between a typed query and its pairs of name and value.
//!
//! A query has only strings, so the schema says which of them are numbers, booleans and lists. That also works for
//! `#[serde(flatten)]`, where serde does not say which type it expects. A list repeats its name: `kind=up&kind=down`.

use schemars::generate::SchemaSettings;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use crate::endpoint::SchemaOf;
use crate::error::{ApiError, ErrorCode};

/// One parameter of a query.
#[derive(Clone, Debug)]
pub struct Parameter {
    /// Its name.
    pub name: String,
    /// True when a request must have it.
    pub is_required: bool,
    /// Its JSON schema, without references and without `null`.
    pub schema: Value,
}

/// The parameters of a query, in the order of their names.
pub fn parameters(query: SchemaOf) -> Vec<Parameter> {
    let settings = SchemaSettings::draft2020_12().with(|settings| settings.inline_subschemas = true);
    let schema = query(&mut settings.into_generator()).to_value();
    let required = schema["required"].as_array();
    let properties = schema["properties"].as_object().into_iter().flatten();
    let mut all: Vec<_> = properties
        .map(|(name, property)| Parameter {
            name: name.clone(),
            is_required: required.is_some_and(|names| names.iter().any(|other| other == name)),
            schema: without_null(property.clone()),
        })
        .collect();
    all.sort_by(|a, b| a.name.cmp(&b.name));
    all
}

/// A query cannot say `null`: it leaves the parameter out.
fn without_null(schema: Value) -> Value {
    let Value::Object(mut schema) = schema else {
        return schema;
    };
    schema.retain(|key, value| key != "default" || !value.is_null());
    for (key, null) in [
        ("type", json!("null")),
        ("enum", Value::Null),
        ("anyOf", json!({"type": "null"})),
    ] {
        let Some(Value::Array(choices)) = schema.get_mut(key) else {
            continue;
        };
        choices.retain(|choice| *choice != null);
        match (key, choices.clone().as_slice()) {
            ("type", [only]) => schema[key] = only.clone(),
            ("anyOf", [Value::Object(only)]) => {
                schema.remove(key);
                schema = only.clone().into_iter().chain(schema).collect();
            }
            _ => {}
        }
    }
    Value::Object(schema)
}

/// The pairs of a query, not yet escaped.
pub fn to_pairs(query: &impl Serialize) -> Vec<(String, String)> {
    let Ok(Value::Object(fields)) = serde_json::to_value(query) else {
        return Vec::new();
    };
    let mut pairs = Vec::new();
    for (name, value) in fields {
        let values = match value {
            Value::Null => Vec::new(),
            Value::Array(values) => values,
            value => vec![value],
        };
        pairs.extend(values.into_iter().map(|value| match value {
            Value::String(text) => (name.clone(), text),
            value => (name.clone(), value.to_string()),
        }));
    }
    pairs
}

/// Reads a query from its pairs. `known` are the [`parameters`] of `Q`.
///
/// # Errors
/// 400 with the parameter that is unknown, repeated, missing or wrong. A misspelled filter must not match everything.
pub fn from_pairs<'a, Q: DeserializeOwned>(
    known: &[Parameter],
    pairs: impl IntoIterator<Item = (&'a str, &'a str)>,
) -> Result<Q, ApiError> {
    let fields = fields(known, &mut pairs.into_iter())?;
    let error_of = |fields: &Map<String, Value>| Q::deserialize(fields).err();
    Q::deserialize(&fields).map_err(|error| blame(&fields, &error, &error_of))
}

/// The pairs as a JSON object. Not generic, so that it is not compiled for each endpoint.
fn fields(
    known: &[Parameter],
    pairs: &mut dyn Iterator<Item = (&str, &str)>,
) -> Result<Map<String, Value>, ApiError> {
    let mut fields = Map::new();
    for (name, text) in pairs {
        let Some(Parameter { schema, .. }) = known.iter().find(|known| known.name == name) else {
            return Err(unknown(name, known));
        };
        if schema["type"] == "array" {
            let item = scalar(name, &schema["items"], text)?;
            if let Value::Array(items) = fields.entry(name).or_insert_with(|| json!([])) {
                items.push(item);
            }
        } else if fields
            .insert(name.to_owned(), scalar(name, schema, text)?)
            .is_some()
        {
            return Err(ApiError::invalid(name, "the query has it more than once"));
        }
    }
    let mut required = known.iter().filter(|known| known.is_required);
    if let Some(absent) = required.find(|known| !fields.contains_key(&known.name)) {
        return Err(ApiError::invalid(&absent.name, "the query must have it"));
    }
    Ok(fields)
}

fn unknown(name: &str, known: &[Parameter]) -> ApiError {
    let name: String = name.chars().take(64).collect();
    let names: Vec<_> = known.iter().map(|known| known.name.as_str()).collect();
    match names.is_empty() {
        true => ApiError::invalid(&name, "this path has no parameters"),
        false => ApiError::invalid(
            &name,
            format_args!("no such parameter; there are {}", names.join(", ")),
        ),
    }
}

fn scalar(name: &str, schema: &Value, text: &str) -> Result<Value, ApiError> {
    let (value, wanted) = match schema["type"].as_str() {
        Some("boolean") => (text.parse().ok().map(Value::Bool), "true or false"),
        Some("integer") => (
            text.parse::<i64>().ok().map(Value::from),
            "a whole number of at most 18 digits",
        ),
        Some("number") => (text.parse().ok().map(Value::Number), "a number"),
        _ => return Ok(text.into()),
    };
    value.ok_or_else(|| ApiError::invalid(name, format_args!("want {wanted}")))
}

/// Finds the parameter that has caused `error`. Serde forgets the names of flattened fields, so this tries each alone,
/// and then the query without each.
fn blame(
    fields: &Map<String, Value>,
    error: &serde_json::Error,
    error_of: &dyn Fn(&Map<String, Value>) -> Option<serde_json::Error>,
) -> ApiError {
    let error = error.to_string();
    let fails_alike = |keep: &dyn Fn(&String) -> bool| {
        let kept = fields.iter().filter(|(name, _)| keep(name));
        let kept: Map<_, _> = kept.map(|(name, value)| (name.clone(), value.clone())).collect();
        error_of(&kept).is_some_and(|other| other.to_string() == error)
    };
    let alone = fields.keys().find(|name| fails_alike(&|other| other == *name));
    match alone.or_else(|| fields.keys().find(|name| !fails_alike(&|other| other != *name))) {
        Some(name) => ApiError::invalid(name, error),
        None => ApiError::new(ErrorCode::Invalid, error),
    }
}

#[cfg(test)]
mod tests {
    use schemars::JsonSchema;
    use serde::Deserialize;

    use super::*;
    use crate::{MissingReason, Name, Paging, Time};

    #[derive(PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
    struct Example {
        #[serde(flatten)]
        name: Name,
        #[serde(flatten)]
        paging: Paging,
        healthy: Option<bool>,
        weight: Option<f64>,
        since: Option<Time>,
        reason: Option<MissingReason>,
        #[serde(default)]
        port: Vec<u16>,
    }

    fn read(query: &str) -> Result<Example, ApiError> {
        let pairs = query.split('&').filter_map(|pair| pair.split_once('='));
        from_pairs(&parameters(Example::json_schema), pairs)
    }

    #[test]
    fn a_query_comes_back_from_its_pairs() {
        let query = read("name=7&limit=5&healthy=true&weight=0.5&reason=older&port=1&port=2").unwrap();
        assert_eq!(query.name, Name::new("public", "DEFAULT_GROUP", "7"));
        assert_eq!((query.paging.limit.get(), &query.port[..]), (5, &[1, 2][..]));
        let pairs: Vec<_> = to_pairs(&query)
            .iter()
            .map(|(name, text)| format!("{name}={text}"))
            .collect();
        assert_eq!(read(&pairs.join("&")), Ok(query));
    }

    #[test]
    fn an_error_names_its_parameter() {
        for (query, field) in [
            ("limit=5", "name"),
            ("name=a&name=b", "name"),
            ("name=a&nmae=b", "nmae"),
            ("name=a&limit=0", "limit"),
            ("name=a&limit=1001&weight=1", "limit"),
            ("name=a&limit=99999999999999999999", "limit"),
            ("name=a&healthy=yes", "healthy"),
            ("name=a&weight=NaN", "weight"),
            ("name=a&since=today", "since"),
            ("name=a&reason=none", "reason"),
            ("name=a&port=1&port=65536", "port"),
        ] {
            assert_eq!(read(query).unwrap_err().field.as_deref(), Some(field), "{query}");
        }
    }
}
