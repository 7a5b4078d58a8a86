//! Files that programs send, at once or under a token.

use std::path::PathBuf;

use bytes::Bytes;
use futures_util::future::join_all;
use tokio_stream::iter;
use tonic::{Code, Status};
use wcdn_proto::pb::admin::v1::{
    CreateVaultRequest, File, GetUploadRequest, GetUploadResponse, UpdateFileRequest,
    UploadFileRequest, UploadHead, VaultAccess, VersionState,
    file_service_client::FileServiceClient, upload_file_request::Part,
    vault_service_client::VaultServiceClient,
};
use wcdn_walrus::blob_id;

use crate::{
    replicas::{server, two},
    stage::{Stage, reason},
};

async fn with_vault() -> Stage {
    let stage = Stage::begin().await;
    make_vault(&stage).await;
    stage
}

async fn make_vault(stage: &Stage) {
    let request = CreateVaultRequest {
        name: "a".to_owned(),
        access: VaultAccess::Public.into(),
        no_batch: true,
        ..CreateVaultRequest::default()
    };
    VaultServiceClient::new(stage.channel()).create_vault(stage.keyed(request)).await.unwrap();
}

fn head(size: usize, token: &str, offset: usize) -> UploadHead {
    UploadHead {
        vault: "a".to_owned(),
        name: "a.bin".to_owned(),
        size: Some(size as u64),
        token: token.to_owned(),
        offset: offset as u64,
        ..UploadHead::default()
    }
}

async fn send(stage: &Stage, head: UploadHead, bytes: &[u8]) -> Result<File, Status> {
    let part = |part| UploadFileRequest { part: Some(part) };
    let pieces =
        bytes.chunks(100_000).map(|piece| part(Part::Bytes(Bytes::copy_from_slice(piece))));
    let messages: Vec<_> = std::iter::once(part(Part::Head(head))).chain(pieces).collect();
    let request = stage.keyed(iter(messages));
    let answer = FileServiceClient::new(stage.channel()).upload_file(request).await?;
    Ok(answer.into_inner().file.unwrap())
}

async fn how_far(stage: &Stage, token: &str) -> Result<GetUploadResponse, Status> {
    let request = stage.keyed(GetUploadRequest { token: token.to_owned() });
    Ok(FileServiceClient::new(stage.channel()).get_upload(request).await?.into_inner())
}

fn id(bytes: &[u8]) -> String {
    blob_id(crate::stage::encoding(), &[Bytes::copy_from_slice(bytes)]).unwrap().to_string()
}

#[tokio::test]
async fn upload_returns_the_final_content_id() {
    let stage = with_vault().await;
    let bytes = vec![7; 300_000];
    let file = send(&stage, head(bytes.len(), "", 0), &bytes).await.unwrap();
    let current = file.current.unwrap();
    assert_eq!((current.content_id, current.size), (id(&bytes), 300_000));
    assert_eq!((file.vault.as_str(), file.name.as_str()), ("a", "a.bin"));
}

#[tokio::test]
async fn upload_that_differs_from_its_declaration_is_rejected() {
    let stage = with_vault().await;
    let short = send(&stage, head(9, "", 0), b"short").await.unwrap_err();
    assert_eq!((short.code(), reason(&short)), (Code::InvalidArgument, "UPLOAD_BROKEN".into()));
    let none = UploadHead { vault: "none".to_owned(), ..head(1, "", 0) };
    assert_eq!(reason(&send(&stage, none, b"a").await.unwrap_err()), "VAULT_UNKNOWN");
    let dots = UploadHead { name: "../a".to_owned(), ..head(1, "", 0) };
    assert_eq!(reason(&send(&stage, dots, b"a").await.unwrap_err()), "INVALID_REQUEST");
    let nothing = stage.keyed(iter(Vec::<UploadFileRequest>::new()));
    let refused = FileServiceClient::new(stage.channel()).upload_file(nothing).await.unwrap_err();
    assert_eq!(reason(&refused), "INVALID_REQUEST");
}

#[tokio::test]
async fn upload_exceeding_vault_capacity_is_rejected_before_transfer() {
    let stage = Stage::begin().await;
    let request = CreateVaultRequest {
        name: "a".to_owned(),
        max_bytes: 1_000,
        ..CreateVaultRequest::default()
    };
    VaultServiceClient::new(stage.channel()).create_vault(stage.keyed(request)).await.unwrap();
    for token in ["", "t"] {
        let refused = send(&stage, head(1_001, token, 0), b"").await.unwrap_err();
        assert_eq!(reason(&refused), "VAULT_FULL", "{token:?}");
    }
    send(&stage, head(1_000, "t", 0), &[7; 1_000]).await.unwrap();
}

