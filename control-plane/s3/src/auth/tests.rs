//! The signatures in these tests are the examples of the Amazon S3 API Reference, "Authenticating Requests (AWS Signature
//! Version 4)".

use std::time::Duration;

use S3Code::*;
use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use http::Request;

use super::*;

const SECRET: &str = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY";
const SIGNED_AT_MS: u64 = 1_369_353_600_000;
const HOST: &str = "host:examplebucket.s3.amazonaws.com";
const EMPTY: &str =
    "x-amz-content-sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";
const PRESIGNED: &str = "GET /test.txt?X-Amz-Algorithm=AWS4-HMAC-SHA256\
    &X-Amz-Credential=AKIAIOSFODNN7EXAMPLE%2F20130524%2Fus-east-1%2Fs3%2Faws4_request\
    &X-Amz-Date=20130524T000000Z&X-Amz-Expires=86400&X-Amz-SignedHeaders=host\
    &X-Amz-Signature=aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404\n\
    host:examplebucket.s3.amazonaws.com";

/// Parses "METHOD URI", followed by one line for each header.
fn parts(head: &str) -> Parts {
    let mut lines = head.lines();
    let (method, uri) = lines.next().unwrap().split_once(' ').unwrap();
    let mut request = Request::builder().method(method).uri(uri);
    for (name, value) in lines.map(|line| line.split_once(':').unwrap()) {
        request = request.header(name, value.as_bytes());
    }
    let mut parts = request.body(()).unwrap().into_parts().0;
    let query = query(&parts);
    promote_query_headers(&mut parts.headers, &query).unwrap();
    parts
}

fn query(parts: &Parts) -> Query {
    Query::parse(parts.uri.query().unwrap_or_default()).unwrap()
}

/// Returns the head of a request that signs all of `headers` and `x-amz-date`.
fn signed(target: &str, headers: &[&str], signature: &str) -> String {
    let headers = [headers, &["x-amz-date:20130524T000000Z"]].concat();
    let mut names: Vec<_> = headers.iter().map(|line| line.split_once(':').unwrap().0).collect();
    names.sort_unstable();
    format!(
        "{target}\n{}\nauthorization:AWS4-HMAC-SHA256 \
         Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request,SignedHeaders={},Signature={signature}",
        headers.join("\n"),
        names.join(";"),
    )
}

fn ranged_get() -> String {
    let signature = "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41";
    signed("GET /test.txt", &[HOST, "range:bytes=0-9", EMPTY], signature)
}

fn verify(head: &str, now_ms: u64) -> Result<Claim, S3Code> {
    let parts = parts(head);
    let request =
        SignedRequest::parse(&parts, &query(&parts), now_ms).map_err(|error| error.code)?;
    let request = request.expect("the request is not anonymous");
    let is_valid = request.verify(&request.claim.signer(SECRET));
    is_valid.then_some(request.claim).ok_or(SignatureDoesNotMatch)
}

/// Reads a body. `claim` is needed for signed chunks.
async fn read(head: &str, claim: Option<Claim>, body: &[u8]) -> Result<Bytes, S3Code> {
    let parts = parts(head);
    let (signer, seed) = match claim {
        Some(claim) => (claim.signer(SECRET), claim.signature),
        None => (Signer::new("", "", ""), String::new()),
    };
    let pieces: Vec<_> = body.chunks(1_000).map(|it| Ok(Bytes::copy_from_slice(it))).collect();
    let read = async {
        body::check_length(&parts, Operation::UploadFile)?;
        let bytes = stream::iter(pieces).boxed();
        body::payload(&parts, &query(&parts), bytes, signer, &seed)?.read_all(70_000).await
    };
    read.await.map_err(|error| error.code)
}

#[test]
fn published_signatures_are_accepted_in_every_equivalent_spelling() {
    let put = signed(
        "PUT /test$file.text",
        &[
            HOST,
            "date:Fri,  24 May 2013 00:00:00 GMT",
            "x-amz-storage-class:REDUCED_REDUNDANCY",
            "x-amz-content-sha256:44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072",
        ],
        "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd",
    );
    let lifecycle = "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543";
    let list = "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7";
    let over_http2 = ranged_get()
        .replace(&format!("{HOST}\n"), "")
        .replace("GET /", "GET https://examplebucket.s3.amazonaws.com/");
    for head in [
        ranged_get(),
        ranged_get().replace(",Sign", ", Sign"),
        over_http2,
        put.replace('$', "%24"),
        put,
        signed("GET /?lifecycle", &[HOST, EMPTY], lifecycle),
        signed("GET /?prefix=%4a&max-keys=2", &[HOST, EMPTY], list),
        PRESIGNED.to_owned(),
    ] {
        assert_eq!(verify(&head, SIGNED_AT_MS).err(), None, "{head}");
    }
}

