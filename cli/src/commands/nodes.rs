//! `wcdn edges`: lists, cordons and deletes edges.

use serde::Serialize;
use wcdn_json::fleet as json;
use wcdn_proto::pb::{
    admin::v1::{CordonNodeRequest, ForgetNodeRequest, ListNodesRequest, Node},
    event::v1::Position,
};

use super::{
    change::{self, Asked},
    events, regions,
};
use crate::{
    args::{NodesArgs, NodesCommand},
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    table::{Cell, Table, Tone},
    text::{self, NOTHING},
};

#[derive(Debug, Serialize)]
struct Document {
    head: Option<String>,
    nodes: Vec<json::Node>,
}

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    args: NodesArgs,
) -> Result<CommandOutcome, Failure> {
    let (args, cordoned) = match args.command {
        None | Some(NodesCommand::List) => return list(client, output, None).await,
        Some(NodesCommand::Show { edge }) => return list(client, output, Some(&edge)).await,
        Some(NodesCommand::Ping(wait)) => return Asked::Barrier.make(client, output, &wait).await,
        Some(NodesCommand::Receipt(args)) => return change::receipt(client, output, &args).await,
        Some(NodesCommand::Events(args)) => return events::tail(client, output, &args).await,
        Some(NodesCommand::Regions(args)) => {
            return Box::pin(regions::run(client, output, args)).await;
        }
        Some(NodesCommand::Forget { node }) => return forget(client, output, node).await,
        Some(NodesCommand::Cordon(args)) => (args, true),
        Some(NodesCommand::Uncordon(args)) => (args, false),
    };
    let request = CordonNodeRequest { node: args.node, cordoned, reason: args.reason };
    let rpc = async |admin: &mut Admin, request| admin.cordon_node(request).await;
    let told = client.call("the edge", request, rpc).await?;
    let node = client.present("the edge", told.node, "no edge")?;
    if output.is_json() {
        output.document(&json::Node::from(node))?;
        return Ok(CommandOutcome::Done);
    }
    let takes = if node.cordoned {
        "is cordoned and receives no new traffic"
    } else {
        "is uncordoned and can receive traffic"
    };
    output.remark(&format!("{} {takes}", node.node))?;
    Ok(CommandOutcome::Done)
}

async fn forget(
    client: &mut Client,
    output: &Output,
    node: String,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.forget_node(request).await;
    client.call("the forget request", ForgetNodeRequest { node: node.clone() }, rpc).await?;
    if output.is_json() {
        output.document(&serde_json::json!({"node": node, "forgotten": true}))?;
    } else {
        output.remark(&format!("forgot {node}; receipts omit it until it connects again"))?;
    }
    Ok(CommandOutcome::Done)
}

