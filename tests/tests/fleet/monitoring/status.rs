//! `wcdn status` shows drains and traffic caps, and names tenants only to keys that may read usage.

use serde_json::{Value, json};
use wcdn_tests::{bytes, eventually, uploader};

use crate::support::account::{Account, text};

async fn serving(account: &Account) -> Value {
    account.get("/status").await["health"]["serving"].take()
}

#[tokio::test]
async fn drains_and_reached_caps_show_in_the_status() {
    let (fleet, uploader) = uploader::fleet(|_| {}).await;
    let operator = Account::new(&fleet, &uploader.key);
    let healthy = serving(&operator).await;
    assert!(healthy["state"] == "ok", "{healthy}");
    assert_eq!(healthy["summary"], "3 edges in 3 regions are serving.");

    uploader.has_vault(json!({"name": "media"})).await;
    let file = uploader.upload_to("media", "a", &bytes(1, 100)).await;
    uploader.sees(&file, "certified", 3).await;
    operator.run("vaults limit media --traffic 1B --wait").await;
    fleet.client.get(&fleet.edge(0, "/cdn/n/media/a")).await;
    eventually("the cap shows", async || serving(&operator).await["state"] == "warning").await;
    operator.run("edges regions drain eu-west").await;

    let printed = operator.run("status").await;
    let expected = "Region eu-west is drained. Vault media has reached its traffic cap. \
                    2 edges in 2 regions are serving.";
    assert!(printed.contains(expected), "{printed}");
    let key = operator
        .post("/keys", json!({"name": "monitor", "scopes": ["nodes:read"], "allTenants": true}))
        .await;
    let limited = Account::new(&fleet, &text(&key["key"])).get("/status").await.to_string();
    assert!(
        limited.contains("A traffic cap is reached") && !limited.contains("media"),
        "{limited}"
    );
}
