//! The limit on list entries in operator requests.

use proptest::prelude::*;
use prost::{Message as _, Name};
use tonic::Status;
use wcdn_types::codec::{MAX_ENTRIES, RequestTable as _, count};

use crate::pb::{Requests, admin::v1 as admin};

fn counted<M: Name>(bytes: &[u8]) -> Result<usize, Status> {
    let mut entries = 0;
    count(bytes, Requests::fields_of::<M>(), &mut entries).map(|()| entries)
}

#[test]
fn entries_of_nested_lists_and_maps_are_added_up() {
    let file = admin::ListedFile { tags: vec![String::new(); 3], ..Default::default() };
    let import = admin::ImportFilesRequest { files: vec![file; 2], ..Default::default() };
    assert_eq!(counted::<admin::ImportFilesRequest>(&import.encode_to_vec()).unwrap(), 8);
    let metadata = [("a", "1"), ("b", "2")].map(|(a, b)| (a.to_owned(), b.to_owned())).into();
    let head = admin::UploadHead { metadata, ..Default::default() };
    let part = Some(admin::upload_file_request::Part::Head(head));
    // Protobuf merges a message that occurs twice.
    let twice = admin::UploadFileRequest { part }.encode_to_vec().repeat(2);
    assert_eq!(counted::<admin::UploadFileRequest>(&twice).unwrap(), 4);
}

#[test]
fn the_entry_past_the_limit_is_rejected_with_its_field() {
    let purge = |count| {
        let request = admin::PurgeRequest { ids: vec![String::new(); count], ..Default::default() };
        counted::<admin::PurgeRequest>(&request.encode_to_vec())
    };
    assert_eq!(purge(MAX_ENTRIES).unwrap(), MAX_ENTRIES);
    let status = purge(MAX_ENTRIES + 1).unwrap_err();
    assert_eq!(status.code(), tonic::Code::InvalidArgument);
    assert!(status.message().starts_with("ids has too many entries"), "{status}");
}

#[test]
fn responses_are_not_limited() {
    assert!(Requests::fields_of::<admin::ListFilesResponse>().is_empty());
}

proptest! {
    #[test]
    fn counting_accepts_every_message_that_decodes(
        bytes in prop::collection::vec(prop_oneof![0..40_u8, any::<u8>()], 0..12),
    ) {
        let entries = counted::<admin::ImportFilesRequest>(&bytes);
        if let Ok(request) = admin::ImportFilesRequest::decode(&bytes[..]) {
            let expected: usize = request.files.iter().map(|file| 1 + file.tags.len()).sum();
            prop_assert_eq!(entries.unwrap(), expected);
        }
    }
}
