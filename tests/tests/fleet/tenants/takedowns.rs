//! Blocks by URL, hosts that serve nothing, reserved site names and deleted files.

use http::Method;
use serde_json::{Value, json};
use wcdn_tests::{bytes, eventually};

use crate::support::{
    account::{success, text},
    network::{Database, Network},
};

on_both_databases!(
    a_block_covers_the_same_bytes_in_batches_and_names_their_owners,
    hosts_without_a_site_serve_nothing,
    operators_list_release_and_reserve_site_names,
    deleting_a_file_reports_what_remains_and_drops_its_pin,
);

#[tokio::test]
async fn a_site_url_resolves_as_on_the_edge_and_never_to_another_tenants_file() {
    let network = Network::start(Database::Sqlite, |_| {}).await;
    let (ann, bob, operator) =
        (network.tenant("ann").await, network.tenant("bob").await, &network.operator);
    let id = text(&bob.store("bob", "logo.txt", "logo").await["blobId"]);
    let (by_id, by_aggregator) = (format!("cdn/{id}"), format!("v1/blobs/{id}"));
    let rules = "/old /docs/ 301\n/app/* /shell.html 200\n/away https://example.com/ 302";
    ann.host("shop", &[("index.html", "0"), ("old.5f0e3a1b.js", "old")]).await;
    let files = [
        ("cdn/n/bob/logo.txt", "1"),
        (&by_id, "2"),
        (&by_aggregator, "3"),
        ("docs/index.html", "4"),
        ("shell.html", "5"),
        ("caf\u{e9}, 1.txt", "6"),
        ("index.html", "7"),
        ("ipns/a.example", "8"),
        ("404.html", "missing"),
        ("_redirects", rules),
    ];
    ann.sites.deploy("shop", &files).await;

    let site = "http://shop.localhost";
    let paths = [
        "cdn/n/bob/logo.txt",
        &by_id,
        &by_aggregator,
        "app/a?b=1",
        "caf%C3%A9,%201.txt",
        "old.5f0e3a1b.js",
    ];
    let spellings = [
        ("http://shop.localhost/old", "docs/"),
        ("HTTPS://user@SHOP.localhost.:8443/a/../docs#top", "docs/"),
        ("hxxps://shop[.]localhost/shell", "app/b"),
        ("shop.localhost/docs/", "docs/"),
        ("shop[dot]localhost/docs/", "docs/"),
        ("shop.localhost/", ""),
    ];
    let urls = paths.map(|path| (format!("{site}/{path}"), path));
    for (reported, path) in
        urls.into_iter().chain(spellings.map(|(url, path)| (url.to_owned(), path)))
    {
        operator.run(&format!("block {reported} --wait")).await;
        network.assert_status(&format!("{site}/{path}"), 451).await;
        network.assert_status("http://cdn.test/cdn/n/bob/logo.txt", 200).await;
        operator.run(&format!("unblock {reported} --wait")).await;
        network.assert_status(&format!("{site}/{path}"), 200).await;
    }
    for path in ["missing", "away", &format!("cdn/{id},{id}")] {
        operator.assert_fails(&format!("block {site}/{path}"), "wcdn sites suspend").await;
    }
    ann.rest.has_vault(json!({"name": "shop.localhost"})).await;
    operator.assert_fails("block shop.localhost/shell.html", "names both a host and a vault").await;
    operator.assert_fails("purge shop.localhost/shell.html", "names both a host and a vault").await;
    operator.cli.write("two.txt", "hxxps://shop[.]localhost/old, shop.localhost/shell");
    operator.assert_fails("blocks import two.txt", "one ID per line").await;
    let unknown = "is not on a deployed site";
    operator.assert_fails(&format!("block http://none.localhost/cdn/{id}"), unknown).await;
    bob.assert_fails(&format!("purge {site}/"), unknown).await;
    assert!(network.fleet.operator().blocks().await.is_empty());

    // A purge removes a file of an earlier deploy, so only its own tenant may send one.
    let kept = format!("{site}/old.5f0e3a1b.js");
    bob.assert_fails(&format!("purge {kept}"), unknown).await;
    ann.run(&format!("purge {kept} --dry-run")).await;
    network.fleet.operator().barrier().await;
    network.assert_status(&kept, 200).await;
    ann.run(&format!("purge {kept} --wait")).await;
    network.assert_status(&kept, 404).await;

    operator.run(&format!("preload {site}/{by_id}")).await;
    operator.run(&format!("pin {site}/{by_id}")).await;
    assert_eq!(operator.run_json(&format!("explain {site}/{by_id}")).await["pinned"], true);
    assert_eq!(operator.run_json(&format!("explain {id}")).await["pinned"], false);

    operator.cli.write("wrong.txt", format!("# report\n{id}\n{site}/missing\n"));
    operator.assert_fails("blocks import wrong.txt", "line 3").await;
    operator.cli.write("report.csv", format!("URL,Reason\r\n{site}/{by_id},phishing\r\n"));
    operator
        .cli
        .write("ipns.txt", format!("{site}/ipns/a.example\nhttps://gateway.test/ipns/a.example\n"));
    assert_eq!(operator.run_json("blocks import ipns.txt").await["notServed"]["ipns"], 1);
    operator.run("blocks import report.csv").await;
    network.fleet.operator().barrier().await;
    network.assert_status(&format!("{site}/ipns/a.example"), 451).await;
    network.assert_status(&format!("{site}/{by_id}"), 451).await;
    network.assert_status(&format!("http://cdn.test/{by_id}"), 200).await;
}

