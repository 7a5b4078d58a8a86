//! Files: taken in, read, changed, moved out of the way and deleted.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Streaming, transport::Channel};
use wcdn_proto::pb::edge::v1::{
    Register, SessionRequest, SessionResponse, edge_service_client::EdgeServiceClient,
    session_request::Kind,
};

use crate::{
    stage::{Answer, Stage, plain_vault},
    uploads::{FORM, form},
};

/// Uploads a text, as a form does; the file that it is.
pub(crate) async fn upload(stage: &Stage, key: &str, vault: &str, name: &str, text: &str) -> Value {
    let form = form(&[("vault", vault)], &[(name, text.as_bytes())]);
    let answer = stage.ask("POST", "/files").header("x-api-key", key).body(form, FORM).send().await;
    assert_eq!(answer.status, 201, "{answer:?}");
    answer.json()["files"][0].clone()
}

/// A vault with these files, each with its own name for content.
async fn with_files(names: &[&str]) -> (Stage, Vec<String>) {
    let stage = Stage::begin().await;
    stage.ask("POST", "/vaults").json(&plain_vault(&json!({"name": "photos"}))).send().await;
    let mut ids = Vec::new();
    for name in names {
        let file = upload(&stage, &stage.key, "photos", name, name).await;
        ids.push(file["id"].as_str().unwrap().to_owned());
    }
    (stage, ids)
}

/// What a list names.
fn names(answer: &Answer) -> Vec<String> {
    let page = answer.json();
    let items = page["items"].as_array().unwrap().iter();
    items.map(|file| file["name"].as_str().unwrap().to_owned()).collect()
}

#[tokio::test]
async fn file_is_found_by_id_and_by_path() {
    let (stage, ids) = with_files(&["2026/Größe 3.txt"]).await;
    let found = stage.ask("GET", &format!("/files/{}", ids[0])).send().await;
    assert_eq!((found.status.as_u16(), found.header("etag")), (200, "\"r1\""));
    let file = found.json();
    assert_eq!((&file["vault"], &file["name"]), (&json!("photos"), &json!("2026/Größe 3.txt")));
    assert_eq!(
        (&file["version"], &file["versions"], &file["size"]),
        (&json!(1), &json!(1), &json!(18))
    );
    assert_eq!(file["blobId"].as_str().map(str::len), Some(43), "it is known before Walrus has it");
    let path = "/files/photos%2F2026%2FGr%C3%B6%C3%9Fe%203.txt";
    assert_eq!(stage.ask("GET", path).send().await.json()["id"], ids[0].as_str());
    let gone = stage.ask("GET", "/files/photos%2Fother.txt").send().await;
    assert_eq!((gone.status.as_u16(), gone.code()), (404, "FILE_UNKNOWN".into()));
}

#[tokio::test]
async fn waiting_for_a_file_returns_at_the_timeout() {
    let (stage, ids) = with_files(&["a.txt"]).await;
    let waited = stage.ask("GET", &format!("/files/{}?wait=100ms", ids[0])).send().await;
    assert_eq!((waited.status.as_u16(), &waited.json()["id"]), (200, &json!(ids[0])));
}

#[tokio::test]
async fn file_list_supports_filters_and_pagination() {
    let (stage, ids) = with_files(&["2025/cat.png", "2026/cat.png", "2026/dog.png"]).await;
    let tagged = json!({"tags": ["summer"]});
    let path = format!("/files/{}", ids[2]);
    stage.ask("PATCH", &path).json(&tagged).header("if-match", "*").send().await;
    for (query, expected) in [
        ("", &["2025/cat.png", "2026/cat.png", "2026/dog.png"][..]),
        ("?vault=photos&prefix=2026/", &["2026/cat.png", "2026/dog.png"]),
        ("?q=CAT", &["2025/cat.png", "2026/cat.png"]),
        ("?tag=summer", &["2026/dog.png"]),
        ("?trashed=true", &[]),
    ] {
        let found = names(&stage.ask("GET", &format!("/files{query}")).send().await);
        assert_eq!(found, expected, "{query}");
    }
    let first = stage.ask("GET", "/files?limit=2").send().await.json();
    let next = format!("/files?cursor={}", first["next"].as_str().unwrap());
    assert_eq!(names(&stage.ask("GET", &next).send().await), ["2026/dog.png"]);
    let nowhere = stage.ask("GET", "/files?vault=other").send().await;
    assert_eq!((nowhere.status.as_u16(), nowhere.code()), (404, "VAULT_UNKNOWN".into()));
}

