//! The log of requests.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;

/// The form of a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// A JSON object.
    Json,
    /// The combined log format of web servers, with duration, cache, source and request id behind.
    Clf,
}

/// The log of requests.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct AccessLog {
    /// `off`, `stdout`, or the path of a file.
    pub to: PathBuf,
    /// `json` or `clf`.
    pub format: LogFormat,
    /// Share of requests written, 0 to 1; answers of 500 and above always are.
    pub sample: f64,
}

impl Default for AccessLog {
    fn default() -> Self {
        Self { to: "off".into(), format: LogFormat::Json, sample: 1.0 }
    }
}

impl AccessLog {
    pub(super) fn check(&self, problems: &mut Problems) {
        if !(0.0..=1.0).contains(&self.sample) {
            let sample = self.sample;
            problems.push("access_log.sample", format!("is {sample}; it must be between 0 and 1"));
        }
    }
}
