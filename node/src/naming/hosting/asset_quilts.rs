//! The quilts that hold a site's assets, which the first request for a page prefetches.

use std::{cmp::Reverse, collections::HashMap, time::Duration};

use parking_lot::Mutex;
use tokio::time::Instant;
use wcdn_site::media_type::is_subresource;
use wcdn_types::{BlobId, ContentId, Position};

/// The quilts with the most important assets of one manifest.
#[derive(Debug)]
pub(crate) struct AssetQuilts {
    quilts: Box<[BlobId]>,
    /// Time and log position of the last prefetch.
    prefetched: Mutex<Option<(Instant, Position)>>,
}

/// Maximum quilts per manifest.
const MAX_QUILTS: usize = 16;

/// Extensions of files that delay a page's rendering, and their weight relative to other assets.
const CRITICAL_EXTENSIONS: [&str; 6] = ["css", "js", "mjs", "wasm", "woff2", "woff"];
const CRITICAL_WEIGHT: u32 = 8;

/// Minimum time between prefetches, so that a cache that is too small for the quilts does not fetch them for every page.
const MIN_INTERVAL: Duration = Duration::from_secs(60);

impl AssetQuilts {
    /// Ranks the quilts of these files, given as paths and content IDs.
    pub(super) fn rank<'a>(files: impl Iterator<Item = (&'a str, &'a [u8])>) -> Self {
        let mut weights: HashMap<BlobId, u32> = HashMap::new();
        for (path, content) in files.filter(|(path, _)| is_subresource(path)) {
            if let Ok(ContentId::Patch(patch)) = ContentId::try_from(content) {
                let extension = path.rsplit('.').next().unwrap_or_default();
                let is_critical = CRITICAL_EXTENSIONS.contains(&extension);
                *weights.entry(patch.quilt()).or_default() +=
                    if is_critical { CRITICAL_WEIGHT } else { 1 };
            }
        }
        let mut ranked: Vec<_> = weights.into_iter().collect();
        ranked.sort_by_key(|(id, weight)| (Reverse(*weight), *id.as_bytes()));
        let quilts = ranked.into_iter().take(MAX_QUILTS).map(|(id, _)| id).collect();
        Self { quilts, prefetched: Mutex::default() }
    }

    /// Returns the quilts to prefetch now. There are none soon after a prefetch, unless `was_purged` returns true for a
    /// quilt and the log position of that prefetch.
    pub(crate) fn take_due(
        &self,
        position: Position,
        was_purged: impl Fn(&BlobId, Position) -> bool,
    ) -> &[BlobId] {
        let mut prefetched = self.prefetched.lock();
        let is_recent = prefetched.is_some_and(|(time, position)| {
            time.elapsed() < MIN_INTERVAL && !self.quilts.iter().any(|id| was_purged(id, position))
        });
        if is_recent {
            return &[];
        }
        *prefetched = Some((Instant::now(), position));
        &self.quilts
    }
}

#[cfg(test)]
mod tests {
    use wcdn_types::QuiltPatchId;

    use super::*;

    fn id(n: u8) -> BlobId {
        BlobId::from_bytes([n; 32])
    }

    fn rank(files: &[(&str, u8)]) -> AssetQuilts {
        let patch = |n| ContentId::Patch(QuiltPatchId::new(id(n), 1, 2).unwrap()).to_vec();
        let files: Vec<_> = files.iter().map(|(path, n)| (*path, patch(*n))).collect();
        AssetQuilts::rank(files.iter().map(|(path, content)| (*path, &content[..])))
    }

    #[tokio::test(start_paused = true)]
    async fn scripts_and_styles_come_first_and_pages_do_not_count() {
        let quilts = rank(&[("a.png", 1), ("b.png", 1), ("app.js", 2), ("index.html", 3)]);
        assert_eq!(quilts.take_due(Position::ORIGIN, |_, _| false), [id(2), id(1)]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_prefetch_is_repeated_only_after_a_minute_or_a_purge() {
        let quilts = rank(&[("app.js", 1)]);
        let due = |is_purged| quilts.take_due(Position::ORIGIN, |_, _| is_purged).len();
        assert_eq!([due(false), due(false), due(true)], [1, 0, 1]);
        tokio::time::advance(MIN_INTERVAL).await;
        assert_eq!(due(false), 1);
    }
}
