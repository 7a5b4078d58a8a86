//! What is blocked.

use serde::Serialize;
use wcdn_proto::{
    ContentId, Scope, Scopes,
    pb::admin::v1::{BlockedId, ExplainRequest, GetCallerRequest, ListBlocksRequest},
};

use crate::{
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    table::Table,
    text::{self, NOTHING},
};

mod import;

pub(super) use import::Import;

const WHAT: &str = "the list of blocks";

/// The most that the service gives at once.
const PAGE: u32 = 1_000;

/// Ten million ids: beyond that it does not come to an end.
const MAX_PAGES: usize = 10_000;

#[derive(Debug, Serialize)]
struct Document<'a> {
    blocks: Vec<BlockDocument<'a>>,
}

/// Differs from REST: a missing `cid` is omitted and a missing `reason` is empty, instead of null.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct BlockDocument<'a> {
    id: &'a str,
    /// Of content of IPFS.
    #[serde(skip_serializing_if = "Option::is_none")]
    cid: Option<&'a str>,
    reason: &'a str,
    by: &'a str,
    blocked_at: Option<String>,
}

pub(super) async fn list(client: &mut Client, output: &Output) -> Result<CommandOutcome, Failure> {
    let blocks = all(client).await?;
    if output.is_json() {
        output.document(&Document { blocks: blocks.iter().map(BlockDocument::from).collect() })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table = Table::new(["ID", "BLOCKED AT", "BLOCKED BY", "REASON"]);
    for block in &blocks {
        let since = text::time(block.blocked_at_ms);
        let since = since.as_deref().unwrap_or(NOTHING);
        let named = if block.cid.is_empty() { &block.id } else { &block.cid };
        table.row([named.into(), since.into(), (&block.by).into(), (&block.reason).into()]);
    }
    output.table(&table)?;
    if blocks.is_empty() {
        output.remark("no content is blocked")?;
    }
    Ok(CommandOutcome::Done)
}

/// Returns whether one of the IDs, or the quilt that contains it, is blocked; `false` if the API key cannot find out.
pub(super) async fn is_any_blocked(client: &mut Client, ids: &[&str]) -> bool {
    let contents: Vec<ContentId> = ids.iter().filter_map(|id| id.parse().ok()).collect();
    let Some(first) = contents.first() else { return false };
    // A rejected request would be audited as `key.refused`, which can fire an alert.
    let scopes = global_scopes(client).await.unwrap_or(Scopes::NONE);
    if !scopes.has(Scope::BlocksRead) {
        return false;
    }
    let blobs: Vec<String> = contents.iter().map(|content| content.blob().to_string()).collect();
    let request = ListBlocksRequest { page_size: PAGE, page_token: String::new() };
    let rpc = async |admin: &mut Admin, request| admin.list_blocks(request).await;
    let Ok(page) = client.call(WHAT, request, rpc).await else { return false };
    let is_listed = page
        .blocks
        .iter()
        .any(|block| ids.contains(&block.id.as_str()) || blobs.contains(&block.id));
    if is_listed || page.next_page_token.is_empty() || !scopes.has(Scope::CacheRead) {
        return is_listed;
    }
    // A denylist can have millions of entries. `Explain` looks up one, but waits for every node.
    let request = ExplainRequest { id: first.to_string() };
    let rpc = async |admin: &mut Admin, request| admin.explain(request).await;
    client.call("explain", request, rpc).await.is_ok_and(|found| found.blocked)
}

/// Returns the API key's scopes; `None` if the key is limited to some vaults, or the request fails.
async fn global_scopes(client: &mut Client) -> Option<Scopes> {
    let rpc = async |admin: &mut Admin, request| admin.keys.get_caller(request).await;
    let caller = client.call("the API key", GetCallerRequest {}, rpc).await.ok()?;
    let settings = caller.key?.settings?;
    let mut scopes = Scopes::NONE;
    for scope in &settings.scopes {
        scopes.add(scope).ok()?;
    }
    let is_global = settings.vaults.is_empty() && settings.owners.is_empty();
    (is_global && !settings.member_only()).then_some(scopes)
}

async fn all(client: &mut Client) -> Result<Vec<BlockedId>, Failure> {
    let (mut blocks, mut page_token) = (Vec::new(), String::new());
    for _ in 0..MAX_PAGES {
        let question = ListBlocksRequest { page_size: PAGE, page_token };
        let rpc = async |admin: &mut Admin, request| admin.list_blocks(request).await;
        let page = client.call(WHAT, question, rpc).await?;
        blocks.extend(page.blocks);
        if page.next_page_token.is_empty() {
            return Ok(blocks);
        }
        page_token = page.next_page_token;
    }
    client.present(WHAT, None, "no last page")
}

impl<'a> From<&'a BlockedId> for BlockDocument<'a> {
    fn from(block: &'a BlockedId) -> Self {
        Self {
            id: &block.id,
            cid: Some(block.cid.as_str()).filter(|cid| !cid.is_empty()),
            reason: &block.reason,
            by: &block.by,
            blocked_at: text::time(block.blocked_at_ms),
        }
    }
}
