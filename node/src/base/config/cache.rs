//! What is kept, and in how much memory.

use std::{ops::RangeInclusive, path::PathBuf};

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;
use wcdn_types::{ByteSize, Span};

use super::at_least;

/// What is kept.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Cache {
    /// Bytes for entries and fills in flight together, overhead included; never exceeded.
    pub memory: ByteSize,
    /// Bytes beside those for what is pinned; never exceeded. What finds no room there is not held.
    pub pinned_memory: ByteSize,
    /// How long "there is no such blob" is believed; at most 2 s, since blobs appear late.
    pub negative_ttl: Span,
    /// Entries held for longer than this have their bytes checked again, one by one, each time
    /// this has passed; 0 means never.
    pub scrub_after: Span,
    /// Whether responses to `/cdn/{id}` URLs are compressed with Brotli or gzip.
    pub compress_by_id: bool,
    /// The disk tier.
    pub disk: DiskCache,
}

/// The disk tier, between memory and Redis.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct DiskCache {
    /// Directory of the cache file. Empty disables the tier.
    pub path: PathBuf,
    /// Size of the cache file.
    pub size: ByteSize,
    /// Memory limit of the index, in addition to `cache.memory`.
    pub index_memory: ByteSize,
    /// Maximum bytes written per second; 0 means unlimited.
    pub write_rate: ByteSize,
    /// Time after which a disk operation counts as hung.
    pub timeout: Span,
}

impl Default for DiskCache {
    fn default() -> Self {
        Self {
            path: PathBuf::new(),
            size: ByteSize::mib(0),
            index_memory: ByteSize::mib(256),
            write_rate: ByteSize::mib(0),
            timeout: Span::secs(2),
        }
    }
}

/// The smallest and the largest cache file.
const DISK_SIZES: RangeInclusive<ByteSize> = ByteSize::mib(16)..=ByteSize::mib(60 << 20);

impl DiskCache {
    /// Returns whether the edge has a disk tier.
    pub fn is_enabled(&self) -> bool {
        !self.path.as_os_str().is_empty()
    }

    fn check(&self, problems: &mut Problems) {
        let Self { size, timeout, .. } = *self;
        if !self.is_enabled() {
            if size.bytes() > 0 {
                problems.push(
                    "cache.disk.path",
                    "is empty, but cache.disk.size is set; set both or neither",
                );
            }
            return;
        }
        if !DISK_SIZES.contains(&size) {
            let value = if size.bytes() == 0 { "not set".to_owned() } else { size.to_string() };
            let (least, most) = (DISK_SIZES.start(), DISK_SIZES.end());
            let problem =
                format!("is {value}; with cache.disk.path, set it to between {least} and {most}");
            problems.push("cache.disk.size", problem);
        }
        at_least(problems, "cache.disk.index_memory", self.index_memory, ByteSize::mib(1));
        if timeout.duration().is_zero() {
            problems.push("cache.disk.timeout", "is 0s; it must be positive");
        }
    }
}

impl Default for Cache {
    fn default() -> Self {
        Self {
            memory: ByteSize::mib(1024),
            pinned_memory: ByteSize::mib(64),
            negative_ttl: Span::secs(2),
            scrub_after: Span::secs(6 * 3600),
            compress_by_id: false,
            disk: DiskCache::default(),
        }
    }
}

/// The least memory that leaves room for fills beside entries.
const LEAST_MEMORY: ByteSize = ByteSize::mib(16);

impl Cache {
    pub(super) fn check(&self, problems: &mut Problems) {
        at_least(problems, "cache.memory", self.memory, LEAST_MEMORY);
        self.disk.check(problems);
        if self.negative_ttl > Span::secs(2) {
            let ttl = self.negative_ttl;
            problems.push("cache.negative_ttl", format!("is {ttl}; the maximum is 2s"));
        }
    }
}
