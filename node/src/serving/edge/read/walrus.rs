//! Content that is stored on Walrus.

use wcdn_types::ContentId;

use super::{
    blob, quilt_file, replicas,
    source::{Content, ReadRequest},
};
use crate::edge::error::ServeError;

/// Opens a blob or a file in a quilt. If aggregators fail, a blob is read from its copy on IPFS.
pub(super) async fn open(read: &ReadRequest<'_>, id: ContentId) -> Result<Content, ServeError> {
    match id {
        ContentId::Blob(id) => match blob::open(read, &read.edge.fills, id).await {
            Ok(content) => Ok(content),
            Err(error) => Box::pin(replicas::blob_from_ipfs(read, id, error)).await,
        },
        ContentId::Patch(id) => Box::pin(quilt_file::open(read, id)).await,
    }
}
