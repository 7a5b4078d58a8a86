//! Cache fills from IPFS gateways, block by block.
//!
//! The block reader handles failover between gateways and verifies every byte against its CID, so IPFS content streams
//! to readers as it arrives. An IPFS copy of a Walrus blob is verified like an aggregator's response.

use std::{ops::Range, sync::Arc};

use bytes::{Bytes, BytesMut};

use super::{
    body::{Assembly, Stop, Trouble},
    error::{FillError, Tried},
    receive::PartialBody,
    request::FillSource,
    task::Task,
    upstream::Upstream,
    verification::BodyVerdict,
};
use crate::{
    content::Source,
    entry::{Entry, Level, Part},
    ipfs::{IpfsBody, error::IpfsError},
};

impl Task {
    /// Returns whether CID verification alone proves that the bytes are the requested content.
    pub(super) fn is_verified_by_cid(&self) -> bool {
        matches!(self.way, FillSource::Ipfs(_))
    }

    /// Fetches a body, or the requested part of it.
    pub(super) async fn fetch_ipfs_body(
        &self,
        body: &IpfsBody,
    ) -> Result<(Arc<Entry>, Source), Stop> {
        self.charge.spend();
        let position = *self.asked.get_or_init(|| self.shared.cache.log().positions.known());
        self.adopted.get_or_init(|| position);
        if !self.is_verified_by_cid() {
            // Start fetching the verification hashes in the background.
            self.coming();
        }
        let opened = body.open().await.map_err(|error| self.map_ipfs_error(error))?;
        let rows = match self.is_verified_by_cid() {
            true => Ok(None),
            false => self.hashes_for_streaming(opened.size()).await,
        };
        let rows = rows.map_err(|failure| self.stop_reason(failure))?;
        let partial = self.begin(opened.size(), rows).await;
        let mut partial = partial.map_err(|failure| self.stop_reason(failure))?;
        partial.begin_part(Upstream::Ipfs);
        let range = match self.fill.key.part {
            // The first block already gave the length.
            Part::Probe => 0..0,
            _ => partial.base..partial.base + partial.length,
        };
        let mut reader = opened.read_range(range).map_err(|error| self.map_ipfs_error(error))?;
        while let Some(bytes) =
            reader.next_chunk().await.map_err(|error| self.map_ipfs_error(error))?
        {
            match partial.rows {
                Some(_) => {
                    let verified = self.verify_rows(&mut partial, bytes).await;
                    verified.map_err(|failure| self.stop_reason(failure))?;
                }
                None => self.append(&mut partial, &bytes),
            }
        }
        self.trace.add_detail(&reader.describe_gateways());
        self.admit_ipfs_body(partial).await
    }

    /// Converts a failure into the final outcome, since there is no other source to try.
    fn stop_reason(&self, failure: Trouble) -> Stop {
        match failure {
            Trouble::Stop(Stop::NoHashes) => {
                FillError::Unverifiable { reason: "storage nodes did not return its hashes" }.into()
            }
            Trouble::Stop(stop) => stop,
            Trouble::Large { total } if self.is_verified_by_cid() => Stop::Large { total },
            // The copy does not match the blob, or cannot be verified.
            _ => FillError::Corrupt { tried: Tried::default() }.into(),
        }
    }

    /// Builds a cache entry from the received body and admits it.
    async fn admit_ipfs_body(
        &self,
        mut partial: PartialBody,
    ) -> Result<(Arc<Entry>, Source), Stop> {
        let digest = partial.end_part();
        let PartialBody { sources, held, total, rows, .. } = partial;
        let entry = if self.is_verified_by_cid() {
            let slices = self.fill.state.borrow().slices.clone();
            Arc::new(self.build_unverified_entry(total, digest, slices, held).verified(Level::Full))
        } else {
            let is_proved = rows.is_some();
            let assembly = Assembly { sources, digest, held, total, attested: None, is_proved };
            match self.verify_body(assembly).await? {
                BodyVerdict::Accepted(entry, _) => entry,
                // There is no other source to fail over to.
                BodyVerdict::Corrupt(_) => {
                    return Err(FillError::Corrupt { tried: Tried::default() }.into());
                }
            }
        };
        self.shared.cache.admit(self.fill.key, Arc::clone(&entry));
        Ok((entry, Source::Ipfs))
    }

    /// Reads one byte range of a body.
    pub(super) async fn read_ipfs_range(
        &self,
        body: &IpfsBody,
        range: Range<u64>,
    ) -> Result<Bytes, FillError> {
        let mut slice = BytesMut::new();
        let mut reader = body.open().await?.read_range(range)?;
        while let Some(bytes) = reader.next_chunk().await? {
            slice.extend_from_slice(&bytes);
        }
        Ok(slice.freeze())
    }

    /// Converts an IPFS error into a fill error. A missing IPFS copy does not mean that the blob is missing.
    fn map_ipfs_error(&self, error: IpfsError) -> FillError {
        if self.is_verified_by_cid() { error.into() } else { FillError::Abandoned }
    }
}
