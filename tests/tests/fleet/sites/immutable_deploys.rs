//! The files of deploys: their protection from the file APIs, and their paths in analytics and events.

use http::Method;
use serde_json::{Value, json};
use wcdn_tests::eventually;

use crate::support::{
    account::{success, text, xml_text},
    network::{Database, Network},
};

on_both_databases!(
    every_api_rejects_changes_to_a_live_file,
    retained_files_warn_and_force_needs_the_write_scope,
    analytics_and_events_have_the_path_on_the_site,
);

const HOME: &str = "http://blog.localhost/";
const LIVE: &str = "the live deploy of site \"blog\" serves \"/index.html\"";

/// Deploys a site with one page, and returns the ID and name of the page's file.
async fn host_page(network: &Network) -> (String, String) {
    network.operator.host("blog", &[("index.html", "one")]).await;
    let files = network.operator.get("/files?vault=site-blog").await;
    (text(&files["items"][0]["id"]), text(&files["items"][0]["name"]))
}

async fn every_api_rejects_changes_to_a_live_file(database: Database) {
    let network = Network::start(database, |_| {}).await;
    let (user, (id, name)) = (&network.operator, host_page(&network).await);
    let purchases = network.purchases().await;
    user.cli.write("other.html", "other");
    for line in [
        format!("files trash {id}"),
        format!("files rm {id} --block --yes"),
        format!("files mv {id} site-blog/moved.html"),
        format!("upload other.html --vault site-blog --name {name}"),
        "vaults empty site-blog --yes".to_owned(),
    ] {
        user.assert_fails(&line, LIVE).await;
    }
    for (method, suffix) in [(Method::DELETE, ""), (Method::POST, "/trash")] {
        let reply = user.send(method, &format!("/files/{id}{suffix}"), Value::Null).await;
        assert_eq!(reply.code(), "FILE_IN_DEPLOY");
    }
    for (method, body) in [(Method::PUT, "other"), (Method::DELETE, "")] {
        let reply = user.s3(method, &format!("/site-blog/{name}"), body).await;
        assert_eq!(xml_text(&reply, "Code"), "AccessDenied");
    }

    user.cli.write("same.html", "one");
    let header = "--header content-type:text/css";
    user.run(&format!("upload same.html --vault site-blog --name {name} {header}")).await;
    let file = user.get(&format!("/files/{id}")).await;
    assert!(file["versions"] == 1 && text(&file["contentType"]).starts_with("text/html"), "{file}");
    assert_eq!(network.purchases().await, purchases);

    let printed = user.run("vaults update site-blog --access private").await;
    assert!(printed.contains("site \"blog\" stays public"), "{printed}");
    assert_eq!(network.assert_status(HOME, 200).await.body, "one");
    let printed = user.run("vaults delete site-blog --files --yes").await;
    assert!(printed.contains("holds site \"blog\""), "{printed}");
}

async fn retained_files_warn_and_force_needs_the_write_scope(database: Database) {
    let network = Network::start(database, |_| {}).await;
    let (user, (id, name)) = (&network.operator, host_page(&network).await);
    let ci =
        network.key(json!({"name": "ci", "scopes": ["files:upload"], "allTenants": true})).await;
    let overwrite = format!("upload other.html --vault site-blog --name {name} --force");
    for account in [user, &ci] {
        account.cli.write("other.html", "other");
    }
    ci.assert_fails(&overwrite, LIVE).await;
    assert!(user.run(&overwrite).await.contains(LIVE));
    user.assert_fails(&format!("files delete-version {id} 1"), LIVE).await;
    user.run(&format!("files rollback {id} 1")).await;
    user.assert_fails(&format!("files rollback {id} 2"), LIVE).await;
    assert!(user.run(&format!("files trash {id} --force --wait")).await.contains(LIVE));
    user.run(&format!("files restore {id} --wait")).await;

    user.sites.deploy("blog", &[("index.html", "two")]).await;
    ci.assert_fails(&overwrite, "a retained deploy").await;
    let deleted = success(user.send(Method::DELETE, &format!("/files/{id}"), Value::Null).await);
    assert!(text(&deleted.json()["warning"]).contains("a retained deploy"));
}

async fn analytics_and_events_have_the_path_on_the_site(database: Database) {
    let network = Network::start(database, |_| {}).await;
    let (user, (id, name)) = (&network.operator, host_page(&network).await);
    // The file keeps the name of its first path.
    user.sites.deploy("blog", &[("index.html", "two"), ("old.html", "one")]).await;
    network.assert_status("http://blog.localhost/old.html", 200).await;
    let top = async || user.get("/analytics/top?kind=name").await["items"][0].clone();
    eventually("the edge has reported", async || top().await["path"] == "/old.html").await;
    assert_eq!(top().await["name"], format!("site-blog/{name}"));
    assert!(user.run("stats --top content").await.contains("blog/old.html"));

    user.run(&format!("files tag {id} archived")).await;
    eventually("the update is audited", async || {
        user.get("/audit?action=file.update").await["items"][0]["detail"]["path"] == "/old.html"
    })
    .await;
}
