//! Writer for the binary format of PostgreSQL's `COPY` (<https://www.postgresql.org/docs/current/sql-copy.html>).

use sqlx::{PgConnection, postgres::PgCopyIn};

/// Signature, flags and the length of the header extension.
const BINARY_COPY_HEADER: &[u8] = b"PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0";

/// Number of bytes buffered before a batch is sent.
const BATCH_BYTES: usize = 1 << 20;

/// A running `COPY … FROM STDIN`. It buffers at most one batch and one row.
pub(super) struct CopyWriter<'a> {
    stream: PgCopyIn<&'a mut PgConnection>,
    buffer: Vec<u8>,
    columns: i16,
}

impl<'a> CopyWriter<'a> {
    /// Starts copying into a table. The names must be quoted already.
    pub(super) async fn begin(
        connection: &'a mut PgConnection,
        table: &str,
        columns: &[String],
    ) -> Result<Self, sqlx::Error> {
        let statement = format!("COPY {table} ({}) FROM STDIN (FORMAT binary)", columns.join(", "));
        let columns = i16::try_from(columns.len()).expect("a table has at most 1,600 columns");
        Ok(Self {
            stream: connection.copy_in_raw(&statement).await?,
            buffer: BINARY_COPY_HEADER.into(),
            columns,
        })
    }

    /// Starts the next row. Call [`Self::write_value`] once for each column afterwards.
    pub(super) async fn start_row(&mut self) -> Result<(), sqlx::Error> {
        if self.buffer.len() >= BATCH_BYTES {
            self.stream.send(&self.buffer[..]).await?;
            self.buffer.clear();
        }
        self.buffer.extend(self.columns.to_be_bytes());
        Ok(())
    }

    /// Appends a value in its binary representation, or NULL.
    pub(super) fn write_value(&mut self, bytes: Option<&[u8]>) {
        // PostgreSQL rejects anything over 1 GB, so a saturated length fails the copy.
        let length = bytes.map_or(-1, |bytes| i32::try_from(bytes.len()).unwrap_or(i32::MAX));
        self.buffer.extend(length.to_be_bytes());
        self.buffer.extend_from_slice(bytes.unwrap_or_default());
    }

    /// Sends the last batch, and waits until the server has accepted every row.
    pub(super) async fn finish(mut self) -> Result<(), sqlx::Error> {
        self.buffer.extend((-1_i16).to_be_bytes());
        self.stream.send(self.buffer).await?;
        self.stream.finish().await.map(drop)
    }
}
