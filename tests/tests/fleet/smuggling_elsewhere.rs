//! The same at the control plane, and what HTTP/2 makes of it.

use wcdn_tests::{
    Fleet,
    frames::{END, Line, frame, get, kind},
    wire::talk,
};

use crate::smuggling::{BYE, HIDDEN, is_refused, is_the_last, statuses};

#[tokio::test]
async fn the_control_plane_is_as_strict() {
    let fleet = Fleet::single(|topology| topology.control_plane = true).await;
    let rest = fleet.cluster.control_plane().unwrap().http;
    let ask = |lines: &str, body: &str| {
        format!("POST /api/v1/barrier HTTP/1.1\r\nhost: x\r\n{lines}\r\n{body}")
    };
    for probe in [
        "GET /health HTTP/1.1\nhost: x\r\n\r\n".to_owned(),
        "GET /health HTTP/1.1\r\nhost: x\r\n\n".to_owned(),
        ask("content-length: 5\n", "hello"),
        ask("content-length: +5\r\n", "hello"),
        ask("content-length: 5\r\ncontent-length: 6\r\n", "hello"),
        ask("content-length: 5\r\ntransfer-encoding: chunked\r\n", "0\r\n\r\n"),
        ask("transfer-encoding: chunked\r\ncontent-length: 5\r\n", "0\r\n\r\n"),
        ask("transfer-encoding : chunked\r\n", "0\r\n\r\n"),
        ask("transfer-encoding: xchunked\r\n", "0\r\n\r\n"),
        ask("x: y\rtransfer-encoding: chunked\r\n", "0\r\n\r\n"),
    ] {
        is_refused(rest, probe.as_bytes()).await;
    }
    for probe in [
        ask("transfer-encoding: chunked\r\n", "5\nhello\n0\n\n"),
        ask("transfer-encoding: chunked\r\n", "5\r\nhello\r\n0\r\n\r\n"),
        "GET /health HTTP/1.1\r\nhost: x\r\nupgrade: h2c\r\n\r\n".to_owned(),
        "GET /health HTTP/1.1\r\nhost: x\r\nupgrade: websocket\r\n\r\n".to_owned(),
    ] {
        is_the_last(rest, probe.as_bytes()).await;
    }
    // A body whose length is told is read over, and the connection goes on.
    let body = format!("{HIDDEN}\n\n");
    let told = ask(&format!("content-length: {}\r\n", body.len()), &body);
    let answers = talk(rest, format!("{told}{told}{BYE}").as_bytes()).await;
    assert_eq!(statuses(&answers), [401, 401, 404]);
}

#[tokio::test]
async fn what_would_be_another_line_over_http_1_is_refused_over_http_2() {
    let fleet = Fleet::single(|_| {}).await;
    for (path, name, value) in [
        ("/status", "transfer-encoding", "chunked"),
        ("/status", "connection", "close"),
        ("/status", "upgrade", "h2c"),
        ("/status", "content-length", "5"),
        ("/status", "x-a", "b\r\nc: d"),
        ("/status", "x-a", "b\nc"),
        ("/status", "x-a", "b\0"),
        ("/status", "x-a: b\r\nc", "d"),
        ("/status", "x a", "b"),
        ("/status", "X-A", "b"),
        ("/status", "", "b"),
        ("/status HTTP/1.1\r\nx-a:", "x-b", "c"),
        ("/sta tus", "x-b", "c"),
    ] {
        let mut line = Line::open(fleet.address(), &[]).await;
        let block = get(Some("x"), path, &[(name, value)]);
        line.send(&frame(kind::HEADERS, END, 1, &block)).await.unwrap();
        let is_refused = loop {
            match line.next().await.map(|came| came.kind) {
                None | Some(kind::RST_STREAM | kind::GOAWAY) => break true,
                Some(kind::HEADERS) => break false,
                Some(_) => {}
            }
        };
        assert!(is_refused, "{path:?} {name:?} {value:?}");
    }
}
