//! Webhook operations, and sending of custom events.

mod deliveries;

use std::time::Duration;

use serde_json::value::RawValue;
use tokio::time::Instant;
use wcdn_proto::{Scope, Span, pb::admin::v1 as admin};
use wcdn_store::{
    audit::model::{AuditCategory, AuditDraft},
    now_ms,
    revision::RevisionPrecondition,
    vaults::model::VaultId,
    webhooks::{
        WebhookChange, WebhookRefused,
        model::{
            CustomEventSource, Event, Url, Webhook, WebhookId, build_payload_with_source, events,
            events::EventPattern,
        },
    },
};

pub use self::deliveries::{list as list_deliveries, resend, send_test_delivery};
use super::WebhookSender;
use crate::{
    auth::{Caller, Operation},
    ops::{explicit::WideTarget, parse},
    records::Records,
    refusal::Refusal,
    vaults::ops,
};

/// Maximum number of event patterns, and of vaults, per webhook.
const MAX_FILTER_ENTRIES: usize = 100;

/// Default and maximum time for which the previous secret also signs deliveries after a rotation.
const DEFAULT_ROTATION_GRACE: Duration = Duration::from_secs(86_400);
const MAX_ROTATION_GRACE: Duration = Duration::from_secs(30 * 86_400);

/// Maximum size of a custom event's payload, in bytes.
const MAX_DATA_BYTES: usize = 16 << 10;

pub async fn create(
    records: &Records,
    sender: &WebhookSender,
    caller: &Caller,
    request: admin::CreateWebhookRequest,
) -> Result<admin::CreateWebhookResponse, Refusal> {
    let now = now_ms();
    let webhook = Webhook {
        id: WebhookId::new(now),
        name: parse::name(request.name)?,
        url: parse_url(sender, &request.url)?,
        events: parse_event_patterns(caller, &request.events)?,
        vaults: resolve_vaults(records, caller, &request.vaults).await?,
        enabled: true,
        disabled_reason: String::new(),
        created_at_ms: now,
        created_by: caller.key.name.clone(),
        last_success_at_ms: 0,
        failures: 0,
        failing_since_ms: 0,
        pending_deliveries: 0,
        secret_version: 1,
        previous_secret_until_ms: 0,
    };
    if webhook.vaults.is_empty() {
        WideTarget::WebhookForEveryVault.check(request.all_vaults)?;
    }
    let author = caller.author();
    let inserted = records.store.add_webhook(&webhook, &author).await?;
    inserted.map_err(|error| to_refusal(error, &webhook))?;
    let secret = sender.signing_secret(&webhook);
    Ok(admin::CreateWebhookResponse { webhook: Some(webhook.to_wire()), secret })
}

pub async fn get(
    records: &Records,
    caller: &Caller,
    request: admin::GetWebhookRequest,
) -> Result<admin::GetWebhookResponse, Refusal> {
    let webhook = find(records, caller, &request.webhook).await?;
    Ok(admin::GetWebhookResponse { webhook: Some(webhook.to_wire()) })
}

pub async fn list(
    records: &Records,
    caller: &Caller,
    _: admin::ListWebhooksRequest,
) -> Result<admin::ListWebhooksResponse, Refusal> {
    let creator = caller.key.settings.is_bound().then_some(caller.key.name.as_str());
    let webhooks = records.store.in_time(records.store.webhooks(creator)).await?;
    Ok(admin::ListWebhooksResponse { webhooks: webhooks.iter().map(Webhook::to_wire).collect() })
}

pub async fn update(
    records: &Records,
    sender: &WebhookSender,
    caller: &Caller,
    request: admin::UpdateWebhookRequest,
) -> Result<admin::UpdateWebhookResponse, Refusal> {
    let before = find(records, caller, &request.webhook).await?;
    check_event_scopes(caller, &before)?;
    let change = WebhookChange {
        name: request.name.map(parse::name).transpose()?,
        url: request.url.map(|text| parse_url(sender, &text)).transpose()?,
        events: request
            .events
            .map(|events| parse_event_patterns(caller, &events.items))
            .transpose()?,
        vaults: match request.vaults {
            Some(vaults) => Some(resolve_vaults(records, caller, &vaults.items).await?),
            None => None,
        },
        enabled: request.enabled,
        replaces: RevisionPrecondition::from_wire(request.revisions),
    };
    let store = &records.store;
    let creator = match change.enabled {
        Some(true) => store.in_time(store.key(&before.created_by)).await?,
        _ => None,
    };
    // A webhook receives no events without a valid key, so the caller takes over one whose key is revoked or expired.
    let succession = match &creator {
        Some(key) if key.has_ended(now_ms()) => Some(store.succession(key, &caller.key).await?),
        _ => None,
    };
    // An empty filter covers the vaults of the webhook's key, so it can also widen with a new key.
    let may_widen = !before.vaults.is_empty() || succession.is_some();
    if may_widen && change.vaults.as_ref().is_some_and(Vec::is_empty) {
        WideTarget::WebhookForEveryVault.check(request.all_vaults)?;
    }
    let requested = Webhook { name: change.name.clone().unwrap_or_default(), ..before };
    let author = caller.author();
    let updated = store.update_webhook(&requested.id, change, succession.as_ref(), &author).await?;
    let webhook = updated.map_err(|error| to_refusal(error, &requested))?;
    Ok(admin::UpdateWebhookResponse { webhook: Some(webhook.to_wire()) })
}