#[test]
fn altered_and_malformed_requests_get_the_matching_error() {
    let get = ranged_get();
    for (head, from, to, code) in [
        (&*get, "GET", "DELETE", SignatureDoesNotMatch),
        (&get, "/test.txt", "/./test.txt", SignatureDoesNotMatch),
        (&get, "/test.txt", "/test.txt?acl", SignatureDoesNotMatch),
        (
            &get,
            "/test.txt\nhost:",
            "https://examplebucket.s3.amazonaws.com/test.txt\nhost:a",
            SignatureDoesNotMatch,
        ),
        (&get, "0-9", "0-é", SignatureDoesNotMatch),
        (&get, "range:", "x-amz-meta-a:1\nrange:", AccessDenied),
        (&get, "=host;", "=", AccessDenied),
        (&get, "=host;", "=host;host;", InvalidArgument),
        (&get, "x-amz-date:20130524T000000Z", "x-amz-date:today", AccessDenied),
        (
            &get,
            "x-amz-date:20130524T000000Z",
            "date:Sat, 25 May 2013 00:00:00 -0000",
            RequestTimeTooSkewed,
        ),
        (&get, "/20130524/", "/20130523/", AuthorizationHeaderMalformed),
        (&get, "/s3/", "/sts/", AuthorizationHeaderMalformed),
        (&get, ",Signature", ",S", AuthorizationHeaderMalformed),
        (&get, EMPTY, "a:b", InvalidRequest),
        (&get, "AWS4-HMAC-SHA256 ", "AWS key:", InvalidRequest),
        (&get, "AWS4-HMAC-SHA256", "Bearer", InvalidArgument),
        (PRESIGNED, "host:", "x-amz-copy-source:a/b\nhost:", AccessDenied),
        (PRESIGNED, "?", "?x-amz-copy-source=a/b&", SignatureDoesNotMatch),
        (PRESIGNED, "\nhost:", "&x-amz-acl=private\nx-amz-acl:public-read\nhost:", AccessDenied),
        (PRESIGNED, "host:", "authorization:AWS a:b\nhost:", InvalidArgument),
        (PRESIGNED, "86400", "86401", SignatureDoesNotMatch),
        (PRESIGNED, "86400", "604801", AccessDenied),
        (PRESIGNED, "86400", "soon", AuthorizationQueryParametersError),
        (PRESIGNED, "X-Amz-Date", "Date", AuthorizationQueryParametersError),
        ("GET /a?b", "?b", "?AWSAccessKeyId=a&Signature=b", InvalidRequest),
    ] {
        let head = head.replacen(from, to, 1);
        assert_eq!(verify(&head, SIGNED_AT_MS).err(), Some(code), "{head}");
    }
}

#[test]
fn signatures_are_valid_only_in_their_time_window() {
    for (head, age_s, error) in [
        (&*ranged_get(), 900, None),
        (&ranged_get(), 901, Some(RequestTimeTooSkewed)),
        (&ranged_get(), -901, Some(RequestTimeTooSkewed)),
        (PRESIGNED, 86_399, None),
        (PRESIGNED, 86_400, Some(AccessDenied)),
        (PRESIGNED, -900, None),
        (PRESIGNED, -901, Some(AccessDenied)),
    ] {
        let now_ms = SIGNED_AT_MS.strict_add_signed(age_s * 1_000);
        assert_eq!(verify(head, now_ms).err(), error, "{age_s} s: {head}");
    }
}

#[test]
fn parameters_of_a_presigned_url_become_headers() {
    let extra = "?X-Amz-Meta-Name=caf%C3%A9&x-amz-checksum-crc32=AAAAAA%3D%3D&";
    let headers = parts(&PRESIGNED.replace('?', extra)).headers;
    assert_eq!(headers["x-amz-meta-name"].as_bytes(), "café".as_bytes());
    assert_eq!(headers.len(), 2, "{headers:?}");
    assert!(parts("PUT /a?x-amz-acl=private").headers.is_empty());
}

