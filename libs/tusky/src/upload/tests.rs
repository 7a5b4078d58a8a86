use std::{
    collections::VecDeque,
    sync::{Arc, Mutex},
};

use axum::{Router, body, extract::Request, response::Response};
use tokio::net::TcpListener;
use wcdn_walrus::{HttpClient, HttpOptions};

use super::*;
use crate::{Dialect, Endpoint, Key, Tusky};

const FILE: &str = r#"{"id":"f-1","vaultId":"v-1","name":"a.txt","size":10}"#;
const BEGUN: (u16, &str) =
    (201, "location: https://elsewhere.example/uploads/f-1?x=/\nset-cookie: LB=a; Path=/");

/// A Tusky that gives these answers, one after the other: a status, and lines of headers. What it was asked.
async fn with(
    answers: &[(u16, &'static str)],
    doing: impl AsyncFnOnce(Tusky),
) -> Vec<(Method, String, HeaderMap)> {
    let answers = Arc::new(Mutex::new(answers.iter().copied().collect::<VecDeque<_>>()));
    let heard = Arc::new(Mutex::new(Vec::new()));
    let (left, hearing) = (Arc::clone(&answers), Arc::clone(&heard));
    let router = Router::new().fallback(move |request: Request| {
        let (answers, heard) = (Arc::clone(&answers), Arc::clone(&hearing));
        async move {
            let (head, sent) = request.into_parts();
            body::to_bytes(sent, usize::MAX).await.unwrap();
            heard.lock().unwrap().push((head.method, head.uri.path().to_owned(), head.headers));
            let (status, lines) =
                answers.lock().unwrap().pop_front().expect("it is not asked more");
            let mut response = Response::builder().status(status);
            for (name, value) in lines.lines().filter_map(|line| line.split_once(": ")) {
                response = response.header(name, value);
            }
            let said = if status == 200 { FILE } else { "" };
            response.body(body::Body::from(said)).unwrap()
        }
    });
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let api: wcdn_walrus::BaseUrl =
        format!("http://{}", listener.local_addr().unwrap()).parse().unwrap();
    let key = Key::new("key").unwrap();
    let endpoint = Endpoint { cdn: api.clone(), api, dialect: Dialect::V1, key };
    let tusky = Tusky::new(HttpClient::new(HttpOptions::default()), endpoint);
    tokio::select! {
        _ = axum::serve(listener, router).into_future() => unreachable!("it serves on"),
        () = doing(tusky) => {}
    }
    assert!(left.lock().unwrap().is_empty(), "it is asked less");
    let heard = heard.lock().unwrap();
    heard.clone()
}

fn file(length: u64) -> NewFile {
    NewFile {
        vault: "v-1".parse().unwrap(),
        name: "a.txt".to_owned(),
        media_type: Some("text/plain".to_owned()),
        length,
    }
}

/// Sends what is to be sent next.
async fn push(upload: &mut Upload) -> Result<(), TuskyError> {
    let range = upload.next().unwrap();
    let (into, pieces) = StreamingBody::new(range.end - range.start);
    let bytes = vec![7; usize::try_from(range.end - range.start).unwrap()];
    let feeding = async move {
        // Who refuses takes nothing more.
        let _is_over = into.send(Ok(bytes.into())).await.is_err();
    };
    tokio::join!(upload.send(pieces), feeding).0
}

#[tokio::test]
async fn upload_continues_from_the_offset_that_tusky_reports() {
    let answers = [BEGUN, (204, "upload-offset: 4\nset-cookie: LB=b"), (204, "upload-offset: 10")];
    let heard = with(&answers, async |tusky| {
        let mut upload = tusky.start_upload(&file(10)).await.unwrap();
        assert_eq!((upload.id().as_str(), upload.next()), ("f-1", Some(0..10)));
        push(&mut upload).await.unwrap();
        assert_eq!(upload.next(), Some(4..10));
        push(&mut upload).await.unwrap();
        assert_eq!(upload.next(), None);
    })
    .await;
    let [(_, _, creation), (_, _, first), (method, path, second)] = &heard[..] else {
        panic!("{heard:?}");
    };
    assert_eq!(
        (creation["upload-length"].as_bytes(), &creation["api-key"]),
        (&b"10"[..], &first["api-key"])
    );
    let metadata = "vaultId di0x,parentId di0x,filename YS50eHQ=,filetype dGV4dC9wbGFpbg==";
    assert_eq!(creation["upload-metadata"], metadata);
    assert_eq!((method, path.as_str()), (&Method::PATCH, "/uploads/f-1"));
    assert_eq!(first["cookie"], "LB=a; tusky.upload.session.id=f-1");
    assert_eq!(second["cookie"], "LB=b; tusky.upload.session.id=f-1");
    assert_eq!(second["upload-offset"], "4");
}

#[tokio::test]
async fn conflict_or_server_error_resumes_after_querying_the_offset() {
    for status in [409, 423, 500, 503] {
        let answers = [BEGUN, (status, ""), (200, "upload-offset: 3"), (204, "upload-offset: 10")];
        with(&answers, async |tusky| {
            let mut upload = tusky.start_upload(&file(10)).await.unwrap();
            push(&mut upload).await.unwrap();
            assert_eq!(upload.next(), Some(3..10), "{status}");
            push(&mut upload).await.unwrap();
            assert_eq!(upload.next(), None, "{status}");
        })
        .await;
    }
}

#[tokio::test]
async fn an_upload_that_is_lost_says_so() {
    // The upload twice, and then the file that it may have become.
    let answers = [BEGUN, (404, ""), (404, ""), (404, "")];
    with(&answers, async |tusky| {
        let mut upload = tusky.start_upload(&file(10)).await.unwrap();
        let lost = push(&mut upload).await;
        assert!(matches!(lost, Err(TuskyError::SessionLost)), "{lost:?}");
    })
    .await;
}

#[tokio::test]
async fn a_file_whose_last_answer_was_lost_is_not_sent_again() {
    let answers = [BEGUN, (502, ""), (410, ""), (200, "")];
    with(&answers, async |tusky| {
        let mut upload = tusky.start_upload(&file(10)).await.unwrap();
        push(&mut upload).await.unwrap();
        assert_eq!(upload.next(), None);
    })
    .await;
}

#[tokio::test]
async fn error_that_needs_an_operator_fails_the_upload_immediately() {
    for status in [401, 402, 403, 413] {
        with(&[BEGUN, (status, "")], async |tusky| {
            let mut upload = tusky.start_upload(&file(10)).await.unwrap();
            let refused = push(&mut upload).await.unwrap_err();
            assert!(!refused.may_succeed_later(), "{status}: {refused:?}");
        })
        .await;
    }
}

#[tokio::test]
async fn sizes_that_tusky_does_not_take_are_not_sent() {
    with(&[], async |tusky| {
        assert!(matches!(tusky.start_upload(&file(0)).await, Err(TuskyError::Empty)));
        let large = tusky.start_upload(&file(MAX_FILE + 1)).await;
        assert!(matches!(large, Err(TuskyError::TooLarge)));
    })
    .await;
}
