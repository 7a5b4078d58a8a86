//! Cases for the storage nodes.
//!
//! Some nodes of a real network are always down. A case therefore queries every node, and passes if those that behave
//! as assumed hold most of the shards.

use std::collections::BTreeMap;

use bytes::Bytes;
use futures_util::future::join_all;
use wcdn_probe::{TIMEOUT, storage_node as probe};
use wcdn_walrus::{
    BlobId, BlobStatus, HttpClient, HttpOptions, Purchase, SliverHashes, StorageNode, shard_of,
    symbols::decode_source_row,
};

use super::{
    outcome::{CaseResult, Stop, ensure, until, within},
    session::Session,
    spending::{Trust, end_epoch},
};

/// A member of the committee.
#[derive(Debug)]
struct Node {
    client: StorageNode,
    shards: Vec<u16>,
}

/// The responses of the nodes that behaved as assumed.
struct Majority<T> {
    responses: Vec<T>,
    summary: String,
}

pub(super) async fn health(session: &Session) -> CaseResult {
    let epoch = session.committee()?.epoch;
    let nodes = nodes(session)?;
    let majority = query(session, &nodes, async |node| {
        let reported = node.client.epoch().await?;
        // The epoch may have changed since the committee was read.
        let is_current = reported == epoch || reported == epoch.saturating_add(1);
        ensure(is_current, || format!("epoch {reported}, but the chain is in epoch {epoch}"))
    });
    Ok(majority.await?.summary)
}

pub(super) async fn status(session: &mut Session) -> CaseResult {
    let missing = BlobId::from_bytes(rand::random());
    expect_status(session, missing, |status| status == BlobStatus::Nonexistent).await?;
    let Some(upload) = &session.upload else {
        let is_certified = |status| {
            use BlobStatus::{Deletable, Permanent};
            matches!(
                status,
                Permanent { is_certified: true, .. } | Deletable { is_certified: true }
            )
        };
        return expect_status(session, session.known_blob()?, is_certified).await;
    };
    let seen = confirm_purchase(session, &upload.purchase).await?;
    session.spending.trust = Trust::Publisher;
    Ok(seen)
}

/// Checks that the storage nodes keep a purchased blob for as long as the publisher said.
pub(super) async fn confirm_purchase(session: &Session, purchase: &Purchase) -> CaseResult {
    let expected = BlobStatus::Permanent { end_epoch: end_epoch(purchase), is_certified: true };
    expect_status(session, purchase.stored.blob_id(), |status| status == expected).await
}

pub(super) async fn metadata(session: &mut Session) -> CaseResult {
    let Majority { mut responses, summary } =
        read_metadata(session, session.sample_blob()?).await?;
    session.metadata = responses.pop();
    Ok(summary)
}

pub(super) async fn rows(session: &Session) -> CaseResult {
    read_rows(session, session.sample_blob()?, sample_metadata(session)?).await
}

pub(super) async fn columns(session: &Session) -> CaseResult {
    let id = session.sample_blob()?;
    let hashes = sample_metadata(session)?;
    let source_column =
        |node: &Node| node.columns(id, hashes).find(|column| *column < hashes.encoding().columns());
    // A third of the shards hold only recovery columns, which edges never read whole.
    let mut nodes = nodes(session)?;
    nodes.retain(|node| source_column(node).is_some());
    let majority = query(session, &nodes, async |node| {
        let column = source_column(node).expect("the other nodes were removed");
        let bytes = node.client.column(hashes, &id, column).await?;
        Ok(hashes.check_columns(column..column + 1, &[bytes])?)
    });
    Ok(majority.await?.summary)
}

pub(super) async fn symbols(session: &Session) -> CaseResult {
    let id = session.sample_blob()?;
    let hashes = sample_metadata(session)?;
    let nodes = nodes(session)?;
    let majority = query(session, &nodes, async |node| {
        let columns: Vec<u16> = node.columns(id, hashes).take(1).collect();
        Ok(node.client.symbols(&id, hashes, &[0], &columns).await?)
    });
    Ok(majority.await?.summary)
}

pub(super) async fn recovery(session: &Session) -> CaseResult {
    let id = session.sample_blob()?;
    let hashes = sample_metadata(session)?;
    let nodes = nodes(session)?;
    let max_columns = usize::from(hashes.encoding().n_shards());
    until(session.read_deadline(), async || {
        let majority = query(session, &nodes, async |node| {
            Ok(node.client.unverified_symbols(&id, hashes, &[0], max_columns).await?)
        });
        let symbols = majority.await?.responses.into_iter().flatten();
        let by_column: BTreeMap<u16, Bytes> = symbols.map(|it| (it.column, it.bytes)).collect();
        // The last columns are the recovery columns. Using them first exercises the erasure code.
        let symbols: Vec<_> = by_column.into_iter().rev().collect();
        let row = decode_source_row(hashes.encoding(), &symbols)?;
        ensure(hashes.is_row(0, &row), || "symbols that decode to other bytes".to_owned())?;
        Ok(format!("rebuilt and verified a row; {} symbols were available", symbols.len()))
    })
    .await
}

