//! A record as one line of text.

use std::{borrow::Cow, fmt::Write as _, time::SystemTime};

use jiff::Timestamp;
use serde::Deserialize;
use wcdn_types::written::visible_json;

use super::Record;
use crate::config::LogFormat;

impl LogFormat {
    /// The line, with its end.
    pub(super) fn line(self, record: &Record) -> String {
        let mut line = match self {
            Self::Json => visible_json(serde_json::to_string(record).unwrap_or_default()),
            Self::Clf => clf(record),
        };
        line.push('\n');
        line
    }
}

fn clf(record: &Record) -> String {
    let Record { client, method, path, protocol, status, bytes, micros, .. } = record;
    let Record { cache, source, request_id, user_agent, completed, .. } = record;
    let time = Timestamp::try_from(record.time).unwrap_or_default();
    let time = time.strftime("%d/%b/%Y:%H:%M:%S +0000");
    let cut = if *completed { "" } else { " cut" };
    let millis = std::time::Duration::from_micros(*micros).as_secs_f64() * 1e3;
    let mut line = String::with_capacity(512);
    write!(
        line,
        "{client} - - [{time}] \"{} {} {protocol}\" {status} {bytes} \"{}\" \"{}\" \
         {millis:.1}ms {cache} {source} {request_id}{cut}",
        escaped(method),
        escaped(path),
        escaped(record.referrer.as_deref().unwrap_or("-")),
        escaped(user_agent),
    )
    .expect("writing to a string succeeds");
    line
}

/// Text that cannot leave its field: quotes, backslashes and whatever is not printable ASCII are
/// written as bytes in hexadecimal.
fn escaped(text: &str) -> Cow<'_, str> {
    if text.bytes().all(|byte| matches!(byte, b' '..=b'~') && byte != b'"' && byte != b'\\') {
        return text.into();
    }
    let mut escaped = String::with_capacity(text.len());
    for byte in text.bytes() {
        match byte {
            b'"' | b'\\' => escaped.extend(['\\', char::from(byte)]),
            b' '..=b'~' => escaped.push(char::from(byte)),
            _ => write!(escaped, "\\x{byte:02x}").expect("writing to a string succeeds"),
        }
    }
    escaped.into()
}

/// A path as it may be logged. Whoever has a link is let in by it, so of one only the numbers stay, its end and its key.
pub(crate) fn without_link(path: &str) -> Cow<'_, str> {
    let Some(link) = path.strip_prefix("/cdn/l/") else { return path.into() };
    let (link, behind) = link.split_at(link.find(['/', '?']).unwrap_or(link.len()));
    let numbers: String = link.chars().take_while(|c| c.is_ascii_digit() || *c == '~').collect();
    format!("/cdn/l/{numbers}*{behind}").into()
}

/// Reduces a referrer to its origin. Its credentials, path and query can hold secrets, such as a signed URL's token.
pub(super) fn referrer_origin(url: &str) -> Option<String> {
    let (scheme, rest) = url.split_once("://")?;
    let authority = rest.split(['/', '?', '#']).next()?;
    let host = authority.rsplit('@').next()?;
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._:[]".contains(&byte);
    let is_origin = !host.is_empty() && scheme.bytes().chain(host.bytes()).all(is_plain);
    is_origin.then(|| bounded(&format!("{scheme}://{host}/"), 300))
}

/// The beginning of a text, at most `most` bytes.
pub(super) fn bounded(text: &str, most: usize) -> String {
    let mut end = most.min(text.len());
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    text.get(..end).unwrap_or_default().to_owned()
}

/// Times as RFC 3339 has them.
pub(super) mod rfc3339 {
    use super::{Deserialize, SystemTime, Timestamp};

    pub(in super::super) fn serialize<S: serde::Serializer>(
        time: &SystemTime,
        to: S,
    ) -> Result<S::Ok, S::Error> {
        to.collect_str(&Timestamp::try_from(*time).unwrap_or_default())
    }

    pub(in super::super) fn deserialize<'de, D: serde::Deserializer<'de>>(
        from: D,
    ) -> Result<SystemTime, D::Error> {
        let text = String::deserialize(from)?;
        let time: Timestamp = text.parse().map_err(serde::de::Error::custom)?;
        SystemTime::try_from(time).map_err(serde::de::Error::custom)
    }
}
