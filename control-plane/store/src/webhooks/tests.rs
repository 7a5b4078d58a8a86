//! Events and deliveries on either database.

use std::time::Duration;

use super::{
    deliveries::{DeliveryBatch, DeliveryOutcome, DeliveryResult},
    model::{AttemptRecord, Delivery, DeliveryState, Event},
    *,
};
use crate::{
    audit::model::AuditAction,
    jobs::FencingToken,
    keys::api_key::ApiKey,
    now_ms,
    testing::{Backend, on_both},
};

on_both!(
    events_for_one_subject_are_delivered_in_order,
    event_survives_the_loss_of_its_writer_and_its_sender,
    event_without_subscribers_is_not_stored,
    always_failing_webhook_is_disabled_and_others_are_notified,
    old_events_are_pruned,
);

/// A store with the key "ann", and who sends.
async fn scene(store: &Store) -> FencingToken {
    let by = Author::internal("test");
    store.add_key("ann", &ApiKey::generate(), wcdn_proto::Scopes::ALL, &by).await.unwrap();
    turn(store).await
}

async fn turn(store: &Store) -> FencingToken {
    store.take_job("webhooks", "test", Duration::ZERO).await.unwrap().unwrap()
}

/// Makes a webhook of ann's that wants these.
async fn make(store: &Store, name: &str, events: &[&str]) -> Webhook {
    let webhook = Webhook {
        id: WebhookId::new(now_ms()),
        name: name.to_owned(),
        url: "https://example.com/".parse().unwrap(),
        events: events.iter().map(|event| event.parse().unwrap()).collect(),
        vaults: Vec::new(),
        enabled: true,
        disabled_reason: String::new(),
        created_at_ms: now_ms(),
        created_by: "ann".to_owned(),
        last_success_at_ms: 0,
        failures: 0,
        failing_since_ms: 0,
        pending_deliveries: 0,
        secret_version: 1,
        previous_secret_until_ms: 0,
    };
    store.add_webhook(&webhook, &Author::internal("test")).await.unwrap().unwrap();
    webhook
}

/// Writes down that something happened to a node.
async fn happen(store: &Store, action: &'static str, node: &str) {
    let mut tx = store.write().await.unwrap();
    audit::append(
        &mut tx,
        &[AuditDraft::system(AuditAction::from_name_for_tests(action), node, json!({}))],
    )
    .await
    .unwrap();
    tx.commit().await.unwrap();
}

async fn spread(store: &Store, fence: FencingToken) {
    while store.fan_out_events(fence).await.unwrap() {}
}

async fn due(store: &Store, webhook: &Webhook) -> Vec<Delivery> {
    store.due_deliveries(&webhook.id, now_ms(), 100).await.unwrap()
}

async fn settle(
    store: &Store,
    fence: FencingToken,
    webhook: &Webhook,
    due: Delivery,
    verdict: DeliveryOutcome,
) {
    let tried = AttemptRecord { at_ms: now_ms(), status: 200, ..AttemptRecord::default() };
    let settled =
        vec![DeliveryResult { id: due.id, subject: due.subject, attempt: tried, outcome: verdict }];
    let (webhook, now_ms) = (webhook.clone(), now_ms());
    let round = DeliveryBatch {
        webhook,
        results: settled,
        paused_until_ms: 0,
        disable_reason: None,
        now_ms,
    };
    store.record_delivery_batch(fence, &round).await.unwrap();
}

fn kinds(deliveries: &[Delivery]) -> Vec<(&str, &str)> {
    let mut kinds: Vec<_> =
        deliveries.iter().map(|it| (it.subject.as_str(), it.kind.as_str())).collect();
    kinds.sort_unstable();
    kinds
}

async fn events_for_one_subject_are_delivered_in_order(on: Backend) {
    let (_fresh, store) = on.store().await;
    let fence = scene(&store).await;
    let webhook = make(&store, "a", &["system.*"]).await;
    happen(&store, "node.registered", "eu-1").await;
    happen(&store, "node.lost", "eu-1").await;
    spread(&store, fence).await;
    happen(&store, "node.registered", "eu-1").await;
    happen(&store, "node.registered", "eu-2").await;
    spread(&store, fence).await;
    let registered = ("eu-1", "system.node_registered");
    let first = due(&store, &webhook).await;
    assert_eq!(kinds(&first), [registered, ("eu-2", "system.node_registered")]);
    let head = first.into_iter().find(|it| it.subject == "eu-1").unwrap();
    let later = DeliveryOutcome::Retry { at_ms: now_ms() + 60_000 };
    settle(&store, fence, &webhook, head.clone(), later).await;
    assert_eq!(due(&store, &webhook).await.len(), 1, "what comes after it waits with it");
    let mut left = head;
    for expected in [("eu-1", "system.node_lost"), registered] {
        settle(&store, fence, &webhook, left, DeliveryOutcome::Delivered).await;
        let next = due(&store, &webhook).await;
        left = next.into_iter().find(|it| it.subject == "eu-1").unwrap();
        assert_eq!((left.subject.as_str(), left.kind.as_str()), expected);
    }
}

