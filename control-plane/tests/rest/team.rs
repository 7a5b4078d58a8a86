//! The sign-in of people, their sessions and their offboarding.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use serde_json::{Value, json};
use tokio::net::UdpSocket;

use crate::{
    oidc::Issuer,
    sites_fixture::{success, text},
    stage::Stage,
    team_fixture::{
        assert_rejected, audited, begin, configure, finish, items, post_public, send, sign_in,
        start,
    },
};

async fn code_of_me(stage: &Stage, token: &str) -> String {
    send(stage, token, "GET /me", Value::Null).await.code()
}

/// Logs a CLI in with the approval of a session, and returns the login's token.
async fn log_in(stage: &Stage, approver: &str) -> String {
    let login = success(&stage.ask("POST", "/sign-in/device").without("x-api-key").send().await);
    let approval = format!("POST /logins/{}/approval", text(&login["userCode"]));
    assert_eq!(send(stage, approver, &approval, json!({"approve": true})).await.status, 204);
    let device = json!({"deviceCode": login["deviceCode"]});
    text(&success(&post_public(stage, "/sign-in/device/poll", &device).await)["token"])
}

#[tokio::test]
async fn revoking_a_session_or_signing_out_ends_the_logins_that_it_approved() {
    let (stage, issuer) = start().await;
    let stolen = sign_in(&stage, &issuer, "ann", "ann").await;
    let own = sign_in(&stage, &issuer, "ann", "ann").await;
    let thief = log_in(&stage, &stolen).await;
    let laptop = log_in(&stage, &own).await;
    let desktop = log_in(&stage, &own).await;
    let me = success(&send(&stage, &stolen, "GET /me", Value::Null).await);
    assert_eq!(code_of_me(&stage, &thief).await, "");
    let revoke = format!("DELETE /sessions/{}", text(&me["session"]["id"]));
    assert_eq!(send(&stage, &stage.key, &revoke, Value::Null).await.status, 204);
    assert_eq!(code_of_me(&stage, &thief).await, "SESSION_ENDED");

    assert_eq!(send(&stage, &laptop, "DELETE /sessions/current", Value::Null).await.status, 204);
    assert_eq!(code_of_me(&stage, &desktop).await, "");
    assert_eq!(send(&stage, &own, "DELETE /sessions/current", Value::Null).await.status, 204);
    assert_eq!(code_of_me(&stage, &desktop).await, "SESSION_ENDED");
}

#[tokio::test]
async fn sessions_end_when_their_role_is_narrowed_or_their_issuer_is_replaced() {
    let (mut stage, issuer) = start().await;
    let ann = sign_in(&stage, &issuer, "ann", "ann").await;
    let bob = sign_in(&stage, &issuer, "bob", "bob").await;
    let bobs_cli = log_in(&stage, &bob).await;
    sign_in(&stage, &issuer, "eve", "admin").await;
    success(&send(&stage, &stage.key, "POST /people/eve@example.com/offboard", json!({})).await);

    stage.config.sso.roles[0].groups.push("guests".to_owned());
    stage.config.sso.roles[1].groups = vec!["others".to_owned()];
    let mut stage = stage.restart().await;
    for (token, code) in [(&ann, ""), (&bob, "SESSION_ENDED"), (&bobs_cli, "SESSION_ENDED")] {
        assert_eq!(code_of_me(&stage, token).await, code);
    }

    let successor = Issuer::start().await.unwrap();
    configure(&mut stage.config, &successor);
    let mut stage = stage.restart().await;
    assert_eq!(code_of_me(&stage, &ann).await, "SESSION_ENDED");
    let (claims, callback) = begin(&stage, "eve", &["admin"]).await;
    assert_eq!(finish(&stage, callback, &successor.sign(&claims)).await.code(), "NO_ROLE");
    let entries = audited(&stage, "person.offboard").await;
    assert!(text(&entries[1]["detail"]["reason"]).ends_with(&text(&entries[0]["target"])));
    let ann = sign_in(&stage, &successor, "ann", "ann").await;
    assert_eq!(code_of_me(&stage, &ann).await, "");

    stage.config.sso = Default::default();
    assert_eq!(code_of_me(&stage.restart().await, &ann).await, "SESSION_ENDED");
}

