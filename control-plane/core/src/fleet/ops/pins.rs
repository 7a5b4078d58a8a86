//! What is pinned, and how far it is.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use tokio::time::sleep;
use wcdn_proto::{
    BlobId,
    pb::admin::v1::{self as admin, PinState},
};
use wcdn_store::fleet::pins::Pinned;

use crate::{
    auth::Caller,
    fleet::{
        Nodes, pins,
        pins::{Counts, Pins},
    },
    ops::{
        page::PageBuilder,
        parse,
        streams::{ResponseReceiver, ResponseSender, StreamFactory},
    },
    purge::ops::{former_patches::replace_former_patches, urls::UrlContext},
    records::Records,
    refusal::Refusal,
};

/// Rows per query, and in total per page, when a list is filtered by state.
const ROWS: u32 = 1_000;
const MAX_SCANNED: u32 = 10_000;

/// Pins in trouble that are told of in one message.
const TROUBLED: usize = 100;

/// Between two messages: each looks at all that is watched.
const BETWEEN: Duration = Duration::from_millis(200);

pub async fn list(
    records: &Records,
    nodes: &Nodes,
    _: &Caller,
    request: admin::ListPinsRequest,
) -> Result<admin::ListPinsResponse, Refusal> {
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    let wanted = match request.state() {
        PinState::Unspecified if request.state != 0 => {
            return Err(Refusal::invalid(
                "state",
                format!("is {}, which is not a known pin state", request.state),
            ));
        }
        PinState::Unspecified => None,
        state => Some(state),
    };
    let mut scanned = 0;
    'filling: while let Some(batch) = page.next_batch_size().filter(|_| scanned < MAX_SCANNED) {
        let most = if wanted.is_some() { ROWS } else { batch };
        let rows = records.store.list_pins(page.cursor(), most).await?;
        let is_last = rows.len() < most as usize;
        scanned += most;
        for row in rows {
            let key = row.id.as_bytes().to_vec();
            let pin = to_wire(&nodes.pins.lock(), row);
            let state = pin.standing.as_ref().map(admin::PinStanding::state);
            if wanted.is_some_and(|wanted| state != Some(wanted)) {
                page.skip(key);
            } else if !page.push(key, pin) {
                break 'filling;
            }
        }
        if is_last {
            page.mark_as_last_page();
        }
    }
    let (pins, next_page_token) = page.finish();
    Ok(admin::ListPinsResponse { pins, next_page_token })
}

/// One pin.
#[wcdn_boxed::boxed]
pub async fn get(
    records: &Records,
    nodes: &Nodes,
    urls: &UrlContext,
    caller: &Caller,
    id: &str,
) -> Result<admin::PinnedId, Refusal> {
    let mut ids = [urls.resolve_one(caller, id).await?.0];
    replace_former_patches(records, &mut ids).await?;
    let id = parse::content("id", &ids[0])?.id().blob();
    let row = records.store.in_time(records.store.pin(&id)).await?;
    let row = row.ok_or_else(|| Refusal::NotPinned { id: id.to_string() })?;
    Ok(to_wire(&nodes.pins.lock(), row))
}

fn to_wire(pins: &Pins, Pinned { id, note, by, at_ms }: Pinned) -> admin::PinnedId {
    let standing = Some(pins.standing(&id));
    admin::PinnedId { id: id.to_string(), note, by, pinned_at_ms: at_ms, standing }
}

pub async fn watch(
    records: &Records,
    nodes: &Arc<Nodes>,
    streams: &StreamFactory,
    urls: &UrlContext,
    caller: &Caller,
    mut request: admin::WatchPinsRequest,
) -> Result<ResponseReceiver<admin::WatchPinsResponse>, Refusal> {
    urls.replace_all(caller, &mut request.ids).await?;
    replace_former_patches(records, &mut request.ids).await?;
    let ids = parse::pinned(&request.ids)?;
    let room = streams.acquire_permit(caller)?;
    if !records.log.catch_up(request.after.into()).await {
        return Err(Refusal::StoreFailed);
    }
    let (records, nodes) = (records.clone(), Arc::clone(nodes));
    Ok(streams.spawn_operator_stream(room, caller, move |sender| async move {
        follow(&records, &nodes, &sender, &ids).await
    }))
}

async fn follow(
    records: &Records,
    nodes: &Nodes,
    sender: &ResponseSender<admin::WatchPinsResponse>,
    ids: &[BlobId],
) -> Result<(), Refusal> {
    let mut updates = nodes.pins.lock().updates();
    let mut sent = None;
    loop {
        updates.mark_unchanged();
        let (response, is_settled) = {
            let state = records.log.state().read();
            look(&nodes.pins.lock(), state.pins(), ids)
        };
        if sent.as_ref() != Some(&response) {
            sender.send(response.clone()).await?;
            sent = Some(response);
        }
        if is_settled {
            return Ok(());
        }
        sleep(BETWEEN).await;
        // `Nodes` has its other end.
        drop(updates.changed().await);
    }
}

/// How far they are, and whether nothing more is to be expected of them.
fn look(
    pins: &Pins,
    pinned: &BTreeSet<BlobId>,
    ids: &[BlobId],
) -> (admin::WatchPinsResponse, bool) {
    let (mut counts, mut unpinned, mut is_settled) = (Counts::default(), 0, true);
    let mut troubled = Vec::new();
    for id in ids {
        if !pinned.contains(id) {
            unpinned += 1;
            continue;
        }
        let standing = pins.standing(id);
        counts.add(standing.state());
        is_settled &= pins::is_settled(&standing);
        let is_in_trouble = matches!(standing.state(), PinState::Degraded | PinState::OverBudget);
        if is_in_trouble && troubled.len() < TROUBLED {
            let (id, standing) = (id.to_string(), Some(standing));
            troubled.push(admin::PinnedId { id, standing, ..admin::PinnedId::default() });
        }
    }
    let count = |count: u64| u32::try_from(count).unwrap_or(u32::MAX);
    let response = admin::WatchPinsResponse {
        requested: count(counts.requested),
        filling: count(counts.filling),
        held: count(counts.held),
        degraded: count(counts.degraded),
        over_budget: count(counts.over_budget),
        unpinned,
        troubled,
    };
    (response, is_settled)
}
