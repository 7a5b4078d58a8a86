//! Reads of an exact range of a spool entry.

use std::ops::Range;

use bytes::Bytes;

use super::{Spool, SpoolError, missing_bytes};

impl Spool {
    /// Reads a range into memory. It is an error if the entry is missing or too short.
    pub(crate) async fn read_range(
        &self,
        name: &str,
        mut range: Range<u64>,
    ) -> Result<Bytes, SpoolError> {
        let mut pieces = Vec::new();
        while !range.is_empty() {
            let piece = self
                .read(
                    name,
                    range.start,
                    usize::try_from(range.end - range.start).unwrap_or(usize::MAX),
                )
                .await?;
            if piece.is_empty() {
                return Err(missing_bytes());
            }
            range.start += piece.len() as u64;
            pieces.push(piece);
        }
        Ok(match &pieces[..] {
            [piece] => piece.clone(),
            _ => pieces.concat().into(),
        })
    }
}
