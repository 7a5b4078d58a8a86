//! The Walrus Site API without a chain: the disabled feature, invalid input, permissions and an unresponsive full node.

use serde_json::{Value, json};
use tokio::net::TcpListener;
use wcdn_control_plane::config::SuiFullNode;

use crate::stage::{Answer, Stage};

const REFRESH: &str = "/walrus-sites/refresh";
const PRELOAD: &str = "/walrus-sites/docs.sui/preload";

/// Starts a control plane whose full node accepts connections and never responds.
async fn start_enabled() -> (Stage, TcpListener) {
    let full_node = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", full_node.local_addr().unwrap()).parse().unwrap();
    let stage = Stage::with(|config| {
        let sites = &mut config.walrus_sites;
        sites.domain = "wal.test".into();
        sites.package = Some("0x26".parse().unwrap());
        sites.block = vec!["blocked.sui".parse().unwrap()];
        sites.full_nodes = vec![SuiFullNode { url, headers_file: None, requests_per_second: 2 }];
    })
    .await;
    (stage, full_node)
}

#[track_caller]
fn assert_error(response: &Answer, status: u16, code: &str) {
    assert_eq!((response.status.as_u16(), &*response.code()), (status, code), "{response:?}");
}

async fn refresh(stage: &Stage, site: &str) -> Answer {
    stage.ask("POST", REFRESH).json(&json!({"site": site})).send().await
}

#[tokio::test]
async fn the_disabled_feature_lists_nothing_and_names_its_setting() {
    let stage = Stage::begin().await;
    let list = stage.ask("GET", "/walrus-sites").send().await.json();
    assert_eq!(list, json!({"items": [], "next": null, "domain": null}));
    for path in [REFRESH, PRELOAD] {
        let response = stage.ask("POST", path).send().await;
        assert_error(&response, 409, "WALRUS_SITES_DISABLED");
        assert!(response.json()["detail"].as_str().unwrap().contains("walrus_sites.domain"));
    }
}

#[tokio::test]
async fn restricted_keys_are_rejected_whatever_their_scopes() {
    let (stage, _full_node) = start_enabled().await;
    stage.ensure_tenant("ann").await;
    let settings = json!({"name": "ann", "scopes": ["*"], "owners": ["ann"]});
    let created = stage.ask("POST", "/keys").json(&settings).send().await.json();
    for (method, path) in [("GET", "/walrus-sites"), ("POST", REFRESH), ("POST", PRELOAD)] {
        let request = stage.ask(method, path).header("x-api-key", created["key"].as_str().unwrap());
        assert_error(&request.send().await, 403, "KEY_LIMITED_TO_VAULTS");
    }
}

#[tokio::test]
async fn an_invalid_site_is_rejected_with_its_field() {
    let (stage, _full_node) = start_enabled().await;
    let long = "a".repeat(5_000);
    for site in ["", " ", "0xzz", "a_b", "a\0", "-.wal.test", "https://www.example.com/", &long] {
        let response = refresh(&stage, site).await;
        assert_error(&response, 400, "INVALID_REQUEST");
        assert_eq!(response.json()["error"]["fields"][0]["field"], "site", "{site:?}");
    }
    for (method, path) in
        [("POST", "/walrus-sites/0xzz/preload"), ("GET", "/walrus-sites?cursor=*")]
    {
        assert_error(&stage.ask(method, path).send().await, 400, "INVALID_REQUEST");
    }
}

#[tokio::test]
async fn a_blocked_site_is_rejected_by_name_host_and_url() {
    let (stage, _full_node) = start_enabled().await;
    for site in ["blocked", "Blocked.sui", "blocked.wal.test", "http://BLOCKED.wal.test:4510/a?b"] {
        assert_error(&refresh(&stage, site).await, 409, "WALRUS_SITE_REJECTED");
    }
    let preload = stage.ask("POST", "/walrus-sites/blocked.sui/preload").send().await;
    assert_error(&preload, 409, "WALRUS_SITE_REJECTED");
}

#[tokio::test]
async fn a_refresh_reports_an_unresponsive_full_node_before_the_request_times_out() {
    let (mut stage, _full_node) = start_enabled().await;
    stage.config.limits.call_timeout = "4s".parse().unwrap();
    let stage = stage.restart().await;
    let response = refresh(&stage, "docs.sui").await;
    assert_error(&response, 503, "SUI_UNAVAILABLE");
    assert_eq!(response.header("retry-after"), "1");
    let list = stage.ask("GET", "/walrus-sites").send().await.json();
    assert_eq!(list, json!({"items": [], "next": null, "domain": "wal.test"}));
}

#[tokio::test]
async fn a_refresh_without_sites_returns_a_change_with_a_receipt() {
    let (stage, _full_node) = start_enabled().await;
    let result = stage.ask("POST", REFRESH).json(&Value::Null).send().await.json();
    assert_eq!(result["sites"], json!([]), "{result}");
    let receipt = format!("/changes/{}", result["change"]["id"].as_str().unwrap());
    assert_eq!(stage.ask("GET", &receipt).send().await.status, 200);
}