#[tokio::test]
async fn published_signed_chunks_are_accepted_until_a_byte_changes() {
    let common = [
        "host:s3.amazonaws.com",
        "content-encoding:aws-chunked",
        "x-amz-decoded-content-length:66560",
        "x-amz-storage-class:REDUCED_REDUNDANCY",
    ];
    let without_trailer = (
        ["x-amz-content-sha256:STREAMING-AWS4-HMAC-SHA256-PAYLOAD", "content-length:66824"],
        [
            "4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9",
            "ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648",
            "0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497",
            "b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9",
        ],
        "",
    );
    let with_trailer = (
        [
            "x-amz-content-sha256:STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER",
            "x-amz-trailer:x-amz-checksum-crc32c",
        ],
        [
            "106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e",
            "b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2",
            "1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7",
            "2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992",
        ],
        "x-amz-checksum-crc32c:sOO8/Q==\r\nx-amz-trailer-signature:\
         d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435\r\n",
    );
    for (headers, [seed, first, second, last], trailer) in [without_trailer, with_trailer] {
        let headers = [&common[..], &headers].concat();
        let head = signed("PUT /examplebucket/chunkObject.txt", &headers, seed);
        let body = format!(
            "10000;chunk-signature={first}\r\n{}\r\n400;chunk-signature={second}\r\n{}\r\n\
             0;chunk-signature={last}\r\n{trailer}\r\n",
            "a".repeat(65_536),
            "a".repeat(1_024),
        );
        let read = async |body: String| {
            read(&head, Some(verify(&head, SIGNED_AT_MS).unwrap()), body.as_bytes()).await
        };
        assert_eq!(read(body.clone()).await.unwrap(), "a".repeat(66_560));
        assert!(read(body.replace("Q==\r\n", "Q==\n\r\n")).await.is_ok(), "as minio-go sends it");
        for (from, to) in [("aaaa", "aaab"), (last, second), ("sOO8", "sOO9")] {
            let expected = body.contains(from).then_some(SignatureDoesNotMatch);
            assert_eq!(read(body.replacen(from, to, 1)).await.err(), expected, "{from}");
        }
    }
}

#[tokio::test]
async fn a_body_must_match_its_declared_length_and_digests() {
    let md5 = "content-md5:JfnnlDI7RTiF9RgfG2JNCw==";
    let crc32 = "x-amz-checksum-crc32:y/Q5Jg==";
    let sha256 =
        "x-amz-content-sha256:15e2b0d3c33891ebb0f1ef609ec419420c20e320ce94c65fbc8c3312448eb225";
    let put = |headers: &[&str]| format!("PUT /a\ncontent-length:9\n{}", headers.join("\n"));
    let chunked = "PUT /a\nx-amz-content-sha256:STREAMING-UNSIGNED-PAYLOAD-TRAILER\n\
                   x-amz-trailer:x-amz-checksum-crc32\nx-amz-decoded-content-length:9";
    let chunks = format!("9\r\n123456789\r\n0\r\n{crc32}\r\n\r\n");
    for (head, body, error) in [
        (put(&[md5, crc32, sha256]), "123456789", None),
        (put(&[]), "12345678", Some(IncompleteBody)),
        (put(&[]), "1234567890", Some(IncompleteBody)),
        (put(&[md5]), "123456780", Some(BadDigest)),
        (put(&[crc32]), "123456780", Some(BadDigest)),
        (put(&[sha256]), "123456780", Some(XAmzContentSHA256Mismatch)),
        (put(&["content-md5:"]), "", Some(InvalidDigest)),
        (put(&["x-amz-content-sha256:abc"]), "", Some(InvalidArgument)),
        (put(&["x-amz-checksum-sha1:y/Q5Jg=="]), "", Some(BadDigest)),
        (put(&["x-amz-checksum-sha512:AAAA"]), "", Some(InvalidRequest)),
        (put(&[crc32, "x-amz-checksum-crc32c:y/Q5Jg=="]), "", Some(InvalidRequest)),
        (put(&["x-amz-trailer:x-amz-checksum-crc32"]), "", Some(InvalidRequest)),
        (format!("POST /a?uploadId=1\n{crc32}"), "<Complete/>", None),
        ("PUT /a".to_owned(), "", Some(MissingContentLength)),
        ("PUT /a\ntransfer-encoding:chunked".to_owned(), "123", None),
        ("PUT /a\ncontent-length:70001".to_owned(), "", Some(MaxMessageLengthExceeded)),
        (chunked.to_owned(), &chunks, None),
        (chunked.to_owned(), &chunks.replace("789", "780"), Some(BadDigest)),
        (chunked.replace("x-amz-decoded-", ""), &chunks, Some(MissingContentLength)),
    ] {
        assert_eq!(read(&head, None, body.as_bytes()).await.err(), error, "{head}\n{body}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_stalled_body_times_out() {
    let body = Body::from_stream(stream::pending::<S3Result<Bytes>>());
    let next = body::with_stall_timeout(body, Duration::from_secs(30)).next().await;
    assert_eq!(next.unwrap().unwrap_err().code, RequestTimeout);
}
