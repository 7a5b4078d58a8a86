//! Sites and deploys: manifests, publishing, rollback, retention and tenant isolation.

use serde_json::{Value, json};

use crate::{
    files::upload,
    sites_fixture::{Files, Hosting, RETAINED_DEPLOYS, manifest, success, text},
    stage::Answer,
    webhooks::Receiver,
};

const HOME_PAGE: Files<'static> = &[("index.html", "home")];

#[track_caller]
fn assert_error(response: &Answer, status: u16, code: &str) {
    assert_eq!((response.status.as_u16(), &*response.code()), (status, code), "{response:?}");
}

/// Returns one field of each item in a list.
fn column(items: &Value, field: &str) -> Vec<String> {
    items.as_array().unwrap().iter().map(|item| text(&item[field])).collect()
}

#[tokio::test]
async fn a_deploy_requests_only_missing_content_and_goes_live_once_it_is_stored() {
    let hosting = Hosting::start().await;
    let ann = hosting.tenant("ann").await;
    let site = ann.get(&ann.site).await;
    assert_eq!(
        (&site["url"], &site["liveDeploy"]),
        (&json!("https://ann.sites.test/"), &json!(null))
    );

    let files = [("index.html", "one"), ("a.js", "script"), ("copy/a.js", "script")];
    let created = ann.create(manifest(&files)).await;
    let first = created.json();
    assert_eq!(created.status, 201);
    assert_eq!(created.header("location"), format!("/api/v1{}", ann.deploy_path(&first)));
    assert_eq!(column(&first["missing"], "path"), ["a.js", "index.html"]);
    assert_eq!((&first["state"], &first["missingFiles"]), (&json!("uploading"), &json!(3)));
    assert_error(&ann.publish(&first).await, 409, "DEPLOY_NOT_READY");
    ann.complete(&first, &files).await;
    assert_eq!(ann.live_deploy().await, Value::Null);
    let published = success(&ann.publish(&first).await);
    assert_eq!((&published["state"], &published["bytes"]), (&json!("live"), &json!(15)));
    assert_eq!(published["url"], format!("https://{}--ann.sites.test/", text(&first["id"])));
    ann.get(&format!("/changes/{}?wait=1s", text(&published["change"]["id"]))).await;
    assert_eq!(success(&ann.publish(&first).await)["state"], "live");

    let second = ann.prepare(&[("index.html", "two"), ("moved/b.js", "script")]).await;
    assert_eq!(column(&second["missing"], "path"), ["index.html"]);
    success(&ann.publish(&second).await);

    let mut preview = manifest(&files);
    preview["preview"] = json!(true);
    let preview = success(&ann.create(preview).await);
    assert_eq!((&preview["state"], &preview["missing"]), (&json!("ready"), &json!([])));
    success(&ann.publish(&preview).await);
    assert_eq!(ann.live_deploy().await, second["id"]);

    let page = ann.get(&format!("{}/deploys?limit=2", ann.site)).await;
    assert_eq!(column(&page["items"], "state"), ["preview", "live"]);
    let page = ann.get(&format!("{}/deploys?cursor={}", ann.site, text(&page["next"]))).await;
    assert_eq!(column(&page["items"], "state"), ["superseded"]);
}

#[tokio::test]
async fn a_hash_grants_neither_the_content_of_another_tenant_nor_wrong_bytes() {
    let hosting = Hosting::start().await;
    let (ann, bob) = (hosting.tenant("ann").await, hosting.tenant("bob").await);
    let anns = ann.deploy_page("home").await;
    let bobs = success(&bob.create(manifest(HOME_PAGE)).await);
    assert_eq!(column(&bobs["missing"], "path"), ["index.html"]);
    assert_error(&bob.publish(&bobs).await, 409, "DEPLOY_NOT_READY");
    assert_error(&bob.publish(&anns).await, 404, "DEPLOY_UNKNOWN");
    assert_error(&bob.roll_back(&anns).await, 404, "DEPLOY_UNKNOWN");

    bob.upload(&bobs["missing"][0], "fake").await;
    bob.wait_for("/files", |files| files["items"][0]["status"] == "certified").await;
    assert_eq!(bob.get(&bob.deploy_path(&bobs)).await["missingFiles"], 1);
    assert_error(&bob.publish(&bobs).await, 409, "DEPLOY_NOT_READY");
    let again = success(&bob.create(manifest(HOME_PAGE)).await);
    assert_eq!(again["missing"], bobs["missing"]);

    bob.complete(&bobs, HOME_PAGE).await;
    assert_eq!(success(&bob.publish(&bobs).await)["state"], "live");
}

