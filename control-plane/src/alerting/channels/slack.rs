//! Slack notifications, sent as blocks to an incoming webhook.
//!
//! All text is `plain_text`, so it cannot contain markup or mentions. The three characters that Slack requires to be
//! escaped in any text are escaped (docs.slack.dev: formatting message text, blocks).

use serde_json::{Value, json};

use super::{Message, cut};

/// Maximum characters in a header and in a section.
const MAX_HEADER: usize = 150;
const MAX_SECTION: usize = 3_000;

/// Maximum sections per message and characters per alert, which keep a message within Slack's limits.
const MAX_SECTIONS: usize = 20;
const MAX_EACH: usize = 500;

pub(super) fn body(message: &Message) -> Value {
    let title = message.title();
    let mut blocks = vec![json!({"type": "header", "text": plain(&title, MAX_HEADER)})];
    let section = |text: &str, most| json!({"type": "section", "text": plain(text, most)});
    match &message.items[..] {
        [one] => {
            // The body repeats the title only if the header had to cut it.
            let fits = cut(&title, MAX_HEADER, escaped) == cut(&title, usize::MAX, escaped);
            let text = if fits { one.details() } else { one.text() };
            blocks.push(section(&text, MAX_SECTION));
        }
        all => {
            blocks
                .extend(all.iter().take(MAX_SECTIONS).map(|item| section(&item.text(), MAX_EACH)));
            if let Some(more @ 1..) = all.len().checked_sub(MAX_SECTIONS) {
                let more = format!("and {more} more; run `wcdn alerts` to list them");
                blocks.push(section(&more, MAX_EACH));
            }
        }
    }
    // Slack shows `text` in notifications.
    json!({"text": cut(&title, MAX_EACH, escaped), "blocks": blocks})
}

fn plain(text: &str, most: usize) -> Value {
    json!({"type": "plain_text", "text": cut(text, most, escaped), "emoji": false})
}

fn escaped(c: char) -> String {
    match c {
        '&' => "&amp;".to_owned(),
        '<' => "&lt;".to_owned(),
        '>' => "&gt;".to_owned(),
        c => c.to_string(),
    }
}
