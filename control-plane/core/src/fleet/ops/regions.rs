//! Listing, draining and resuming regions.

use std::collections::BTreeMap;

use tokio::time::Instant;
use wcdn_proto::{InvalidName, Region, pb::admin::v1 as admin};
use wcdn_store::fleet::regions::model::{DrainGuard, DrainOutcome, DrainStates};

use crate::{
    auth::Caller,
    fleet::{Nodes, healing::Cordons, regions::RegionDrains, tracker::State},
    ops::parse,
    records::Records,
    refusal::Refusal,
};

#[derive(Debug, Clone, Copy, Default)]
struct EdgeCounts {
    total: u32,
    /// Live and not cordoned.
    serving: u32,
    connected: u32,
}

type EdgesByRegion = BTreeMap<Region, EdgeCounts>;

/// Lists the regions that have edges or are drained.
pub async fn list(
    nodes: &Nodes,
    cordons: &Cordons,
    drains: &RegionDrains,
    _: &Caller,
    _: admin::ListRegionsRequest,
) -> Result<admin::ListRegionsResponse, Refusal> {
    let states = drains.refresh().await?;
    let mut edges = count_edges(nodes, cordons);
    for (region, state) in &states {
        if state.drain.is_some() {
            edges.entry(region.clone()).or_default();
        }
    }
    let regions = edges.keys().map(|region| to_wire(region, &edges, &states)).collect();
    Ok(admin::ListRegionsResponse { regions })
}

/// Drains a region. Without `force`, the region must be known, and another one must be serving.
pub async fn drain(
    records: &Records,
    nodes: &Nodes,
    cordons: &Cordons,
    drains: &RegionDrains,
    caller: &Caller,
    request: admin::DrainRegionRequest,
) -> Result<admin::DrainRegionResponse, Refusal> {
    let reason = parse::text("reason", request.reason)?;
    let region = parse_region(&request.region)?;
    let edges = count_edges(nodes, cordons);
    let serving = serving_regions(&edges);
    let guard = if request.force {
        DrainGuard::Forced
    } else {
        check_known(&region, &edges, &drains.refresh().await?)?;
        DrainGuard::KeepOneOf(&serving)
    };
    let outcome = records.store.drain_region(&region, &reason, guard, &caller.author()).await?;
    if outcome == DrainOutcome::LastServingRegion {
        return Err(Refusal::LastServingRegion { region: region.to_string() });
    }
    let states = drains.refresh().await?;
    Ok(admin::DrainRegionResponse { region: Some(to_wire(&region, &edges, &states)) })
}

/// Ends the drain of a region. Also succeeds if the region is not drained.
pub async fn resume(
    records: &Records,
    nodes: &Nodes,
    cordons: &Cordons,
    drains: &RegionDrains,
    caller: &Caller,
    request: admin::ResumeRegionRequest,
) -> Result<admin::ResumeRegionResponse, Refusal> {
    let region = parse_region(&request.region)?;
    let edges = count_edges(nodes, cordons);
    check_known(&region, &edges, &drains.refresh().await?)?;
    records.store.resume_region(&region, &caller.author()).await?;
    let states = drains.refresh().await?;
    Ok(admin::ResumeRegionResponse { region: Some(to_wire(&region, &edges, &states)) })
}

fn parse_region(name: &str) -> Result<Region, Refusal> {
    name.parse()
        .map_err(|error: InvalidName| Refusal::invalid("region", format!("is invalid: {error}")))
}

/// Rejects a mistyped name, for which the operation would succeed without any effect.
fn check_known(
    region: &Region,
    edges: &EdgesByRegion,
    states: &DrainStates,
) -> Result<(), Refusal> {
    if edges.contains_key(region) || states.contains_key(region) {
        return Ok(());
    }
    Err(Refusal::NoRegion { region: region.to_string() })
}

fn count_edges(nodes: &Nodes, cordons: &Cordons) -> EdgesByRegion {
    let known = nodes.tracker.lock().nodes(Instant::now());
    let mut edges = EdgesByRegion::new();
    for node in known {
        let is_serving = node.state == State::Live && !cordons.is_cordoned(&node.who.node);
        let counts = edges.entry(node.who.region).or_default();
        counts.total += 1;
        counts.serving += u32::from(is_serving);
        counts.connected += u32::from(node.has_session);
    }
    edges
}

fn serving_regions(edges: &EdgesByRegion) -> Vec<Region> {
    let serving = edges.iter().filter(|(_, counts)| counts.serving > 0);
    serving.map(|(region, _)| region.clone()).collect()
}

fn to_wire(region: &Region, edges: &EdgesByRegion, states: &DrainStates) -> admin::RegionStatus {
    let counts = edges.get(region).copied().unwrap_or_default();
    let drain = states.get(region).and_then(|state| state.drain.clone());
    let state = match drain {
        Some(_) => "drained",
        None if counts.serving > 0 => "serving",
        None => "unavailable",
    };
    let drain = drain.unwrap_or_default();
    admin::RegionStatus {
        region: region.to_string(),
        state: state.to_owned(),
        edges: counts.total,
        serving_edges: counts.serving,
        connected_edges: counts.connected,
        drain_reason: drain.reason,
        drained_by: drain.created_by,
        drained_at_ms: drain.since_ms,
    }
}
