//! The calls that transfer manifests.

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use prost::Message as _;
use tonic::{Code, Status, codec::CompressionEncoding::Gzip};
use wcdn_types::pb::edge::v1::{
    GetManifestRequest, GetManifestResponse, ManifestChunk, SyncManifestsRequest,
    SyncManifestsResponse,
};

use super::{BulkHostingClient, MAX_RESPONSE_BYTES, to_call_error};
use crate::hosting::ManifestStream;

/// Calls `SyncManifests`, or emulates it with `GetManifest` if the control plane is too old.
pub(super) async fn sync(
    client: BulkHostingClient,
    request: SyncManifestsRequest,
) -> ManifestStream {
    let ids = request.manifests.clone();
    let mut compressing = client.clone().accept_compressed(Gzip);
    let messages = match compressing.sync_manifests(request).await {
        Ok(response) => response.into_inner().boxed(),
        Err(status) if status.code() == Code::Unimplemented => {
            stream::iter(ids).then(move |id| get_whole(client.clone(), id)).boxed()
        }
        Err(status) => stream::iter([Err(status)]).boxed(),
    };
    messages.map_err(|status| to_call_error(&status)).boxed()
}

async fn get_whole(client: BulkHostingClient, id: String) -> Result<SyncManifestsResponse, Status> {
    let mut response = SyncManifestsResponse { manifest: id.clone(), ..Default::default() };
    match read_pages(client, GetManifestRequest { manifest: id }).await {
        Ok(manifest) => {
            let data = manifest.encode_to_vec();
            response.digest = blake3::hash(&data).as_bytes().to_vec().into();
            // A chunk without data would be a reference.
            if !data.is_empty() {
                response.chunks.push(ManifestChunk { data: data.into(), known: 0 });
            }
        }
        Err(status) if status.code() == Code::NotFound => {
            response.error = to_call_error(&status).to_string();
        }
        Err(status) => return Err(status),
    }
    Ok(response)
}

async fn read_pages(
    mut client: BulkHostingClient,
    request: GetManifestRequest,
) -> Result<GetManifestResponse, Status> {
    let mut pages = client.get_manifest(request).await?.into_inner();
    let mut manifest = pages.message().await?.unwrap_or_default();
    let mut bytes = manifest.encoded_len();
    while let Some(page) = pages.message().await? {
        bytes += page.encoded_len();
        if bytes > MAX_RESPONSE_BYTES {
            return Err(Status::resource_exhausted("the manifest is too large"));
        }
        manifest.files.extend(page.files);
        if let (Some(site), Some(page)) = (&mut manifest.walrus_site, page.walrus_site) {
            site.resources.extend(page.resources);
        }
    }
    Ok(manifest)
}
