//! What the chart tells the programs, as they read it.

use wcdn_tests::{
    deploy::told,
    helm::{self, Release, programs},
};

#[test]
fn each_rendered_config_passes_check_config() {
    let mut checked = 0;
    for release in helm::releases() {
        for container in programs(release) {
            let mut check = container.command();
            let said = told(check.arg("--check-config").output().unwrap());
            let config = container.config();
            assert_eq!(said, "", "{}:\n{config}", container.image);
            checked += 1;
        }
    }
    assert!(checked > 20, "{checked}");
}

/// Helm has no function for keys of Ed25519.
#[test]
fn the_public_key_that_edges_get_follows_from_the_one_that_signs() {
    let containers = programs(&Release::with(&["--set=region=us-west"]));
    let of = |image: &str| containers.iter().find(|one| one.image == image).unwrap();
    let output = of("wcdn-control-plane").command().arg("issuer-key").output().unwrap();
    let key = String::from_utf8(output.stdout).unwrap();
    let told = &of("wcdn-node").variables["WCDN_GOSSIP__ISSUER_KEYS"];
    assert_eq!(*told, format!("[\"{}\"]", key.trim()));
}
