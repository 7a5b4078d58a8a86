//! Checks of the nodes themselves: connection state, versions, clocks and what they serve.

use std::{collections::BTreeMap, time::Duration};

use tokio::time::timeout;
use wcdn_proto::pb::admin::v1::{Check, CheckStatus};
use wcdn_store::{Store, now_ms, origins::model::fault::with_causes};

use super::{
    check::{CheckBuilder, format_count, format_name_list},
    self_tests::{TestedEdge, skew_ms},
};
use crate::fleet::tracker::{NodeStatus, State};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Skew above this means that a host does not synchronise its clock.
const SKEW_WARNING_MS: u64 = 2_000;

/// Skew above this exceeds the default lifetime of a publisher token and of short signed URLs.
const SKEW_FAILURE_MS: u64 = 60_000;

const DATABASE_TIMEOUT: Duration = Duration::from_secs(5);

/// Reports the connected edges, and each edge that is not in sync.
pub(super) fn check_nodes(statuses: &[NodeStatus], stopped: &[NodeStatus]) -> Vec<Check> {
    let live = statuses.iter().filter(|node| node.state == State::Live && node.has_session);
    let mut regions = BTreeMap::<_, usize>::new();
    live.for_each(|node| *regions.entry(&node.who.region).or_default() += 1);
    let summary = match regions.values().sum() {
        0 => CheckBuilder::new("nodes", "").fail(
            "no edge is connected and in sync",
            "Start an edge with this control plane in control.endpoints. \
             If one is running, its log says why it cannot connect.",
        ),
        edges => {
            let regions =
                format_name_list(regions.iter().map(|(region, edges)| format!("{region} {edges}")));
            CheckBuilder::new("nodes", "")
                .pass(format!("{} in sync ({regions})", format_count(edges, "edge")))
        }
    };
    let empty_regions = stopped.iter().filter(|node| !regions.contains_key(&node.who.region));
    let empty_regions: BTreeMap<_, _> =
        empty_regions.map(|node| (&node.who.region, &node.who.node)).collect();
    let empty_regions = empty_regions.into_iter().map(|(region, node)| {
        CheckBuilder::new("nodes", region).fail(
            format!("no edge is running in this region; {node} has stopped"),
            format!("Start an edge there. If the region is retired, run: wcdn edges delete {node}"),
        )
    });
    [summary]
        .into_iter()
        .chain(empty_regions)
        .chain(statuses.iter().filter_map(node_problem))
        .collect()
}

fn node_problem(node: &NodeStatus) -> Option<Check> {
    let name = &node.who.node;
    let (subject, seconds) = (CheckBuilder::new("nodes", name), node.confirmed_ago.as_secs());
    let check = match node.state {
        State::Live if node.has_session => return None,
        State::Live => subject.warn(
            "the edge has no session with this control plane; it may have just crashed",
            "Check that the edge is running. If it is, its log shows why it cannot connect.",
        ),
        State::Unconfirmed | State::Fenced => subject.fail(
            format!(
                "the edge has not confirmed events for {seconds} s, so purges may not reach it"
            ),
            if node.has_session {
                "An edge confirms only events that it has saved, so fix any edge-storage warning \
                 first. Then check that it can reach the control plane over TCP and UDP."
            } else {
                "Check that the edge is running and can reach the control plane over TCP and UDP."
            },
        ),
        State::Lost => subject.fail(
            "the edge is lost, so purge and block receipts are incomplete",
            format!("Start the edge. If it was removed permanently, run: wcdn edges delete {name}"),
        ),
    };
    Some(check)
}

/// Compares the versions of the connected edges with the control plane's.
pub(super) fn check_versions(statuses: &[NodeStatus]) -> Vec<Check> {
    let mut others = BTreeMap::<_, Vec<_>>::new();
    for node in statuses.iter().filter(|node| node.has_session && node.who.version != VERSION) {
        others.entry(&node.who.version).or_default().push(&node.who.node);
    }
    if others.is_empty() {
        let message = format!("the control plane and all connected edges run {VERSION}");
        return vec![CheckBuilder::new("versions", "").pass(message)];
    }
    let warning = |(version, nodes)| {
        CheckBuilder::new("versions", version).warn(
            format!(
                "the control plane runs {VERSION}, but {version} runs on {}",
                format_name_list(nodes)
            ),
            "Finish the upgrade, so that all edges run the same version.",
        )
    };
    others.into_iter().map(warning).collect()
}

/// Measures how far the database's clock is ahead of the control plane's.
pub(super) async fn measure_database_clock_skew(store: &Store) -> Result<i64, String> {
    let sent_ms = now_ms();
    match timeout(DATABASE_TIMEOUT, store.head_and_time()).await {
        Ok(Ok((_, database_ms))) => Ok(skew_ms(database_ms, sent_ms, now_ms())),
        Ok(Err(error)) => Err(with_causes(&error)),
        Err(_) => Err(format!("no response within {DATABASE_TIMEOUT:?}")),
    }
}

