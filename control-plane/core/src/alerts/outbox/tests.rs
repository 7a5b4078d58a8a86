//! Retry decisions per alert and recipient.

use std::time::Duration;

use proptest::prelude::*;
use wcdn_proto::pb::admin::v1::Alert;

use super::*;

fn notice(id: &str, is_end: bool, ended_at_ms: u64) -> QueuedNotification {
    let (id, rule) = (id.to_owned(), "errors".to_owned());
    QueuedNotification {
        alert: Alert { id, rule, ended_at_ms, ..Alert::default() },
        is_resolved: is_end,
        queued_at_ms: 0,
    }
}

fn load(
    notices: &[QueuedNotification],
    recipients: &[&str],
    stored: &[AlertDeliveryAttempt],
) -> Outbox {
    let notes = BTreeMap::from([("errors".to_owned(), "Look.".to_owned())]);
    let recipients = recipients.iter().map(|to| (*to).to_owned()).collect();
    Outbox::new(notices.to_vec(), &notes, recipients, stored.to_vec())
}

/// Sends every pending message, with one result per recipient.
fn send(
    outbox: &mut Outbox,
    results: &[Option<RetryDecision>],
    now_ms: u64,
) -> Vec<AlertDeliveryAttempt> {
    let messages = outbox.pending_messages(now_ms);
    assert_eq!(messages.len(), results.len());
    let attempts = messages.iter().zip(results);
    attempts
        .flat_map(|((to, message), result)| outbox.record_send_result(to, message, *result, now_ms))
        .collect()
}

/// Lists each recipient with the ids of its pending alerts.
fn pending(outbox: &Outbox, now_ms: u64) -> Vec<String> {
    let line = |(to, message): (String, AlertNotification)| {
        message.items.iter().fold(to, |line, item| line + " " + &item.alert.id)
    };
    outbox.pending_messages(now_ms).into_iter().map(line).collect()
}

#[test]
fn an_alert_that_fired_and_resolved_is_sent_once_after_the_firing_ones() {
    let notices = [notice("a", false, 9), notice("a", true, 9), notice("b", false, 0)];
    let outbox = load(&notices, &["ann"], &[]);
    assert_eq!(pending(&outbox, 0), ["ann b a"]);
    assert_eq!(outbox.pending_messages(0)[0].1.items[0].note, "Look.");
}

#[test]
fn a_retry_skips_recipients_that_have_the_alert_or_rejected_it() {
    let (first, to) = (notice("a", false, 0), ["ann", "bob", "cy"]);
    let mut outbox = load(std::slice::from_ref(&first), &to, &[]);
    let stored =
        send(&mut outbox, &[Some(RetryDecision::Never), Some(RetryDecision::Backoff), None], 0);
    assert_eq!(
        outbox.notices_to_remove_or_postpone(0),
        [(first.clone(), NotificationNextStep::RetryAt(30_000))]
    );

    let mut outbox = load(&[first, notice("b", false, 0)], &to, &stored);
    assert_eq!(pending(&outbox, 1), ["ann b", "bob a b", "cy b"]);
    send(&mut outbox, &[Some(RetryDecision::Never), None, None], 1);
    assert_eq!(
        outbox.notices_to_remove_or_postpone(1).iter().map(|it| it.1).collect::<Vec<_>>(),
        [NotificationNextStep::Done; 2]
    );
    assert!(!outbox.has_delivered_alert_queued_since(0));
}

#[test]
fn a_pending_trigger_is_replaced_by_the_resolve() {
    let to = ["ann", "bob"];
    let mut outbox = load(&[notice("a", false, 0)], &to, &[]);
    let stored = send(&mut outbox, &[None, Some(RetryDecision::Backoff)], 0);
    let mut outbox = load(&[notice("a", false, 9), notice("a", true, 9)], &to, &stored);
    let stored = send(&mut outbox, &[None, None], 10);
    assert!(stored.iter().all(|delivery| delivery.is_resolved));
    assert!(pending(&outbox, 30_000).is_empty());
    assert!(outbox.has_delivered_alert_queued_since(0));
    assert!(!outbox.has_delivered_alert_queued_since(1));
}

#[test]
fn retry_after_also_holds_back_new_alerts_for_that_recipient() {
    let (first, to) = (notice("a", false, 0), ["ann", "bob"]);
    let mut outbox = load(std::slice::from_ref(&first), &to, &[]);
    let throttled = RetryDecision::Throttled(Some(Duration::from_secs(120)));
    let stored = send(&mut outbox, &[Some(throttled), None], 0);
    let outbox = load(&[first, notice("b", false, 0)], &to, &stored);
    assert_eq!(pending(&outbox, 119_999), ["bob b"]);
    assert_eq!(pending(&outbox, 120_000), ["ann a b", "bob b"]);

    let after = |delay| outcome_after_failure(RetryDecision::Throttled(Some(delay)), 0, 0);
    assert_eq!(after(Duration::ZERO), AlertDeliveryOutcome::ThrottledUntil(1_000));
    assert_eq!(after(Duration::MAX), AlertDeliveryOutcome::ThrottledUntil(RETRY_WINDOW_MS));
}

proptest! {
    #[test]
    fn a_transient_failure_is_retried_about_ten_times_within_an_hour(jitter in 0_u64..60_000) {
        let mut outbox = load(&[notice("a", false, 0)], &["ann"], &[]);
        let (mut now_ms, mut retries) = (30_000, 0);
        while let AlertDeliveryOutcome::RetryAt(next) = send(&mut outbox, &[Some(RetryDecision::Backoff)], now_ms)[0].outcome {
            prop_assert!(next > now_ms && Duration::from_millis(next - now_ms) <= MAX_BACKOFF);
            (now_ms, retries) = (next + jitter, retries + 1);
        }
        prop_assert!((5..=12).contains(&retries) && now_ms >= RETRY_WINDOW_MS);
        prop_assert_eq!(outbox.notices_to_remove_or_postpone(now_ms)[0].1, NotificationNextStep::Done);
    }
}
