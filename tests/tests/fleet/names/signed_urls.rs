//! Who gets a file by its name, with a key, by a link or not at all; and how long a link is good.

use bytes::Bytes;
use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_proto::Span;
use wcdn_tests::{
    Fleet, client::Reply, control_plane::Seat, eventually, far::Far, operator::Operator,
    uploader::quick_retries, wan::Weather,
};
use wcdn_walrus::blob_id;

use crate::{
    names::{assert_leads, assert_refused, changed, filled, from_each},
    uploads::{self, Uploader},
};

const JSON: &str = "application/json";

/// The path of a link to something in a vault, good on any edge.
pub(crate) async fn link(owner: &Uploader, asked: Value) -> String {
    let made = owner.ask(Method::POST, "/links", JSON, asked.to_string()).await;
    assert_eq!(made.status, StatusCode::OK, "{made:?}");
    made.json()["path"].as_str().unwrap().to_owned()
}

/// Creates an API key, and returns the path of a URL that it signs for `request`.
pub(crate) async fn link_of_new_key(fleet: &Fleet, name: &str, request: Value) -> String {
    let owner = Uploader::of(fleet);
    let key = json!({"name": name, "scopes": ["files:read"], "vaults": [request["vault"]]});
    let key = owner.ask(Method::POST, "/keys", JSON, key.to_string()).await.json();
    let signer = Uploader { key: key["key"].as_str().unwrap().to_owned(), ..owner };
    link(&signer, request).await
}

/// The link itself, without what stands around it in its path.
fn signed(path: &str) -> &str {
    path.split('/').nth(3).unwrap()
}

/// What the first edge answers to whoever shows an API key.
async fn shown(fleet: &Fleet, path: &str, key: &str) -> Reply {
    let url = fleet.edge(0, path);
    fleet.client.request(Method::GET, &url).header("x-api-key", key).send().await
}

/// Whether somebody is told this of a link.
fn is_told(reply: &Reply, why: &str) -> bool {
    reply.status == StatusCode::FORBIDDEN
        && reply.json()["error"]["message"].as_str().unwrap().contains(why)
}

/// Fails unless every edge says so of a link.
async fn assert_not_good(fleet: &Fleet, path: &str, why: &str) {
    for reply in from_each(fleet, path).await {
        assert!(is_told(&reply, why), "{path}: not {why:?}: {reply:?}");
    }
}

/// Waits until a link has ended on every edge.
async fn ends(fleet: &Fleet, path: &str) {
    for edge in 0..fleet.cluster.edges().len() {
        let url = fleet.edge(edge, path);
        eventually("it has ended", async || {
            is_told(&fleet.client.get(&url).await, "URL expired at")
        })
        .await;
    }
}

#[tokio::test]
async fn vault_access_is_public_by_key_or_by_signed_url() {
    let (fleet, owner) = uploads::fleet(|_| {}).await;
    owner.has_vault(json!({"name": "photos", "maxAge": 300})).await;
    filled(&fleet, &owner, "photos", &[("cat.txt", "a cat")]).await;
    let (path, nothing) = ("/cdn/n/photos/cat.txt", "/cdn/n/photos/none.txt");
    assert_leads(&fleet, path, "a cat").await;
    assert_refused(&fleet, nothing, "NAME_NOT_FOUND").await;
    let ann = json!({"name": "ann", "scopes": ["files:read"], "memberOnly": true});
    let ann = owner.ask(Method::POST, "/keys", JSON, ann.to_string()).await.json();
    let ann = ann["key"].as_str().unwrap();

    let vault = (Method::PATCH, "/vaults/photos");
    changed(&fleet, &owner, vault.clone(), &json!({"access": "key"})).await;
    for path in [path, nothing] {
        assert_refused(&fleet, path, "UNAUTHENTICATED").await;
        assert_eq!(shown(&fleet, path, ann).await.code(), "ACCESS_DENIED");
    }
    let own = shown(&fleet, path, &owner.key).await;
    assert_eq!((own.status, &own.body[..]), (StatusCode::OK, &b"a cat"[..]));
    assert_eq!(own.header("cache-control"), "private, max-age=300, must-revalidate");
    let member = json!({"key": "ann", "role": "viewer"}).to_string();
    let shared = owner.ask(Method::POST, "/vaults/photos/members", JSON, member).await;
    assert_eq!(shared.status, StatusCode::OK, "{shared:?}");
    eventually("it is shared with her", async || {
        shown(&fleet, path, ann).await.status == StatusCode::OK
    })
    .await;

    changed(&fleet, &owner, vault, &json!({"access": "private"})).await;
    for path in [path, nothing] {
        assert_refused(&fleet, path, "ACCESS_DENIED").await;
        assert_eq!(shown(&fleet, path, &owner.key).await.code(), "ACCESS_DENIED");
    }
    let link = link(&owner, json!({"vault": "photos", "path": "cat.txt"})).await;
    assert_leads(&fleet, &link, "a cat").await;
}

