use proptest::prelude::*;
use serde_json::{Value, json};
use wcdn_types::ContentId;

use super::*;

const BLOB: &str = "M4hsZGQ1oCktdzegB6HnI6Mi28S2nqOPHxK-W7_4BUk";
const PATCH: &str = "6XUOE-Q5-nAXHRifN6n9nomVDtHZQbGuAkW3PjlBuKoBAQDQAA";

fn file(dialect: Dialect, more: Value) -> RemoteFile {
    let vault = if dialect == Dialect::V1 { "vaultId" } else { "volumeId" };
    let mut json =
        json!({"id": "f-1", vault: "v-1", "parentId": "v-1", "name": "a.txt", "size": 17});
    json.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    parse_single_resource(json.to_string().as_bytes(), dialect).unwrap()
}

#[test]
fn v1_status_is_derived_from_timestamps() {
    let told = |more| file(Dialect::V1, more);
    assert_eq!(told(json!({"createdAt": "1735689600000"})).status, Status::Received);
    let encoded = told(json!({"encodedAt": "1735689600000", "blobId": BLOB}));
    assert_eq!((encoded.status, encoded.content_id()), (Status::Encoded, None));
    let stored = json!({"storedAt": "1735689600000", "blobId": BLOB, "quiltPatchId": PATCH});
    let stored = told(stored);
    assert_eq!(stored.status, Status::Stored);
    assert_eq!(stored.content_id(), Some(ContentId::Patch(PATCH.parse().unwrap())));
    let alone =
        told(json!({"storedAt": 1_735_689_600_000_u64, "certifiedEpoch": 3, "blobId": BLOB}));
    assert_eq!(alone.status, Status::Certified);
    assert_eq!(alone.content_id(), Some(ContentId::Blob(BLOB.parse().unwrap())));
    assert_eq!(told(json!({"status": "deleted", "storedAt": "1"})).status, Status::Trashed);
}

#[test]
fn the_second_dialect_has_ids_once_walrus_has_the_file() {
    let told = |more| file(Dialect::V2, more);
    assert_eq!(told(json!({"blobId": null, "quiltPatchId": null})).content_id(), None);
    assert_eq!(
        told(json!({"blobId": BLOB})).content_id(),
        Some(ContentId::Blob(BLOB.parse().unwrap()))
    );
}

#[test]
fn times_come_in_three_forms() {
    for time in
        [json!(1_735_689_600_000_u64), json!("1735689600000"), json!("2025-01-01T00:00:00Z")]
    {
        let file = file(Dialect::V1, json!({"createdAt": time, "expiresAt": null}));
        assert_eq!((file.created_ms, file.expires_ms), (Some(1_735_689_600_000), None), "{time}");
    }
}

#[test]
fn expiry_is_an_epoch_when_tusky_provides_it() {
    for epoch in [json!(60), json!("60")] {
        assert_eq!(file(Dialect::V1, json!({"endEpoch": epoch})).end_epoch, Some(60), "{epoch}");
    }
    assert_eq!(file(Dialect::V1, json!({"endEpoch": null})).end_epoch, None);
}

#[test]
fn malformed_file_entry_does_not_hide_others() {
    let odd =
        json!({"storedAt": "1", "blobId": "no id", "quiltPatchId": "0x7", "mimeType": "a/b\0"});
    let odd = file(Dialect::V1, odd);
    assert_eq!((odd.status, odd.content_id(), odd.media_type), (Status::Stored, None, None));
}

#[test]
fn encryption_passes_through() {
    let sealed = json!({"encryptedAesKey": "e30=", "numberOfChunks": 2, "chunkSize": 5_000_028});
    let expected = EncryptionParams { key: "e30=".to_owned(), chunks: 2, chunk_size: 5_000_028 };
    assert_eq!(file(Dialect::V1, sealed).sealing, Some(expected));
    assert_eq!(file(Dialect::V1, json!({"encryptedAesKey": ""})).sealing, None);
}

#[test]
fn root_entries_have_no_folder() {
    assert_eq!(file(Dialect::V1, json!({})).folder, None);
    let inside = file(Dialect::V1, json!({"parentId": "d-1"}));
    assert_eq!(inside.folder.unwrap().as_str(), "d-1");
}

#[test]
fn every_last_page_marker_ends_pagination() {
    let next = |more: &str| {
        let vault = r#"{"id":"v-1","name":"photos","encrypted":false}"#;
        let answer = format!(r#"{{"items":[{vault}]{more}}}"#);
        parse_page::<RemoteVault>(answer.as_bytes(), Dialect::V1).unwrap().next
    };
    for end in ["", r#","nextToken":null"#, r#","nextToken":"""#, r#","nextToken":"null""#] {
        assert_eq!(next(end), None, "{end}");
    }
    assert_eq!(next(r#","nextToken":"b2g""#).as_deref(), Some("b2g"));
    for (more, expected) in [("true", Some("c")), ("false", None)] {
        let answer = format!(r#"{{"data":[],"nextCursor":"c","hasMore":{more}}}"#);
        let page = parse_page::<RemoteVault>(answer.as_bytes(), Dialect::V2).unwrap();
        assert_eq!(page.next.as_deref(), expected);
    }
}

proptest! {
    #[test]
    fn no_answer_makes_the_parsers_panic(answer in "\\PC{0,200}") {
        prop_assert!(parse_single_resource::<RemoteFile>(answer.as_bytes(), Dialect::V1).is_err());
        prop_assert!(parse_page::<RemoteFolder>(answer.as_bytes(), Dialect::V2).is_err());
    }
}
