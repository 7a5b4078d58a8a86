//! REST handlers for alerts, rules, channels, silences and cordons.

use axum::{Json, body::Body, response::Response};
use http::StatusCode;
use wcdn_core::{auth::Operation, refusal::Refusal};
use wcdn_json::{
    Page,
    alerts::{
        AcknowledgedExpiry, Alert, AlertChannel, AlertRule, AlertRules, ChannelTestResponse,
        CordonReason, NewSilence, Silence,
    },
    fleet::Node,
};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, etags, id::Id, read, read::list_query, request::ApiCall};

list_query! {
    /// Query parameters for listing alerts.
    pub(crate) struct AlertsQuery {
        /// Include resolved alerts.
        #[serde(default)]
        #[param(required = false)]
        ended: bool,
    }
}

/// List alerts
///
/// Returns alerts, newest first.
#[utoipa::path(get, path = "/alerts", tag = "alerts", operation_id = "listAlerts",
    params(AlertsQuery), responses((status = 200, body = Page<Alert>)))]
pub(crate) async fn list(call: ApiCall) -> Result<Json<Page<Alert>>, Problem> {
    let (caller, query) = call.admit_asking::<AlertsQuery>(Operation::ListAlerts).await?;
    let AlertsQuery { cursor: page_token, limit, ended } = query;
    let request = admin::ListAlertsRequest { ended, page_size: limit.0, page_token };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.alerts, list.next_page_token)))
}

/// Acknowledge expired files
///
/// Acknowledges all files that have expired although their vault renews. The alert `renewing-files-expired` then
/// resolves after about a minute. The files are not changed.
#[utoipa::path(post, path = "/alerts/acknowledge", tag = "alerts", operation_id = "acknowledgeExpiry",
    responses((status = 200, body = AcknowledgedExpiry)))]
pub(crate) async fn acknowledge_expiry(call: ApiCall) -> Result<Json<AcknowledgedExpiry>, Problem> {
    let caller = call.admit(Operation::AcknowledgeExpiry).await?;
    let request = admin::AcknowledgeExpiryRequest {};
    Ok(Json(call.services.run(&caller, request).await?.into()))
}

/// List alert rules
///
/// Returns all alert rules, and the metrics that rules can watch.
#[utoipa::path(get, path = "/alert-rules", tag = "alerts", operation_id = "listRules",
    responses((status = 200, body = AlertRules)))]
pub(crate) async fn list_rules(call: ApiCall) -> Result<Json<AlertRules>, Problem> {
    let caller = call.admit(Operation::ListRules).await?;
    let request = admin::ListRulesRequest {};
    Ok(Json(call.services.run(&caller, request).await?.into()))
}

/// Create an alert rule
///
/// Fails if a custom or built-in rule has the name.
#[utoipa::path(post, path = "/alert-rules", tag = "alerts", operation_id = "createRule",
    request_body = AlertRule, responses((status = 200, body = AlertRule, headers(("etag" = String)))))]
pub(crate) async fn create_rule(call: ApiCall, body: Body) -> Result<Response, Problem> {
    save_rule(call, None, body).await
}

/// Update an alert rule
///
/// Replaces all settings of a custom or built-in rule.
#[utoipa::path(put, path = "/alert-rules/{id}", tag = "alerts", operation_id = "updateRule",
    params(("id" = String, Path, description = "Alert rule name. It must equal `name` in the body."),
        ("If-Match" = String, Header, description = "Only apply the request if the rule's current ETag is one of these ETags. Use * to match any ETag.")),
    request_body = AlertRule, responses((status = 200, body = AlertRule, headers(("etag" = String)))))]
pub(crate) async fn update_rule(call: ApiCall, rule: Id, body: Body) -> Result<Response, Problem> {
    save_rule(call, Some(rule), body).await
}

async fn save_rule(call: ApiCall, replaces: Option<Id>, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::SetRule).await?;
    let input: AlertRule = read::json(&call.head, body, read::BODY).await?;
    let rule = input.into_wire()?;
    let precondition = Some(precondition(&call, replaces, &rule.name)?);
    let request = admin::SetRuleRequest { rule: Some(rule), precondition };
    let saved = call.services.run(&caller, request).await?.rule.unwrap_or_default();
    Ok(etags::tagged(saved.revision, Json(AlertRule::from(saved))))
}