#[tokio::test]
async fn a_site_name_is_a_dns_label_that_stays_with_its_owner_after_deletion() {
    let hosting = Hosting::start().await;
    let (ann, bob) = (hosting.tenant("ann").await, hosting.tenant("bob").await);
    for name in ["", "Blog", "a.b", "a_b", "-a", "a-", "a--b", "xn--a", "bücher", &"a".repeat(49)]
    {
        let response = ann.post("/sites", json!({"name": name})).await;
        assert_error(&response, 400, "INVALID_REQUEST");
        assert_eq!(response.json()["error"]["fields"][0]["field"], "name");
    }
    assert_error(&ann.send("GET", "/sites/%FF/deploys/a").await, 400, "INVALID_REQUEST");
    assert_error(&ann.send("GET", "/sites/ann/deploys/%00").await, 404, "DEPLOY_UNKNOWN");

    let (deploy, name) = (ann.deploy_page("home").await, json!({"name": "ann"}));
    for tenant in [&ann, &bob] {
        assert_error(&tenant.post("/sites", name.clone()).await, 409, "SITE_NAME_TAKEN");
    }
    assert!(success(&ann.send("DELETE", &ann.site).await)["change"]["id"].is_string());
    assert_error(&ann.send("GET", &ann.site).await, 404, "SITE_UNKNOWN");
    assert_error(&ann.send("GET", &format!("/vaults/{}", ann.vault)).await, 404, "VAULT_UNKNOWN");
    assert_error(&bob.post("/sites", name.clone()).await, 409, "SITE_NAME_TAKEN");
    assert_eq!(success(&ann.post("/sites", name).await)["liveDeploy"], Value::Null);
    assert_error(&ann.roll_back(&deploy).await, 404, "DEPLOY_UNKNOWN");
}

#[tokio::test]
async fn an_invalid_manifest_is_rejected_with_its_field_and_line() {
    let hosting = Hosting::start().await;
    let ann = hosting.tenant("ann").await;
    let with_path = |path: &str| manifest(&[("index.html", "home"), (path, "x")]);
    let with_json = |field: &str, value: Value| {
        let mut body = manifest(HOME_PAGE);
        body[field] = value;
        body
    };
    let with_field = |field: &str, value: &str| with_json(field, json!(value));
    let with_config = |name: &str, content: &str| {
        with_json("configs", json!([{"name": name, "content": content}]))
    };
    let with_digest =
        |digest| json!({"files": [{"path": "index.html", "digest": digest, "size": 1}]});
    let repeated = |count| json!({"files": vec![manifest(&[("a", "")])["files"][0].take(); count]});
    let mut cases = vec![
        (manifest(&[]), "files", "is empty"),
        (manifest(&[("dist/index.html", "home")]), "files", "no index.html"),
        (with_path("index.html"), "files[1].path", "twice"),
        (with_path("_redirects"), "files[1].path", "rule files"),
        (with_path("assets\\app.js"), "files[1].path", "a backslash"),
        (with_json("accept", json!(["sensitive-file"])), "accept", "`allow`"),
        (with_config("_headers", ""), "configs[0].name", "rule files"),
        (with_config(".assetsignore", "a\\b"), "configs", "write /"),
        (with_config(".assetsignore", "*.html"), "files", "no index.html"),
        (with_digest("abcd"), "files[0].digest", "64 hexadecimal digits"),
        (with_digest("not hex"), "files[0].digest", "64 hexadecimal digits"),
        (with_field("redirects", "/a /b 301\n\n/c /d 999"), "redirects", "line 3"),
        (with_field("headers", "/*\n  X-A: 1\n  no colon"), "headers", "line 3"),
        (repeated(50_001), "files", "the maximum is 50000"),
        // The largest manifest passes the limits on body size and entries, and reaches validation.
        (repeated(50_000), "files[1].path", "twice"),
    ];
    for path in ["", "/a", "a/", "a//b", "../a", "a/./b", "a\0", &"a".repeat(1_025)] {
        cases.push((with_path(path), "files[1].path", ""));
    }
    for (body, field, problem) in cases {
        let response = ann.create(body).await;
        assert_error(&response, 400, "INVALID_REQUEST");
        let first = &response.json()["error"]["fields"][0];
        assert!(first["field"] == field && text(&first["problem"]).contains(problem), "{first}");
    }
    assert_eq!(ann.get(&format!("{}/deploys", ann.site)).await["items"], json!([]));
}

