use super::*;

fn patched(patch: &str) -> admin::UpdateFileRequest {
    let metadata = [("by", "Ann"), ("place", "Rome")];
    let metadata = metadata.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    let before = admin::File { revision: 3, metadata, ..admin::File::default() };
    serde_json::from_str::<FilePatch>(patch).unwrap().into_request(&before)
}

#[test]
fn needs_operator_is_omitted_when_false() {
    let told = |needs_operator| {
        let version = admin::Version { needs_operator, ..admin::Version::default() };
        serde_json::to_value(Version::from(version)).unwrap().get("needsOperator").cloned()
    };
    assert_eq!((told(true), told(false)), (Some(serde_json::Value::Bool(true)), None));
}

#[test]
fn omitted_field_is_unchanged_and_null_clears_it() {
    let nothing = patched("{}");
    assert_eq!((nothing.tags, nothing.metadata, nothing.revision), (None, None, 3));
    assert_eq!(patched("{\"tags\":null}").tags, Some(admin::Tags::default()));
    assert_eq!(patched("{\"metadata\":null}").metadata, Some(admin::Metadata::default()));
    let some = patched("{\"metadata\":{\"place\":null,\"year\":\"2026\"}}").metadata.unwrap();
    let mut some: Vec<_> = some.metadata.into_iter().collect();
    some.sort();
    assert_eq!(some, [("by".into(), "Ann".into()), ("year".into(), "2026".into())]);
}

#[test]
fn a_deletion_is_running_until_its_change_is_committed() {
    for (committed_at_ms, running) in [(0, Some(true)), (1, None)] {
        let change = Some(admin::Change { committed_at_ms, ..admin::Change::default() });
        let response = admin::DeleteFilesResponse { change, ..Default::default() };
        assert_eq!(serde_json::json!(DeletedFiles::from(response))["running"].as_bool(), running);
    }
}
