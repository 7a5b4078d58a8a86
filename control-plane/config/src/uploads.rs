//! The `[uploads]` configuration section.

use std::{fmt, path::PathBuf, str::FromStr};

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;
use wcdn_proto::{ByteSize, Span, chunks::CHUNK_BYTES};
use wcdn_walrus::BaseUrl;

use crate::{auto_size::AUTO_SIZE, not_zero, takes_time};

/// Limits and content filters for uploads.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Uploads {
    /// Whether uploads, deploys and requests to renew imported files are accepted.
    pub enabled: bool,
    /// Maximum file size, or [`AUTO_SIZE`]. [`Self::file_limit`] returns the effective value.
    #[serde(with = "crate::auto_size")]
    pub max_file: ByteSize,
    /// Size above which a file is stored as several blobs; 0 disables splitting.
    pub part_size: ByteSize,
    /// Maximum total size of the uploads that are not on Walrus yet.
    pub max_spool: ByteSize,
    /// Directory for the uploads that are not on Walrus yet. All control planes of one database must share it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub spool_dir: Option<PathBuf>,
    /// Maximum concurrent uploads. Further ones are rejected.
    pub max_at_once: usize,
    /// Whether blocked blobs are read, to block uploads that have the same bytes but no blob ID.
    pub match_blocked_blobs: bool,
    /// Whether edges serve uploads from the spool until Walrus has them.
    pub serve_pending: bool,
    /// How long an interrupted upload can be resumed.
    pub expire_after: Span,
    /// The URL at which browsers reach the REST API. Upload URLs start with it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub public_url: Option<BaseUrl>,
    /// Allowed media types, detected from the content: `image/png`, `image/*`. An empty list allows all.
    pub allow: Vec<MediaRange>,
    /// Denied media types, matched against the content and the file name. Takes precedence over `allow`.
    pub deny: Vec<MediaRange>,
    /// Virus scanner for all uploads. If set, a file is accepted only after the scanner passes it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scanner: Option<Scanner>,
    /// Timeout for scanning one file.
    pub scanner_timeout: Span,
}

/// A media type, or a wildcard such as `image/*`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct MediaRange {
    /// Top-level type, such as `image`.
    kind: String,
    /// Subtype; `None` matches any.
    subtype: Option<String>,
}

/// Error for a string that is not a media range.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "invalid media type {text:?}; use a type such as \"image/png\" or a wildcard such as \"image/*\""
)]
pub struct InvalidMediaRange {
    text: String,
}

/// Address of a virus scanner that speaks the `clamd` protocol.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Scanner {
    /// A TCP address, as `host:port`.
    Tcp(String),
    /// Path of a Unix socket.
    Unix(PathBuf),
}

/// Error for a string that is not a scanner address.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("invalid virus scanner address {text:?}; use tcp://host:port or unix:/path")]
pub struct InvalidScanner {
    text: String,
}

impl Default for Uploads {
    fn default() -> Self {
        Self {
            enabled: true,
            max_file: AUTO_SIZE,
            part_size: ByteSize::new(0),
            max_spool: ByteSize::mib(10 << 10),
            spool_dir: None,
            max_at_once: 512,
            match_blocked_blobs: true,
            serve_pending: true,
            expire_after: Span::secs(86_400),
            public_url: None,
            allow: Vec::new(),
            deny: Vec::new(),
            scanner: None,
            scanner_timeout: Span::secs(60),
        }
    }
}

impl Uploads {
    /// Maximum number of parts of a split file.
    pub const MAX_PARTS: u64 = 1024;

    /// Maximum size of a split file.
    pub const MAX_SPLIT_FILE: ByteSize = ByteSize::mib(50 << 10);

    /// The default file size limit without splitting.
    const DEFAULT_BLOB: ByteSize = ByteSize::mib(100);

    /// Returns the space that renewals have in addition to a spool of this size.
    pub fn renewal_reserve_bytes(max_spool_bytes: u64) -> u64 {
        max_spool_bytes / 10
    }

    /// Returns whether large files are split.
    pub fn is_splitting(&self) -> bool {
        self.part_size.bytes() > 0
    }

