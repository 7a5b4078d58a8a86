//! The review of deploys and of folder uploads.

use serde_json::{Value, json};

use crate::{
    s3_encryption::Bucket,
    sites_fixture::{Files, Hosting, Tenant, manifest, success, text},
    stage::{Answer, Stage, blob, plain_vault},
    uploads::{FORM, form, with_vault},
};

const HOME_PAGE: Files<'static> = &[("index.html", "home")];
const STAFF_RULE: &str = "/staff/*\n  Basic-Auth: ann:sesame\n";

/// Returns a manifest with more fields.
fn request(files: Files<'_>, fields: &Value) -> Value {
    let mut body = manifest(files);
    body.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    body
}

/// Returns the kinds and subjects of a list of risks.
fn summary(risks: &Value) -> String {
    let describe = |risk: &Value| format!("{} {}", text(&risk["kind"]), text(&risk["subject"]));
    risks.as_array().unwrap().iter().map(describe).collect::<Vec<_>>().join(", ")
}

/// Returns the risks that stopped a request.
#[track_caller]
fn stopped(response: &Answer) -> Value {
    let error = (response.status.as_u16(), response.code());
    assert_eq!(error, (409, "RISKS_NOT_ACCEPTED".to_owned()), "{response:?}");
    response.json()["error"]["risks"].take()
}

async fn prepare(tenant: &Tenant<'_>, files: Files<'_>, fields: &Value) -> Value {
    let deploy = success(&tenant.create(request(files, fields)).await);
    tenant.complete(&deploy, files).await;
    deploy
}

async fn deploy(tenant: &Tenant<'_>, files: Files<'_>, fields: &Value) {
    success(&tenant.publish(&prepare(tenant, files, fields).await).await);
}

async fn send_form(stage: &Stage, fields: &[(&str, &str)], name: &str, bytes: &[u8]) -> Answer {
    stage.ask("POST", "/files").body(form(fields, &[(name, bytes)]), FORM).send().await
}

#[tokio::test]
async fn a_risk_stops_a_deploy_until_the_request_has_the_value_that_the_error_names() {
    let hosting = Hosting::start().await;
    let ann = hosting.tenant("ann").await;
    let proxy = "[[redirects]]\nfrom='/api/*'\nto='https://api.example/:splat'\nstatus=200";
    let cases = [
        (".env", json!({}), "sensitive-file .env"),
        ("_worker.js", json!({}), "private-file _worker.js"),
        ("netlify.toml", json!({}), "private-file netlify.toml"),
        ("a.txt", json!({"redirects": "/a.txt /index.html 404!"}), "private-file a.txt"),
        ("node_modules/a.js", json!({}), "source-code node_modules/"),
        ("a.js", json!({"redirects": "/api/* https://api.example/ 200"}), "unsupported-rule"),
        ("a.js", json!({"configs": [{"name": "netlify.toml", "content": proxy}]}), "unsupported"),
    ];
    for (created, (path, fields, expected)) in cases.into_iter().enumerate() {
        let mut body = request(&[("index.html", "home"), (path, "x")], &fields);
        let response = ann.create(body.clone()).await;
        let risks = stopped(&response);
        assert!(summary(&risks).starts_with(expected), "{risks}");
        let reviewed = success(&ann.post("/sites/ann/review", body.clone()).await);
        assert_eq!(reviewed["review"]["risks"], risks);
        let deploys = ann.get("/sites/ann/deploys").await;
        assert_eq!(deploys["items"].as_array().unwrap().len(), created);

        let field = text(&risks[0]["field"]);
        let remedy = format!("add {} to `{field}`", risks[0]["value"]);
        assert!(text(&response.json()["detail"]).contains(&remedy), "{response:?}");
        body[&field] = json!([risks[0]["value"]]);
        assert_eq!(success(&ann.create(body).await)["review"]["accepted"], risks);
    }
}

