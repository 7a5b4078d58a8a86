use S3Code::*;
use base64::{Engine as _, prelude::BASE64_STANDARD};
use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use http::header::CONTENT_TYPE;
use serde_json::{Value, json};

use super::*;

const EXPIRATION_MS: u64 = 1_798_761_600_000;

fn fields(pairs: &[(&str, &str)]) -> Fields {
    pairs.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect()
}

fn policy(conditions: &Value) -> S3Result<Policy> {
    let document = json!({"expiration": "2027-01-01T00:00:00.000Z", "conditions": conditions});
    Policy::parse(&BASE64_STANDARD.encode(document.to_string()))
}

/// Returns a form up to the content of its file.
fn form_prefix(pairs: &[(&str, &str)]) -> String {
    let part = |name: &str| format!("--b\r\nContent-Disposition: form-data; name=\"{name}\"");
    let fields = pairs.iter().map(|(name, value)| format!("{}\r\n\r\n{value}\r\n", part(name)));
    format!("{}{}; filename=\"dir/é.txt\"\r\n\r\n", fields.collect::<String>(), part("File"))
}

fn in_pieces(text: &str, length: usize) -> body::ByteStream {
    let pieces = text.as_bytes().chunks(length).map(|piece| Ok(Bytes::copy_from_slice(piece)));
    stream::iter(pieces.collect::<Vec<_>>()).boxed()
}

async fn read(body: body::ByteStream) -> S3Result<Form> {
    let content_type = "multipart/form-data; boundary=b".parse().unwrap();
    Form::read(&HeaderMap::from_iter([(CONTENT_TYPE, content_type)]), body).await
}

async fn content(file: body::ByteStream) -> Result<Vec<u8>, S3Code> {
    file.map_ok(Vec::from).try_concat().await.map_err(|error| error.code)
}

#[tokio::test]
async fn a_form_is_read_in_any_split_and_rejected_if_truncated() {
    let prefix = form_prefix(&[("Key", "up/${filename}"), ("acl", "")]);
    let file = "a\r\n--".repeat(5_000) + "\r\n-";
    let form = format!("{prefix}{file}\r\n--b--\r\n");
    for length in [1, 7, form.len()] {
        let read = read(in_pieces(&form, length)).await.unwrap();
        assert_eq!(read.fields, fields(&[("key", "up/é.txt"), ("acl", "")]));
        assert_eq!(content(read.file).await.unwrap(), file.as_bytes());
    }
    let truncated = read(in_pieces(&format!("{prefix}{file}"), 100)).await.unwrap();
    assert_eq!(content(truncated.file).await, Err(MalformedPOSTRequest));
}

#[tokio::test]
async fn the_expansion_of_the_file_name_is_bounded_and_skips_the_signature() {
    let read_fields = async |pairs: &[(&str, &str)]| {
        let form = form_prefix(pairs).replace("é.txt", &"a".repeat(1_000));
        read(in_pieces(&form, 999)).await.map(|form| form.fields).map_err(|error| error.code)
    };
    let repeated = "${filename}".repeat(15);
    let signature = SIGNATURE_FIELDS.map(|name| (name, repeated.as_str()));
    assert_eq!(read_fields(&signature).await, Ok(fields(&signature)));
    assert_eq!(read_fields(&[("a", &repeated)]).await.unwrap()["a"].len(), 15_000);
    let both = read_fields(&[("a", &repeated), ("b", &repeated)]).await;
    assert_eq!(both, Err(MaxPostPreDataLengthExceededError));
}

#[tokio::test]
async fn an_endless_form_is_never_buffered() {
    let endless = |prefix: &str| {
        in_pieces(prefix, 100).chain(stream::repeat(Ok(Bytes::from_static(&[b'a'; 999])))).boxed()
    };
    let complete = form_prefix(&[]);
    for (prefix, code) in [
        ("", MaxPostPreDataLengthExceededError),
        ("--b\r\n", MaxPostPreDataLengthExceededError),
        (&complete.replace("File", "key"), MaxPostPreDataLengthExceededError),
        (&form_prefix(&[("key", "a"), ("KEY", "b")]), InvalidArgument),
        ("--b--", InvalidArgument),
    ] {
        assert_eq!(read(endless(prefix)).await.err().map(|it| it.code), Some(code), "{prefix}");
    }
    let policy = policy(&json!([["content-length-range", 2, "50000"]])).unwrap();
    let file = read(endless(&complete)).await.unwrap().file;
    assert_eq!(content(policy.limit_size(file)).await, Err(EntityTooLarge));
    for (size, error) in
        [(1, Some(EntityTooSmall)), (2, None), (50_000, None), (50_001, Some(EntityTooLarge))]
    {
        let file = policy.limit_size(in_pieces(&"a".repeat(size), 999));
        assert_eq!(content(file).await.err(), error, "{size}");
    }
}