#[tokio::test]
async fn file_update_requires_a_matching_etag() {
    let (stage, ids) = with_files(&["a.txt", "b.txt"]).await;
    stage.ask("POST", "/vaults").json(&plain_vault(&json!({"name": "archive"}))).send().await;
    let path = format!("/files/{}", ids[0]);
    let patch = async |tag: &str, body: Value| {
        stage.ask("PATCH", &path).json(&body).header("if-match", tag).send().await
    };
    let asked = json!({"name": "2026/a.txt", "vault": "archive", "metadata": {"by": "Ann"}});
    let moved = patch("\"r1\"", asked).await;
    assert_eq!((moved.status.as_u16(), moved.header("etag")), (200, "\"r2\""));
    let file = moved.json();
    assert_eq!((&file["vault"], &file["name"]), (&json!("archive"), &json!("2026/a.txt")));
    let late = patch("\"r1\"", json!({"tags": ["x"]})).await;
    assert_eq!((late.status.as_u16(), late.code()), (412, "FILE_CHANGED".into()));
    let kept = patch("*", json!({"metadata": {"place": "Rome"}})).await.json();
    assert_eq!(kept["metadata"], json!({"by": "Ann", "place": "Rome"}));
    let taken = patch("*", json!({"vault": "photos", "name": "b.txt"})).await;
    assert_eq!((taken.status.as_u16(), taken.code()), (409, "FILE_NAME_TAKEN".into()));
    let wrong = patch("*", json!({"name": "../a.txt"})).await;
    assert_eq!((wrong.status.as_u16(), wrong.code()), (400, "INVALID_REQUEST".into()));
    assert_eq!(stage.ask("PATCH", &path).json(&json!({})).send().await.status, 428);
}

#[tokio::test]
async fn reupload_adds_a_version_and_any_version_can_be_made_current() {
    let (stage, ids) = with_files(&["a.txt"]).await;
    let second = upload(&stage, &stage.key, "photos", "a.txt", "second").await;
    assert_eq!((&second["id"], &second["version"]), (&json!(ids[0]), &json!(2)));
    let same = upload(&stage, &stage.key, "photos", "a.txt", "second").await;
    assert_eq!(same["versions"], 2, "the same bytes are no version more");
    let path = format!("/files/{}", ids[0]);
    let versions = stage.ask("GET", &format!("{path}/versions")).send().await.json();
    let numbers: Vec<_> =
        versions["items"].as_array().unwrap().iter().map(|it| &it["version"]).collect();
    assert_eq!(numbers, [&json!(2), &json!(1)]);
    let used = async |version: u32| {
        let asking = stage.ask("PUT", &format!("{path}/current"));
        asking.json(&json!({"version": version})).send().await
    };
    let first = used(1).await.json();
    assert_eq!((&first["version"], &first["versions"]), (&json!(1), &json!(2)));
    assert_eq!(first["blobId"], versions["items"][1]["blobId"]);
    let none = used(7).await;
    assert_eq!((none.status.as_u16(), none.code()), (404, "VERSION_UNKNOWN".into()));
}

#[tokio::test]
async fn a_deleted_version_frees_its_quota_but_not_its_number() {
    let (stage, ids) = with_files(&["a.txt"]).await;
    let used = async || stage.ask("GET", "/vaults/photos").send().await.json()["bytes"].take();
    let before = used().await;
    upload(&stage, &stage.key, "photos", "a.txt", "second").await;
    let path = format!("/files/{}", ids[0]);
    let delete = async |version: &str| {
        stage.ask("DELETE", &format!("{path}/versions/{version}")).send().await
    };
    assert_eq!(delete("2").await.code(), "VERSION_CURRENT");
    assert_eq!(delete("latest").await.status, 400);
    stage.ask("PUT", &format!("{path}/current")).json(&json!({"version": 1})).send().await;
    assert_eq!(delete("2").await.status, 202);
    assert_eq!(delete("2").await.code(), "VERSION_UNKNOWN");
    assert_eq!(used().await, before);
    assert_eq!(upload(&stage, &stage.key, "photos", "a.txt", "third").await["version"], 3);
}

