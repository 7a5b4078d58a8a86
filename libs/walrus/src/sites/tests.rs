//! Tests of the client against prepared responses.

mod mock;

use prost::Message as _;
use tonic::Status;
use wcdn_types::pb::edge::v1::{WalrusRedirect, WalrusRoute};

use self::mock::{CHECKPOINT, Reply, error_page, exchange, message, status};
use super::{
    layout::tests::{blob_contents, resource_value, string},
    *,
};
use crate::sui::{
    self, BatchGetObjectsResponse, Bcs, DynamicField, Found, GetObjectResult,
    ListDynamicFieldsResponse, ListOwnedObjectsResponse, LookupNameResponse, NameRecord, Owner,
    Struct, Value,
};

const PACKAGE: ObjectId = ObjectId::from_bytes([0x26; 32]);
const SITE: ObjectId = ObjectId::from_bytes([0xa1; 32]);
const OTHER: ObjectId = ObjectId::from_bytes([0xb2; 32]);

fn observed<T>(value: T) -> Result<Observed<T>, SuiError> {
    Ok(Observed { value, checkpoint: Some(CHECKPOINT) })
}

fn is_malformed<T>(result: Result<T, SuiError>) -> bool {
    matches!(result, Err(SuiError::Malformed(_)))
}

fn bcs(bytes: &[u8]) -> Option<Bcs> {
    Some(Bcs { name: None, value: Some(Bytes::copy_from_slice(bytes)) })
}

fn site() -> Object {
    Object {
        object_id: Some(SITE.to_string()),
        version: Some(7),
        owner: Some(Owner { kind: Some(1), address: Some(OTHER.to_string()) }),
        object_type: Some(format!("{PACKAGE}::site::Site")),
        contents: bcs(&[SITE.as_bytes(), &string("Do\u{1b}cs\n")[..], &[0; 5]].concat()),
        previous_transaction: Some("Digest".to_owned()),
        display: None,
    }
}

fn batch(results: Vec<Found>) -> Reply {
    let objects = results.into_iter().map(|it| GetObjectResult { result: Some(it) }).collect();
    message(BatchGetObjectsResponse { objects })
}

fn item_error(code: Code) -> Found {
    Found::Error(sui::Status { code: code.into(), message: "reason".into() })
}

fn field(origin: &ObjectId, value_type: &str, key: &str, value: &[u8]) -> DynamicField {
    DynamicField {
        parent: Some(SITE.to_string()),
        field_id: None,
        name: bcs(&string(key)),
        value: bcs(value),
        value_type: Some(format!("{origin}::{value_type}")),
    }
}

async fn lookup(reply: Reply) -> Result<Observed<NameLookup>, SuiError> {
    let (result, path, _) = exchange(reply, async |it| it.lookup_name("docs.sui").await).await;
    assert_eq!(path, "/sui.rpc.v2.NameService/LookupName");
    result
}

#[tokio::test]
async fn service_info_reports_the_chain_and_its_progress() {
    let reply = message(GetServiceInfoResponse {
        chain: Some("mainnet".into()),
        checkpoint_height: Some(41),
        timestamp: Some(Timestamp { seconds: 5, nanos: 6_000_000 }),
    });
    let (result, path, _) = exchange(reply, async |it| it.service_info().await).await;
    assert_eq!(path, "/sui.rpc.v2.LedgerService/GetServiceInfo");
    let info = ServiceInfo { chain: "mainnet".into(), checkpoint: 41, timestamp_ms: Some(5_006) };
    assert_eq!(result, observed(info));
}

#[tokio::test]
async fn a_name_resolves_through_its_site_entry() {
    let reply = |name: &str, site: &str, seconds| {
        let record = NameRecord {
            id: Some(OTHER.to_string()),
            name: Some(name.into()),
            expiration_timestamp: Some(Timestamp { seconds, nanos: 0 }),
            data: [("walrus_site_id".into(), site.into())].into(),
        };
        message(LookupNameResponse { record: Some(record) })
    };
    let found = |site, expires_at_ms| {
        observed(NameLookup::Found(SuiNsRecord { id: Some(OTHER), site, expires_at_ms }))
    };
    let id = SITE.to_string();
    assert_eq!(lookup(reply("docs.sui", &id, 9)).await, found(Some(SITE), Some(9_000)));
    for seconds in [0, -1, i64::MAX] {
        assert_eq!(lookup(reply("docs.sui", "junk", seconds)).await, found(None, None));
    }
    assert!(is_malformed(lookup(reply("other.sui", &id, 9)).await));
    assert!(is_malformed(lookup(message(LookupNameResponse::default())).await));
}

