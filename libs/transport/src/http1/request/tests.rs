use http::header;
use proptest::prelude::*;

use super::*;

fn parser() -> RequestParser {
    RequestParser::new(1 << 10, 8)
}

/// Feeds `pieces` to a parser, and returns its results and the unconsumed bytes.
fn parse_all<'a>(
    pieces: impl IntoIterator<Item = &'a [u8]>,
) -> (Vec<Result<Request, ParseError>>, BytesMut) {
    let mut parser = parser();
    let mut bytes = BytesMut::new();
    let mut parsed = Vec::new();
    for piece in pieces {
        bytes.extend_from_slice(piece);
        loop {
            match parser.parse(&mut bytes) {
                Ok(Some(request)) => parsed.push(Ok(request)),
                Ok(None) => break,
                Err(error) => {
                    parsed.push(Err(error));
                    return (parsed, bytes);
                }
            }
        }
    }
    (parsed, bytes)
}

fn parse_one(text: &str) -> Result<Request, ParseError> {
    let (mut parsed, _) = parse_all([text.as_bytes()]);
    assert_eq!(parsed.len(), 1, "{text:?}");
    parsed.remove(0)
}

#[test]
fn complete_head_is_consumed_and_later_bytes_remain() {
    let (requests, left) =
        parse_all([&b"\r\nGET /a?b HTTP/1.1\r\nhost: x\r\nRange: bytes=0-\r\n"[..], b"\r\nGET"]);
    let [Ok(Request { head, has_body: false, keep_alive: KeepAlive::Implicit })] = &requests[..]
    else {
        panic!("{requests:?}")
    };
    assert_eq!((head.uri.path(), head.uri.query()), ("/a", Some("b")));
    assert_eq!(
        (&head.headers[header::HOST], &head.headers[header::RANGE]),
        (&"x".parse().unwrap(), &"bytes=0-".parse().unwrap())
    );
    assert_eq!(&left[..], b"GET");
}

#[test]
fn keep_alive_follows_the_version_and_connection_header() {
    for (version, connection, keep_alive) in [
        ("1.1", "", KeepAlive::Implicit),
        ("1.1", "connection: Close\r\n", KeepAlive::Close),
        ("1.1", "connection: keep-alive, close\r\n", KeepAlive::Close),
        ("1.1", "connection: close\r\nconnection: keep-alive\r\n", KeepAlive::Close),
        ("1.0", "", KeepAlive::Close),
        ("1.0", "connection: Keep-Alive\r\n", KeepAlive::Explicit),
    ] {
        let request = parse_one(&format!("GET / HTTP/{version}\r\n{connection}\r\n")).unwrap();
        assert_eq!(request.keep_alive, keep_alive, "{version} {connection:?}");
    }
}

#[test]
fn oversized_and_malformed_heads_have_different_errors() {
    let long = format!("GET / HTTP/1.1\r\na: {}", "x".repeat(1 << 10));
    assert_eq!(parse_one(&long).unwrap_err(), ParseError::TooLarge);
    assert_eq!(parse_one(&format!("{long}\r\n\r\n")).unwrap_err(), ParseError::TooLarge);
    let many = format!("GET / HTTP/1.1\r\n{}\r\n", "a: b\r\n".repeat(9));
    assert_eq!(parse_one(&many).unwrap_err(), ParseError::TooLarge);
    assert_eq!(parse_one("GET / HTTP/1.1\n").unwrap_err(), ParseError::Malformed);
}

proptest! {
    #[test]
    fn fragmentation_does_not_change_the_result(
        requests in prop::collection::vec(
            prop::sample::select(vec![
                "GET /cdn/a HTTP/1.1\r\nhost: x\r\n\r\n", "\r\n", "HEAD / HTTP/1.0\r\n\r\n",
                "GET / HTTP/1.1\r\ncontent-length: 5\r\n\r\n", "GET / HTTP/1.1\r\na: b\n\r\n", "\rG", "\n",
            ]),
            0..6,
        ),
        cuts in prop::collection::vec(1usize..20, 1..100),
    ) {
        let bytes = requests.concat().into_bytes();
        let mut pieces = Vec::new();
        let mut rest = &bytes[..];
        let mut cuts = cuts.iter().cycle();
        while !rest.is_empty() {
            let (piece, others) = rest.split_at(rest.len().min(*cuts.next().unwrap()));
            pieces.push(piece);
            rest = others;
        }
        let cut = parse_all(pieces);
        let whole = parse_all([&bytes[..]]);
        prop_assert_eq!(format!("{:?}", cut.0), format!("{:?}", whole.0));
    }

    #[test]
    fn ambiguous_framing_is_never_accepted(
        fields in prop::collection::vec(
            "(content-length: ?[0-9]{1,2}|transfer-encoding: ?(identity, )?chunked|[a-z]{1,3}: ?[ -~]{0,5})",
            0..4,
        ),
        ends in prop::collection::vec(prop::sample::select(vec!["\r\n", "\r\n", "\r\n", "\r\n", "\n", "\r"]), 6),
    ) {
        let lines = ["GET / HTTP/1.1".to_owned()].into_iter().chain(fields).chain([String::new()]);
        let text: String = lines.zip(ends).map(|(line, end)| line + end).collect();
        let mut bytes = BytesMut::from(text.as_bytes());
        let Ok(Some(request)) = parser().parse(&mut bytes) else { return Ok(()) };
        prop_assert!(bytes.is_empty() && text.matches('\n').count() == text.matches("\r\n").count());
        let headers = &request.head.headers;
        let lengths = headers.get_all(header::CONTENT_LENGTH).iter();
        let lengths: Vec<u64> = lengths.map(|length| length.to_str().unwrap().parse().unwrap()).collect();
        let is_coded = headers.contains_key(header::TRANSFER_ENCODING);
        prop_assert!(lengths.windows(2).all(|pair| pair[0] == pair[1]));
        prop_assert!(!is_coded || lengths.is_empty());
        prop_assert_eq!(request.has_body, is_coded || lengths.iter().any(|length| *length > 0));
    }
}