#[tokio::test]
async fn trashed_file_can_be_restored_unless_its_name_is_taken() {
    let (stage, ids) = with_files(&["a.txt", "b.txt"]).await;
    let path = format!("/files/{}", ids[0]);
    let trashed = stage.ask("POST", &format!("{path}/trash")).send().await;
    assert!(trashed.json()["trashedAt"].is_string(), "{trashed:?}");
    assert_eq!(names(&stage.ask("GET", "/files").send().await), ["b.txt"]);
    assert_eq!(names(&stage.ask("GET", "/files?trashed=true").send().await), ["a.txt"]);
    assert_eq!(stage.ask("GET", "/files/photos%2Fa.txt").send().await.status, 404);
    let new = upload(&stage, &stage.key, "photos", "a.txt", "new").await;
    assert_ne!(new["id"], ids[0].as_str());
    let taken = stage.ask("POST", &format!("{path}/restore")).send().await;
    assert_eq!((taken.status.as_u16(), taken.code()), (409, "FILE_NAME_TAKEN".into()));
    let many = json!({"files": [new["id"], "photos/none.txt"]});
    let told = stage.ask("POST", "/files/trash").json(&many).send().await.json();
    let result = &told["results"][0];
    assert_eq!((&result["id"], &result["error"]), (&new["id"], &json!(null)));
    assert_eq!(told["results"][1]["error"]["code"], "FILE_UNKNOWN");
    let back = stage.ask("POST", &format!("{path}/restore")).send().await;
    assert_eq!((back.status.as_u16(), &back.json()["trashedAt"]), (200, &json!(null)));
    let told =
        stage.ask("POST", "/files/restore").json(&json!({"files": [new["id"]]})).send().await;
    assert_eq!(told.json()["results"][0]["error"]["code"], "FILE_NAME_TAKEN");
}

#[tokio::test]
async fn file_deletion_returns_a_purge_receipt() {
    let (stage, ids) = with_files(&["a.txt", "b.txt"]).await;
    let path = format!("/files/{}", ids[0]);
    assert_eq!(stage.ask("DELETE", &path).header("if-match", "\"r7\"").send().await.status, 412);
    let gone = stage.ask("DELETE", &path).send().await;
    assert_eq!((gone.status.as_u16(), &gone.json()["purge"]["kind"]), (202, &json!("file.delete")));
    let receipt = stage.bare("GET", gone.header("location")).header("x-api-key", &stage.key);
    assert_eq!(receipt.send().await.json()["change"]["id"], gone.json()["purge"]["id"]);
    assert_eq!(stage.ask("GET", &path).send().await.status, 404);
    let both = json!({"files": [ids[0], "photos/b.txt"]});
    let told = stage.ask("POST", "/files/delete").json(&both).send().await;
    assert_eq!((told.status.as_u16(), &told.json()["results"][1]["id"]), (202, &json!(ids[1])));
    let again = stage.ask("POST", "/files/delete").json(&both).send().await;
    assert_eq!((again.status.as_u16(), &again.json()["purge"]), (200, &json!(null)));
    let none = stage.ask("POST", "/files/delete").json(&json!({"files": []})).send().await;
    assert_eq!((none.status.as_u16(), none.code()), (400, "INVALID_REQUEST".into()));
}

#[tokio::test]
async fn file_search_is_unicode_normalized() {
    let (stage, _) = with_files(&["Größe.txt"]).await;
    // An "o", and two dots for it.
    for query in ["q=GRO%CC%88", "prefix=Gro%CC%88"] {
        let found = names(&stage.ask("GET", &format!("/files?{query}")).send().await);
        assert_eq!(found, ["Größe.txt"], "{query}");
    }
    let long = stage.ask("GET", &format!("/files?q={}", "x".repeat(1_025))).send().await;
    assert_eq!((long.status.as_u16(), long.code()), (400, "INVALID_REQUEST".into()));
}

/// A session of an edge, which is there as long as this is held.
struct Edge {
    _up: mpsc::Sender<SessionRequest>,
    _down: Streaming<SessionResponse>,
}

