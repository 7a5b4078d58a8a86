//! Alerts on either database.

use std::time::Duration;

use wcdn_proto::pb::admin::v1::{
    Alert, AlertPrecondition, AlertRule, ChannelKind, Severity, Silence,
};

use super::{
    model::{
        AlertChanges, AlertDeliveryAttempt, AlertDeliveryOutcome, AlertWriteTimestamps,
        NotificationNextStep, QueuedNotification, ResolvedAlert, RuleAndSubject,
    },
    *,
};
use crate::{
    fleet::cordons::model::{Cordon, CordonCause},
    jobs::FencingToken,
    testing::{Backend, StoreExt as _, on_both},
};

on_both!(
    each_channel_is_notified_once_on_firing_and_once_on_resolve,
    resolve_during_firing_delivery_is_still_sent,
    a_partial_delivery_survives_a_takeover_and_does_not_delay_the_resolution,
    only_the_current_lease_holder_can_write,
    manually_cordoned_node_is_not_restored_automatically,
    settings_are_listed_until_removed,
    concurrent_writes_neither_overwrite_nor_mute_a_rule,
    a_delivered_alert_can_be_sent_again_with_a_new_summary,
);

async fn turn(store: &Store) -> FencingToken {
    store.take_job("alerts", "test", Duration::ZERO).await.unwrap().unwrap()
}

/// Whoever is to hear of it hears half a minute later.
fn at(now_ms: u64) -> AlertWriteTimestamps {
    AlertWriteTimestamps { now_ms, notify_at_ms: now_ms + 30_000 }
}

fn watched() -> RuleAndSubject {
    RuleAndSubject { rule: "errors".to_owned(), subject: "eu".to_owned() }
}

/// An alert begins, and these are to hear of it.
async fn begin(store: &Store, fence: FencingToken, now_ms: u64, channels: &[&str]) {
    let alert = Alert { id: "alr_1".to_owned(), rule: "errors".to_owned(), ..Alert::default() };
    let channels = channels.iter().map(|channel| (*channel).to_owned()).collect();
    let changes = AlertChanges {
        states: vec![(watched(), Some("{}".to_owned()))],
        fired: vec![alert],
        channels: vec![("alr_1".to_owned(), channels)],
        ..AlertChanges::default()
    };
    store.save_alert_changes(&changes, at(now_ms), fence).await.unwrap();
}

async fn end(store: &Store, fence: FencingToken, now_ms: u64) {
    let ended =
        ResolvedAlert { id: "alr_1".to_owned(), rule_subject: watched(), reason: "it is well" };
    let changes = AlertChanges {
        states: vec![(watched(), None)],
        resolved: vec![ended],
        ..AlertChanges::default()
    };
    store.save_alert_changes(&changes, at(now_ms), fence).await.unwrap();
}

/// What is due: the channel, and whether it is an end.
async fn due(store: &Store, now_ms: u64) -> Vec<(String, bool)> {
    let due = store.due_notices(now_ms).await.unwrap();
    let notices = due.into_iter().flat_map(|(name, notices)| {
        notices.into_iter().map(move |notice| (name.clone(), notice.is_resolved))
    });
    notices.collect()
}

fn delivery(
    recipient: &str,
    is_resolved: bool,
    outcome: AlertDeliveryOutcome,
) -> AlertDeliveryAttempt {
    let (alert, recipient) = ("alr_1".to_owned(), recipient.to_owned());
    AlertDeliveryAttempt { alert, recipient, is_resolved, attempts: 1, outcome }
}

/// All that is due of a channel comes to this. Notices that are done were delivered.
async fn settle(
    store: &Store,
    fence: FencingToken,
    channel: &str,
    now_ms: u64,
    fate: NotificationNextStep,
) {
    let due = store.due_notices(now_ms).await.unwrap().remove(channel).unwrap();
    if fate == NotificationNextStep::Done {
        let sent = [delivery("", due[0].alert.ended_at_ms > 0, AlertDeliveryOutcome::Delivered)];
        store.record_alert_deliveries(channel, &sent, at(now_ms), fence).await.unwrap();
    }
    let fates: Vec<(QueuedNotification, NotificationNextStep)> =
        due.into_iter().map(|notice| (notice, fate)).collect();
    store.delete_or_reschedule_notices(channel, &fates, fence).await.unwrap();
}

