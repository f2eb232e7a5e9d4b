//! The text of a chat message: a digest with one line for each event.

use std::collections::BTreeMap;

use rollcall_api_types::ColdSort;
use rollcall_api_types::webhooks::WebhookFormat;
use rollcall_core::Millis;
use rollcall_platform::printable::Printable;

use crate::definition::Definition;
use crate::payload::{Event, Payload};
use crate::wording::Wording;

/// Largest size of a text, in bytes. WeCom takes 4,096, and the others more.
const MAX_TEXT: usize = 4000;
/// Largest number of lines about single events.
const MAX_LINES: usize = 20;
/// Bytes that stay free for the line about all other events.
const SUMMARY_BYTES: usize = 300;
/// Largest size of a name, in bytes. Five names make a line, and each line must fit beside the longest heading.
const MAX_NAME: usize = 300;
/// Age from which a line says when its event happened. Younger ones have only waited for quiet and for their turn.
const LATE: Millis = Millis::secs(20);

/// The text about some events at the time `wall`, the oldest first. When not all fit, it has the newest outages and recoveries,
/// then the newest other events, and counts the rest. After a failure, all lines count as late.
pub(crate) fn digest(
    definition: &Definition,
    payloads: &[&Payload],
    wall: Millis,
    has_failed: bool,
) -> String {
    let wording = Wording {
        language: definition.language,
        plain: &|text| plain(definition.format, text),
    };
    let cluster = payloads.first().map_or("", |payload| &payload.cluster);
    let heading = format!("{} {}", definition.prefix, wording.heading(cluster));
    let heading = heading.trim_start().to_owned();
    let line = |payload: &Payload| {
        let age = wall.since(Millis(payload.timestamp.0));
        let time =
            (has_failed || age >= LATE).then(|| format!(" · {}", wording.time(payload.timestamp, age)));
        format!("\n- {}{}", wording.line(&payload.event), time.unwrap_or_default())
    };
    let mut ranked: Vec<_> = payloads.iter().enumerate().rev().collect();
    ranked.cold_sort_by_key(|(_, payload)| match payload.event {
        Event::Dropped { .. } => 0,
        Event::ConfigChanged(_) | Event::ConfigRemoved(_) => 2,
        Event::ServiceChanged(_) => 3,
        _ => 1,
    });
    let mut room = (MAX_TEXT - SUMMARY_BYTES).saturating_sub(heading.len());
    let (mut lines, mut left_out) = (BTreeMap::new(), BTreeMap::<_, usize>::new());
    for (position, payload) in ranked {
        // After the first line that does not fit, an older one could show a state that is over.
        let line = (left_out.is_empty() && lines.len() < MAX_LINES).then(|| line(payload));
        match line.filter(|line| line.len() <= room) {
            Some(line) => {
                room -= line.len();
                lines.insert(position, line);
            }
            None => *left_out.entry(payload.event.type_name()).or_default() += 1,
        }
    }
    let mut text = heading + &lines.into_values().collect::<String>();
    if !left_out.is_empty() {
        text += &format!("\n- {}", wording.not_shown(left_out.into_iter()));
    }
    text
}

