//! Says which feature of Nacos 3 a call needs, if this server leaves it out.

struct Feature {
    /// A word in its types of gRPC requests, if it has any.
    type_word: Option<&'static str>,
    path_part: &'static str,
    name: &'static str,
    /// What to use instead.
    alternative: Option<&'static str>,
}

/// The first match counts.
const FEATURES: [Feature; 6] = [
    Feature {
        type_word: Some("LockOperation"),
        path_part: "/lock",
        name: "distributed locks",
        alternative: None,
    },
    Feature {
        type_word: Some("Prompt"),
        path_part: "/ai/prompt",
        name: "prompts",
        alternative: None,
    },
    Feature {
        type_word: Some("Skill"),
        path_part: "/ai/skill",
        name: "skills",
        alternative: None,
    },
    Feature {
        type_word: Some("AgentSpec"),
        path_part: "/ai/agentspec",
        name: "agent specs",
        alternative: None,
    },
    Feature {
        type_word: None,
        path_part: "/ai/agents",
        name: "newer agent API",
        alternative: Some("the paths below /ai/a2a"),
    },
    Feature {
        type_word: None,
        path_part: "/cs/config/gray",
        name: "label-based gray releases",
        alternative: Some("a gray release by tag, or a rollout"),
    },
];

/// The message for a type of gRPC request or a path of v3 that has no handler.
pub(crate) fn message(call: &str) -> Option<String> {
    let feature = FEATURES.iter().find(|feature| {
        if call.starts_with('/') {
            call.contains(feature.path_part)
        } else {
            feature.type_word.is_some_and(|word| call.contains(word))
        }
    })?;
    let advice = feature
        .alternative
        .map(|alternative| format!("; use {alternative}"));
    Some(format!(
        "this server is Rollcall, which does not support the {} of Nacos{}",
        feature.name,
        advice.unwrap_or_default()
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