#[tokio::test]
async fn signed_url_does_not_reveal_the_content_id() {
    let (fleet, owner) =
        uploads::fleet(|topology| topology.control.storing.quilt_delay = Span::millis(50)).await;
    for (vault, content) in [("alone", "a cat"), ("shared", "a dog")] {
        let is_shared = vault == "shared";
        owner.has_vault(json!({"name": vault, "access": "private", "batch": is_shared})).await;
        let there = filled(&fleet, &owner, vault, &[("a.txt", content)]).await;
        let place = there[0]["blobId"].as_str().unwrap();
        // By this one it would be had if somebody stored it by itself.
        let own = blob_id(fleet.encoding, &[Bytes::from(content)]).unwrap().to_string();
        let path = link(&owner, json!({"vault": vault, "path": "a.txt"})).await;
        let replies = from_each(&fleet, &path).await;
        let etag = replies[0].header("etag");
        for reply in &replies {
            assert_eq!((reply.status, &reply.body[..]), (StatusCode::OK, content.as_bytes()));
            let told = format!("{:?}", reply.headers);
            assert!(!told.contains(place) && !told.contains(&own), "{vault}: {told}");
            assert_eq!(reply.header("etag"), etag, "whichever edge a browser asks next");
        }
        for (tag, status) in [
            (etag.to_owned(), StatusCode::NOT_MODIFIED),
            (format!("\"{place}\""), StatusCode::OK),
            (format!("\"{own}\""), StatusCode::OK),
        ] {
            let asking = fleet.client.request(Method::GET, &fleet.edge(1, &path));
            let reply = asking.header("if-none-match", &tag).send().await;
            assert_eq!(reply.status, status, "{vault}: {tag}");
        }
    }
}

