//! The declaration of one vault or site setting, and everything that follows from it.
//!
//! A settings struct lists its fields once, in [`Settings::declare`]. Its SQL, validation, audit entries and exports are derived from
//! that list.

mod value;

use serde_json::{Map, Value as Json};
use sqlx::any::AnyRow;

pub(crate) use self::value::{Cell, Value};
use crate::{db::statement::Statement, validate::InvalidField};

/// What is known about a setting, apart from its value.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Declaration {
    /// The database column. A validation error uses it as the name of the gRPC field.
    pub(crate) column: &'static str,
    /// The name in REST and in audit entries.
    pub(crate) json_name: &'static str,
    pub(crate) set_by: SetBy,
    pub(crate) carried_by: &'static [Carrier],
}

/// Who may change a setting after creation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SetBy {
    /// Any API key that may update the vault or site.
    Writer,
    /// Only an API key that has access to all vaults.
    Operator,
    /// Nobody: the value is fixed at creation.
    Creator,
}

/// A copy of a setting outside the database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Carrier {
    /// Edges use the setting, so a change sends them an event.
    Edges,
    /// An exported vault has the setting, and a vault that an import creates takes it.
    Exports,
    /// The backup catalog has the setting, so a recovery restores changes after the last snapshot.
    Catalog,
}

/// A declaration, and the field that holds its value.
pub(crate) struct Setting<'a> {
    pub(crate) declaration: Declaration,
    pub(crate) value: Value<'a>,
}

/// Builds one row of a [`Settings::declare`] table.
pub(crate) fn setting<'a>(
    column: &'static str,
    json_name: &'static str,
    value: Value<'a>,
    set_by: SetBy,
    carried_by: &'static [Carrier],
) -> Setting<'a> {
    Setting { declaration: Declaration { column, json_name, set_by, carried_by }, value }
}

impl Declaration {
    pub(crate) fn is_carried_by(&self, carrier: Carrier) -> bool {
        self.carried_by.contains(&carrier)
    }
}

/// A struct whose fields are settings. `Default` supplies their defaults.
pub(crate) trait Settings: Clone + Default {
    /// Lists every field. Destructure `self` without `..`, so that a new field does not compile until it is declared.
    fn declare(&mut self) -> Vec<Setting<'_>>;

    fn declarations() -> Vec<Declaration> {
        Self::default().declare().iter().map(|setting| setting.declaration).collect()
    }

    /// Returns the columns for a `SELECT`, in which the table has this alias.
    fn column_list(alias: &str) -> String {
        let columns = Self::declarations().into_iter().map(|it| format!("{alias}.{}", it.column));
        Vec::from_iter(columns).join(", ")
    }

    /// Reads a row that has all declared columns.
    fn read(row: &AnyRow) -> Result<Self, sqlx::Error> {
        let mut settings = Self::default();
        for Setting { declaration, mut value } in settings.declare() {
            value.read(row, declaration.column)?;
        }
        Ok(settings)
    }

    /// Returns each setting as the database stores it.
    fn cells(&self) -> Vec<(Declaration, Cell)> {
        let mut settings = self.clone();
        settings.declare().iter().map(|it| (it.declaration, it.value.to_cell())).collect()
    }

    /// Returns the settings that differ from `before`, with their new values.
    fn changes_since(&self, before: &Self) -> Vec<(Declaration, Cell)> {
        let pairs = self.cells().into_iter().zip(before.cells());
        pairs.filter(|(new, old)| new.1 != old.1).map(|(new, _)| new).collect()
    }

    /// Adds the settings that differ from `before` to a `SET` clause that already has an assignment.
    fn push_changes(&self, before: &Self, update: &mut Statement) {
        for (declaration, cell) in self.changes_since(before) {
            match cell {
                Cell::Number(number) => update.set(declaration.column, number),
                Cell::Text(text) => update.set(declaration.column, text),
            };
        }
    }

    /// Validates and normalizes the settings that differ from `before`. The others may predate today's rules.
    fn validate_changes(&mut self, before: &Self) -> Result<(), InvalidField> {
        let mut before = before.clone();
        for (mut new, old) in self.declare().into_iter().zip(before.declare()) {
            if new.value != old.value {
                new.value.validate(new.declaration.column)?;
            }
        }
        Ok(())
    }

    /// Returns the settings by their JSON names.
    fn to_json(&self) -> Map<String, Json> {
        let mut settings = self.clone();
        let entry = |it: Setting<'_>| (it.declaration.json_name.to_owned(), it.value.to_json());
        settings.declare().into_iter().map(entry).collect()
    }
}
