//! What every live node holds of an id, and why.

mod url;

use serde::Serialize;
use wcdn_json::explain::UrlExplanation;
use wcdn_proto::pb::{
    admin::v1::{ExplainRequest, ExplainResponse, NodeHolding},
    edge::v1::{Holding, Keeping, PinState},
};

use crate::{
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    table::{Cell, Table, Tone},
    text::{self, NOTHING},
};

#[derive(Debug, Serialize)]
struct Document<'a> {
    #[serde(flatten)]
    cache: Option<CacheDocument<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    explanation: Option<UrlExplanation>,
}

#[derive(Debug, Serialize)]
struct CacheDocument<'a> {
    id: &'a str,
    blocked: bool,
    pinned: bool,
    #[serde(skip_serializing_if = "str::is_empty")]
    restriction: &'a str,
    nodes: Vec<NodeDocument<'a>>,
}

#[derive(Debug, Serialize)]
struct NodeDocument<'a> {
    node: &'a str,
    region: &'a str,
    unanswered: Option<&'a str>,
    holding: Option<HoldingDocument<'a>>,
    pin: Option<PinDocument<'a>>,
}

/// Differs from REST, which names the state `keeping`.
#[derive(Debug, Serialize)]
struct PinDocument<'a> {
    state: &'static str,
    reason: Option<&'a str>,
}

/// Differs from REST, which has `insertedAt` for `fetchedAt`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct HoldingDocument<'a> {
    tier: Option<&'a str>,
    partial: bool,
    blocked: bool,
    pinned: bool,
    length: u64,
    verified: Option<&'a str>,
    content_type: Option<&'a str>,
    token: Option<String>,
    removed: Option<String>,
    fetched_at: Option<String>,
    applied: Option<String>,
}

pub(super) async fn id(
    client: &mut Client,
    output: &Output,
    id: String,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.explain(request).await;
    let found = match client.call("explain", ExplainRequest { id: id.clone() }, rpc).await {
        // A failing URL has no cache status, and a restricted key may not read one.
        Err(failure) if failure.is_about("id") || failure.is_forbidden() => Err(failure),
        found => Ok(found?),
    };
    // Scripts read the rows of the table with `--quiet`.
    let is_table_only = found.is_ok() && output.is_quiet() && !output.is_json();
    let explanation = if is_table_only {
        None
    } else if id.contains('/') {
        Box::pin(url::request(client, id)).await
    } else if let Ok(found) = &found {
        // The cache status is enough for a served blob that belongs to no vault.
        let explanation = Box::pin(url::request(client, format!("/cdn/{}", found.id))).await;
        explanation.filter(|it| !it.vault.is_empty() || it.code == "NOT_SERVED_HERE")
    } else {
        None
    };
    let found = if explanation.is_some() { found.ok() } else { Some(found?) };
    let is_resolved =
        found.is_some() || explanation.as_ref().is_some_and(|it| it.reason == "SERVED");
    let outcome = if is_resolved { CommandOutcome::Done } else { CommandOutcome::Unresolved };
    if output.is_json() {
        let cache = found.as_ref().map(CacheDocument::from);
        output.document(&Document { cache, explanation: explanation.map(Into::into) })?;
        return Ok(outcome);
    }
    if let Some(explanation) = &explanation {
        url::print(output, explanation)?;
    }
    if let Some(found) = &found {
        if explanation.is_some() {
            output.write("\n")?;
        }
        output.table(&table(output, &found.nodes))?;
        output.remark(&summary(found))?;
    }
    Ok(outcome)
}

fn table(output: &Output, nodes: &[NodeHolding]) -> Table<9> {
    let mut table = Table::new([
        "EDGE",
        "REGION",
        "CACHE",
        "SIZE",
        "VERIFIED",
        "FILL POS",
        "PURGE POS",
        "FETCHED",
        "NOTE",
    ]);
    if !output.shows_details() {
        table.hide(&["FILL POS", "PURGE POS"]);
    }
    for node in nodes {
        let (name, region) = ((&node.node).into(), (&node.region).into());
        let Some(holding) = &node.holding else {
            let dash = || NOTHING.into();
            let why =
                format!("{}: {}", output.wording("no response", "no answer"), node.unanswered);
            let why = Cell::toned(&why, Tone::Bad);
            table.row([name, region, "?".into(), dash(), dash(), dash(), dash(), dash(), why]);
            continue;
        };
        let [tier, length, verified, token, removed, fetched] = told(output, holding);
        let note = match &node.pin {
            _ if holding.blocked => Cell::toned("blocked", Tone::Doubtful),
            Some(pin) if pin.keeping() != Keeping::Held => {
                let reason = some(&pin.reason).map(|reason| format!(": {reason}"));
                let why = format!("pin {}{}", keeping(pin), reason.unwrap_or_default());
                Cell::toned(&why, Tone::Doubtful)
            }
            _ => (&holding.content_type).into(),
        };
        table.row([name, region, tier, length, verified, token, removed, fetched, note]);
    }
    table
}

