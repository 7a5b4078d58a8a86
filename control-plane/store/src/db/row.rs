//! Decoding rows into structs by column name.

/// Declares a `struct` that is decoded from a row whose column names match its fields.
///
/// It replaces the sqlx derive, whose crate compiles both database drivers a second time.
macro_rules! from_row {
    ($visibility:vis struct $Row:ident { $($(#[$about:meta])* $column:ident: $Type:ty,)* }) => {
        $visibility struct $Row { $($(#[$about])* $column: $Type,)* }

        impl sqlx::FromRow<'_, sqlx::any::AnyRow> for $Row {
            fn from_row(row: &sqlx::any::AnyRow) -> Result<Self, sqlx::Error> {
                Ok(Self { $($column: sqlx::Row::try_get(row, stringify!($column))?,)* })
            }
        }
    };
}

pub(crate) use from_row;