impl Edge {
    /// One that says to be at this address, by the cluster's key.
    async fn at(url: &str, stage: &Stage, key_file: &Path) -> Self {
        let digits = std::fs::read_to_string(key_file).unwrap();
        let byte = |at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap();
        let key: Vec<u8> = (0..64).step_by(2).map(byte).collect();
        let token = blake3::derive_key("wcdn 2026 edge session token", &key);
        let token = blake3::Hash::from_bytes(token).to_hex();
        let register = Register {
            node: "a".to_owned(),
            region: "eu-west".to_owned(),
            incarnation: 1,
            edge_url: url.to_owned(),
            lease_ms: 60_000,
            ..Register::default()
        };
        let (up, requests) = mpsc::channel(1);
        up.send(SessionRequest { kind: Some(Kind::Register(register)) }).await.unwrap();
        let mut request = Request::new(ReceiverStream::new(requests));
        let bearer = format!("Bearer {token}").parse().unwrap();
        request.metadata_mut().insert("authorization", bearer);
        let channel = Channel::from_shared(format!("http://{}", stage.plane.grpc_addr())).unwrap();
        let mut client = EdgeServiceClient::new(channel.connect_lazy());
        let mut down = client.session(request).await.unwrap().into_inner();
        assert!(down.message().await.unwrap().is_some(), "it is welcome");
        Self { _up: up, _down: down }
    }
}

#[tokio::test]
async fn any_file_name_gets_a_percent_encoded_named_url() {
    let mut key_file = PathBuf::new();
    let stage = Stage::with(|config| key_file = config.cluster.key_file.clone()).await;
    stage.ask("POST", "/vaults").json(&plain_vault(&json!({"name": "my #1"}))).send().await;
    let _edge = Edge::at("https://eu.example/", &stage, &key_file).await;
    let file = upload(&stage, &stage.key, "my #1", "a.txt", "a").await;
    let url = |path: &str| json!({"eu-west": format!("https://eu.example/cdn/n/my%20%231/{path}")});
    assert_eq!(file["urlsByName"], url("a.txt"), "it is known before Walrus has the file");
    let home = format!("/files/{}", file["id"].as_str().unwrap());
    for (name, path) in [
        ("a b?.txt", "a%20b%3F.txt"),
        ("100% #1+1&c.svg", "100%25%20%231%2B1%26c.svg"),
        ("it's \"so\"", "it%27s%20%22so%22"),
        ("2026/Größe/日本語", "2026/Gr%C3%B6%C3%9Fe/%E6%97%A5%E6%9C%AC%E8%AA%9E"),
    ] {
        let asking = stage.ask("PATCH", &home).json(&json!({"name": name}));
        let renamed = asking.header("if-match", "*").send().await.json();
        assert_eq!(renamed["urlsByName"], url(path), "{name}");
    }
    let trashed = stage.ask("POST", &format!("{home}/trash")).send().await.json();
    assert_eq!(trashed["urlsByName"], json!({}));
}

#[tokio::test]
async fn only_changes_to_name_resolution_return_a_receipt() {
    let (stage, ids) = with_files(&["a.txt", "b.txt"]).await;
    upload(&stage, &stage.key, "photos", "a.txt", "second").await;
    let path = format!("/files/{}", ids[0]);
    let patch = async |body: Value| {
        let asking = stage.ask("PATCH", &path).json(&body).header("if-match", "*");
        asking.send().await.json()["change"].clone()
    };
    assert_eq!(patch(json!({"tags": ["x"], "name": "a.txt"})).await, json!(null));
    let moved = patch(json!({"name": "c.txt"})).await;
    let receipt = format!("/changes/{}", moved["id"].as_str().unwrap());
    assert_eq!(stage.ask("GET", &receipt).send().await.json()["change"]["id"], moved["id"]);
    let writer = stage.make("writer", &["files:write"]).await;
    let asking = stage.ask("GET", &receipt).header("x-api-key", &writer);
    assert_eq!(asking.send().await.status, 200, "whoever may move files may see it");
    let used = async |version: u32| {
        let asking = stage.ask("PUT", &format!("{path}/current"));
        asking.json(&json!({"version": version})).send().await.json()["change"]["kind"].clone()
    };
    assert_eq!((used(2).await, used(1).await), (json!(null), json!("names")));
    for call in ["trash", "restore"] {
        let both = async || {
            let asking = stage.ask("POST", &format!("/files/{call}")).json(&json!({"files": ids}));
            asking.send().await.json()["change"]["kind"].clone()
        };
        assert_eq!((both().await, both().await), (json!("names"), json!(null)), "{call}");
    }
    let one = stage.ask("POST", &format!("{path}/trash")).send().await.json();
    assert_eq!((&one["id"], &one["change"]["kind"]), (&json!(ids[0]), &json!("names")));
}