#[tokio::test]
async fn the_newest_of_several_concurrent_deploys_ends_up_live() {
    let hosting = Hosting::start().await;
    let ann = hosting.tenant("ann").await;
    // The first round has no live deploy to replace.
    for pages in [["a", "b", "c"], ["d", "e", "f"]] {
        let first = ann.prepare(&[("index.html", pages[0])]).await;
        let second = ann.prepare(&[("index.html", pages[1])]).await;
        let newest = ann.prepare(&[("index.html", pages[2])]).await;
        let responses =
            tokio::join!(ann.publish(&first), ann.publish(&second), ann.publish(&newest));
        assert_eq!(success(&responses.2)["state"], "live");
        assert_eq!(ann.live_deploy().await, newest["id"]);
        for older in [responses.0, responses.1].iter().filter(|it| !it.status.is_success()) {
            assert_error(older, 409, "DEPLOY_CONFLICT");
        }
    }
}

#[tokio::test]
async fn an_overtaken_deploy_names_the_reason_before_its_files_are_stored() {
    let hosting = Hosting::start().await;
    let ann = hosting.tenant("ann").await;
    let assert_overtaken = async |deploy: &Value, reason: String| {
        let current = ann.get(&ann.deploy_path(deploy)).await;
        assert_eq!(current["state"], "overtaken");
        assert!(text(&current["problem"]).contains(&reason), "{current}");
        let response = ann.publish(deploy).await;
        assert_error(&response, 409, "DEPLOY_CONFLICT");
        assert!(text(&response.json()["error"]["message"]).contains(&reason), "{response:?}");
    };
    let one = ann.deploy_page("one").await;
    let slow = success(&ann.create(manifest(HOME_PAGE)).await);
    let two = ann.deploy_page("two").await;
    assert_overtaken(&slow, format!("the newer deploy {}", text(&two["id"]))).await;

    let slow = success(&ann.create(manifest(HOME_PAGE)).await);
    success(&ann.roll_back(&Value::Null).await);
    assert_overtaken(&slow, format!("rollback or promotion made deploy {}", text(&one["id"])))
        .await;
    assert_eq!(success(&ann.publish(&two).await)["state"], "superseded");
    assert_eq!(ann.live_deploy().await, one["id"]);
}

#[tokio::test]
async fn a_rollback_needs_a_published_deploy_whose_content_is_still_stored() {
    let hosting = Hosting::start().await;
    let ann = hosting.tenant("ann").await;
    assert_error(&ann.roll_back(&Value::Null).await, 409, "NO_EARLIER_DEPLOY");
    let one = ann.deploy_page("one").await;
    let two = ann.deploy_page("two").await;
    let three = ann.deploy_page("three").await;
    for expected in [&two, &one] {
        let live = success(&ann.send("POST", &format!("{}/rollback", ann.site)).await);
        assert_eq!((&live["id"], &live["state"]), (&expected["id"], &json!("live")));
    }
    assert_error(&ann.roll_back(&Value::Null).await, 409, "NO_EARLIER_DEPLOY");
    success(&ann.roll_back(&three).await);
    assert_error(&ann.roll_back(&ann.prepare(HOME_PAGE).await).await, 400, "INVALID_REQUEST");

    hosting.expire("one").await;
    let prefix = &blake3::hash(b"two").to_string()[..16];
    let file = &ann.get(&format!("/files?vault={}&prefix={prefix}", ann.vault)).await["items"][0];
    success(&ann.send("DELETE", &format!("/files/{}", text(&file["id"]))).await);
    for deploy in [&one, &two] {
        assert_eq!(ann.get(&ann.deploy_path(deploy)).await["state"], "expired");
        assert_error(&ann.roll_back(deploy).await, 409, "DEPLOY_EXPIRED");
    }
    assert_eq!(ann.live_deploy().await, three["id"]);
    // Deploying the same build again uploads the lost content.
    for page in ["one", "two"] {
        assert_eq!(ann.deploy_page(page).await["state"], "live");
    }
}

