//! Failing paths and referrers of each site and vault, in analytics and in the access log.

use http::Method;
use serde_json::{Value, json};
use wcdn_tests::{bytes, eventually};

use crate::support::{
    account::{Account, text},
    network::{Database, Network},
};

on_both_databases!(tenants_see_only_their_own_failing_paths_and_referrers);

const FILM_BYTES: usize = 1 << 20;

/// Returns the entries of a ranking as "requests name".
async fn ranking(account: &Account, query: &str) -> Vec<String> {
    let top = account.get(&format!("/analytics/top?{query}")).await;
    let line = |item: &Value| format!("{} {}", item["requests"], text(&item["name"]));
    top["items"].as_array().unwrap().iter().map(line).collect()
}

async fn tenants_see_only_their_own_failing_paths_and_referrers(database: Database) {
    let logs = tempfile::tempdir().unwrap();
    let log = logs.path().join("access.log");
    let network = Network::start(database, |it| it.edge.access_log.to = log.clone()).await;
    let Network { fleet, operator, .. } = &network;
    let ann = network.tenant("ann").await;
    let bob = network.tenant("bob").await;
    bob.host("blog", &[("index.html", "home")]).await;
    // These files stay pending. The small S3 object has no blob ID until it is stored.
    ann.rest.has_vault(json!({"name": "media", "batch": true, "batchDelay": 3_600})).await;
    let film_id = ann.rest.upload_to("media", "film.bin", &bytes(1, FILM_BYTES)).await;
    assert_eq!(ann.s3(Method::PUT, "/media/note.txt", "note").await.status, 200);

    let film = fleet.edge(0, "/cdn/n/media/film.bin");
    let request = fleet.client.request(Method::GET, &film);
    let reply = request.header("referer", "https://forum.example/topic?secret").send().await;
    assert_eq!(reply.body.len(), FILM_BYTES);
    network.assert_status(&fleet.edge(0, "/cdn/n/media/note.txt"), 200).await;
    let link = ann.post("/links", json!({"vault": "media", "path": "film.bin"})).await;
    let wrong_link = text(&link["path"]).replace("film.bin", "other.bin");
    network.assert_status(&fleet.edge(0, &wrong_link), 403).await;
    for _ in 0..2 {
        network.assert_status("http://blog.localhost/gone.css?v=1", 404).await;
    }

    let failures = ["2 404 site-blog/gone.css", "1 403 media/other.bin"];
    eventually("the edge has reported", async || {
        ranking(operator, "kind=failure").await == failures
            && ranking(operator, "kind=referrer").await == ["1 forum.example"]
            && ranking(&ann, "kind=name").await.len() == 2
    })
    .await;
    assert_eq!(ranking(&bob, "kind=failure").await, failures[..1]);
    assert_eq!(ranking(&ann, "kind=failure").await, failures[1..]);
    assert_eq!(ranking(operator, "kind=failure&vault=media").await, failures[1..]);
    assert_eq!(ranking(&bob, "kind=status").await, ["2 404"]);
    assert!(ranking(&bob, "kind=referrer").await.is_empty());
    bob.assert_fails("stats --top failure --vault media", "VAULT_UNKNOWN").await;
    for account in [&ann, operator] {
        let top = account.run_json("stats --top referrer --by-bytes").await;
        assert_eq!(top["top"][0]["bytes"], FILM_BYTES);
        assert_eq!(top["top"][0]["sampled"], true);
    }
    let printed = bob.run("stats --site blog").await;
    assert!(printed.contains(" blog/gone.css") && printed.contains("404"), "{printed}");
    let printed = bob.run("stats --top failure --by-bytes").await;
    assert!(printed.contains("BYTES"), "{printed}");
    let csv = bob.run("stats --top failure --csv").await;
    assert!(csv.starts_with("name,requests,bytes,file,status\nblog/gone.css,2,"), "{csv}");
    assert!(csv.trim_end().ends_with(",404"), "{csv}");
    let printed = ann.run("stats --vault media").await;
    assert!(printed.contains("forum.example") && printed.contains("~1"), "{printed}");

    let contents = ann.get("/analytics/top?kind=content&by=bytes").await;
    assert_eq!(contents["items"][0]["file"], "media/film.bin");
    assert_eq!(contents["items"][1]["file"], "media/note.txt");

    let vault = format!("\"vault\":{}", ann.get("/vaults/media").await["id"]);
    let read_log = || std::fs::read_to_string(&log).unwrap();
    eventually("the requests are logged", async || read_log().matches(&vault).count() == 3).await;
    assert!(read_log().contains(r#""referrer":"https://forum.example/""#));
    assert!(!read_log().contains("secret"));

    // In its batch, the film gets another ID, but keeps one row.
    ann.run("vaults update media --batch-delay 1s").await;
    ann.rest.sees(&film_id, "certified", 1).await;
    network.assert_status(&film, 200).await;
    eventually("both requests are in one row", async || {
        let top = ann.get("/analytics/top?kind=content&by=bytes&limit=1").await;
        top["items"][0]["requests"] == 2 && top["items"][0]["file"] == "media/film.bin"
    })
    .await;
}