/// Delete an alert rule
///
/// Deleting a modified built-in rule restores its default settings.
#[utoipa::path(delete, path = "/alert-rules/{id}", tag = "alerts", operation_id = "deleteRule",
    params(("id" = String, Path, description = "Alert rule name.")),
    responses((status = 204)))]
pub(crate) async fn delete_rule(call: ApiCall, rule: Id) -> Result<StatusCode, Problem> {
    let caller = call.admit(Operation::DeleteRule).await?;
    let request = admin::DeleteRuleRequest { name: rule.read()? };
    call.services.run(&caller, request).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// List alert channels
#[utoipa::path(get, path = "/alert-channels", tag = "alerts", operation_id = "listChannels",
    responses((status = 200, body = Page<AlertChannel>)))]
pub(crate) async fn list_channels(call: ApiCall) -> Result<Json<Page<AlertChannel>>, Problem> {
    let caller = call.admit(Operation::ListChannels).await?;
    let request = admin::ListChannelsRequest {};
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.channels, String::new())))
}

/// Create an alert channel
///
/// Fails if a channel has the name. Responses never include a channel's secret settings.
#[utoipa::path(post, path = "/alert-channels", tag = "alerts", operation_id = "createChannel",
    request_body = AlertChannel, responses((status = 200, body = AlertChannel, headers(("etag" = String)))))]
pub(crate) async fn create_channel(call: ApiCall, body: Body) -> Result<Response, Problem> {
    save_channel(call, None, body).await
}

/// Update an alert channel
///
/// Replaces all settings of a channel. To keep a secret setting, send "…" as its value.
#[utoipa::path(put, path = "/alert-channels/{id}", tag = "alerts", operation_id = "updateChannel",
    params(("id" = String, Path, description = "Alert channel name. It must equal `name` in the body."),
        ("If-Match" = String, Header, description = "Only apply the request if the channel's current ETag is one of these ETags. Use * to match any ETag.")),
    request_body = AlertChannel, responses((status = 200, body = AlertChannel, headers(("etag" = String)))))]
pub(crate) async fn update_channel(
    call: ApiCall,
    channel: Id,
    body: Body,
) -> Result<Response, Problem> {
    save_channel(call, Some(channel), body).await
}

async fn save_channel(
    call: ApiCall,
    replaces: Option<Id>,
    body: Body,
) -> Result<Response, Problem> {
    let caller = call.admit(Operation::SetChannel).await?;
    let input: AlertChannel = read::json(&call.head, body, read::BODY).await?;
    let channel = admin::AlertChannel::from(input);
    let precondition = Some(precondition(&call, replaces, &channel.name)?);
    let request = admin::SetChannelRequest { channel: Some(channel), precondition };
    let saved = call.services.run(&caller, request).await?.channel.unwrap_or_default();
    Ok(etags::tagged(saved.revision, Json(AlertChannel::from(saved))))
}

/// Returns the precondition of a create, or of an update of the rule or channel that `replaces` names.
fn precondition(
    call: &ApiCall,
    replaces: Option<Id>,
    name: &str,
) -> Result<admin::AlertPrecondition, Problem> {
    let Some(id) = replaces else {
        return Ok(admin::AlertPrecondition { exists: false, revisions: Vec::new() });
    };
    let revisions = etags::if_match(&call.head.headers)?.into_wire();
    if id.read()? != name {
        let problem = "differs from the name in the path; rules and channels cannot be renamed";
        return Err(Refusal::invalid("name", problem).into());
    }
    Ok(admin::AlertPrecondition { exists: true, revisions })
}

/// Delete an alert channel
///
/// Fails while an alert rule names the channel.
#[utoipa::path(delete, path = "/alert-channels/{id}", tag = "alerts", operation_id = "deleteChannel",
    params(("id" = String, Path, description = "Alert channel name.")),
    responses((status = 204)))]
