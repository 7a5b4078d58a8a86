//! An account at Tusky comes over once, whatever the weather there.

use std::{fs::Permissions, io, os::unix::fs::PermissionsExt as _, sync::Arc, time::Duration};

use axum::{
    Json, Router,
    body::Body,
    extract::{Path, RawQuery, State},
    response::{IntoResponse, Response},
    routing::get,
};
use bytes::Bytes;
use futures_util::stream;
use http::{StatusCode, header::CONTENT_LENGTH};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::{
    net::TcpListener,
    time::{sleep, timeout},
};
use tokio_util::{
    sync::{CancellationToken, DropGuard},
    task::TaskTracker,
};

use crate::stage::{PATIENCE, Stage, blob, plain_vault};

/// What goes wrong at the account.
#[derive(Debug, Default)]
struct Weather {
    /// Lists are answered with this.
    lists: Option<StatusCode>,
    /// Contents are answered with this.
    contents: Option<StatusCode>,
    /// Walrus is said to have all files.
    are_stored: bool,
    /// So many contents break off.
    cut: u32,
    /// Contents that were asked for.
    asked: u32,
}

type Shared = Arc<Mutex<Weather>>;

struct Scene {
    stage: Stage,
    weather: Shared,
    _home: TempDir,
    _ending: DropGuard,
}

fn file(id: &str, name: &str, parent: &str, created_at: u64) -> Value {
    json!({"id": id, "vaultId": "v-1", "parentId": parent, "name": name, "size": 12,
        "mimeType": "text/plain", "createdAt": created_at, "endEpoch": 60})
}

async fn list(
    State(weather): State<Shared>,
    Path(things): Path<String>,
    RawQuery(query): RawQuery,
) -> Response {
    if let Some(status) = weather.lock().lists {
        return (status, Json(json!({"msg": "not today"}))).into_response();
    }
    let is_first = !query.unwrap_or_default().contains("nextToken");
    let file = |id: &str, name: &str, parent: &str, created_at: u64| {
        let mut file = file(id, name, parent, created_at);
        if weather.lock().are_stored {
            file["storedAt"] = created_at.into();
            file["blobId"] = blob(id.as_bytes()[2]).into();
        }
        file
    };
    let page = match (things.as_str(), is_first) {
        ("vaults", _) => json!({"items": [{"id": "v-1", "name": "letters", "tags": ["old"]}]}),
        ("folders", _) => {
            json!({"items": [{"id": "d-1", "vaultId": "v-1", "parentId": "v-1", "name": "2024"}]})
        }
        ("files", true) => {
            let files = [file("f-2", "a.txt", "v-1", 2_000), file("f-3", "b.txt", "d-1", 1_000)];
            json!({"items": files, "nextToken": "more"})
        }
        ("files", false) => {
            json!({"items": [file("f-1", "a.txt", "v-1", 1_000)], "nextToken": "null"})
        }
        _ => return StatusCode::NOT_FOUND.into_response(),
    };
    Json(page).into_response()
}

async fn content(State(weather): State<Shared>, Path(id): Path<String>) -> Response {
    let mut weather = weather.lock();
    weather.asked += 1;
    if let Some(status) = weather.contents {
        return (status, Json(json!({"msg": "not today"}))).into_response();
    }
    let whole = format!("bytes of {id}");
    let length = [(CONTENT_LENGTH, whole.len().to_string())];
    if weather.cut == 0 {
        return (length, whole).into_response();
    }
    weather.cut -= 1;
    let half = [Ok(Bytes::from("byt")), Err(io::Error::from(io::ErrorKind::ConnectionReset))];
    (length, Body::from_stream(stream::iter(half))).into_response()
}

async fn scene(weather: Weather) -> Scene {
    let (weather, ending) = (Arc::new(Mutex::new(weather)), CancellationToken::new());
    let api = Router::new().route("/api/{things}", get(list)).route("/cdn/{id}", get(content));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let serving = axum::serve(listener, api.with_state(Arc::clone(&weather)));
    let serving = ending.clone().run_until_cancelled_owned(serving.into_future());
    TaskTracker::new().spawn(serving);
    let home = tempfile::tempdir().unwrap();
    let key = home.path().join("tusky.key");
    std::fs::write(&key, "991f70ab-1bde-4427-9484-000000000001").unwrap();
    std::fs::set_permissions(&key, Permissions::from_mode(0o600)).unwrap();
    let publisher = format!(
        "name = 'old'\ndialect = 'tusky-v1'\nurl = 'http://{address}/api'\ncdn = 'http://{address}/cdn'"
    );
    let token = format!("publisher = 'old'\nfile = '{}'", key.display());
    let stage = Stage::with(|config| {
        config.publishers = vec![toml::from_str(&publisher).unwrap()];
        config.storing.tokens = vec![toml::from_str(&token).unwrap()];
    });
    Scene { stage: stage.await, weather, _home: home, _ending: ending.drop_guard() }
}

