//! Finds ids, names and groups among claims, in the forms of the common providers.

use std::collections::BTreeSet;

use serde_json::Value;

/// The claim at a path such as `realm_access.roles`. Names may have dots themselves, as URLs and ids of clients do.
pub(super) fn find<'a>(claims: &'a Value, path: &str) -> Option<&'a Value> {
    let below = |(dot, _)| find(claims.get(&path[..dot])?, &path[dot + 1..]);
    claims
        .get(path)
        .or_else(|| path.match_indices('.').find_map(below))
}

/// The text at a path, unless it is empty.
pub(super) fn text<'a>(claims: &'a Value, path: &str) -> Option<&'a str> {
    find(claims, path)?.as_str().filter(|text| !text.is_empty())
}

/// The id of the user. In an access token of Okta, `sub` is the login name, and `uid` has the `sub` of the ID token.
pub(super) fn id(claims: &Value) -> Option<&str> {
    let of_okta = claims
        .get("ver")
        .and(text(claims, "cid"))
        .and(text(claims, "uid"));
    of_okta.or(text(claims, "sub"))
}

/// True for the token of a program (RFC 9068, 2.2), also in the forms of Okta and Entra ID.
pub(super) fn is_of_program(claims: &Value) -> bool {
    let names_client = ["client_id", "cid", "azp", "oid"]
        .iter()
        .any(|name| claims[name] == claims["sub"]);
    names_client || claims["idtyp"] == "app"
}

/// True for a refresh token that has the form of an access token, as those of Casdoor and Keycloak do.
pub(super) fn is_refresh_token(claims: &Value) -> bool {
    let kinds = ["tokenType", "token_type", "token_use", "typ"].map(|name| text(claims, name));
    let mut kinds = kinds.into_iter().flatten().map(str::to_ascii_lowercase);
    kinds.any(|kind| kind.starts_with("refresh") || kind == "offline")
}

/// True when the provider says that there are groups, but does not send them (OpenID Connect Core, 5.6.2).
pub(super) fn leaves_groups_out(claims: &Value, paths: &[String]) -> bool {
    let is_named = |path: &String| claims["_claim_names"].get(path).is_some();
    let is_missing = groups(claims, paths).is_none_or(|groups| groups.is_empty());
    is_missing && paths.iter().any(is_named)
}

/// The texts of the first of these claims that has any, or else the objects; `None` when all of them are missing.
pub(super) fn groups(claims: &Value, paths: &[String]) -> Option<BTreeSet<String>> {
    let readers: [fn(&Value) -> Option<String>; 2] = [|item| item.as_str().map(str::to_owned), object_name];
    let present = readers.into_iter().flat_map(|read| {
        paths
            .iter()
            .filter_map(|path| find(claims, path))
            .map(move |claim| {
                let items = claim
                    .as_array()
                    .map_or(std::slice::from_ref(claim), Vec::as_slice);
                items.iter().filter_map(read).collect()
            })
    });
    present.min_by_key(BTreeSet::is_empty)
}

/// The roles of Casdoor are objects. Each organisation names its own, so the owner counts too.
fn object_name(item: &Value) -> Option<String> {
    let name = text(item, "name")?;
    Some(text(item, "owner").map_or_else(|| name.to_owned(), |owner| format!("{owner}/{name}")))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_first_claim_with_a_text_has_the_groups() {
        let claims = json!({"roles": [], "access": {"a.b": {"roles": ["x", 1]}}, "groups": "y", "objects": [{"owner": "o", "name": "n"}]});
        let of = |paths: &str| {
            json!(groups(
                &claims,
                &paths.split(' ').map(String::from).collect::<Vec<_>>()
            ))
        };
        assert_eq!(of("other roles access.a.b.roles groups"), json!(["x"]));
        assert_eq!(
            [of("roles objects"), of("objects groups")],
            [json!(["o/n"]), json!(["y"])]
        );
        assert_eq!(
            [of("groups"), of("roles"), of("other")],
            [json!(["y"]), json!([]), Value::Null]
        );
    }
}