#[test]
fn a_policy_must_be_current_and_accept_every_field() {
    let policy = policy(&json!([
        {"Bucket": "photos"},
        ["starts-with", "$key", "up/"],
        ["StArTs-WiTh", "$Content-Type", "image/"],
        ["starts-with", "$x-amz-meta-optional", ""],
        ["eq", "$success_action_status", 201],
    ]))
    .unwrap();
    let valid = [
        ("bucket", "photos"),
        ("key", "up/a"),
        ("content-type", "image/png"),
        ("success_action_status", "201"),
    ];
    for (field, is_accepted) in [
        (("x-ignore-this", "a"), true),
        (("x-amz-meta-optional", "a"), true),
        (("x-amz-meta-other", "a"), false),
        (("bucket", "photos2"), false),
        (("key", "a"), false),
        (("content-type", "image/png, text/html"), false),
    ] {
        let checked = policy.check(&fields(&[&valid[..], &[field]].concat()), EXPIRATION_MS - 1);
        assert_eq!(
            checked.err().map(|it| it.code),
            (!is_accepted).then_some(AccessDenied),
            "{field:?}"
        );
    }
    assert!(policy.check(&fields(&valid[..3]), 0).is_err(), "a required field is absent");
    assert!(policy.check(&fields(&valid), EXPIRATION_MS).is_err());
}

#[test]
fn malformed_policies_are_rejected() {
    for conditions in [
        json!(null),
        json!([{}]),
        json!([["ends-with", "$key", "a"]]),
        json!([["eq", "key", "a"]]),
        json!([["content-length-range", 0]]),
        json!([["content-length-range", -1, 0]]),
    ] {
        assert_eq!(policy(&conditions).unwrap_err().code, InvalidPolicyDocument, "{conditions}");
    }
    for long in ["é".repeat(5_000), format!("a{}", "é".repeat(5_000))] {
        let message = policy(&json!([long])).unwrap_err().message;
        assert!(message.len() < 1_100 && message.ends_with("é…"), "{message}");
    }
    for document in ["[]", "{", r#"{"expiration": "2027-01-01 00:00:00+00:00", "conditions": []}"#]
    {
        assert!(Policy::parse(&BASE64_STANDARD.encode(document)).is_err(), "{document}");
    }
}

#[test]
fn the_form_selects_the_response() {
    let details = ObjectDetails { etag: "e".to_owned(), ..ObjectDetails::default() };
    let object = "https://s3.example/b/up/a%20%26";
    for (field, status, location) in [
        (("success_action_status", "200"), 200, object),
        (("success_action_status", "201"), 201, object),
        (("success_action_status", "404"), 204, object),
        (("success_action_redirect", "javascript:alert(1)"), 204, object),
        (
            ("success_action_redirect", "https://app.example/done?a=1#top"),
            303,
            "https://app.example/done?a=1&bucket=b&key=up%2Fa%20%26&etag=%22e%22#top",
        ),
    ] {
        let response = success(&fields(&[field]), "https://s3.example/b/", "b", "up/a &", &details);
        assert_eq!(response.status(), status, "{field:?}");
        assert_eq!(response.headers()[LOCATION], location);
    }
}

#[test]
fn the_location_is_absolute_with_or_without_a_public_url() {
    for (host, path, public_url, expected) in [
        ("127.0.0.1:4550", "/b", None, "http://127.0.0.1:4550/b/k"),
        ("127.0.0.1:4550", "/b/", None, "http://127.0.0.1:4550/b/k"),
        ("b.localhost", "/", None, "http://b.localhost/k"),
        ("internal", "/b", Some("https://s3.example/"), "https://s3.example/b/k"),
    ] {
        let request = http::Request::post(path).header("host", host).body(()).unwrap();
        let url = bucket_url(&request.into_parts().0, public_url, "b");
        let response = success(&fields(&[]), &url, "b", "k", &ObjectDetails::default());
        assert_eq!(response.headers()[LOCATION], expected);
    }
}
