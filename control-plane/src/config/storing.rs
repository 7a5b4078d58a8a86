//! How what was uploaded gets to Walrus.

use std::{collections::BTreeSet, path::PathBuf};

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;
use wcdn_proto::{ByteSize, OriginName, Span};

use super::{not_zero, takes_time};

/// How what was uploaded gets to Walrus.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Storing {
    /// Files that publishers are given at once; those that share a blob count as one.
    pub at_once: usize,
    /// For how many epochs, unless the upload or its vault says: one has two weeks on mainnet, and a day on testnet.
    pub epochs: u32,
    /// How long a publisher may take, besides five seconds for each MiB.
    pub timeout: Span,
    /// When a file is tried again after the first failure; then twice as late each time, up to half an hour.
    pub retry_after: Span,
    /// When it is given up.
    pub give_up_after: Span,
    /// How long a small file waits for others to share a blob with, where its vault wants that.
    pub quilt_delay: Span,
    /// Bytes that such files have together at most. A larger one is stored by itself.
    pub quilt_bytes: ByteSize,
    /// The most that publishers may be made to spend within a day, in FROST (10⁻⁹ WAL); 0 for no limit.
    pub max_frost_per_day: u64,
    /// Whether every region fetches a new upload before its first request.
    pub preload: bool,
    /// Bytes of one owner's uploads that are preloaded per hour; 0 for no limit. The rest is fetched on demand.
    pub preload_per_hour: ByteSize,
    /// What publishers want to be shown.
    pub tokens: Vec<PublisherToken>,
}

/// By what a publisher knows who may store.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PublisherToken {
    /// Its name in the origin pool.
    pub publisher: OriginName,
    /// The file with the secret that tokens are signed with, as its `--jwt-decode-secret` has it; or with the API key, if
    /// it is Tusky's.
    pub file: PathBuf,
    /// How long a token is good: that of its `--jwt-expiring-sec`, if it has one.
    #[serde(default = "minute")]
    pub lifetime: Span,
}

fn minute() -> Span {
    Span::secs(60)
}

/// Epochs that Walrus takes anything for.
const MAX_EPOCHS: u32 = 53;

/// It is in memory several times while it is stored.
const MAX_QUILT: ByteSize = ByteSize::mib(100);

impl Default for Storing {
    fn default() -> Self {
        Self {
            at_once: 4,
            epochs: 26,
            timeout: Span::secs(60),
            retry_after: Span::secs(5),
            give_up_after: Span::secs(86_400),
            quilt_delay: Span::secs(5),
            quilt_bytes: ByteSize::mib(16),
            max_frost_per_day: 0,
            preload: true,
            preload_per_hour: ByteSize::mib(1_024),
            tokens: Vec::new(),
        }
    }
}

impl Storing {
    pub(super) fn check(&self, problems: &mut Problems) {
        if !(1..=MAX_EPOCHS).contains(&self.epochs) {
            let problem = format!("is {}; it must be between 1 and {MAX_EPOCHS}", self.epochs);
            problems.push("storing.epochs", problem);
        }
        if self.quilt_bytes > MAX_QUILT {
            let problem = format!("is {}; the maximum is {MAX_QUILT}", self.quilt_bytes);
            problems.push("storing.quilt_bytes", problem);
        }
        not_zero(problems, [("storing.at_once", self.at_once)]);
        takes_time(
            problems,
            [
                ("storing.timeout", self.timeout),
                ("storing.retry_after", self.retry_after),
                ("storing.give_up_after", self.give_up_after),
            ],
        );
        let mut names = BTreeSet::new();
        for token in &self.tokens {
            let name = &token.publisher;
            if !names.insert(name) {
                problems.push(
                    "storing.tokens",
                    format!("lists {name} twice; each publisher can have only one token"),
                );
            }
            if token.lifetime < Span::secs(1) {
                let problem =
                    format!("has a lifetime of {} for {name}; the minimum is 1s", token.lifetime);
                problems.push("storing.tokens", problem);
            }
        }
    }
}
