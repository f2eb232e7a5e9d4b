//! Patterns in which `*` stands for any characters. No other character is special.

/// True when the whole of `text` fits `pattern`. Reads `text` once.
pub fn matches(pattern: &str, text: &str) -> bool {
    if pattern == "*" {
        return true; // Most permissions have this pattern, and each request with a token comes here.
    }
    let mut parts = pattern.split('*');
    // The first part is at the start, the last one at the end, and the others follow each other.
    let Some(mut rest) = parts.next().and_then(|first| text.strip_prefix(first)) else {
        return false;
    };
    let Some(last) = parts.next_back() else {
        return rest.is_empty();
    };
    for part in parts {
        match rest.split_once(part) {
            Some((_, after)) => rest = after,
            None => return false,
        }
    }
    rest.ends_with(last)
}
