//! Operations on alerts, alert rules and silences.

mod channels;

use std::time::Duration;

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    alerts::{
        AlertRefused, RowLimitReached, SetRuleRefused,
        model::{AlertId, RuleAndSubject, SilenceId},
    },
    now_ms,
    publishing::expiry::ExpiryLoss,
    revision::DEFAULT_REVISION,
};

pub use self::channels::{
    delete as delete_channel, list as list_channels, set as set_channel, test as test_channel,
};
use super::{Alerting, evaluator::silence_applies, metrics::AlertMetric, rule::Rule};
use crate::{
    auth::Caller,
    ops::{
        explicit::WideTarget,
        page::{PageBuilder, invalid_page_token_error},
        parse,
    },
    records::Records,
    refusal::{Refusal, Violation},
};

/// Maximum duration of a silence.
const MAX_SILENCE_DURATION: Duration = Duration::from_secs(30 * 86_400);

pub async fn list(
    records: &Records,
    _: &Caller,
    request: admin::ListAlertsRequest,
) -> Result<admin::ListAlertsResponse, Refusal> {
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    if !page.cursor().is_empty() && page.text_cursor()?.parse::<AlertId>().is_err() {
        return Err(invalid_page_token_error());
    }
    let store = &records.store;
    while let Some(rows) = page.next_batch_size() {
        let alerts =
            store.in_time(store.query_alerts(request.ended, &page.text_cursor()?, rows)).await?;
        page.extend(alerts.into_iter().map(|alert| (alert.id.clone().into_bytes(), alert)));
    }
    let (mut alerts, next_page_token) = page.finish();
    let (silences, now) = (store.in_time(store.list_active_silences()).await?, now_ms());
    for alert in alerts.iter_mut().filter(|alert| alert.ended_at_ms == 0) {
        let key = RuleAndSubject { rule: alert.rule.clone(), subject: alert.subject.clone() };
        alert.silenced = silences.iter().any(|silence| silence_applies(silence, &key, now));
    }
    Ok(admin::ListAlertsResponse { alerts, next_page_token })
}

/// Acknowledges the files that expired although their vault renews. The next evaluations resolve their alert.
pub async fn acknowledge_expiry(
    records: &Records,
    caller: &Caller,
    _: admin::AcknowledgeExpiryRequest,
) -> Result<admin::AcknowledgeExpiryResponse, Refusal> {
    let losses = records.store.acknowledge_expiry_losses(&caller.author()).await?;
    let to_wire = |ExpiryLoss { vault, files, last_at_ms }: ExpiryLoss| admin::ExpiryLoss {
        vault,
        files,
        last_expired_at_ms: last_at_ms,
    };
    Ok(admin::AcknowledgeExpiryResponse { losses: losses.into_iter().map(to_wire).collect() })
}

pub async fn list_rules(
    alerting: &Alerting,
    _: &Caller,
    _: admin::ListRulesRequest,
) -> Result<admin::ListRulesResponse, Refusal> {
    let rules = alerting.load_rules().await?;
    let to_wire = |(rule, revision): &(Rule, u64)| admin::AlertRule {
        revision: *revision,
        ..rule.to_wire(*revision == DEFAULT_REVISION)
    };
    Ok(admin::ListRulesResponse {
        rules: rules.values().map(to_wire).collect(),
        figures: AlertMetric::ALL.iter().map(|metric| metric.to_wire()).collect(),
    })
}

pub async fn set_rule(
    records: &Records,
    caller: &Caller,
    request: admin::SetRuleRequest,
) -> Result<admin::SetRuleResponse, Refusal> {
    let rule = request.rule.ok_or_else(|| Refusal::invalid("rule", "is missing"))?;
    let rule = Rule::parse(rule).map_err(|violations| Refusal::Invalid { violations })?;
    let rule = rule.to_wire(false);
    let is_built_in = Alerting::is_built_in_rule(&rule.name);
    let precondition = request.precondition.unwrap_or_default();
    let author = caller.author();
    let set = records.store.set_alert_rule(&rule, is_built_in, &precondition, &author).await?;
    let revision = set.map_err(|refused| rule_refusal(refused, &rule))?;
    Ok(admin::SetRuleResponse { rule: Some(admin::AlertRule { revision, ..rule }) })
}

