use ChecksumAlgorithm::*;
use S3Code::*;

use super::*;

// Computed with Python's hashlib and zlib, for a part of 5 MiB of "a" and a part "b".
const FIRST_CRC: &str = "r/zBbw==";
const LAST_CRC: &str = "cb7v+Q==";
const FULL_CRC: &str = "rBxv8Q==";
const COMPOSITE_CRC: &str = "dYPmEQ==-2";

fn crc(value: &str) -> ObjectChecksum {
    ObjectChecksum { algorithm: Crc32, value: value.into() }
}

fn stored() -> Vec<Part> {
    let part = |number: u8, size, checksum: Option<&str>| Part {
        number: number.into(),
        spool: format!("entry{number}"),
        size,
        md5: [number; 16],
        checksum: checksum.map(crc),
        created_at_ms: 0,
    };
    vec![
        part(1, MIN_PART_BYTES, Some(FIRST_CRC)),
        part(2, MIN_PART_BYTES - 1, None),
        part(3, 1, Some(LAST_CRC)),
    ]
}

fn request(numbers: &[u32]) -> CompleteRequest {
    let listed = |&number: &u32| ListedPart {
        number,
        etag: format!("{number:02x}").repeat(16),
        checksums: vec![],
    };
    CompleteRequest { parts: numbers.iter().map(listed).collect(), ..CompleteRequest::default() }
}

fn validate(request: &CompleteRequest, is_composite: Option<bool>) -> Result<Assembly, S3Code> {
    let checksum = is_composite.map(|is_composite| ChecksumMode { algorithm: Crc32, is_composite });
    let settings = UploadSettings { checksum, ..UploadSettings::default() };
    request.validate(&settings, &stored()).map_err(|error| error.code)
}

#[test]
fn an_ascending_subset_of_the_parts_forms_the_object() {
    let assembly =
        validate(&CompleteRequest { size: Some(MIN_PART_BYTES + 1), ..request(&[1, 3]) }, None)
            .unwrap();
    assert_eq!(assembly.sources, [("entry1".to_owned(), MIN_PART_BYTES), ("entry3".to_owned(), 1)]);
    assert_eq!(assembly.details.etag, "f0bcf233bc7a1938a18571a43cb5c60f-2");
    assert_eq!(assembly.details.checksum, None);
    assert_eq!(assembly.details.parts[1], ObjectPart { size: 1, checksum: None });
}

#[test]
fn invalid_part_lists_get_the_error_codes_of_s3() {
    let with_etag = |etag: &str| {
        let mut request = request(&[1]);
        request.parts[0].etag = etag.into();
        request
    };
    let mut wrong_checksum = request(&[1]);
    wrong_checksum.parts[0].checksums.push(crc(LAST_CRC));
    for (request, code) in [
        (request(&[]), MalformedXML),
        (request(&[3, 1]), InvalidPartOrder),
        (request(&[1, 1]), InvalidPartOrder),
        (request(&[0]), InvalidPart),
        (request(&[2, 4]), InvalidPart),
        (with_etag(&"03".repeat(16)), InvalidPart),
        (with_etag("é"), InvalidPart),
        (wrong_checksum, InvalidPart),
        (request(&[2, 3]), EntityTooSmall),
        (CompleteRequest { size: Some(2), ..request(&[3]) }, InvalidRequest),
    ] {
        assert_eq!(validate(&request, None).unwrap_err(), code, "{request:?}");
    }
}

#[test]
fn object_checksums_are_computed_and_compared() {
    let (composite, full) = (Some(true), Some(false));
    let bare = request(&[1, 3]);
    let mut listed = bare.clone();
    listed.parts[0].checksums.push(crc(FIRST_CRC));
    listed.parts[1].checksums.push(crc(LAST_CRC));
    let declare = |request: &CompleteRequest, value: &str| CompleteRequest {
        checksum: Some(crc(value)),
        ..request.clone()
    };
    let sha1 = Some(ObjectChecksum { algorithm: Sha1, value: FULL_CRC.into() });
    for (request, mode, expected) in [
        (listed.clone(), composite, Ok(COMPOSITE_CRC)),
        (declare(&listed, COMPOSITE_CRC), composite, Ok(COMPOSITE_CRC)),
        (declare(&listed, COMPOSITE_CRC.trim_end_matches("-2")), composite, Ok(COMPOSITE_CRC)),
        (declare(&listed, &COMPOSITE_CRC.replace("-2", "-3")), composite, Err(BadDigest)),
        (declare(&bare, "bad"), composite, Err(BadDigest)),
        (bare.clone(), composite, Err(InvalidRequest)),
        (bare.clone(), full, Ok(FULL_CRC)),
        (declare(&bare, FULL_CRC), full, Ok(FULL_CRC)),
        (declare(&bare, LAST_CRC), full, Err(BadDigest)),
        (CompleteRequest { is_composite: composite, ..bare.clone() }, full, Err(BadDigest)),
        (CompleteRequest { checksum: sha1, ..bare.clone() }, full, Err(InvalidRequest)),
        (declare(&bare, FULL_CRC), None, Ok(FULL_CRC)),
        (declare(&request(&[1, 2]), FULL_CRC), None, Err(InvalidRequest)),
    ] {
        let actual = validate(&request, mode).map(|assembly| assembly.details.checksum.unwrap());
        assert_eq!(actual, expected.map(crc), "{request:?}, {mode:?}");
    }
}

#[test]
fn each_algorithm_accepts_only_its_checksum_types() {
    let types = |algorithm| {
        [None, Some(true), Some(false)]
            .map(|it| checksum_mode(algorithm, it).ok().map(|mode| mode.is_composite))
    };
    assert_eq!(types(Crc32c), [Some(true), Some(true), Some(false)]);
    assert_eq!(types(Crc64Nvme), [Some(false), None, Some(false)]);
    assert_eq!(types(Sha256), [Some(true), Some(true), None]);
}
