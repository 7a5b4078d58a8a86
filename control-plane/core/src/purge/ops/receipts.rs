//! Receipts: as they are now, and as they grow.

use std::{sync::Arc, time::Duration};

use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout, timeout_at},
};
use wcdn_proto::pb::admin::v1 as admin;

use super::bulk;
use crate::{
    auth::Caller,
    fleet::{Nodes, tracker::State},
    ops::streams::{ResponseReceiver, ResponseSender, StreamFactory},
    records::Records,
    refusal::Refusal,
};

/// Between two messages, unless the second one settles it, so that a receipt of many nodes does not become many messages.
const COALESCE: Duration = Duration::from_millis(20);

/// How long a stream stays open after the receipt is settled for what nodes still have to tell, such as
/// what Redis did.
const TELL: Duration = Duration::from_millis(500);

/// Between two looks at a receipt that memory had no room for: nothing tells of it.
const AGAIN: Duration = Duration::from_secs(1);

pub async fn get(
    records: &Records,
    nodes: &Nodes,
    caller: &Caller,
    request: admin::GetReceiptRequest,
) -> Result<admin::GetReceiptResponse, Refusal> {
    hear_of(records, nodes, &request.change_id).await;
    let receipt = shown(records, nodes, caller, &request.change_id).await?;
    Ok(admin::GetReceiptResponse { receipt: Some(receipt) })
}

pub async fn watch(
    records: &Records,
    nodes: &Arc<Nodes>,
    streams: &StreamFactory,
    caller: &Caller,
    request: admin::WatchReceiptRequest,
) -> Result<ResponseReceiver<admin::WatchReceiptResponse>, Refusal> {
    let room = streams.acquire_permit(caller)?;
    let id = request.change_id;
    hear_of(records, nodes, &id).await;
    // It is told at once if there is no such change.
    shown(records, nodes, caller, &id).await?;
    let (records, nodes) = (records.clone(), Arc::clone(nodes));
    Ok(streams.spawn_operator_stream(room, caller, |sender| async move {
        follow(&records, &nodes, &sender, id).await
    }))
}

/// Makes sure that a change is open here which another control plane committed a moment ago.
async fn hear_of(records: &Records, nodes: &Nodes, id: &str) {
    if nodes.tracker.lock().updates(id).is_none() {
        records.log.look().await;
    }
}

/// A receipt as it is now. For a caller who is bound to vaults or owners there are those of its own changes only.
async fn shown(
    records: &Records,
    nodes: &Nodes,
    caller: &Caller,
    id: &str,
) -> Result<admin::Receipt, Refusal> {
    let open = nodes.tracker.lock().receipt(id);
    let receipt = match open {
        Some((receipt, _)) => receipt,
        None => kept(records, nodes, id).await?,
    };
    let key = &caller.key;
    let is_own = || receipt.change.as_ref().is_some_and(|change| change.by == key.name);
    if key.settings.is_bound() && !is_own() {
        return Err(unknown(id));
    }
    Ok(receipt)
}

fn unknown(id: &str) -> Refusal {
    Refusal::NoChange { id: id.chars().take(80).collect() }
}

/// The receipt of a change that is no longer open.
async fn kept(records: &Records, nodes: &Nodes, id: &str) -> Result<admin::Receipt, Refusal> {
    // In this order: the transaction that records the change also deletes the job.
    if let Some(change) = bulk::provisional_change(records, id).await? {
        return Ok(pending(nodes, change));
    }
    match records.store.change(id).await? {
        Some((_, Some(stored))) => {
            let (mut receipt, store) = (stored.clone(), &records.store);
            nodes.tracker.lock().bring_up(&mut receipt);
            // A late confirmation that a caller has seen must survive a restart or a failover.
            if receipt != stored
                && let Err(error) =
                    store.in_time(store.keep_receipts(std::slice::from_ref(&receipt))).await
            {
                tracing::warn!(change = id, %error, "cannot store a late confirmation");
            }
            Ok(receipt)
        }
        Some((change, None)) => Ok(nodes.tracker.lock().late_receipt(change, Instant::now())),
        None => Err(unknown(id)),
    }
}

/// Returns the receipt of a bulk job that is still running.
fn pending(nodes: &Nodes, change: admin::Change) -> admin::Receipt {
    let known = nodes.tracker.lock().nodes(Instant::now());
    let nodes =
        known.into_iter().filter(|node| node.state != State::Lost).map(|node| admin::NodeReceipt {
            node: node.who.node.to_string(),
            region: node.who.region.to_string(),
            state: admin::NodeState::Pending.into(),
            ..admin::NodeReceipt::default()
        });
    admin::Receipt { change: Some(change), nodes: nodes.collect(), settled: false, complete: false }
}

async fn follow(
    records: &Records,
    nodes: &Nodes,
    sender: &ResponseSender<admin::WatchReceiptResponse>,
    id: String,
) -> Result<(), Refusal> {
    let mut until = None;
    let mut sent = None;
    loop {
        let (open, mut updates) = {
            let mut tracker = nodes.tracker.lock();
            (tracker.receipt(&id), tracker.updates(&id))
        };
        let (receipt, is_final) = match open {
            Some(open) => open,
            // What memory had no room for may not be settled yet.
            None => {
                let receipt = kept(records, nodes, &id).await?;
                let is_settled = receipt.settled;
                (receipt, is_settled)
            }
        };
        if receipt.settled && until.is_none() {
            until = Some(Instant::now() + TELL);
        }
        if sent.as_ref() != Some(&receipt) {
            send(sender, receipt.clone()).await?;
            sent = Some(receipt);
        }
        if is_final {
            return Ok(());
        }
        let Some(updates) = &mut updates else {
            sleep(AGAIN).await;
            continue;
        };
        if !updated(updates, until).await {
            return Ok(());
        }
        gather(nodes, &id, updates, until.is_some()).await;
    }
}

/// Waits a little for more to tell, but not if a receipt has just been settled: that is news.
async fn gather(nodes: &Nodes, id: &str, updates: &mut watch::Receiver<()>, was_settled: bool) {
    let news = async {
        while was_settled || !nodes.tracker.lock().is_settled(id) {
            if updates.changed().await.is_err() {
                return;
            }
        }
    };
    drop(timeout(COALESCE, news).await);
}

/// Waits for news; false if it is no use to wait any longer.
async fn updated(updates: &mut watch::Receiver<()>, until: Option<Instant>) -> bool {
    match until {
        Some(until) => timeout_at(until, updates.changed()).await.is_ok(),
        // The receipt has been kept meanwhile if that is gone: that is looked up.
        None => {
            drop(updates.changed().await);
            true
        }
    }
}

async fn send(
    sender: &ResponseSender<admin::WatchReceiptResponse>,
    receipt: admin::Receipt,
) -> Result<(), Refusal> {
    sender.send(admin::WatchReceiptResponse { receipt: Some(receipt) }).await
}