async fn a_block_covers_the_same_bytes_in_batches_and_names_their_owners(database: Database) {
    let network = Network::start(database, |_| {}).await;
    let (ann, bob, operator) =
        (network.tenant("ann").await, network.tenant("bob").await, &network.operator);
    ann.run("vaults update ann --batch --batch-delay 1h").await;

    success(ann.s3(Method::PUT, "/ann/pending", "shared").await);
    bob.store("bob", "copy", "shared").await;
    let url = ann.presign(&Method::GET, "/ann/pending").await;
    for name in ["ann/pending", &url] {
        let output = operator.run(&format!("block {name} --wait")).await;
        assert!(output.contains("blocked too: bob\n"), "{output}");
        network.assert_status(&url, 403).await;
        network.assert_status("http://cdn.test/cdn/n/bob/copy", 451).await;
        operator.run(&format!("unblock {name} --wait")).await;
        network.assert_status(&url, 200).await;
    }

    // The control plane has never seen these bytes.
    let id = network.fleet.store(bytes(1, 5_000)).await;
    operator.run(&format!("block {id} --wait")).await;
    success(ann.s3(Method::PUT, "/ann/later", bytes(1, 5_000)).await);
    assert_eq!(ann.s3(Method::GET, "/ann/later", "").await.status, 403);
    bob.run("vaults update bob --batch").await;
    success(bob.s3(Method::PUT, "/bob/later", bytes(1, 5_000)).await);
    let named = "http://cdn.test/cdn/n/bob/later";
    eventually("the batch is stored", async || {
        let status = network.visit(named).await.status;
        assert_ne!(status, 200);
        status == 451
    })
    .await;
    operator.run(&format!("unblock {id} --wait")).await;
    success(ann.s3(Method::GET, "/ann/later", "").await);

    // The upload comes first, so the block is extended to its CID.
    let id = network.fleet.store(bytes(2, 5_000)).await;
    success(ann.s3(Method::PUT, "/ann/earlier", bytes(2, 5_000)).await);
    operator.run(&format!("block {id} --wait")).await;
    assert_eq!(ann.s3(Method::GET, "/ann/earlier", "").await.status, 403);
    assert_eq!(network.fleet.operator().blocks().await.len(), 2, "the blob ID and the CID");
}