#[tokio::test]
async fn signed_url_is_valid_within_its_scope_until_expired_or_revoked() {
    let (fleet, owner) = uploads::fleet(|_| {}).await;
    let private = json!({"name": "photos", "access": "private", "maxAge": 86_400});
    owner.has_vault(private.clone()).await;
    let files = [("trip/cat.txt", "a cat"), ("trip/deep/dog.txt", "a dog"), ("plan.txt", "a plan")];
    filled(&fleet, &owner, "photos", &files).await;
    let cat = async |more: Value| {
        let mut asked = json!({"vault": "photos", "path": "trip/cat.txt"});
        asked.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        link(&owner, asked).await
    };
    let file = cat(json!({})).await;
    let folder =
        link(&owner, json!({"vault": "photos", "path": "trip/", "covers": "folder"})).await;
    assert_leads(&fleet, &file, "a cat").await;
    assert_leads(&fleet, &format!("{folder}deep/dog.txt"), "a dog").await;

    let (of_file, of_folder) = (signed(&file), signed(&folder));
    let (fields, _) = of_file.rsplit_once('~').unwrap();
    for (link, path, why) in [
        (of_file, "trip/deep/dog.txt", "for a different file"),
        (of_folder, "plan.txt", "for a different file"),
        (&of_file.replace("~f~", "~d1~"), "trip/cat.txt", "was modified"),
        (fields, "trip/cat.txt", "is malformed"),
        ("x", "trip/cat.txt", "is malformed"),
        (signed(&cat(json!({"headOnly": true})).await), "trip/cat.txt", "allows only HEAD"),
        (
            signed(&cat(json!({"network": "203.0.113.0/24"})).await),
            "trip/cat.txt",
            "your IP address",
        ),
    ] {
        assert_not_good(&fleet, &format!("/cdn/l/{link}/photos/{path}"), why).await;
    }
    let head = fleet.edge(0, &cat(json!({"headOnly": true})).await);
    assert_eq!(fleet.client.head(&head).await.header("content-length"), "5");
    assert_leads(&fleet, &cat(json!({"network": "127.0.0.0/8"})).await, "a cat").await;

    // Browsers keep nothing for longer than they may have it.
    let kept = from_each(&fleet, &cat(json!({"expiresIn": "100s"})).await).await;
    let age = kept[0].header("cache-control").split(['=', ',']).nth(2).unwrap();
    assert!(age.parse::<u64>().unwrap() <= 100, "{kept:?}");
    ends(&fleet, &cat(json!({"expiresIn": "2s"})).await).await;

    // Another vault has the name by now, and files of the same names.
    changed(&fleet, &owner, (Method::PATCH, "/vaults/photos"), &json!({"name": "album"})).await;
    assert_refused(&fleet, &file, "NAME_NOT_FOUND").await;
    owner.has_vault(private).await;
    filled(&fleet, &owner, "photos", &[("trip/cat.txt", "another cat")]).await;
    assert_not_good(&fleet, &file, "for a different file").await;

    let rotate = (Method::POST, "/vaults/photos/link-key/rotate");
    let first = cat(json!({})).await;
    changed(&fleet, &owner, rotate.clone(), &json!({"grace": "1h"})).await;
    let second = cat(json!({})).await;
    for link in [&first, &second] {
        assert_leads(&fleet, link, "another cat").await;
    }
    changed(&fleet, &owner, rotate, &Value::Null).await;
    for link in [&first, &second] {
        assert_not_good(&fleet, link, "has been revoked").await;
    }
    assert_leads(&fleet, &cat(json!({})).await, "another cat").await;
}

#[tokio::test]
async fn a_partitioned_edge_accepts_the_urls_of_a_new_key_until_it_confirms_the_revocation() {
    let far = Far::in_regions(2, Weather::fine(), 1, quick_retries).await;
    let (fleet, owner) = (&far.fleet, Uploader::of(&far.fleet));
    let kept = private_cat(fleet, &owner).await;

    far.cut_off(1);
    let revoked =
        link_of_new_key(fleet, "ann", json!({"vault": "photos", "path": "cat.txt"})).await;
    assert_leads(fleet, &revoked, "a cat").await;
    let operator = fleet.operator();
    let revocation = operator.revoke_key("ann").await;
    assert_eq!(fleet.client.get(&fleet.edge(1, &revoked)).await.body, "a cat", "it is cut off");
    far.heal();
    operator.complete(&revocation).await;
    assert_not_good(fleet, &revoked, "has been revoked").await;
    let signer = signed(&revoked).split('~').nth(3).unwrap();
    assert_not_good(fleet, &revoked.replace(&format!("~{signer}~"), "~"), "was modified").await;

    let expiry = json!({"expiresAt": (jiff::Timestamp::now() + jiff::SignedDuration::from_secs(2)).to_string()});
    for (method, path, body) in [
        (Method::POST, "/keys/bob/rotate", json!({"grace": "0s"})),
        (Method::PATCH, "/keys/bob", expiry),
    ] {
        let url = format!("{}{path}", owner.api);
        let request = fleet.client.request(method, &url).header("x-api-key", &owner.key);
        let request = request.header("if-match", "*").header("content-type", JSON);
        assert_eq!(request.body(body.to_string()).send().await.status, StatusCode::OK, "{path}");
    }
    eventually("the key has expired", async || {
        let keys = owner.ask(Method::GET, "/keys", JSON, "").await.json();
        keys["items"].as_array().unwrap().iter().all(|key| key["name"] != "bob")
    })
    .await;
    operator.barrier().await;
    assert_leads(fleet, &kept, "a cat").await;
}

