//! Deleting one version of a file.

use bytes::Bytes;
use http::Method;
use serde_json::{Value, json};

use super::{assert_leads, assert_refused, changed, filled};
use crate::uploads;

const PATH: &str = "/cdn/n/notes/a.txt";

#[tokio::test]
async fn no_edge_serves_a_deleted_version_after_the_receipt() {
    let (fleet, owner) = uploads::fleet(|it| it.control.uploads.serve_pending = false).await;
    owner.has_vault(json!({"name": "notes"})).await;
    for content in ["one", "two", "three"] {
        filled(&fleet, &owner, "notes", &[("a.txt", content)]).await;
    }
    let delete = async |number: u32| {
        let path = format!("/files/notes%2Fa.txt/versions/{number}");
        changed(&fleet, &owner, (Method::DELETE, &path), &Value::Null).await
    };
    let first = format!("{PATH}?version=1");
    assert_leads(&fleet, &first, "one").await;
    delete(1).await;
    assert_refused(&fleet, &first, "NAME_NOT_FOUND").await;

    // Edges serve version 3 by name while version 4 is not stored.
    uploads::fault(&fleet.publisher(), json!({"status": 429})).await;
    owner.upload_to("notes", "a.txt", &Bytes::from("four")).await;
    assert_leads(&fleet, PATH, "three").await;
    delete(3).await;
    assert_leads(&fleet, PATH, "two").await;
}
