//! The types that a setting can have, with the stored form and the validation of each.

use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use sqlx::{Row as _, any::AnyRow};

use crate::{
    number, sql,
    validate::{self, InvalidField},
    vaults::access::VaultAccessPolicy,
};

/// A field of a settings struct.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Value<'a> {
    Flag(&'a mut bool),
    /// Text that only the operation can validate, because the valid values depend on other data.
    Text(&'a mut String),
    DisplayName(&'a mut String),
    Tags(&'a mut Vec<String>),
    /// Host names, each with an optional leading `*.`.
    Referrers(&'a mut Vec<String>),
    Epochs(&'a mut u32),
    /// A duration, its maximum, and that maximum in words.
    Seconds(&'a mut u32, u32, &'static str),
    Bytes(&'a mut u64),
    Access(&'a mut VaultAccessPolicy),
}

/// A value as the database and the catalog store it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum Cell {
    Number(i64),
    Text(String),
}

impl Value<'_> {
    pub(crate) fn to_cell(&self) -> Cell {
        match self {
            Self::Flag(flag) => Cell::Number(i64::from(**flag)),
            Self::Text(text) | Self::DisplayName(text) => Cell::Text((**text).clone()),
            Self::Tags(lines) | Self::Referrers(lines) => Cell::Text(lines.join("\n")),
            Self::Epochs(count) | Self::Seconds(count, ..) => Cell::Number(i64::from(**count)),
            Self::Bytes(bytes) => Cell::Number(sql(**bytes)),
            Self::Access(access) => Cell::Number(access.to_number()),
        }
    }

    /// Stores a cell in the field. A number that does not fit becomes the largest one, which validation rejects.
    ///
    /// # Panics
    /// If the cell has another type than [`Self::to_cell`] returns.
    pub(crate) fn set(&mut self, cell: Cell) {
        match (self, cell) {
            (Self::Flag(flag), Cell::Number(stored)) => **flag = stored != 0,
            (Self::Text(text) | Self::DisplayName(text), Cell::Text(stored)) => **text = stored,
            (Self::Tags(lines) | Self::Referrers(lines), Cell::Text(stored)) => {
                **lines = stored.lines().map(str::to_owned).collect();
            }
            (Self::Epochs(count) | Self::Seconds(count, ..), Cell::Number(stored)) => {
                **count = u32::try_from(stored).unwrap_or(u32::MAX);
            }
            (Self::Bytes(bytes), Cell::Number(stored)) => **bytes = number(stored),
            (Self::Access(access), Cell::Number(stored)) => {
                // An access mode from a newer version is treated as private.
                **access =
                    VaultAccessPolicy::from_number(stored).unwrap_or(VaultAccessPolicy::Private);
            }
            (value, _) => unreachable!("the column of {value:?} has another type"),
        }
    }

    pub(super) fn read(&mut self, row: &AnyRow, column: &str) -> Result<(), sqlx::Error> {
        let cell = match self.to_cell() {
            Cell::Number(_) => Cell::Number(row.try_get(column)?),
            Cell::Text(_) => Cell::Text(row.try_get(column)?),
        };
        self.set(cell);
        Ok(())
    }

    pub(super) fn to_json(&self) -> Json {
        match self {
            Self::Flag(flag) => json!(flag),
            Self::Text(text) | Self::DisplayName(text) => json!(text),
            Self::Tags(lines) | Self::Referrers(lines) => json!(lines),
            Self::Epochs(count) | Self::Seconds(count, ..) => json!(count),
            Self::Bytes(bytes) => json!(bytes),
            Self::Access(access) => json!(access.as_str()),
        }
    }

    /// Checks the value, and replaces it with its normal form.
    pub(super) fn validate(&mut self, field: &str) -> Result<(), InvalidField> {
        match self {
            Self::Flag(_) | Self::Text(_) | Self::Access(_) => {}
            Self::DisplayName(name) => **name = validate::display_name(field, name.clone())?,
            Self::Tags(tags) => **tags = validate::tags(tags.clone(), &[])?,
            Self::Referrers(hosts) => **hosts = validate::referrers(hosts)?,
            Self::Epochs(count) => **count = validate::epochs(**count)?,
            Self::Seconds(seconds, max, in_words) if **seconds > *max => {
                let problem = format!("is {seconds} seconds; the maximum is {max} ({in_words})");
                return Err(InvalidField::new(field, problem));
            }
            Self::Seconds(..) => {}
            // The database's largest number is effectively unlimited.
            Self::Bytes(bytes) => **bytes = (**bytes).min(i64::MAX.cast_unsigned()),
        }
        Ok(())
    }
}
