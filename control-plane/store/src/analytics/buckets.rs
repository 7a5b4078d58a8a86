//! Keys of analytics rows: the time bucket and the subject.

use jiff::{Timestamp, tz::TimeZone};

use crate::{db::statement::Row, sql};

/// The length of a time bucket. Buckets are aligned to UTC.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[repr(i32)]
pub enum BucketSize {
    Minute = 1,
    Hour = 2,
    Day = 3,
    Month = 4,
}

/// The kind of entity that an analytics row describes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[repr(i32)]
pub enum TrafficDimension {
    /// A region. Control plane activity is recorded under the region with an empty name.
    Region = 1,
    /// A node. The row's owner is the node's region.
    Node = 2,
    /// An API key.
    Key = 3,
    /// A vault. The row's owner is the vault's owner at that time.
    Vault = 4,
    /// A region's most requested contents.
    RegionContents = 5,
    /// A vault's most requested contents.
    VaultContents = 6,
    /// The files most requested by name in a region.
    RegionNames = 7,
    /// The files most requested by name in a vault.
    VaultNames = 8,
    /// A vault's referrers, countries, statuses and failing paths.
    VaultSamples = 9,
}

/// A table with one row for each content or file of a recent hour.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RecentTrafficTable {
    /// Requests by blob ID.
    Contents,
    /// Requests whose URL names a vault, with a row for each vault.
    VaultContents,
    /// The same requests, by file.
    Names,
}

impl RecentTrafficTable {
    pub(super) const ALL: [Self; 3] = [Self::Contents, Self::VaultContents, Self::Names];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Contents => "traffic_contents",
            Self::VaultContents => "traffic_vault_contents",
            Self::Names => "traffic_names",
        }
    }

    /// Returns the subject that the table's rows are compacted into.
    pub(super) fn compacted_dimension(self) -> TrafficDimension {
        match self {
            Self::Contents | Self::VaultContents => TrafficDimension::RegionContents,
            Self::Names => TrafficDimension::RegionNames,
        }
    }
}

/// The primary key of an analytics row.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct BucketKey {
    pub(crate) step: BucketSize,
    pub(crate) subject: TrafficDimension,
    /// The start of the bucket, in Unix milliseconds like all times here.
    pub(crate) at_ms: u64,
    pub(crate) name: String,
    pub(crate) owner: String,
}

impl BucketSize {
    /// Returns the bucket length in milliseconds. A month counts as 31 days.
    pub fn length_ms(self) -> u64 {
        match self {
            Self::Minute => 60_000,
            Self::Hour => 3_600_000,
            Self::Day => 86_400_000,
            Self::Month => 31 * 86_400_000,
        }
    }

    /// Returns the start of the bucket that contains `at_ms`.
    pub fn bucket_start(self, at_ms: u64) -> u64 {
        match self {
            Self::Month => month_start(at_ms),
            _ => at_ms - at_ms % self.length_ms(),
        }
    }

    pub(super) fn db_code(self) -> i64 {
        i64::from(self as i32)
    }
}

impl TrafficDimension {
    pub(super) const ALL: [Self; 9] = [
        Self::Region,
        Self::Node,
        Self::Key,
        Self::Vault,
        Self::RegionContents,
        Self::VaultContents,
        Self::RegionNames,
        Self::VaultNames,
        Self::VaultSamples,
    ];

    /// The per-region top lists. In a recent hour, each of their entries has its own row.
    pub(super) const REGION_TOP_LISTS: [Self; 2] = [Self::RegionContents, Self::RegionNames];

    /// Decodes a stored subject code.
    pub(super) fn from_db_code(code: i64) -> Option<Self> {
        Self::ALL.into_iter().find(|subject| subject.db_code() == code)
    }

    /// Returns the bucket sizes that are stored for this subject.
    pub fn bucket_sizes(self) -> &'static [BucketSize] {
        match self {
            Self::Region | Self::Node => &[BucketSize::Minute, BucketSize::Hour, BucketSize::Day],
            Self::Key | Self::RegionContents | Self::RegionNames | Self::VaultSamples => {
                &[BucketSize::Hour, BucketSize::Day]
            }
            Self::Vault => &[BucketSize::Hour, BucketSize::Day, BucketSize::Month],
            Self::VaultContents | Self::VaultNames => &[BucketSize::Day],
        }
    }

    /// Maps a region's top list to the matching top list of a vault. Other subjects are unchanged.
    pub(super) fn to_vault_top_list(self) -> Self {
        match self {
            Self::RegionContents => Self::VaultContents,
            Self::RegionNames => Self::VaultNames,
            other => other,
        }
    }

    /// Returns whether this is a top list of a vault.
    pub(super) fn is_vault_top_list(self) -> bool {
        matches!(self, Self::VaultContents | Self::VaultNames | Self::VaultSamples)
    }

    /// Returns the tables that hold this top list's uncompacted rows.
    pub(super) fn recent_tables(self) -> &'static [RecentTrafficTable] {
        match self {
            Self::RegionNames | Self::VaultNames => &[RecentTrafficTable::Names],
            _ => &[RecentTrafficTable::Contents, RecentTrafficTable::VaultContents],
        }
    }

    pub(super) fn db_code(self) -> i64 {
        i64::from(self as i32)
    }
}

impl BucketKey {
    pub(super) fn bind(&self, row: &mut Row<'_>) {
        row.bind(self.step.db_code())
            .bind(self.subject.db_code())
            .bind(sql(self.at_ms))
            .bind(&self.name)
            .bind(&self.owner);
    }
}

fn month_start(at_ms: u64) -> u64 {
    let at = i64::try_from(at_ms).ok().and_then(|at| Timestamp::from_millisecond(at).ok());
    let first = TimeZone::UTC.to_datetime(at.unwrap_or(Timestamp::MAX)).date().first_of_month();
    let begin = TimeZone::UTC.to_timestamp(first.into()).map(Timestamp::as_millisecond);
    begin.ok().and_then(|begin| u64::try_from(begin).ok()).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use wcdn_proto::parse_time_ms;

    use super::*;

    #[test]
    fn timestamps_round_down_to_the_minute_hour_day_and_month() {
        let at = |text: &str| parse_time_ms(text).unwrap();
        let moment = at("2028-02-29T13:14:15Z");
        for (step, begin) in [
            (BucketSize::Minute, "2028-02-29T13:14:00Z"),
            (BucketSize::Hour, "2028-02-29T13:00:00Z"),
            (BucketSize::Day, "2028-02-29"),
            (BucketSize::Month, "2028-02-01"),
        ] {
            assert_eq!(step.bucket_start(moment), at(begin), "{step:?}");
            assert_eq!(step.bucket_start(at(begin)), at(begin), "{step:?}");
        }
    }

    proptest! {
        #[test]
        fn bucket_start_is_never_after_the_timestamp(at_ms: u64) {
            for step in [BucketSize::Minute, BucketSize::Hour, BucketSize::Day, BucketSize::Month] {
                prop_assert!(step.bucket_start(at_ms) <= at_ms);
            }
        }
    }
}
