//! Says which feature of Nacos 3 a call needs, if this server leaves it out.

struct Feature {
    /// A word in its types of gRPC requests, if it has any.
    type_word: Option<&'static str>,
    path_part: &'static str,
    name: &'static str,
    /// What to use instead.
    alternative: Option<&'static str>,
}

/// The paths below that of MCP servers.
pub(crate) const MCP_DRAFTS: &str = "/ai/mcp/";

/// The first match counts.
const FEATURES: [Feature; 8] = [
    Feature {
        type_word: Some("LockOperation"),
        path_part: "/lock",
        name: "distributed locks",
        alternative: None,
    },
    Feature {
        type_word: Some("Prompt"),
        path_part: "/ai/prompt",
        name: "drafts, reviews and console calls for prompts",
        alternative: Some("POST /v3/admin/ai/prompt, or `rollcall prompts`"),
    },
    Feature {
        type_word: Some("Skill"),
        path_part: "/ai/skill",
        name: "JSON form, batch uploads and console calls for skills",
        alternative: Some("POST /v3/admin/ai/skills/upload with one zip file"),
    },
    Feature {
        type_word: None,
        path_part: MCP_DRAFTS,
        name: "drafts and reviews of MCP servers",
        alternative: Some("a release without a draft"),
    },
    Feature {
        type_word: None,
        path_part: "/ai/pipeline",
        name: "review pipelines",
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