impl Scene {
    async fn begin(&self, more: Value) -> String {
        let mut asked = json!({"publisher": "old", "renew": true});
        asked.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        let begun = self.stage.ask("POST", "/imports").json(&asked).send().await;
        assert_eq!(begun.status, 202, "{begun:?}");
        begun.json()["id"].as_str().unwrap().to_owned()
    }

    async fn get(&self, path: &str) -> Value {
        let answer = self.stage.ask("GET", path).send().await;
        assert_eq!(answer.status, 200, "{path}: {answer:?}");
        answer.json()
    }

    /// Waits until this is true of an import; how it stands then.
    async fn sees(&self, id: &str, is_so: impl Fn(&Value) -> bool) -> Value {
        self.wait_for(&format!("/imports/{id}"), is_so).await
    }

    async fn wait_for(&self, path: &str, is_so: impl Fn(&Value) -> bool) -> Value {
        let looking = async {
            loop {
                let import = self.get(path).await;
                if is_so(&import) {
                    return import;
                }
                sleep(Duration::from_millis(20)).await;
            }
        };
        match timeout(PATIENCE, looking).await {
            Ok(import) => import,
            Err(_) => panic!("it stays so: {}", self.get(path).await),
        }
    }

    /// Imports the account to its end.
    async fn import(&self, more: Value) -> Value {
        let id = self.begin(more).await;
        self.sees(&id, |import| !import["endedAt"].is_null()).await
    }
}

fn files(import: &Value) -> [u64; 5] {
    ["linked", "copied", "known", "failed", "left"]
        .map(|what| import[what]["files"].as_u64().unwrap())
}

#[tokio::test]
async fn import_keeps_folders_and_versions_and_is_idempotent() {
    let scene = scene(Weather::default()).await;
    let dry = scene.import(json!({"dryRun": true})).await;
    assert_eq!((dry["state"].as_str(), files(&dry)), (Some("done"), [0, 3, 0, 0, 0]), "{dry}");
    assert_eq!(
        (scene.get("/vaults").await["items"].clone(), scene.weather.lock().asked),
        (json!([]), 0)
    );

    let first = scene.import(json!({"vaultPrefix": "tusky "})).await;
    assert_eq!(files(&first), [0, 3, 0, 0, 0], "{first}");
    let vault = scene.get("/vaults/tusky%20letters").await;
    assert_eq!((&vault["tags"], &vault["files"]), (&json!(["old"]), &json!(2)));
    // No publisher is configured. The worker reports that on each file, and then only moves the retry time.
    let settled_files = async || {
        let is_reported = |list: &Value| (0..2).all(|n| list["items"][n]["needsOperator"] == true);
        let mut list = scene.wait_for("/files?vault=tusky%20letters", is_reported).await;
        (0..2).for_each(|n| list["items"][n]["nextTryAt"] = Value::Null);
        list
    };
    let list = settled_files().await;
    let named = |n: usize| (list["items"][n]["name"].clone(), list["items"][n]["versions"].clone());
    assert_eq!([named(0), named(1)], [(json!("2024/b.txt"), json!(1)), (json!("a.txt"), json!(2))]);
    assert_eq!(list["items"][1]["metadata"]["tusky-id"], "f-2", "the later one is the file");

    let again = scene.import(json!({"vaultPrefix": "tusky "})).await;
    assert_eq!((files(&again), scene.weather.lock().asked), ([0, 0, 3, 0, 0], 3), "{again}");
    assert_eq!(settled_files().await["items"], list["items"]);
}

#[tokio::test]
async fn walrus_files_import_with_their_expiry_but_not_into_encrypted_vaults() {
    let scene = scene(Weather { are_stored: true, ..Weather::default() }).await;
    let safe = json!({"name": "safe letters", "encrypted": true});
    assert_eq!(
        scene.stage.ask("POST", "/vaults").json(&plain_vault(&safe)).send().await.status,
        201
    );
    let refused = scene.import(json!({"vaultPrefix": "safe "})).await;
    assert_eq!(files(&refused), [0, 0, 0, 3, 0], "{refused}");
    let id = refused["id"].as_str().unwrap();
    let list = scene.get(&format!("/imports/{id}/files")).await;
    assert!(
        list["items"][0]["problem"].as_str().unwrap().contains("only accepts encrypted files"),
        "{list}"
    );
    assert_eq!(files(&scene.import(json!({})).await), [3, 0, 0, 0, 0]);
    let list = scene.get("/files?vault=letters").await;
    assert_eq!((&list["items"][0]["endEpoch"], scene.weather.lock().asked), (&json!(60), 0));
}

