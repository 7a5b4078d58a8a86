//! The keep-warm setting of a vault, and the allowance of its owner.

use std::time::Duration;

use serde_json::{Value, json};
use sqlx::{Connection as _, SqliteConnection, sqlite::SqliteConnectOptions};
use tokio::time::{sleep, timeout};

use crate::{
    sites_fixture::success,
    stage::{PATIENCE, Stage, plain_vault},
};

const PATH: &str = "/vaults/photos/keep-warm";

async fn start() -> Stage {
    let stage = Stage::begin().await;
    stage.ensure_tenant("shop").await;
    let vault = json!({"name": "photos", "owner": "shop"});
    success(&stage.ask("POST", "/vaults").json(&plain_vault(&vault)).send().await);
    stage
}

async fn status(stage: &Stage) -> Value {
    success(&stage.ask("GET", PATH).send().await)
}

#[tokio::test]
async fn a_valid_setting_replaces_the_previous_one() {
    let stage = start().await;
    for (setting, enabled, regions) in [
        (json!({"enabled": true, "regions": ["us", "eu", "us"]}), true, json!(["eu", "us"])),
        (json!({"enabled": true}), true, json!([])),
        (json!({"enabled": false}), false, json!([])),
        (json!({"enabled": null}), false, json!([])),
    ] {
        let changed = success(&stage.ask("PUT", PATH).json(&setting).send().await);
        for shown in [changed, status(&stage).await] {
            assert_eq!(shown["enabled"], enabled, "{setting}");
            assert_eq!(shown["regions"], regions, "{setting}");
            assert_eq!(shown["isDefault"], setting["enabled"].is_null(), "{setting}");
        }
    }
    for setting in [
        json!({"regions": ["eu"]}),
        json!({"enabled": false, "regions": ["eu"]}),
        json!({"enabled": true, "regions": [""]}),
    ] {
        assert_eq!(stage.ask("PUT", PATH).json(&setting).send().await.status, 400, "{setting}");
    }
}

#[tokio::test]
async fn only_an_operator_sets_and_resets_an_owners_allowance() {
    let stage = start().await;
    let default = status(&stage).await["allowanceBytes"].take();
    let key = json!({"name": "shop", "scopes": ["*"], "owners": ["shop"]});
    let key = success(&stage.ask("POST", "/keys").json(&key).send().await);
    for (allowance, expected) in
        [(json!(5_000), json!(5_000)), (json!(0), json!(0)), (Value::Null, default)]
    {
        let limits = json!({"owner": "shop", "warmAllowanceBytes": allowance});
        let request = || stage.ask("POST", "/limits").json(&limits);
        let by_tenant = request().header("x-api-key", key["key"].as_str().unwrap()).send().await;
        assert_eq!(by_tenant.status, 403);
        assert_eq!(success(&request().send().await)["limits"]["warmAllowanceBytes"], allowance);

        // A request that omits the allowance keeps it.
        let cap = json!({"owner": "shop", "trafficCapBytes": 0});
        success(&stage.ask("POST", "/limits").json(&cap).send().await);
        assert_eq!(status(&stage).await["allowanceBytes"], expected);
    }
    let for_vault = json!({"vault": "photos", "warmAllowanceBytes": 1});
    assert_eq!(stage.ask("POST", "/limits").json(&for_vault).send().await.status, 400);
}

#[tokio::test]
async fn a_vault_that_keeps_failing_does_not_block_the_others() {
    let stage = start().await;
    success(
        &stage.ask("POST", "/vaults").json(&plain_vault(&json!({"name": "videos"}))).send().await,
    );
    let options = SqliteConnectOptions::new().filename(&stage.config.store.path);
    let mut database = SqliteConnection::connect_with(&options).await.unwrap();
    let fault = "CREATE TRIGGER fault BEFORE UPDATE ON warm_vaults \
                 WHEN NEW.owner = 'shop' AND OLD.owner = '' BEGIN SELECT RAISE(ABORT, 'fault'); END";
    sqlx::query(fault).execute(&mut database).await.unwrap();
    let other_path = "/vaults/videos/keep-warm";
    for path in [PATH, other_path] {
        let setting = json!({"enabled": true, "regions": ["eu"]});
        success(&stage.ask("PUT", path).json(&setting).send().await);
    }
    let is_updating = async |path| {
        success(&stage.ask("GET", path).send().await).to_string().contains("names_not_loaded")
    };
    let updated = async {
        while is_updating(other_path).await {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(PATIENCE, updated).await.unwrap();
    assert!(is_updating(PATH).await);
}
