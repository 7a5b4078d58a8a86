//! Files are found by the blob that they are, or were.

use super::*;
use crate::{
    files::{FileQuery, ListPosition},
    vaults::model::VaultScope,
};

on_both!(file_is_found_by_the_content_id_of_any_version);

async fn names(scene: &Scene, content: ContentId, reach: VaultScope) -> Vec<String> {
    let query = FileQuery { content: Some(content), ..FileQuery::all(reach) };
    let files = scene.store.list_files(&query, &ListPosition::default(), 9).await.unwrap().files;
    files.iter().map(|file| file.name.as_str().to_owned()).collect()
}

async fn file_is_found_by_the_content_id_of_any_version(on: Backend) {
    let scene = scene(on, false, true).await;
    for (name, n) in [("a", 1), ("b", 2), ("c", 1), ("a", 3)] {
        scene.upload(name, n, 0).await;
    }
    let alone = |n| ContentId::Blob(blob(n));
    let patch = |n: u8| ContentId::Patch(QuiltPatchId::new(blob(9), n.into(), 9).unwrap());
    assert!(
        names(&scene, alone(1), VaultScope::All).await.is_empty(),
        "nobody knows where it will be"
    );
    scene.certify(9, &[(1, patch(1)), (2, patch(2))], 40, 0).await;
    scene.certify(3, &[(3, alone(3))], 40, 0).await;
    for (content, expected) in [
        (patch(1), &["a", "c"][..]),
        (patch(2), &["b"]),
        (alone(9), &["a", "b", "c"]),
        (alone(3), &["a"]),
        (alone(1), &[]),
    ] {
        assert_eq!(names(&scene, content, VaultScope::All).await, expected, "{content}");
    }
    let another = VaultScope::Only { owners: vec!["ann".to_owned()], vaults: Vec::new() };
    assert!(names(&scene, patch(1), another).await.is_empty());
}
