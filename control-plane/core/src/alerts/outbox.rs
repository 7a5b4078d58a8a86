//! Decides which recipient of a channel still needs which alert, and when to retry. It does no I/O.
//!
//! An alert is always sent in its current state, so a retried trigger can never follow its resolve.

use std::{collections::BTreeMap, time::Duration};

use wcdn_proto::Backoff;
use wcdn_store::alerts::model::{
    AlertDeliveryAttempt, AlertDeliveryOutcome, NotificationNextStep, QueuedNotification,
};

use super::{
    channels::{NotificationBatch, RetryDecision},
    message::{AlertNotification, NotificationItem},
};

/// Time after queuing at which a failure becomes permanent. It also caps `Retry-After`.
const RETRY_WINDOW_MS: u64 = 3_600_000;

/// Backoff after a transient failure.
const BACKOFF: Backoff = Backoff::new(Duration::from_secs(30), MAX_BACKOFF);
const MAX_BACKOFF: Duration = Duration::from_secs(900);

/// Minimum backoff when the provider sent `Retry-After`. It keeps `Retry-After: 0` from causing a busy loop.
const RETRY_AFTER_BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), MAX_BACKOFF);

/// The alerts queued for one channel, and the delivery state of each recipient.
#[derive(Debug)]
pub(super) struct Outbox {
    /// By alert id.
    alerts: BTreeMap<String, QueuedAlert>,
    recipients: Vec<String>,
    /// End of the provider's throttling period, by recipient.
    throttled_until_ms: BTreeMap<String, u64>,
}

#[derive(Debug)]
struct QueuedAlert {
    item: NotificationItem,
    /// Two if the alert resolved before every recipient was notified that it fired.
    notices: Vec<QueuedNotification>,
    /// Attempts to deliver the alert's current state, by recipient.
    deliveries: BTreeMap<String, AlertDeliveryAttempt>,
}

impl Outbox {
    /// Combines the queue with the stored attempts. `notes` maps a rule's name to its note.
    pub(super) fn new(
        notices: Vec<QueuedNotification>,
        notes: &BTreeMap<String, String>,
        recipients: Vec<String>,
        deliveries: Vec<AlertDeliveryAttempt>,
    ) -> Self {
        let mut alerts = BTreeMap::new();
        for notice in notices {
            let queued = alerts.entry(notice.alert.id.clone()).or_insert_with(|| {
                let note = notes.get(&notice.alert.rule).cloned().unwrap_or_default();
                let item = NotificationItem { alert: notice.alert.clone(), note };
                QueuedAlert { item, notices: Vec::new(), deliveries: BTreeMap::new() }
            });
            queued.notices.push(notice);
        }
        let mut outbox = Self { alerts, recipients, throttled_until_ms: BTreeMap::new() };
        for delivery in deliveries {
            outbox.insert(delivery);
        }
        outbox
    }

    /// Returns the alerts that each recipient still needs. Throttled recipients are omitted.
    pub(super) fn pending_messages(&self, now_ms: u64) -> Vec<(String, AlertNotification)> {
        let message = |recipient: &String| {
            let pending =
                self.alerts.values().filter(|queued| self.due_at(queued, recipient).is_some());
            let items: Vec<NotificationItem> = pending.map(|queued| queued.item.clone()).collect();
            (!items.is_empty()).then(|| (recipient.clone(), AlertNotification { items }.sorted()))
        };
        self.recipients
            .iter()
            .filter(|recipient| self.throttled_until(recipient) <= now_ms)
            .filter_map(message)
            .collect()
    }

    /// Checks whether any alert in a request is due for any of its recipients.
    pub(super) fn is_due(&self, batch: &NotificationBatch, now_ms: u64) -> bool {
        let mut alerts =
            batch.message.items.iter().filter_map(|item| self.alerts.get(&item.alert.id));
        alerts.any(|queued| {
            batch
                .recipients
                .iter()
                .any(|recipient| self.due_at(queued, recipient).is_some_and(|at| at <= now_ms))
        })
    }