#[tokio::test]
async fn restarted_and_new_edges_reject_the_urls_of_a_revoked_key() {
    let (mut fleet, owner) = uploads::fleet(|topology| topology.regions = 1).await;
    let revoked = private_cat(&fleet, &owner).await;
    let kept = link(&owner, json!({"vault": "photos", "path": "cat.txt"})).await;
    fleet.operator().complete(&fleet.operator().revoke_key("bob").await).await;

    fleet.stop_control_plane().await;
    fleet.cluster.restart_edge(0, |_| {}).await.unwrap();
    let url = fleet.edge(0, &kept);
    eventually("the edge serves", async || fleet.client.get(&url).await.body == "a cat").await;
    assert_not_good(&fleet, &revoked, "has been revoked").await;

    fleet.start_control_plane().await;
    let empty = tempfile::tempdir().unwrap();
    fleet.restart_edge(0, |config| config.node.state_dir = Some(empty.path().to_owned())).await;
    assert_not_good(&fleet, &revoked, "has been revoked").await;
    assert_leads(&fleet, &kept, "a cat").await;
}

/// Stores a file in a private vault, and returns a URL for it that the new API key "bob" has signed.
async fn private_cat(fleet: &Fleet, owner: &Uploader) -> String {
    // The file is stored while the vault is public, because an edge needs a control plane for the key of an encrypted one.
    owner.has_vault(json!({"name": "photos"})).await;
    filled(fleet, owner, "photos", &[("cat.txt", "a cat")]).await;
    changed(fleet, owner, (Method::PATCH, "/vaults/photos"), &json!({"access": "private"})).await;
    let url = link_of_new_key(fleet, "bob", json!({"vault": "photos", "path": "cat.txt"})).await;
    assert_leads(fleet, &url, "a cat").await;
    url
}

#[tokio::test]
async fn signed_urls_expire_by_the_control_plane_clock_despite_edge_skew() {
    let data = tempfile::tempdir().unwrap();
    let (mut fleet, owner) = uploads::fleet(|topology| {
        topology.data = Some(data.path().to_owned());
    })
    .await;
    owner.has_vault(json!({"name": "photos", "access": "private"})).await;
    filled(&fleet, &owner, "photos", &[("cat.txt", "a cat")]).await;
    let mut seat = Seat::of(fleet.cluster.control_plane().unwrap(), data.path());
    fleet.cluster.stop_control_plane().await;
    let operator = Operator::new(seat.grpc, &seat.key);
    let good_for = async |span: &str| {
        link(&owner, json!({"vault": "photos", "path": "cat.txt", "expiresIn": span})).await
    };

    // It is five minutes behind the edges: by theirs, the link ended before it was made.
    seat.set_clock(-300);
    let process = seat.start().await;
    operator.sees(3).await;
    let path = good_for("2m").await;
    for edge in 0..3 {
        let url = fleet.edge(edge, &path);
        eventually("it is good", async || fleet.client.get(&url).await.body == "a cat").await;
    }
    process.kill().await;

    // It is as far ahead: by theirs, the link would be good for five minutes more.
    seat.set_clock(300);
    let _process = seat.start().await;
    operator.sees(3).await;
    ends(&fleet, &good_for("2s").await).await;
}