#[tokio::test]
async fn old_deploys_are_removed_but_the_live_one_cannot_be() {
    let hosting = Hosting::start().await;
    let ann = hosting.tenant("ann").await;
    let mut deploys = Vec::new();
    for number in 0..=RETAINED_DEPLOYS {
        deploys.insert(0, ann.deploy_page(&format!("page {number}")).await);
    }
    let oldest = deploys.pop().unwrap();
    let listed = ann.get(&format!("{}/deploys", ann.site)).await;
    assert_eq!(column(&listed["items"], "id"), column(&json!(deploys), "id"));
    assert_error(&ann.roll_back(&oldest).await, 404, "DEPLOY_UNKNOWN");

    assert_error(&ann.send("DELETE", &ann.deploy_path(&deploys[0])).await, 409, "DEPLOY_LIVE");
    let previous = ann.deploy_path(&deploys[1]);
    assert!(success(&ann.send("DELETE", &previous).await)["change"]["id"].is_string());
    assert_error(&ann.send("GET", &previous).await, 404, "DEPLOY_UNKNOWN");
    assert_error(&ann.roll_back(&Value::Null).await, 409, "NO_EARLIER_DEPLOY");
    assert_eq!(ann.live_deploy().await, deploys[0]["id"]);
}

#[tokio::test]
async fn a_busy_branch_does_not_displace_the_newest_previews_of_other_branches() {
    let hosting = Hosting::start().await;
    let ann = hosting.tenant("ann").await;
    let mut request = manifest(HOME_PAGE);
    request["branch"] = json!("quiet");
    assert_error(&ann.create(request.clone()).await, 400, "INVALID_REQUEST");

    request["preview"] = json!(true);
    let mut previews = Vec::new();
    for branch in ["quiet", "quiet", "busy", "busy", "busy", "busy"] {
        request["branch"] = json!(branch);
        let deploy = success(&ann.create(request.clone()).await);
        ann.complete(&deploy, HOME_PAGE).await;
        let published = success(&ann.publish(&deploy).await);
        assert_eq!(published["branchUrl"], format!("https://{branch}--ann.sites.test/"));
        previews.push(published);
    }
    let listed = ann.get(&format!("{}/deploys", ann.site)).await;
    let kept = [5, 4, 3, 1].map(|index| &previews[index]);
    assert_eq!(column(&listed["items"], "id"), column(&json!(kept), "id"));
    assert_error(&ann.roll_back(&json!({"id": "busy"})).await, 400, "INVALID_REQUEST");
}

#[tokio::test]
async fn changes_are_audited_and_their_webhook_events_reach_only_the_owner() {
    let hosting = Hosting::start().await;
    let (ann, bob) = (hosting.tenant("ann").await, hosting.tenant("bob").await);
    let mut receivers = Vec::new();
    for (tenant, name) in [(&ann, "anns"), (&bob, "bobs")] {
        let receiver = Receiver::start(&[]).await;
        let webhook = json!({
            "name": name, "url": receiver.url, "events": ["site.deployed"], "allVaults": true,
        });
        success(&tenant.post("/webhooks", webhook).await);
        receivers.push(receiver);
    }
    let first = ann.deploy_page("one").await;
    let second = ann.deploy_page("two").await;
    success(&ann.roll_back(&first).await);
    success(&ann.send("DELETE", &ann.deploy_path(&second)).await);
    success(&ann.send("DELETE", &ann.site).await);
    let bobs = bob.deploy_page("one").await;
    for (receiver, (site, deploy)) in receivers.iter_mut().zip([("ann", &first), ("bob", &bobs)]) {
        let event = receiver.next().await.json();
        assert_eq!(event["type"], "site.deployed");
        assert_eq!(
            (&event["data"]["site"], &event["data"]["deploy"]),
            (&json!(site), &deploy["id"])
        );
    }
    let deliveries = bob.get("/webhooks/bobs/deliveries").await;
    assert_eq!(deliveries["items"].as_array().unwrap().len(), 1, "{deliveries}");

    let path = format!("/audit?action=site.&target={}", ann.vault);
    let entries = &success(&hosting.stage.ask("GET", &path).send().await)["items"];
    let newest_first = ["delete", "deploy_delete", "rollback", "deploy", "deploy", "create"];
    assert_eq!(column(entries, "action"), newest_first.map(|action| format!("site.{action}")));
    for entry in entries.as_array().unwrap() {
        let detail = &entry["detail"];
        assert_eq!([&entry["keyName"], &detail["site"], &detail["owner"]], ["ann"; 3], "{entry}");
    }
}

