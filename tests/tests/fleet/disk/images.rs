//! Resized images on the disk tier.

use wcdn_tests::sites;

use super::DiskFleet;
use crate::images::{JOBS, PHOTO, create_vaults, png_size, store};

#[tokio::test]
async fn a_resized_image_survives_a_restart_unless_it_is_encrypted_or_the_widths_changed() {
    let mut fleet = DiskFleet::start(sites::configure).await;
    create_vaults(&fleet).await;
    let path = |vault: &str| format!("/cdn/n/{vault}/a.jpg?width=64&format=png");
    for vault in ["plain", "encrypted"] {
        store(&fleet, vault, "a.jpg", PHOTO).await;
        assert_eq!(png_size(&fleet.get(&path(vault)).await), [64, 48]);
    }
    let square = format!("{}&height=64&fit=cover", path("plain"));
    assert_eq!(png_size(&fleet.get(&square).await), [64, 64]);

    fleet.restart(0, |_| {}).await;
    let cropped = fleet.get(&square).await;
    assert_eq!(png_size(&cropped), [64, 64]);
    assert_eq!(cropped.header("x-source"), "disk");
    assert_eq!(fleet.get(&path("plain")).await.header("x-source"), "disk");
    assert_eq!(png_size(&fleet.get(&path("encrypted")).await), [64, 48]);
    assert_eq!(fleet.metric(JOBS, "resized").await, 1.0);

    fleet.restart(0, |config| config.images.widths = vec![80]).await;
    assert_eq!(png_size(&fleet.get(&path("plain")).await), [80, 60]);
    fleet.stop().await;
}
