//! What viewers took: asked for as JSON and as a table, by everybody and by owners of vaults.

use std::{
    path::{Path, PathBuf},
    time::{SystemTime, UNIX_EPOCH},
};

use serde_json::{Value, json};
use tonic::{Request, transport::Channel};
use wcdn_proto::{
    BlobId,
    pb::edge::v1::{
        ContentTraffic, NameTraffic, ReportTrafficRequest, Sampled, SourceTraffic, Traffic,
        edge_service_client::EdgeServiceClient,
    },
};

use crate::{
    files::upload,
    stage::{Answer, Stage, plain_vault},
};

/// Vaults of two owners with a file each, and what viewers took of both in this minute; the key of one owner.
async fn stage() -> (Stage, String) {
    let mut key_file = PathBuf::new();
    let stage = Stage::with(|config| key_file = config.cluster.key_file.clone()).await;
    let (mut contents, mut names) = (Vec::new(), Vec::new());
    for (vault, owner, requests) in [("=photos", "ann", 30), ("films", "bob", 5)] {
        stage.ensure_tenant(owner).await;
        let asked = json!({"name": vault, "owner": owner});
        let made = stage.ask("POST", "/vaults").json(&plain_vault(&asked)).send().await;
        assert_eq!(made.status, 201, "{made:?}");
        let file = upload(&stage, &stage.key, vault, "a.txt", vault).await;
        let id: BlobId = file["blobId"].as_str().unwrap().parse().unwrap();
        let content = id.as_bytes().to_vec().into();
        contents.push(ContentTraffic {
            content,
            requests,
            bytes: 100 * requests,
            vault: String::new(),
        });
        let (file, requests) = (file["id"].as_str().unwrap().to_owned(), requests - 1);
        names.push(NameTraffic { file, requests, bytes: 100 * requests });
    }
    tell(&stage, &key_file, contents, names).await;
    let asked = json!({"name": "anns", "scopes": ["analytics:read"], "owners": ["ann"]});
    let made = stage.ask("POST", "/keys").json(&asked).send().await;
    assert_eq!(made.status, 201, "{made:?}");
    let key = made.json()["key"].as_str().unwrap().to_owned();
    (stage, key)
}

/// Tells as an edge does, by the cluster's key.
async fn tell(
    stage: &Stage,
    key_file: &Path,
    contents: Vec<ContentTraffic>,
    names: Vec<NameTraffic>,
) {
    let digits = std::fs::read_to_string(key_file).unwrap();
    let byte = |at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap();
    let key: Vec<u8> = (0..64).step_by(2).map(byte).collect();
    let token = blake3::derive_key("wcdn 2026 edge session token", &key);
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis();
    let from_ms = u64::try_from(now).unwrap();
    let responses = vec![contents.iter().map(|it| it.requests).sum()];
    let record = Traffic {
        number: 1,
        from_ms,
        until_ms: from_ms + 1,
        sources: vec![SourceTraffic { source: "redis".to_owned(), responses }],
        bytes: contents.iter().map(|it| it.bytes).sum(),
        contents,
        names,
        sampled: 64,
        countries: vec![Sampled { name: "DE".to_owned(), requests: 2 }],
        ..Traffic::default()
    };
    let mut request = Request::new(ReportTrafficRequest {
        node: "eu-1".to_owned(),
        region: "eu".to_owned(),
        series: 1,
        records: vec![record],
    });
    let bearer = format!("Bearer {}", blake3::Hash::from_bytes(token).to_hex());
    request.metadata_mut().insert("authorization", bearer.parse().unwrap());
    let channel = Channel::from_shared(format!("http://{}", stage.plane.grpc_addr())).unwrap();
    let told = EdgeServiceClient::new(channel.connect_lazy()).report_traffic(request).await;
    assert_eq!(told.unwrap().into_inner().number, 1);
}

async fn ask(stage: &Stage, key: &str, path: &str) -> Answer {
    stage.ask("GET", &format!("/analytics/{path}")).header("x-api-key", key).send().await
}

/// The names of what was asked for most, with their requests.
async fn top(stage: &Stage, key: &str, query: &str) -> Vec<(String, u64)> {
    let told = ask(stage, key, &format!("top?{query}")).await;
    assert_eq!(told.status, 200, "{told:?}");
    let told = told.json();
    let pair =
        |it: &Value| (it["name"].as_str().unwrap().to_owned(), it["requests"].as_u64().unwrap());
    told["items"].as_array().unwrap().iter().map(pair).collect()
}