/// Prints every edge, or only the named one.
async fn list(
    client: &mut Client,
    output: &Output,
    only: Option<&str>,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.list_nodes(request).await;
    let mut known = client.call("the list of edges", ListNodesRequest {}, rpc).await?;
    if let Some(name) = only {
        known.nodes.retain(|node| node.node == name);
        let Some(node) = known.nodes.first() else {
            let told = format!("edge {name} not found; run `wcdn edges list` to list edges");
            return Err(Failure::Declined { told });
        };
        if output.is_json() {
            output.document(&json::Node::from(node.clone()))?;
            return Ok(CommandOutcome::Done);
        }
    }
    if output.is_json() {
        let nodes = known.nodes.into_iter().map(json::Node::from).collect();
        output.document(&Document { head: wcdn_json::position(known.head), nodes })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table = table(output, &known.nodes, known.head);
    if only.is_none() {
        table.set_secondary(&["URL", "DISK CACHE", "DISK", "MEMORY", "CPU", "VERSION"]);
    }
    output.table(&table)?;
    for node in known.nodes.iter().filter(|node| node.cordoned) {
        output.remark(&format!("{} is cordoned: {}", node.node, node.cordon_reason))?;
    }
    for node in &known.nodes {
        if let Some(disk) = node.disk_cache.as_ref().filter(|disk| !disk.error.is_empty()) {
            output
                .remark(&format!("the disk cache of {} is failing: {}", node.node, disk.error))?;
        }
    }
    if only.is_none() {
        output.remark(&summary(&known.nodes, known.head.filter(|_| output.is_verbose())))?;
    }
    Ok(CommandOutcome::Done)
}

fn table(output: &Output, nodes: &[Node], head: Option<Position>) -> Table<13> {
    let mut table = Table::new([
        "EDGE",
        "REGION",
        "STATE",
        "APPLIED",
        "BEHIND",
        "CONFIRMED",
        "SESSION",
        "VERSION",
        "URL",
        "CPU",
        "MEMORY",
        "DISK",
        "DISK CACHE",
    ]);
    if !output.shows_details() {
        table.hide(&["APPLIED", "CONFIRMED", "SESSION"]);
    }
    for node in nodes {
        let applied = wcdn_json::position(node.applied);
        let confirmed = format!("{} ago", text::after(node.confirmed_ago_ms.saturating_mul(1_000)));
        let [cpu, memory, disk] = shares(node);
        table.row([
            (&node.node).into(),
            (&node.region).into(),
            state(node),
            applied.as_deref().unwrap_or(NOTHING).into(),
            behind(node.applied, head).into(),
            confirmed.into(),
            if node.has_session { "yes" } else { "no" }.into(),
            (&node.version).into(),
            (&node.edge_url).into(),
            cpu.into(),
            memory.into(),
            disk.into(),
            disk_cache(output, node),
        ]);
    }
    table
}

/// Shows the usage of the disk cache if it is ready, and its state otherwise.
fn disk_cache(output: &Output, node: &Node) -> Cell {
    let Some(disk) = &node.disk_cache else { return NOTHING.into() };
    match disk.state.as_str() {
        "ready" => {
            let [used, capacity] = [disk.used_bytes, disk.capacity_bytes].map(|it| output.size(it));
            format!("{used} of {capacity}").into()
        }
        "failing" => Cell::toned(&disk.state, Tone::Bad),
        state => Cell::toned(state, Tone::Doubtful),
    }
}

/// How much of its processor, memory and disk is in use, as far as it tells.
fn shares(node: &Node) -> [String; 3] {
    let parts = node.load.as_ref().map_or([(0, 0); 3], |load| {
        let disk = load.disk_bytes.saturating_sub(load.disk_free_bytes);
        [
            (u64::from(load.cpu), 1_000),
            (load.memory_bytes, load.memory_limit_bytes),
            (disk, load.disk_bytes),
        ]
    });
    parts.map(|(part, whole)| match part.saturating_mul(100).checked_div(whole) {
        Some(percent) => format!("{percent} %"),
        None => NOTHING.to_owned(),
    })
}

/// Events that are still to come there, if it follows the same log.
fn behind(applied: Option<Position>, head: Option<Position>) -> String {
    match (applied, head) {
        (Some(applied), Some(head)) if applied.epoch == head.epoch => {
            head.seq.saturating_sub(applied.seq).to_string()
        }
        _ => NOTHING.to_owned(),
    }
}

fn summary(nodes: &[Node], head: Option<Position>) -> String {
    let live = nodes.iter().filter(|node| node.state == "live").count();
    let head = wcdn_json::position(head).map(|head| format!("; latest event log position: {head}"));
    let all = text::count(nodes.len() as u64, "edge");
    format!("{live} of {all} live{}", head.unwrap_or_default())
}

fn state(node: &Node) -> Cell {
    let strict = if node.strict { " (strict)" } else { "" };
    match node.cordoned {
        true => Cell::toned(&format!("{}{strict}, cordoned", node.state), Tone::Doubtful),
        false => Cell::toned(&format!("{}{strict}", node.state), tone(&node.state)),
    }
}

fn tone(state: &str) -> Tone {
    match state {
        "live" => Tone::Good,
        "unconfirmed" | "fenced" => Tone::Doubtful,
        "lost" => Tone::Bad,
        _ => Tone::Plain,
    }
}
