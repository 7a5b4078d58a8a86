//! Certificates that an edge orders itself.

use std::{fs, os::unix::fs::PermissionsExt as _, time::Duration};

use http::StatusCode;
use wcdn_proto::Span;
use wcdn_tests::{
    acme::{AcmeEdge, Authority},
    eventually,
};

const HOUR: Duration = Duration::from_secs(60 * 60);

/// Starts an edge, and waits until it shows a certificate.
async fn certified(authority: &Authority) -> AcmeEdge {
    authority.allow(1);
    let edge = AcmeEdge::start(authority, |_| {});
    shows_one(&edge).await;
    edge
}

async fn shows_one(edge: &AcmeEdge) {
    eventually("the edge shows a certificate", || async { edge.connect().await.is_ok() }).await;
}

async fn failures(edge: &AcmeEdge) -> f64 {
    edge.metric("wcdn_acme_orders_total", "failed").await
}

/// What `/readyz` says beyond the first word.
async fn remark(edge: &AcmeEdge) -> String {
    let ready = edge.admin("/readyz").await;
    let text = String::from_utf8(ready.body.to_vec()).unwrap();
    let (word, remark) = text.split_once('\n').unwrap();
    assert_eq!((ready.status, word), (StatusCode::OK, "ready"), "{text}");
    remark.to_owned()
}

async fn is_ready(edge: &AcmeEdge) {
    eventually("the edge is ready", || async {
        edge.admin("/readyz").await.status == StatusCode::OK
    })
    .await;
}

#[tokio::test]
async fn an_edge_without_a_certificate_gets_one_and_serves_with_it() {
    let authority = Authority::start().await;
    let edge = AcmeEdge::start(&authority, |_| {});
    is_ready(&edge).await;
    assert_eq!(remark(&edge).await, "no TLS certificate yet; an ACME order is in progress\n");
    let refused = edge.connect().await.unwrap_err().to_string();
    assert!(refused.contains("AccessDenied"), "{refused}");
    assert_eq!(edge.get("/status").await.body, "OK", "the plain port serves meanwhile");
    assert_eq!(edge.metric("wcdn_certificate_expires_timestamp_seconds", "").await, 0.0);

    authority.allow(1);
    shows_one(&edge).await;
    assert!(edge.connect().await.unwrap().is_served().await);
    assert_eq!(remark(&edge).await, "");
    // It is shown before it is counted.
    eventually("it is counted", || async {
        edge.metric("wcdn_acme_orders_total", "issued").await == 1.0
    })
    .await;
    assert!(edge.metric("wcdn_certificate_expires_timestamp_seconds", "").await > 1.7e9);
    let counts = authority.counts();
    assert_eq!((counts.orders, counts.accounts, counts.certificates), (1, 1, 1));
    assert_eq!(counts.bad_nonces, 1, "a nonce that has grown old is taken anew");
    assert_eq!(authority.contacts(), [["mailto:ops@example.com"]]);
    for name in ["account.json", "certificate.pem", "tries.json"] {
        let mode = fs::metadata(edge.kept().join(name)).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600, "{name}");
    }
    let unknown = edge.get("/.well-known/acme-challenge/token-of-nobody-at-all").await;
    assert_eq!(unknown.status, StatusCode::NOT_FOUND);
}

#[tokio::test]
async fn a_renewal_is_shown_to_new_connections_and_old_ones_stay() {
    let authority = Authority::start().await;
    authority.issue(5 * HOUR, HOUR);
    let edge = certified(&authority).await;
    let mut early = edge.connect().await.unwrap();
    authority.issue(Duration::ZERO, 6 * HOUR);
    authority.allow(1);
    eventually("a new certificate is shown", || async {
        edge.connect().await.unwrap().certificate != early.certificate
    })
    .await;
    assert!(early.is_served().await, "whoever came before is served on");
    assert_eq!(authority.counts().accounts, 1);
}

#[tokio::test]
async fn a_certificate_that_its_authority_would_have_renewed_is_renewed_at_once() {
    let authority = Authority::start().await;
    authority.hurry(0);
    let edge = certified(&authority).await;
    eventually("it is asked when", || async { authority.counts().questions == 1 }).await;
    authority.hurry(1);
    authority.allow(1);
    let edge = edge.start_again(&authority, |_| {}).await;
    eventually("another takes its place, and is well", || async {
        let issued = edge.metric("wcdn_acme_orders_total", "issued").await;
        issued == 1.0 && authority.counts().questions == 3
    })
    .await;
    let counts = authority.counts();
    assert_eq!((counts.orders, counts.replacements, counts.accounts), (2, 1, 1));
}