#[tokio::test]
async fn interrupted_upload_resumes_on_another_control_plane() {
    let server = server().await;
    let (first, second) = two(&server.url("postgres")).await;
    make_vault(&first).await;
    let bytes: Vec<u8> = (0..=250).cycle().take(700_000).collect();
    assert_eq!(reason(&how_far(&second, "t").await.unwrap_err()), "UPLOAD_UNKNOWN");
    let broken = send(&first, head(700_000, "t", 0), &bytes[..400_001]).await.unwrap_err();
    assert_eq!(reason(&broken), "UPLOAD_BROKEN");
    let known = how_far(&second, "t").await.unwrap();
    assert_eq!((known.received, known.file), (400_001, None));
    let wrong = send(&second, head(700_000, "t", 5), &bytes[5..]).await.unwrap_err();
    assert_eq!((wrong.code(), reason(&wrong)), (Code::Aborted, "UPLOAD_OFFSET".into()));
    let file = send(&second, head(700_000, "t", 400_001), &bytes[400_001..]).await.unwrap();
    assert_eq!(file.current.as_ref().unwrap().content_id, id(&bytes));
    // Whoever did not hear that asks again, here or there.
    assert_eq!(how_far(&first, "t").await.unwrap().file.unwrap().id, file.id);
    let again = send(&first, head(700_000, "t", 0), &bytes).await.unwrap();
    assert_eq!(again.current.unwrap().number, 1);
    // It is what the file is no longer: then the same is to be sent again.
    send(&first, head(3, "other", 0), b"new").await.unwrap();
    assert_eq!(reason(&how_far(&second, "t").await.unwrap_err()), "UPLOAD_UNKNOWN");
    let back = send(&second, head(700_000, "t", 0), &bytes).await.unwrap();
    assert_eq!(back.current.unwrap().number, 3);
}

#[tokio::test]
async fn upload_resumes_after_a_restart() {
    let stage = with_vault().await;
    let bytes = b"from before, and from after";
    assert!(send(&stage, head(bytes.len(), "t", 0), &bytes[..12]).await.is_err());
    let stage = stage.restart(|_| {}).await;
    let at = usize::try_from(how_far(&stage, "t").await.unwrap().received).unwrap();
    assert_eq!(at, 12);
    let file = send(&stage, head(bytes.len(), "t", at), &bytes[at..]).await.unwrap();
    assert_eq!(file.current.unwrap().content_id, id(bytes));
}

#[tokio::test]
async fn ten_concurrent_uploads_of_one_name_each_get_their_own_result() {
    let stage = with_vault().await;
    let contents: Vec<Vec<u8>> = (0..10).map(|n| vec![n; 1_000]).collect();
    let sending = contents.iter().enumerate().map(|(n, bytes)| {
        let head = head(bytes.len(), &format!("t{n}"), 0);
        send(&stage, head, bytes)
    });
    let mut numbers = Vec::new();
    for (file, bytes) in join_all(sending).await.into_iter().zip(&contents) {
        let current = file.unwrap().current.unwrap();
        assert_eq!(current.content_id, id(bytes));
        numbers.push(current.number);
    }
    numbers.sort_unstable();
    assert_eq!(numbers, (1..=10).collect::<Vec<_>>());
}

#[tokio::test]
async fn lost_or_remote_upload_data_is_sent_again() {
    let stage = with_vault().await;
    let bytes = [7; 5_000];
    let file = send(&stage, head(bytes.len(), "t", 0), &bytes).await.unwrap();
    assert!(how_far(&stage, "t").await.unwrap().file.is_some());
    // The store is brought back without what lay beside it.
    let without = |store: &PathBuf| {
        let mut spool = store.clone().into_os_string();
        spool.push(".spool");
        std::fs::remove_dir_all(spool).unwrap();
    };
    let stage = stage.restart(without).await;
    assert_eq!(reason(&how_far(&stage, "t").await.unwrap_err()), "UPLOAD_UNKNOWN");
    let again = send(&stage, head(bytes.len(), "t", 0), &bytes).await.unwrap();
    assert_eq!((&again.id, again.current.unwrap().state()), (&file.id, VersionState::Received));
    assert!(how_far(&stage, "t").await.unwrap().file.is_some());
    let renaming = UpdateFileRequest {
        file: file.id,
        name: Some("b.bin".to_owned()),
        ..UpdateFileRequest::default()
    };
    let mut files = FileServiceClient::new(stage.channel());
    files.update_file(stage.keyed(renaming)).await.unwrap();
    assert_eq!(reason(&how_far(&stage, "t").await.unwrap_err()), "UPLOAD_UNKNOWN");
}