#[tokio::test]
async fn a_delimiter_lists_one_folder_level() {
    let (stage, _) = with_files(&["a/1", "a/b/2", "c.txt", "d/3"]).await;
    let list = |query: &str| stage.ask("GET", &format!("/files?vault=photos{query}")).send();
    assert_eq!(list("").await.json().get("folders"), None);
    let first = list("&delimiter=/&limit=1").await.json();
    assert_eq!((&first["folders"], &first["items"]), (&json!(["a/"]), &json!([])));
    let cursor = first["next"].as_str().unwrap();
    let rest = list(&format!("&delimiter=/&limit=2&cursor={cursor}")).await;
    assert_eq!(names(&rest), ["c.txt"]);
    assert_eq!((&rest.json()["folders"], &rest.json()["next"]), (&json!(["d/"]), &Value::Null));
    let nested = list("&delimiter=%2F&prefix=a/").await;
    assert_eq!(names(&nested), ["a/1"]);
    assert_eq!(nested.json()["folders"], json!(["a/b/"]));
    assert_eq!(list("&delimiter=/&trashed=true").await.json()["folders"], json!([]));

    stage.ask("POST", "/vaults").json(&plain_vault(&json!({"name": "other"}))).send().await;
    let key = json!({"name": "other", "scopes": ["files:read"], "vaults": ["other"]});
    let key = stage.ask("POST", "/keys").json(&key).send().await.json();
    let foreign = stage.ask("GET", "/files?vault=photos&delimiter=/");
    let foreign = foreign.header("x-api-key", key["key"].as_str().unwrap()).send().await;
    assert_eq!(foreign.code(), "VAULT_UNKNOWN");
}

#[tokio::test]
async fn unsupported_uses_of_a_delimiter_are_rejected() {
    let (stage, _) = with_files(&[]).await;
    for (query, reason) in [
        ("delimiter=/", "requires the vault"),
        ("vault=photos&delimiter=-", "must be"),
        ("vault=photos&delimiter=/&q=a", "cannot be combined"),
        ("vault=photos&delimiter=/&tag=a", "cannot be combined"),
        ("vault=photos&delimiter=/&blobId=a", "cannot be combined"),
    ] {
        let response = stage.ask("GET", &format!("/files?{query}")).send().await;
        let problem = response.json().to_string();
        assert_eq!(response.status, 400, "{query}");
        assert!(problem.contains("delimiter") && problem.contains(reason), "{problem}");
    }
}

#[tokio::test]
async fn any_key_can_read_the_retention_defaults() {
    let stage = Stage::with(|config| config.storing.epochs = 7).await;
    let key = stage.make("ci", &["cache:purge"]).await;
    let me = stage.ask("GET", "/me").header("x-api-key", &key).send().await.json();
    assert_eq!(me["defaultEpochs"], 7);
    assert_eq!(me.get("epochSeconds"), None, "the epoch length of a local network is unknown");
}

#[tokio::test]
async fn the_expiry_filter_validates_its_time_and_omits_files_without_an_expiry() {
    let (stage, _) = with_files(&["a.txt"]).await;
    for time in ["2999-01-01T00:00:00Z", "1970-01-01T00:00:00Z"] {
        let list = stage.ask("GET", &format!("/files?expiresBefore={time}")).send().await;
        assert!(names(&list).is_empty(), "{list:?}");
    }
    for query in ["soon", "2999-01-01&vault=photos&delimiter=/"] {
        let rejected = stage.ask("GET", &format!("/files?expiresBefore={query}")).send().await;
        assert_eq!(rejected.status, 400, "{rejected:?}");
        assert!(rejected.json().to_string().contains("expiresBefore"), "{rejected:?}");
    }
}
