use super::*;
use crate::Topology;

#[tokio::test]
async fn the_largest_banner_fits_25_lines_and_starts_with_the_dashboard() {
    let mut topology = Topology { latency: Latency::MAINNET, ..Topology::for_tests() };
    topology.enable_walrus_sites();
    let mut cluster = Cluster::start_infrastructure(&topology).await.unwrap();
    cluster.host_sites_at(4510);
    let run = ProcessInfo { pid: 4242, command: "wcdn-node".to_owned() };
    let run = Some(&run);
    let regions = ["us-west", "eu-west", "asia-pacific"].map(|region| [region; 5]);
    let edge = |region| Edge { region, url: "http://edge", admin_url: "http://edge-admin", run };
    let control_plane = |n| ControlPlane {
        grpc: format!("grpc-{n}"),
        http: format!("http-{n}"),
        s3: Some(format!("s3-{n}")),
        admin: format!("admin-{n}"),
        key: "wcdn_key",
        run,
    };
    let banner = Banner {
        infrastructure: &cluster,
        edges: regions.into_iter().flatten().map(edge).collect(),
        control_planes: (0..5).map(control_plane).collect(),
        read_only_key: Some("wcdn_reader".to_owned()),
    };

    let (text, verbose) = (banner.text(None), banner.verbose_text(None));
    // Leaves room for the PostgreSQL row, and for the PATH line where the CLI is not built.
    assert!(text.lines().filter(|line| !line.contains("export PATH")).count() <= 25 - 2, "{text}");
    assert!(text.contains("http://docs.wal.localhost:4510 "), "{text}");
    assert!(text.contains("(Walrus simulator, mainnet latency profile)"), "{text}");
    let steps = ["wcdn login 'http://http-0/#key=wcdn_key'", "wcdn vaults create", "wcdn upload"];
    assert!(steps.map(|step| text.find(step).unwrap()).is_sorted(), "{text}");
    for text in [&text, &verbose] {
        assert!(text.starts_with("  Dashboard        http://http-0/#key=wcdn_key\n"), "{text}");
        let keys: Vec<_> = text.lines().filter(|line| line.starts_with("  API key")).collect();
        assert_eq!(keys, ["  API key          wcdn_key"]);
        assert!(text.lines().last().unwrap().contains("Ctrl-C drains"), "{text}");
    }
    for detail in ["http://edge-admin", "admin-4", "aggregator 3", "PID 4242"] {
        assert!(verbose.contains(detail), "{detail} is missing in {verbose}");
    }
    cluster.stop().await;
}

#[test]
fn custom_key_is_percent_encoded_for_urls() {
    assert_eq!(encoded("wcdn_4f8k2m9q1r_0a-b.c~d"), "wcdn_4f8k2m9q1r_0a-b.c~d");
    assert_eq!(encoded("50%+\"&key=#1"), "50%25%2B%22%26key%3D%231");
}
