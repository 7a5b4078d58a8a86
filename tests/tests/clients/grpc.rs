//! The gRPC API, called from Python through server reflection.

use wcdn_tests::{Fleet, bytes, grpc_peer};

#[tokio::test]
async fn a_program_in_python_purges_without_generated_code() {
    let fleet = Fleet::with(|topology| topology.control_plane = true).await;
    let id = fleet.store(bytes(22, 5_000)).await;
    fleet.everywhere(&format!("/cdn/{id}")).await;
    let control_plane = fleet.cluster.control_plane().unwrap();
    let found = grpc_peer::purge(control_plane.grpc, &control_plane.key, &id.to_string()).await;
    assert!(found.services.contains(&"wcdn.admin.v1.AdminService".to_owned()), "{found:?}");
    assert_eq!(found.change["kind"], "purge");
    let last = found.receipts.last().expect("a receipt");
    assert_eq!(last["complete"], serde_json::json!(true));
    let nodes = last["nodes"].as_array().unwrap();
    assert_eq!(nodes.len(), 3);
    assert!(nodes.iter().all(|node| node["state"] == "NODE_STATE_APPLIED"), "{nodes:?}");
    for edge in 0..3 {
        let reply = fleet.client.get(&fleet.edge(edge, &format!("/cdn/{id}"))).await;
        assert_eq!((reply.status.as_u16(), reply.header("x-cache")), (200, "MISS"), "edge {edge}");
    }
}
