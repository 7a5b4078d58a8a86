//! What viewers took, by time: as nodes tell it, each record once, and what control planes did besides.
//!
//! Figures of a subject in a stretch of time are one row. What comes is added to its minute, its hour and its day at once, so that
//! nothing is summed up later, and what comes late is where it belongs. Whoever writes figures holds the row of `traffic_head`:
//! rows are read, added to and written back, and no two do that at the same time.
//!
//! What there is of 100 nodes in 10 regions, with 1,000 vaults and 1,000,000 contents a day, if nobody configures how long it is
//! kept:
//!
//! | rows | how many | kB each | together |
//! |---|---|---|---|
//! | minutes of regions and nodes, 2 days | 317,000 | 0.4 | 130 MB |
//! | their hours, 90 days | 238,000 | 0.9 | 210 MB |
//! | their days, 2 years | 80,000 | 1.1 | 90 MB |
//! | days of vaults, 2 years | 730,000 | 0.15 | 110 MB |
//! | contents of regions, by day for 2 years | 7,300 | 46 | 340 MB |
//! | contents of vaults, by day for 90 days | 90,000 | up to 2 | 100 MB |
//! | contents of young hours | 500,000 at most, then they are packed | 0.2 | 100 MB |
//!
//! So it is about 1 GB; where all is asked for by names, these take as much as contents once more: 1.5 GB. All nodes tell every ten
//! seconds. What up to 16 of them told is one transaction: some hundred rows of figures, and of contents 2,000 for each region at most,
//! and of names. Rows are written a thousand at a time: SQLite takes roughly 100,000 a second, PostgreSQL 30,000.
//!
//! - `place`: stretches of time, and whose figures are
//! - `tally`, `viewers`, `tops`: what is added up
//! - `rows`: figures written, and asked for
//! - `told`: what nodes tell
//! - `owners`: whose contents are, and where files are
//! - `vaults`: the vault that a request by name is billed to
//! - `contents`: what was asked for most, by contents and by names
//! - `news`: what control planes did
//! - `usage`: months of vaults
//! - `days`: what is told of a day, and what is forgotten

mod contents;
mod days;
mod news;
mod owners;
mod place;
mod rows;
mod tally;
mod told;
mod tops;
mod usage;
mod vaults;
mod viewers;

pub(in crate::store) use self::news::{called, paid, stored, uploaded};
pub(crate) use self::{
    days::kept_ms,
    owners::Owned,
    place::{Step, Subject},
    rows::{Asked, Line, by_time},
    tally::{Sample, Tally},
    told::{Record, Told},
    tops::Taken,
    viewers::is_sketch,
};
use super::{Store, StoreError, Tx, number};

/// Whose turn it is to write figures, and what nodes told meanwhile. All others wait here, and not on connections.
#[derive(Debug, Default)]
pub(super) struct Turns {
    turn: tokio::sync::Mutex<()>,
    waiting: parking_lot::Mutex<Vec<told::Waiting>>,
}

/// How far figures are, beyond what was told.
#[derive(Debug, Clone, Copy)]
struct Head {
    /// Batches of contents before it get nothing more.
    open_ms: u64,
    /// Those before it are packed.
    packed_ms: u64,
    /// The last day of which there is a report.
    day_ms: u64,
}

impl Store {
    /// Begins a transaction that writes figures; until it ends no control plane writes any. Whoever begins one has the turn.
    async fn write_figures(&self) -> Result<(Tx, Head), StoreError> {
        let mut tx = self.write().await?;
        let (open, packed, day): (i64, i64, i64) = sqlx::query_as(
            "INSERT INTO traffic_head (one, open_ms, packed_ms, day_ms) VALUES (1, 0, 0, 0) \
             ON CONFLICT (one) DO UPDATE SET one = excluded.one \
             RETURNING open_ms, packed_ms, day_ms",
        )
        .fetch_one(&mut *tx)
        .await?;
        let (open_ms, packed_ms, day_ms) = (number(open), number(packed), number(day));
        Ok((tx, Head { open_ms, packed_ms, day_ms }))
    }
}

#[cfg(test)]
pub(crate) mod tests;