/// Compares the clocks of the edges and the database with the control plane's.
pub(super) fn check_clocks(edges: &[TestedEdge], database: Result<i64, String>) -> Vec<Check> {
    let skewed = edges
        .iter()
        .filter_map(|edge| check_clock_skew(edge.registration.node.as_str(), edge.skew_ms));
    let mut checks: Vec<Check> = skewed.collect();
    checks.extend(match database {
        Ok(skew_ms) => check_clock_skew("database", skew_ms),
        Err(error) => Some(CheckBuilder::new("clock", "database").fail(
            format!("cannot query the database: {error}"),
            "Check that the database in store.url or store.path is available.",
        )),
    });
    if checks.is_empty() {
        let (edges, seconds) = (format_count(edges.len(), "edge"), SKEW_WARNING_MS / 1_000);
        let message =
            format!("the database and {edges} are within {seconds} s of the control plane");
        checks.push(CheckBuilder::new("clock", "").pass(message));
    }
    checks
}

fn check_clock_skew(subject: &str, skew_ms: i64) -> Option<Check> {
    let status = match skew_ms.unsigned_abs() {
        skew if skew > SKEW_FAILURE_MS => CheckStatus::Fail,
        skew if skew > SKEW_WARNING_MS => CheckStatus::Warn,
        _ => return None,
    };
    let seconds = skew_ms.unsigned_abs().saturating_add(500) / 1_000;
    let direction = if skew_ms > 0 { "ahead of" } else { "behind" };
    Some(CheckBuilder::new("clock", subject).result(
        status,
        format!("clock skew: {seconds} s {direction} the control plane"),
        "Enable time synchronisation (NTP) on both hosts.",
    ))
}

/// Checks each region's Redis. An outage is a warning, because edges serve without it.
pub(super) fn check_redis(edges: &[TestedEdge]) -> Vec<Check> {
    let mut regions = BTreeMap::<_, Vec<_>>::new();
    for edge in edges {
        if let Some(is_available) = edge.result.redis_available {
            let affected = regions.entry(&edge.registration.region).or_default();
            affected.extend((!is_available).then_some(&edge.registration.node));
        }
    }
    let check = |(region, affected): (_, Vec<_>)| match affected.is_empty() {
        true => CheckBuilder::new("redis", region).pass("available to every edge"),
        false => CheckBuilder::new("redis", region).warn(
            format!(
                "Redis is unavailable to {}, so more requests go to aggregators",
                format_name_list(affected)
            ),
            "Check that Redis is running, \
             and that redis.urls and the Redis password on the edge are correct.",
        ),
    };
    regions.into_iter().map(check).collect()
}

/// Checks an edge's disk cache, if it has one. A failure is a warning, because the edge serves without it.
pub(super) fn check_disk_cache(edge: &TestedEdge) -> Option<Check> {
    let disk = edge.result.disk_cache.as_ref()?;
    let subject = CheckBuilder::new("disk-cache", &edge.registration.node);
    Some(match disk.state.as_str() {
        "failing" => subject.warn(
            format!("the disk cache is failing: {}", disk.error),
            "Check the disk that contains cache.disk.path. \
             The edge uses it again as soon as it recovers.",
        ),
        "locked" => subject.warn(
            "the disk cache is locked by another process",
            "Give each edge its own cache.disk.path, or stop the other process.",
        ),
        state => subject.pass(format!("the disk cache is {state}")),
    })
}

/// Warns about an edge that could not serve every site without a control plane.
pub(super) fn check_sites(edge: &TestedEdge) -> Option<Check> {
    let problem = Some(&edge.result.sites_problem).filter(|problem| !problem.is_empty())?;
    Some(CheckBuilder::new("edge-sites", &edge.registration.node).warn(
        problem.clone(),
        "This edge needs a control plane to serve some sites. \
         If this persists, check the edge's log.",
    ))
}

/// Warns about edges that act as an open proxy for all of Walrus.
pub(super) fn check_open_proxy(edges: &[TestedEdge]) -> Option<Check> {
    let subject = CheckBuilder::new("exposure", "");
    let open = edges.iter().filter(|edge| edge.result.serves_all);
    let open: Vec<_> = open.map(|edge| &edge.registration.node).collect();
    if open.is_empty() {
        return (!edges.is_empty()).then(|| subject.pass("content.only restricts every edge"));
    }
    Some(subject.warn(
        format!("anyone can fetch any blob on Walrus through {}", format_name_list(open)),
        "Unless you run a public gateway, set content.only = \"own\" \
         on the edges. Otherwise you pay for, and host, other people's content.",
    ))
}