async fn a_partial_delivery_survives_a_takeover_and_does_not_delay_the_resolution(
    backend: Backend,
) {
    let (_folder, store) = backend.store().await;
    let first = turn(&store).await;
    begin(&store, first, 0, &["sms"]).await;
    let attempts = [
        delivery("1", false, AlertDeliveryOutcome::Delivered),
        delivery("2", false, AlertDeliveryOutcome::Failed),
        delivery("3", false, AlertDeliveryOutcome::RetryAt(900_000)),
        delivery("4", false, AlertDeliveryOutcome::ThrottledUntil(950_000)),
    ];
    store.record_alert_deliveries("sms", &attempts, at(30_000), first).await.unwrap();
    settle(&store, first, "sms", 30_000, NotificationNextStep::RetryAt(900_000)).await;

    let second = turn(&store).await;
    let stale = store.record_alert_deliveries("sms", &attempts, at(31_000), first).await;
    assert!(matches!(stale, Err(StoreError::Superseded { .. })), "{stale:?}");
    assert_eq!(store.alert_deliveries("sms").await.unwrap(), attempts);
    assert!(store.alert_deliveries("mail").await.unwrap().is_empty());

    end(&store, second, 40_000).await;
    assert_eq!(due(&store, 70_000).await, [("sms".to_owned(), false), ("sms".to_owned(), true)]);
    settle(&store, second, "sms", 70_000, NotificationNextStep::Done).await;
    assert!(store.alert_deliveries("sms").await.unwrap().is_empty());
    assert_eq!(store.query_alerts(true, "", 9).await.unwrap()[0].told, ["sms"]);
}

async fn each_channel_is_notified_once_on_firing_and_once_on_resolve(backend: Backend) {
    let (_folder, store) = backend.store().await;
    let fence = turn(&store).await;
    begin(&store, fence, 1_000, &["mail", "pager"]).await;
    assert!(due(&store, 30_000).await.is_empty(), "others may join");
    let begun = |name: &str| (name.to_owned(), false);
    assert_eq!(due(&store, 31_000).await, [begun("mail"), begun("pager")]);
    settle(&store, fence, "mail", 31_000, NotificationNextStep::Done).await;
    settle(&store, fence, "pager", 31_000, NotificationNextStep::RetryAt(60_000)).await;
    end(&store, fence, 40_000).await;
    assert_eq!(due(&store, 60_000).await, [begun("pager")]);
    settle(&store, fence, "pager", 60_000, NotificationNextStep::Done).await;
    assert_eq!(due(&store, 70_000).await, [("mail".to_owned(), true)], "pager heard of both");
    settle(&store, fence, "mail", 70_000, NotificationNextStep::Done).await;
    assert!(due(&store, 9_000_000).await.is_empty());
    assert!(store.query_alerts(false, "", 9).await.unwrap().is_empty());
    let alerts = store.query_alerts(true, "", 9).await.unwrap();
    assert_eq!(alerts[0].told, ["mail", "pager"]);
    assert_eq!(alerts[0].ended_at_ms, 40_000);
    store.prune_alerts(40_001, fence).await.unwrap();
    assert!(store.query_alerts(true, "", 9).await.unwrap().is_empty());
}

async fn resolve_during_firing_delivery_is_still_sent(backend: Backend) {
    let (_folder, store) = backend.store().await;
    let fence = turn(&store).await;
    begin(&store, fence, 0, &["mail"]).await;
    let sent = store.due_notices(30_000).await.unwrap().remove("mail").unwrap();
    end(&store, fence, 31_000).await;
    let firing = [delivery("", false, AlertDeliveryOutcome::Delivered)];
    store.record_alert_deliveries("mail", &firing, at(32_000), fence).await.unwrap();
    let told: Vec<(QueuedNotification, NotificationNextStep)> =
        sent.into_iter().map(|notice| (notice, NotificationNextStep::Done)).collect();
    store.delete_or_reschedule_notices("mail", &told, fence).await.unwrap();
    assert_eq!(due(&store, 62_000).await, [("mail".to_owned(), true)]);
}