#[tokio::test]
async fn only_the_message_distinguishes_an_expired_name_from_a_rate_limit() {
    for (reply, expected) in [
        (Status::resource_exhausted("name has expired"), observed(NameLookup::Expired)),
        (Status::resource_exhausted("too many requests"), Err(SuiError::RateLimited)),
        (Status::not_found(""), observed(NameLookup::NotFound)),
        (Status::unimplemented(""), Err(SuiError::Unimplemented)),
        (Status::invalid_argument("bad\u{1b}"), Err(SuiError::InvalidRequest("bad".into()))),
        (Status::internal("oops"), Err(SuiError::Unavailable("oops (Internal)".into()))),
    ] {
        assert_eq!(lookup(status(reply)).await, expected);
    }
}

#[tokio::test]
async fn a_proxy_error_never_means_that_a_name_is_missing() {
    assert_eq!(lookup(error_page(429)).await, Err(SuiError::RateLimited));
    for code in [400, 403, 404, 502] {
        let expected = SuiError::Unavailable(format!(
            "HTTP status {}",
            http::StatusCode::from_u16(code).unwrap()
        ));
        assert_eq!(lookup(error_page(code)).await, Err(expected));
    }
    assert!(matches!(lookup(error_page(200)).await, Err(SuiError::Unavailable(_))));
}

#[tokio::test]
async fn versions_must_match_the_requested_ids() {
    let versions =
        async |reply| exchange(reply, async |it| it.versions(&[SITE, OTHER]).await).await.0;
    let (found, missing) = (|| Found::Object(site()), || item_error(Code::NotFound));
    assert_eq!(versions(batch(vec![found(), missing()])).await, observed(vec![Some(7), None]));
    let unversioned = Found::Object(Object { version: None, ..site() });
    for results in [
        vec![found()],
        vec![found(), missing(), missing()],
        vec![missing(), found()],
        vec![unversioned, missing()],
    ] {
        assert!(is_malformed(versions(batch(results)).await));
    }
    for reply in [batch(vec![found(), item_error(Code::Internal)]), status(Status::not_found(""))] {
        assert!(matches!(versions(reply).await, Err(SuiError::Unavailable(_))));
    }
}

#[tokio::test]
async fn an_oversized_batch_is_not_sent() {
    let ids = vec![SITE; MAX_BATCH_OBJECTS + 1];
    let (result, path, _) = exchange(batch(vec![]), async |it| it.versions(&ids).await).await;
    let reason = "1001 objects exceed the limit of 1000".to_owned();
    assert_eq!((result, path.as_str()), (Err(SuiError::InvalidRequest(reason)), ""));
}

#[tokio::test]
async fn objects_are_sites_pointers_or_neither() {
    let read = async |result| {
        exchange(batch(vec![result]), async |it| it.site_object(&PACKAGE, &SITE).await).await.0
    };
    let pointing_to = |target: &str| {
        let entry = Value { string_value: Some(target.into()), struct_value: None };
        let fields = [("walrus site address".into(), entry)].into();
        let output = Some(Value { string_value: None, struct_value: Some(Struct { fields }) });
        Object { display: Some(sui::Display { output }), ..site() }
    };
    let docs = || ObjectKind::Site { name: "Docs".into() };
    let child = Some(Owner { kind: Some(2), address: Some(OTHER.to_string()) });
    let imitation = Some(format!("{OTHER}::site::Site"));
    for (object, owner, kind) in [
        (site(), Some(OTHER), docs()),
        (Object { owner: child, ..site() }, None, docs()),
        (pointing_to(&SITE.to_string()), Some(OTHER), docs()),
        (pointing_to("junk"), Some(OTHER), docs()),
        (pointing_to(&OTHER.to_string()), Some(OTHER), ObjectKind::Pointer(OTHER)),
        (Object { object_type: imitation, ..site() }, Some(OTHER), ObjectKind::Other),
    ] {
        let expected = SiteObject { version: 7, owner, kind };
        assert_eq!(read(Found::Object(object)).await, observed(Some(expected)));
    }
    assert_eq!(read(item_error(Code::NotFound)).await, observed(None));
    assert!(is_malformed(read(Found::Object(Object { object_type: None, ..site() })).await));
}

