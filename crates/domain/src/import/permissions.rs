//! Permissions of Nacos that an import leaves out, so that nobody gains a right by the move.

/// Whether a permission for `resource` may allow nothing at a Nacos of this version, although it would here. A dump names no
/// version.
///
/// From 2.3 until 3.0, Nacos compares permissions with an empty id for the default namespace.
pub fn may_be_void(resource: &str, version: Option<&str>) -> bool {
    let ignores_public = |version: &str| version.starts_with("2.") && !version.starts_with("2.2.");
    resource.starts_with("public:") && version.is_none_or(ignores_public)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_id_public_is_void_and_only_where_nacos_may_ignore_it() {
        let versions = [None, Some("2.2.3"), Some("2.3.0"), Some("2.5.1"), Some("3.0.3")];
        let are_void = |resource| versions.map(|version| may_be_void(resource, version));
        assert_eq!(are_void("public:*:*"), [true, false, true, true, false]);
        for resource in [":*:*", "public2:*:*", "dev:public:*"] {
            assert_eq!(are_void(resource), [false; 5], "{resource}");
        }
    }
}
