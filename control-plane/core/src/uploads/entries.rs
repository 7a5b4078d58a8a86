//! Streams of the plaintext in spool entries.

use std::io;

use bytes::Bytes;
use futures_util::{
    StreamExt as _, TryStreamExt as _,
    stream::{self, BoxStream},
};
use wcdn_crypto::{
    content::{ContentKey, Decryptor},
    sealing::Sealer,
};

use super::{
    UploadPipeline,
    spool::{Spool, SpoolError, sealed::EntryReader},
};
use crate::refusal::Refusal;

/// Retrying cannot help, so this is reported as a client error.
const UNREADABLE: &str =
    "is damaged, or was encrypted with a master key that has been removed; start the upload again";

impl UploadPipeline {
    /// Returns the keys of an entry, if it is sealed.
    pub(super) fn sealer_of(&self, name: &str) -> Result<Option<Sealer>, Refusal> {
        Spool::is_sealed(name).then(|| self.0.master_key.spool_sealer(name)).transpose()
    }

    /// Streams entries in order. Each is given as its name and its plaintext length.
    pub(super) fn read_entries(
        &self,
        entries: Vec<(String, u64)>,
    ) -> BoxStream<'_, Result<Bytes, Refusal>> {
        let read = move |(name, length): (String, u64)| {
            let sealer = self.sealer_of(&name)?;
            let reader = EntryReader::new(self.0.spool.clone(), name, sealer);
            Ok::<_, Refusal>(stream::try_unfold(
                (reader, length),
                move |(mut reader, remaining)| async move {
                    if remaining == 0 {
                        return Ok::<_, Refusal>(None);
                    }
                    let mut bytes = reader
                        .read()
                        .await?
                        .ok_or_else(|| Refusal::invalid("upload", UNREADABLE))?;
                    bytes.truncate(usize::try_from(remaining).unwrap_or(usize::MAX));
                    let remaining = remaining - bytes.len() as u64;
                    Ok(Some((bytes, (reader, remaining))))
                },
            ))
        };
        stream::iter(entries).map(read).try_flatten().boxed()
    }

    /// Streams the plaintext of an entry that holds an age file.
    pub(super) fn read_age_file<'a>(
        &'a self,
        name: &'a str,
        key: &ContentKey,
        size: u64,
    ) -> BoxStream<'a, Result<Bytes, Refusal>> {
        stream::try_unfold(
            Decryptor::new(key.payload_key(), size, 0..size),
            move |mut decryptor| async move {
                let needed = decryptor.needed();
                if needed.is_empty() {
                    return Ok(None);
                }
                let bytes = self
                    .0
                    .spool
                    .read_range(name, needed.start..needed.end.min(needed.start + (1 << 20)))
                    .await?;
                let plaintext = decryptor
                    .update(&bytes)
                    .map_err(|error| SpoolError::File(io::Error::other(error)))?;
                Ok(Some((plaintext.into(), decryptor)))
            },
        )
        .boxed()
    }
}
