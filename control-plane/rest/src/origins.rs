//! Origins, and how they are doing.

use axum::{
    Json,
    body::Body,
    response::{IntoResponse, Response},
};
use http::header::ETAG;
use serde::Deserialize;
use tokio_stream::StreamExt as _;
use utoipa::IntoParams;
use wcdn_core::{auth::Operation, origins::ops, refusal::Refusal};
use wcdn_json::origins::{
    NewPool, OriginsHealth, Pool, ProbeRequest, Probed, RefreshRequest, Refreshed, SetPool,
};
use wcdn_proto::pb::admin::v1::{self as admin, OriginKind, refresh_origins_request::Source};

use crate::server::{error::Problem, etags, read, read::Limit, request::ApiCall};

/// Get the origin pool
///
/// Returns the origins that all edges fetch content from.
#[utoipa::path(get, path = "/origins", tag = "origins", operation_id = "getOrigins",
    params(("If-None-Match" = Option<String>, Header, description = "ETag from an earlier response. Returns 304 if the origin pool is unchanged.")),
    responses((status = 200, body = Pool, headers(("etag" = String)))))]
pub(crate) async fn get(call: ApiCall) -> Result<Response, Problem> {
    let caller = call.admit(Operation::GetOrigins).await?;
    let response = call.services.run(&caller, admin::GetOriginsRequest {}).await?;
    let pool = Pool::from(response.pool.unwrap_or_default());
    Ok(etags::unless_known(&call.head.headers, pool.revision, Json(pool)))
}

/// Replace the origin pool
#[utoipa::path(put, path = "/origins", tag = "origins", operation_id = "setOrigins",
    params(("If-Match" = String, Header, description = "Only apply the request if the origin pool's current ETag is one of these ETags. Use * to match any ETag.")),
    request_body = NewPool,
    responses((status = 200, body = SetPool, headers(("etag" = String)))))]
pub(crate) async fn set(call: ApiCall, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::SetOrigins).await?;
    let replaces = etags::if_match(&call.head.headers)?;
    let asked: NewPool = read::json(&call.head, body, read::BODY).await?;
    let response = ops::set_if(
        &call.services.records,
        &call.services.health,
        &caller,
        Some(asked.into()),
        replaces,
    )
    .await?;
    let pool = Pool::from(response.pool.unwrap_or_default());
    let tag = [(ETAG, etags::tag(pool.revision))];
    let change = response.change.unwrap_or_default().into();
    Ok((tag, Json(SetPool { change, pool })).into_response())
}

/// Which origins.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct HealthQuery {
    /// Only return the origin with this name. Default: all origins.
    #[serde(default)]
    #[param(required = false)]
    name: String,
    /// Filter by origin type: "aggregator" or "publisher". Default: both.
    #[serde(default)]
    #[param(required = false)]
    kind: String,
    /// Only return healthy origins.
    #[serde(default)]
    #[param(required = false)]
    healthy: bool,
    /// Return only this many origins, highest health score first. Use 0 to return all origins.
    #[serde(default)]
    #[param(required = false, maximum = 1_000, value_type = u32)]
    best: Limit,
    /// Return only a summary of each origin, without health check results, 24-hour history, per-region data or state
    /// changes.
    #[serde(default)]
    #[param(required = false)]
    brief: bool,
}

/// Get the health of origins and publishers
#[utoipa::path(get, path = "/origins/health", tag = "origins", operation_id = "getOriginHealth",
    params(HealthQuery), responses((status = 200, body = OriginsHealth)))]
pub(crate) async fn health(call: ApiCall) -> Result<Json<OriginsHealth>, Problem> {
    let (caller, query) = call.admit_asking::<HealthQuery>(Operation::GetOriginHealth).await?;
    let kind = match query.kind.as_str() {
        "" => OriginKind::Unspecified,
        "aggregator" => OriginKind::Aggregator,
        "publisher" => OriginKind::Publisher,
        _ => return Err(Refusal::invalid("kind", "must be aggregator or publisher").into()),
    };
    let request = admin::GetOriginHealthRequest {
        names: Some(query.name).filter(|name| !name.is_empty()).into_iter().collect(),
        kind: kind.into(),
        healthy: query.healthy,
        best: query.best.0,
        brief: query.brief,
    };
    Ok(Json(call.services.run(&caller, request).await?.into()))
}

/// Probe origins now
#[utoipa::path(post, path = "/origins/probe", tag = "origins", operation_id = "probeOrigins",
    request_body(content = Option<ProbeRequest>),
    responses((status = 200, body = Probed)))]
pub(crate) async fn probe(call: ApiCall, body: Body) -> Result<Json<Probed>, Problem> {
    let caller = call.admit(Operation::ProbeOrigins).await?;
    let ProbeRequest { names } = read::json_or_nothing(&call.head, body).await?;
    let request = admin::ProbeOriginsRequest { names, kind: OriginKind::Unspecified.into() };
    let mut responses = call.services.run(&caller, request).await?;
    let mut items = Vec::new();
    while let Some(next) = responses.next().await {
        items.push(next?.into());
    }
    Ok(Json(Probed { items }))
}

/// Update the origins from a list of public Walrus servers
#[utoipa::path(post, path = "/origins/refresh", tag = "origins", operation_id = "refreshOrigins",
    request_body = RefreshRequest,
    responses((status = 200, body = Refreshed)))]
pub(crate) async fn refresh(call: ApiCall, body: Body) -> Result<Json<Refreshed>, Problem> {
    let caller = call.admit(Operation::RefreshOrigins).await?;
    let asked: RefreshRequest = read::json(&call.head, body, read::BODY).await?;
    let request = admin::RefreshOriginsRequest {
        source: Some(Source::Url(asked.url)),
        dry_run: asked.dry_run,
        force: asked.force,
    };
    Ok(Json(call.services.run(&caller, request).await?.into()))
}
