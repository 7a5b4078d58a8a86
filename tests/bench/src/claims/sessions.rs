//! The cost of a call with a session, and the time until every replica rejects a revoked one.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use http::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::{
    runtime::Runtime,
    time::{Instant, sleep},
};
use wcdn_dev::{Cluster, Topology, oidc::Issuer};
use wcdn_tests::{client::Client, uploader::Uploader};

use crate::figures::{Figures, Rounds, Unit, millis};

const CALLS_PER_ROUND: u32 = 2_000;
const REVOCATION_TARGET: Duration = Duration::from_secs(5);

/// A call that does little besides authenticating its caller.
const PATH: &str = "/vaults/photos";

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let rounds = if is_quick { 1 } else { 9 };
    Ok(vec![Runtime::new()?.block_on(Box::pin(run(rounds)))?])
}

async fn run(rounds: u32) -> anyhow::Result<Figures> {
    let mut topology =
        Topology { control_plane: true, control_planes: 2, regions: 1, ..Topology::for_tests() };
    topology.control.sso.allow_private = true;
    let cluster = Box::pin(Cluster::start(&topology)).await?;
    let issuer = Issuer::start().await?;
    let first_key = &cluster.control_plane().context("the cluster has no control plane")?.key;
    let urls =
        Vec::from_iter(cluster.control_planes().map(|it| format!("http://{}/api/v1", it.http)));
    let caller = |replica: usize, key: &str| Uploader {
        client: Client::default(),
        api: urls[replica].clone(),
        key: key.to_owned(),
    };
    let operator = caller(0, first_key);
    operator.has_vault(json!({"name": "photos"})).await;
    let mut access = json!({"name": "job", "scopes": ["files:read"], "vaults": ["photos"]});
    let key = post(&operator, "/keys", &access, "key").await?;
    access["issuer"] = json!(issuer.url());
    access["audience"] = json!("wcdn");
    access["claims"] = json!({"sub": "job"});
    post(&operator, "/trust-rules", &access, "name").await?;

    let mut with_key = Rounds::default();
    let mut with_session = Rounds::default();
    let mut slowest_revocation = Duration::ZERO;
    for _ in 0..rounds {
        let token = issuer.sign(&json!({"aud": "wcdn", "sub": "job"}));
        let exchange = json!({"trustRule": "job", "token": token});
        let session = post(&operator, "/sign-in/token", &exchange, "token").await?;
        with_key.0.push(micros_per_call(&caller(1, &key)).await?);
        with_session.0.push(micros_per_call(&caller(1, &session)).await?);
        let revocation = time_revocation(&caller(0, &session), &caller(1, &session)).await?;
        slowest_revocation = slowest_revocation.max(revocation);
    }
    cluster.stop().await;

    let ratios = with_session.relative_to(&with_key);
    let mut figures = Figures::new("sessions: two control planes on PostgreSQL");
    figures.context("call with an API key", with_key.median(), Unit::Micros);
    figures.at_most("call with a session, relative to a key", ratios.median(), 1.1, Unit::Times);
    figures.spread(&ratios);
    figures.at_most(
        "time until the other replica rejects a session, max",
        millis(slowest_revocation),
        millis(REVOCATION_TARGET),
        Unit::Millis,
    );
    Ok(figures)
}

/// Sends a request, and returns one field of its response.
async fn post(caller: &Uploader, path: &str, body: &Value, field: &str) -> anyhow::Result<String> {
    let reply = caller.ask(Method::POST, path, "application/json", body.to_string()).await;
    ensure!(reply.status.is_success(), "POST {path} returned {}", reply.status);
    Ok(reply.json()[field].as_str().context("the response lacks a field")?.to_owned())
}

async fn call(caller: &Uploader) -> StatusCode {
    caller.ask(Method::GET, PATH, "application/json", "").await.status
}

async fn micros_per_call(caller: &Uploader) -> anyhow::Result<f64> {
    let started = Instant::now();
    for _ in 0..CALLS_PER_ROUND {
        ensure!(call(caller).await == StatusCode::OK, "a call failed");
    }
    Ok(millis(started.elapsed()) * 1e3 / f64::from(CALLS_PER_ROUND))
}

async fn time_revocation(revoker: &Uploader, other: &Uploader) -> anyhow::Result<Duration> {
    let started = Instant::now();
    let reply = revoker.ask(Method::DELETE, "/sessions/current", "application/json", "").await;
    ensure!(reply.status.is_success(), "the revocation returned {}", reply.status);
    while call(other).await == StatusCode::OK {
        ensure!(started.elapsed() < REVOCATION_TARGET * 10, "the session stays valid");
        sleep(Duration::from_millis(1)).await;
    }
    Ok(started.elapsed())
}
