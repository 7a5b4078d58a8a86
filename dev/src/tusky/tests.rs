use std::time::Duration;

use tokio::time::{Instant, sleep};
use wcdn_tusky::{NewFile, RemoteFile, RemoteId, Status, Tusky, TuskyError, Upload};
use wcdn_walrus::{Aggregator, HttpClient, HttpOptions, StreamingBody};

use super::*;
use crate::{standin::Standin, walrus};

/// How long a test waits for what takes a second.
const DEADLINE: Duration = Duration::from_secs(60);

struct Both {
    http: HttpClient,
    walrus: Standin,
    tuskys: TuskySimulators,
}

async fn both() -> Both {
    let (topology, end) = (Topology::for_tests(), CancellationToken::new());
    let walrus = walrus::start(&topology, [127, 0, 0, 1].into(), end.clone()).await.unwrap();
    let tuskys = TuskySimulators::start(&topology, &walrus.publisher_url, end).await.unwrap();
    Both { http: HttpClient::new(HttpOptions::default()), walrus, tuskys }
}

impl Both {
    fn clients(&self) -> [Tusky; 2] {
        [&self.tuskys.v1, &self.tuskys.v2].map(|it| Tusky::new(self.http.clone(), it.clone()))
    }

    /// What Walrus has under the id that Tusky told.
    async fn read(&self, file: &RemoteFile) -> Vec<u8> {
        let url = self.walrus.aggregator_urls[0].clone();
        let aggregator = Aggregator::new(self.http.clone(), url);
        let mut blob = match file.content_id().unwrap() {
            wcdn_proto::ContentId::Blob(id) => aggregator.blob(&id).await.unwrap(),
            wcdn_proto::ContentId::Patch(id) => aggregator.file(&id).await.unwrap(),
        };
        let mut bytes = Vec::new();
        while let Some(piece) = blob.chunk().await.unwrap() {
            bytes.extend_from_slice(&piece);
        }
        bytes
    }

    fn misbehave(&self, change: impl FnOnce(&mut faults::Faults)) {
        change(&mut self.tuskys.v1_account.faults.lock());
    }
}

fn new_file(vault: &RemoteId, length: usize) -> NewFile {
    NewFile {
        vault: vault.clone(),
        name: "film.ts".to_owned(),
        media_type: Some("video/mp2t".to_owned()),
        length: length as u64,
    }
}

/// Sends one chunk.
async fn push(upload: &mut Upload, bytes: &[u8]) -> Result<(), TuskyError> {
    let range = upload.next().unwrap();
    let (start, end) = (usize::try_from(range.start).unwrap(), usize::try_from(range.end).unwrap());
    let (into, pieces) = StreamingBody::new(range.end - range.start);
    let piece = bytes[start..end].to_vec().into();
    let feeding = async move {
        // Who refuses takes nothing more.
        let _is_over = into.send(Ok(piece)).await.is_err();
    };
    tokio::join!(upload.send(pieces), feeding).0
}

async fn sent(tusky: &Tusky, vault: &RemoteId, bytes: &[u8]) -> RemoteId {
    let mut upload = tusky.start_upload(&new_file(vault, bytes.len())).await.unwrap();
    while upload.next().is_some() {
        push(&mut upload, bytes).await.unwrap();
    }
    upload.id().clone()
}

async fn eventually(tusky: &Tusky, id: &RemoteId, status: Status) -> RemoteFile {
    let end = Instant::now() + DEADLINE;
    loop {
        let file = tusky.file(id).await.unwrap();
        if file.status == status {
            return file;
        }
        assert!(Instant::now() < end, "not {status:?} in time: {file:?}");
        sleep(Duration::from_millis(20)).await;
    }
}

#[tokio::test]
async fn file_is_readable_immediately_and_stored_on_walrus_later() {
    let both = both().await;
    // One that shares a blob, and one of two chunks that has its own.
    for (tusky, last) in both.clients().iter().zip([Status::Certified, Status::Stored]) {
        let vault = tusky.create_vault("films").await.unwrap();
        assert!(!vault.is_encrypted);
        for length in [1_000, 6_000_000] {
            let bytes = vec![7; length];
            let id = sent(tusky, &vault.id, &bytes).await;
            let mut content = tusky.content(&id).await.unwrap();
            let mut there = Vec::new();
            while let Some(piece) = content.chunk().await.unwrap() {
                there.extend_from_slice(&piece);
            }
            assert!(there == bytes, "{length}");
            let file = eventually(tusky, &id, last).await;
            assert_eq!((file.size, file.name.as_str()), (length as u64, "film.ts"));
            assert_eq!(file.patch.is_some(), length == 1_000);
            assert!(both.read(&file).await == bytes, "{length}");
        }
        assert_eq!(tusky.files(&vault.id, None).await.unwrap().items.len(), 2);
    }
}

#[tokio::test]
async fn an_account_is_read_page_by_page() {
    let both = both().await;
    both.tuskys.seed(1_200).await.unwrap();
    let [tusky, _] = both.clients();
    let vaults = tusky.vaults(None).await.unwrap();
    assert_eq!((vaults.items.len(), vaults.next), (2, None));
    let mut count = 0;
    for vault in vaults.items {
        assert_eq!(tusky.folders(&vault.id, None).await.unwrap().items.len(), 2);
        let mut page = tusky.files(&vault.id, None).await.unwrap();
        loop {
            count += page.items.len();
            assert!(page.items.iter().all(|file| file.content_id().is_some()));
            let Some(next) = page.next else { break };
            page = tusky.files(&vault.id, Some(&next)).await.unwrap();
        }
    }
    assert_eq!(count, 1_200);
}

#[tokio::test]
async fn a_lost_session_begins_anew() {
    let both = both().await;
    let [tusky, _] = both.clients();
    let vault = tusky.create_vault("films").await.unwrap();
    let bytes = vec![7; 6_000_000];
    let mut upload = tusky.start_upload(&new_file(&vault.id, bytes.len())).await.unwrap();
    push(&mut upload, &bytes).await.unwrap();
    let resumed = tusky.resume(upload.id().clone(), bytes.len() as u64).await.unwrap();
    let rest = Some(5_000_000..6_000_000);
    assert_eq!((upload.next(), resumed.next()), (rest.clone(), rest));
    both.tuskys.v1_account.uploads.lock().clear();
    let lost = push(&mut upload, &bytes).await;
    assert!(matches!(lost, Err(TuskyError::SessionLost)), "{lost:?}");
    sent(&tusky, &vault.id, &bytes).await;
}

#[tokio::test]
async fn faults_simulate_a_full_account_an_outage_and_an_uncertified_file() {
    let both = both().await;
    let [tusky, _] = both.clients();
    let vault = tusky.create_vault("films").await.unwrap();
    both.misbehave(|faults| faults.full = true);
    let refused = tusky.start_upload(&new_file(&vault.id, 5)).await;
    assert!(matches!(refused, Err(TuskyError::Quota { .. })), "{refused:?}");
    both.misbehave(|faults| *faults = faults::Faults { uncertified: true, ..Default::default() });
    let id = sent(&tusky, &vault.id, b"12345").await;
    let file = eventually(&tusky, &id, Status::Encoded).await;
    assert!(file.blob.is_some() && file.content_id().is_none(), "{file:?}");
    both.misbehave(|faults| faults.refuse = true);
    assert!(tusky.file(&id).await.unwrap_err().outage().is_some());
}
