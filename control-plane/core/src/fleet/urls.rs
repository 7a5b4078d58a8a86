//! The URLs that the API offers to viewers, and the edge settings that restrict them.

use std::collections::{BTreeMap, HashMap};

use tokio::time::Instant;
use wcdn_proto::{ContentId, pb::edge::v1::ContentOnly};

use super::{Nodes, tracker::State};
use crate::log::Log;

/// A snapshot of the edges' base URLs. Creating one scans all edges, so do it once per response.
#[derive(Debug)]
pub(crate) struct BaseUrls {
    /// The URL of one edge per region.
    pub(crate) regions: BTreeMap<String, String>,
    /// The public URL, or else that of the first region.
    preferred: Option<String>,
}

/// A snapshot of the connected edges' `content.only` settings. Edges can differ, so several restrictions may apply.
#[derive(Debug, Clone, Copy)]
pub(crate) struct UrlRestrictions {
    pub(crate) names_only: bool,
    pub(crate) pinned_only: bool,
    pub(crate) own_only: bool,
}

impl BaseUrls {
    pub(crate) fn of(nodes: &Nodes) -> Self {
        let mut edges = nodes.tracker.lock().nodes(Instant::now());
        edges.retain(|edge| edge.state != State::Lost && !edge.who.edge_url.is_empty());
        let mut regions = BTreeMap::new();
        for edge in edges {
            let url = edge.who.edge_url.trim_end_matches('/').to_owned();
            regions.entry(edge.who.region.to_string()).or_insert(url);
        }
        let public = nodes.public_url.as_ref().map(ToString::to_string);
        let preferred = public.or_else(|| regions.values().next().cloned());
        Self { regions, preferred }
    }

    /// Returns the URL to share for an encoded path, if any host is known.
    pub(crate) fn preferred(&self, path: &str) -> Option<String> {
        self.preferred.as_ref().map(|base| format!("{base}{path}"))
    }

    /// Returns the URL of an encoded path in each region.
    pub(crate) fn by_region(&self, path: &str) -> HashMap<String, String> {
        self.regions
            .iter()
            .map(|(region, base)| (region.clone(), format!("{base}{path}")))
            .collect()
    }
}

impl UrlRestrictions {
    pub(crate) fn of(nodes: &Nodes) -> Self {
        Self {
            names_only: nodes.sessions.any_serves_only(ContentOnly::Names),
            pinned_only: nodes.sessions.any_serves_only(ContentOnly::Pinned),
            own_only: nodes.sessions.any_serves_only(ContentOnly::Own),
        }
    }

    /// Returns whether an edge rejects the content until it is pinned. Content that has no ID yet cannot have a pin.
    pub(crate) fn needs_pin(self, log: &Log, content: Option<ContentId>) -> bool {
        self.pinned_only && content.is_none_or(|id| !log.state().read().pins().contains(&id.blob()))
    }
}
