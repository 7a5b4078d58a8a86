//! Every kind of read, with each mix of bad aggregators and unreachable storage nodes.

use std::ops::Range;

use bytes::Bytes;
use http::StatusCode;
use serde_json::json;
use wcdn_dev::Topology;
use wcdn_node::config::OriginSpec;
use wcdn_proto::{ByteSize, Span};
use wcdn_tests::{
    Fleet, bytes, eventually,
    script::{ScriptedOrigin, with_length},
};
use wcdn_walrus::quilt::NewPatch;

/// More than the 6 MiB that the edge holds of one blob.
const LARGE: usize = 6_500_000;

struct Read {
    name: &'static str,
    path: String,
    range: Option<Range<usize>>,
    body: Bytes,
}

fn small_memory(topology: &mut Topology) {
    topology.edge.cache.memory = ByteSize::mib(48);
    topology.edge.fetch.slice = ByteSize::mib(1);
    topology.max_body = 64 << 20;
}

async fn store_quilt(fleet: &Fleet, script: &Bytes, film: &Bytes) -> String {
    let file = |name: &str, data: &Bytes| NewPatch {
        identifier: name.into(),
        tags: Default::default(),
        data: data.clone(),
    };
    let files = vec![file("app.js", script), file("film", film)];
    format!("/cdn/{}", fleet.store_built(files, |_, _| {}).await.0)
}

async fn store_reads(fleet: &Fleet) -> Vec<Read> {
    let [small, medium, large] = [9_000, 1_500_000, LARGE].map(|length| bytes(1, length));
    let blob = async |body: &Bytes| format!("/cdn/{}", fleet.store(body.clone()).await);
    let large_path = blob(&large).await;
    let medium_quilt = store_quilt(fleet, &small, &large.slice(..4_500_000)).await;
    let large_quilt = store_quilt(fleet, &small, &large).await;
    let read = |name, path, range, body: &Bytes| Read { name, path, range, body: body.clone() };
    vec![
        read("a small blob", blob(&small).await, None, &small),
        read("a blob that can stream", blob(&medium).await, None, &medium),
        read("a blob in slices", large_path.clone(), None, &large),
        read("a range of it", large_path, Some(3_000_000..3_500_000), &large),
        read("a file of a quilt that fits", format!("{medium_quilt}/app.js"), None, &small),
        read("a file of a large quilt", format!("{large_quilt}/app.js"), None, &small),
        read("a large file of it", format!("{large_quilt}/film"), None, &large),
    ]
}

/// Checks each read at a cold edge that does not know the bad aggregators yet.
async fn check_reads(fleet: &mut Fleet, reads: &[Read], mix: &str, is_available: bool) {
    for Read { name, path, range, body } in reads {
        fleet.restart_edge(0, |_| {}).await;
        let url = fleet.edge(0, path);
        let reply = match range {
            Some(Range { start, end }) => {
                fleet.client.range(&url, &format!("bytes={start}-{}", end - 1)).await
            }
            None => fleet.client.get(&url).await,
        };
        let expected = body.slice(range.clone().unwrap_or(0..body.len()));
        let case = format!("{name}, {mix}: {} {:?}", reply.status, reply.headers);
        if reply.status.is_success() {
            assert!(expected.starts_with(&reply.body), "wrong bytes of {case}");
            assert!(reply.header("cache-status").ends_with("detail=full"), "{case}");
        } else {
            assert!(reply.status.is_server_error(), "{case}");
        }
        if is_available {
            assert!(reply.status.is_success() && reply.body == expected, "{case}");
        }
    }
}