async fn event_survives_the_loss_of_its_writer_and_its_sender(on: Backend) {
    let (fresh, first) = on.store().await;
    let former = scene(&first).await;
    let webhook = make(&first, "a", &[]).await;
    happen(&first, "node.lost", "eu-1").await;
    // Nothing more is heard of it.
    drop(first);
    let second = fresh.open().await;
    let fence = turn(&second).await;
    assert!(matches!(second.fan_out_events(former).await, Err(StoreError::Superseded { .. })));
    spread(&second, fence).await;
    let sent = due(&second, &webhook).await;
    assert!(sent.iter().any(|it| it.kind == "system.node_lost"), "{sent:?}");
    // It was sent, and nobody had noted that.
    drop(second);
    let third = fresh.open().await;
    spread(&third, turn(&third).await).await;
    assert_eq!(due(&third, &webhook).await, sent, "under the same ids, and no other");
}

async fn event_without_subscribers_is_not_stored(on: Backend) {
    let (_fresh, store) = on.store().await;
    let fence = scene(&store).await;
    happen(&store, "node.lost", "eu-1").await;
    make(&store, "a", &["key.*", "custom.sold"]).await;
    happen(&store, "node.lost", "eu-1").await;
    assert!(!store.fan_out_events(fence).await.unwrap());
    let event = |kind: &str| Event { kind: kind.to_owned(), ..Event::default() };
    assert_eq!(store.enqueue_unaudited_events(vec![event("custom.bought")]).await.unwrap(), [0]);
    assert!(!store.fan_out_events(fence).await.unwrap());
    let two = ["custom.bought", "custom.sold"].map(event).into();
    assert_eq!(store.enqueue_unaudited_events(two).await.unwrap(), [0, 1]);
    assert!(store.fan_out_events(fence).await.unwrap());
}

async fn always_failing_webhook_is_disabled_and_others_are_notified(on: Backend) {
    let (_fresh, store) = on.store().await;
    let fence = scene(&store).await;
    let (dead, other) =
        (make(&store, "dead", &["custom.*"]).await, make(&store, "other", &[]).await);
    spread(&store, fence).await;
    let round = |end: Option<&str>| {
        let (webhook, end) = (dead.clone(), end.map(str::to_owned));
        DeliveryBatch {
            webhook,
            results: Vec::new(),
            paused_until_ms: 0,
            disable_reason: end,
            now_ms: now_ms(),
        }
    };
    store.record_delivery_batch(fence, &round(Some("it is gone"))).await.unwrap();
    let shown = store.webhook("dead").await.unwrap().unwrap();
    assert_eq!((shown.enabled, shown.disabled_reason.as_str()), (false, "it is gone"));
    spread(&store, fence).await;
    let told = due(&store, &other).await;
    assert!(told.iter().any(|it| it.kind == "webhook.disabled"), "{told:?}");
    let enabled = WebhookChange { enabled: Some(true), ..WebhookChange::default() };
    let by = Author::internal("test");
    let again = store.update_webhook(&dead.id, enabled, None, &by).await.unwrap().unwrap();
    assert_eq!((again.enabled, again.disabled_reason.as_str()), (true, ""));
    assert!(store.disable_backlogged_webhooks(fence, 1_000).await.unwrap().is_empty());
}

async fn old_events_are_pruned(on: Backend) {
    let (_fresh, store) = on.store().await;
    let fence = scene(&store).await;
    let webhook = make(&store, "a", &["system.*"]).await;
    happen(&store, "node.lost", "eu-1").await;
    spread(&store, fence).await;
    let list = async || store.list_webhook_deliveries(&webhook.id, None, "", 10).await.unwrap();
    assert!(!store.prune_webhook_deliveries(fence, now_ms() - 60_000).await.unwrap());
    let kept = list().await;
    assert_eq!((kept.len(), kept[0].state), (1, DeliveryState::Waiting));
    store.prune_webhook_deliveries(fence, now_ms() + 60_000).await.unwrap();
    assert!(list().await.is_empty());
}