/// A text of a client that stays text: it mentions nobody, and makes no markup and no line. Only Slack has escapes, so
/// elsewhere the characters of markup become their full-width forms.
fn plain(format: WebhookFormat, text: &str) -> String {
    let mut out = String::new();
    for character in Printable(text).to_string().chars() {
        if out.len() >= MAX_NAME {
            return out + "…";
        }
        match (format, character) {
            (WebhookFormat::Slack, '&') => out.push_str("&amp;"),
            (WebhookFormat::Slack, '<') => out.push_str("&lt;"),
            (WebhookFormat::Slack, '>') => out.push_str("&gt;"),
            // Chats make a link of whatever looks like a URL.
            (_, '/') if out.ends_with(':') => out.push('／'),
            (_, '@' | '<' | '>' | '&' | '[' | ']' | '*' | '`' | '~' | '#' | '|' | '\\') => {
                out.extend(char::from_u32(u32::from(character) + 0xfee0));
            }
            _ => out.push(character),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use rollcall_api_types::Time;
    use rollcall_api_types::events::{Cause, EventAuthor};
    use serde_json::json;

    use super::*;
    use crate::definition::tests::define;
    use crate::payload::{ServiceData, Why};

    const HOSTILE: &str = "<!channel> <@all> <at user_id=\"all\"></at> [a](https://b) &lt;\n# *c*";

    fn payload(kind: fn(ServiceData) -> Event, name: &str) -> Payload {
        let by = EventAuthor {
            user: Some(name.into()),
            ip: None,
        };
        let data = ServiceData {
            namespace: "prod".into(),
            group: "G".into(),
            name: name.into(),
            why: Why {
                cause: Cause::Deregistered,
                by: Some(by),
                reason: Some(name.into()),
            },
            ..ServiceData::default()
        };
        Payload {
            event: kind(data),
            timestamp: Time(0),
            cluster: "main".into(),
        }
    }

    fn fresh(format: WebhookFormat, prefix: &str, payloads: &[&Payload]) -> String {
        let definition = define(json!({"url": "http://a", "format": format, "prefix": prefix}));
        digest(&definition.unwrap(), payloads, Millis::secs(10), false)
    }

    #[test]
    fn a_line_that_has_waited_says_when_it_happened_in_the_language_of_the_chat() {
        let (english, chinese) = (
            "Rollcall, cluster main\n- 🔴 Service prod/G/a has no usable instance (deregistered, by a): a",
            "Rollcall，集群 main\n- 🔴 服务 prod/G/a 没有可用实例（已注销，操作者 a）：a",
        );
        for (language, seconds, has_failed, line, time) in [
            ("zh", 6, false, chinese, ""),
            ("en", 6, true, english, " · 6 s ago, 1970-01-01 00:00:00 UTC"),
            ("zh", 200, false, chinese, " · 3 分钟前，1970-01-01 00:00:00 UTC"),
            ("en", 7300, false, english, " · 2 h ago, 1970-01-01 00:00:00 UTC"),
        ] {
            let definition =
                define(json!({"url": "http://a", "format": "feishu", "language": language})).unwrap();
            let text = digest(
                &definition,
                &[&payload(Event::ServiceEmpty, "a")],
                Millis::secs(seconds),
                has_failed,
            );
            assert_eq!(text, format!("{line}{time}"));
        }
    }

    #[test]
    fn a_line_names_the_subject_the_cause_and_the_author() {
        assert_eq!(
            fresh(
                WebhookFormat::WeCom,
                "[alert]",
                &[&payload(Event::ServiceEmpty, "a_b")]
            ),
            "[alert] Rollcall, cluster main\n- 🔴 Service prod/G/a_b has no usable instance (deregistered, by a_b): a_b"
        );
    }

    #[test]
    fn names_mention_nobody_and_make_no_markup() {
        for format in [
            WebhookFormat::Slack,
            WebhookFormat::DingTalk,
            WebhookFormat::Feishu,
            WebhookFormat::WeCom,
        ] {
            let text = fresh(format, "", &[&payload(Event::ServiceEmpty, HOSTILE)]);
            assert!(
                !text.contains(['<', '>', '@', '[', '*', '#']) && !text.contains("://"),
                "{text}"
            );
            assert_eq!(text.lines().count(), 2);
        }
        assert_eq!(plain(WebhookFormat::Slack, "<a&b>"), "&lt;a&amp;b&gt;");
    }

    #[test]
    fn a_long_digest_keeps_the_outage_and_counts_what_it_leaves_out() {
        for name in ["short".to_owned(), "订单".repeat(300)] {
            let (outage, change) = (
                payload(Event::ServiceEmpty, &name),
                payload(Event::ServiceChanged, &name),
            );
            let all: Vec<_> = [&outage].into_iter().chain([&change; 99]).collect();
            let text = fresh(WebhookFormat::WeCom, &"p".repeat(200), &all);
            let lines: Vec<_> = text.lines().collect();
            assert!(
                text.len() <= MAX_TEXT && lines[1].contains("no usable instance"),
                "{text}"
            );
            let rest = format!("- Not shown: {} service.changed", 100 - (lines.len() - 2));
            assert_eq!(lines[lines.len() - 1], rest);
        }
    }
}