#[tokio::test]
async fn a_bad_sign_in_is_rejected_and_audited_and_creates_nothing() {
    let (stage, issuer) = start().await;
    let tenants = items(&stage, "/tenants").await;
    for (claim, value, cause) in [
        ("iss", json!("https://other.test"), "issuer"),
        ("iss", Value::Null, "claims"),
        ("aud", json!("other"), "audience"),
        ("aud", Value::Null, "claims"),
        ("azp", json!("other"), "audience"),
        ("exp", json!(1), "expired"),
        ("nbf", json!(u32::MAX), "expired"),
        ("nonce", json!("other"), "nonce"),
        ("nonce", Value::Null, "nonce"),
        ("sub", json!(""), "claims"),
    ] {
        let (mut claims, callback) = begin(&stage, "ann", &["ann"]).await;
        claims[claim] = value;
        assert_rejected(&stage, &finish(&stage, callback, &issuer.sign(&claims)).await, cause)
            .await;
    }

    let (mut claims, callback) = begin(&stage, "ann", &["ann"]).await;
    let valid = issuer.sign(&claims);
    let (_, rest) = valid.split_once('.').unwrap();
    for algorithm in ["none", "HS256"] {
        let header = URL_SAFE_NO_PAD.encode(json!({"alg": algorithm}).to_string());
        let response = finish(&stage, callback.clone(), &format!("{header}.{rest}")).await;
        assert_rejected(&stage, &response, "algorithm").await;
    }
    claims["iss"] = json!(issuer.url());
    let forged = Issuer::start().await.unwrap().sign(&claims);
    assert_rejected(&stage, &finish(&stage, callback.clone(), &forged).await, "signature").await;
    let mut other_tab = begin(&stage, "ann", &["ann"]).await.1;
    other_tab["state"] = callback["state"].clone();
    assert_rejected(&stage, &finish(&stage, other_tab, &valid).await, "state").await;

    claims["groups"] = json!(["guests"]);
    assert_eq!(finish(&stage, callback.clone(), &issuer.sign(&claims)).await.code(), "NO_ROLE");
    let entry = audited(&stage, "session.create").await.pop().unwrap();
    assert_eq!(entry["detail"]["person"], "ann@example.com");
    for path in ["/people", "/sessions"] {
        assert_eq!(items(&stage, path).await, [Value::Null; 0], "{path}");
    }
    assert_eq!(items(&stage, "/tenants").await, tenants);

    success(&finish(&stage, callback.clone(), &valid).await);
    assert_rejected(&stage, &finish(&stage, callback, &valid).await, "replayed").await;
    assert_eq!(items(&stage, "/sessions").await.len(), 1);
}

#[tokio::test]
async fn a_session_has_one_role_and_the_audit_log_names_its_person() {
    let (stage, issuer) = start().await;
    let choose = async |role: Option<&str>| {
        let (claims, mut callback) = begin(&stage, "eve", &["ann", "bob"]).await;
        callback["role"] = json!(role);
        success(&finish(&stage, callback, &issuer.sign(&claims)).await)
    };
    for role in [None, Some("admin")] {
        let expected = json!({"token": null, "session": null, "roles": ["ann", "bob"]});
        assert_eq!(choose(role).await, expected);
    }
    let token = text(&choose(Some("bob")).await["token"]);
    let vault = success(&send(&stage, &token, "POST /vaults", json!({"name": "photos"})).await);
    assert_eq!(vault["owner"], "bob");
    assert_eq!(audited(&stage, "vault.create").await[0]["keyName"], "eve@example.com (bob)");
    let tenant = success(&stage.ask("GET", "/tenants/bob").send().await);
    assert_eq!(tenant["people"], json!(["eve@example.com (bob)"]));

    let other_role = text(&choose(Some("ann")).await["token"]);
    assert_eq!(send(&stage, &other_role, "GET /vaults/photos", Value::Null).await.status, 404);
}

#[tokio::test]
async fn sessions_and_keys_work_while_the_provider_is_down_until_they_are_revoked() {
    let (stage, issuer) = start().await;
    let ann = sign_in(&stage, &issuer, "ann", "ann").await;
    let bob = sign_in(&stage, &issuer, "bob", "bob").await;
    drop(issuer);
    let mut stage = stage.restart().await;
    assert_eq!(stage.ask("POST", "/sign-in/start").send().await.code(), "PROVIDER_UNAVAILABLE");

    let own = success(&send(&stage, &ann, "GET /sessions", Value::Null).await);
    assert_eq!(own["items"].as_array().unwrap().len(), 1);
    let revoke = format!("DELETE /sessions/{}", text(&own["items"][0]["id"]));
    assert_eq!(send(&stage, &bob, &revoke, Value::Null).await.code(), "SESSION_UNKNOWN");
    assert_eq!(send(&stage, &stage.key, &revoke, Value::Null).await.status, 204);
    assert_eq!(code_of_me(&stage, &ann).await, "SESSION_ENDED");
    assert_eq!(code_of_me(&stage, &bob).await, "");

    stage.config.sso.roles.retain(|role| role.name != "bob");
    assert_eq!(code_of_me(&stage.restart().await, &bob).await, "SESSION_ENDED");
}

