//! Operations on alert channels.

use wcdn_proto::pb::admin::v1::{self as admin, ChannelKind, Severity};
use wcdn_store::{
    StoreError,
    alerts::{AlertRefused, RemoveChannelRefused, StoredAlertChannel, check_precondition},
};

use crate::{
    alerts::{Alerting, channels::ChannelSettings, rule::is_valid_name},
    auth::Caller,
    records::Records,
    refusal::Refusal,
};

pub async fn list(
    records: &Records,
    alerting: &Alerting,
    _: &Caller,
    _: admin::ListChannelsRequest,
) -> Result<admin::ListChannelsResponse, Refusal> {
    let channels = records.store.in_time(records.store.list_alert_channels()).await?;
    let channels = channels.iter().map(|channel| to_wire(alerting, channel)).collect();
    Ok(admin::ListChannelsResponse { channels })
}

pub async fn set(
    records: &Records,
    alerting: &Alerting,
    caller: &Caller,
    request: admin::SetChannelRequest,
) -> Result<admin::SetChannelResponse, Refusal> {
    let submitted = request.channel.ok_or_else(|| Refusal::invalid("channel", "is missing"))?;
    let (kind, min_severity) = (submitted.kind(), submitted.least());
    let admin::AlertChannel { name, settings, enabled, .. } = submitted;
    if !is_valid_name(&name) {
        let problem = "must be 1 to 60 characters from a-z, 0-9 and \"-\"";
        return Err(Refusal::invalid("channel.name", problem));
    }
    if kind == ChannelKind::Unspecified {
        let problem = "is missing; use slack, discord, email, sms, pagerduty or webhook";
        return Err(Refusal::invalid("channel.kind", problem));
    }
    let precondition = request.precondition.unwrap_or_default();
    let existing = find_channel(records, &name).await?;
    // The store checks again. Without this check, an update of a deleted channel would report its masked secrets as invalid.
    check_precondition(&precondition, existing.as_ref().map(StoredAlertChannel::revision))
        .map_err(|refused| to_refusal(refused, &name))?;
    let existing = existing.filter(|existing| existing.kind == kind);
    let stored_settings =
        existing.as_ref().and_then(|existing| alerting.decrypt_settings(existing));
    let invalid = |violations| Refusal::Invalid { violations };
    let settings =
        ChannelSettings::from_request(kind, settings, stored_settings.as_ref()).map_err(invalid)?;
    // `created_by` records who set the destination, so other edits leave it unchanged.
    let created_by = match existing {
        Some(existing) if stored_settings.as_ref() == Some(&settings) => existing.created_by,
        _ => caller.key.name.clone(),
    };
    let settings = alerting.seal_settings(&name, kind, &settings).map_err(invalid)?;
    let min_severity =
        if min_severity == Severity::Unspecified { Severity::Notice } else { min_severity };
    let (failing_since_ms, problem) = (0, String::new());
    let channel = StoredAlertChannel {
        name,
        kind,
        settings,
        min_severity,
        enabled,
        failing_since_ms,
        problem,
        created_by,
    };
    let author = caller.author();
    let set = records.store.set_channel(&channel, &precondition, &author).await?;
    set.map_err(|refused| to_refusal(refused, &channel.name))?;
    Ok(admin::SetChannelResponse { channel: Some(to_wire(alerting, &channel)) })
}

pub async fn delete(
    records: &Records,
    caller: &Caller,
    request: admin::DeleteChannelRequest,
) -> Result<admin::DeleteChannelResponse, Refusal> {
    let (store, author) = (&records.store, caller.author());
    match store.remove_channel(&request.name, &author).await? {
        Ok(()) => Ok(admin::DeleteChannelResponse {}),
        Err(RemoveChannelRefused::NotFound) => Err(Refusal::NoChannel { channel: request.name }),
        Err(RemoveChannelRefused::InUse(rules)) => {
            Err(Refusal::ChannelInUse { name: request.name, rules })
        }
    }
}

pub async fn test(
    records: &Records,
    alerting: &Alerting,
    caller: &Caller,
    request: admin::TestChannelRequest,
) -> Result<admin::TestChannelResponse, Refusal> {
    let channel = find_channel(records, &request.name).await?;
    let channel = channel.ok_or(Refusal::NoChannel { channel: request.name })?;
    let result = alerting.send_test_notification(&channel, &caller.key.name).await?;
    let delivered = result.is_ok();
    let (Ok(response) | Err(response)) = result;
    Ok(admin::TestChannelResponse { delivered, answer: response })
}

async fn find_channel(
    records: &Records,
    name: &str,
) -> Result<Option<StoredAlertChannel>, StoreError> {
    let channels = records.store.in_time(records.store.list_alert_channels()).await?;
    Ok(channels.into_iter().find(|channel| channel.name == name))
}

fn to_refusal(refused: AlertRefused, name: &str) -> Refusal {
    let name = name.to_owned();
    match refused {
        AlertRefused::NameTaken => Refusal::ChannelNameTaken { name },
        AlertRefused::NotFound => Refusal::NoChannel { channel: name },
        AlertRefused::Changed => Refusal::ChannelChanged { name },
        AlertRefused::LimitReached(most) => Refusal::LimitReached { what: "alert channels", most },
    }
}

fn to_wire(alerting: &Alerting, channel: &StoredAlertChannel) -> admin::AlertChannel {
    let settings = alerting.decrypt_settings(channel).map(|settings| settings.masked(channel.kind));
    admin::AlertChannel {
        name: channel.name.clone(),
        kind: channel.kind.into(),
        settings: settings.unwrap_or_default(),
        least: channel.min_severity.into(),
        enabled: channel.enabled,
        problem: channel.problem.clone(),
        revision: channel.revision(),
    }
}