fn rule_refusal(refused: SetRuleRefused, rule: &admin::AlertRule) -> Refusal {
    let name = rule.name.clone();
    match refused {
        SetRuleRefused::Write(AlertRefused::NameTaken) => Refusal::RuleNameTaken { name },
        SetRuleRefused::Write(AlertRefused::NotFound) => Refusal::NoRule { rule: name },
        SetRuleRefused::Write(AlertRefused::Changed) => Refusal::RuleChanged { name },
        SetRuleRefused::Write(AlertRefused::LimitReached(most)) => {
            Refusal::LimitReached { what: "alert rules", most }
        }
        SetRuleRefused::UnknownChannels(indexes) => {
            let violation = |index: usize| Violation {
                field: format!("rule.channels[{index}]"),
                problem: format!(
                    "is {:?}, which is not an alert channel; \
                     `wcdn alerts channels list` lists the channels",
                    rule.channels[index]
                ),
            };
            Refusal::Invalid { violations: indexes.into_iter().map(violation).collect() }
        }
    }
}

/// Deletes a rule. Deleting a customized built-in rule restores its defaults.
pub async fn delete_rule(
    records: &Records,
    caller: &Caller,
    request: admin::DeleteRuleRequest,
) -> Result<admin::DeleteRuleResponse, Refusal> {
    let (store, author) = (&records.store, caller.author());
    if store.remove_alert_rule(&request.name, &author).await? {
        return Ok(admin::DeleteRuleResponse {});
    }
    if Alerting::is_built_in_rule(&request.name) {
        let problem = "is a built-in rule, which cannot be deleted; disable it instead";
        return Err(Refusal::invalid("name", problem));
    }
    Err(Refusal::NoRule { rule: request.name })
}

pub async fn create_silence(
    records: &Records,
    alerting: &Alerting,
    caller: &Caller,
    request: admin::CreateSilenceRequest,
) -> Result<admin::CreateSilenceResponse, Refusal> {
    let admin::CreateSilenceRequest { rule, subject, until_ms, reason, all_rules } = request;
    let now = now_ms();
    let max_ms = u64::try_from(MAX_SILENCE_DURATION.as_millis()).unwrap_or(u64::MAX);
    if until_ms <= now || until_ms - now > max_ms {
        return Err(Refusal::invalid("until_ms", "must be within the next 30 days"));
    }
    if rule.is_empty() {
        WideTarget::SilenceEveryRule.check(all_rules)?;
    } else if !alerting.load_rules().await?.contains_key(&rule) {
        return Err(Refusal::NoRule { rule });
    }
    let reason = parse::text("reason", reason)?;
    if reason.trim().is_empty() {
        let problem = "is missing; explain why the alerts are silenced";
        return Err(Refusal::invalid("reason", problem));
    }
    let silence = admin::Silence {
        id: SilenceId::new(now).as_str().to_owned(),
        rule,
        subject: parse::text("subject", subject)?,
        until_ms,
        reason,
        created_by: caller.key.name.clone(),
    };
    let (store, author) = (&records.store, caller.author());
    let added = store.add_silence(&silence, &author).await?;
    added.map_err(|RowLimitReached(limit)| Refusal::LimitReached {
        what: "silences",
        most: limit,
    })?;
    Ok(admin::CreateSilenceResponse { silence: Some(silence) })
}

pub async fn list_silences(
    records: &Records,
    _: &Caller,
    _: admin::ListSilencesRequest,
) -> Result<admin::ListSilencesResponse, Refusal> {
    let silences = records.store.in_time(records.store.list_active_silences()).await?;
    Ok(admin::ListSilencesResponse { silences })
}

pub async fn delete_silence(
    records: &Records,
    caller: &Caller,
    request: admin::DeleteSilenceRequest,
) -> Result<admin::DeleteSilenceResponse, Refusal> {
    let (store, author) = (&records.store, caller.author());
    match store.remove_silence(&request.id, &author).await? {
        true => Ok(admin::DeleteSilenceResponse {}),
        false => Err(Refusal::NoSilence),
    }
}
