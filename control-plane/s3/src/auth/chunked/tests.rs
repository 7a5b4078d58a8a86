use aws_lc_rs::hmac;
use proptest::{collection::vec, prelude::*, sample::Index, test_runner::RngSeed};

use super::*;

const CRC32: &str = "x-amz-checksum-crc32";

#[derive(Debug, Clone, Copy)]
struct Mode {
    is_signed: bool,
    has_trailer: bool,
}

/// Signs as `Signer::new("secret", "time", "scope")` expects.
fn sign(kind: &str, previous: &str, digests: &str) -> String {
    let mac = |key: &[u8], text: &str| {
        hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), text.as_bytes())
    };
    let text = format!("AWS4-HMAC-SHA256-{kind}\ntime\nscope\n{previous}\n{digests}");
    HEXLOWER.encode(mac(mac(b"AWS4secret", "scope").as_ref(), &text).as_ref())
}

fn encode(chunks: &[Vec<u8>], mode: Mode) -> Vec<u8> {
    let (mut body, mut signature) = (Vec::new(), "seed".to_owned());
    for chunk in chunks.iter().chain([&Vec::new()]) {
        body.extend(format!("{:x}", chunk.len()).bytes());
        if mode.is_signed {
            signature =
                sign("PAYLOAD", &signature, &format!("{EMPTY_SHA256}\n{}", sha256_hex(chunk)));
            body.extend(format!(";chunk-signature={signature}").bytes());
        }
        body.extend(b"\r\n");
        if !chunk.is_empty() {
            body.extend(chunk.iter().chain(b"\r\n"));
        }
    }
    if mode.has_trailer {
        body.extend(format!("{CRC32}:value\r\n").bytes());
        let digest = sha256_hex(format!("{CRC32}:value\n").as_bytes());
        if mode.is_signed {
            let signature = sign("TRAILER", &signature, &digest);
            body.extend(format!("{TRAILER_SIGNATURE}:{signature}\r\n").bytes());
        }
    }
    body.extend(b"\r\n");
    body
}

/// Decodes `body` in pieces of the given lengths, which repeat.
fn decode(
    body: &[u8],
    size: usize,
    mode: Mode,
    lengths: &[usize],
) -> Result<(Vec<u8>, Option<String>), S3Code> {
    let mut decoder = ChunkDecoder::new(size as u64, mode.has_trailer.then_some(CRC32));
    if mode.is_signed {
        decoder = decoder.signed(Signer::new("secret", "time", "scope"), "seed", mode.has_trailer);
    }
    let (mut body, mut data) = (Bytes::copy_from_slice(body), Vec::new());
    let mut lengths = lengths.iter().cycle();
    while !body.is_empty() {
        let mut piece = body.split_to(body.len().min(*lengths.next().unwrap()));
        let input = piece.as_ptr_range();
        while let Some(decoded) = decoder.decode(&mut piece).map_err(|error| error.code)? {
            assert!(input.contains(&decoded.as_ptr()), "the data was copied");
            data.extend(decoded);
        }
    }
    Ok((data, decoder.finish().map_err(|error| error.code)?))
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn any_split_decodes_and_any_truncation_or_forgery_fails(
        chunks in vec(vec(any::<u8>(), 1..300), 0..5),
        (is_signed, has_trailer) in any::<(bool, bool)>(),
        lengths in vec(1_usize..400, 1..6),
        position: Index,
        flipped in 1_u8..,
    ) {
        let mode = Mode { is_signed, has_trailer };
        let (mut body, data) = (encode(&chunks, mode), chunks.concat());
        let size = data.len();
        let expected = Ok((data, has_trailer.then(|| "value".to_owned())));
        prop_assert_eq!(&decode(&body, size, mode, &lengths), &expected);
        prop_assert_eq!(decode(&body, size + 1, mode, &lengths), Err(S3Code::IncompleteBody));

        let position = position.index(body.len());
        for end in [position, body.len() - 1, body.len() - 2] {
            prop_assert_eq!(decode(&body[..end], size, mode, &lengths), Err(S3Code::IncompleteBody));
        }

        // Changing the case of a size or a name does not change the content.
        body[position] ^= flipped;
        let changed = decode(&body, size, mode, &lengths);
        prop_assert!(!is_signed || changed.is_err() || changed == expected);
    }
}

#[test]
fn malformed_framing_is_rejected() {
    let mode = Mode { is_signed: false, has_trailer: true };
    let trailer = |fields: &str| format!("1\r\na\r\n0\r\n{fields}\r\n");
    for (body, code) in [
        ("+1\r\n".to_owned(), S3Code::InvalidRequest),
        ("1\na".to_owned(), S3Code::InvalidRequest),
        ("10000000000000001\r\n".to_owned(), S3Code::InvalidRequest),
        ("0".repeat(MAX_HEADER + 1), S3Code::InvalidRequest),
        ("1\r\nab\r\n".to_owned(), S3Code::InvalidRequest),
        ("ffffffffffffffff\r\n".to_owned(), S3Code::IncompleteBody),
        (trailer(""), S3Code::MalformedTrailerError),
        (trailer("x-amz-checksum-sha1:a\r\n"), S3Code::MalformedTrailerError),
        (trailer(&format!("{CRC32}:a\r\nx-amz-acl:b\r\n")), S3Code::MalformedTrailerError),
        (trailer(&"a".repeat(MAX_TRAILER)), S3Code::MalformedTrailerError),
    ] {
        assert_eq!(decode(body.as_bytes(), 1, mode, &[7]), Err(code), "{body:?}");
    }
}
