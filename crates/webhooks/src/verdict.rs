//! What the response of a receiver means.

use std::time::UNIX_EPOCH;

use rollcall_core::Millis;

use crate::complaint::{Body, Complaint, Topic};
use crate::definition::Definition;
use crate::warnings::of_format;

/// Longest wait that a receiver can ask for.
pub(crate) const MAX_REQUESTED_DELAY: Millis = Millis::secs(3600);
/// Largest part of a text of the receiver that is kept, in characters.
const MAX_TEXT: usize = 200;
/// The statuses that are about the content of a request, not about the receiver.
const REFUSALS: [u16; 3] = [400, 413, 422];

/// What a receiver has said.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// It has taken the events.
    Delivered,
    /// It wants no more events.
    Gone {
        /// Why, without secrets.
        reason: String,
    },
    /// It objects to these events, and may take others.
    Refused {
        /// Why, without secrets.
        reason: String,
        /// True when its service says that no repetition can help.
        is_final: bool,
    },
    /// It has not taken them, for another reason.
    Failed {
        /// Why, without secrets.
        reason: String,
        /// The time for which it wants no further request.
        wait: Millis,
    },
}

impl Verdict {
    /// A failure after which the receiver has asked for no wait.
    pub fn failed(reason: impl ToString) -> Self {
        Verdict::Failed {
            reason: reason.to_string(),
            wait: Millis(0),
        }
    }

    /// Judges a response at the time `wall`.
    pub fn of(
        definition: &Definition,
        status: u16,
        retry_after: Option<&str>,
        body: &[u8],
        wall: Millis,
    ) -> Self {
        // Only the error of a chat proves that a URL which looks like one of that chat is one.
        let of_other_chat = definition.other_chat().map(|chat| Body::read(chat, status, body));
        let (said, advice) = match of_other_chat {
            Some(error @ Body::Error(_)) => (error, of_format(definition)),
            _ => (Body::read(definition.format, status, body), None),
        };
        let (detail, topic) = match (status, said) {
            (200..300, Body::Success) => return Verdict::Delivered,
            (300..400, _) => (": redirects are not followed".into(), None),
            (_, Body::Error(Complaint { text, topic })) => {
                (format!(": {:.MAX_TEXT$}", definition.redact(&text)), Some(topic))
            }
            (410, _) => (": the receiver wants no more events".into(), None),
            (_, Body::Lacks(field)) => (format!(": the response has no {field}"), None),
            (_, Body::Success) => (String::new(), None),
        };
        let reason = format!("status {status}{detail}");
        let asked = retry_after.and_then(|text| wait_in(text.trim(), wall));
        let wait = match (status, advice, asked, topic) {
            (410, ..) => return Verdict::Gone { reason },
            (_, Some(advice), ..) => return Verdict::failed(format!("{reason}; {}", advice.message)),
            (_, _, Some(wait), _) | (.., Some(Topic::Rate(wait))) => wait.min(MAX_REQUESTED_DELAY),
            (.., Some(Topic::Message)) => {
                return Verdict::Refused {
                    reason,
                    is_final: true,
                };
            }
            (.., None) if REFUSALS.contains(&status) => {
                return Verdict::Refused {
                    reason,
                    is_final: false,
                };
            }
            _ => Millis(0),
        };
        Verdict::Failed { reason, wait }
    }

    /// Why the attempt has failed.
    pub fn error(&self) -> Option<String> {
        match self {
            Verdict::Delivered => None,
            Verdict::Gone { reason } | Verdict::Refused { reason, .. } | Verdict::Failed { reason, .. } => {
                Some(reason.clone())
            }
        }
    }
}

