//! Partial quilt reads, which fetch only the columns of the index and of one file.
//!
//! An aggregator returns a file's content, and the index gives the remaining bytes of its columns, so the columns can
//! be rebuilt and verified against their hashes. A quilt's writer may have used a different layout, however. If the
//! columns do not match, they are fetched from storage nodes or the whole quilt is fetched, and an origin is penalized
//! only if its bytes differ from those.

use std::{sync::Arc, time::Duration, time::SystemTime};

use bytes::{Bytes, BytesMut};
use wcdn_types::{BlobId, QuiltPatchId};
use wcdn_walrus::quilt::{Patch, QuiltError, QuiltIndex, QuiltPatch, Shape};

use super::{
    File, LargeFile, Load, QuiltServeError, Quilts, Sourced, file_entry, from_disk, key,
    part_source::OriginFailover,
};
use crate::{
    cache::{Lookup, fill::error::FillError, length},
    clients::Account,
    content::{ServedFrom, etag},
    entry::{
        self, Level,
        quilt_index::{CachedQuiltIndex, IndexWithoutReservation, QuiltLayout},
    },
    fetch::trace::Trace,
    origin::{
        Origin,
        attempt::{AttemptError, Download, in_time},
    },
};

/// Timeout for a quilt's hashes, which determine how it is fetched. They usually take one round trip.
const SLIVER_HASHES_TIMEOUT: Duration = Duration::from_secs(1);

/// A quilt file fetched from an origin.
enum FetchedFile {
    /// The file is verified, unless verification is off.
    File(Patch, Level),
    /// The columns do not match, so the whole quilt must decide. Holds the origin and the digest of its response.
    Mismatched(Arc<Origin>, blake3::Hash),
}

impl Quilts {
    /// Returns the layout needed to fetch columns, or `None` if the quilt should be fetched whole.
    pub(super) async fn column_layout(
        &self,
        id: BlobId,
        account: &Account,
        timeout: Duration,
    ) -> Result<Option<QuiltLayout>, QuiltServeError> {
        let (cache, fills) = (&self.context.cache, &self.context.fills);
        let token = cache.log().positions.known();
        // Refunded unless an origin is contacted.
        let charge = fills.charge(account)?;
        let pending_hashes =
            if fills.checks() { self.context.storage_nodes.request_hashes(id) } else { None };
        let mut hashes = match &pending_hashes {
            Some(pending_hashes) => pending_hashes.wait_until_overdue(SLIVER_HASHES_TIMEOUT).await,
            None => None,
        };
        drop(charge);
        let length = match hashes.as_ref().map(|hashes| hashes.length()) {
            Some(length) => Ok(length),
            None if fills.region_holds(&id).await => return Ok(None),
            // Late hashes still count, because the aggregators may never respond.
            None => tokio::select! {
                biased;
                Some(late) = async { pending_hashes.as_ref()?.within(timeout).await } => {
                    Ok(hashes.insert(late).length())
                }
                fetched = length::fetch(fills, id, account, timeout) => fetched.map(|it| it.0),
            },
        };
        let length = match length {
            Ok(length) => length,
            Err(error) => match *error {
                FillError::Shed(_)
                | FillError::Throttled { .. }
                | FillError::Verifying
                | FillError::Unverifiable { .. } => return Err(error.into()),
                // Fetching the whole quilt gives a better error, or finds it on a peer.
                _ => return Ok(None),
            },
        };
        if length <= self.small() {
            length::store(cache, id, length, token);
            return Ok(None);
        }
        // Verifying the whole quilt costs the same download as computing its hashes, and caches all of its files.
        if hashes.is_none() && fills.checks() && length <= fills.whole() {
            return Ok(None);
        }
        match Shape::of(self.context.encoding, length) {
            Ok(shape) => Ok(Some(QuiltLayout { id, length, shape, hashes })),
            // No source could serve a file from this blob.
            Err(error) if hashes.is_some() || length > fills.whole() => {
                Err(QuiltServeError::NotAQuilt(error))
            }
            Err(_) => Ok(None),
        }
    }

    /// Returns the layout with the hashes that a read from origins needs. Slices in the region's caches need none.
    pub(super) async fn with_hashes(
        &self,
        layout: QuiltLayout,
        account: &Account,
    ) -> Result<QuiltLayout, FillError> {
        let fills = self.fills();
        if layout.hashes.is_some() || !fills.checks() {
            return Ok(layout);
        }
        let _charge = fills.charge(account)?;
        let hashes = Box::pin(fills.required_hashes(layout.id, account)).await?;
        Ok(QuiltLayout { hashes: Some(hashes), ..layout })
    }

