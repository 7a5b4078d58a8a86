//! Access to the calls that an edge makes beside its session.

use tonic::Request;
use wcdn_core::{refusal::Refusal, services::Services};
use wcdn_proto::lineage::LINEAGE_METADATA_KEY;

use crate::server::admit;

/// Authenticates an edge, and rejects a call that is meant for another event log. A proxy or a reconnect can deliver a
/// call to a different control plane than the session.
pub(super) fn admit_edge<T>(services: &Services, request: &Request<T>) -> Result<(), Refusal> {
    admit::edge(request)?;
    let own = services.nodes.lineage.id().as_bytes();
    match request.metadata().get(LINEAGE_METADATA_KEY) {
        Some(expected) if expected.as_bytes() != own => {
            Err(Refusal::invalid(LINEAGE_METADATA_KEY, "names the event log of another database"))
        }
        _ => Ok(()),
    }
}
