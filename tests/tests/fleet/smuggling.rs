//! Requests about whose end an edge and a proxy before it could disagree.
//!
//! Where they do, one viewer's bytes become another viewer's request. So whatever is not plain is refused,
//! or is the last that its connection carries: what comes after it is never taken for a request.

use std::net::SocketAddr;

use http::StatusCode;
use serde_json::json;
use wcdn_tests::{
    Fleet,
    wire::{Answer, talk},
};

/// What may become a request if its beginning is not where it seems to be.
pub(super) const HIDDEN: &str = "GET /cdn/hidden HTTP/1.1\r\nhost: x\r\n\r\n";

/// Ends a conversation that is in order.
pub(super) const BYE: &str = "GET /status HTTP/1.1\r\nhost: bye\r\nconnection: close\r\n\r\n";

/// A request with these lines in its head, and what follows.
fn with(lines: &str, rest: &str) -> String {
    format!("GET /status HTTP/1.1\r\nhost: x\r\n{lines}\r\n{rest}")
}

pub(super) fn statuses(answers: &[Answer]) -> Vec<u16> {
    answers.iter().map(|answer| answer.status).collect()
}

/// What comes back, until the connection closes, after this and something hidden.
async fn after(address: SocketAddr, probe: &[u8]) -> Vec<Answer> {
    talk(address, &[probe, HIDDEN.as_bytes()].concat()).await
}

/// It is refused, and nothing after it is answered.
pub(super) async fn is_refused(address: SocketAddr, probe: &[u8]) {
    let (answers, name) = (after(address, probe).await, String::from_utf8_lossy(probe));
    assert!(matches!(statuses(&answers)[..], [400 | 431]), "{name:?}: {answers:?}");
}

/// It is answered or refused, and nothing after it is answered.
pub(super) async fn is_the_last(address: SocketAddr, probe: &[u8]) {
    let (mut answers, name) = (after(address, probe).await, String::from_utf8_lossy(probe));
    answers.retain(|answer| answer.status != 100);
    let [answer] = &answers[..] else { panic!("{name:?}: {answers:?}") };
    assert!(matches!(answer.status, 200 | 204 | 400 | 401 | 405), "{name:?}: {answer:?}");
    assert!(answer.head.contains("connection: close"), "{name:?}: {answer:?}");
}

async fn are_refused(fleet: &Fleet, probes: impl IntoIterator<Item = impl AsRef<[u8]>>) {
    for probe in probes {
        is_refused(fleet.address(), probe.as_ref()).await;
    }
    assert_eq!(fleet.get("/status").await.status, StatusCode::OK, "the edge is well");
}

async fn are_the_last(fleet: &Fleet, probes: impl IntoIterator<Item = impl AsRef<[u8]>>) {
    for probe in probes {
        is_the_last(fleet.address(), probe.as_ref()).await;
    }
}

/// Each is answered with these, and then the request that ends the conversation.
async fn are_answered(fleet: &Fleet, probes: &[(&str, &[u16])]) {
    for (probe, expected) in probes {
        let answers = talk(fleet.address(), format!("{probe}{BYE}").as_bytes()).await;
        let expected = [expected, &[200][..]].concat();
        assert_eq!(statuses(&answers), expected, "{probe:?}: {answers:?}");
    }
}

#[tokio::test]
async fn a_length_is_one_number_or_the_request_is_refused() {
    let fleet = Fleet::single(|_| {}).await;
    let lengths = [
        "+5",
        "-5",
        "-0",
        "0x5",
        "5 5",
        "5, 5",
        "5,5",
        ",5",
        "5;",
        "5.0",
        "5e0",
        "",
        "\"5\"",
        "\u{665}",
        "5\t6",
        "18446744073709551615",
        "18446744073709551616",
        "99999999999999999999999999",
        "5\r\ncontent-length: 6",
        "6\r\nContent-Length: 5",
        "5\r\ncontent-length: 5, 5",
        "0\r\ncontent-length: 5",
        "5\r\ncontent-length: 0",
        "5\r\ncontent-length: ",
        // Both, in either order: a proxy may believe the other one.
        "5\r\ntransfer-encoding: chunked",
        "0\r\ntransfer-encoding: chunked",
        "5\r\ntransfer-encoding: identity",
        "5\r\nx: y\r\nTRANSFER-ENCODING:chunked",
    ];
    let probes = lengths.map(|length| with(&format!("content-length: {length}\r\n"), "hello"));
    are_refused(&fleet, &probes).await;
    for length in ["5\r\ncontent-length: 6", "5, 6", "-1", "5\r\ntransfer-encoding: gzip"] {
        let probe = with(&format!("content-length: {length}\r\n"), "hello");
        assert_eq!(statuses(&after(fleet.address(), probe.as_bytes()).await), [400], "{length:?}");
    }
    let late = "transfer-encoding: chunked\r\ncontent-length: 5\r\n";
    are_refused(&fleet, [with(late, "0\r\n\r\n")]).await;
    are_the_last(
        &fleet,
        [
            with("content-length: 5\r\ncontent-length: 5\r\n", "hello"),
            with("content-length: \t 5 \t\r\n", "hello"),
            with("Content-Length:005\r\n", "hello"),
        ],
    )
    .await;
    are_answered(&fleet, &[(&with("content-length: 0\r\n", ""), &[200])]).await;
}

