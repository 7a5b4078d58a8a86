//! The gRPC API, called from grpcurl and Python through server reflection.

use tokio::process::Command;
use wcdn_tests::{Fleet, bytes, grpc_peer, tools::tool, uploader::Uploader};

use crate::desk::printed;

const GUIDE: &str = include_str!("../../../docs/guides/api.md");

/// Returns the guide's code blocks in one language, with `address` as the server.
fn examples<const N: usize>(language: &str, address: &str) -> [String; N] {
    let fence = format!("```{language}\n");
    let blocks = GUIDE.split(&fence).skip(1).map(|rest| rest.split("```").next().unwrap());
    let blocks = blocks.map(|block| block.trim().replace("127.0.0.1:4501", address));
    Vec::from_iter(blocks).try_into().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_guides_examples_work_on_both_ports() {
    let fleet = Fleet::single(|topology| topology.control_plane = true).await;
    Uploader::of(&fleet).has_vault(serde_json::json!({"name": "media"})).await;
    let control_plane = fleet.cluster.control_plane().unwrap();
    let folders = [tool("grpcurl/bin"), tool("grpc/bin"), "/usr/bin".into(), "/bin".into()];
    let path = std::env::join_paths(folders).unwrap();
    let run = async |program: &str, script: &str| {
        let mut command = Command::new(program);
        command.env("PATH", &path).env("WCDN_API_KEY", &control_plane.key);
        printed(command.args(["-c", script])).await
    };
    for address in [control_plane.grpc, control_plane.http] {
        let [calls, failing_call] = examples("sh", &address.to_string());
        let output = run("sh", &format!("set -e\n{calls}")).await;
        for expected in ["wcdn.admin.v1.SiteService\n", "page_token", r#""name": "media""#] {
            assert!(output.contains(expected), "{address}: {output}");
        }
        let lists_edge_service = output.contains("wcdn.edge.v1.EdgeService");
        assert_eq!(lists_edge_service, address == control_plane.grpc, "{output}");

        let output = run("sh", &format!("! {failing_call} 2>&1")).await;
        assert!(output.contains(r#""reason": "VAULT_UNKNOWN""#), "{address}: {output}");

        let [program] = examples("python", &address.to_string());
        let output = run("python", &program).await;
        for expected in [r#"name: "media""#, r#"reason: "VAULT_UNKNOWN""#] {
            assert!(output.contains(expected), "{address}: {output}");
        }
    }
}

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