async fn only_the_current_lease_holder_can_write(backend: Backend) {
    let (_folder, store) = backend.store().await;
    let one = turn(&store).await;
    begin(&store, one, 0, &["mail"]).await;
    let other = turn(&store).await;
    let ended =
        ResolvedAlert { id: "alr_1".to_owned(), rule_subject: watched(), reason: "it is well" };
    let changes = AlertChanges { resolved: vec![ended], ..AlertChanges::default() };
    let refused = store.save_alert_changes(&changes, at(1), one).await;
    assert!(matches!(refused, Err(StoreError::Superseded { .. })), "{refused:?}");
    assert_eq!(store.alert_rule_states().await.unwrap(), [(watched(), "{}".to_owned())]);
    assert_eq!(due(&store, 30_000).await, [("mail".to_owned(), false)]);
    end(&store, other, 31_000).await;
    assert!(store.alert_rule_states().await.unwrap().is_empty());
}

async fn manually_cordoned_node_is_not_restored_automatically(backend: Backend) {
    let (_folder, store) = backend.store().await;
    let (fence, ann) = (turn(&store).await, Author::internal("ann"));
    let node: wcdn_proto::NodeId = "eu-1".parse().unwrap();
    let cordon = |cause| {
        let (reason, by) = (format!("{cause:?}"), "ann".to_owned());
        Cordon { node: node.clone(), cause, reason, created_by: by, since_ms: 7 }
    };
    let causes = async || {
        let cordons = store.list_cordons().await.unwrap();
        cordons.into_iter().map(|cordon| cordon.cause).collect::<Vec<_>>()
    };
    store.set_cordon(&cordon(CordonCause::Errors), &ann, Some(fence)).await.unwrap();
    assert_eq!(causes().await, [CordonCause::Errors]);
    store.set_cordon(&cordon(CordonCause::Manual), &ann, None).await.unwrap();
    let again = Cordon { reason: String::new(), since_ms: 9, ..cordon(CordonCause::Manual) };
    store.set_cordon(&again, &ann, None).await.unwrap();
    store.set_cordon(&cordon(CordonCause::ColdCache), &ann, Some(fence)).await.unwrap();
    store.lift_cordon(&node, "", &ann, Some(fence)).await.unwrap();
    assert_eq!(store.list_cordons().await.unwrap(), [cordon(CordonCause::Manual)]);
    store.lift_cordon(&node, "", &ann, None).await.unwrap();
    assert!(causes().await.is_empty());
    let hour = Duration::from_secs(3_600);
    let counted = store.count_audit_entries("node.cordon", hour, now_ms()).await.unwrap();
    assert_eq!(counted, (2, "eu-1".to_owned()));
    let none = store.count_audit_entries("node.cordon", hour, now_ms() + 7_200_000).await.unwrap();
    assert_eq!(none.0, 0);
}

