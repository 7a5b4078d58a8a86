//! On-demand probes of every full node, for `wcdn doctor`.

use futures_util::future::join_all;
use wcdn_probe::full_node;
use wcdn_walrus::{BaseUrl, sites::SuiError};

use super::{FullNodePool, FullNodeStatus, Health};

/// The results of probing one full node.
#[derive(Debug)]
pub(crate) struct FullNodeReport {
    pub(crate) url: BaseUrl,
    pub(crate) health: Health,
    /// Whether this is the network's public node.
    pub(crate) is_public: bool,
    pub(crate) requests_per_second: u32,
    /// The error of a `ListDynamicFields` call, if any.
    pub(crate) list_fields_error: Option<SuiError>,
    /// The error of a `LookupName` call, if any.
    pub(crate) lookup_name_error: Option<SuiError>,
}

impl FullNodePool {
    /// Checks every node now, within the rate limit. Takes at most 20 seconds.
    pub(crate) async fn inspect(&self) -> Vec<FullNodeReport> {
        join_all((0..self.0.nodes.len()).map(|index| self.check_health(index))).await;
        let statuses = self.statuses().into_iter().enumerate();
        join_all(statuses.map(|(index, status)| self.inspect_node(index, status))).await
    }

    async fn inspect_node(&self, index: usize, status: FullNodeStatus) -> FullNodeReport {
        let (node, FullNodeStatus { url, health }) = (&self.0.nodes[index], status);
        let mut report = FullNodeReport {
            is_public: self.0.network.is_some_and(|it| it.full_node().host() == url.host()),
            requests_per_second: node.config.requests_per_second,
            url,
            health,
            list_fields_error: None,
            lookup_name_error: None,
        };
        if matches!(
            report.health,
            Health::Healthy | Health::BehindClock(_) | Health::BehindPeers(_)
        ) {
            let (fields, name) = tokio::join!(
                self.probe(index, full_node::list_dynamic_fields(&node.client)),
                self.probe(index, full_node::lookup_name(&node.client)),
            );
            report.list_fields_error = fields.map_or(Some(SuiError::RateLimited), Result::err);
            report.lookup_name_error = name.map_or(Some(SuiError::RateLimited), Result::err);
        }
        report
    }
}