fn told(output: &Output, holding: &Holding) -> [Cell; 6] {
    let held = holds(holding);
    // An edge that has a whole quilt on disk does not know the size or type of a file in it.
    let is_size_known = holding.length > 0 || !holding.content_type.is_empty();
    let of_held = |text: Option<String>| cell(text.filter(|_| held.is_some()));
    [
        match held {
            Some(tier) if holding.partial => format!("{tier} (partial)").into(),
            Some(tier) if holding.pinned => format!("{tier} (pinned)").into(),
            Some(tier) => tier.into(),
            None => output.wording("none", "nothing").into(),
        },
        of_held(is_size_known.then(|| output.size(holding.length))),
        of_held(some(&holding.verified).map(str::to_owned)),
        of_held(wcdn_json::position(holding.token)),
        cell(wcdn_json::position(holding.removed)),
        of_held(wcdn_json::time(holding.inserted_at_ms)),
    ]
}

fn cell(text: Option<String>) -> Cell {
    text.as_deref().unwrap_or(NOTHING).into()
}

fn summary(found: &ExplainResponse) -> String {
    let holding = found.nodes.iter().filter_map(|node| node.holding.as_ref());
    let holders = holding.filter(|holding| holds(holding).is_some()).count();
    let all = text::count(found.nodes.len() as u64, "edge");
    let blocked = if found.blocked { "; the content is blocked" } else { "" };
    let pinned = if found.pinned { "; the content is pinned" } else { "" };
    let restricted = match found.restriction.as_str() {
        "" => String::new(),
        code => format!("; the URL returns {} (see `wcdn usage`)", text::plain(code)),
    };
    format!(
        "{} is cached on {holders} of {all}{blocked}{pinned}{restricted}",
        text::plain(&found.id)
    )
}

fn keeping(pin: &PinState) -> &'static str {
    match pin.keeping() {
        Keeping::Unspecified => "unknown",
        Keeping::Filling => "filling",
        Keeping::Held => "held",
        Keeping::OverBudget => "over_budget",
        Keeping::Failed => "failed",
    }
}

fn holds(holding: &Holding) -> Option<&str> {
    some(&holding.tier)
}

fn some(text: &str) -> Option<&str> {
    Some(text).filter(|text| !text.is_empty())
}

impl<'a> From<&'a ExplainResponse> for CacheDocument<'a> {
    fn from(found: &'a ExplainResponse) -> Self {
        let nodes = found.nodes.iter().map(|node| NodeDocument {
            node: &node.node,
            region: &node.region,
            unanswered: some(&node.unanswered),
            holding: node.holding.as_ref().map(HoldingDocument::from),
            pin: node
                .pin
                .as_ref()
                .map(|pin| PinDocument { state: keeping(pin), reason: some(&pin.reason) }),
        });
        let (blocked, pinned) = (found.blocked, found.pinned);
        Self {
            id: &found.id,
            blocked,
            pinned,
            restriction: &found.restriction,
            nodes: nodes.collect(),
        }
    }
}

impl<'a> From<&'a Holding> for HoldingDocument<'a> {
    fn from(holding: &'a Holding) -> Self {
        Self {
            tier: holds(holding),
            partial: holding.partial,
            blocked: holding.blocked,
            pinned: holding.pinned,
            length: holding.length,
            verified: some(&holding.verified),
            content_type: some(&holding.content_type),
            token: wcdn_json::position(holding.token),
            removed: wcdn_json::position(holding.removed),
            fetched_at: wcdn_json::time(holding.inserted_at_ms),
            applied: wcdn_json::position(holding.applied),
        }
    }
}
