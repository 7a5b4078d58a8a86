//! Backups in released formats are recovered with their data.
//!
//! Each directory in `formats` was written by the commit that it is named after, with throwaway keys. Never regenerate one; add
//! another when the format changes.

use std::fs;

use wcdn_proto::pb::admin::v1::{SiteProtection, VersionState};
use wcdn_store::{
    files::model::FileName, keep_warm::model::KeepWarm, vaults::delivery::DeliverySettings,
};
use wcdn_tests::backups::{Deployment, RECOVER, content_of};

use super::{assert_mentions, read_keys};

/// Recovers the backups that `commit` wrote. Returns the stopped deployment and the report.
async fn recover(commit: &str) -> (Deployment, String) {
    let folder = format!("{}/tests/fleet/backups/formats/{commit}", env!("CARGO_MANIFEST_DIR"));
    let mut deployment = Box::pin(Deployment::create(|topology| topology.regions = 0)).await;
    deployment.destroy().await;
    deployment.seat.set("WCDN_BACKUP__DESTINATION", &format!("{folder}/backups"));
    let recovery_file = fs::read_to_string(format!("{folder}/recovery.txt")).unwrap();
    fs::write(deployment.path("recovery.txt"), &recovery_file).unwrap();

    let output = deployment.run(RECOVER, 0).await;
    assert!(!output.contains("Problems"), "{output}");
    assert!(read_keys(&deployment).iter().all(|key| recovery_file.contains(key.as_str())));
    (deployment, output)
}

/// Only catalog segments have the vaults, so all come back private. `was/p.txt` was stored while its vault was public.
#[tokio::test]
async fn the_format_of_6dc36c31_is_recovered() {
    let (deployment, _) = recover("6dc36c31").await;
    let store = deployment.open_store().await;
    store.upgrade_vaults().await.unwrap();
    for (vault, name, number, is_encrypted) in
        [("pub", "a.txt", 2, false), ("priv", "s.txt", 1, true), ("was", "p.txt", 1, false)]
    {
        let settings = store.vault(vault).await.unwrap().unwrap().settings;
        assert!(settings.delivery.hides_old_versions, "{vault}");
        assert!(settings.server_side_encryption, "{vault}");
        let name = FileName::parse(name).unwrap();
        let version = store.find_file_by_name(vault, &name).await.unwrap().unwrap().current;
        assert_eq!((version.number, version.stored.state), (number, VersionState::Certified));
        assert_eq!(version.encryption.is_some(), is_encrypted, "{vault}");
    }
    store.close().await;
}

/// The snapshot has the protected site, the warm vault and the split file `old.bin`. Only a later catalog segment has `new.bin`.
#[tokio::test]
async fn the_format_of_ad9f32b5_is_recovered() {
    let (deployment, output) = recover("ad9f32b5").await;
    assert_mentions(&output, &["a file key for 1 of 1 master keys"]);

    let store = deployment.open_store().await;
    let vault = store.vault("media").await.unwrap().unwrap();
    let delivery = DeliverySettings {
        resizes_images: true,
        strict_images: false,
        allowed_referrers: vec!["*.example.com".to_owned()],
        hides_old_versions: true,
    };
    assert_eq!(vault.settings.delivery, delivery);
    assert!(vault.settings.repacks && vault.settings.batch_delay_s == 7);
    assert_eq!(store.warm_summary(&vault.id).await.unwrap().unwrap().setting, KeepWarm::AllRegions);
    for name in ["old.bin", "new.bin"] {
        let name = FileName::parse(name).unwrap();
        let file = store.find_file_by_name("media", &name).await.unwrap().unwrap();
        let parts = store.split_parts(&file.id, 1).await.unwrap();
        let parts = Vec::from_iter(parts.iter().map(|part| (part.offset, part.length, part.state)));
        let certified = VersionState::Certified;
        assert_eq!(parts, [(0, 1 << 20, certified), (1 << 20, 1_000, certified)]);
    }
    let site = store.site("blog").await.unwrap().unwrap();
    assert_eq!(site.protection(), SiteProtection::All);
    let deploy = store.deploy(&site, &site.live).await.unwrap().unwrap();
    assert!(deploy.is_encrypted && deploy.files == 1);
    store.close().await;
}

/// The snapshot has both files named `old.txt`. Only a later catalog segment has `secret/new.txt`.
#[tokio::test]
async fn the_format_of_e811fd83_is_recovered() {
    let (deployment, output) = recover("e811fd83").await;
    assert_mentions(&output, &["vaults 2 files 3 ", "a file key for 1 of 1 master keys"]);
    let phases = [
        "Downloading the snapshot",
        "Applying catalog segments (1)",
        "pending uploads (1)",
        "Installing",
    ];
    assert_mentions(&output, &phases);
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
