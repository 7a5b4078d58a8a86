//! Slack notifications, sent as blocks to an incoming webhook.
//!
//! All text is `plain_text`, so it cannot contain markup or mentions. The three characters that Slack requires to be
//! escaped in any text are escaped (docs.slack.dev: formatting message text, blocks).

use serde_json::{Value, json};

use super::{AlertNotification, escape_and_truncate};

/// Maximum characters in a header and in a section.
const MAX_HEADER_CHARS: usize = 150;
const MAX_SECTION_CHARS: usize = 3_000;

/// Maximum sections per message and characters per alert, which keep a message within Slack's limits.
const MAX_SECTIONS: usize = 20;
const MAX_ALERT_CHARS: usize = 500;

pub(super) fn message_body(message: &AlertNotification) -> Value {
    let title = message.title();
    let mut blocks =
        vec![json!({"type": "header", "text": plain_text_object(&title, MAX_HEADER_CHARS)})];
    let section = |text: &str, max_chars| json!({"type": "section", "text": plain_text_object(text, max_chars)});
    match &message.items[..] {
        [one] => {
            // The body repeats the title only if the header had to cut it.
            let fits = escape_and_truncate(&title, MAX_HEADER_CHARS, escape_char)
                == escape_and_truncate(&title, usize::MAX, escape_char);
            let text = if fits { one.details() } else { one.full_text() };
            blocks.push(section(&text, MAX_SECTION_CHARS));
        }
        all => {
            blocks.extend(
                all.iter()
                    .take(MAX_SECTIONS)
                    .map(|item| section(&item.full_text(), MAX_ALERT_CHARS)),
            );
            if let Some(more @ 1..) = all.len().checked_sub(MAX_SECTIONS) {
                let more = format!("and {more} more; run `wcdn alerts list` to list them");
                blocks.push(section(&more, MAX_ALERT_CHARS));
            }
        }
    }
    // Slack shows `text` in notifications.
    json!({"text": escape_and_truncate(&title, MAX_ALERT_CHARS, escape_char), "blocks": blocks})
}

fn plain_text_object(text: &str, max_chars: usize) -> Value {
    json!({"type": "plain_text", "text": escape_and_truncate(text, max_chars, escape_char), "emoji": false})
}

fn escape_char(c: char) -> String {
    match c {
        '&' => "&amp;".to_owned(),
        '<' => "&lt;".to_owned(),
        '>' => "&gt;".to_owned(),
        c => c.to_string(),
    }
}
