//! Somebody is told when something is wrong.
//!
//! One control plane at a time looks at all rules every few seconds. What it finds is in the store before anybody is told, so that another one
//! goes on where it was.
//!
//! - `figures`, `readings`, `sources`: what rules may be on, what that is now, and who knows it
//! - `rule`, `defaults`: when something is wrong, and the rules that come with the program
//! - `standing`, `trend`, `usual`, `history`: whether an alert begins or ends, where a figure goes, and what is usual
//! - `book`, `words`: all rules with all that they are on, and what people are told
//! - `message`, `channels`: what leaves, in the form of each channel
//! - `outbox`: which recipient still needs which alert, and when to retry
//! - `telling`: who hears of what, and what happens if that fails
//! - `turn`: the work of whoever has the job

pub(crate) mod book;
pub(crate) mod channels;
mod defaults;
pub(crate) mod figures;
mod history;
mod message;
mod outbox;
mod readings;
pub(crate) mod rule;
mod sources;
mod standing;
mod telling;
mod trend;
mod turn;
mod usual;
mod words;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use serde_json::json;
use wcdn_proto::{
    Span,
    pb::admin::v1::{Alert, ChannelKind, Severity},
};

pub(crate) use self::sources::Sources;
use self::{
    channels::{Relay, Settings, Way},
    message::{Item, Message},
    rule::Rule,
    turn::Turn,
};
use crate::{
    config,
    jobs::Jobs,
    model::{alert::Moment, audit::Draft, sealing::Sealer},
    records::Records,
    refusal::Violation,
    sending::Courier,
    store::{StoreError, alerts::Channel, now_ms},
};

/// What alerting works with, and what calls ask of it. Clones share it.
#[derive(Debug, Clone)]
pub(crate) struct Alerting(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    records: Records,
    sealer: Sealer,
    courier: Courier,
    relay: Relay,
    /// Between two looks.
    interval: Duration,
    /// How long an alert waits for others before it is told.
    gather: Duration,
    /// How long alerts are kept that have ended.
    retention: Duration,
}

/// What alerting needs.
#[derive(Debug)]
pub(crate) struct Parts {
    pub(crate) records: Records,
    pub(crate) sources: Sources,
    pub(crate) sealer: Sealer,
    pub(crate) courier: Courier,
}

/// What a channel has that was tried.
pub(crate) type Tried = Result<String, String>;

impl Alerting {
    /// Looks at all rules, whenever no other control plane does.
    pub(crate) fn start(config: &config::Alerts, parts: Parts, jobs: &Jobs) -> Self {
        let Parts { records, sources, sealer, courier } = parts;
        let relay = Relay::new(config.private_relay);
        let [interval, gather, retention] =
            [config.interval, config.gather, config.retention].map(Span::duration);
        let shared = Shared { records, sealer, courier, relay, interval, gather, retention };
        let (alerting, sources) = (Self(Arc::new(shared)), Arc::new(sources));
        let of_turns = alerting.clone();
        jobs.run_as_singleton("alerts", move |fence| {
            let turn = Turn::new(of_turns.clone(), Arc::clone(&sources), fence);
            async move { turn.run().await }
        });
        alerting
    }

    /// Every rule, by name, and whether it is as it came with the program.
    pub(crate) async fn rules(&self) -> Result<BTreeMap<String, (Rule, bool)>, StoreError> {
        let store = &self.0.records.store;
        let built_in = defaults::rules().into_iter().map(|rule| (rule.name.clone(), (rule, true)));
        let mut rules: BTreeMap<String, (Rule, bool)> = built_in.collect();
        for stored in store.in_time(store.alert_rules()).await? {
            let name = stored.name.clone();
            match Rule::parse(stored) {
                Ok(rule) => drop(rules.insert(name, (rule, false))),
                // One of a later version, or on something that is no more.
                Err(_) => tracing::warn!(
                    rule = name,
                    "ignoring an alert rule that this version cannot parse"
                ),
            }
        }
        Ok(rules)
    }

    /// Whether a rule of this name came with the program.
    pub(crate) fn is_built_in(name: &str) -> bool {
        defaults::rules().iter().any(|rule| rule.name == name)
    }

    /// What was said of a channel, for whoever shows or changes it; none if its key is gone.
    pub(crate) fn settings(&self, channel: &Channel) -> Option<Settings> {
        let opened = self.0.sealer.open(&channel.name, &channel.settings)?;
        Settings::of_bytes(&opened.bytes)
    }

    /// Seals what was said of a channel of this name, if it makes sense.
    ///
    /// # Errors
    /// Everything that is wrong with it.
    pub(crate) fn seal(
        &self,
        name: &str,
        kind: ChannelKind,
        settings: &Settings,
    ) -> Result<Vec<u8>, Vec<Violation>> {
        Way::parse(kind, settings)?;
        Ok(self.0.sealer.seal(name, &settings.to_bytes()))
    }

    /// Sends a word by a channel now. Gives what was answered, or why it did not arrive.
    pub(crate) async fn test(&self, channel: &Channel, by: &str) -> Result<Tried, StoreError> {
        let now = now_ms();
        let alert = |ended_at_ms| Alert {
            id: format!("test-{now}"),
            rule: "test".to_owned(),
            severity: Severity::Notice.into(),
            summary: format!("test notification sent by {by}; no action is needed"),
            began_at_ms: now,
            ended_at_ms,
            ..Alert::default()
        };
        // What opens an incident closes it, too.
        let alerts = match channel.kind {
            ChannelKind::Pagerduty => vec![alert(0), alert(now)],
            _ => vec![alert(0)],
        };
        let item = |alert| Item { alert, note: String::new() };
        let message = Message { items: alerts.into_iter().map(item).collect() };
        let tried = match self.way(channel) {
            Ok(way) => way.send(&message, &self.0.courier, &self.0.relay).await,
            Err(problem) => Err(problem),
        };
        let failing_since_ms = match (&tried, channel.failing_since_ms) {
            (Ok(_), _) => 0,
            (Err(_), 0) => now,
            (Err(_), since) => since,
        };
        let problem = tried.as_ref().err().map_or("", String::as_str);
        let store = &self.0.records.store;
        store.in_time(store.channel_did(&channel.name, failing_since_ms, problem)).await?;
        Ok(tried)
    }

    /// Decrypts and parses a channel's settings.
    fn way(&self, channel: &Channel) -> Result<Way, String> {
        const LOST: &str = "the channel's settings cannot be decrypted because the cluster key changed; enter the settings again";
        let settings = self.settings(channel).ok_or_else(|| LOST.to_owned())?;
        let way = Way::parse(channel.kind, &settings);
        way.map_err(|_| {
            "the channel's stored settings are invalid; enter the settings again".to_owned()
        })
    }

    fn moment(&self) -> Moment {
        let (now_ms, gather) = (now_ms(), u64::try_from(self.0.gather.as_millis()));
        Moment { now_ms, tell_ms: now_ms.saturating_add(gather.unwrap_or(u64::MAX)) }
    }

    /// Tells the audit log that a channel failed for good.
    fn note_failure(&self, channel: &str, problem: &str) {
        let detail = json!({"problem": problem});
        self.0.records.audit.note(Draft::system("alert_channel.fail", channel, detail));
    }
}