    /// Applies the result of sending a message to one recipient, and returns the state to store. `failure` is `None` on success.
    pub(super) fn record_send_result(
        &mut self,
        recipient: &str,
        message: &AlertNotification,
        failure: Option<RetryDecision>,
        now_ms: u64,
    ) -> Vec<AlertDeliveryAttempt> {
        let attempt = |queued: &QueuedAlert| {
            let earlier = queued.deliveries.get(recipient).map_or(0, |it| it.attempts);
            let is_expired = now_ms.saturating_sub(queued.queued_at_ms()) >= RETRY_WINDOW_MS;
            let outcome = match failure {
                None => AlertDeliveryOutcome::Delivered,
                Some(_) if is_expired => AlertDeliveryOutcome::Failed,
                Some(retry) => outcome_after_failure(retry, earlier, now_ms),
            };
            AlertDeliveryAttempt {
                alert: queued.item.alert.id.clone(),
                recipient: recipient.to_owned(),
                is_resolved: queued.item.is_resolved(),
                attempts: earlier.saturating_add(1),
                outcome,
            }
        };
        let alerts = message.items.iter().filter_map(|item| self.alerts.get(&item.alert.id));
        let deliveries: Vec<AlertDeliveryAttempt> = alerts.map(attempt).collect();
        for delivery in &deliveries {
            self.insert(delivery.clone());
        }
        deliveries
    }

    /// Returns the notices to remove or postpone. Notices that are still due are omitted.
    pub(super) fn notices_to_remove_or_postpone(
        &self,
        now_ms: u64,
    ) -> Vec<(QueuedNotification, NotificationNextStep)> {
        let mut dispositions = Vec::new();
        for queued in self.alerts.values() {
            let disposition = match self
                .recipients
                .iter()
                .filter_map(|recipient| self.due_at(queued, recipient))
                .min()
            {
                None => NotificationNextStep::Done,
                Some(at_ms) if at_ms > now_ms => NotificationNextStep::RetryAt(at_ms),
                Some(_) => continue,
            };
            dispositions.extend(queued.notices.iter().map(|notice| (notice.clone(), disposition)));
        }
        dispositions
    }

    /// Checks whether an alert that was queued at or after this time has reached every recipient.
    pub(super) fn has_delivered_alert_queued_since(&self, since_ms: u64) -> bool {
        self.alerts.values().filter(|queued| queued.queued_at_ms() >= since_ms).any(|queued| {
            self.recipients.iter().all(|recipient| {
                queued.delivery_outcome_for(recipient) == Some(AlertDeliveryOutcome::Delivered)
            })
        })
    }

    fn insert(&mut self, delivery: AlertDeliveryAttempt) {
        let Some(queued) = self.alerts.get_mut(&delivery.alert) else { return };
        if let AlertDeliveryOutcome::ThrottledUntil(at_ms) = delivery.outcome {
            let until_ms = self.throttled_until_ms.entry(delivery.recipient.clone()).or_default();
            *until_ms = at_ms.max(*until_ms);
        }
        if delivery.is_resolved == queued.item.is_resolved() {
            queued.deliveries.insert(delivery.recipient.clone(), delivery);
        }
    }

    /// Returns the time of the next attempt, or `None` if there will be none.
    fn due_at(&self, queued: &QueuedAlert, recipient: &str) -> Option<u64> {
        let at_ms = match queued.delivery_outcome_for(recipient) {
            None => 0,
            Some(
                AlertDeliveryOutcome::RetryAt(at_ms) | AlertDeliveryOutcome::ThrottledUntil(at_ms),
            ) => at_ms,
            Some(AlertDeliveryOutcome::Delivered | AlertDeliveryOutcome::Failed) => return None,
        };
        Some(at_ms.max(self.throttled_until(recipient)))
    }

    fn throttled_until(&self, recipient: &str) -> u64 {
        self.throttled_until_ms.get(recipient).copied().unwrap_or(0)
    }
}

impl QueuedAlert {
    fn queued_at_ms(&self) -> u64 {
        self.notices.iter().map(|notice| notice.queued_at_ms).max().unwrap_or(0)
    }

    fn delivery_outcome_for(&self, recipient: &str) -> Option<AlertDeliveryOutcome> {
        self.deliveries.get(recipient).map(|delivery| delivery.outcome)
    }
}

fn outcome_after_failure(
    retry: RetryDecision,
    earlier_attempts: u32,
    now_ms: u64,
) -> AlertDeliveryOutcome {
    let delay = match retry {
        RetryDecision::Throttled(Some(delay)) => {
            delay.max(RETRY_AFTER_BACKOFF.delay(earlier_attempts))
        }
        _ => BACKOFF.delay(earlier_attempts),
    };
    let at_ms = now_ms + u64::try_from(delay.as_millis()).unwrap_or(u64::MAX).min(RETRY_WINDOW_MS);
    match retry {
        RetryDecision::Never => AlertDeliveryOutcome::Failed,
        RetryDecision::Backoff => AlertDeliveryOutcome::RetryAt(at_ms),
        RetryDecision::Throttled(_) => AlertDeliveryOutcome::ThrottledUntil(at_ms),
    }
}

#[cfg(test)]
mod tests;