#[tokio::test]
async fn the_package_comes_from_the_type() {
    for (object_type, expected) in
        [("0x2::coin::Coin<0x3::a::A>", "0x2".parse().ok()), ("package", None)]
    {
        let object = Object { object_type: Some(object_type.into()), ..site() };
        let reply = batch(vec![Found::Object(object)]);
        let (result, ..) = exchange(reply, async |it| it.object_package(&SITE).await).await;
        assert_eq!(result, observed(expected));
    }
}

#[tokio::test]
async fn malformed_fields_are_counted_and_foreign_fields_are_not() {
    let file = resource_value(&[], "00");
    let dynamic_fields = vec![
        field(&PACKAGE, "site::Resource", "/a", &file),
        field(&PACKAGE, "site::Routes", "routes", b"\x02\x02/z\x02/a\x02/*\x02/b"),
        field(&OTHER, "redirects::Redirects", "redirects", b"\x01\x02/o\x02/a\x2d\x01"),
        field(&PACKAGE, "site::Resource", "/truncated", &file[..9]),
        field(&PACKAGE, "site::Routes", "routes", b"\x01"),
        field(&OTHER, "redirects::Redirects", "redirects", b"\x01"),
        field(&OTHER, "site::Resource", "/foreign", &file),
        field(&OTHER, "site::Routes", "routes", b"\x00"),
        field(&PACKAGE, "site::Routes", "backup", b"\x00"),
    ];
    let reply =
        message(ListDynamicFieldsResponse { dynamic_fields, next_page_token: Some("2".into()) });
    let (result, path, request) =
        exchange(reply, async |it| it.site_fields(&PACKAGE, &SITE, Some("1".into())).await).await;
    assert_eq!(path, "/sui.rpc.v2.StateService/ListDynamicFields");
    let request = ListDynamicFieldsRequest::decode(request).unwrap();
    assert_eq!((request.page_size(), request.page_token()), (1_000, &b"1"[..]));
    let expected = FieldsPage {
        resources: vec![layout::resource(&string("/a"), &file).unwrap()],
        routes: [("/z", "/a"), ("/*", "/b")]
            .map(|(pattern, target)| WalrusRoute { pattern: pattern.into(), target: target.into() })
            .into(),
        redirects: vec![WalrusRedirect {
            pattern: "/o".into(),
            location: "/a".into(),
            status: 301,
        }],
        ignored: 3,
        next: Some("2".into()),
    };
    assert_eq!(result, observed(expected));
}

#[test]
fn an_incomplete_or_unrelated_page_of_fields_fails() {
    let file = || field(&PACKAGE, "site::Resource", "/a", &resource_value(&[], "00"));
    let parse = |dynamic_fields| {
        let page = ListDynamicFieldsResponse { dynamic_fields, next_page_token: Some("".into()) };
        FieldsPage::parse(&PACKAGE, &SITE, page)
    };
    let full = parse(vec![file(); 1_000]).unwrap();
    assert_eq!((full.resources.len(), full.next), (1_000, None));
    for fields in [
        vec![file(); 1_001],
        vec![DynamicField { parent: Some(OTHER.to_string()), ..file() }],
        vec![DynamicField { name: None, ..file() }],
        vec![DynamicField { value: None, ..file() }],
        vec![DynamicField { value_type: None, ..file() }],
    ] {
        assert!(is_malformed(parse(fields)));
    }
}

#[tokio::test]
async fn owned_blobs_are_listed_by_type_and_owner() {
    let list = async |object, owner| {
        let reply =
            message(ListOwnedObjectsResponse { objects: vec![object], next_page_token: None });
        exchange(reply, async |it| it.owned_blobs(&PACKAGE, &owner, None).await).await
    };
    let (contents, blob_type) = (blob_contents("00"), Some(format!("{PACKAGE}::blob::Blob")));
    let blob = Object { object_type: blob_type.clone(), contents: bcs(&contents), ..site() };
    let (result, path, request) = list(blob.clone(), OTHER).await;
    assert_eq!(path, "/sui.rpc.v2.StateService/ListOwnedObjects");
    let request = ListOwnedObjectsRequest::decode(request).unwrap();
    assert_eq!((request.owner, request.object_type), (Some(OTHER.to_string()), blob_type));
    let blobs = vec![BlobObject {
        id: SITE,
        version: 7,
        owner: Some(OTHER),
        last_transaction: "Digest".to_owned(),
        blob: layout::blob(&contents).unwrap(),
    }];
    assert_eq!(result, observed(BlobsPage { blobs, next: None }));
    assert!(is_malformed(list(blob, SITE).await.0));
    assert!(is_malformed(list(Object { contents: bcs(&contents), ..site() }, OTHER).await.0));
}
