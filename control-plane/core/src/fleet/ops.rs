//! Operations on edges and on the content that they hold.

pub mod pins;
pub mod preloads;
pub mod regions;

use std::{collections::HashMap, time::Duration};

use futures_util::future::join_all;
use tokio::time::Instant;
use wcdn_proto::{NodeId, pb::admin::v1 as admin};
use wcdn_store::{
    fleet::cordons::model::{Cordon, CordonCause},
    now_ms,
};

use super::{
    Nodes,
    healing::Cordons,
    tracker::{NodeStatus, State},
    urls::UrlRestrictions,
};
use crate::{
    analytics::LiveTrafficStats, auth::Caller, ops::parse, purge::ops::urls::UrlContext,
    records::Records, refusal::Refusal,
};

/// How long a node may take to say what it holds.
const ANSWER: Duration = Duration::from_secs(2);

/// Seconds for which it is believed what a node told of its machine.
const JUST_NOW: u64 = 3;

pub fn list(
    records: &Records,
    nodes: &Nodes,
    cordons: &Cordons,
    live: &LiveTrafficStats,
    _: &Caller,
    _: admin::ListNodesRequest,
) -> Result<admin::ListNodesResponse, Refusal> {
    let nodes = nodes.tracker.lock().nodes(Instant::now());
    let loads = loads(live);
    Ok(admin::ListNodesResponse {
        head: Some(records.log.head().into()),
        nodes: nodes.into_iter().map(|node| to_wire(node, cordons, &loads)).collect(),
    })
}

/// It is told to the node at once, or as soon as it is there.
pub async fn cordon(
    records: &Records,
    nodes: &Nodes,
    cordons: &Cordons,
    live: &LiveTrafficStats,
    caller: &Caller,
    request: admin::CordonNodeRequest,
) -> Result<admin::CordonNodeResponse, Refusal> {
    let admin::CordonNodeRequest { node: name, cordoned, reason } = request;
    let reason = parse::text("reason", reason)?;
    let known = find(nodes, name)?;
    let id = known.who.node.clone();
    let (store, by) = (&records.store, caller.author());
    if cordoned {
        if known.has_session && !cordons.node_supports_cordons(&id) {
            let version = &known.who.version;
            let problem = format!(
                "runs version {version}, which does not support cordoning; upgrade the edge first"
            );
            return Err(Refusal::invalid("node", problem));
        }
        let (node, by_name) = (id.clone(), caller.key.name.clone());
        let cause = CordonCause::Manual;
        let cordon = Cordon { node, cause, reason, created_by: by_name, since_ms: now_ms() };
        store.set_cordon(&cordon, &by, None).await?;
    } else {
        store.lift_cordon(&id, &reason, &by, None).await?;
    }
    cordons.refresh().await?;
    Ok(admin::CordonNodeResponse { node: Some(to_wire(known, cordons, &loads(live))) })
}

/// Removes a lost or stopped node from the node list, receipts and alerts, until it connects again.
pub async fn forget(
    records: &Records,
    nodes: &Nodes,
    caller: &Caller,
    request: admin::ForgetNodeRequest,
) -> Result<admin::ForgetNodeResponse, Refusal> {
    let NodeStatus { who, state, .. } = find(nodes, request.node)?;
    if state != State::Lost {
        return Err(Refusal::NodeNotLost { node: who.node.to_string(), state: state.as_str() });
    }
    let (store, by) = (&records.store, caller.author());
    store.forget_node(&who, &by).await?;
    nodes.tracker.lock().forget(&who.node, Instant::now());
    Ok(admin::ForgetNodeResponse {})
}

/// Finds a node by name, including one that stopped cleanly.
fn find(nodes: &Nodes, name: String) -> Result<NodeStatus, Refusal> {
    let id: Option<NodeId> = name.parse().ok();
    let known = id.and_then(|id| nodes.tracker.lock().find_node_status(&id, Instant::now()));
    known.ok_or(Refusal::NoNode { node: name })
}

/// Returns each node's current resource usage and disk cache status, by node name.
fn loads(live: &LiveTrafficStats) -> HashMap<String, admin::LiveNode> {
    live.window_totals(JUST_NOW).into_iter().map(|node| (node.node.clone(), node)).collect()
}

fn to_wire(
    node: NodeStatus,
    cordons: &Cordons,
    loads: &HashMap<String, admin::LiveNode>,
) -> admin::Node {
    let NodeStatus { who, applied, state, confirmed_ago, has_session } = node;
    let cordon = cordons.get(&who.node);
    let live = loads.get(who.node.as_str());
    admin::Node {
        node: who.node.to_string(),
        region: who.region.to_string(),
        version: who.version,
        edge_url: who.edge_url,
        applied: Some(applied.into()),
        state: state.as_str().to_owned(),
        confirmed_ago_ms: u64::try_from(confirmed_ago.as_millis()).unwrap_or(u64::MAX),
        has_session,
        strict: who.strict,
        cordoned: cordon.is_some(),
        cordon_reason: cordon.map(|cordon| cordon.reason).unwrap_or_default(),
        load: live.and_then(|live| live.load),
        disk_cache: live.and_then(|live| live.disk_cache.clone()),
    }
}

pub async fn explain(
    records: &Records,
    nodes: &Nodes,
    urls: &UrlContext,
    caller: &Caller,
    request: admin::ExplainRequest,
) -> Result<admin::ExplainResponse, Refusal> {
    let (id, resolved) = urls.resolve_one(caller, &request.id).await?;
    let named = parse::content("id", &id)?;
    let content = named.id();
    let (blocked, pinned) = {
        let state = records.log.state().read();
        let blob = content.blob();
        let is_blocked = |content| state.blocks().contains(content);
        let blocked = is_blocked(&content) || is_blocked(&wcdn_proto::ContentId::Blob(blob));
        (blocked, state.pins().contains(&blob))
    };
    let public_url = nodes.public_url_text();
    let restrictions = UrlRestrictions::of(nodes);
    let blob_url_rejected = restrictions.names_only || (restrictions.pinned_only && !pinned);
    let known = nodes.tracker.lock().nodes(Instant::now());
    let asked = known.into_iter().filter(|node| node.state != State::Lost).map(|node| async move {
        let answer = nodes.sessions.ask(&node.who.node, content, ANSWER).await;
        let (holding, unanswered) = match answer {
            Ok(holding) => (Some(holding), String::new()),
            Err(why) => (None, why.to_string()),
        };
        let pin = nodes.pins.lock().state_at(&node.who.node, &content.blob());
        let (name, region) = (node.who.node.to_string(), node.who.region.to_string());
        admin::NodeHolding { node: name, region, holding, unanswered, pin }
    });
    let nodes = join_all(asked).await;
    let restriction = match resolved.as_ref().and_then(|it| it.vault.as_ref()) {
        Some(vault) => {
            records.store.in_time(records.store.restriction(vault)).await?.code().to_owned()
        }
        None => String::new(),
    };
    let resolved_by_host = resolved.is_some_and(|it| it.is_by_host);
    Ok(admin::ExplainResponse {
        public_url,
        blob_url_rejected,
        id: named.to_string(),
        blocked,
        pinned,
        nodes,
        resolved_by_host,
        restriction,
    })
}