    /// Fetches a quilt's index from an aggregator, verifies it against its columns, and caches it.
    pub(super) async fn load_index(
        &self,
        layout: QuiltLayout,
        account: &Account,
        trace: &Trace,
    ) -> Result<Arc<CachedQuiltIndex>, QuiltServeError> {
        let (cache, fills, id) = (&self.context.cache, &self.context.fills, layout.id);
        let charge = fills.charge(account)?;
        charge.spend();
        let token = cache.log().positions.known();
        let is_verified = layout.hashes.is_some();
        // An index from the disk or a peer only lacks the layout.
        let held = self.kept(&id).filter(|_| is_verified);
        let index = match held {
            Some(held) => held.index.clone(),
            None => {
                let mut source = OriginFailover::new(fills.pool(), cache, &layout);
                let fetched = self.fetch_index(&layout, &mut source).await;
                trace.add_detail(&source.describe());
                fetched?
            }
        };
        let unreserved = IndexWithoutReservation::new(index, id);
        let hashes = layout.hashes.as_ref().map_or(0, |hashes| hashes.encoding().n_shards());
        let reservation = cache.reserve(unreserved.weight() + 64 * u64::from(hashes));
        let reservation = reservation.ok_or(QuiltServeError::NoRoom)?;
        let indexed = Arc::new(unreserved.with_reservation(token, Some(layout), reservation));
        cache.indexes().insert(id, Arc::clone(&indexed));
        if is_verified {
            self.store_index(id, &indexed);
        }
        Ok(indexed)
    }

    /// Fetches an index, and verifies it unless verification is off.
    async fn fetch_index(
        &self,
        layout: &QuiltLayout,
        source: &mut OriginFailover,
    ) -> Result<QuiltIndex, FillError> {
        let encoding = self.context.encoding;
        let id = layout.id;
        let timeouts = &source.timeouts();
        let mut suspects: Option<(QuiltIndex, Arc<Origin>)> = None;
        let failure = loop {
            let response = source.next_response(|permit| async move {
                let origin = Arc::clone(permit.origin());
                let listing = permit.aggregator().files(encoding, &id);
                let index = in_time(&permit, timeouts, listing).await?;
                Ok((index, origin))
            });
            let (index, origin) = match response.await {
                Ok(response) => response,
                Err(error) => break error,
            };
            let Some(hashes) = &layout.hashes else {
                source.record_success(&origin);
                return Ok(index);
            };
            let (count, bytes) = index.to_columns();
            let is_valid = self.context.verify_columns(hashes, 0..count, vec![bytes.into()]).await;
            self.context.record_column_verification(is_valid);
            if is_valid {
                source.record_success(&origin);
                suspects.iter().filter(|(other, _)| *other != index).for_each(|it| it.1.lied(&id));
                return Ok(index);
            }
            source.skip_origin(&origin);
            suspects.get_or_insert((index, origin));
            // The authoritative index is only one storage node request away.
            if let Some(authoritative) = self.context.index_from_storage_nodes(layout).await {
                suspects
                    .iter()
                    .filter(|(other, _)| *other != authoritative)
                    .for_each(|it| it.1.lied(&id));
                return Ok(authoritative);
            }
        };
        let is_final = matches!(failure, FillError::NotFound | FillError::Blocked);
        if !is_final
            && let Some(authoritative) = self.context.index_from_storage_nodes(layout).await
        {
            return Ok(authoritative);
        }
        Err(failure)
    }

    /// Fetches one file by its columns. If the index is not cached, both are requested at the same time.
    pub(super) async fn fetch_file_by_columns(
        &self,
        layout: &QuiltLayout,
        id: QuiltPatchId,
        account: &Account,
        timeout: Duration,
        trace: &Trace,
    ) -> Sourced<File> {
        let (cache, fills) = (&self.context.cache, &self.context.fills);
        let find_patch = || async {
            let Some(indexed) = self.index(layout, account, timeout, trace).await? else {
                return Ok(None);
            };
            let mut patches = indexed.index.patches().iter();
            let patch = patches.find(|patch| file_entry::matches_patch_id(patch, &id)).cloned();
            patch
                .map(Some)
                .ok_or(QuiltServeError::NotAQuilt(QuiltError::Malformed { what: "file" }))
        };
        let max_bytes = u64::from(id.end() - id.start()) * layout.shape.column_len() as u64;
        // Reject columns without a file before any memory is reserved for them, if that is possible.
        if max_bytes > self.small() || self.kept(&layout.id).is_some() {
            let Some(patch) = find_patch().await? else {
                return self.file_from_whole(id, account, timeout).await;
            };
            if max_bytes > fills.whole() {
                let file = LargeFile::open(&self.context, layout, &patch, account).await?;
                return Ok((File::Large(Box::new(file)), ServedFrom::Walrus));
            }
        }
        let permit = self.single_flight.acquire(Load::File(id), timeout).await;
        let _permit = permit.ok_or(QuiltServeError::NoRoom)?;
        if let Lookup::Hit(entry) = cache.lookup(&key(id)) {
            return Ok((File::Entry(entry), ServedFrom::Walrus));
        }
        let charge = fills.charge(account)?;
        charge.spend();
        let token = cache.log().positions.known();
        let reservation =
            cache.reserve_by_size(entry::cost(max_bytes)).ok_or(QuiltServeError::NoRoom)?;
        let fits = layout.length <= fills.whole();
        let mut source = OriginFailover::new(fills.pool(), cache, layout);
        let download = async { Ok(self.download_file(&mut source, &id, max_bytes).await) };
        let (patch, response) = tokio::try_join!(Box::pin(find_patch()), download)?;
        let Some(patch) = patch else {
            drop((response, reservation, charge));
            return self.file_from_whole(id, account, timeout).await;
        };
        let fetched =
            self.verify_or_refetch(layout, &patch, max_bytes, &mut source, response).await;
        trace.add_detail(&source.describe());
        let (patch, level) = match fetched {
            Ok(FetchedFile::File(patch, level)) => (patch, level),
            Ok(FetchedFile::Mismatched(origin, digest)) => {
                drop((reservation, charge));
                let (file, source) = self.file_from_whole(id, account, timeout).await?;
                if let File::Entry(authoritative) = &file
                    && authoritative.record().level.is_verified()
                    && authoritative.record().digest != digest
                {
                    origin.lied(&id.quilt());
                }
                return Ok((file, source));
            }
            // A peer or Redis may have the whole quilt.
            Err(_) if fits => {
                drop((reservation, charge));
                return self.file_from_whole(id, account, timeout).await;
            }
            Err(error) => return Err(error.into()),
        };
        let etag = etag::etag(&id);
        let origin = file_entry::Provenance { level, token, inserted: SystemTime::now() };
        let entry = Arc::new(file_entry::build_file_entry(patch, origin, etag, reservation));
        cache.admit(key(id), Arc::clone(&entry));
        cache.disk().inspect(|disk| disk.store(from_disk::object(id), 0, &entry));
        Ok((File::Entry(entry), ServedFrom::Walrus))
    }