#[tokio::test]
async fn a_coding_that_is_not_plainly_chunked_is_refused_or_the_last() {
    let fleet = Fleet::single(|_| {}).await;
    let refused = [
        "transfer-encoding : chunked",
        "transfer-encoding\t: chunked",
        " transfer-encoding: chunked",
        "\ttransfer-encoding: chunked",
        "transfer-encoding\x0b: chunked",
        "transfer-encoding:\x0bchunked",
        "transfer-encoding: \x0cchunked",
        "transfer-encoding: \0chunked",
        "transfer-encoding: chunked, identity",
        "transfer-encoding: chunked,",
        "transfer-encoding: xchunked",
        "transfer-encoding: chunkedx",
        "transfer-encoding: \"chunked\"",
        "transfer-encoding: chunked;q=1",
        "transfer-encoding: cow",
        "transfer-encoding: identity",
        "transfer-encoding:",
        "transfer-encoding: chunked\r\ntransfer-encoding: identity",
        "transfer-encoding: chunked\r\ntransfer-encoding: cow",
        "transfer-encoding:\r\n chunked",
        "transfer-encoding: identity\r\n , chunked",
        "x: y\rtransfer-encoding: chunked",
        "x: y\ntransfer-encoding: chunked",
    ];
    are_refused(&fleet, refused.map(|line| with(&format!("{line}\r\n"), "0\r\n\r\n"))).await;
    let old =
        "GET /status HTTP/1.0\r\nconnection: keep-alive\r\ntransfer-encoding: chunked\r\n\r\n";
    are_refused(&fleet, [format!("{old}0\r\n\r\n")]).await;
    let last = [
        "transfer-encoding: chunked",
        "Transfer-Encoding:\tCHUNKED \t",
        "transfer-encoding: identity, chunked",
        "transfer-encoding: chunked, chunked",
        "transfer-encoding: identity\r\ntransfer-encoding: chunked",
        "transfer-encoding: chunked\r\ntransfer-encoding: chunked",
    ];
    are_the_last(&fleet, last.map(|line| with(&format!("{line}\r\n"), "0\r\n\r\n"))).await;
}

#[tokio::test]
async fn a_line_ends_with_both_of_its_bytes_or_the_request_is_refused() {
    let fleet = Fleet::single(|_| {}).await;
    are_refused(
        &fleet,
        [
            "GET /status HTTP/1.1\nhost: x\r\n\r\n",
            "GET /status HTTP/1.1\r\nhost: x\n\r\n",
            "GET /status HTTP/1.1\r\nhost: x\r\n\n",
            "GET /status HTTP/1.1\r\nhost: x\n\n",
            "GET /status HTTP/1.1\nhost: x\n\n",
            "\nGET /status HTTP/1.1\r\nhost: x\r\n\r\n",
            "\r\n\nGET /status HTTP/1.1\r\nhost: x\r\n\r\n",
            "GET /status HTTP/1.1\r\nhost: x\r\ncontent-length: 5\n\r\n",
            "GET /status HTTP/1.1\r\nhost: x\r\na: b\nc: d\r\n\r\n",
            "GET /status HTTP/1.1\rhost: x\r\n\r\n",
            "GET /status HTTP/1.1\r\nhost: x\r\r\n\r\n",
            "GET /status HTTP/1.1\r\nhost: x\r\n\r\r\n",
            "GET /status HTTP/1.1\r\nhost: x\r\na: b\rc: d\r\n\r\n",
            "GET /status HTTP/1.1\r\nhost: x\r\na: b\r\n c: d\r\n\r\n",
            "GET /status HTTP/1.1\r\nhost: x\r\na: b\r\n\tc: d\r\n\r\n",
            "GET /status HTTP/1.1\r\n host: x\r\n\r\n",
            "\rGET /status HTTP/1.1\r\nhost: x\r\n\r\n",
        ],
    )
    .await;
    // The first of two is in order, and is answered.
    let second = format!("{}GET /status HTTP/1.1\nhost: x\n\n{BYE}", with("", ""));
    assert_eq!(statuses(&talk(fleet.address(), second.as_bytes()).await), [200, 400]);
    are_answered(
        &fleet,
        &[
            ("\r\nGET /status HTTP/1.1\r\nhost: x\r\n\r\n", &[200]),
            ("\r\n\r\n\r\nGET /status HTTP/1.1\r\nhost: x\r\n\r\n\r\n", &[200]),
        ],
    )
    .await;
}