#[tokio::test]
async fn no_wrong_byte_is_sent_and_one_honest_aggregator_is_enough() {
    let mut fleet = Fleet::single(small_memory).await;
    let reads = store_reads(&fleet).await;
    let (honest, corrupt) = (json!({}), json!({"corrupt": true}));
    let truncating = json!({"truncate_at": 5_000});
    let (unreachable, only_hashes) = (json!({"refuse": true}), json!({"without_slivers": true}));
    // A blob's ID decides which aggregator is first, so the honest one takes each place.
    let mixes = [
        (&unreachable, [&honest, &corrupt, &corrupt]),
        (&unreachable, [&corrupt, &honest, &truncating]),
        (&unreachable, [&unreachable, &corrupt, &honest]),
        (&unreachable, [&corrupt, &corrupt, &corrupt]),
        (&only_hashes, [&corrupt, &corrupt, &honest]),
        (&honest, [&corrupt, &honest, &corrupt]),
        (&honest, [&corrupt, &corrupt, &corrupt]),
    ];
    for (storage_nodes, aggregators) in mixes {
        fleet.fault_storage_nodes(storage_nodes.clone()).await;
        for (n, fault) in aggregators.into_iter().enumerate() {
            fleet.fault(n, fault.clone()).await;
        }
        let mix = format!("storage nodes {storage_nodes}, aggregators {}", json!(aggregators));
        check_reads(&mut fleet, &reads, &mix, aggregators.contains(&&honest)).await;
    }
}

#[tokio::test]
async fn two_aggregators_cannot_make_a_small_blob_large() {
    let mut fleet = Fleet::single(small_memory).await;
    let lie = |_: &str| with_length(b"wrong", 50_000_000);
    let liars = [ScriptedOrigin::start(lie).await, ScriptedOrigin::start(lie).await];
    fleet.fault_storage_nodes(json!({"refuse": true})).await;
    let mut origins = fleet.origins()[..1].to_vec();
    for (name, liar) in ["liar-1", "liar-2"].into_iter().zip(&liars) {
        origins.push(OriginSpec::new(name.parse().unwrap(), liar.url().parse().unwrap()));
    }
    // The honest aggregator comes last for a third of all IDs.
    for seed in 0..9 {
        fleet.restart_edge(0, |config| config.origins.clone_from(&origins)).await;
        let id = fleet.store(bytes(seed, 9_000)).await;
        let reply = fleet.get(&format!("/cdn/{id}")).await;
        assert_eq!((reply.status, &reply.body), (StatusCode::OK, &bytes(seed, 9_000)), "{seed}");
    }
    assert!(liars.iter().all(|liar| liar.requests() > 0));
}

#[tokio::test]
async fn computed_hashes_outlast_their_request_and_a_restart() {
    let state = tempfile::tempdir().unwrap();
    let mut fleet = Fleet::single(small_memory).await;
    let configure = |timeout| {
        let state_dir = state.path().to_owned();
        move |config: &mut wcdn_node::Config| {
            config.node.state_dir = Some(state_dir);
            config.fetch.first_byte_timeout = timeout;
            config.fetch.head_timeout = timeout;
        }
    };
    fleet.restart_edge(0, configure(Span::secs(2))).await;
    let body = bytes(2, LARGE);
    let id = fleet.store(body.clone()).await;
    fleet.fault_storage_nodes(json!({"refuse": true})).await;
    fleet.fault_all(json!({"hold_at": 3_000_000})).await;
    let waiting = fleet.get(&format!("/cdn/{id}")).await;
    assert_eq!(waiting.status, StatusCode::SERVICE_UNAVAILABLE, "{waiting:?}");
    assert!(!waiting.header("retry-after").is_empty());

    fleet.fault_all(json!({})).await;
    let saved = state.path().join("hashes").join(id.to_string());
    eventually("the hashes are saved", async || saved.metadata().is_ok_and(|it| it.len() > 0))
        .await;
    fleet.restart_edge(0, configure(Span::secs(30))).await;
    let url = fleet.edge(0, &format!("/cdn/{id}"));
    let part = fleet.client.range(&url, "bytes=0-99").await;
    assert_eq!((part.status, part.body), (StatusCode::PARTIAL_CONTENT, body.slice(..100)));
    assert_eq!(fleet.metric("wcdn_checks_total", r#"by="id""#).await, 0.0);
}
