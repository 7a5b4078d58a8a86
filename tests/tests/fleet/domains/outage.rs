//! Sites, custom domains and names while the control plane is down and edges crash.

use wcdn_dev::ports;
use wcdn_proto::{ByteSize, pb::admin::v1::CreateDeployRequest};
use wcdn_tests::{program::EdgeProcess, region, uploader::Uploader, walrus_sites};

use super::*;
use crate::names::changed;

const DOMAIN: &str = "www.customer.test";
const REMOVED_DOMAIN: &str = "old.customer.test";

const FIRST: &[(&str, &str)] =
    &[("index.html", "first page"), ("_redirects", "/* /index.html 200")];
const SECOND: &[(&str, &str)] =
    &[("index.html", "second page"), ("app-2.5f0e3a1b.js", "second script")];

async fn get(edge: &EdgeProcess, host: &str, path: &str) -> Reply {
    let url = format!("{}{path}", edge.url);
    Client::default().request(Method::GET, &url).header("host", host).send().await
}

/// Waits until a file, or any file in a folder, contains `text`.
async fn wait_until_saved(path: &Path, text: &str) {
    eventually(&format!("{} contains {text}", path.display()), async || {
        let grep =
            Command::new("grep").args(["-rqsaF", "--exclude=*.new", text]).arg(path).status();
        grep.await.unwrap().success()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn killed_edges_serve_every_site_and_undo_nothing_without_a_control_plane_or_walrus() {
    let (dns, data) = (NameServer::start().await, tempfile::tempdir().unwrap());
    let (certificate, mut tls) = (Deployed::new(&Issued::new()), None);
    let (mut fleet, _) = walrus_sites::fleet(|topology| {
        certificate.serve(topology);
        tls = Some(topology.edge.tls.clone());
        topology.regions = 1;
        topology.data = Some(data.path().to_owned());
        topology.control.sites.dns_servers = vec![dns.address()];
    })
    .await;
    let (api, owner, deployer) =
        (Api::of(&fleet), Uploader::of(&fleet), Deployer { operator: fleet.operator() });
    for site in ["blog", "gone"] {
        deployer.create_site(site).await;
        deployer.deploy(site, FIRST).await;
    }
    let mut edges = Vec::new();
    for name in ["busy", "idle"] {
        let (dir, tls_port) = (data.path().join("edges").join(name), ports::quiet().unwrap());
        let edge = EdgeProcess::of(&fleet, data.path(), name, |config| {
            (config.listen.tls, config.tls) =
                (Some(([127, 0, 0, 1], tls_port).into()), tls.clone().unwrap());
            config.walrus.n_shards = fleet.encoding.n_shards();
            let disk = &mut config.cache.disk;
            (disk.path, disk.size, disk.timeout) =
                (dir.join("cache"), ByteSize::mib(16), Span::secs(30));
        });
        edges.push((edge.await, dir, tls_port));
    }
    deployer.operator.sees(3).await;
    let root = data.path().join("root.pem");
    for host in [DOMAIN, REMOVED_DOMAIN] {
        api.verify(&dns, "blog", host).await;
    }
    assert!(api.upload(DOMAIN, DOMAIN, &root).await.0.status.is_success());
    walrus_sites::refresh(&deployer.operator, "docs.sui").await;
    deployer.deploy("blog", SECOND).await;
    let mut files = Vec::new();
    for vault in ["notes", "diary"] {
        owner.has_vault(json!({ "name": vault })).await;
        let file = owner.upload_to(vault, "a.txt", &vault.into()).await;
        owner.sees(&file, "certified", 0).await;
        files.push(format!("/files/{file}"));
    }
    deployer.operator.barrier().await;
    let purged = fleet.store("purged content".into()).await;
    let purged_path = format!("/cdn/{purged}");
    let removed = [
        ("gone.localhost", "/"),
        (REMOVED_DOMAIN, "/"),
        ("localhost", "/cdn/n/notes/a.txt"),
        ("localhost", "/cdn/n/diary/a.txt"),
    ];
    // Certificates and Walrus Sites are loaded after the receipt.
    for (_, dir, _) in &edges {
        wait_until_saved(&dir.join("sites/certificates"), DOMAIN).await;
        wait_until_saved(&dir.join("sites/manifests"), "/index.html").await;
        wait_until_saved(&dir.join("routes"), "/@docs").await;
    }
    let (busy, busy_dir, _) = &edges[0];
    for (host, path) in removed.into_iter().chain([("localhost", &*purged_path)]) {
        assert_eq!(get(busy, host, path).await.status, 200, "{host}{path}");
    }
    wait_until_saved(&busy_dir.join("names"), "diary").await;
    wait_until_saved(&busy_dir.join("cache"), "purged content").await;

    let draft = [("index.html", "a draft")];
    let preview = CreateDeployRequest { preview: true, ..sites::manifest("blog", &draft) };
    let preview = deployer.stage(preview, &draft).await;
    let domain = format!("/sites/blog/domains/{REMOVED_DOMAIN}");
    assert!(api.send(Method::DELETE, &domain, Value::Null).await.status.is_success());
    deployer.delete_site("gone").await;
    changed(&fleet, &owner, (Method::DELETE, &files[0]), &Value::Null).await;
    changed(&fleet, &owner, (Method::PATCH, "/vaults/diary"), &json!({"access": "private"})).await;
    deployer.operator.purge(&[purged]).await;
    deployer.roll_back("blog", "").await;
    deployer.publish(&preview).await;
    edges.iter_mut().for_each(|(edge, ..)| edge.kill());
    fleet.stop_control_plane().await;

    let served = [
        ("blog.localhost", "/", "first page"),
        ("blog.localhost", "/app-2.5f0e3a1b.js", "second script"),
        ("docs.wal.localhost", "/", "A home\n"),
    ];
    for is_walrus_up in [true, false] {
        for (edge, _, tls_port) in &mut edges {
            edge.start_again().await;
            eventually("the disk is ready", async || {
                edge.metric("wcdn_disk_state", "ready").await == 1.0
            })
            .await;
            assert_eq!(edge.metric("wcdn_sites_ready", "").await, 1.0);
            for (host, path, content) in served {
                let records = async || edge.metric("wcdn_disk_records", "").await;
                let before = records().await;
                let reply = get(edge, host, path).await;
                assert_eq!(reply.body, content, "{host}{path}, Walrus is up: {is_walrus_up}");
                assert!(reply.header("cache-status").contains("unconfirmed"), "{reply:?}");
                if reply.header("x-cache") == "MISS" && reply.header("x-source") != "disk" {
                    eventually("the file is on disk", async || records().await > before).await;
                }
            }
            assert_eq!(curl_port(*tls_port, DOMAIN, &root).await.as_deref(), Some("first page"));
            let purged = (!is_walrus_up).then_some(("localhost", &*purged_path));
            for (host, path) in removed.into_iter().chain(purged) {
                assert!(get(edge, host, path).await.status.as_u16() >= 400, "{host}{path}");
            }
        }
        fleet.fault_all(json!({"status": 500})).await;
        fleet.fault_storage_nodes(json!({"status": 500})).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn peers_supply_sites_and_names_only_to_an_edge_that_knows_what_it_confirmed() {
    let (mut fleet, deployer) = sites::fleet(|topology| {
        region::reading_through_each_other(topology);
        topology.regions = 1;
    })
    .await;
    region::know_each_other(&fleet).await;
    let owner = Uploader::of(&fleet);
    owner.has_vault(json!({"name": "notes"})).await;
    let file = owner.upload_to("notes", "a.txt", &"a note".into()).await;
    owner.sees(&file, "certified", 0).await;
    deployer.create_site("blog").await;
    deployer.deploy("blog", FIRST).await;
    let note = async |fleet: &Fleet, edge| {
        sites::get(fleet, edge, "localhost", "/cdn/n/notes/a.txt").await
    };
    let page = async |fleet: &Fleet, edge| sites::get(fleet, edge, "blog.localhost", "/").await;
    assert_eq!(note(&fleet, 0).await.body, "a note");
    deployer.operator.barrier().await;
    let dir = fleet.cluster.edges()[1].node().config().node.state_dir.clone().unwrap();
    wait_until_saved(&dir.join("peers"), "127.0.0.1").await;
    fleet.stop_control_plane().await;

    fs::remove_dir_all(dir.join("sites/manifests")).unwrap();
    // Without its replica, the edge needs a peer for the vault too.
    fleet.restart_edge(1, |config| config.names.vault_memory = wcdn_proto::ByteSize::mib(0)).await;
    region::know_each_other(&fleet).await;
    assert_eq!(page(&fleet, 1).await.body, "first page");
    assert_eq!(note(&fleet, 1).await.body, "a note");

    fleet.restart_edge(1, |config| config.cluster.serve_saved_state = false).await;
    fleet
        .restart_edge(2, |config| {
            (config.node.state_dir, config.control.start_grace) = (None, Span::secs(1))
        })
        .await;
    let blob = fleet.store("a blob".into()).await;
    for edge in [1, 2] {
        assert_eq!([page(&fleet, edge).await.status, note(&fleet, edge).await.status], [503, 503]);
        assert_eq!(
            sites::get(&fleet, edge, "localhost", &format!("/cdn/{blob}")).await.body,
            "a blob"
        );
        assert_eq!(fleet.metric_of(edge, "wcdn_sites_ready", "").await, 0.0);
        let ready =
            fleet.client.get(&format!("{}/readyz", fleet.cluster.edges()[edge].admin_url)).await;
        assert!(ready.body.starts_with(b"ready\nnot ready for sites"), "{ready:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edge_that_cannot_save_a_manifest_serves_the_site_and_reports_the_problem() {
    let (fleet, deployer) = sites::fleet(|topology| topology.regions = 1).await;
    let readiness = async || fleet.metric("wcdn_sites_ready", "").await;
    eventually("the edge is ready for sites", async || readiness().await == 1.0).await;
    let dir = fleet.cluster.edges()[0].node().config().node.state_dir.clone().unwrap();
    fs::create_dir_all(dir.join("sites")).unwrap();
    fs::write(dir.join("sites/manifests"), "not a folder").unwrap();
    deployer.create_site("blog").await;
    deployer.deploy("blog", FIRST).await;
    assert_eq!(sites::get(&fleet, 0, "blog.localhost", "/").await.body, "first page");
    eventually("the edge reports the failure", async || readiness().await == 0.0).await;
    let report = Api::of(&fleet).send(Method::POST, "/doctor", Value::Null).await.json();
    let check = report["checks"].as_array().unwrap().iter().find(|it| it["name"] == "edge-sites");
    assert!(check.is_some_and(|it| it.to_string().contains("loaded or saved")), "{report}");

    fs::remove_file(dir.join("sites/manifests")).unwrap();
    deployer.deploy("blog", SECOND).await;
    eventually("the edge has recovered", async || readiness().await == 1.0).await;
}
