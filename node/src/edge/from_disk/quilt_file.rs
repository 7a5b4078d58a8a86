//! Responses with a quilt file from the disk tier. Like a blob, a file streams if it is large or requested in part.

use http::header::RANGE;
use wcdn_types::{ContentId, QuiltPatchId};

use super::{LARGE_BLOB, SMALL_BLOB, requested_range};
use crate::{
    content::ServedFrom,
    edge::{
        context::Edge,
        request::Request,
        respond::{Found, Held},
        response::{About, CacheResult, Facts},
    },
    quilt,
};

/// Finds a file whose requested bytes are on disk. Files that are extracted from a quilt in memory are not found here.
pub(in crate::edge) async fn find(
    edge: &Edge,
    request: &Request,
    id: QuiltPatchId,
) -> Option<Found> {
    let (disk, content) = (edge.cache.disk()?, ContentId::Patch(id));
    let file = edge.quilts.open_stored(id, edge.patience).await?;
    let (length, result) = (file.length, CacheResult::Hit(file.level));
    let range = requested_range(request, length, !file.fits_in_memory());
    let is_partial = request.is_head || request.headers.contains_key(RANGE);
    // HEAD requests and unsatisfiable ranges need no bytes.
    let needed = range.clone().filter(|_| !request.is_head);
    if file.fits_in_memory()
        && (length <= if is_partial { SMALL_BLOB } else { LARGE_BLOB }
            || range.is_none()
            || needed
                .as_ref()
                .is_some_and(|it| disk.should_promote(quilt::key(id), it.end - it.start, length)))
        && let Some(entry) = file.load(edge.patience).await
    {
        return Some(Found::entry(content, entry, result, ServedFrom::Disk));
    }
    if !needed.is_none_or(|range| file.contains(range)) {
        return None;
    }
    let facts =
        Facts::of_id(About::Described(Box::new(file.metadata.clone())), result, ServedFrom::Disk);
    Some(Found {
        content,
        facts,
        length,
        held: Held::StoredFile(Box::new(file), request.account().clone()),
    })
}
