//! Backups in released formats are recovered with their data.
//!
//! Each directory in `formats` was written by the commit that it is named after, with throwaway keys. Never regenerate one; add
//! another when the format changes.

use std::fs;

use wcdn_proto::pb::admin::v1::VersionState;
use wcdn_store::files::model::FileName;
use wcdn_tests::backups::{Deployment, RECOVER, content_of};

use super::{assert_mentions, read_keys};

const E811FD83: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fleet/backups/formats/e811fd83");

/// The snapshot has both files named `old.txt`. Only a later catalog segment has `secret/new.txt`.
#[tokio::test]
async fn the_format_of_e811fd83_is_recovered() {
    let mut deployment = Box::pin(Deployment::create(|topology| topology.regions = 0)).await;
    deployment.destroy().await;
    deployment.seat.set("WCDN_BACKUP__DESTINATION", &format!("{E811FD83}/backups"));
    let recovery_file = fs::read_to_string(format!("{E811FD83}/recovery.txt")).unwrap();
    fs::write(deployment.path("recovery.txt"), &recovery_file).unwrap();

    let output = deployment.run(RECOVER, 0).await;
    assert!(!output.contains("Problems"), "{output}");
    assert_mentions(&output, &["vaults 2 files 3 ", "a file key for 1 of 1 master keys"]);
    let phases = [
        "Downloading the snapshot",
        "Applying catalog segments (1)",
        "pending uploads (1)",
        "Installing",
    ];
    assert_mentions(&output, &phases);
    assert!(read_keys(&deployment).iter().all(|key| recovery_file.contains(key.as_str())));
    let spool = deployment.files_in("control-plane/control-plane.db.spool");
    assert!(spool.iter().any(|path| fs::read(path).unwrap() == content_of("pending/old.txt")));

    let store = deployment.open_store().await;
    for (name, blob) in [
        ("old.txt", "QLGHCzRjGg61y603ap9ztek2vNR2nNHw2jC0bEyMr9o"),
        ("new.txt", "bQQtwdIl7ol8U93Y6GcSd0GDQObXEPewZ3ECXYR8lZ0"),
    ] {
        let name = FileName::parse(name).unwrap();
        let version = store.find_file_by_name("secret", &name).await.unwrap().unwrap().current;
        assert_eq!(version.blob.to_string(), blob);
        assert_eq!(version.stored.state, VersionState::Certified);
        assert!(version.encryption.is_some());
    }
    store.close().await;
}