pub(super) async fn epoch_change(session: &Session) -> CaseResult {
    let id = session.known_blob()?;
    let hashes = read_metadata(session, id).await?.responses.swap_remove(0);
    read_rows(session, id, &hashes).await
}

impl Node {
    /// Returns the rows of a blob that this node holds.
    fn rows(&self, id: BlobId, hashes: &SliverHashes) -> impl Iterator<Item = u16> {
        let n_shards = hashes.encoding().n_shards();
        (0..n_shards).filter(move |row| self.shards.contains(&shard_of(&id, *row, n_shards)))
    }

    /// Returns the columns of a blob that this node holds. A shard pairs the first row with the last column.
    fn columns(&self, id: BlobId, hashes: &SliverHashes) -> impl Iterator<Item = u16> {
        let last = hashes.encoding().n_shards() - 1;
        self.rows(id, hashes).map(move |row| last - row)
    }
}

/// Returns a client for each member of the committee that holds a shard.
fn nodes(session: &Session) -> CaseResult<Vec<Node>> {
    // Operators write their own addresses on the chain, so those of a public network must not lead into ours.
    let public_only = !session.target.allows_private_nodes;
    let options = HttpOptions { public_only, connect_timeout: TIMEOUT, ..HttpOptions::default() };
    let http = HttpClient::new(options);
    let members = session.committee()?.committee.members();
    // During an epoch change, a moving shard has two owners, and each has only some of its blobs.
    let mut owner_counts = BTreeMap::<u16, usize>::new();
    for shard in members.iter().flat_map(|member| &member.shards) {
        *owner_counts.entry(*shard).or_default() += 1;
    }
    let nodes = members.iter().map(|member| Node {
        client: StorageNode::for_member(&http, member),
        shards: member.shards.iter().copied().filter(|shard| owner_counts[shard] == 1).collect(),
    });
    Ok(nodes.filter(|node| !node.shards.is_empty()).collect())
}

fn sample_metadata(session: &Session) -> CaseResult<&SliverHashes> {
    session.metadata.as_ref().ok_or_else(|| Stop::needs("storage-node.metadata"))
}

async fn expect_status(
    session: &Session,
    id: BlobId,
    is_expected: impl Fn(BlobStatus) -> bool,
) -> CaseResult {
    let nodes = nodes(session)?;
    let majority = query(session, &nodes, async |node| {
        let status = node.client.status(&id).await?;
        ensure(is_expected(status), || format!("{status:?} for blob {id}"))
    });
    Ok(majority.await?.summary)
}

async fn read_metadata(session: &Session, id: BlobId) -> CaseResult<Majority<SliverHashes>> {
    let read = async |node: &Node| Ok(probe::metadata(&node.client, session.encoding, &id).await?);
    query(session, &nodes(session)?, read).await
}

/// Reads and verifies one row from each node.
async fn read_rows(session: &Session, id: BlobId, hashes: &SliverHashes) -> CaseResult {
    let nodes = nodes(session)?;
    let majority = query(session, &nodes, async |node| {
        let row = node.rows(id, hashes).next().unwrap_or(0);
        Ok(node.client.row(&id, hashes, row).await?)
    });
    Ok(majority.await?.summary)
}

/// Sends a request to all `nodes`, and repeats it while the latest purchase may still be spreading.
async fn query<T>(
    session: &Session,
    nodes: &[Node],
    request: impl AsyncFn(&Node) -> CaseResult<T>,
) -> CaseResult<Majority<T>> {
    until(session.read_deadline(), async || {
        let results = join_all(nodes.iter().map(|node| within(TIMEOUT, request(node)))).await;
        count_majority(nodes, results)
    })
    .await
}

fn count_majority<T>(nodes: &[Node], results: Vec<CaseResult<T>>) -> CaseResult<Majority<T>> {
    let all_shards: usize = nodes.iter().map(|node| node.shards.len()).sum();
    let mut good_shards = 0;
    let mut responses = Vec::new();
    let mut failures = BTreeMap::<String, usize>::new();
    for (node, result) in nodes.iter().zip(results) {
        match result {
            Ok(response) => {
                good_shards += node.shards.len();
                responses.push(response);
            }
            Err(Stop::Failed(cause) | Stop::Skipped(cause)) => {
                *failures.entry(cause).or_default() += 1;
            }
        }
    }
    let percent = good_shards * 100 / all_shards.max(1);
    let summary =
        format!("{} of {} nodes, with {percent}% of the shards", responses.len(), nodes.len());
    ensure(good_shards * 2 > all_shards, || {
        let most_common = failures.iter().max_by_key(|(_, count)| **count);
        let cause = most_common.map(|(cause, count)| format!("from {count}: {cause}; "));
        format!("{}only {summary} responded as expected", cause.unwrap_or_default())
    })?;
    Ok(Majority { responses, summary })
}
