//! Says which feature of Nacos 3 a call needs, if this server leaves it out.

/// A word in types of gRPC requests, a part of paths, and the feature.
const FEATURES: [(&str, &str, &str); 4] = [
    ("LockOperation", "/lock", "distributed locks"),
    ("Prompt", "/ai/prompt", "prompts"),
    ("Skill", "/ai/skill", "skills"),
    ("AgentSpec", "/ai/agentspec", "agent specs"),
];

/// The message for a type of gRPC request or a path of v3 that has no handler.
pub(crate) fn message(call: &str) -> Option<String> {
    let is_path = call.starts_with('/');
    let (.., feature) = FEATURES
        .iter()
        .find(|(word, part, _)| call.contains(if is_path { part } else { word }))?;
    Some(format!(
        "this server is Rollcall, which does not support the {feature} of Nacos"
    ))
}

/// The response type in which such a request is refused. After an `ErrorResponse` the Java SDK gives up the connection, and
/// with it the calls for other features.
pub(crate) fn response_type(request_type: &str) -> Option<&'static str> {
    match request_type {
        "LockOperationRequest" => Some("LockOperationResponse"),
        "QueryPromptRequest" => Some("QueryPromptResponse"),
        _ => None,
    }
}
