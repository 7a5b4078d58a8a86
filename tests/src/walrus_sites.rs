//! Starts a [`Fleet`] that serves Walrus Sites, and calls their API. Every function panics on an unexpected response.

use wcdn_dev::{
    Topology,
    standin::sites::{DOMAIN, Sites},
};
use wcdn_proto::{
    ObjectId, Span,
    pb::admin::v1::{
        ListWalrusSitesRequest, RefreshWalrusSitesRequest, WalrusSite,
        walrus_site_service_client::WalrusSiteServiceClient,
    },
    walrus_site::WalrusSiteName,
};

use crate::{Fleet, operator::Operator, sites};

/// Enables Walrus Sites with a short poll interval, no settle time and a generous rate limit.
pub fn configure(topology: &mut Topology) {
    topology.enable_walrus_sites();
    topology.full_node_requests_per_second = Some(1_000);
    topology.control.walrus_sites.poll_interval = Span::millis(100);
    topology.control.walrus_sites.settle_time = Span::secs(0);
}

/// Makes the poll interval longer than any test, so that only a refresh finds an update.
pub fn disable_polling(topology: &mut Topology) {
    topology.control.walrus_sites.poll_interval = Span::secs(3_600);
    topology.control.walrus_sites.settle_time = Span::secs(30);
}

/// Starts a fleet of three edges, and publishes the example sites on its chain.
pub async fn fleet(change: impl FnOnce(&mut Topology)) -> (Fleet, Sites) {
    let (fleet, _) = Box::pin(sites::fleet(|topology| {
        configure(topology);
        change(topology);
    }))
    .await;
    let chain = fleet.cluster.standin().expect("the fleet has a simulator").sites.clone();
    chain.publish_examples().await.expect("the examples are published");
    (fleet, chain)
}

/// Returns the host name that contains an object's ID in base36.
pub fn host(id: ObjectId) -> String {
    format!("{}.{DOMAIN}", WalrusSiteName::Object(id).subdomain())
}

/// Reads a site from the chain now, and returns it once every edge has applied the change.
pub async fn refresh(operator: &Operator, site: impl ToString) -> WalrusSite {
    let mut client = WalrusSiteServiceClient::new(operator.channel.clone());
    let request = RefreshWalrusSitesRequest { site: site.to_string() };
    let response = client.refresh_walrus_sites(request).await;
    let mut response = response.expect("the site is refreshed").into_inner();
    operator.complete(&response.change.expect("the response has a change")).await;
    response.sites.pop().expect("the response has the site")
}

/// Returns the first page of listed sites.
pub async fn list(operator: &Operator) -> Vec<WalrusSite> {
    let mut client = WalrusSiteServiceClient::new(operator.channel.clone());
    let response = client.list_walrus_sites(ListWalrusSitesRequest::default()).await;
    response.expect("the sites are listed").into_inner().sites
}