#[tokio::test]
async fn names_and_values_have_no_bytes_that_others_read_differently() {
    let fleet = Fleet::single(|_| {}).await;
    let mut lines: Vec<Vec<u8>> = Vec::new();
    for byte in (0..=31u8).chain([127]) {
        lines.push([b"a", &[byte][..], b"b: c"].concat());
        if byte != b'\t' {
            lines.push([b"a: b", &[byte][..], b"c"].concat());
        }
    }
    let others: [&[u8]; 9] = [
        b": empty",
        b"no colon",
        b"a : b",
        b"a b: c",
        b"\xffa: b",
        b"(a): b",
        b"a,b: c",
        b"\"a\": b",
        b"a\xc3\xa9: b",
    ];
    lines.extend(others.map(<[u8]>::to_vec));
    let probe =
        |line: &Vec<u8>| [b"GET /status HTTP/1.1\r\nhost: x\r\n", &line[..], b"\r\n\r\n"].concat();
    are_refused(&fleet, lines.iter().map(probe)).await;
    are_answered(&fleet, &[(&with("a:\tb\tc \r\nempty:\r\nd: \u{e9}\r\n", ""), &[200])]).await;
}

#[tokio::test]
async fn a_request_line_is_three_words_of_this_version() {
    let fleet = Fleet::single(|_| {}).await;
    let lines: [&[u8]; 22] = [
        b"GET  /status HTTP/1.1",
        b"GET /status  HTTP/1.1",
        b"GET /status HTTP/1.1 ",
        b" GET /status HTTP/1.1",
        b"GET\t/status HTTP/1.1",
        b"GET /status\tHTTP/1.1",
        b"GET /sta tus HTTP/1.1",
        b"GET /status\0 HTTP/1.1",
        b"GET /status\x7f HTTP/1.1",
        b"GET /status HTTP/1.2",
        b"GET /status HTTP/0.9",
        b"GET /status HTTP/2.0",
        b"GET /status HTTP/1.10",
        b"GET /status HTTP/1,1",
        b"GET /status http/1.1",
        b"GET /status HTTP /1.1",
        b"GET /status ICY/1.1",
        b"GET /status",
        b"GET",
        b"/status HTTP/1.1",
        b"G(T /status HTTP/1.1",
        b"PRI * HTTP/2.0",
    ];
    let probe = |line: &[u8]| [line, b"\r\nhost: x\r\n\r\n"].concat();
    are_refused(&fleet, lines.map(probe)).await;
    are_answered(
        &fleet,
        &[
            ("get /status HTTP/1.1\r\nhost: x\r\n\r\n", &[405]),
            ("GETS /status HTTP/1.1\r\nhost: x\r\n\r\n", &[405]),
            ("CONNECT x:80 HTTP/1.1\r\nhost: x\r\n\r\n", &[405]),
            ("PRI * HTTP/1.1\r\nhost: x\r\n\r\n", &[405]),
            ("OPTIONS * HTTP/1.1\r\nhost: x\r\n\r\n", &[204]),
            (&with("upgrade: h2c\r\nconnection: upgrade, http2-settings\r\n", ""), &[200]),
            (&with("upgrade: websocket\r\nconnection: upgrade\r\n", ""), &[200]),
        ],
    )
    .await;
}

