//! Today's native API has every operation, parameter, field and value in the `openapi.json` of the newest release, and
//! requires no more of a request.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::released::{NEWEST, recorded};

/// What a document says, one line for each fact.
#[derive(Default)]
struct Facts {
    /// What a program may rely on.
    offers: BTreeSet<String>,
    /// What a program must send, each after the place that it belongs to.
    demands: BTreeSet<(String, String)>,
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

impl Facts {
    fn of(document: &Value) -> Self {
        let mut facts = Facts::default();
        for (path, methods) in entries(&document["paths"]) {
            for (method, operation) in entries(methods) {
                let at = format!("{method} {path}");
                let query = items(&operation["parameters"]).map(|parameter| {
                    let (name, schema) = (
                        parameter["name"].as_str().unwrap_or_default(),
                        &parameter["schema"],
                    );
                    let required = Vec::from_iter((parameter["required"] == true).then_some(name));
                    json!({"properties": {name: schema}, "required": required})
                });
                let query = json!({"allOf": query.collect::<Vec<_>>()});
                facts.add(document, &format!("{at} query"), &query, true);
                for (kind, body) in entries(&operation["requestBody"]["content"]) {
                    facts.add(document, &format!("{at} {kind}"), &body["schema"], true);
                }
                for (status, response) in
                    entries(&operation["responses"]).filter(|(status, _)| status.starts_with('2'))
                {
                    facts.offers.insert(format!("{at} {status}"));
                    for (kind, body) in entries(&response["content"]) {
                        facts.add(document, &format!("{at} {status} {kind}"), &body["schema"], false);
                    }
                }
            }
        }
        facts.add(
            document,
            "error",
            &document["components"]["schemas"]["ApiError"],
            false,
        );
        facts
    }

    fn add(&mut self, document: &Value, at: &str, schema: &Value, is_request: bool) {
        self.offers.insert(at.to_owned());
        let referred = schema["$ref"]
            .as_str()
            .and_then(|to| document.pointer(to.strip_prefix('#')?));
        let choices = ["oneOf", "anyOf", "allOf"]
            .into_iter()
            .flat_map(|key| items(&schema[key]));
        for same in choices.chain(referred) {
            self.add(document, at, same, is_request);
        }
        let types = items(&schema["type"]).chain(schema.get("type").filter(|kind| kind.is_string()));
        let values = types.chain(items(&schema["enum"])).chain(schema.get("const"));
        self.offers.extend(
            values
                .filter(|value| **value != "null")
                .map(|value| format!("{at} is {value}")),
        );
        for name in items(&schema["required"]) {
            match is_request {
                true => self.demands.insert((at.to_owned(), name.to_string())),
                false => self.offers.insert(format!("{at} always has {name}")),
            };
        }
        for (name, field) in entries(&schema["properties"]) {
            self.add(document, &format!("{at}.{name}"), field, is_request);
        }
        for part in ["items", "additionalProperties"]
            .into_iter()
            .filter_map(|key| schema.get(key))
        {
            if part.is_object() {
                self.add(document, &format!("{at}[]"), part, is_request);
            }
        }
    }

    /// What breaks programs that were written against `released`.
    fn breaks(&self, released: &Facts) -> Vec<String> {
        let gone = released
            .offers
            .difference(&self.offers)
            .map(|fact| format!("gone: {fact}"));
        let new = self
            .demands
            .difference(&released.demands)
            .filter(|(at, _)| released.offers.contains(at));
        gone.chain(new.map(|(at, name)| format!("required now: {name} in {at}")))
            .collect()
    }
}

fn read(path: &Path) -> Result<Value> {
    Ok(serde_json::from_slice(&fs::read(path)?)?)
}

/// A unit test of `api-types` keeps `docs/openapi.json` current.
#[test]
fn all_operations_fields_and_values_exist() -> Result<()> {
    let today = Facts::of(&read(
        &Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/openapi.json"),
    )?);
    let breaks = today.breaks(&Facts::of(&read(&recorded(NEWEST, "openapi.json"))?));
    ensure!(breaks.is_empty(), "since {NEWEST}:\n{}", breaks.join("\n"));
    Ok(())
}

#[test]
fn a_lost_operation_field_or_value_and_a_new_demand_are_noticed() -> Result<()> {
    let document = read(&recorded(NEWEST, "openapi.json"))?;
    let released = Facts::of(&document);
    for (pointer, value) in [
        ("/paths/~1rollcall~1v1~1why", json!({})),
        ("/paths/~1rollcall~1v1~1why/get/parameters", json!([])),
        (
            "/paths/~1rollcall~1v1~1why/get/parameters/0",
            json!({"name": "group", "required": true, "schema": {"type": "string"}}),
        ),
        (
            "/components/schemas/Event/properties/repetitions",
            json!({"type": "string"}),
        ),
        ("/components/schemas/Cause/oneOf/0", json!({})),
        ("/components/schemas/ApiError/required", json!([])),
    ] {
        let mut changed = document.clone();
        changed
            .pointer_mut(pointer)
            .into_iter()
            .for_each(|place| *place = value.clone());
        ensure!(!Facts::of(&changed).breaks(&released).is_empty(), "{pointer}");
    }
    Ok(())
}
