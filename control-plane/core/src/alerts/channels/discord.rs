//! Discord notifications through a channel webhook (discord.com/developers: webhook resource, allowed mentions).

use serde_json::{Value, json};
use wcdn_store::webhooks::model::Url;

use super::{AlertNotification, escape_and_truncate};

/// Maximum characters per message, and per alert.
const MAX_CONTENT_CHARS: usize = 2_000;
const MAX_ALERT_CHARS: usize = 600;

/// Adds `wait=true` to the URL. Without it, Discord reports success even if it does not save the message.
pub(super) fn with_wait_param(url: Url) -> Url {
    let separator = if url.uri().query().is_some() { '&' } else { '?' };
    format!("{url}{separator}wait=true").parse().unwrap_or(url)
}

pub(super) fn message_body(message: &AlertNotification) -> Value {
    // Characters reserved for the "and N more" line.
    const FOOTER_CHARS: usize = 100;
    let (mut content, mut included) = (String::new(), 0);
    for item in &message.items {
        let text = escape_and_truncate(&item.full_text(), MAX_ALERT_CHARS, escape_char);
        if content.chars().count() + text.chars().count() > MAX_CONTENT_CHARS - FOOTER_CHARS {
            break;
        }
        (content, included) = (content + &text + "\n", included + 1);
    }
    let more = message.items.len() - included;
    if more > 0 {
        content.push_str(&format!("and {more} more; run \"wcdn alerts list\" to list them"));
    }
    json!({"content": content.trim_end(), "allowed_mentions": {"parse": []}})
}

/// Backslash-escapes a character that could form markup, a link or a mention.
fn escape_char(c: char) -> String {
    let is_plain = !c.is_ascii_punctuation() || ".,;%'".contains(c);
    if is_plain { c.to_string() } else { format!("\\{c}") }
}
