//! Reduces sequences that differ to their fewest steps and fields.

use anyhow::Result;
use serde_json::Value;

use super::comparison::{Comparison, Played};
use super::steps::Sequence;

/// The shortest sequence that still differs, for each of `found`. All candidates of a round are played side by side.
pub(super) async fn shrink(comparison: &Comparison<'_>, found: &[Played]) -> Result<Vec<Option<Played>>> {
    let mut shortest: Vec<Option<Played>> = vec![None; found.len()];
    let mut candidates: Vec<_> = found.iter().map(subsequences).collect();
    while candidates.iter().any(|of_one| !of_one.is_empty()) {
        let mut played = comparison.play(&candidates.concat()).await?.into_iter();
        for (of_one, shortest) in candidates.iter_mut().zip(&mut shortest) {
            let differing = played
                .by_ref()
                .take(of_one.len())
                .filter(|it| !it.unlisted().is_empty());
            let best = differing
                .map(as_far_as_played)
                .min_by_key(|it| (it.seen.len(), it.sequence.to_string().len()));
            *of_one = best
                .as_ref()
                .map(|it| simplifications(&it.sequence))
                .unwrap_or_default();
            *shortest = best.or(shortest.take());
        }
    }
    Ok(shortest)
}

fn as_far_as_played(mut played: Played) -> Played {
    played.sequence.steps.truncate(played.seen.len());
    played
}

/// All that end with the step at which the difference showed.
fn subsequences(played: &Played) -> Vec<Sequence> {
    let last = played.seen.len() - 1;
    let with_steps = |chosen: u32| {
        let steps = (0..=last).filter(|at| *at == last || chosen & (1 << at) != 0);
        Sequence {
            steps: steps.map(|at| played.sequence.steps[at].clone()).collect(),
            ..played.sequence.clone()
        }
    };
    (0..1 << last).map(with_steps).collect()
}

/// The sequence without one step, instance or field, and without one field in all steps.
fn simplifications(sequence: &Sequence) -> Vec<Sequence> {
    let whole = serde_json::to_value(sequence).unwrap_or_default();
    let everywhere = [
        "slot",
        "cluster",
        "weight",
        "metadata",
        "persistent",
        "connection",
    ]
    .map(|field| without_field(whole.clone(), field));
    let all = without_one(&whole).into_iter().chain(everywhere);
    let simpler = all.filter_map(|value| serde_json::from_value::<Sequence>(value).ok());
    let is_about_same = |it: &Sequence| it.is_about_configurations() == sequence.is_about_configurations();
    simpler
        .filter(|it| it.to_string().len() < sequence.to_string().len() && is_about_same(it))
        .collect()
}

fn without_one(value: &Value) -> Vec<Value> {
    let mut all = Vec::new();
    let mut add = |edit: &dyn Fn(&mut Value)| {
        all.push(value.clone());
        all.last_mut().into_iter().for_each(edit);
    };
    for (at, item) in value.as_array().into_iter().flatten().enumerate() {
        add(&|copy| drop(copy.as_array_mut().map(|items| items.remove(at))));
        without_one(item)
            .iter()
            .for_each(|simpler| add(&|copy| copy[at] = simpler.clone()));
    }
    let fields = value.as_object().into_iter().flatten();
    for (key, item) in fields.filter(|(key, _)| !["seed", "call", "content"].contains(&key.as_str())) {
        add(&|copy| drop(copy.as_object_mut().map(|fields| fields.remove(key))));
        without_one(item)
            .iter()
            .for_each(|simpler| add(&|copy| copy[key] = simpler.clone()));
    }
    all
}

fn without_field(value: Value, field: &str) -> Value {
    match value {
        Value::Array(items) => items.into_iter().map(|item| without_field(item, field)).collect(),
        Value::Object(fields) => {
            let kept = fields.into_iter().filter(|(key, _)| key != field);
            kept.map(|(key, item)| (key, without_field(item, field)))
                .collect()
        }
        other => other,
    }
}