    /// Returns whether a file is split. The stored length of an encrypted file is that of its ciphertext.
    pub fn splits(&self, stored_length: u64) -> bool {
        self.is_splitting() && stored_length > self.part_size.bytes()
    }

    /// Returns the size of the parts of a split file, even if splitting has been disabled since its upload.
    pub fn part_bytes(&self, stored_length: u64) -> u64 {
        let configured = if self.is_splitting() { self.part_size } else { Self::DEFAULT_BLOB };
        Self::fit_part_size(configured.bytes(), stored_length)
    }

    /// Returns `part_size`, raised if the file would otherwise have too many parts.
    pub fn fit_part_size(part_size: u64, stored_length: u64) -> u64 {
        // This leaves a margin below `MAX_PARTS` for the short parts that a change of the part size creates.
        const PLANNED_PARTS: u64 = 1000;
        part_size.max(stored_length.div_ceil(PLANNED_PARTS)).next_multiple_of(CHUNK_BYTES)
    }

    /// Returns the lengths of the blobs that a file is stored as.
    pub fn part_lengths(&self, stored_length: u64) -> Vec<u64> {
        if !self.splits(stored_length) {
            return vec![stored_length];
        }
        let size = self.part_bytes(stored_length);
        (0..stored_length.div_ceil(size)).map(|n| size.min(stored_length - n * size)).collect()
    }

    /// Returns the maximum file size in bytes for an API key without its own limit.
    pub fn file_limit(&self) -> u64 {
        if self.max_file == AUTO_SIZE && self.is_splitting() {
            (self.max_spool.bytes() / 2).min(Self::MAX_SPLIT_FILE.bytes())
        } else {
            self.unsplit_file_limit()
        }
    }

    /// Returns the value that [`Self::file_limit`] has without splitting.
    pub fn unsplit_file_limit(&self) -> u64 {
        if self.max_file == AUTO_SIZE { Self::DEFAULT_BLOB.bytes() } else { self.max_file.bytes() }
    }

    pub(crate) fn check(&self, problems: &mut Problems) {
        let part = self.part_size;
        if !part.bytes().is_multiple_of(CHUNK_BYTES) || part > ByteSize::mib(10 << 10) {
            let problem = format!("is {part}; use a multiple of 1 MiB up to 10 GiB, or 0");
            problems.push("uploads.part_size", problem);
        }
        let spool = self.max_spool;
        let file = ByteSize::new(self.file_limit());
        if spool < file {
            let problem = format!("is {spool}; it must be at least uploads.max_file ({file})");
            problems.push("uploads.max_spool", problem);
        }
        if self.spool_dir.as_ref().is_some_and(|path| path.as_os_str().is_empty()) {
            problems.push("uploads.spool_dir", "is empty; set it to a directory, or remove it");
        }
        if let Some(url) = self.public_url.as_ref().filter(|url| url.join("/").path() != "/") {
            problems.push("uploads.public_url", format!("is {url}; remove the path"));
        }
        not_zero(problems, [("uploads.max_at_once", self.max_at_once)]);
        takes_time(
            problems,
            [
                ("uploads.expire_after", self.expire_after),
                ("uploads.scanner_timeout", self.scanner_timeout),
            ],
        );
    }
}

impl FromStr for MediaRange {
    type Err = InvalidMediaRange;

    fn from_str(text: &str) -> Result<Self, InvalidMediaRange> {
        let is_token = |text: &str| {
            let is_token_char =
                |byte: u8| byte.is_ascii_alphanumeric() || b"!#$&-^_.+".contains(&byte);
            !text.is_empty() && text.bytes().all(is_token_char)
        };
        let invalid = || InvalidMediaRange { text: text.chars().take(80).collect() };
        let (kind, subtype) = text.split_once('/').ok_or_else(invalid)?;
        let subtype = Some(subtype.to_ascii_lowercase()).filter(|subtype| subtype != "*");
        if !is_token(kind) || !subtype.as_deref().is_none_or(is_token) {
            return Err(invalid());
        }
        Ok(Self { kind: kind.to_ascii_lowercase(), subtype })
    }
}

impl fmt::Display for MediaRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.kind, self.subtype.as_deref().unwrap_or("*"))
    }
}

impl FromStr for Scanner {
    type Err = InvalidScanner;

