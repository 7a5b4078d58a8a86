//! Handling of a missing blob. `site-builder` deletes the blobs that an update no longer uses, so a missing blob has
//! expired only if the site has no newer version.

use std::{future::pending, sync::Arc, time::Duration};

use tokio::time::{Instant, sleep, sleep_until};
use wcdn_types::pb::edge::v1::WalrusSiteFreshness as Freshness;

use super::{
    routing::next_step,
    state::{NamedUrlRequest, ResolutionStep, find_manifest},
};
use crate::{
    edge::{
        error::ServeError,
        resolve::resolver::Resolution,
        resource::{Resource, ResourceKind},
    },
    hosting::{Manifest, WalrusFile},
    names::NameResolution,
};

/// The longest wait for a newer version. By default, a poll, the settle time and the read take about half as long.
const UPDATE_TIMEOUT: Duration = Duration::from_secs(15);

/// Interval at which a waiting request is routed again. That uses only cached state.
const REROUTE_INTERVAL: Duration = Duration::from_millis(100);

/// Waits until the request no longer resolves to `file`, whose blob is missing.
///
/// # Errors
/// 404 if the site has no newer version. 503 if that is unknown, or the newer version does not arrive in time.
pub(super) async fn wait_for_update(
    request: &NamedUrlRequest<'_>,
    file: &Arc<WalrusFile>,
) -> Result<(), ServeError> {
    let edge = request.edge;
    let deadline = (Instant::now() + UPDATE_TIMEOUT).min(request.request.began + edge.patience);
    let is_replaced = || match next_step(request) {
        Ok(ResolutionStep::Done(Resolution::Resource(Resource {
            kind: ResourceKind::WalrusSite(resolved),
            ..
        }))) => !Arc::ptr_eq(&resolved.file, file),
        _ => true,
    };
    let replaced = async {
        while !is_replaced() {
            sleep(REROUTE_INTERVAL).await;
        }
    };
    let failed = async {
        let manifest = current_manifest(request);
        let freshness = match manifest.as_deref().and_then(Manifest::walrus_site) {
            Some(manifest) => edge.hosting.check_walrus_site(manifest).await,
            None => Freshness::Unspecified,
        };
        match freshness {
            Freshness::Current => {
                file.set_expired(true);
                ServeError::blob_expired()
            }
            Freshness::Unspecified => ServeError::site_update_pending(),
            Freshness::Outdated => pending().await,
        }
    };
    let error = tokio::select! {
        biased;
        () = replaced => return Ok(()),
        error = failed => error,
        () = sleep_until(deadline) => ServeError::site_update_pending(),
    };
    if is_replaced() { Ok(()) } else { Err(error) }
}

fn current_manifest(request: &NamedUrlRequest<'_>) -> Option<Arc<Manifest>> {
    let NameResolution::Found(vault) = request.view.find_vault(&request.path.vault) else {
        return None;
    };
    find_manifest(request.edge, &request.manifests, &vault.route()?.walrus_manifest)?.ok()
}