/// Reads `Retry-After`: seconds, or a date.
fn wait_in(text: &str, wall: Millis) -> Option<Millis> {
    if let Ok(seconds) = text.parse::<u64>() {
        return Some(Millis(seconds.saturating_mul(1000)));
    }
    let date = httpdate::parse_http_date(text)
        .ok()?
        .duration_since(UNIX_EPOCH)
        .ok()?;
    Some(Millis::secs(date.as_secs()).since(wall))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::definition::tests::define;

    fn judge(format: &str, status: u16, retry_after: Option<&str>, body: &str) -> Verdict {
        let definition = define(json!({"url": "http://a/send?key=open-sesame", "format": format})).unwrap();
        Verdict::of(
            &definition,
            status,
            retry_after,
            body.as_bytes(),
            Millis::secs(60),
        )
    }

    fn failed(reason: &str, seconds: u64) -> Verdict {
        Verdict::Failed {
            reason: reason.into(),
            wait: Millis::secs(seconds),
        }
    }

    #[test]
    fn only_2xx_is_a_success() {
        assert_eq!(judge("standard", 204, None, ""), Verdict::Delivered);
        let reason = "status 410: channel_is_archived".into();
        assert_eq!(
            judge("slack", 410, None, "channel_is_archived"),
            Verdict::Gone { reason }
        );
        assert_eq!(
            judge("standard", 404, None, "open-sesame"),
            failed("status 404", 0)
        );
        assert_eq!(
            judge("standard", 308, None, ""),
            failed("status 308: redirects are not followed", 0)
        );
    }

    #[test]
    fn retry_after_has_seconds_or_a_date_and_a_bound() {
        for (text, seconds) in [
            ("7", 7),
            ("Thu, 01 Jan 1970 00:02:00 GMT", 60),
            ("Thu, 01 Jan 1970 00:00:00 GMT", 0),
            ("18446744073709551615", 3600),
            ("soon", 0),
        ] {
            assert_eq!(
                judge("slack", 429, Some(text), ""),
                failed("status 429", seconds),
                "{text}"
            );
        }
    }

    #[test]
    fn slack_names_its_errors_also_with_the_status_200() {
        for (status, body, verdict) in [
            (200, "ok", Verdict::Delivered),
            (200, r#"{"ok":true}"#, Verdict::Delivered),
            (
                200,
                r#"{"ok":false,"error":"not_authed"}"#,
                failed("status 200: not_authed", 0),
            ),
            (
                404,
                "channel_not_found\n",
                failed("status 404: channel_not_found", 0),
            ),
            (502, "<html>", failed("status 502", 0)),
        ] {
            assert_eq!(judge("slack", status, None, body), verdict);
        }
    }

    #[test]
    fn only_an_objection_to_the_content_is_a_refusal() {
        for (format, status, retry_after, body, refusal) in [
            ("standard", 400, None, "", Some(false)),
            ("standard", 413, None, "", Some(false)),
            ("standard", 422, None, "", Some(false)),
            ("standard", 413, Some("5"), "", None),
            ("standard", 401, None, "", None),
            ("slack", 400, None, "invalid_payload", Some(true)),
            ("slack", 400, None, "invalid_token", None),
            ("dingtalk", 200, None, r#"{"errcode":430102}"#, Some(true)),
            ("dingtalk", 200, None, r#"{"errcode":310000}"#, None),
            ("wecom", 413, None, "<html>", Some(false)),
            ("feishu", 400, None, r#"{"code":9499}"#, None),
        ] {
            let found = match judge(format, status, retry_after, body) {
                Verdict::Refused { is_final, .. } => Some(is_final),
                _ => None,
            };
            assert_eq!(found, refusal, "{format} {status} {body}");
        }
    }

    #[test]
    fn the_error_of_a_chat_at_its_url_points_to_its_format() {
        let definition = define(json!({"url": "http://a/robot/send"})).unwrap();
        let judge = |body: &str| Verdict::of(&definition, 200, None, body.as_bytes(), Millis(0));
        assert!(
            judge(r#"{"errcode":40035}"#)
                .error()
                .unwrap()
                .ends_with("--format dingtalk")
        );
        assert_eq!(judge(""), Verdict::Delivered);
    }

    #[test]
    fn three_chats_must_confirm_in_the_body() {
        for (format, body, verdict) in [
            ("dingtalk", r#"{"errcode":0}"#, Verdict::Delivered),
            ("feishu", r#"{"code":0}"#, Verdict::Delivered),
            ("feishu", r#"{"Extra":null,"StatusCode":0}"#, Verdict::Delivered),
            (
                "dingtalk",
                r#"{"errcode":660026,"errmsg":"many"}"#,
                failed("status 200: errcode 660026, many", 600),
            ),
            (
                "wecom",
                "<html>",
                failed("status 200: the response has no errcode", 0),
            ),
            (
                "feishu",
                r#"{"code":19021,"msg":"sign"}"#,
                failed("status 200: code 19021, sign", 0),
            ),
            (
                "dingtalk",
                r#"{"errcode":130101,"errmsg":"fast"}"#,
                failed("status 200: errcode 130101, fast", 600),
            ),
            (
                "wecom",
                r#"{"errcode":1,"errmsg":"no open-sesame"}"#,
                failed("status 200: errcode 1, no (hidden)", 0),
            ),
        ] {
            assert_eq!(judge(format, 200, None, body), verdict);
        }
    }
}