#[tokio::test]
async fn an_authority_that_refuses_leaves_the_old_certificate_and_the_reason_is_told() {
    let authority = Authority::start().await;
    authority.issue(5 * HOUR, HOUR);
    let edge = certified(&authority).await;
    let before = edge.connect().await.unwrap().certificate;
    authority.refuse("rateLimited", "too many certificates", None);
    // The order that would have waited until now.
    authority.allow(1);
    eventually("a renewal is refused", || async {
        remark(&edge).await
            == "cannot renew the TLS certificate: the certificate authority rejected the request \
                for a new order: API error: too many certificates \
                (urn:ietf:params:acme:error:rateLimited)\n"
    })
    .await;
    assert!(failures(&edge).await >= 1.0);
    assert_eq!(edge.get("/status").await.status, StatusCode::OK);
    let mut now = edge.connect().await.unwrap();
    assert!(now.certificate == before || authority.counts().certificates > 1);
    assert!(now.is_served().await);
}

#[tokio::test]
async fn a_name_that_leads_elsewhere_is_not_certified_and_the_reason_is_told() {
    let authority = Authority::start().await;
    let edge = AcmeEdge::start(&authority, |_| {});
    authority.lead("localhost", edge.node().admin_addr());
    authority.allow(1);
    eventually("an order fails", || async { failures(&edge).await >= 1.0 }).await;
    let told = remark(&edge).await;
    for words in [
        "no TLS certificate yet: the certificate authority cannot validate the domains; \
         port 80 of each domain must reach this edge",
        "localhost: API error: answered 404, and not the token",
    ] {
        assert!(told.contains(words), "{told}");
    }
}

#[tokio::test]
async fn an_edge_that_starts_again_shows_what_it_kept_and_orders_nothing() {
    let authority = Authority::start().await;
    let edge = certified(&authority).await;
    let before = edge.connect().await.unwrap().certificate;
    let edge = edge.start_again(&authority, |_| {}).await;
    assert_eq!(edge.connect().await.unwrap().certificate, before, "at once");
    is_ready(&edge).await;
    assert_eq!(remark(&edge).await, "");
    assert_eq!(authority.counts().orders, 1);
}

#[tokio::test]
async fn an_edge_that_starts_again_and_again_does_not_order_again_and_again() {
    let authority = Authority::start().await;
    authority.refuse("rateLimited", "come tomorrow", None);
    let slowly = |config: &mut wcdn_node::Config| {
        config.tls.acme.as_mut().unwrap().retry = Span::secs(3600);
    };
    let mut edge = AcmeEdge::start(&authority, slowly);
    eventually("an order is refused", || async { failures(&edge).await == 1.0 }).await;
    for _ in 0..3 {
        edge = edge.start_again(&authority, slowly).await;
        is_ready(&edge).await;
        let told = remark(&edge).await;
        assert!(told.contains("before this restart"), "{told}");
    }
    assert_eq!(authority.counts().orders, 1);
}

#[tokio::test]
async fn an_authority_that_asks_for_patience_gets_it() {
    let authority = Authority::start().await;
    authority.refuse("rateLimited", "come in an hour", Some(HOUR));
    let edge = AcmeEdge::start(&authority, |_| {});
    eventually("an order is refused", || async { failures(&edge).await == 1.0 }).await;
    let tries = fs::read_to_string(edge.kept().join("tries.json")).unwrap();
    let tries: serde_json::Value = serde_json::from_str(&tries).unwrap();
    let seconds = |key: &str| tries[key].as_u64().unwrap();
    assert!(seconds("not_before") >= seconds("began") + 3600, "{tries}");
}

#[tokio::test]
async fn an_account_that_the_authority_forgot_is_made_anew() {
    let authority = Authority::start().await;
    authority.issue(5 * HOUR, HOUR);
    let edge = certified(&authority).await;
    authority.forget_accounts();
    authority.issue(Duration::ZERO, 6 * HOUR);
    authority.allow(2);
    eventually("another account has a certificate", || async {
        let counts = authority.counts();
        counts.accounts == 2 && counts.certificates >= 2
    })
    .await;
    assert!(edge.connect().await.unwrap().is_served().await);
}

#[tokio::test]
async fn other_contacts_are_told_with_the_next_order() {
    let authority = Authority::start().await;
    authority.issue(5 * HOUR, HOUR);
    let edge = certified(&authority).await;
    authority.allow(1);
    let _edge = edge
        .start_again(&authority, |config| {
            config.tls.acme.as_mut().unwrap().contact = vec!["mailto:new@example.com".to_owned()];
        })
        .await;
    eventually("the authority knows", || async {
        authority.contacts() == [["mailto:new@example.com"]]
    })
    .await;
}

#[tokio::test]
async fn a_shutdown_does_not_wait_for_an_order() {
    let authority = Authority::start().await;
    let edge = AcmeEdge::start(&authority, |_| {});
    eventually("the order waits", || async { authority.counts().orders == 1 }).await;
    let stopping = tokio::time::timeout(Duration::from_secs(5), edge.stop());
    stopping.await.expect("it stops in the middle of it");
}
