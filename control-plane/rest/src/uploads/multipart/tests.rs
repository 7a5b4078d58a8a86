//! A form is the same however it is cut on its way.

use proptest::prelude::*;

use super::*;

/// Names, file names and bytes of all parts.
type Parts = Vec<(String, Option<String>, Vec<u8>)>;

fn written(parts: &Parts, mark: &str) -> Vec<u8> {
    let mut form = Vec::new();
    for (name, file_name, bytes) in parts {
        let file_name =
            file_name.as_ref().map(|it| format!("; filename=\"{it}\"")).unwrap_or_default();
        let head = format!("Content-Disposition: form-data; name=\"{name}\"{file_name}");
        form.extend_from_slice(format!("--{mark}\r\n{head}\r\n\r\n").as_bytes());
        form.extend_from_slice(bytes);
        form.extend_from_slice(b"\r\n");
    }
    form.extend_from_slice(format!("--{mark}--\r\n").as_bytes());
    form
}

fn read(form: &[u8], mark: &str, pieces: &[usize]) -> Result<Parts, MalformedForm> {
    let (mut parser, mut rest, mut parts) = (Parser::new(mark), form, Parts::new());
    let mut pieces = pieces.iter().cycle();
    loop {
        match parser.parse_event()? {
            ParseEvent::NeedMore if rest.is_empty() => return Err(MalformedForm("it broke off")),
            ParseEvent::NeedMore => {
                let (now, later) = rest.split_at((*pieces.next().unwrap()).min(rest.len()));
                parser.buffer.extend_from_slice(now);
                rest = later;
                // Bytes are given as soon as they are known.
                assert!(
                    parser.buffer.len() <= MAX_HEADER_BYTES + now.len() + parser.delimiter.len()
                );
            }
            ParseEvent::Part(FormPart { name, file_name, .. }) => {
                parts.push((name, file_name, vec![]))
            }
            ParseEvent::Bytes(bytes) => parts.last_mut().unwrap().2.extend_from_slice(&bytes),
            ParseEvent::PartEnd => {}
            ParseEvent::End => return Ok(parts),
        }
    }
}

#[test]
fn a_form_begins_and_ends_at_its_boundaries() {
    let text =
        b"before\r\n--x \t\r\ncontent-disposition: form-data; name=a\r\n\r\n\r\n--x--\r\nbehind";
    assert_eq!(read(text, "x", &[7]), Ok(vec![("a".to_owned(), None, Vec::new())]));
    assert_eq!(read(b"--x--", "x", &[1]), Ok(Vec::new()));
    for broken in
        ["--x\r\n\r\n\r\n--x--", "--xy\r\n\r\n", "--x\r\nContent-Type: a/b\r\n\r\n", "--x"]
    {
        assert!(read(broken.as_bytes(), "x", &[3]).is_err(), "{broken}");
    }
    let endless = [&b"--x\r\n"[..], &vec![b'a'; 2 * MAX_HEADER_BYTES]].concat();
    assert_eq!(read(&endless, "x", &[100]), Err(HEADERS_TOO_LONG));
}

#[test]
fn form_is_detected_by_content_type() {
    assert_eq!(parse_boundary("multipart/form-data; boundary=ab"), Some("ab".to_owned()));
    assert_eq!(
        parse_boundary("Multipart/Form-Data;charset=x; Boundary=\"a b\""),
        Some("a b".to_owned())
    );
    for none in
        ["multipart/form-data", "multipart/mixed; boundary=a", "multipart/form-data; boundary="]
    {
        assert_eq!(parse_boundary(none), None, "{none}");
    }
}

proptest! {
    #[test]
    fn parts_come_out_as_they_were_put_in_however_they_are_cut(
        parts in prop::collection::vec(
            // Bytes that look like boundaries.
            ("[a-z]{1,5}", prop::option::of("[a-z.]{1,9}"), "[-x\r\n]{0,60}"), 0..4,
        ),
        pieces in prop::collection::vec(1usize..50, 1..5),
    ) {
        let parts: Parts =
            parts.into_iter().map(|(name, file, bytes)| (name, file, bytes.into_bytes())).collect();
        let mark = "-x-x-no-part-has-this";
        prop_assert_eq!(read(&written(&parts, mark), mark, &pieces), Ok(parts));
    }

    #[test]
    fn no_bytes_make_the_parser_panic(bytes: Vec<u8>, text in "(--x|\r\n|-|a|:|=|\"|;)*") {
        let _read_or_refused = read(&bytes, "x", &[5]).is_ok();
        let _read_or_refused = read(text.as_bytes(), "x", &[5]).is_ok();
    }
}
