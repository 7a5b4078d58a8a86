//! The validators of cached versions, and their certification.

use super::*;

fn content(byte: u8) -> ContentId {
    ContentId::Blob(BlobId::from_bytes([byte; 32]))
}

fn named_file(byte: u8) -> NamedFile {
    NamedFile { content: content(byte), file: "fil_1".into(), version: 1, media_type: "a/b".into() }
}

fn details(byte: u8) -> event::FileDetails {
    let upload = event::UploadedBytes {
        id: vec![byte; 32].into(),
        digest: vec![byte; 32].into(),
        ..Default::default()
    };
    event::FileDetails { upload: Some(upload), revision: 1, ..Default::default() }
}

fn certified(path: &str, details: event::FileDetails) -> Name {
    moved(path, Some(NameTarget::Detailed(Some(named_file(9)), details.into())))
}

#[test]
fn validators_survive_the_encoding_for_peers_and_checkpoints() {
    let etag_id = content(1).to_vec().into();
    let sent = event::FileDetails { etag_id, etag_suffix: 0xab, last_modified_s: 7, ..details(1) };
    let version = FileVersion::with_details(Some(&named_file(9)), &sent).unwrap();
    assert_eq!(version.etag().to_str().unwrap(), format!("\"{}_000000ab\"", content(1)));
    assert_eq!(version.last_modified().unwrap().seconds(), 7);
    assert_eq!(version.last_modified().unwrap().header(), "Thu, 01 Jan 1970 00:00:07 GMT");
    let decoded = Name::from_wire(&version.to_wire(key("a"))).unwrap();
    assert_eq!(FileVersion::from_target(&decoded.leads_to.unwrap()), Some(version));
}

#[tokio::test]
async fn a_download_learns_only_the_certification_of_its_own_bytes() {
    let names = names(at(1));
    let pending = event::FileDetails { pending: Some(named_file(1).to_wire()), ..details(1) };
    let version = Arc::new(FileVersion::with_details(None, &pending).unwrap());
    names.watch_certification(&version);
    names.apply_event(&[certified("a", details(2))], at(2));
    assert_eq!(version.certified_as(), None);
    names.apply_event(&[certified("a", details(1))], at(3));
    assert_eq!(version.certified_as(), Some(content(9)));
}

fn split_details(count: usize) -> event::FileDetails {
    let parts = vec![event::SplitPart { id: vec![3; 32].into(), size: 5 }; count];
    event::FileDetails { split: Some(event::SplitFile { parts }), ..details(1) }
}

#[tokio::test]
async fn parts_reach_downloads_and_peers_and_are_looked_up_if_an_event_omits_them() {
    let names = names(at(1));
    let pending = event::FileDetails { pending: Some(named_file(1).to_wire()), ..details(1) };
    let download = Arc::new(FileVersion::with_details(None, &pending).unwrap());
    names.watch_certification(&download);
    names.apply_event(&[certified("a", split_details(2))], at(2));
    assert_eq!(download.split().unwrap().length(), 10);

    let cached = names.files.find(&key("a")).unwrap().leads_to.unwrap();
    let decoded = Name::from_wire(&cached.to_wire(key("a"))).unwrap();
    assert_eq!(FileVersion::from_target(&decoded.leads_to.unwrap()).unwrap(), *cached);

    names.apply_event(&[certified("a", split_details(0))], at(3));
    assert!(names.files.find(&key("a")).is_none());
}

#[tokio::test]
async fn the_first_session_evicts_names_without_a_date() {
    let names = names(at(1));
    let dated = event::FileDetails { last_modified_s: 7, ..details(1) };
    names.apply_event(&[certified("old", details(1)), certified("new", dated)], at(2));
    names.on_session_start(0);
    assert!(names.files.find(&key("old")).is_none());
    assert!(names.files.find(&key("new")).is_some());
}

#[tokio::test]
async fn a_type_that_an_older_release_dropped_is_looked_up_again() {
    let long = format!("application/{}", "x".repeat(115));
    let types = [("dropped", ""), ("unknown", NamedFile::UNKNOWN_MEDIA_TYPE), ("long", &long)];
    let event = types.map(|(path, media)| {
        moved(path, Some(NameTarget::File(NamedFile { media_type: media.into(), ..named_file(1) })))
    });
    let names = names(at(1));
    let cached = |path: &str| names.files.find(&key(path)).and_then(|entry| entry.leads_to);
    let are_cached = || types.map(|(path, _)| cached(path).is_some());

    names.apply_event(&event, at(2));
    for (name, (path, _)) in event.iter().zip(types) {
        let saved = Name::from_wire(&cached(path).unwrap().to_wire(key(path))).unwrap();
        assert_eq!(saved, *name, "checkpoints and peers get the same type");
    }
    names.on_session_start(0);
    assert_eq!(are_cached(), [false, true, true]);
    names.apply_event(&event, at(3));
    assert_eq!(are_cached(), [false, true, true]);
    assert_eq!(cached("long").unwrap().media.as_ref().unwrap().as_str(), long);
    assert_eq!(cached("unknown").unwrap().media, None);
}