#[tokio::test]
async fn an_accepted_file_is_audited_and_is_no_risk_until_it_changes() {
    let hosting = Hosting::start().await;
    let ann = hosting.tenant("ann").await;
    let files = [("index.html", "home"), ("demo.key", "one"), ("a/Thumbs.db", "x")];
    let created = prepare(&ann, &files, &json!({"allow": ["demo.key"]})).await;
    assert_eq!(created["review"]["skipped"], json!(["a/Thumbs.db"]));
    // Only the live deploy counts as published.
    stopped(&ann.create(manifest(&files)).await);
    assert_eq!(success(&ann.publish(&created).await)["files"], 2);
    let audit = success(&hosting.stage.ask("GET", "/audit?action=site.deploy").send().await);
    assert_eq!(summary(&audit["items"][0]["detail"]["acceptedRisks"]), "sensitive-file demo.key");

    success(&ann.create(manifest(&files)).await);
    for changed in [("demo.key", "two"), ("moved.key", "one")] {
        stopped(&ann.create(manifest(&[files[0], changed])).await);
    }
}

#[tokio::test]
async fn dropped_rules_are_risks_that_a_preview_key_sees_without_their_paths() {
    let hosting = Hosting::start().await;
    let ann = hosting.tenant("ann").await;
    deploy(&ann, HOME_PAGE, &json!({"headers": STAFF_RULE, "spa": true})).await;
    let expected = "dropped-passwords ann, dropped-fallback ann";
    let risks = stopped(&ann.create(manifest(HOME_PAGE)).await);
    assert_eq!(summary(&risks), expected);
    assert!(text(&risks[0]["message"]).contains("/staff/*"), "{risks}");

    let key = hosting.stage.make("ci", &["sites:preview"]).await;
    let post = async |path: &str| {
        let body = request(HOME_PAGE, &json!({"preview": true}));
        hosting.stage.ask("POST", path).header("x-api-key", &key).json(&body).send().await
    };
    let response = post("/sites/ann/deploys").await;
    assert_eq!(summary(&stopped(&response)), expected);
    assert!(!response.json().to_string().contains("staff"), "{response:?}");
    assert_eq!(post("/sites/anm/review").await.code(), "SITE_UNKNOWN");
}

#[tokio::test]
async fn a_deploy_keeps_a_password_rule_that_went_live_after_its_review() {
    let hosting = Hosting::start().await;
    let ann = hosting.tenant("ann").await;
    let protected = prepare(&ann, HOME_PAGE, &json!({"headers": STAFF_RULE})).await;
    let unaware = prepare(&ann, HOME_PAGE, &json!({})).await;
    let keeping = prepare(&ann, HOME_PAGE, &json!({"headers": STAFF_RULE})).await;
    let accepting = prepare(&ann, HOME_PAGE, &json!({"accept": ["dropped-passwords"]})).await;
    success(&ann.publish(&protected).await);
    assert_eq!(summary(&stopped(&ann.publish(&unaware).await)), "dropped-passwords ann");
    assert_eq!(ann.live_deploy().await, protected["id"]);
    for deploy in [keeping, accepting] {
        assert_eq!(success(&ann.publish(&deploy).await)["state"], "live");
    }
}

#[tokio::test]
async fn a_new_site_is_a_risk_only_if_its_name_is_close_to_one_of_the_callers() {
    let hosting = Hosting::start().await;
    let ann = hosting.tenant("pr-12").await;
    let _bob = hosting.tenant("shop").await;
    let review = async |name: &str, fields: Value| {
        let path = format!("/sites/{name}/review");
        let reviewed = success(&ann.post(&path, request(HOME_PAGE, &fields)).await);
        assert_eq!(reviewed["siteExists"], false);
        summary(&reviewed["review"]["risks"])
    };
    for (name, expected) in [("blog", ""), ("shpo", ""), ("pr-13", ""), ("rp-12", "new-site rp-12")]
    {
        assert_eq!(review(name, json!({})).await, expected);
    }
    deploy(&ann, HOME_PAGE, &json!({"headers": STAFF_RULE})).await;
    assert_eq!(review("pr-13", json!({})).await, "new-site pr-13");
    assert_eq!(review("pr-13", json!({"accept": ["new-site"]})).await, "");
    assert_eq!(ann.get("/sites").await["items"].as_array().unwrap().len(), 1);
}

