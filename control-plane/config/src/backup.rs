//! The `[backup]` configuration section.

use std::{fmt, path::PathBuf, str::FromStr};

use serde::{Deserialize, Serialize};
use url::Url;
use wcdn_daemon::config::Problems;
use wcdn_proto::Span;

use crate::takes_time;

/// Automatic backups.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Backup {
    /// The operator's choice about backups; `None` until there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub destination: Option<BackupChoice>,
    /// File with the access key for an S3 destination.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub credentials_file: Option<PathBuf>,
    /// Public key of a recovery file that was created before the database.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub initial_recipient: Option<String>,
    /// Interval between snapshots of an SQLite database.
    pub snapshot_interval: Span,
    /// Interval between catalog segments.
    pub catalog_interval: Span,
    /// How long backups are kept.
    pub retention: Span,
}

/// A value of `backup.destination`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum BackupChoice {
    /// `"none"`: the operator wants no automatic backups.
    Declined,
    /// Backups are stored at this destination.
    To(BackupDestination),
}

/// A place for backups.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BackupDestination {
    /// An absolute path.
    Directory(PathBuf),
    /// `s3://BUCKET/PREFIX`, optionally with the parameters `endpoint` and `region`.
    S3(Url),
}

impl Default for Backup {
    fn default() -> Self {
        Self {
            destination: None,
            credentials_file: None,
            initial_recipient: None,
            snapshot_interval: Span::secs(3_600),
            catalog_interval: Span::secs(20),
            retention: Span::secs(7 * 86_400),
        }
    }
}

impl Backup {
    /// Returns where backups are stored, or `None` if they are declined or not chosen yet.
    pub fn location(&self) -> Option<&BackupDestination> {
        self.destination.as_ref()?.location()
    }

    /// Returns whether the operator has explicitly chosen no backups.
    pub fn is_declined(&self) -> bool {
        self.destination == Some(BackupChoice::Declined)
    }

    pub(crate) fn check(&self, problems: &mut Problems) {
        takes_time(
            problems,
            [
                ("backup.snapshot_interval", self.snapshot_interval),
                ("backup.catalog_interval", self.catalog_interval),
            ],
        );
        if self.catalog_interval.duration() > Span::secs(60).duration() {
            problems.push(
                "backup.catalog_interval",
                format!("is {}; the maximum is 1m", self.catalog_interval),
            );
        }
        if self.retention.duration() < self.snapshot_interval.duration() {
            problems.push(
                "backup.retention",
                format!("is {}; it must be at least backup.snapshot_interval", self.retention),
            );
        }
    }
}

impl FromStr for BackupDestination {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const EXPECTED: &str = "expected an absolute directory, or a URL such as \
            s3://BUCKET/PREFIX?endpoint=https://s3.example.com&region=REGION";
        const HAS_CREDENTIALS: &str =
            "the URL must not contain credentials; use backup.credentials_file";
        let has_credentials = |url: &Url| !url.username().is_empty() || url.password().is_some();
        let text = text.trim();
        if text.starts_with('/') {
            return Ok(Self::Directory(text.into()));
        }
        let url = Url::parse(text).map_err(|_| EXPECTED)?;
        if has_credentials(&url) {
            return Err(HAS_CREDENTIALS);
        }
        if url.scheme() != "s3"
            || url.host().is_none()
            || url.port().is_some()
            || url.fragment().is_some()
        {
            return Err(EXPECTED);
        }
        for (name, value) in url.query_pairs() {
            let is_region = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
            match (&*name, Url::parse(&value)) {
                ("endpoint", Ok(url)) if has_credentials(&url) => return Err(HAS_CREDENTIALS),
                ("endpoint", Ok(url)) if matches!(url.scheme(), "http" | "https") => {}
                ("endpoint", _) => return Err("the endpoint must start with https:// or http://"),
                ("region", _) if value.bytes().all(is_region) => {}
                _ => return Err(EXPECTED),
            }
        }
        Ok(Self::S3(url))
    }
}

impl BackupChoice {
    const DECLINED: &str = "none";

    /// Returns where backups are stored, unless they are declined.
    pub fn location(&self) -> Option<&BackupDestination> {
        match self {
            Self::Declined => None,
            Self::To(destination) => Some(destination),
        }
    }
}

impl FromStr for BackupChoice {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.trim() == Self::DECLINED {
            return Ok(Self::Declined);
        }
        text.parse().map(Self::To).map_err(|cause| format!("{cause}; for no backups, use none"))
    }
}

impl TryFrom<String> for BackupChoice {
    type Error = String;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<BackupChoice> for String {
    fn from(choice: BackupChoice) -> Self {
        choice.to_string()
    }
}

impl fmt::Display for BackupChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Declined => f.write_str(Self::DECLINED),
            Self::To(destination) => destination.fmt(f),
        }
    }
}

impl fmt::Display for BackupDestination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Directory(path) => path.display().fmt(f),
            Self::S3(url) => url.fmt(f),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_word_none_declines_backups() {
        let parse = |text: &str| toml::from_str::<Backup>(text);
        for (text, is_declined, has_location) in [
            ("", false, false),
            ("destination = 'none'", true, false),
            ("destination = '/none'", false, true),
        ] {
            let config = parse(text).unwrap();
            assert_eq!(config.is_declined(), is_declined, "{text}");
            assert_eq!(config.location().is_some(), has_location, "{text}");
            assert_eq!(parse(&toml::to_string(&config).unwrap()).unwrap(), config);
        }
        for text in ["destination = ''", "destination = 'off'"] {
            assert!(parse(text).unwrap_err().message().contains("use none"), "{text}");
        }
    }

    #[test]
    fn a_destination_is_a_directory_or_a_bucket() {
        for text in
            ["/mnt/my backups", "s3://b", "s3://b/p/q?endpoint=http://garage:3900&region=garage"]
        {
            assert_eq!(text.parse::<BackupDestination>().unwrap().to_string(), text);
        }
        for (text, cause) in [
            ("backups", "absolute directory"),
            ("https://b.s3.example.com", "s3://BUCKET"),
            ("s3://garage:3900/b", "s3://BUCKET"),
            ("s3://b?regoin=x", "region=REGION"),
            ("s3://id:secret@b", "credentials_file"),
            ("s3://b?endpoint=https://id:secret@host", "credentials_file"),
            ("s3://b?endpoint=garage:3900", "https://"),
        ] {
            assert!(text.parse::<BackupDestination>().unwrap_err().contains(cause), "{text}");
        }
    }
}
