//! The validators of repacked files.

use wcdn_proto::NameTarget;

use super::*;

on_both!(an_etag_with_a_patch_id_and_the_date_survive_repacks,);

async fn an_etag_with_a_patch_id_and_the_date_survive_repacks(on: Backend) {
    let scene = with_quilt(on).await;
    // This is the state of versions that an older control plane has written.
    scene.store.run("UPDATE versions SET etag_from_upload = 0").await;
    let paths = ["1".to_owned()];
    let details = async || {
        let mut names = scene.store.resolve_file_paths(&scene.vault.id, &paths).await.unwrap();
        match names.remove(0).leads_to {
            Some(NameTarget::Detailed(_, details)) => details,
            other => panic!("{other:?}"),
        }
    };
    let before = details().await;
    assert!(before.etag_id.is_empty());
    for (from, to) in [(OLD, NEW), (NEW, NEWEST)] {
        repack(&scene, from, to, &[1]).await;
        let after = details().await;
        assert_eq!(after.etag_id, content(OLD, 1).to_vec());
        assert_eq!(after.last_modified_s, before.last_modified_s);
    }
}