#[tokio::test]
async fn a_form_and_the_review_of_an_upload_find_the_same_risks() {
    let (stage, _spool) = with_vault(|_| ()).await;
    for vault in [plain_vault(&json!({"name": "www", "site": true})), json!({"name": "private"})] {
        success(&stage.ask("POST", "/vaults").json(&vault).send().await);
    }
    let key = stage.make("uploader", &["files:upload"]).await;
    let presentation = "a".repeat(100_000);
    let proxy = "/api/* https://api.example/ 200";
    for (vault, name, content, expected) in [
        ("a", "app/.env", "A=1", "sensitive-file app/.env"),
        ("a", "tls.key", "key", "sensitive-file tls.key"),
        ("a", "talk.key", presentation.as_str(), ""),
        ("a", "_redirects", proxy, ""),
        ("www", "_redirects", proxy, "unsupported-rule _redirects line 1"),
        ("private", ".env", "A=1", ""),
    ] {
        let files = json!([{"name": name, "size": content.len()}]);
        let body = json!({"vault": vault, "files": files, "redirects": proxy});
        let review = stage.ask("POST", "/upload-reviews").header("x-api-key", &key).json(&body);
        let risks = success(&review.send().await)["review"]["risks"].take();
        assert_eq!(summary(&risks), expected);

        let mut fields = vec![("vault", vault)];
        if !expected.is_empty() {
            assert_eq!(stopped(&send_form(&stage, &fields, name, content.as_bytes()).await), risks);
            fields.push((risks[0]["field"].as_str().unwrap(), risks[0]["value"].as_str().unwrap()));
        }
        let stored = success(&send_form(&stage, &fields, name, content.as_bytes()).await);
        assert_eq!(stored["files"][0]["version"], 1, "{stored}");
        assert_eq!(stored["files"][0]["size"], content.len());
    }
}

#[tokio::test]
async fn a_list_of_files_cannot_have_windows_paths() {
    let (stage, _spool) = with_vault(|_| ()).await;
    let name = "img\\a.png";
    let body = json!({"vault": "a", "files": [{"name": name}]});
    let review = stage.ask("POST", "/upload-reviews").json(&body).send().await;
    assert_eq!(review.json()["error"]["fields"][0]["field"], "files[0].name");
    let body = json!({"vault": "a", "files": [{"name": name, "blobId": blob(1)}]});
    let import = stage.ask("POST", "/imports/files").json(&body).send().await;
    for response in [review, import] {
        assert!(response.json().to_string().contains("a backslash"), "{response:?}");
    }
}

#[tokio::test]
async fn a_website_vault_rejects_a_password_rule_from_every_api() {
    // The public bucket stores plain text, and the private one encrypts.
    for bucket in [Bucket::public().await, Bucket::new().await] {
        let stage = &bucket.stage;
        let update = stage.ask("PATCH", "/vaults/docs").header("if-match", "*");
        success(&update.json(&json!({"site": true})).send().await);

        let body = json!({"vault": "docs", "files": [{"name": "_headers"}], "headers": STAFF_RULE});
        let review = stage.ask("POST", "/upload-reviews").json(&body).send().await;
        let fields = [("vault", "docs"), ("allow", "_headers"), ("accept", "unsupported-rule")];
        let multipart = send_form(stage, &fields, "_headers", STAFF_RULE.as_bytes()).await;
        let tus = (stage.ask("POST", "/uploads").header("tus-resumable", "1.0.0"))
            .header("upload-length", &STAFF_RULE.len().to_string())
            .header("upload-metadata", "vault ZG9jcw==,filename X2hlYWRlcnM=")
            .body(STAFF_RULE, "application/offset+octet-stream")
            .send()
            .await;
        for response in [review, multipart, tus] {
            assert_eq!(response.code(), "HEADERS_FILE_REFUSED", "{response:?}");
        }
        let s3 = bucket.send("PUT", "/_headers", STAFF_RULE).await;
        let message = String::from_utf8_lossy(&s3.body);
        assert!(s3.status == 400 && message.contains("private vault"), "{s3:?}");
        let files = success(&stage.ask("GET", "/files?vault=docs").send().await);
        assert_eq!(files["items"], json!([]));
        assert_eq!(bucket.send("PUT", "/_headers", "/*\n  X-A: 1\n").await.status, 200);
    }
}