async fn settings_are_listed_until_removed(backend: Backend) {
    let (_folder, store) = backend.store().await;
    let ann = Author::internal("ann");
    let rule = AlertRule { name: "errors".to_owned(), bound: 5.0, ..AlertRule::default() };
    let mut revision = 0;
    for exists in [false, true] {
        let precondition = AlertPrecondition { exists, revisions: Vec::new() };
        revision = store.set_alert_rule(&rule, false, &precondition, &ann).await.unwrap().unwrap();
    }
    assert_eq!(store.alert_rules().await.unwrap(), [AlertRule { revision, ..rule }]);
    assert!(store.remove_alert_rule("errors", &ann).await.unwrap());
    assert!(!store.remove_alert_rule("errors", &ann).await.unwrap());

    let until_ms = now_ms() + 60_000;
    let silence =
        |id: &str, until_ms| Silence { id: id.to_owned(), until_ms, ..Silence::default() };
    store.add_silence(&silence("over", 1), &ann).await.unwrap().unwrap();
    store.add_silence(&silence("sil", until_ms), &ann).await.unwrap().unwrap();
    assert_eq!(store.list_active_silences().await.unwrap(), [silence("sil", until_ms)]);
    assert!(store.remove_silence("sil", &ann).await.unwrap());

    let channel = StoredAlertChannel {
        name: "mail".to_owned(),
        kind: ChannelKind::Email,
        settings: vec![1, 2],
        min_severity: Severity::Notice,
        enabled: true,
        failing_since_ms: 0,
        problem: String::new(),
        created_by: "ann".to_owned(),
    };
    store.set_channel(&channel, &AlertPrecondition::default(), &ann).await.unwrap().unwrap();
    store.set_channel_health("mail", 5, "no way").await.unwrap();
    let figures = store.alert_metrics(now_ms()).await.unwrap();
    assert_eq!(figures.channels, [("mail".to_owned(), true)]);
    store.reseal_channel(&channel, &[3]).await.unwrap();
    let listed = store.list_alert_channels().await.unwrap();
    let problem = "no way".to_owned();
    let expected =
        StoredAlertChannel { settings: vec![3], failing_since_ms: 5, problem, ..channel };
    assert_eq!(listed, [expected]);
    store.remove_channel("mail", &ann).await.unwrap().unwrap();
    assert!(store.list_alert_channels().await.unwrap().is_empty());
}

async fn concurrent_writes_neither_overwrite_nor_mute_a_rule(backend: Backend) {
    let (_folder, store) = backend.store().await;
    let ann = Author::internal("ann");
    let create = AlertPrecondition::default();
    let channel = StoredAlertChannel {
        name: "mail".to_owned(),
        kind: ChannelKind::Email,
        settings: vec![1],
        min_severity: Severity::Notice,
        enabled: true,
        failing_since_ms: 0,
        problem: String::new(),
        created_by: "ann".to_owned(),
    };
    let add_channel = async || store.set_channel(&channel, &create, &ann).await.unwrap();
    let (first, second) = tokio::join!(add_channel(), add_channel());
    assert_eq!(first.err().xor(second.err()), Some(AlertRefused::NameTaken));

    let channels = vec!["mail".to_owned()];
    let rule = AlertRule { name: "mine".to_owned(), channels, ..AlertRule::default() };
    let (saved, removed) = tokio::join!(
        store.set_alert_rule(&rule, false, &create, &ann),
        store.remove_channel("mail", &ann)
    );
    assert_ne!(saved.unwrap().is_ok(), removed.unwrap().is_ok());

    // An earlier version deleted channels without looking at the rules.
    let restored = [
        add_channel().await.is_ok(),
        store.set_alert_rule(&rule, false, &create, &ann).await.unwrap().is_ok(),
    ];
    assert_eq!(restored[0], restored[1], "both or neither were missing");
    assert_eq!(store.alert_rules().await.unwrap()[0].channels, ["mail"]);
    store.run("DELETE FROM alert_channels").await;
    assert_eq!(store.alert_rules().await.unwrap()[0].channels, [""; 0]);
}

async fn a_delivered_alert_can_be_sent_again_with_a_new_summary(backend: Backend) {
    let (_folder, store) = backend.store().await;
    let fence = turn(&store).await;
    begin(&store, fence, 0, &["chat"]).await;
    settle(&store, fence, "chat", 30_000, NotificationNextStep::Done).await;
    let changes = AlertChanges {
        restated: vec![("alr_1".to_owned(), "add more".to_owned())],
        channels: vec![("alr_1".to_owned(), vec!["chat".to_owned()])],
        ..AlertChanges::default()
    };
    store.save_alert_changes(&changes, at(60_000), fence).await.unwrap();
    assert_eq!(store.due_notices(90_000).await.unwrap()["chat"][0].alert.summary, "add more");
    assert_eq!(store.alert_deliveries("chat").await.unwrap(), [], "no recipient is skipped");
}
