//! The keep-warm setting, a vault's totals, and the feed's cursor.

use std::collections::BTreeSet;

/// Maximum length of a merged list of regions, which repeated changes would otherwise grow without limit.
const MAX_MERGED_REGIONS: usize = 200;

/// Where a vault is kept warm.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum KeepWarm {
    /// A site follows `sites.keep_warm`. Other vaults are not warm.
    #[default]
    Default,
    Off,
    AllRegions,
    /// One or more valid region names.
    Regions(Vec<String>),
}

/// The configured values for sites and owners that have none of their own.
#[derive(Debug, Clone, Copy)]
pub struct WarmDefaults {
    pub warms_sites: bool,
    pub allowance_bytes: u64,
}

/// The control plane's part of a vault's status.
#[derive(Debug, Clone, Default)]
pub struct WarmSummary {
    /// The setting after the default is applied.
    pub setting: KeepWarm,
    pub is_default: bool,
    /// A hash of the vault's own setting.
    pub revision: u64,
    pub is_suspended: bool,
    /// Whether changes to the vault have yet to reach the warm set.
    pub is_updating: bool,
    pub allowance_bytes: u64,
    /// The charge for all vaults of the owner.
    pub used_bytes: u64,
    /// The size of the vault's admitted blobs.
    pub blob_bytes: u64,
    pub pending_bytes: u64,
    /// The size of the files that exceed the allowance.
    pub rejected_bytes: u64,
    pub feed_id: i64,
    /// The number of the vault's last change.
    pub last_seq: i64,
}

/// A vault in the warm set.
#[derive(Debug, Clone)]
pub struct ListedWarmVault {
    pub id: String,
    /// Whether it keeps regions or allowance beyond its settings, to protect expired files.
    pub is_reduction_deferred: bool,
}

impl KeepWarm {
    /// Returns whether the setting selects a region.
    pub fn includes(&self, region: &str) -> bool {
        match self {
            Self::Default | Self::Off => false,
            Self::AllRegions => true,
            Self::Regions(regions) => regions.iter().any(|it| it == region),
        }
    }

    /// Adds the regions of `other`. The result equals `other` if that includes all of these regions.
    pub(super) fn merge(&self, other: &Self) -> Self {
        match (self, other) {
            (Self::Default | Self::Off, _) | (_, Self::AllRegions) => other.clone(),
            (Self::Regions(old), _) if old.iter().all(|it| other.includes(it)) => other.clone(),
            (Self::Regions(old), Self::Regions(new)) => {
                let merged = BTreeSet::from_iter(old.iter().chain(new).cloned());
                if merged.len() > MAX_MERGED_REGIONS {
                    return self.clone();
                }
                Self::Regions(Vec::from_iter(merged))
            }
            _ => self.clone(),
        }
    }

    pub(super) fn encode(&self) -> String {
        match self {
            Self::Default => String::new(),
            Self::Off => "!".to_owned(),
            Self::AllRegions => "*".to_owned(),
            Self::Regions(regions) => regions.join(","),
        }
    }

    pub(super) fn decode(stored: &str) -> Self {
        match stored {
            "" => Self::Default,
            "!" => Self::Off,
            "*" => Self::AllRegions,
            regions => Self::Regions(regions.split(',').map(str::to_owned).collect()),
        }
    }
}

impl WarmSummary {
    /// Returns whether an edge with this cursor has received every change to the vault.
    pub fn is_covered_by(&self, region: &str, cursor: &[u8]) -> bool {
        let cursor = Cursor::decode(cursor, self.feed_id, region);
        cursor.map_or(0, |cursor| cursor.after) >= self.last_seq
    }
}

/// An edge's position in the feed.
#[derive(Debug, Clone, Copy)]
pub(super) struct Cursor {
    /// The number of the last change that the edge has received.
    pub(super) after: i64,
    /// The number of the last change when the listing began. The edge needs no removal up to it.
    pub(super) base: i64,
}

impl Cursor {
    pub(super) fn encode(self, feed_id: i64, region: &str) -> Vec<u8> {
        [feed_tag(feed_id, region), self.after.to_be_bytes(), self.base.to_be_bytes()].concat()
    }

    /// Returns `None` for a cursor of another feed or region.
    pub(super) fn decode(bytes: &[u8], feed_id: i64, region: &str) -> Option<Self> {
        let numbers = bytes.strip_prefix(&feed_tag(feed_id, region))?;
        let (after, base) = numbers.split_first_chunk()?;
        Some(Self {
            after: i64::from_be_bytes(*after),
            base: i64::from_be_bytes(base.try_into().ok()?),
        })
    }
}

fn feed_tag(feed_id: i64, region: &str) -> [u8; 8] {
    // A new value makes every edge list its set again. Listings before format 2 omit media types above 64 bytes.
    const RECORD_FORMAT: &[u8] = b"\nrecords 2";
    let mut tag = [0; 8];
    let mut hasher = blake3::Hasher::new();
    hasher.update(&feed_id.to_be_bytes()).update(region.as_bytes()).update(RECORD_FORMAT);
    hasher.finalize_xof().fill(&mut tag);
    tag
}