#[tokio::test]
async fn nothing_is_copied_without_renew() {
    let scene = scene(Weather::default()).await;
    let import = scene.import(json!({"renew": false})).await;
    assert_eq!((files(&import), scene.weather.lock().asked), ([0, 0, 0, 3, 0], 0), "{import}");
    let list = scene.get(&format!("/imports/{}/files", import["id"].as_str().unwrap())).await;
    assert!(list["items"][0]["problem"].as_str().unwrap().contains("--renew"), "{list}");
    assert_eq!(files(&scene.import(json!({})).await), [0, 3, 0, 0, 0]);
}

#[tokio::test]
async fn linked_files_are_renewed_only_after_an_import_with_renew() {
    let scene = scene(Weather { are_stored: true, ..Weather::default() }).await;
    for (renew, skips_renewal) in [(false, json!(true)), (true, Value::Null), (false, Value::Null)]
    {
        scene.import(json!({"renew": renew})).await;
        let file = scene.get("/files/letters%2Fa.txt").await;
        assert_eq!(file["skipsRenewal"], skips_renewal, "{file}");
    }
}

#[tokio::test]
async fn interrupted_transfer_is_retried() {
    let scene = scene(Weather { cut: 2, ..Weather::default() }).await;
    let import = scene.import(json!({})).await;
    assert_eq!((files(&import), scene.weather.lock().asked), ([0, 3, 0, 0, 0], 5), "{import}");
}

#[tokio::test]
async fn account_outage_during_import_is_awaited_and_reported() {
    let status = StatusCode::SERVICE_UNAVAILABLE;
    let scene = scene(Weather { contents: Some(status), ..Weather::default() }).await;
    let id = scene.begin(json!({})).await;
    let waiting = scene.sees(&id, |import| !import["problem"].is_null()).await;
    assert_eq!(waiting["state"], "moving", "{waiting}");
    assert!(waiting["problem"].as_str().unwrap().contains("503"), "{waiting}");
    scene.weather.lock().contents = None;
    let ended = scene.sees(&id, |import| !import["endedAt"].is_null()).await;
    assert_eq!((files(&ended), &ended["problem"]), ([0, 3, 0, 0, 0], &Value::Null));
}

#[tokio::test]
async fn an_account_that_is_at_its_quota_ends_the_import_and_the_next_one_goes_on() {
    let status = StatusCode::PAYMENT_REQUIRED;
    let scene = scene(Weather { lists: Some(status), ..Weather::default() }).await;
    let failed = scene.import(json!({})).await;
    assert_eq!(failed["state"], "failed");
    assert!(failed["problem"].as_str().unwrap().contains("not today"), "{failed}");
    scene.weather.lock().lists = None;
    assert_eq!(files(&scene.import(json!({})).await), [0, 3, 0, 0, 0]);
}

#[tokio::test]
async fn file_missing_at_the_source_is_reported_with_the_cause() {
    let status = StatusCode::NOT_FOUND;
    let scene = scene(Weather { contents: Some(status), ..Weather::default() }).await;
    let import = scene.import(json!({})).await;
    assert_eq!(files(&import), [0, 0, 0, 3, 0]);
    let id = import["id"].as_str().unwrap();
    let list = scene.get(&format!("/imports/{id}/files?result=failed&limit=2")).await;
    assert_eq!(list["items"].as_array().unwrap().len(), 2);
    assert!(list["items"][0]["problem"].as_str().unwrap().contains("could not find"), "{list}");
    assert!(list["next"].is_string());
}

#[tokio::test]
async fn invalid_choice_lists_the_valid_options() {
    let scene = scene(Weather::default()).await;
    let asked = scene.stage.ask("POST", "/imports").json(&json!({"publisher": "new"}));
    let refused = asked.send().await;
    assert_eq!(refused.status, 400);
    assert!(refused.json().to_string().contains("can be imported: old"), "{refused:?}");
    let unknown = scene.stage.ask("GET", "/imports/imp_1").send().await;
    assert_eq!((unknown.status.as_u16(), unknown.code().as_str()), (404, "IMPORT_UNKNOWN"));
    scene.stage.ask("POST", "/vaults").json(&plain_vault(&json!({"name": "own"}))).send().await;
    // Nobody is there who could tell whether Walrus has it.
    let file = json!({"name": "a", "blobId": blob(1)});
    let list = json!({"vault": "own", "files": [file]});
    let told = scene.stage.ask("POST", "/imports/files").json(&list).send().await.json();
    assert_eq!(told["results"][0]["code"], "SOURCES_SILENT", "{told}");
}
