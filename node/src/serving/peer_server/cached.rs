//! Responses to requests for cached content. They are the only content that other regions can request.

use std::sync::Arc;

use http::{Response, StatusCode, request};
use wcdn_types::{ContentId, NodeId};

use super::{Answer, Held, Server, body::Body, egress::EgressLimit};
use crate::{
    entry::Part,
    event_log::{LogFreshness, guard::BlocklistGuard},
    peer::{
        cached::{self, Cached},
        regions::PING_PATH,
        wire::{Ask, Refusal},
    },
    quilt::Quilts,
};

/// The parts of a server that only requests from other regions need.
#[derive(Debug)]
pub(super) struct RegionPort {
    egress: EgressLimit,
    quilts: Option<Quilts>,
}

impl Server {
    /// Makes this the server for other regions. It responds for the whole region, and only from caches.
    pub(crate) fn for_regions(self, egress: EgressLimit, quilts: Option<Quilts>) -> Arc<Self> {
        Arc::new(Self { region_port: Some(RegionPort { egress, quilts }), ..self })
    }

    /// Responds to a request for cached content, and to every request from another region. Otherwise returns `None`.
    pub(super) async fn respond_from_cache(&self, head: &request::Parts) -> Option<Response<Body>> {
        if let Some((ask, node, max_body)) = cached::parse_request(head) {
            let response = Box::pin(self.send_cached(ask, &node, max_body)).await;
            return Some(response.unwrap_or_else(|refusal| self.refuse(&refusal)));
        }
        self.region_port.as_ref()?;
        Some(match head.uri.path() {
            PING_PATH => Response::new(Body::empty()),
            _ => self.refuse(&Refusal::Malformed),
        })
    }

    async fn send_cached(
        &self,
        mut ask: Ask,
        node: &NodeId,
        max_body: u64,
    ) -> Result<Response<Body>, Refusal> {
        let guard = BlocklistGuard::new(&self.log, ContentId::Blob(ask.key.id));
        let guard = guard.map_err(|_| Refusal::Withheld)?;
        if self.log.confirmation() == LogFreshness::Fenced {
            return Err(Refusal::Busy(None));
        }
        let place = self.accounts.enter(node).ok_or(Refusal::Busy(None))?;
        let is_quilt_part = matches!(ask.key.part, Part::Patch { .. });
        let copy = match &self.region_port {
            Some(RegionPort { egress, quilts }) => {
                let is_background = max_body == 0;
                // At the limit, the requester still needs to know whether there is a copy to wait for.
                let max_body = if egress.has_capacity() { max_body } else { 0 };
                // The peer that has the copy may lag behind this edge.
                ask.least = ask.least.max(self.log.removed.least(&ask.key.id));
                // A hung peer must time out before the requester ejects this region.
                ask.patience = ask.patience.min(self.patience) / 2;
                let copy = match quilts {
                    _ if !is_quilt_part => self.fills.find_in_region(&ask, max_body).await,
                    Some(quilts) => {
                        let copy = quilts.find_for_region(&ask, place.account(), max_body).await;
                        copy.unwrap_or(Cached::Missing)
                    }
                    None => Cached::Missing,
                };
                let is_admitted = match &copy {
                    Cached::Body(body) => egress.take(body_length(&ask, body.found.total)),
                    Cached::Held { total } if is_background => {
                        // Each slice of a large blob gets its own offer.
                        let is_sliced = ask.key.part == Part::Whole && *total > self.fills.whole();
                        egress.offer(if is_sliced { 0 } else { body_length(&ask, *total) })
                    }
                    Cached::Held { .. } => egress.has_capacity(),
                    _ => true,
                };
                if is_admitted { copy } else { Cached::Throttled }
            }
            None if is_quilt_part => return Err(Refusal::Malformed),
            None => self.fills.find_on_edge(&ask, max_body).await,
        };
        let body = match copy {
            Cached::Body(body) => body,
            other => {
                self.metrics.answered(other.outcome());
                let mut response = Response::new(Body::empty());
                *response.status_mut() = StatusCode::NO_CONTENT;
                other.write(response.headers_mut());
                return Ok(response);
            }
        };
        let found = body.found;
        let part = cached::framing(&ask).key.part.range(found.total, ask.slice);
        let range = part.start + ask.start..part.end;
        Ok(self.give(ask.key, Answer { found, range, held: Held::Stored(body), guard, place }))
    }
}

/// Returns how many bytes `ask` requests of content that is `total` bytes long.
fn body_length(ask: &Ask, total: u64) -> u64 {
    let part = cached::framing(ask).key.part.range(total, ask.slice);
    (part.end - part.start).saturating_sub(ask.start)
}