#[tokio::test]
async fn one_host_is_named_and_the_answer_does_not_depend_on_it() {
    let fleet = Fleet::single(|_| {}).await;
    let home = "GET http://a.example/status HTTP/1.1\r\nhost: b.example\r\n\r\n";
    are_answered(
        &fleet,
        &[
            (home, &[200]),
            ("GET /status HTTP/1.1\r\nhost: a\r\nhost: b\r\n\r\n", &[400]),
            ("GET /status HTTP/1.1\r\nhost: a\r\nhost: a\r\n\r\n", &[400]),
            ("GET http://a/status HTTP/1.1\r\nhost: a\r\nHost: a\r\n\r\n", &[400]),
            ("GET http://a/status HTTP/1.1\r\n\r\n", &[400]),
            ("GET /status HTTP/1.1\r\n\r\n", &[400]),
        ],
    )
    .await;
    let answer = |said: Vec<Answer>| said[0].body.clone();
    let (there, here) = (home.to_owned() + BYE, with("", BYE));
    let said = [
        talk(fleet.address(), there.as_bytes()).await,
        talk(fleet.address(), here.as_bytes()).await,
    ];
    let [there, here] = said.map(answer);
    assert_eq!(there, here);
    // HTTP/1.0 needs no host.
    let old = talk(fleet.address(), b"GET /status HTTP/1.0\r\n\r\n").await;
    assert_eq!(statuses(&old), [200]);
    let head = &old[0].head;
    assert!(head.starts_with("HTTP/1.1 ") && head.contains("connection: close"), "{head}");
}

#[tokio::test]
async fn a_body_is_never_taken_for_a_request() {
    let fleet = Fleet::single(|_| {}).await;
    let length =
        |expect: &str| with(&format!("{expect}content-length: {}\r\n", HIDDEN.len()), HIDDEN);
    let chunked = |body: &str| with("transfer-encoding: chunked\r\n", body);
    let inner = format!("{:x}\r\n{HIDDEN}\r\n0\r\n\r\n", HIDDEN.len());
    let mut probes = vec![
        length(""),
        length("expect: 100-continue\r\n"),
        length("expect: something\r\n"),
        length("upgrade: h2c\r\nconnection: upgrade\r\n"),
        length("").replace("GET /status", "POST /status"),
        length("").replace("GET /status", "OPTIONS *"),
        length("").replace("GET /status", "CONNECT x:80"),
        length("").replace("HTTP/1.1", "HTTP/1.0"),
        length("connection: keep-alive\r\n").replace("HTTP/1.1", "HTTP/1.0"),
        length("").replace("\r\n\r\n", "\n\n").replacen("\n\n", "\r\n\r\n", 1),
        with("expect: 100-continue\r\ntransfer-encoding: chunked\r\n", &inner),
    ];
    probes.extend(
        [
            &inner[..],
            "0\r\n\r\n",
            "-1\r\n\r\n",
            "+5\r\nhello\r\n0\r\n\r\n",
            "0x5\r\nhello\r\n0\r\n\r\n",
            "5 5\r\nhello\r\n0\r\n\r\n",
            "\r\nhello\r\n0\r\n\r\n",
            "5\nhello\n0\n\n",
            "5\rhello\r0\r\r",
            "5\r\nhello0\r\n\r\n",
            "5\r\nhellohello\r\n0\r\n\r\n",
            "ffffffffffffffff\r\nhello\r\n0\r\n\r\n",
            "10000000000000000\r\nhello\r\n0\r\n\r\n",
            "5;a=\"\r\nhello\r\n0\r\n\r\n",
            "5;a\nb\r\nhello\r\n0\r\n\r\n",
            "5;\r\nhello\r\n0\r\n\r\n",
            "0;a=b\r\n\r\n",
            "0\r\ncontent-length: 5\r\n\r\nhello",
            "0\r\ntransfer-encoding: chunked\r\n\r\n0\r\n\r\n",
            "0\r\na: b\nc: d\r\n\r\n",
            "0\r\nno colon\r\n\r\n",
            "0\r\n\n",
            "0\n\r\n",
            "00000000000000000000\r\n\r\n",
        ]
        .map(chunked),
    );
    are_the_last(&fleet, &probes).await;
    // A well-formed body is ignored, and its request is served.
    let served = talk(fleet.address(), length("").as_bytes()).await;
    assert_eq!(statuses(&served), [200]);
    assert_eq!(served[0].body, b"OK");
    // One that does not come is not waited for without end.
    are_the_last(&fleet, [with("content-length: 100000\r\n", "")]).await;
}

#[tokio::test]
async fn requests_on_one_connection_are_answered_in_their_order() {
    let fleet = Fleet::single(|_| {}).await;
    fleet.fault_all(json!({"latency_ms": 100})).await;
    let id = fleet.store(wcdn_tests::bytes(1, 100)).await;
    let requests = format!(
        "GET /cdn/{id} HTTP/1.1\r\nhost: x\r\n\r\n{}GET /cdn/nonsense HTTP/1.1\r\nhost: x\r\n\r\n{BYE}",
        with("", "")
    );
    let answers = talk(fleet.address(), requests.as_bytes()).await;
    assert_eq!(statuses(&answers), [200, 200, 400, 200]);
}
