//! Where figures stand: of which stretch of time, and of whom.

use jiff::{Timestamp, tz::TimeZone};

use crate::store::{sql, statement::Row};

/// How long a stretch of time is. Each begins when one does in UTC.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[repr(i32)]
pub(crate) enum Step {
    Minute = 1,
    Hour = 2,
    Day = 3,
    Month = 4,
}

/// Of what figures are.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[repr(i32)]
pub(crate) enum Subject {
    /// What control planes did is of a region without a name.
    Region = 1,
    /// Its owner is its region.
    Node = 2,
    /// An API key.
    Key = 3,
    /// Its owner is whose it was then.
    Vault = 4,
    /// What a region was asked for most.
    RegionContents = 5,
    /// The same of a vault.
    VaultContents = 6,
    /// Files that a region was asked for most by their names.
    RegionNames = 7,
    /// The same of a vault.
    VaultNames = 8,
}

/// A table with one row for each content or file of a recent hour.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Table {
    /// Requests by blob ID.
    Contents,
    /// Requests whose URL names a vault, with a row for each vault.
    VaultContents,
    /// The same requests, by file.
    Names,
}

impl Table {
    pub(super) const ALL: [Self; 3] = [Self::Contents, Self::VaultContents, Self::Names];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Contents => "traffic_contents",
            Self::VaultContents => "traffic_vault_contents",
            Self::Names => "traffic_names",
        }
    }

    /// The subject into which its rows are packed.
    pub(super) fn subject(self) -> Subject {
        match self {
            Self::Contents | Self::VaultContents => Subject::RegionContents,
            Self::Names => Subject::RegionNames,
        }
    }
}

/// Where figures stand.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Place {
    pub(crate) step: Step,
    pub(crate) subject: Subject,
    /// When the stretch begins: Unix time in milliseconds, as all times here.
    pub(crate) at_ms: u64,
    pub(crate) name: String,
    pub(crate) owner: String,
}

impl Step {
    /// Its length; of a month, that of the longest.
    pub(crate) fn millis(self) -> u64 {
        match self {
            Self::Minute => 60_000,
            Self::Hour => 3_600_000,
            Self::Day => 86_400_000,
            Self::Month => 31 * 86_400_000,
        }
    }

    /// When the stretch begins that a moment lies in.
    pub(crate) fn begin(self, at_ms: u64) -> u64 {
        match self {
            Self::Month => month(at_ms),
            _ => at_ms - at_ms % self.millis(),
        }
    }

    pub(super) fn code(self) -> i64 {
        i64::from(self as i32)
    }
}

impl Subject {
    pub(super) const ALL: [Self; 8] = [
        Self::Region,
        Self::Node,
        Self::Key,
        Self::Vault,
        Self::RegionContents,
        Self::VaultContents,
        Self::RegionNames,
        Self::VaultNames,
    ];

    /// What is counted one by one while an hour is young, as regions are asked for it.
    pub(super) const ONE_BY_ONE: [Self; 2] = [Self::RegionContents, Self::RegionNames];

    /// The one that is stored so.
    pub(super) fn of(code: i64) -> Option<Self> {
        Self::ALL.into_iter().find(|subject| subject.code() == code)
    }

    /// The stretches that it has figures of.
    pub(crate) fn steps(self) -> &'static [Step] {
        match self {
            Self::Region | Self::Node => &[Step::Minute, Step::Hour, Step::Day],
            Self::Key | Self::RegionContents | Self::RegionNames => &[Step::Hour, Step::Day],
            Self::Vault => &[Step::Hour, Step::Day, Step::Month],
            Self::VaultContents | Self::VaultNames => &[Step::Day],
        }
    }

    /// The same of a vault, where this is what a region was asked for most.
    pub(super) fn of_vault(self) -> Self {
        match self {
            Self::RegionContents => Self::VaultContents,
            Self::RegionNames => Self::VaultNames,
            other => other,
        }
    }

    /// Whether it is what a vault was asked for most.
    pub(super) fn is_first_of_vault(self) -> bool {
        matches!(self, Self::VaultContents | Self::VaultNames)
    }

    /// The tables of what is counted one by one.
    pub(super) fn young(self) -> &'static [Table] {
        match self {
            Self::RegionNames | Self::VaultNames => &[Table::Names],
            _ => &[Table::Contents, Table::VaultContents],
        }
    }

    pub(super) fn code(self) -> i64 {
        i64::from(self as i32)
    }
}

impl Place {
    pub(super) fn bind(&self, row: &mut Row<'_>) {
        row.bind(self.step.code())
            .bind(self.subject.code())
            .bind(sql(self.at_ms))
            .bind(&self.name)
            .bind(&self.owner);
    }
}

fn month(at_ms: u64) -> u64 {
    let at = i64::try_from(at_ms).ok().and_then(|at| Timestamp::from_millisecond(at).ok());
    let first = TimeZone::UTC.to_datetime(at.unwrap_or(Timestamp::MAX)).date().first_of_month();
    let begin = TimeZone::UTC.to_timestamp(first.into()).map(Timestamp::as_millisecond);
    begin.ok().and_then(|begin| u64::try_from(begin).ok()).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use wcdn_proto::moment_ms;

    use super::*;

    #[test]
    fn a_moment_lies_in_a_minute_an_hour_a_day_and_a_month() {
        let at = |text: &str| moment_ms(text).unwrap();
        let moment = at("2028-02-29T13:14:15Z");
        for (step, begin) in [
            (Step::Minute, "2028-02-29T13:14:00Z"),
            (Step::Hour, "2028-02-29T13:00:00Z"),
            (Step::Day, "2028-02-29"),
            (Step::Month, "2028-02-01"),
        ] {
            assert_eq!(step.begin(moment), at(begin), "{step:?}");
            assert_eq!(step.begin(at(begin)), at(begin), "{step:?}");
        }
    }

    proptest! {
        #[test]
        fn any_moment_has_a_beginning_before_it(at_ms: u64) {
            for step in [Step::Minute, Step::Hour, Step::Day, Step::Month] {
                prop_assert!(step.begin(at_ms) <= at_ms);
            }
        }
    }
}
