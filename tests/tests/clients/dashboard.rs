//! The dashboard in a real browser: every page is sound whatever users write, and does what it is there for.

use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_tests::{
    Fleet,
    browser::Browser,
    bytes,
    control_plane::Seat,
    decimal_id,
    dns::NameServer,
    eventually,
    operator::Operator,
    receiver::Receiver,
    sites,
    uploader::{Uploader, fault, fleet, plain_vault},
};

const MARKUP: &str = "\"><img data-hostile src=x onerror=alert(1)>";

const SCRIPT: &str = "<script data-hostile>alert(2)</script>";

/// Looks like "invoice_exe.pdf" where its direction is heeded.
const TURNED: &str = "invoice_\u{202e}fdp.exe";

const TURNED_SHOWN: &str = "invoice_[U+202E]fdp.exe";

const RIGHT_TO_LEFT: &str = "صورة الغلاف";

/// The Explorer shows this only if it has read every digit of the blocked blob's decimal ID.
const BLOCKED_STATUS: &str = "This blob is blocked";

/// Pages that the sidebar leads to.
const PAGES: usize = 19;

pub(crate) async fn has(uploader: &Uploader, method: Method, path: &str, what: Value) -> Value {
    let reply = uploader.ask(method, path, "application/json", what.to_string()).await;
    assert!(reply.status.is_success(), "{path}: {reply:?}");
    reply.json()
}