async fn hosts_without_a_site_serve_nothing(database: Database) {
    let network = Network::start(database, |_| {}).await;
    let (ann, bob) = (network.tenant("ann").await, network.tenant("bob").await);
    ann.store("ann", "login.html", "login").await;
    bob.host("shop", &[("index.html", "shop")]).await;
    network.add_domain("shop", "removed.test").await;
    let home = async || network.visit("http://removed.test/").await.body;
    eventually("the domain is served", async || home().await == "shop").await;
    bob.post("/sites/shop/domains", json!({"host": "pending.test"})).await;
    success(bob.send(Method::DELETE, "/sites/shop/domains/removed.test", Value::Null).await);
    eventually("the domain is removed", async || home().await != "shop").await;

    let url = |host| format!("http://{host}/cdn/n/ann/login.html");
    eventually("the edge knows the claim", async || {
        network.visit(&url("pending.test")).await.status == 404
    })
    .await;
    for host in ["pending.test", "removed.test", "none.localhost", "www.shop.localhost"] {
        network.assert_status(&url(host), 404).await;
        network
            .operator
            .assert_fails(&format!("block {}", url(host)), "not on a deployed site")
            .await;
    }
    network.assert_status(&url("cdn.test"), 200).await;
    network
        .operator
        .assert_fails(&format!("block {}", url("pending.test")), "only the URL's path")
        .await;
    network.operator.run("block /cdn/n/ann/login.html --wait").await;
    network.assert_status(&url("cdn.test"), 451).await;
}

async fn operators_list_release_and_reserve_site_names(database: Database) {
    let network = Network::start(database, |topology| {
        topology.control.sites.reserved_hosts = vec!["api.localhost".to_owned()];
    })
    .await;
    let (ann, bob, operator) =
        (network.tenant("ann").await, network.tenant("bob").await, &network.operator);
    ann.sites.create_site("shop").await;
    assert_eq!(
        operator.send(Method::POST, "/reserved-names", json!({"name": "shop"})).await.status,
        409
    );
    ann.sites.delete_site("shop").await;
    operator.run("sites reserve admin").await;
    operator.run("sites reserve brand --owner ann").await;
    let list = operator.get("/reserved-names?kind=site").await;
    let names = list["items"].as_array().unwrap().iter().map(|it| [&it["name"], &it["owner"]]);
    assert_eq!(Vec::from_iter(names), [["admin", ""], ["brand", "ann"], ["shop", "ann"]]);

    for name in ["admin", "api", "brand", "shop"] {
        let reply = bob.send(Method::POST, "/sites", json!({"name": name})).await;
        assert_eq!(reply.status, 409, "{name}: {reply:?}");
    }
    bob.assert_fails("sites release shop", "KEY_LIMITED_TO_VAULTS").await;
    operator.run("sites release shop").await;
    bob.sites.create_site("shop").await;
    ann.sites.create_site("brand").await;
}

async fn deleting_a_file_reports_what_remains_and_drops_its_pin(database: Database) {
    let network = Network::start(database, |_| {}).await;
    let (ann, operator) = (network.tenant("ann").await, &network.operator);
    let id = text(&ann.store("ann", "a", "same").await["blobId"]);
    ann.store("ann", "b", "same").await;
    operator.run("pin ann/a").await;
    for (name, is_pinned) in [("a", true), ("b", false)] {
        let output = ann.run(&format!("files rm ann/{name} --yes --wait")).await;
        assert!(
            output.contains("stays readable on Walrus until") && output.contains(&id),
            "{output}"
        );
        assert_eq!(operator.run_json(&format!("explain {id}")).await["pinned"], is_pinned);
    }
    network.assert_status(&format!("http://cdn.test/cdn/{id}"), 403).await;

    let versions = [ann.store("ann", "c", "one").await, ann.store("ann", "c", "two").await];
    ann.assert_fails("files rm ann/c --yes --block", "KEY_LIMITED_TO_VAULTS").await;
    operator.run("files rm ann/c --yes --block --wait").await;
    for version in versions {
        network
            .assert_status(&format!("http://cdn.test/cdn/{}", text(&version["blobId"])), 451)
            .await;
    }
}