pub(crate) async fn delete_channel(call: ApiCall, channel: Id) -> Result<StatusCode, Problem> {
    let caller = call.admit(Operation::DeleteChannel).await?;
    let request = admin::DeleteChannelRequest { name: channel.read()? };
    call.services.run(&caller, request).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Test an alert channel
///
/// Sends a test notification to the channel and returns the result.
#[utoipa::path(post, path = "/alert-channels/{id}/test", tag = "alerts", operation_id = "testChannel",
    params(("id" = String, Path, description = "Alert channel name.")),
    responses((status = 200, body = ChannelTestResponse)))]
pub(crate) async fn test_channel(
    call: ApiCall,
    channel: Id,
) -> Result<Json<ChannelTestResponse>, Problem> {
    let caller = call.admit(Operation::TestChannel).await?;
    let request = admin::TestChannelRequest { name: channel.read()? };
    Ok(Json(call.services.run(&caller, request).await?.into()))
}

/// List silences
#[utoipa::path(get, path = "/silences", tag = "alerts", operation_id = "listSilences",
    responses((status = 200, body = Page<Silence>)))]
pub(crate) async fn list_silences(call: ApiCall) -> Result<Json<Page<Silence>>, Problem> {
    let caller = call.admit(Operation::ListSilences).await?;
    let request = admin::ListSilencesRequest {};
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.silences, String::new())))
}

/// Create a silence
///
/// Mutes notifications for matching alerts for a limited time.
#[utoipa::path(post, path = "/silences", tag = "alerts", operation_id = "createSilence",
    request_body = NewSilence, responses((status = 200, body = Silence)))]
pub(crate) async fn create_silence(call: ApiCall, body: Body) -> Result<Json<Silence>, Problem> {
    let caller = call.admit(Operation::CreateSilence).await?;
    let input: NewSilence = read::json(&call.head, body, read::BODY).await?;
    let response = call.services.run(&caller, input.into_request()?).await?;
    Ok(Json(response.silence.unwrap_or_default().into()))
}

/// Delete a silence
#[utoipa::path(delete, path = "/silences/{id}", tag = "alerts", operation_id = "deleteSilence",
    params(("id" = String, Path, description = "Silence ID.")),
    responses((status = 204)))]
pub(crate) async fn delete_silence(call: ApiCall, silence: Id) -> Result<StatusCode, Problem> {
    let caller = call.admit(Operation::DeleteSilence).await?;
    let request = admin::DeleteSilenceRequest { id: silence.read()? };
    call.services.run(&caller, request).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Cordon an edge
///
/// Makes the edge fail its readiness check, so that load balancers stop sending it new traffic. A cordoned edge
/// continues to serve viewers that are already connected.
#[utoipa::path(post, path = "/nodes/{id}/cordon", tag = "system", operation_id = "cordonNode",
    params(("id" = String, Path, description = "Edge name.")),
    request_body(content = Option<CordonReason>),
    responses((status = 200, body = Node)))]
pub(crate) async fn cordon(call: ApiCall, node: Id, body: Body) -> Result<Json<Node>, Problem> {
    change_cordon(call, node, body, true).await
}

/// Uncordon an edge
///
/// Returns a cordoned edge to service, so that load balancers send it traffic again.
#[utoipa::path(post, path = "/nodes/{id}/uncordon", tag = "system", operation_id = "uncordonNode",
    params(("id" = String, Path, description = "Edge name.")),
    request_body(content = Option<CordonReason>),
    responses((status = 200, body = Node)))]
pub(crate) async fn uncordon(call: ApiCall, node: Id, body: Body) -> Result<Json<Node>, Problem> {
    change_cordon(call, node, body, false).await
}

async fn change_cordon(
    call: ApiCall,
    node: Id,
    body: Body,
    cordoned: bool,
) -> Result<Json<Node>, Problem> {
    let caller = call.admit(Operation::CordonNode).await?;
    let node = node.read()?;
    let CordonReason { reason } = read::json_or_nothing(&call.head, body).await?;
    let request = admin::CordonNodeRequest { node, cordoned, reason };
    let response = call.services.run(&caller, request).await?;
    Ok(Json(response.node.unwrap_or_default().into()))
}
