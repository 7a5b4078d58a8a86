//! Cases for the publisher. Every blob is new random data, so that the publisher has to pay for it.

use bytes::Bytes;
use tokio::time::Instant;
use wcdn_probe::publisher as probe;
use wcdn_walrus::{
    BlobId, PublisherError, Purchase, QuiltPart, Stored, blob_id,
    quilt::{self, NewPatch, Tags},
};

use super::{
    outcome::{CaseResult, Stop, ensure},
    purchases::{Content, Order, Response},
    session::{Batch, Session, Upload},
    spending::{Trust, cost_of, end_epoch, tolerated},
    storage_nodes,
};
use crate::text;

/// The shortest term that outlasts an epoch change during the run.
const SHORT_TERM: u32 = 2;

/// The control plane's default `storing.epochs`.
const RENEWAL_TERM: u32 = 26;

/// Long enough for several rows, and short enough for the lowest price.
const SMALL_BLOB_BYTES: usize = 20_000;

pub(super) async fn route(session: &Session) -> CaseResult {
    probe::store_route(&session.http, session.publisher_url()?).await?;
    Ok("the route exists".to_owned())
}

pub(super) async fn upload(session: &mut Session) -> CaseResult {
    let content = random_bytes(SMALL_BLOB_BYTES);
    let order = Order::new(Content::Blob(content.clone()), SHORT_TERM);
    let response = session.send_order(Order { required_trust: Trust::Chain, ..order }).await?;
    if session.target.token_secret.is_none() && response.result.as_ref().is_err_and(lacks_token) {
        let received = "the publisher requires a token; pass --publisher-secret-file FILE";
        return Err(Stop::Failed(received.to_owned()));
    }
    let cost_check = check_cost(&response);
    let purchase = response.result?;
    let id = check_id(session, &purchase, &content)?;
    let is_new = matches!(purchase.stored, Stored::NewlyCreated { .. });
    ensure(is_new || response.is_retry, || format!("alreadyCertified for the new blob {id}"))?;
    session.upload = Some(Upload { content, purchase, cost_check });
    Ok(format!("stored blob {id}"))
}

pub(super) async fn term(session: &Session) -> CaseResult {
    check_term(session, &session.upload()?.purchase, SHORT_TERM).await
}

pub(super) fn cost(session: &Session) -> CaseResult {
    session.upload()?.cost_check.clone()
}

pub(super) async fn repeat(session: &mut Session) -> CaseResult {
    let upload = session.upload()?.clone();
    // A retry requests the same end epoch, even if the epoch has changed since.
    let epoch = session.read_committee().await?.epoch;
    let epochs = end_epoch(&upload.purchase).saturating_sub(epoch).clamp(1, SHORT_TERM);
    let order = Order::new(Content::Blob(upload.content.clone()), epochs);
    let purchase = session.buy(Order { is_retry: true, ..order }).await?;
    check_id(session, &purchase, &upload.content)?;
    let cost = cost_of(&purchase);
    ensure(cost == 0, || format!("a second purchase for {cost} FROST"))?;
    Ok("no cost".to_owned())
}

pub(super) async fn token(session: &mut Session) -> CaseResult {
    if session.target.token_secret.is_none() {
        return Err(Stop::Skipped("needs --publisher-secret-file".to_owned()));
    }
    // Content that is already stored costs nothing if the publisher accepts it.
    let order = Order::new(Content::Blob(session.upload()?.content.clone()), 1);
    match session.send_order(Order { sends_token: false, ..order }).await?.result {
        Err(error) if lacks_token(&error) => {
            Ok("a request without a token was rejected".to_owned())
        }
        Err(error) => Err(error.into()),
        Ok(_) => Err(Stop::Failed("200 for a request without a token".to_owned())),
    }
}

pub(super) async fn renewal(session: &mut Session) -> CaseResult {
    let content = session.upload()?.content.clone();
    let order = Order::new(Content::Blob(content.clone()), RENEWAL_TERM);
    let response = session.send_order(order).await?;
    let cost_check = check_cost(&response);
    let purchase = response.result?;
    check_id(session, &purchase, &content)?;
    let term = check_term(session, &purchase, RENEWAL_TERM).await?;
    storage_nodes::confirm_purchase(session, &purchase).await?;
    // The forecast assumes the list price, so a cheaper renewal is harmless.
    if purchase.is_new && matches!(cost_check, Err(Stop::Failed(_))) {
        return cost_check;
    }
    Ok(format!("{term}, for {} FROST", cost_of(&purchase)))
}

