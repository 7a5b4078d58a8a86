use std::{convert::Infallible, sync::Arc};

use http::{HeaderValue, Request, Response, header::CONNECTION};
use http_body_util::{BodyExt, Empty};
use hyper::{body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use proptest::{prelude::*, sample::Index};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

use super::{heads::KEPT, *};

/// Where a stream is refused that comes in pieces cut there.
fn refused(stream: &[u8], cuts: &[Index]) -> Option<usize> {
    let mut heads = Heads::default();
    let mut cuts: Vec<usize> = cuts.iter().map(|cut| cut.index(stream.len() + 1)).collect();
    cuts.push(stream.len());
    cuts.sort_unstable();
    let mut from = 0;
    for to in cuts {
        if let Err(at) = heads.pass(&stream[from..to]) {
            return Some(from + at);
        }
        from = to;
    }
    None
}

fn whole(stream: &[u8]) -> Option<usize> {
    refused(stream, &[])
}

/// Pieces of requests, and of what is none.
fn piece() -> impl Strategy<Value = Vec<u8>> {
    let known = [
        "GET / HTTP/1.1\r\nhost: x\r\n",
        "POST /p HTTP/1.1\r\n",
        "GET / HTTP/1.0\r\n",
        "GET / HTTP/1.1\n",
        "CONNECT x:1 HTTP/1.1\r\n",
        "PRI * HTTP/1.1\r\n",
        "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
        "Content-Length: 5\r\n",
        "content-length:  \t10 \r\n",
        "content-length: +5\r\n",
        "content-length: 0\r\n",
        "Transfer-Encoding: chunked\r\n",
        "transfer-encoding: identity\r\n",
        "upgrade: h2c\r\nconnection: upgrade\r\n",
        "connection: close\r\n",
        "expect: 100-continue\r\n",
        "cookie: 0123456789012345678901234567890123456789012345678901234567890123456789\r\n",
        "a: b\n",
        " c\r\n",
        "\r\n",
        "\r\n\r\n",
        "\n",
        "\r",
        "\0",
        "hello",
        "0\r\n\r\n",
        "5\r\nhello\r\n0\r\n\r\n",
    ];
    let known = prop::sample::select(known.map(|text| text.as_bytes().to_vec()).to_vec());
    prop_oneof![9 => known, 1 => prop::collection::vec(any::<u8>(), 0..20)]
}

fn stream() -> impl Strategy<Value = Vec<u8>> {
    prop::collection::vec(piece(), 0..16).prop_map(|pieces| pieces.concat())
}

/// A request in order, and how long its head is.
fn request() -> impl Strategy<Value = (Vec<u8>, usize)> {
    let field = "[a-zA-Z-]{1,20}: ?[ -~\\t]{0,90}".prop_filter(
        "it says nothing of what follows",
        |field| {
            let field = field.to_ascii_lowercase();
            let telling = ["content-length:", "transfer-encoding:", "upgrade:"];
            !telling.iter().any(|name| field.starts_with(name))
        },
    );
    let fields = prop::collection::vec(field, 0..6);
    let body = prop::option::of(prop::collection::vec(any::<u8>(), 0..50));
    (0..3usize, fields, body).prop_map(|(before, fields, body)| {
        let mut head = "\r\n".repeat(before) + "GET / HTTP/1.1\r\n";
        fields.iter().for_each(|field| head.extend([field.as_str(), "\r\n"]));
        head.extend(body.as_ref().map(|body| format!("Content-Length: {}\r\n", body.len())));
        head.push_str("\r\n");
        let length = head.len();
        ([head.into_bytes(), body.unwrap_or_default()].concat(), length)
    })
}

/// What the library makes of a stream.
#[derive(Debug, PartialEq, Eq)]
struct Served {
    /// Targets and bodies of requests.
    asked: Vec<(String, Vec<u8>)>,
    /// Of the answers.
    statuses: Vec<String>,
}

/// Serves a stream, and ends where it must: see [`leads_beyond`].
async fn served(stream: &[u8], guard: impl FnOnce(DuplexStream) -> Guarded) -> Served {
    let (mut client, server) = duplex(1 << 16);
    let asked = Arc::new(Mutex::new(Vec::new()));
    let noted = Arc::clone(&asked);
    let service = service_fn(move |request: Request<Incoming>| {
        let noted = Arc::clone(&noted);
        async move {
            let (head, body) = request.into_parts();
            let mut response = Response::new(Empty::<&[u8]>::new());
            if leads_beyond(head.version, &head.headers) {
                response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
            }
            if let Ok(body) = body.collect().await {
                noted.lock().push((head.uri.to_string(), body.to_bytes().to_vec()));
            }
            Ok::<_, Infallible>(response)
        }
    });
    let serving = async {
        let builder = http1::Builder::new();
        let _broken_off = match guard(server) {
            Guarded::Yes(io) => builder.serve_connection(TokioIo::new(io), service).await.is_err(),
            Guarded::No(io) => builder.serve_connection(TokioIo::new(io), service).await.is_err(),
        };
    };
    let mut said = Vec::new();
    let asking = async {
        let _hung_up = client.write_all(stream).await.is_err();
        let _hung_up = client.shutdown().await.is_err();
        client.read_to_end(&mut said).await.unwrap();
    };
    tokio::join!(serving, asking);
    let said = String::from_utf8(said).unwrap();
    let statuses = said.split("HTTP/1.").skip(1).filter_map(|answer| answer.get(2..5));
    let statuses = statuses.filter(|status| *status != "100").map(str::to_owned).collect();
    let asked = std::mem::take(&mut *asked.lock());
    Served { asked, statuses }
}

/// A connection that is looked at, or one that is not.
enum Guarded {
    Yes(LineEnds<DuplexStream>),
    No(DuplexStream),
}

proptest! {
    #[test]
    fn result_is_independent_of_chunk_boundaries(
        stream in stream(),
        cuts in prop::collection::vec(any::<Index>(), 0..12),
    ) {
        let expected = refused(&stream, &[]);
        prop_assert_eq!(refused(&stream, &cuts), expected);
        let each: Vec<Index> = cuts.iter().copied().cycle().take(500).collect();
        prop_assert_eq!(refused(&stream, &each), expected);
    }

    #[test]
    fn valid_requests_pass_and_a_bare_line_feed_is_rejected(
        requests in prop::collection::vec(request(), 1..5),
        cuts in prop::collection::vec(any::<Index>(), 0..12),
        broken in any::<Index>(),
        line in any::<Index>(),
    ) {
        let stream: Vec<u8> = requests.iter().flat_map(|(bytes, _)| bytes.clone()).collect();
        prop_assert_eq!(refused(&stream, &cuts), None);
        let broken = broken.index(requests.len());
        let before: usize = requests[..broken].iter().map(|(bytes, _)| bytes.len()).sum();
        let head = &stream[before..before + requests[broken].1];
        let ends: Vec<usize> =
            head.windows(2).enumerate().filter(|(_, end)| end == b"\r\n").map(|(at, _)| at).collect();
        let at = before + ends[line.index(ends.len())];
        let mut stream = stream;
        stream.remove(at);
        prop_assert_eq!(refused(&stream, &cuts), Some(at));
    }

    #[test]
    fn http_library_sees_the_same_requests_up_to_the_rejection(stream in stream()) {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let alone = |stream: &[u8]| runtime.block_on(served(stream, Guarded::No));
        let with = |io| Guarded::Yes(LineEnds::new(io));
        let guarded = runtime.block_on(served(&stream, with));
        let all = alone(&stream);
        let Some(at) = refused(&stream, &[]) else {
            prop_assert_eq!(guarded, all);
            return Ok(());
        };
        prop_assert!(all.asked.starts_with(&guarded.asked), "{:?} {:?}", all, guarded);
        prop_assert_eq!(&guarded, &alone(&[&stream[..at], REFUSAL].concat()));
        // Or a request before that said that it was the last.
        let is_refused = guarded.statuses.last().is_some_and(|status| status == "400");
        prop_assert!(is_refused || guarded == all, "{:?} {:?}", all, guarded);
    }
}

#[test]
fn length_must_be_numeric_and_unique() {
    for (lines, expected) in [
        ("content-length: 5", true),
        ("CONTENT-LENGTH:5 ", true),
        ("content-length: 5\r\ncontent-length: 05", true),
        ("content-length: 5\r\ncontent-length: 6", false),
        ("content-length: +5", false),
        ("content-length: 5, 5", false),
        ("content-length: ", false),
        ("content-length: 18446744073709551616", false),
        ("content-length: 5\r\ntransfer-encoding: chunked", false),
        ("transfer-encoding: chunked\r\ncontent-length: 5", false),
        ("content-lengths: x", true),
        ("content-length2: x", true),
    ] {
        let stream = format!("GET / HTTP/1.1\r\n{lines}\r\n\r\n");
        assert_eq!(whole(stream.as_bytes()).is_none(), expected, "{lines:?}");
    }
    let padded = format!("GET / HTTP/1.1\r\ncontent-length:{}5\r\n", " ".repeat(KEPT));
    assert!(whole(padded.as_bytes()).is_some());
}

#[test]
fn bytes_after_an_upgrade_are_not_inspected() {
    for stream in [
        &b"GET / HTTP/1.1\r\nupgrade: websocket\r\n\r\n\x81\n\n"[..],
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\x0a\n\n",
    ] {
        assert_eq!(whole(stream), None);
    }
}

#[tokio::test]
async fn replacement_bytes_fit_any_buffer() {
    let (mut client, server) = duplex(64);
    client.write_all(b"GET / HTTP/1.1\nhost: x\r\n\r\n").await.unwrap();
    let mut server = LineEnds::new(server);
    let (mut read, mut one) = (Vec::new(), [0; 1]);
    while server.read(&mut one).await.unwrap() == 1 {
        read.push(one[0]);
    }
    assert_eq!(read, [b"GET / HTTP/1.1", REFUSAL].concat());
}

#[tokio::test(start_paused = true)]
async fn header_timeout_starts_at_the_first_byte_and_not_while_idle() {
    let patience = Duration::from_secs(10);
    let (mut client, server) = tokio::io::duplex(64);
    let mut stream = LineEnds::new(server).in_time(patience);
    let mut read = [0; 64];
    for _ in 0..2 {
        let waiting = tokio::time::timeout(10 * patience, stream.read(&mut read)).await;
        assert!(waiting.is_err(), "nothing has begun");
        client.write_all(b"GET / HTTP/1.1\r\n").await.unwrap();
        assert_eq!(stream.read(&mut read).await.unwrap(), 16);
        tokio::time::advance(patience / 2).await;
        client.write_all(b"\r\n").await.unwrap();
        assert_eq!(stream.read(&mut read).await.unwrap(), 2);
    }
    client.write_all(b"GET").await.unwrap();
    assert_eq!(stream.read(&mut read).await.unwrap(), 3);
    let late = stream.read(&mut read).await.unwrap_err();
    assert_eq!(late.kind(), io::ErrorKind::TimedOut);
}
