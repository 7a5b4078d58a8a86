//! Discovery of the source's tables, and conversion of SQLite's loosely typed values.

use std::collections::BTreeMap;

use futures_util::TryStreamExt as _;
use sqlx::{
    AssertSqlSafe, PgConnection, Row as _, SqliteConnection, TypeInfo as _, ValueRef as _,
    sqlite::SqliteRow,
};

use super::{MigrationError, MigrationReport, copy::CopyWriter, number, verify_postgres_count};

/// The table of applied schema migrations. Each database keeps its own.
pub(super) const SCHEMA_HISTORY_TABLE: &str = "_sqlx_migrations";

/// The table whose rows are hashed into a chain, and so must not be adjusted.
const AUDIT_TABLE: &str = "audit";

const NOT_A_NUMBER_MESSAGE: &str =
    "it is not a number; correct it with sqlite3 and run migrate again";
const BREAKS_AUDIT_CHAIN_MESSAGE: &str = "PostgreSQL cannot store it, and changing it would break the audit chain; \
    export the audit log, and lower audit.retention until the entry is pruned";

/// A table that both databases have.
pub(super) struct Table {
    pub(super) name: String,
    columns: Vec<(String, ColumnType)>,
}

/// The type of a column in PostgreSQL.
#[derive(Clone, Copy, PartialEq)]
enum ColumnType {
    Integer,
    Text,
    Bytes,
}

/// The result of converting one value.
enum ConversionOutcome {
    Exact,
    Adjusted,
    Impossible,
}

/// Quotes an identifier for either database.
pub(super) fn quote_identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Lists the source's tables with the column types of the target. Virtual tables are indexes of other tables, and are skipped.
pub(super) async fn discover_tables(
    from: &mut SqliteConnection,
    to: &mut PgConnection,
) -> Result<Vec<Table>, MigrationError> {
    let types: Vec<(String, String, String)> = sqlx::query_as(
        "SELECT CAST(table_name AS TEXT), CAST(column_name AS TEXT), CAST(data_type AS TEXT) \
         FROM information_schema.columns WHERE table_schema = current_schema()",
    )
    .fetch_all(to)
    .await?;
    let types: BTreeMap<_, _> =
        types.iter().map(|(table, column, kind)| ((&**table, &**column), &**kind)).collect();
    let columns: Vec<(String, String)> = sqlx::query_as(
        "SELECT t.name, c.name FROM pragma_table_list t, pragma_table_info(t.name) c \
         WHERE t.schema = 'main' AND t.type = 'table' AND t.name NOT GLOB 'sqlite_*' \
         AND t.name <> $1 ORDER BY t.name, c.cid",
    )
    .bind(SCHEMA_HISTORY_TABLE)
    .fetch_all(from)
    .await?;
    let mut tables = BTreeMap::<_, Vec<_>>::new();
    for (table, column) in columns {
        let kind = match types.get(&(&*table, &*column)).copied() {
            Some("bigint") => ColumnType::Integer,
            Some("text") => ColumnType::Text,
            Some("bytea") => ColumnType::Bytes,
            _ => return Err(MigrationError::UnknownSchema(format!("column {table}.{column}"))),
        };
        tables.entry(table).or_default().push((column, kind));
    }
    Ok(tables.into_iter().map(|(name, columns)| Table { name, columns }).collect())
}

impl Table {
    /// Streams every row to PostgreSQL, and compares the row counts.
    pub(super) async fn copy(
        &self,
        from: &mut SqliteConnection,
        to: &mut PgConnection,
        report: &mut MigrationReport,
    ) -> Result<(), MigrationError> {
        let failed = |cause| MigrationError::Copy { table: self.name.clone(), cause };
        let table = quote_identifier(&self.name);
        let count = format!("SELECT COUNT(*) FROM {table}");
        let rows = sqlx::query_scalar(AssertSqlSafe(&*count)).fetch_one(&mut *from).await;
        let rows = number(rows.map_err(failed)?);
        if rows > 0 {
            tracing::info!(table = self.name, rows, "copying table");
        }
        let names: Vec<_> = self.columns.iter().map(|(name, _)| quote_identifier(name)).collect();
        let values = names.iter().zip(&self.columns).map(|(name, (_, kind))| match kind {
            ColumnType::Integer => name.clone(),
            ColumnType::Text | ColumnType::Bytes => format!("CAST({name} AS BLOB)"),
        });
        let select =
            format!("SELECT {}, rowid FROM {table}", values.collect::<Vec<_>>().join(", "));
        let mut source = sqlx::query(AssertSqlSafe(select)).fetch(from);
        let mut writer = CopyWriter::begin(to, &table, &names).await.map_err(failed)?;
        let mut adjusted = BTreeMap::<_, u64>::new();
        while let Some(row) = source.try_next().await.map_err(failed)? {
            writer.start_row().await.map_err(failed)?;
            for (index, (column, kind)) in self.columns.iter().enumerate() {
                let problem =
                    match write_converted_value(&row, index, *kind, &mut writer).map_err(failed)? {
                        ConversionOutcome::Exact => continue,
                        ConversionOutcome::Adjusted if self.name != AUDIT_TABLE => {
                            *adjusted.entry(column).or_default() += 1;
                            continue;
                        }
                        ConversionOutcome::Adjusted => BREAKS_AUDIT_CHAIN_MESSAGE,
                        ConversionOutcome::Impossible => NOT_A_NUMBER_MESSAGE,
                    };
                let rowid = row.try_get(names.len()).map_err(failed)?;
                let column = format!("{}.{column}", self.name);
                return Err(MigrationError::Value { column, rowid, problem });
            }
        }
        writer.finish().await.map_err(failed)?;
        verify_postgres_count(to, &count, format!("the rows of table {}", self.name), rows).await?;
        for (column, values) in adjusted {
            tracing::warn!(table = self.name, column, values, "adjusted values for PostgreSQL");
            report.adjusted += values;
        }
        report.tables += 1;
        report.rows += rows;
        Ok(())
    }
}

/// Writes one value. NUL and invalid UTF-8 in text become U+FFFD. A floating-point number, which SQLite stores when integer
/// arithmetic overflows, is truncated and clamped.
fn write_converted_value(
    row: &SqliteRow,
    index: usize,
    kind: ColumnType,
    writer: &mut CopyWriter<'_>,
) -> Result<ConversionOutcome, sqlx::Error> {
    let value = row.try_get_raw(index)?;
    if value.is_null() {
        writer.write_value(None);
        return Ok(ConversionOutcome::Exact);
    }
    if kind == ColumnType::Integer {
        let conversion = match value.type_info().name() {
            "INTEGER" => ConversionOutcome::Exact,
            "REAL" => ConversionOutcome::Adjusted,
            _ => return Ok(ConversionOutcome::Impossible),
        };
        writer.write_value(Some(&row.try_get_unchecked::<i64, _>(index)?.to_be_bytes()));
        return Ok(conversion);
    }
    let bytes: &[u8] = row.try_get_unchecked(index)?;
    if kind == ColumnType::Bytes || (!bytes.contains(&0) && str::from_utf8(bytes).is_ok()) {
        writer.write_value(Some(bytes));
        return Ok(ConversionOutcome::Exact);
    }
    writer.write_value(Some(String::from_utf8_lossy(bytes).replace('\0', "\u{fffd}").as_bytes()));
    Ok(ConversionOutcome::Adjusted)
}