    /// Verifies the first response for a file, and tries other sources until one is valid.
    async fn verify_or_refetch(
        &self,
        layout: &QuiltLayout,
        patch: &QuiltPatch,
        max_bytes: u64,
        source: &mut OriginFailover,
        mut response: Result<(Bytes, Arc<Origin>), FillError>,
    ) -> Result<FetchedFile, FillError> {
        let (context, quilt) = (&self.context, layout.id);
        let columns = patch.start..patch.end;
        let mut suspects: Vec<(Arc<Origin>, blake3::Hash)> = Vec::new();
        let failure = loop {
            let (data, origin) = match response {
                Ok(response) => response,
                Err(error) => break error,
            };
            let QuiltPatch { identifier, tags, .. } = patch.clone();
            let file = Patch { identifier, tags, data: data.clone() };
            let Some(hashes) = &layout.hashes else {
                source.record_success(&origin);
                return Ok(FetchedFile::File(file, Level::Origin));
            };
            let head = patch.head(data.len() as u64).unwrap_or_default().into();
            let is_valid = context.verify_columns(hashes, columns.clone(), vec![head, data]).await;
            context.record_column_verification(is_valid);
            let digest = blake3::hash(&file.data);
            if is_valid {
                source.record_success(&origin);
                suspects.iter().filter(|it| it.1 != digest).for_each(|it| it.0.lied(&quilt));
                return Ok(FetchedFile::File(file, Level::Full));
            }
            if let Some(authoritative) =
                context.file_from_storage_nodes(layout, columns.clone()).await
            {
                if authoritative.data == file.data {
                    source.record_success(&origin);
                } else {
                    origin.lied(&quilt);
                }
                return Ok(FetchedFile::File(authoritative, Level::Full));
            }
            if layout.length <= context.fills.whole() {
                return Ok(FetchedFile::Mismatched(origin, digest));
            }
            source.skip_origin(&origin);
            suspects.push((origin, digest));
            response = self.download_file(source, &patch.id(quilt), max_bytes).await;
        };
        let is_final = matches!(failure, FillError::NotFound | FillError::Blocked);
        match context.file_from_storage_nodes(layout, columns).await {
            Some(authoritative) if !is_final => Ok(FetchedFile::File(authoritative, Level::Full)),
            _ => Err(failure),
        }
    }

    /// Downloads a file's whole content from the next origin that serves it.
    async fn download_file(
        &self,
        source: &mut OriginFailover,
        id: &QuiltPatchId,
        max_bytes: u64,
    ) -> Result<(Bytes, Arc<Origin>), FillError> {
        let pool = self.context.fills.pool();
        let timeouts = &source.timeouts();
        loop {
            let opened =
                source.next_response(|permit| Download::open_file(permit, id, max_bytes, timeouts));
            let mut download = opened.await?;
            let origin = Arc::clone(download.origin());
            match read_download(&mut download).await {
                Ok(data) => {
                    pool.metrics().bytes.inc_by(data.len() as u64);
                    return Ok((data, origin));
                }
                Err(error) => source.record_failure(&origin, &error),
            }
        }
    }
}

async fn read_download(download: &mut Download) -> Result<Bytes, AttemptError> {
    let length = usize::try_from(download.total()).unwrap_or_default();
    let mut data = BytesMut::with_capacity(length);
    while let Some(piece) = download.next().await? {
        data.extend_from_slice(&piece);
    }
    Ok(data.freeze())
}