pub async fn delete(
    records: &Records,
    caller: &Caller,
    request: admin::DeleteWebhookRequest,
) -> Result<admin::DeleteWebhookResponse, Refusal> {
    let webhook = find(records, caller, &request.webhook).await?;
    let author = caller.author();
    match records.store.remove_webhook(&webhook.id, &author).await? {
        true => Ok(admin::DeleteWebhookResponse {}),
        false => Err(not_found(&request.webhook)),
    }
}

pub async fn rotate_secret(
    records: &Records,
    sender: &WebhookSender,
    caller: &Caller,
    request: admin::RotateWebhookSecretRequest,
) -> Result<admin::RotateWebhookSecretResponse, Refusal> {
    let webhook = find(records, caller, &request.webhook).await?;
    check_event_scopes(caller, &webhook)?;
    let grace_ms = request.grace_ms.unwrap_or_else(|| millis(DEFAULT_ROTATION_GRACE));
    if grace_ms > millis(MAX_ROTATION_GRACE) {
        let [grace, max] = [grace_ms, millis(MAX_ROTATION_GRACE)].map(Span::millis);
        let problem = format!("is {grace}; the maximum is {max}");
        return Err(Refusal::invalid("grace_ms", problem));
    }
    let author = caller.author();
    let previous_secret_until_ms = now_ms().saturating_add(grace_ms);
    let rotation =
        records.store.rotate_webhook_secret(&webhook.id, previous_secret_until_ms, &author);
    let rotated = rotation.await?;
    let webhook = rotated.ok_or_else(|| not_found(&request.webhook))?;
    Ok(admin::RotateWebhookSecretResponse { secret: sender.signing_secret(&webhook) })
}

pub async fn send_event(
    records: &Records,
    sender: &WebhookSender,
    caller: &Caller,
    request: admin::SendEventRequest,
) -> Result<admin::SendEventResponse, Refusal> {
    let kind = events::custom_event_type(&request.name).ok_or_else(|| {
        Refusal::invalid("name", "must be 1 to 60 characters from a-z, 0-9, \"_\" and \".\"")
    })?;
    if request.data.len() > MAX_DATA_BYTES {
        let problem = format!("has {} bytes; the maximum is {MAX_DATA_BYTES}", request.data.len());
        return Err(Refusal::invalid("data", problem));
    }
    let text = if request.data.is_empty() { "{}".to_owned() } else { request.data };
    let data = RawValue::from_string(text)
        .map_err(|error| Refusal::invalid("data", format!("is not valid JSON: {error}")))?;
    if !data.get().starts_with('{') {
        return Err(Refusal::invalid("data", "must be an object, such as {\"item\": 7}"));
    }
    let vault = match request.vault.as_str() {
        // The event must not reach other tenants, and a restricted key receives only its vaults' events.
        "" if caller.key.settings.is_bound() => {
            let problem = "is required, because this API key is restricted to specific vaults";
            return Err(Refusal::invalid("vault", problem));
        }
        "" => None,
        name => Some(ops::find(records, caller, name).await?),
    };
    let origin = CustomEventSource {
        vault: vault.as_ref().map(|vault| vault.name.as_str()),
        vault_id: vault.as_ref().map(|vault| vault.id.as_str()),
        sender: &caller.key.name,
        sender_id: caller.key.id.as_str(),
    };
    let body = build_payload_with_source(Some(origin), &kind, now_ms(), &data);
    let draft = AuditDraft::new_successful(
        AuditCategory::Operation,
        const { Operation::SendEvent.audit_action() },
        caller.author(),
    );
    records.audit.note_often(AuditDraft { target: kind.clone(), ..draft }, Instant::now());
    let mut event = Event { kind, body, ..Event::default() };
    if let Some(vault) = vault {
        (event.vault, event.owner) = (vault.id.to_string(), vault.settings.owner);
    }
    let webhooks = records.store.in_time(sender.queue_custom_event(event)).await?;
    Ok(admin::SendEventResponse { webhooks })
}

