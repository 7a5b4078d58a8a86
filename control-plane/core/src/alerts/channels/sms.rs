//! SMS notifications through any HTTP gateway, configured by URL, headers, and a body template with `{to}` and
//! `{text}`.
//!
//! A template that starts with "{" or "[" is JSON; any other is form-encoded. Substituted values are escaped to match.

use http::{
    HeaderMap, HeaderName, HeaderValue,
    header::{CONTENT_TYPE, HOST},
};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use wcdn_store::webhooks::model::Url;

use super::{AlertNotification, ProviderRequest, escape_and_truncate, settings::SettingsReader};

/// An SMS gateway and the phone numbers to notify.
pub(crate) struct SmsChannel {
    url: Url,
    headers: HeaderMap,
    /// Template with `{to}` and `{text}` placeholders.
    body: String,
    is_json: bool,
    to: Vec<String>,
}

/// Maximum phone numbers per channel.
const MAX_NUMBERS: usize = 10;

/// Maximum characters per message: at most two 153-character segments if the text is plain.
const MAX_TEXT_CHARS: usize = 300;

/// Headers that settings may not override, so that the framing matches the actual body.
const RESERVED_HEADERS: [&str; 3] = ["content-length", "transfer-encoding", "connection"];

impl SmsChannel {
    pub(super) fn from_settings(reader: &mut SettingsReader<'_>) -> Option<Self> {
        let (url, to) = (reader.url("url"), reader.required("to").map(parse_phone_numbers));
        let body = reader.required("body")?;
        let is_json = body.starts_with(['{', '[']);
        if !body.contains("{text}") {
            reader.record_violation("body", "must contain {text}, the placeholder for the message");
        } else if is_json
            && serde_json::from_str::<Value>(&render_template(body, true, "1", "a")).is_err()
        {
            reader.record_violation(
                "body",
                "is not valid JSON; put \"{to}\" and \"{text}\" in quotes",
            );
        }
        let headers =
            reader.optional("headers").map_or_else(|| Some(HeaderMap::new()), parse_headers);
        if headers.is_none() {
            reader.record_violation(
                "headers",
                "must have one header per line, such as \"Authorization: Bearer …\"",
            );
        }
        let to = to?;
        if to.is_empty() || to.len() > MAX_NUMBERS {
            reader.record_violation(
                "to",
                format!("must be 1 to {MAX_NUMBERS} phone numbers, such as +15550100"),
            );
        }
        let mut headers = headers?;
        let kind = if is_json { "application/json" } else { "application/x-www-form-urlencoded" };
        headers.entry(CONTENT_TYPE).or_insert(HeaderValue::from_static(kind));
        Some(Self { url: url?, headers, body: body.to_owned(), is_json, to })
    }

    pub(super) fn recipients(&self) -> Vec<String> {
        self.to.clone()
    }

    /// Builds the request for one number.
    pub(super) fn build_request(&self, message: &AlertNotification, to: &str) -> ProviderRequest {
        let visible = |c: char| (if c.is_control() { ' ' } else { c }).to_string();
        // The title of a group already names its rules.
        let rule = match &message.items[..] {
            [one] => format!(" (rule: {})", one.alert.rule),
            _ => String::new(),
        };
        let max_chars = MAX_TEXT_CHARS.saturating_sub(rule.len());
        let text =
            escape_and_truncate(&format!("WCDN: {}", message.title()), max_chars, visible) + &rule;
        ProviderRequest {
            url: self.url.clone(),
            headers: self.headers.clone(),
            body: render_template(&self.body, self.is_json, to, &text).into(),
        }
    }
}

fn parse_phone_numbers(text: &str) -> Vec<String> {
    let is_number = |text: &&str| {
        let digits = text.strip_prefix('+').unwrap_or(text);
        (3..=15).contains(&digits.len()) && digits.bytes().all(|digit| digit.is_ascii_digit())
    };
    let parts: Vec<&str> = text.split([',', '\n']).map(str::trim).collect();
    let all_valid = parts.iter().all(is_number);
    if all_valid { parts.into_iter().map(str::to_owned).collect() } else { Vec::new() }
}

/// Parses headers, one per line.
fn parse_headers(text: &str) -> Option<HeaderMap> {
    let mut headers = HeaderMap::new();
    for line in text.lines().filter(|line| !line.trim().is_empty()) {
        let (name, value) = line.split_once(':')?;
        let name: HeaderName = name.trim().parse().ok()?;
        if name == HOST || RESERVED_HEADERS.contains(&name.as_str()) {
            return None;
        }
        let mut value = HeaderValue::from_bytes(value.trim().as_bytes()).ok()?;
        value.set_sensitive(true);
        headers.append(name, value);
    }
    Some(headers)
}

/// Fills in the template. Substituted text is not scanned again, so a literal "{to}" in it is preserved.
fn render_template(body: &str, is_json: bool, to: &str, text: &str) -> String {
    let escape = |value: &str| match is_json {
        true => {
            let quoted = Value::from(value).to_string();
            let inner = quoted.strip_prefix('"').and_then(|text| text.strip_suffix('"'));
            inner.unwrap_or_default().to_owned()
        }
        false => utf8_percent_encode(value, NON_ALPHANUMERIC).to_string(),
    };
    let parts = body.split("{text}").map(|part| part.replace("{to}", &escape(to)));
    parts.collect::<Vec<_>>().join(&escape(text))
}

impl std::fmt::Debug for SmsChannel {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Gateway({:?})", self.url)
    }
}
