//! The column types of catalog rows, and the statements that read and write whole rows.

use data_encoding::BASE64URL_NOPAD;
use serde::{Deserialize, Serialize};
use sqlx::{Any, Encode, Row as _, Type, any::AnyRow};

use crate::{
    ROWS, StoreError, Tx,
    db::statement::{Row, Statement},
};

/// Rows per `INSERT`. The widest row has about 35 values, and SQLite accepts 32,766.
const INSERT_ROWS: usize = 500;

/// Bytes, written as unpadded base64url, like Walrus IDs.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Binary(pub Vec<u8>);

/// Text that the database stores as bytes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Utf8(pub String);

impl TryFrom<String> for Binary {
    type Error = data_encoding::DecodeError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        BASE64URL_NOPAD.decode(text.as_bytes()).map(Self)
    }
}

impl From<Binary> for String {
    fn from(bytes: Binary) -> Self {
        BASE64URL_NOPAD.encode(&bytes.0)
    }
}

/// A field that corresponds to one column.
pub(crate) trait Column: Sized {
    type Stored;

    fn from_stored(stored: Self::Stored) -> Self;
    fn to_stored(&self) -> Self::Stored;

    fn read(row: &AnyRow, name: &str) -> Result<Self, sqlx::Error>
    where
        Self::Stored: for<'r> sqlx::Decode<'r, Any> + Type<Any>,
    {
        row.try_get(name).map(Self::from_stored)
    }
}

impl Column for i64 {
    type Stored = Self;

    fn from_stored(stored: Self) -> Self {
        stored
    }

    fn to_stored(&self) -> Self {
        *self
    }
}

impl Column for String {
    type Stored = Self;

    fn from_stored(stored: Self) -> Self {
        stored
    }

    fn to_stored(&self) -> Self {
        self.clone()
    }
}

impl Column for Binary {
    type Stored = Vec<u8>;

    fn from_stored(stored: Vec<u8>) -> Self {
        Self(stored)
    }

    fn to_stored(&self) -> Vec<u8> {
        self.0.clone()
    }
}

impl Column for Utf8 {
    type Stored = Vec<u8>;

    fn from_stored(stored: Vec<u8>) -> Self {
        Self(String::from_utf8_lossy(&stored).into_owned())
    }

    fn to_stored(&self) -> Vec<u8> {
        self.0.clone().into_bytes()
    }
}

impl<T: Column> Column for Option<T> {
    type Stored = Option<T::Stored>;

    fn from_stored(stored: Self::Stored) -> Self {
        stored.map(T::from_stored)
    }

    fn to_stored(&self) -> Self::Stored {
        self.as_ref().map(T::to_stored)
    }
}

/// A struct with every column of a table.
pub(crate) trait TableRow: for<'r> sqlx::FromRow<'r, AnyRow> + Send + Sync + Unpin {
    const TABLE: &'static str;
    /// The column names, separated by commas.
    const COLUMNS: &'static str;

    fn bind(&self, row: &mut Row<'_>);
}

/// Reads the rows whose `column` has one of these values.
pub(crate) async fn select<T: TableRow, K>(
    tx: &mut Tx,
    column: &'static str,
    keys: &[K],
) -> Result<Vec<T>, StoreError>
where
    K: Clone + for<'t> Encode<'t, Any> + Type<Any>,
{
    let mut rows = Vec::new();
    for keys in keys.chunks(ROWS) {
        let mut select = Statement::new(tx, "SELECT ");
        select.push(T::COLUMNS).push(" FROM ").push(T::TABLE);
        select.push(" WHERE ").push(column).push(" IN ").list(keys.to_vec());
        rows.extend(select.build_as::<T>().fetch_all(&mut **tx).await?);
    }
    Ok(rows)
}

/// Replaces the rows whose `column` has one of these values.
pub(crate) async fn replace<T: TableRow, K>(
    tx: &mut Tx,
    column: &'static str,
    keys: &[K],
    rows: &[T],
) -> Result<(), StoreError>
where
    K: Clone + for<'t> Encode<'t, Any> + Type<Any>,
{
    for keys in keys.chunks(ROWS) {
        let mut delete = Statement::new(tx, "DELETE FROM ");
        delete.push(T::TABLE).push(" WHERE ").push(column).push(" IN ").list(keys.to_vec());
        delete.build().execute(&mut **tx).await?;
    }
    insert(tx, rows).await
}

pub(crate) async fn insert<T: TableRow>(tx: &mut Tx, rows: &[T]) -> Result<(), StoreError> {
    for rows in rows.chunks(INSERT_ROWS) {
        let mut insert = Statement::new(tx, "INSERT INTO ");
        insert.push(T::TABLE).push(" (").push(T::COLUMNS).push(") VALUES ");
        insert.rows(rows, |values, row| row.bind(values));
        insert.build().execute(&mut **tx).await?;
    }
    Ok(())
}

pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