#[tokio::test]
async fn compression_is_off_until_a_vault_enables_it() {
    let hosting = Hosting::start().await;
    let ann = hosting.tenant("ann").await;
    assert_eq!(success(&ann.post("/vaults", json!({"name": "a"})).await)["compress"], false);
    success(&ann.post("/vaults", json!({"name": "b", "compress": true})).await);
    assert_eq!(ann.get("/vaults/b").await["compress"], true);
    let patch = hosting.stage.ask("PATCH", "/vaults/b").header("if-match", "*");
    let updated = success(&patch.json(&json!({"compress": false})).send().await);
    assert!(updated["compress"] == false && updated["change"].is_object(), "{updated}");
}

#[tokio::test]
async fn site_search_stays_within_the_tenant_and_shows_the_live_message_and_renewal() {
    let hosting = Hosting::start().await;
    let (ann, _joanna) = (hosting.tenant("ann").await, hosting.tenant("joanna").await);
    for name in ["blog", "planner"] {
        success(&ann.post("/sites", json!({"name": name})).await);
    }
    let mut request = manifest(HOME_PAGE);
    request["message"] = json!("Add a home page");
    let deploy = success(&ann.create(request).await);
    ann.complete(&deploy, HOME_PAGE).await;
    assert_eq!(ann.get(&ann.site).await.get("liveDeployMessage"), Some(&Value::Null));
    success(&ann.publish(&deploy).await);

    let page = ann.get("/sites?q=ANN&limit=1").await;
    assert_eq!(column(&page["items"], "liveDeployMessage"), ["Add a home page"]);
    assert_eq!(page["items"][0]["renews"], true);
    let page = ann.get(&format!("/sites?q=ANN&cursor={}", text(&page["next"]))).await;
    assert_eq!(column(&page["items"], "name"), ["planner"]);
    assert_eq!(ann.send("GET", "/sites?q=%00").await.status, 400);

    let patch = hosting.stage.ask("PATCH", &format!("/vaults/{}", ann.vault));
    success(&patch.header("if-match", "*").json(&json!({"renew": false})).send().await);
    assert_eq!(ann.get(&ann.site).await["renews"], false);
}

#[tokio::test]
async fn lists_show_the_urls_of_site_files_or_omit_them() {
    let hosting = Hosting::start().await;
    let (ann, bob) = (hosting.tenant("ann").await, hosting.tenant("bob").await);
    ann.prepare(&[("index.html", "home"), ("docs/a b.txt", "text")]).await;
    // These names only look like a site's.
    for (tenant, vault) in [(&ann, "site-photos"), (&bob, "site-videos")] {
        success(&tenant.post("/vaults", json!({"name": vault})).await);
        upload(&hosting.stage, &tenant.key, vault, "0123456789abcdef/a.txt", vault).await;
    }
    let files = ann.get("/files?q=docs").await;
    assert_eq!(column(&files["items"], "siteUrl"), ["https://ann.sites.test/docs/a%20b.txt"]);
    let files = ann.get("/files?excludeSites=true").await;
    assert_eq!(column(&files["items"], "vault"), ["site-photos"]);
    assert_eq!(files["items"][0].get("siteUrl"), Some(&Value::Null));
    let vaults = ann.get("/vaults?excludeSites=true&limit=1").await;
    assert_eq!(column(&vaults["items"], "name"), ["site-photos"]);
    assert_eq!(vaults["next"], Value::Null);
}