/// Gives everything that can have one a name or a note that means no good; where pages show it.
async fn writes(fleet: &Fleet, uploader: &Uploader, webhook: &str) -> Vec<String> {
    let vault = has(uploader, Method::POST, "/vaults", plain_vault(&json!({"name": MARKUP}))).await;
    let vault = vault["id"].as_str().unwrap();
    let names =
        [MARKUP.to_owned(), TURNED.to_owned(), "w".repeat(255), format!("{RIGHT_TO_LEFT}/a")];
    let mut files = Vec::new();
    for (seed, name) in (0..).zip(&names) {
        let file = uploader.upload_to(vault, "new", &bytes(seed, 5_000)).await;
        let named = json!({"name": name, "tags": [MARKUP]});
        has(uploader, Method::PATCH, &format!("/files/{file}"), named).await;
        files.push(file);
    }
    let blob =
        uploader.sees(&files[0], "certified", 3).await["blobId"].as_str().unwrap().to_owned();
    let note = format!("{SCRIPT}{TURNED}");
    has(uploader, Method::PUT, &format!("/pins/{blob}"), json!({"note": note})).await;
    let other = fleet.store(bytes(100, 500)).await;
    has(uploader, Method::PUT, &format!("/blocks/{other}"), json!({"reason": note})).await;
    has(uploader, Method::POST, "/invalidate", json!({"ids": [blob], "force": true})).await;
    let key = json!({"name": MARKUP, "scopes": ["files:read"], "allTenants": true});
    let key = has(uploader, Method::POST, "/keys", key).await;
    let hook = json!({"name": MARKUP, "url": webhook, "events": ["*"], "allVaults": true});
    let hook = has(uploader, Method::POST, "/webhooks", hook).await;
    let rule = json!({
        "name": "hostile", "note": note, "kind": "threshold", "figure": "error_rate", "bound": 5,
    });
    has(uploader, Method::POST, "/alert-rules", rule).await;
    has(
        uploader,
        Method::POST,
        "/silences",
        json!({"reason": note, "for": "1h", "allRules": true}),
    )
    .await;
    let tenant = format!("tenant{MARKUP}");
    has(uploader, Method::POST, "/tenants", json!({"name": tenant})).await;
    let trust_rule = json!({
        "name": "hostile", "issuer": "https://ci.invalid", "audience": "https://control.invalid",
        "claims": {"sub": MARKUP}, "scopes": ["sites:preview"], "owners": [tenant],
    });
    has(uploader, Method::POST, "/trust-rules", trust_rule).await;
    for file in &files {
        let file = uploader.sees(file, "certified", 3).await;
        fleet.everywhere(&format!("/cdn/{}", file["blobId"].as_str().unwrap())).await;
    }
    let id = |it: &Value| it["id"].as_str().unwrap().to_owned();
    vec![
        format!("/files?vault={vault}"),
        format!("/files?vault={vault}&id={}", files[0]),
        format!("/uploads?vault={vault}"),
        format!("/explorer?id={}", files[0]),
        format!("/explorer?id={MARKUP}"),
        format!("/explorer?id={}", decimal_id(&other.to_string())),
        format!("/pins?id={blob}"),
        format!("/keys?id={}", id(&key)),
        format!("/webhooks?id={}", id(&hook["webhook"])),
        format!("/audit?target={MARKUP}"),
        format!("/tenants?name={tenant}"),
        "/device".to_owned(),
        "/nodes?node=us-west-1".to_owned(),
        "/origins?name=aggregator-1".to_owned(),
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn no_page_has_a_fault_in_light_dark_or_on_a_phone_and_texts_of_users_stay_text() {
    Box::pin(inspect_operator_pages("short")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn extended_every_page_passes_axe_in_light_dark_and_on_a_phone() {
    Box::pin(inspect_operator_pages("full")).await;
}

/// Opens every page with hostile text in it. `depth` is `short` or `full`, and selects where the script runs axe.
async fn inspect_operator_pages(depth: &str) {
    let webhook = Receiver::start(|_| (StatusCode::OK, "")).await;
    let (fleet, uploader) = fleet(|_| {}).await;
    let paths = writes(&fleet, &uploader, &webhook.url()).await;
    eventually("pages have figures to show", async || {
        let path = "/analytics/top?kind=content";
        let top = uploader.ask(Method::GET, path, "text/plain", "").await.json();
        top["items"].as_array().is_some_and(|items| !items.is_empty())
    })
    .await;
    let long = "w".repeat(255);
    let texts = [MARKUP, SCRIPT, TURNED_SHOWN, RIGHT_TO_LEFT, BLOCKED_STATUS, long.as_str()];
    let written = json!(texts).to_string();
    let more: Vec<&str> =
        [depth, written.as_str()].into_iter().chain(paths.iter().map(String::as_str)).collect();
    let mut browser = Browser::open(&fleet, "pages.mjs", &uploader.key, &more).await;
    let told = browser.tells("looked").await;
    let seen = told["seen"].as_array().unwrap();
    for text in texts {
        assert!(seen.iter().any(|it| it == text), "no page shows {text}");
    }
    let pages = told["pages"].as_array().unwrap();
    assert!(pages.len() >= PAGES + paths.len(), "{pages:?}");
    browser.ends().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tenant_deploys_from_the_overview_and_sees_only_pages_that_it_can_use() {
    Box::pin(inspect_tenant_pages("short")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn extended_every_tenant_page_passes_axe_in_light_dark_and_on_a_phone() {
    Box::pin(inspect_tenant_pages("full")).await;
}

/// Deploys a site as a tenant and opens its pages. `depth` is `short` or `full`, and selects where the script runs axe.
async fn inspect_tenant_pages(depth: &str) {
    let (fleet, operator) = fleet(sites::configure).await;
    let scopes = ["files:write", "analytics:read", "cache:purge", "hooks:admin"];
    operator.has_tenant("acme").await;
    let key = json!({"name": "acme-admin", "scopes": scopes, "owners": ["acme"]});
    let key = has(&operator, Method::POST, "/keys", key).await;
    let tenant = Uploader { key: key["key"].as_str().unwrap().to_owned(), ..Uploader::of(&fleet) };
    let project = tempfile::tempdir().unwrap();
    let build = project.path().join("dist");
    std::fs::create_dir(&build).unwrap();
    std::fs::write(build.join("index.html"), "<h1>Blog</h1>").unwrap();
    let arguments = [depth, build.to_str().unwrap(), MARKUP];
    let mut browser = Browser::open(&fleet, "tenant.mjs", &tenant.key, &arguments).await;

    browser.tells("deployed").await;
    assert_eq!(sites::get(&fleet, 0, "blog.localhost", "/").await.body, "<h1>Blog</h1>");
    tenant.has_vault(json!({"name": "photos"})).await;
    let file = tenant.upload("cat.jpg", &bytes(1, 5_000)).await;
    tenant.sees(&file, "certified", 3).await;
    let limits = json!({
        "owner": "acme", "trafficCapBytes": 1_000_000_000, "maxFrostPerDay": 5_000_000_000_u64,
    });
    has(&operator, Method::POST, "/limits", limits).await;
    eventually("the tenant has traffic", async || {
        let usage = tenant.ask(Method::GET, "/usage", "text/plain", "").await.json();
        usage["trafficBytes"].as_u64().is_some_and(|sent| sent > 0)
    })
    .await;
    browser.go_on().await;

    let pages =
        "Overview Sites Files Uploads Analytics Usage Purges Explorer Tenants Webhooks Settings";
    assert_eq!(browser.tells("pages").await, pages.split(' ').collect::<Value>());
    browser.ends().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn first_visit_covers_upload_purge_keys_and_a_control_plane_outage() {
    let data = tempfile::tempdir().unwrap();
    let (mut fleet, mut uploader) = fleet(|topology| {
        topology.data = Some(data.path().to_owned());
    })
    .await;
    fault(&fleet.publisher(), json!({"status": 429})).await;
    let mut browser = Browser::open(&fleet, "visit.mjs", &uploader.key, &[]).await;

    browser.tells("waits").await;
    fault(&fleet.publisher(), json!({})).await;
    browser.go_on().await;
    let urls = browser.tells("brought").await;
    let urls: Vec<&str> =
        urls.as_array().unwrap().iter().map(|url| url.as_str().unwrap()).collect();
    for (url, edge) in urls.iter().zip([2, 1, 0]) {
        assert!(url.starts_with(&fleet.edge(edge, "/cdn/")), "{url} is of another region");
        assert_eq!(fleet.client.get(url).await.body, "a cat");
    }
    assert_eq!(urls.len(), 3, "{urls:?}");
    browser.go_on().await;

    browser.tells("purged").await;
    for url in &urls {
        let reply = fleet.client.get(url).await;
        assert_eq!((reply.header("x-cache"), &reply.body[..]), ("MISS", &b"a cat"[..]), "{url}");
    }
    browser.go_on().await;

    uploader.key = browser.tells("made").await.as_str().unwrap().to_owned();
    let vaults = async || uploader.ask(Method::GET, "/vaults", "text/plain", "").await.status;
    assert_eq!(vaults().await, StatusCode::OK);
    browser.go_on().await;
    browser.tells("revoked").await;
    assert_eq!(vaults().await, StatusCode::UNAUTHORIZED);
    // From now on it is a process, which can be killed.
    let seat = Seat::of(fleet.cluster.control_plane().unwrap(), data.path());
    fleet.cluster.stop_control_plane().await;
    let process = seat.start().await;
    Operator::new(seat.grpc, &seat.key).sees(3).await;
    browser.go_on().await;

    browser.tells("kill").await;
    process.kill().await;
    browser.go_on().await;
    browser.tells("start").await;
    let _process = seat.start().await;
    browser.go_on().await;
    browser.ends().await;
}

/// Saves screenshots as `target/tmp/health-*.png`.
#[tokio::test(flavor = "multi_thread")]
async fn overview_shows_a_drain_and_a_cap_and_the_files_page_explains_the_cap() {
    let (fleet, uploader) = fleet(|_| {}).await;
    uploader.has_vault(json!({"name": "media"})).await;
    let file = uploader.upload_to("media", "notes.txt", &bytes(1, 100)).await;
    uploader.sees(&file, "certified", 3).await;
    let screenshots = [env!("CARGO_TARGET_TMPDIR")];
    let mut browser = Browser::open(&fleet, "health.mjs", &uploader.key, &screenshots).await;

    browser.tells("serving").await;
    has(&uploader, Method::POST, "/limits", json!({"vault": "media", "trafficCapBytes": 1})).await;
    eventually("the cap is reached", async || {
        let response = fleet.client.get(&fleet.edge(0, "/cdn/n/media/notes.txt")).await;
        response.status == StatusCode::TOO_MANY_REQUESTS
    })
    .await;
    has(&uploader, Method::POST, "/regions/eu-west/drain", json!({})).await;
    browser.go_on().await;
    browser.tells("explained").await;
    browser.ends().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sites_page_deploys_a_folder_rolls_back_and_adds_a_domain() {
    let dns = NameServer::start().await;
    let (fleet, uploader) =
        fleet(|topology| topology.control.sites.dns_servers = vec![dns.address()]).await;
    let builds = tempfile::tempdir().unwrap();
    let [first, second] = ["first", "second"].map(|version| {
        let folder = builds.path().join(version);
        std::fs::create_dir_all(folder.join("assets")).unwrap();
        let page = format!("<body>{version}<script src=\"/assets/app.js\"></script>");
        let script = "document.body.append(' with script')";
        // The hidden file and the private key must not be deployed.
        let files =
            [("index.html", &*page), ("assets/app.js", script), (".env", "a"), ("tls.key", "b")];
        for (path, content) in files {
            std::fs::write(folder.join(path), content).unwrap();
        }
        folder.to_str().unwrap().to_owned()
    });
    let arguments = [first.as_str(), second.as_str(), MARKUP];
    let mut browser = Browser::open(&fleet, "sites.mjs", &uploader.key, &arguments).await;
    // The site after each deploy and after the rollback, then the second deploy at its own URL.
    let expected = ["first", "second", "first", "second"].map(|it| format!("{it} with script"));
    assert_eq!(browser.tells("visits").await, json!(expected));
    browser.ends().await;
}