#[tokio::test]
async fn a_person_approves_a_login_once() {
    let (stage, issuer) = start().await;
    let ann = sign_in(&stage, &issuer, "ann", "ann").await;
    for approve in [true, false] {
        let login =
            success(&stage.ask("POST", "/sign-in/device").without("x-api-key").send().await);
        assert_eq!(login["url"], "https://control.test/device");
        let device = json!({"deviceCode": login["deviceCode"]});
        let poll = async || post_public(&stage, "/sign-in/device/poll", &device).await;
        assert_eq!(success(&poll().await)["token"], Value::Null);

        let answer = format!("POST /logins/{}/approval", text(&login["userCode"]).to_lowercase());
        let body = json!({"approve": approve});
        assert_eq!(
            send(&stage, &stage.key, &answer, body.clone()).await.code(),
            "SESSION_REQUIRED"
        );
        assert_eq!(send(&stage, &ann, &answer, body.clone()).await.status, 204);
        assert_eq!(send(&stage, &ann, &answer, body).await.code(), "LOGIN_UNKNOWN");
        if approve {
            let token = text(&success(&poll().await)["token"]);
            let me = success(&send(&stage, &token, "GET /me", Value::Null).await);
            assert_eq!(
                (&me["session"]["kind"], &me["key"]["owners"]),
                (&json!("cli"), &json!(["ann"]))
            );
            assert_eq!(poll().await.code(), "LOGIN_UNKNOWN");
        } else {
            assert_eq!(poll().await.code(), "LOGIN_DENIED");
        }
    }
}

#[tokio::test]
async fn a_session_cannot_create_a_key_that_outlives_it() {
    let (stage, issuer) = start().await;
    let admin = sign_in(&stage, &issuer, "eve", "admin").await;
    let mut key = json!({"name": "script", "scopes": ["files:read"], "allTenants": true});
    assert!(send(&stage, &admin, "POST /keys", key.clone()).await.status.is_client_error());
    key["expiresAt"] = items(&stage, "/sessions").await[0]["expiresAt"].clone();
    success(&send(&stage, &admin, "POST /keys", key).await);
}

#[tokio::test]
async fn offboarding_ends_every_role_and_lists_what_outlives_the_person() {
    let issuer = Issuer::start().await.unwrap();
    let silent_dns = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let stage = Stage::with(|config| {
        configure(config, &issuer);
        config.sites.dns_servers = vec![silent_dns.local_addr().unwrap()];
    })
    .await;
    for tenant in ["ann", "bob"] {
        stage.ensure_tenant(tenant).await;
    }
    let eve = sign_in(&stage, &issuer, "eve", "ann").await;
    let other_role = sign_in(&stage, &issuer, "eve", "bob").await;
    for (request, body) in [
        ("POST /sites", json!({"name": "blog"})),
        ("POST /sites/blog/domains", json!({"host": "eve.example.com"})),
        ("PATCH /sites/blog", json!({"protection": "previews", "password": "known to eve"})),
        ("POST /vaults", json!({"name": "photos"})),
        ("POST /upload-urls", json!({"vault": "photos", "name": "a.jpg", "maxBytes": 9})),
    ] {
        success(&send(&stage, &eve, request, body).await);
    }
    let own = json!({"host": "www.example.com"});
    success(&send(&stage, &stage.key, "POST /sites/blog/domains", own).await);
    let list = async |list: &str, field: &str| {
        let impact = success(&stage.ask("GET", "/people/eve@example.com/impact").send().await);
        Vec::from_iter(impact[list].as_array().unwrap().iter().map(|item| text(&item[field])))
    };
    assert_eq!(list("stops", "kind").await, ["session", "session", "upload_urls"]);
    let remove_domain = "wcdn domains delete eve.example.com --site blog";
    assert_eq!(
        list("remains", "command").await,
        [remove_domain, "wcdn sites protect blog --previews-only"]
    );

    success(&send(&stage, &stage.key, "POST /people/eve@example.com/offboard", json!({})).await);
    for token in [&eve, &other_role] {
        assert_eq!(code_of_me(&stage, token).await, "SESSION_ENDED");
    }
    let (claims, callback) = begin(&stage, "eve", &["admin"]).await;
    assert_eq!(finish(&stage, callback, &issuer.sign(&claims)).await.code(), "NO_ROLE");
    let password = json!({"password": "unknown to eve"});
    success(&send(&stage, &stage.key, "PATCH /sites/blog", password).await);
    assert_eq!(list("remains", "command").await, [remove_domain]);

    success(&stage.ask("POST", "/people/eve@example.com/restore").send().await);
    assert_eq!(code_of_me(&stage, &sign_in(&stage, &issuer, "eve", "ann").await).await, "");
    assert_eq!(code_of_me(&stage, &eve).await, "SESSION_ENDED");
}