/// Finds a webhook that the caller can access. A key restricted to vaults or owners sees only its own.
async fn find(records: &Records, caller: &Caller, id_or_name: &str) -> Result<Webhook, Refusal> {
    // Stored text never contains NUL.
    if id_or_name.contains('\0') {
        return Err(not_found(id_or_name));
    }
    let found = records.store.in_time(records.store.webhook(id_or_name)).await?;
    let is_tenant = caller.key.settings.is_bound();
    let found = found.filter(|webhook| !is_tenant || webhook.created_by == caller.key.name);
    found.ok_or_else(|| not_found(id_or_name))
}

fn not_found(id_or_name: &str) -> Refusal {
    Refusal::NoWebhook { webhook: id_or_name.chars().take(100).collect() }
}

fn to_refusal(error: WebhookRefused, webhook: &Webhook) -> Refusal {
    match error {
        WebhookRefused::NotFound => not_found(webhook.id.as_str()),
        WebhookRefused::Changed => Refusal::SettingsChanged { resource: "the webhook" },
        WebhookRefused::NameTaken => Refusal::WebhookNameTaken { name: webhook.name.clone() },
        WebhookRefused::LimitReached { resource: what, limit: max } => {
            Refusal::LimitReached { what, most: max }
        }
        WebhookRefused::CreatorKeyInvalid => {
            let problem = format!(
                "cannot be true, because the API key {:?} that created the webhook expired or was revoked; \
                 move it to another key with `wcdn keys transfer`",
                webhook.created_by
            );
            Refusal::invalid("enabled", problem)
        }
        WebhookRefused::NotTransferable { key_id, refused } => {
            let problem = format!(
                "cannot be true, because the API key {:?} expired or was revoked, and your key {refused}; \
                 choose another key with `wcdn keys transfer {key_id} --to KEY`",
                webhook.created_by
            );
            Refusal::invalid("enabled", problem)
        }
    }
}

/// Checks that the caller has the scopes for every event of another key's webhook. Redirecting the webhook or reading
/// its deliveries would otherwise leak those events.
fn check_event_scopes(caller: &Caller, webhook: &Webhook) -> Result<(), Refusal> {
    if webhook.created_by == caller.key.name {
        return Ok(());
    }
    let is_subscribed = |kind: &&str| {
        webhook.events.is_empty() || webhook.events.iter().any(|pattern| pattern.matches(kind))
    };
    let mut needed = events::builtin_types()
        .into_iter()
        .filter(is_subscribed)
        .filter_map(events::required_scope);
    needed.try_for_each(|scope| caller.needs(scope))
}

fn parse_url(sender: &WebhookSender, text: &str) -> Result<Url, Refusal> {
    let invalid = |problem: String| Refusal::invalid("url", format!("is invalid: {problem}"));
    let url: Url = text.parse().map_err(|error| invalid(format!("{error}")))?;
    sender.outbound_client().check_url(&url).map_err(|error| invalid(error.to_string()))?;
    Ok(url)
}

/// Parses event patterns and checks that the caller may see those events. A key always receives events about itself.
fn parse_event_patterns(caller: &Caller, texts: &[String]) -> Result<Vec<EventPattern>, Refusal> {
    if texts.is_empty() {
        let problem =
            "is missing or empty; list event types, or subscribe to all of them with [\"*\"]";
        return Err(Refusal::invalid("events", problem));
    }
    check_filter_entry_count("events", texts.len())?;
    let pattern = |(n, text): (usize, &String)| {
        let invalid =
            |error| Refusal::invalid(format!("events[{n}]"), format!("is invalid: {error}"));
        let pattern: EventPattern = text.parse().map_err(invalid)?;
        match pattern.required_scope().filter(|scope| *scope != Scope::KeysAdmin) {
            Some(scope) => caller.needs(scope).map(|()| pattern),
            None => Ok(pattern),
        }
    };
    texts.iter().enumerate().map(pattern).collect()
}

async fn resolve_vaults(
    records: &Records,
    caller: &Caller,
    texts: &[String],
) -> Result<Vec<VaultId>, Refusal> {
    check_filter_entry_count("vaults", texts.len())?;
    let mut ids = Vec::with_capacity(texts.len());
    for text in texts {
        ids.push(ops::find(records, caller, text).await?.id);
    }
    Ok(ids)
}

fn check_filter_entry_count(field: &str, count: usize) -> Result<(), Refusal> {
    if count <= MAX_FILTER_ENTRIES {
        return Ok(());
    }
    Err(Refusal::invalid(
        field,
        format!("has {count} entries; the maximum is {MAX_FILTER_ENTRIES}"),
    ))
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
