//! Fan-out of events into deliveries, one for each webhook that subscribes to the event and may receive it.
//!
//! Only the holder of the job fans out events and records delivery results. Both hold its fence, so neither sees the
//! other half done. That keeps the events about one subject in order: a later one is not due while an earlier one is
//! pending.

use std::collections::BTreeSet;

use super::{
    listeners::{self, ActiveWebhook},
    model::{DeliveryId, DeliveryState, Event},
    outbox,
};
use crate::{
    Commit, ROWS, Store, StoreError, Tx,
    db::{row::from_row, statement::Statement, states::with_states},
    jobs::FencingToken,
    now_ms, sql,
};

from_row! {
    struct Row {
        number: i64,
        kind: String,
        subject: String,
        vault: String,
        owner: String,
        key: String,
        body: String,
    }
}

/// A delivery to insert.
struct NewDelivery<'a> {
    webhook: &'a str,
    number: i64,
    event: &'a Event,
    /// Whether an earlier delivery about the same subject is still pending.
    is_blocked: bool,
}

/// Approximate maximum number of deliveries created per transaction. Other changes wait during it.
const MAX_DELIVERIES_PER_TX: usize = 5_000;

impl Row {
    fn into_numbered_event(self) -> (i64, Event) {
        let Self { number, kind, subject, vault, owner, key, body } = self;
        (number, Event { kind, subject, vault, owner, key, body })
    }
}

impl Store {
    /// Creates deliveries for the oldest events in the outbox. Returns false if it was empty.
    pub async fn fan_out_events(&self, fence: FencingToken) -> Result<bool, StoreError> {
        self.chain_audit_unless_damaged().await?;
        // The outbox is usually empty, and checking on a reader blocks no writer.
        let rows: Vec<Row> = sqlx::query_as(
            "SELECT number, kind, subject, vault, owner, key, body FROM outbox \
             ORDER BY number LIMIT $1",
        )
        .bind(i64::try_from(ROWS).unwrap_or(i64::MAX))
        .fetch_all(&self.readers)
        .await?;
        let events: Vec<(i64, Event)> = rows.into_iter().map(Row::into_numbered_event).collect();
        if events.is_empty() {
            return Ok(false);
        }
        self.transaction(fence, |mut tx| async {
            let listeners = listeners::load_active_webhooks(&mut tx).await?;
            let max_events = (MAX_DELIVERIES_PER_TX / listeners.len().max(1)).max(1);
            let events = &events[..events.len().min(max_events)];
            let mut pending = subjects_with_pending_deliveries(&mut tx, events, &listeners).await?;
            let mut new = Vec::new();
            for (number, event) in events {
                for listener in listeners.iter().filter(|listener| listener.accepts(event)) {
                    let (webhook, subject) = (listener.id().as_str(), &event.subject);
                    let is_blocked = !subject.is_empty()
                        && !pending.insert((webhook.to_owned(), subject.clone()));
                    new.push(NewDelivery { webhook, number: *number, event, is_blocked });
                }
            }
            insert_deliveries(&mut tx, &new).await?;
            let last = events.last().map_or(0, |(number, _)| *number);
            sqlx::query("DELETE FROM outbox WHERE number <= $1")
                .bind(last)
                .execute(&mut *tx)
                .await?;
            Ok(Commit(tx, true))
        })
        .await
    }

    /// Queues events that have no audit entry. Returns the number of webhooks that will receive each.
    pub async fn enqueue_unaudited_events(
        &self,
        events: Vec<Event>,
    ) -> Result<Vec<u32>, StoreError> {
        self.transaction(None, |mut tx| async {
            let listeners = listeners::load_active_webhooks(&mut tx).await?;
            let count_listeners =
                |event: &Event| listeners.iter().filter(|listener| listener.accepts(event)).count();
            let counts: Vec<usize> = events.iter().map(count_listeners).collect();
            let subscribed = events.iter().zip(&counts).filter(|(_, count)| **count > 0);
            let subscribed: Vec<_> = subscribed.map(|(event, _)| event.clone()).collect();
            outbox::append_events(&mut tx, &subscribed).await?;
            let counts = counts.into_iter().map(|count| u32::try_from(count).unwrap_or(u32::MAX));
            Ok(Commit(tx, counts.collect()))
        })
        .await
    }
}

/// Returns the webhook and subject of the pending deliveries that share a subject with these events.
async fn subjects_with_pending_deliveries(
    tx: &mut Tx,
    events: &[(i64, Event)],
    listeners: &[ActiveWebhook],
) -> Result<BTreeSet<(String, String)>, StoreError> {
    let subjects: BTreeSet<&String> = events.iter().map(|(_, event)| &event.subject).collect();
    let subjects: Vec<String> = subjects.into_iter().filter(|it| !it.is_empty()).cloned().collect();
    if subjects.is_empty() || listeners.is_empty() {
        return Ok(BTreeSet::new());
    }
    let mut select = Statement::new(
        tx,
        with_states!(
            "SELECT DISTINCT webhook, subject FROM deliveries \
             WHERE state = {delivery.waiting} AND webhook IN "
        ),
    );
    select.list(listeners.iter().map(|listener| listener.id().to_string()));
    select.push(" AND subject IN ").list(subjects);
    let pending: Vec<(String, String)> = select.build_as().fetch_all(&mut **tx).await?;
    Ok(pending.into_iter().collect())
}

async fn insert_deliveries(tx: &mut Tx, new: &[NewDelivery<'_>]) -> Result<(), StoreError> {
    let now = now_ms();
    for new in new.chunks(ROWS) {
        let mut insert = Statement::new(
            tx,
            "INSERT INTO deliveries (id, webhook, number, kind, subject, body, state, created_at_ms, \
             next_at_ms) VALUES ",
        );
        insert.rows(new, |row, NewDelivery { webhook, number, event, is_blocked }| {
            row.bind(DeliveryId::new(now).to_string())
                .bind((*webhook).to_owned())
                .bind(*number)
                .bind(&event.kind)
                .bind(&event.subject)
                .bind(&event.body)
                .bind(DeliveryState::Waiting.to_number())
                .bind(sql(now))
                .bind(if *is_blocked { 0 } else { sql(now) });
        });
        insert.build().execute(&mut **tx).await?;
    }
    Ok(())
}
