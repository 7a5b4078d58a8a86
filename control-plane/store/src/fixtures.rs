//! Test data for store tests. The core crate includes this file for its tests too.

use std::time::Duration;

use sqlx::AssertSqlSafe;
use wcdn_proto::{latency, pb::admin::v1 as admin};
use wcdn_store::{
    Store,
    analytics::{
        BucketCounters, ContentTraffic, IntervalTraffic, NodeTrafficReport, SampledCount,
        viewers::{SKETCH_REGISTERS, encode_sketch},
    },
    jobs::FencingToken,
    uploads::{CreateUploadOutcome, Upload, UploadConcatRole, UploadLease},
    vaults::model::VaultId,
};

use crate::testing::add_vault;

/// Creates a vault, owned by `owner` and named after it, with certified files numbered from `first`.
pub(crate) async fn seed(store: &Store, owner: &str, first: u32, count: u32) -> VaultId {
    let vault = add_vault(store, owner).await;
    let numbers = format!(
        "WITH RECURSIVE n (i) AS (SELECT {} UNION ALL SELECT i + 1 FROM n WHERE i < {}) SELECT",
        10_000_000 + first,
        10_000_000 + first + count - 1
    );
    let file = "'fil_0000000000000000' || CAST(i AS TEXT)";
    let blob = "CAST(CAST(i AS TEXT) || 'xxxxxxxxxxxxxxxxxxxxxxxx' AS BLOB)";
    let mut tx = store.write().await.unwrap();
    for statement in [
        format!(
            "INSERT INTO files (id, vault, name, folded, tags, metadata, current, latest, created_at_ms, \
             changed_at_ms, trashed_at_ms, revision) {numbers} {file}, '{vault}', \
             CAST(CAST(i AS TEXT) AS BLOB), CAST(i AS TEXT), '', '{{}}', 1, 1, 1, 1, 0, 1 FROM n"
        ),
        format!(
            "INSERT INTO versions (file, number, blob, media_type, created_at_ms, created_by) \
             {numbers} {file}, 1, {blob}, '', 1, 'test' FROM n"
        ),
        format!(
            "INSERT INTO blobs (id, length, digest, owner, media_type, state, spool, epochs, batches, \
             received_at_ms, next_at_ms, attempts, asked, problem, content, publisher, object, end_epoch, \
             cost_frost, certified_at_ms, served) {numbers} {blob}, 1, {blob}, '{owner}', '', 3, '', 1, 0, \
             100, 0, 0, '', '', {blob}, '', '', 9, 0, 1, '' FROM n"
        ),
        format!("UPDATE vaults SET files = {count}, bytes = {count} WHERE id = '{vault}'"),
    ] {
        sqlx::query(AssertSqlSafe(statement)).execute(&mut *tx).await.unwrap();
    }
    tx.commit().await.unwrap();
    vault
}

/// One that has just begun.
pub(crate) fn upload(id: &str) -> Upload {
    Upload {
        id: id.to_owned(),
        key: "k1".to_owned(),
        owner: "ann".to_owned(),
        head: admin::UploadHead { name: "a/ü.txt".to_owned(), ..Default::default() },
        metadata: "filename YQ==".to_owned(),
        length: None,
        received: 0,
        sealed_bytes: 0,
        kind: UploadConcatRole::Concatenated(vec!["x".to_owned(), "y".to_owned()]),
        spool: format!("place-{id}"),
        expires_at_ms: 7,
        version: None,
    }
}

/// Begins it.
pub(crate) async fn begin(store: &Store, upload: &Upload) -> UploadLease {
    match store.add_upload(upload, None).await.unwrap() {
        CreateUploadOutcome::Created(turn) => turn,
        other => panic!("{other:?}"),
    }
}

pub(crate) fn told(node: &str, series: u64, records: Vec<IntervalTraffic>) -> NodeTrafficReport {
    let (node, region) = (node.parse().unwrap(), "eu".parse().unwrap());
    NodeTrafficReport { node, region, series, records }
}

/// So many requests for contents, of each 10 bytes, which took as many microseconds.
pub(crate) fn record(number: u64, at_ms: u64, contents: &[(u8, u64)]) -> IntervalTraffic {
    let requests = contents.iter().map(|(_, requests)| requests).sum();
    let taken = |(n, requests): &(u8, u64)| ContentTraffic {
        content: vec![*n; 32],
        requests: *requests,
        bytes: 10 * requests,
        vault: String::new(),
    };
    let tally = BucketCounters {
        requests,
        bytes: 10 * requests,
        latency_classes: vec![u32::try_from(latency::class(requests)).unwrap()],
        latency_counts: vec![requests],
        viewers: sketch(0..number),
        samples: vec![SampledCount {
            kind: 5,
            name: "DE".to_owned(),
            requests,
            bytes: 0,
            status: 0,
        }],
        ..BucketCounters::default()
    };
    let contents = contents.iter().map(taken).collect();
    let until_ms = at_ms + 60_000;
    let (names, keys) = (Vec::new(), Vec::new());
    IntervalTraffic {
        number,
        at_ms,
        until_ms,
        is_clock_skewed: false,
        tally,
        contents,
        has_vaults: true,
        names,
        keys,
        vault_samples: Default::default(),
    }
}

pub(crate) async fn turn(store: &Store) -> FencingToken {
    store.take_job("analytics", "test", Duration::ZERO).await.unwrap().unwrap()
}

/// Builds a sketch of these networks, as a node does.
pub(crate) fn sketch(networks: impl IntoIterator<Item = u64>) -> Vec<u8> {
    let mut registers = [0; SKETCH_REGISTERS];
    for network in networks {
        let hash = blake3::hash(&network.to_le_bytes());
        let hash = u64::from_le_bytes(hash.as_bytes()[..8].try_into().unwrap());
        let rank = u8::try_from((hash << 12).leading_zeros().min(52) + 1).unwrap();
        let register = &mut registers[usize::try_from(hash >> 52).unwrap()];
        *register = rank.max(*register);
    }
    encode_sketch(&registers)
}
