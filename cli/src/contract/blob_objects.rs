//! Cases for the Sui objects of purchased blobs, which following a wallet relies on.

use wcdn_walrus::{
    ObjectId, Stored,
    sites::{BlobObject, HistoryPosition},
};

use super::{
    outcome::{CaseResult, Stop, ensure, until},
    session::Session,
};

/// Maximum number of pages of an address's transactions that are searched.
const MAX_PAGES: usize = 20;

pub(super) async fn list(session: &Session) -> CaseResult {
    let package = walrus_package(session).await?;
    let owner = session.target.wallets.first().unwrap_or(&session.target.staking_object);
    session.sui.owned_blobs(&package, owner, None).await?;
    Ok("ListOwnedObjects responds".to_owned())
}

pub(super) async fn sender(session: &Session) -> CaseResult {
    let object = read_object(session, &session.upload()?.purchase.stored).await?;
    let digests = [object.last_transaction];
    until(session.read_deadline(), async || {
        let senders = session.sui.senders(&digests).await?.value;
        ensure(senders != [None], || "the object's last transaction was not found".to_owned())?;
        Ok("the object's last transaction has a sender".to_owned())
    })
    .await
}

pub(super) async fn changes(session: &Session) -> CaseResult {
    let object = read_object(session, &session.upload()?.purchase.stored).await?;
    let reason = "no address owns the blob's object; the publisher may share its objects";
    let owner = object.owner.ok_or_else(|| Stop::Skipped(reason.to_owned()))?;
    let package = walrus_package(session).await?;
    until(session.read_deadline(), async || {
        let mut position = HistoryPosition { checkpoint: session.first_checkpoint, cursor: None };
        for _ in 0..MAX_PAGES {
            let page = session.sui.blob_changes(&package, &owner, position).await?.value;
            let reason = "ListTransactions is not offered, or its history is pruned";
            let page = page.ok_or_else(|| Stop::Failed(reason.to_owned()))?;
            if page.objects.contains(&object.id) {
                return Ok("ListTransactions shows the new object".to_owned());
            }
            position = page.next;
            if position.cursor.is_none() {
                break;
            }
        }
        Err(Stop::Failed("the owner's transactions do not include the new object".to_owned()))
    })
    .await
}

pub(super) async fn attributes(session: &Session) -> CaseResult {
    let batch = session.batch.as_ref().ok_or_else(|| Stop::needs("publisher.batch"))?;
    let ids = [read_object(session, &batch.stored).await?.id];
    let attributes = session.sui.blob_attributes(&ids).await?.value.pop().unwrap_or_default();
    let kind = attributes.get("_walrusBlobType");
    ensure(kind.is_some_and(|kind| kind == "quilt"), || "no attribute marks the quilt".to_owned())?;
    Ok("an attribute marks the quilt".to_owned())
}

async fn walrus_package(session: &Session) -> CaseResult<ObjectId> {
    let package = session.sui.object_package(&session.target.staking_object).await?.value;
    package.ok_or_else(|| Stop::Failed("no type for the staking object".to_owned()))
}

/// Reads the object of a purchase, and checks that it names the blob.
async fn read_object(session: &Session, stored: &Stored) -> CaseResult<BlobObject> {
    let Stored::NewlyCreated { blob, object, .. } = stored else {
        return Err(Stop::Skipped("a retry does not report the blob's object".to_owned()));
    };
    let ids: [ObjectId; 1] = [object.parse()?];
    let package = walrus_package(session).await?;
    let found = session.sui.blob_objects(&package, &ids).await?.value.pop().flatten();
    let reason = "the blob's object is not on the chain; the publisher may burn its objects";
    let found = found.ok_or_else(|| Stop::Skipped(reason.to_owned()))?;
    ensure(found.blob.id == *blob, || format!("blob ID {} instead of {blob}", found.blob.id))?;
    Ok(found)
}
