//! Sends queued alerts to their channels, records the result of each request, and reports channels that fail.

use std::{collections::BTreeMap, time::Duration};

use futures_util::future::join_all;
use tokio::time::{Instant, sleep};
use wcdn_store::{
    StoreError,
    alerts::{
        StoredAlertChannel,
        model::{AlertDeliveryOutcome, NotificationNextStep, QueuedNotification},
    },
    jobs::FencingToken,
    now_ms,
};

use super::{
    Alerting,
    channels::{DeliveryFailure, NotificationBatch, Notifier, RetryDecision, summarize_failures},
    outbox::Outbox,
};

/// Time after which a channel starts no more requests in one round, so that it cannot hold up the other channels. The next round
/// sends the rest.
const CHANNEL_SEND_TIME_BUDGET: Duration = Duration::from_secs(2);

/// Descriptions of the failures in one round.
#[derive(Debug, Default)]
struct DeliveryFailureMessages {
    permanent: Vec<String>,
    /// Time of the first permanent failure.
    failed_at_ms: Option<u64>,
    transient: Vec<String>,
}

impl Alerting {
    /// Sends the due notifications to every channel, with each rule's current note.
    pub(super) async fn send_notifications(&self, fence: FencingToken) -> Result<(), StoreError> {
        let store = &self.0.records.store;
        let due = store.in_time(store.due_notices(now_ms())).await?;
        if due.is_empty() {
            return Ok(());
        }
        let channels = store.in_time(store.list_alert_channels()).await?;
        let rules = self.load_rules().await?;
        let notes = rules.into_iter().map(|(name, (rule, _))| (name, rule.note));
        let notes: BTreeMap<String, String> = notes.collect();
        let sends = due.into_iter().map(|(name, notices)| {
            let channel = channels.iter().find(|channel| channel.name == name && channel.enabled);
            self.notify_channel(name, channel, notices, &notes, fence)
        });
        join_all(sends).await.into_iter().collect()
    }

    async fn notify_channel(
        &self,
        name: String,
        channel: Option<&StoredAlertChannel>,
        notices: Vec<QueuedNotification>,
        notes: &BTreeMap<String, String>,
        fence: FencingToken,
    ) -> Result<(), StoreError> {
        let store = &self.0.records.store;
        let Some(channel) = channel else {
            // The channel was deleted or disabled after the notifications were queued.
            let dropped: Vec<_> =
                notices.into_iter().map(|it| (it, NotificationNextStep::Done)).collect();
            return store.delete_or_reschedule_notices(&name, &dropped, fence).await;
        };
        let notifier = self.build_notifier(channel);
        let recipients =
            notifier.as_ref().map_or_else(|_| vec![String::new()], Notifier::recipients);
        let deliveries = store.in_time(store.alert_deliveries(&name)).await?;
        let mut outbox = Outbox::new(notices, notes, recipients, deliveries);
        let problems = self.send_due_requests(&name, &notifier, &mut outbox, fence).await?;
        self.update_channel_status(channel, problems, &outbox).await?;
        store
            .delete_or_reschedule_notices(
                &name,
                &outbox.notices_to_remove_or_postpone(now_ms()),
                fence,
            )
            .await
    }

    /// Sends the requests that are due. Each result is stored before the next request starts.
    async fn send_due_requests(
        &self,
        name: &str,
        notifier: &Result<Notifier, String>,
        outbox: &mut Outbox,
        fence: FencingToken,
    ) -> Result<DeliveryFailureMessages, StoreError> {
        let (store, started) = (&self.0.records.store, Instant::now());
        let mut problems = DeliveryFailureMessages::default();
        let messages = outbox.pending_messages(now_ms());
        let batches = match notifier {
            Ok(notifier) => notifier.split_into_batches(messages),
            Err(_) => {
                let batch = |(to, message)| NotificationBatch { recipients: vec![to], message };
                messages.into_iter().map(batch).collect()
            }
        };
        for batch in batches {
            if !outbox.is_due(&batch, now_ms()) {
                continue;
            }
            let results = match notifier {
                Ok(notifier) => notifier.send_batch(&batch, &self.0.client, &self.0.relay).await,
                // During an upgrade or a key rotation, another control plane may be able to read the settings.
                Err(problem) => {
                    vec![Err(DeliveryFailure {
                        problem: problem.clone(),
                        retry: RetryDecision::Backoff,
                    })]
                }
            };
            let (times, mut deliveries) = (self.alert_write_timestamps(), Vec::new());
            for (recipient, result) in batch.recipients.iter().zip(results) {
                let retry = result.as_ref().err().map(|failure| failure.retry);
                let recorded =
                    outbox.record_send_result(recipient, &batch.message, retry, times.now_ms);
                if let Err(failure) = result {
                    let problem = failure.describe(recipient);
                    let is_final =
                        recorded.iter().any(|it| it.outcome == AlertDeliveryOutcome::Failed);
                    tracing::warn!(channel = name, problem, is_final, "alert delivery failed");
                    if is_final {
                        problems.failed_at_ms.get_or_insert(times.now_ms);
                        problems.permanent.push(problem);
                    } else {
                        problems.transient.push(problem);
                    }
                }
                deliveries.extend(recorded);
            }
            store.record_alert_deliveries(name, &deliveries, times, fence).await?;
            if let Ok(notifier) = notifier {
                sleep(notifier.request_interval()).await;
            }
            if started.elapsed() >= CHANNEL_SEND_TIME_BUDGET {
                break;
            }
        }
        Ok(problems)
    }

    /// Updates the state that operators see. A channel is failing from a permanent failure until a later alert reaches every
    /// recipient.
    async fn update_channel_status(
        &self,
        channel: &StoredAlertChannel,
        problems: DeliveryFailureMessages,
        outbox: &Outbox,
    ) -> Result<(), StoreError> {
        let since_ms = channel.failing_since_ms;
        let (since_ms, problem) = match (
            summarize_failures(problems.permanent),
            summarize_failures(problems.transient),
        ) {
            (Some(problem), _) => {
                if since_ms == 0 || problem != channel.problem {
                    self.audit_channel_failure(&channel.name, &problem);
                }
                (problems.failed_at_ms.filter(|_| since_ms == 0).unwrap_or(since_ms), problem)
            }
            (None, Some(problem)) if since_ms == 0 => (0, problem),
            (None, None) if outbox.has_delivered_alert_queued_since(since_ms) => (0, String::new()),
            (None, _) => return Ok(()),
        };
        if since_ms == channel.failing_since_ms && problem == channel.problem {
            return Ok(());
        }
        let store = &self.0.records.store;
        store.set_channel_health(&channel.name, since_ms, &problem).await
    }
}