#[tokio::test]
async fn metrics_are_returned_by_time_by_kind_and_as_a_table() {
    let (stage, _) = stage().await;
    let traffic = ask(&stage, &stage.key, "traffic?step=1m&region=eu").await.json();
    assert_eq!((&traffic["total"]["requests"], &traffic["stepS"]), (&json!(35), &json!(60)));
    assert_eq!(traffic["total"]["redisHits"], 35);
    // It has no session, and may be gone for good.
    let of_node = ask(&stage, &stage.key, "traffic?node=eu-1").await.json();
    assert_eq!(of_node["total"]["requests"], 35);
    assert_eq!(ask(&stage, &stage.key, "traffic?node=eu-2").await.code(), "NODE_UNKNOWN");
    let kinds = ask(&stage, &stage.key, "top").await.json()["detail"].to_string();
    assert!(kinds.contains("content, vault, key, referrer") && kinds.contains("name"), "{kinds}");
    let named = |name: &str, requests| (name.to_owned(), requests);
    assert_eq!(
        top(&stage, &stage.key, "kind=vault").await,
        [named("=photos", 30), named("films", 5)]
    );
    let names = [named("=photos/a.txt", 29), named("films/a.txt", 4)];
    assert_eq!(top(&stage, &stage.key, "kind=name").await, names);
    assert_eq!(top(&stage, &stage.key, "kind=name&region=eu&by=bytes&limit=1").await, names[..1]);
    assert_eq!(top(&stage, &stage.key, "kind=name&vault=films").await, names[1..]);
    assert_eq!(top(&stage, &stage.key, "kind=node&region=eu").await, [named("eu-1", 35)]);
    assert_eq!(top(&stage, &stage.key, "kind=country").await, [named("DE", 128)]);
    let contents = ask(&stage, &stage.key, "top?kind=content&limit=1").await.json();
    assert_eq!(contents["items"][0]["file"], "=photos/a.txt");
    assert_eq!(contents["items"].as_array().unwrap().len(), 1);

    let table = ask(&stage, &stage.key, "usage?format=csv").await;
    let disposition = table.header("content-disposition");
    assert!(disposition.starts_with("attachment; filename=\"usage-20"), "{disposition}");
    assert!(table.header("content-type").starts_with("text/csv"));
    let text = String::from_utf8(table.body.to_vec()).unwrap();
    assert!(
        text.contains(",ann,\"'=photos\",30,3000,"),
        "a spreadsheet takes it for no formula: {text}"
    );
    for (path, field) in [
        ("traffic?step=5m", "step"),
        ("traffic?from=2031-01-01", "from"),
        ("traffic?region=eu&node=eu-1", "query"),
        ("traffic?region=us", "region"),
        ("top?kind=content&region=us", "region"),
        ("top", "kind"),
        ("top?kind=colour", "kind"),
        ("top?kind=key&region=eu", "query"),
        ("usage?month=12", "month"),
        ("usage?month=2999-01", "month"),
        ("usage?format=xml", "format"),
    ] {
        let refused = ask(&stage, &stage.key, path).await;
        assert_eq!(refused.code(), "INVALID_REQUEST", "{path}");
        assert_eq!(refused.json()["error"]["fields"][0]["field"], field, "{path}");
    }
}

#[tokio::test]
async fn tenant_key_sees_only_the_traffic_of_its_own_vaults() {
    let (stage, anns) = stage().await;
    let total = async |query: &str| {
        ask(&stage, &anns, &format!("traffic{query}")).await.json()["total"]["requests"].clone()
    };
    assert_eq!(total("").await, 30);
    assert_eq!(total("?vault=%3Dphotos").await, 30);
    assert_eq!(top(&stage, &anns, "kind=vault").await, [("=photos".to_owned(), 30)]);
    let contents = top(&stage, &anns, "kind=content").await;
    assert_eq!(contents.iter().map(|(_, requests)| *requests).collect::<Vec<_>>(), [30]);
    assert_eq!(top(&stage, &anns, "kind=name").await, [("=photos/a.txt".to_owned(), 29)]);
    let others = top(&stage, &stage.key, "kind=content").await[1].0.clone();
    assert_eq!(total(&format!("?content={others}")).await, 0);
    let usage = ask(&stage, &anns, "usage").await.json();
    assert_eq!(usage["usages"].as_array().unwrap().len(), 1);
    let report = ask(&stage, &anns, "report").await;
    assert_eq!((report.status.as_u16(), &report.json()["total"]["requests"]), (200, &json!(0)));
    for (path, code) in [
        ("traffic?region=eu", "KEY_LIMITED_TO_VAULTS"),
        ("top?kind=node", "KEY_LIMITED_TO_VAULTS"),
        ("live", "KEY_LIMITED_TO_VAULTS"),
        ("traffic?vault=films", "VAULT_UNKNOWN"),
    ] {
        assert_eq!(ask(&stage, &anns, path).await.code(), code, "{path}");
    }
}