    fn from_str(text: &str) -> Result<Self, InvalidScanner> {
        let invalid = || InvalidScanner { text: text.chars().take(200).collect() };
        if let Some(path) = text.strip_prefix("unix:") {
            let path = PathBuf::from(path);
            return if path.is_absolute() { Ok(Self::Unix(path)) } else { Err(invalid()) };
        }
        let address = text.strip_prefix("tcp://").ok_or_else(invalid)?;
        let (host, port) = address.rsplit_once(':').ok_or_else(invalid)?;
        let is_valid = !host.is_empty() && port.parse::<u16>().is_ok_and(|port| port > 0);
        if is_valid { Ok(Self::Tcp(address.to_owned())) } else { Err(invalid()) }
    }
}

impl fmt::Display for Scanner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp(address) => write!(f, "tcp://{address}"),
            Self::Unix(path) => write!(f, "unix:{}", path.display()),
        }
    }
}

/// Implements the `String` conversions through which serde reads and writes a type.
macro_rules! as_text {
    ($Type:ident, $Error:ident) => {
        impl TryFrom<String> for $Type {
            type Error = $Error;

            fn try_from(text: String) -> Result<Self, $Error> {
                text.parse()
            }
        }

        impl From<$Type> for String {
            fn from(value: $Type) -> Self {
                value.to_string()
            }
        }
    };
}

as_text!(MediaRange, InvalidMediaRange);
as_text!(Scanner, InvalidScanner);

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_media_range_is_a_wildcard_or_an_exact_type_in_lowercase() {
        let parse = |range: &str| range.parse::<MediaRange>().unwrap().to_string();
        assert_eq!([parse("image/*"), parse("Image/PNG")], ["image/*", "image/png"]);
        for wrong in ["", "image", "image/", "/png", "*/*", "image/p ng", "image/png;a=b"] {
            assert!(wrong.parse::<MediaRange>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn splitting_raises_the_default_file_limit_to_half_of_the_spool() {
        let limit = |text: &str| toml::from_str::<Uploads>(text).unwrap().file_limit();
        assert_eq!(limit(""), 100 << 20);
        assert_eq!(limit("part_size = '100 MiB'"), 5 << 30);
        assert_eq!(limit("part_size = '100 MiB'\nmax_spool = '1 TiB'"), 50 << 30);
        assert_eq!(limit("part_size = '10 MiB'\nmax_file = '100 MiB'"), 100 << 20);
    }

    #[test]
    fn parts_cover_the_file_and_their_number_is_limited() {
        let config = Uploads { part_size: ByteSize::mib(1), ..Uploads::default() };
        assert_eq!(config.part_lengths(1 << 20), [1 << 20]);
        assert_eq!(config.part_lengths((1 << 20) + 1), [1 << 20, 1]);
        let parts = config.part_lengths(50 << 30);
        assert_eq!(parts.iter().sum::<u64>(), 50 << 30);
        assert!(parts.len() as u64 <= Uploads::MAX_PARTS);
    }

    #[test]
    fn scanner_address_is_tcp_or_unix() {
        let place = |text: &str| text.parse::<Scanner>();
        assert_eq!(place("tcp://clamd:3310"), Ok(Scanner::Tcp("clamd:3310".into())));
        assert_eq!(place("tcp://[::1]:3310"), Ok(Scanner::Tcp("[::1]:3310".into())));
        assert_eq!(place("unix:/run/clamd.ctl"), Ok(Scanner::Unix("/run/clamd.ctl".into())));
        for wrong in ["", "clamd:3310", "tcp://clamd", "tcp://:3310", "tcp://a:0", "unix:clamd.ctl"]
        {
            assert!(place(wrong).is_err(), "{wrong}");
        }
    }

    proptest! {
        #[test]
        fn parse_and_display_round_trip(
            text in "(tcp://|unix:/)?[a-z:/.*0-9]{0,20}",
        ) {
            if let Ok(scanner) = text.parse::<Scanner>() {
                prop_assert_eq!(scanner.to_string().parse::<Scanner>(), Ok(scanner));
            }
            if let Ok(range) = text.parse::<MediaRange>() {
                prop_assert_eq!(range.to_string().parse::<MediaRange>(), Ok(range));
            }
        }
    }
}