pub(super) async fn batch(session: &mut Session) -> CaseResult {
    let tags = [("content-type", "image/png"), ("salt", "0")];
    let tags = Tags::from(tags.map(|(name, value)| (name.to_owned(), value.to_owned())));
    // Unsorted names, a file of several columns, and enough single bytes to fill half of the columns.
    let large = QuiltPart { identifier: "large".to_owned(), content: random_bytes(9_000), tags };
    let small = (1..session.encoding.columns() / 2).map(|number| QuiltPart {
        identifier: number.to_string(),
        content: random_bytes(1),
        tags: Tags::new(),
    });
    let files: Vec<_> = [large].into_iter().chain(small).collect();
    let patches = files.iter().cloned().map(|QuiltPart { identifier, content, tags }| NewPatch {
        identifier,
        tags,
        data: content,
    });
    let built = quilt::build(session.encoding, patches.collect())?;
    let content = Content::Quilt(files.clone(), built.blob.len() as u64);
    let purchase = session.buy(Order::new(content, SHORT_TERM)).await?;
    let id = check_id(session, &purchase, &built.blob)?;
    session.batch = Some(Batch { id, stored: purchase.stored, files, index: built.index });
    Ok(format!("stored quilt {id}"))
}

pub(super) async fn split(session: &mut Session) -> CaseResult {
    let content = random_bytes(session.target.part_size);
    let started = Instant::now();
    let purchase = session.buy(Order::new(Content::Blob(content.clone()), SHORT_TERM)).await?;
    let seconds = started.elapsed().as_secs();
    let id = check_id(session, &purchase, &content)?;
    let size = text::bytes(content.len() as u64);
    session.part = Some((id, content));
    Ok(format!("stored {size} in {seconds} s"))
}

/// Returns whether an error is about the token. Without any token, the publisher only names the missing header.
fn lacks_token(error: &PublisherError) -> bool {
    match error {
        PublisherError::BadRequest { message, .. } => message.contains("authorization"),
        error => matches!(error, PublisherError::Token { .. }),
    }
}

/// Checks the publisher's blob ID against ours, and returns it.
fn check_id(session: &Session, purchase: &Purchase, content: &Bytes) -> CaseResult<BlobId> {
    let expected = blob_id(session.encoding, std::slice::from_ref(content))?;
    let received = purchase.stored.blob_id();
    ensure(received == expected, || format!("blob ID {received}, but WCDN computes {expected}"))?;
    Ok(expected)
}

fn check_cost(response: &Response) -> CaseResult {
    let purchase = response.result.as_ref()?;
    let price = response.list_price.ok_or_else(|| Stop::needs("full-node.prices"))?;
    if response.is_retry && !purchase.is_new {
        return Err(Stop::Skipped("a failed attempt had already paid for the blob".to_owned()));
    }
    let cost = cost_of(purchase);
    let seen = format!("a cost of {cost} FROST, and the prices give {price}");
    ensure(tolerated(price).contains(&cost), || seen.clone())?;
    Ok(seen)
}

async fn check_term(session: &Session, purchase: &Purchase, epochs: u32) -> CaseResult {
    let end = end_epoch(purchase);
    let first = session.committee()?.epoch;
    // The epoch may have changed during the run.
    let last = session.read_committee().await.map_or(first, |committee| committee.epoch);
    let seen = format!("{epochs} epochs from epoch {first} end in epoch {end}");
    let start = end.checked_sub(epochs);
    ensure(start.is_some_and(|start| (first..=last).contains(&start)), || seen.clone())?;
    Ok(seen)
}

fn random_bytes(length: usize) -> Bytes {
    let mut bytes = vec![0; length];
    let seed: [u8; 32] = rand::random();
    blake3::Hasher::new_keyed(&seed).finalize_xof().fill(&mut bytes);
    bytes.into()
}