#[tokio::test]
async fn a_wrong_length_from_one_aggregator_does_not_end_block_matching() {
    let network = Network::start(Database::Sqlite, |_| {}).await;
    let ann = network.tenant("ann").await;
    ann.run("vaults update ann --batch --batch-delay 1h").await;
    // Aggregators are tried in random order, so several blobs are needed. An import gives each a single first attempt.
    let mut list = String::new();
    for n in 0..8 {
        let id = network.fleet.store(bytes(n, 500)).await;
        list.push_str(&format!("{id}\n"));
        success(ann.s3(Method::PUT, &format!("/ann/{n}"), bytes(n, 500)).await);
    }
    network.fleet.fault(0, json!({"extra_bytes": 16 << 20})).await;
    network.operator.cli.write("list.txt", list);
    network.operator.run("blocks import list.txt").await;
    for n in 0..8 {
        let path = format!("/ann/{n}");
        let is_blocked = async || ann.s3(Method::GET, &path, "").await.status == 403;
        eventually("the copy is blocked", is_blocked).await;
    }
}

#[tokio::test]
async fn lists_and_the_site_option_select_the_intended_files() {
    let network = Network::start(Database::Sqlite, |_| {}).await;
    let ann = network.tenant("ann").await;
    let operator = &network.operator;
    success(ann.s3(Method::PUT, "/ann/press", "one").await);
    success(ann.s3(Method::PUT, "/ann/press%20photo.txt", "two").await);

    operator.cli.write("urls.txt", "http://cdn.test/cdn/n/ann/press photo.txt\r\n");
    operator.cli.write("names.txt", "ann/press photo.txt\r\n");
    for command in ["purge --from-file", "blocks import"] {
        operator.assert_fails(&format!("{command} urls.txt"), "double quotes").await;
        operator.run(&format!("{command} names.txt")).await;
    }
    assert_eq!(ann.s3(Method::GET, "/ann/press%20photo.txt", "").await.status, 403);
    success(ann.s3(Method::GET, "/ann/press", "").await);

    ann.host("shop", &[("index.html", "shop")]).await;
    assert_eq!(operator.run_json("purge --site shop --dry-run").await["ids"], 1);
    ann.run("purge --site shop --wait").await;
    operator.assert_fails("purge --site shoop", "shoop").await;
    for part in ["/index.html", "--prefix index", "--pattern *.html", "--from-file names.txt"] {
        operator.assert_fails(&format!("purge --site shop {part}"), "by its URL").await;
    }

    operator.cli.write("typo.txt", "# names\nann/press\nann/my fiel.txt\n");
    for command in ["purge", "purge --dry-run", "blocks create", "blocks delete"] {
        operator
            .assert_fails(&format!("{command} --from-file typo.txt"), "line 3 of the list is")
            .await;
    }
}

#[tokio::test]
async fn existing_names_decide_whether_a_listed_url_has_a_note() {
    let network = Network::start(Database::Sqlite, |_| {}).await;
    let ann = network.tenant("ann").await;
    let operator = &network.operator;
    ann.run("vaults create ann.docs --access public --batch=false").await;
    for name in ["annual", "annual%20report", "a.txt", "a.txt%20copy"] {
        success(ann.s3(Method::PUT, &format!("/ann.docs/{name}"), name).await);
    }
    for command in ["purge --from-file list.txt", "blocks import list.txt --dry-run"] {
        for vault in ["http://cdn.test/cdn/n/ann.docs", "ann.docs"] {
            for line in ["annual report", "a.txt copy, court order"] {
                operator.cli.write("list.txt", format!("{vault}/{line}"));
                operator.assert_fails(command, "double quotes").await;
            }
            let list = format!("{vault}/annual see proof.png\n\"{vault}/annual report\"");
            operator.cli.write("list.txt", list);
            operator.run(command).await;
        }
    }
    assert_eq!(operator.run_json("blocks import list.txt --lenient").await["blocked"], 0);
}
