//! A record as one line of text.

use std::{borrow::Cow, io::Write as _, net::IpAddr, time::SystemTime};

use http::Version;
use jiff::{Timestamp, tz::Offset};
use serde::{Deserialize, Serialize};
use wcdn_types::written::visible_json;

use super::Record;
use crate::config::LogFormat;

/// A [`Record`] that borrows its text, so that a request need not allocate each field.
#[derive(Serialize)]
pub(super) struct RecordRef<'a> {
    #[serde(with = "rfc3339")]
    pub(super) time: SystemTime,
    pub(super) client: IpAddr,
    pub(super) method: &'a str,
    pub(super) path: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) site: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) vault: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) referrer: Option<&'a str>,
    pub(super) protocol: &'a str,
    pub(super) status: u16,
    pub(super) bytes: u64,
    pub(super) micros: u64,
    pub(super) cache: &'a str,
    pub(super) source: &'a str,
    pub(super) request_id: &'a str,
    pub(super) user_agent: &'a str,
    pub(super) completed: bool,
}

impl<'a> From<&'a Record> for RecordRef<'a> {
    fn from(record: &'a Record) -> Self {
        Self {
            time: record.time,
            client: record.client,
            method: &record.method,
            path: &record.path,
            site: record.site.as_deref(),
            vault: record.vault.as_deref(),
            referrer: record.referrer.as_deref(),
            protocol: &record.protocol,
            status: record.status,
            bytes: record.bytes,
            micros: record.micros,
            cache: &record.cache,
            source: &record.source,
            request_id: &record.request_id,
            user_agent: &record.user_agent,
            completed: record.completed,
        }
    }
}

impl RecordRef<'_> {
    /// Formats the record as a line, including the newline.
    pub(super) fn line(&self, format: LogFormat) -> Vec<u8> {
        let mut line = Vec::with_capacity(640);
        match format {
            LogFormat::Json => {
                serde_json::to_writer(&mut line, self).expect("every field is valid in JSON");
                line = visible_json(String::from_utf8(line).expect("JSON is UTF-8")).into_bytes();
            }
            LogFormat::Clf => self.push_clf(&mut line),
        }
        line.push(b'\n');
        line
    }

    /// Appends the combined log format. This runs for every request, so it avoids `std::fmt`.
    fn push_clf(&self, line: &mut Vec<u8>) {
        push_address(line, self.client);
        line.extend_from_slice(b" - - [");
        push_time(line, self.time);
        line.extend_from_slice(b"] \"");
        push_escaped(line, self.method);
        line.push(b' ');
        push_escaped(line, self.path);
        line.push(b' ');
        line.extend_from_slice(self.protocol.as_bytes());
        line.extend_from_slice(b"\" ");
        push_number(line, self.status.into(), 1);
        line.push(b' ');
        push_number(line, self.bytes, 1);
        line.extend_from_slice(b" \"");
        push_escaped(line, self.referrer.unwrap_or("-"));
        line.extend_from_slice(b"\" \"");
        push_escaped(line, self.user_agent);
        line.extend_from_slice(b"\" ");
        let tenths_of_ms = self.micros.saturating_add(50) / 100;
        push_number(line, tenths_of_ms / 10, 1);
        line.push(b'.');
        push_number(line, tenths_of_ms % 10, 1);
        line.extend_from_slice(b"ms");
        for word in [self.cache, self.source, self.request_id] {
            line.push(b' ');
            line.extend_from_slice(word.as_bytes());
        }
        if !self.completed {
            line.extend_from_slice(b" cut");
        }
    }
}

fn push_address(line: &mut Vec<u8>, address: IpAddr) {
    match address {
        IpAddr::V4(address) => {
            for octet in address.octets() {
                push_number(line, octet.into(), 1);
                line.push(b'.');
            }
            line.pop();
        }
        IpAddr::V6(address) => write!(line, "{address}").expect("writing to memory succeeds"),
    }
}

/// Appends a time such as `24/Nov/2026:12:00:00 +0000`.
fn push_time(line: &mut Vec<u8>, time: SystemTime) {
    const MONTHS: [&str; 12] =
        ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
    let time = Offset::UTC.to_datetime(Timestamp::try_from(time).unwrap_or_default());
    push_number(line, time.day().unsigned_abs().into(), 2);
    line.push(b'/');
    line.extend_from_slice(MONTHS[usize::from(time.month().unsigned_abs()) - 1].as_bytes());
    line.push(b'/');
    push_number(line, time.year().unsigned_abs().into(), 4);
    for part in [time.hour(), time.minute(), time.second()] {
        line.push(b':');
        push_number(line, part.unsigned_abs().into(), 2);
    }
    line.extend_from_slice(b" +0000");
}

/// Appends a decimal number, padded with zeros to `min_digits`.
fn push_number(line: &mut Vec<u8>, mut number: u64, min_digits: usize) {
    let start = line.len();
    while number > 0 || line.len() - start < min_digits {
        line.push(b'0' + u8::try_from(number % 10).expect("one digit"));
        number /= 10;
    }
    line[start..].reverse();
}

/// Appends text that cannot leave its quoted field. Quotes and backslashes get a backslash, and bytes that are not
/// printable ASCII are written in hexadecimal.
fn push_escaped(line: &mut Vec<u8>, text: &str) {
    let is_plain = |byte: u8| matches!(byte, b' '..=b'~') & (byte != b'"') & (byte != b'\\');
    // Without an early exit, the compiler can vectorize the check.
    if text.bytes().fold(true, |all, byte| all & is_plain(byte)) {
        line.extend_from_slice(text.as_bytes());
        return;
    }
    for byte in text.bytes() {
        match byte {
            b'"' | b'\\' => line.extend([b'\\', byte]),
            b' '..=b'~' => line.push(byte),
            _ => write!(line, "\\x{byte:02x}").expect("writing to memory succeeds"),
        }
    }
}

/// Returns the logged name of an HTTP version that the edge serves.
pub(super) fn protocol_name(version: Version) -> &'static str {
    match version {
        Version::HTTP_10 => "HTTP/1.0",
        Version::HTTP_11 => "HTTP/1.1",
        Version::HTTP_2 => "HTTP/2.0",
        _ => "-",
    }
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
    is_origin.then(|| {
        let mut origin = [scheme, "://", host, "/"].concat();
        origin.truncate(300);
        origin.shrink_to_fit();
        origin
    })
}

/// The beginning of a text, at most `most` bytes.
pub(super) fn bounded(text: &str, most: usize) -> &str {
    let mut end = most.min(text.len());
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    text.get(..end).unwrap_or_default()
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
