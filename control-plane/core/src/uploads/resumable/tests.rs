use bytes::Bytes;
use futures_util::stream;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use wcdn_config::Uploads;
use wcdn_crypto::content::KeyTransport;
use wcdn_store::Store;
use wcdn_walrus::Encoding;

use super::*;
use crate::{
    lifecycle::Lifecycle,
    master_key::MasterKey,
    testing::{Backend, TestStore, on_both},
    uploads::{ContentHasher, UploadPipelineDeps},
};

on_both!(
    a_retry_waits_for_the_request_that_finishes_the_upload,
    upload_restarts_from_zero_if_its_spooled_bytes_are_lost,
    incremental_hash_is_discarded_when_bytes_are_replaced
);

async fn intake(on: Backend) -> (TestStore, UploadPipeline) {
    let (fresh, store) = on.store().await;
    let spool = Spool::open(&Uploads::default(), &fresh.location, &store).await.unwrap();
    (fresh, intake_of(store, spool))
}

fn intake_of(store: Store, spool: Spool) -> UploadPipeline {
    let config = Uploads::default();
    let lifecycle = Lifecycle::new(CancellationToken::new());
    let parts = UploadPipelineDeps {
        store,
        spool,
        lifecycle,
        hasher: ContentHasher::new(Encoding::PUBLIC, &config),
        stall_timeout: Duration::from_secs(20),
        on_ingested: Box::new(|| {}),
        max_batched_bytes: 16 << 20,
        names: Default::default(),
        master_key: MasterKey::new(Vec::new(), KeyTransport::new([&[0; 32]])),
    };
    UploadPipeline::new(&config, parts)
}

async fn begin(intake: &UploadPipeline, length: u64) -> UploadWriter {
    let new = NewUpload {
        id: "one".to_owned(),
        key: "k1".to_owned(),
        owner: String::new(),
        head: admin::UploadHead::default(),
        metadata: String::new(),
        length: Some(length),
        kind: UploadConcatRole::Whole,
        max_file: 0,
        is_sealed: false,
    };
    intake.create_resumable(new).await.unwrap().unwrap()
}

async fn send(writing: &mut UploadWriter, at: u64, text: &'static str) -> Result<(), Refusal> {
    let bytes = pin!(stream::iter([Ok::<_, Refusal>(Bytes::from_static(text.as_bytes()))]));
    writing.receive_part(PartParams { offset: at, ..PartParams::default() }, bytes).await
}

async fn upload_restarts_from_zero_if_its_spooled_bytes_are_lost(on: Backend) {
    let (_fresh, intake) = intake(on).await;
    let mut writing = begin(&intake, 10).await;
    send(&mut writing, 0, "some ").await.unwrap();
    let upload = writing.release().await.unwrap();
    let mut writing = intake.resume_upload("one", 0).await.unwrap();
    assert_eq!(writing.upload_state().received, 5);
    writing.release().await.unwrap();
    intake.remove_spooled(&upload.spool).await;
    writing = intake.resume_upload("one", 0).await.unwrap();
    let refused = send(&mut writing, 5, "words").await;
    assert!(matches!(refused, Err(Refusal::UploadOffset { offset: 0 })), "{refused:?}");
    send(&mut writing, 0, "some words").await.unwrap();
    assert!(writing.is_complete());
    assert_eq!(
        intake.spool().read(&writing.upload_state().spool, 0, 1 << 20).await.unwrap(),
        "some words"
    );
}

async fn a_retry_waits_for_the_request_that_finishes_the_upload(on: Backend) {
    let (_fresh, intake) = intake(on).await;
    let mut first = begin(&intake, 5).await;
    send(&mut first, 0, "words").await.unwrap();
    first.save_progress(true).await.unwrap();
    let mut retry = Box::pin(intake.resume_upload("one", 0));
    assert!(timeout(Duration::from_millis(200), &mut retry).await.is_err());
    let (released, retry) = tokio::join!(Box::pin(first.release()), retry);
    released.unwrap();
    assert!(retry.unwrap().is_complete());
}

/// What becomes of the second of three parts of an upload.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Second {
    Taken,
    /// Other bytes come first, with a checksum that is not theirs.
    Refused,
    /// Other bytes come first, whose request ends before they are noted.
    Unnoted,
    /// Another control plane takes it.
    Elsewhere,
}

async fn incremental_hash_is_discarded_when_bytes_are_replaced(on: Backend) {
    const PART: u64 = 3 << 20;
    let (_fresh, here) = intake(on).await;
    let there = intake_of(here.0.store.clone(), here.0.spool.clone());
    let part = |byte| Bytes::from(vec![byte; usize::try_from(PART).unwrap()]);
    let bring = async |writing: &mut UploadWriter, byte, checksum| {
        let (at, bytes) = (writing.upload.received, pin!(stream::iter([Ok(part(byte))])));
        writing
            .receive_part(PartParams { offset: at, checksum, ..PartParams::default() }, bytes)
            .await
    };
    let parts = [1, 2, 3].map(part);
    let id = wcdn_walrus::blob_id(Encoding::PUBLIC, &parts).unwrap();
    let digest = *blake3::hash(&parts.concat()).as_bytes();
    for second in [Second::Taken, Second::Refused, Second::Unnoted, Second::Elsewhere] {
        let mut writing = begin(&here, 3 * PART).await;
        bring(&mut writing, 1, None).await.unwrap();
        writing.release().await.unwrap();
        writing = if second == Second::Elsewhere { &there } else { &here }
            .resume_upload("one", 0)
            .await
            .unwrap();
        if second == Second::Refused {
            let refused = bring(&mut writing, 9, Checksum::new("sha1", vec![0; 20])).await;
            assert!(matches!(refused, Err(Refusal::ChecksumDiffers)), "{refused:?}");
        }
        if second == Second::Unnoted {
            bring(&mut writing, 9, None).await.unwrap();
            // As where the disk fails before they are synced.
            writing.upload.received = PART;
            writing.release().await.unwrap();
            writing = here.resume_upload("one", 0).await.unwrap();
        }
        bring(&mut writing, 2, None).await.unwrap();
        writing.release().await.unwrap();
        writing = here.resume_upload("one", 0).await.unwrap();
        bring(&mut writing, 3, None).await.unwrap();
        let following = writing.early_hashing.take();
        assert_eq!(following.is_some(), second == Second::Taken, "{second:?}");
        let (identifier, spool) = (&here.0.hasher, &here.0.spool);
        let found = identifier
            .resume_hashing(spool, &writing.upload.spool, 3 * PART, following)
            .await
            .unwrap();
        assert_eq!((found.id, found.digest), (id, digest), "{second:?}");
        writing.release().await.unwrap();
        here.delete_upload("one").await.unwrap();
    }
}

#[tokio::test]
async fn lease_renewal_does_not_deadlock_with_a_write_transaction() {
    let (_fresh, intake) = intake(Backend::Sqlite).await;
    let writing = begin(&intake, 10).await;
    let work = async {
        // SQLite has one connection that writes.
        let tx = intake.0.store.write().await.unwrap();
        sleep(LEASE_RENEW_INTERVAL + LEASE_RENEW_INTERVAL / 4).await;
        tx.commit().await.unwrap();
    };
    timeout(2 * LEASE_RENEW_INTERVAL, writing.with_lease(work))
        .await
        .expect("it does not wait for the turn");
}
