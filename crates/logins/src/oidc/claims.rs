//! Finds names and groups among claims.

use std::collections::BTreeSet;

use serde_json::Value;

/// The claim at a path such as `realm_access.roles`. Names may have dots themselves, as URLs and ids of clients do.
pub(super) fn find<'a>(claims: &'a Value, path: &str) -> Option<&'a Value> {
    let below = |(dot, _)| find(claims.get(&path[..dot])?, &path[dot + 1..]);
    claims
        .get(path)
        .or_else(|| path.match_indices('.').find_map(below))
}

/// The texts of the first of these claims that has any; `None` when all of them are missing.
pub(super) fn groups(claims: &Value, paths: &[String]) -> Option<BTreeSet<String>> {
    let present = paths.iter().filter_map(|path| find(claims, path)).map(|claim| {
        let items = claim
            .as_array()
            .map_or(std::slice::from_ref(claim), Vec::as_slice);
        items
            .iter()
            .filter_map(Value::as_str)
            .map(str::to_owned)
            .collect()
    });
    present.min_by_key(BTreeSet::is_empty)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_first_claim_with_a_text_has_the_groups() {
        let claims = json!({"roles": [], "access": {"a.b": {"roles": ["x", 1]}}, "groups": "y"});
        let of = |paths: &str| {
            json!(groups(
                &claims,
                &paths.split(' ').map(String::from).collect::<Vec<_>>()
            ))
        };
        assert_eq!(of("other roles access.a.b.roles groups"), json!(["x"]));
        assert_eq!(
            [of("groups"), of("roles"), of("other")],
            [json!(["y"]), json!([]), Value::Null]
        );
    }
}
