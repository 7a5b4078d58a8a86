//! The master key is created once, never replaced, and given only to control planes.

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path, process::Command};

use serde_json::json;
use wcdn_tests::{
    deploy::{Deployment, file, told},
    helm::{self, Release},
    script::ScriptedOrigin,
};

const GENERATED: &str = "\n  master.key: ";
const MOUNTED: &str = "secretName: wcdn-master-key";

/// Renders the chart against a Kubernetes API that can list Secrets, and has at most the master key. With `--is-upgrade`,
/// it also has a control plane that is configured with that key.
pub(crate) async fn render_online(has_key: bool, options: &[&str]) -> Result<String, String> {
    let is_installed = options.contains(&"--is-upgrade");
    let api = ScriptedOrigin::start(move |head: &str| {
        let (status, body) = match head.split([' ', '?']).nth(1).unwrap_or_default() {
            "/api/v1" | "/apis/apps/v1" | "/apis/autoscaling/v2" => {
                let secrets = json!({"name": "secrets", "kind": "Secret", "namespaced": true});
                let configs =
                    json!({"name": "configmaps", "kind": "ConfigMap", "namespaced": true});
                ("200 OK", json!({"kind": "APIResourceList", "resources": [secrets, configs]}))
            }
            "/api/v1/namespaces/wcdn/secrets" => {
                ("200 OK", json!({"apiVersion": "v1", "kind": "SecretList", "items": []}))
            }
            "/api/v1/namespaces/wcdn/secrets/wcdn-master-key" if has_key => (
                "200 OK",
                json!({"apiVersion": "v1", "kind": "Secret", "data": {"master.key": "AA=="}}),
            ),
            "/api/v1/namespaces/wcdn/configmaps/wcdn-control-plane" if is_installed => {
                let data = json!({"control-plane.toml": "/run/secrets/master-key/master.key"});
                ("200 OK", json!({"apiVersion": "v1", "kind": "ConfigMap", "data": data}))
            }
            _ => ("404 Not Found", json!({})),
        };
        let body = body.to_string();
        let head = format!("HTTP/1.1 {status}\r\ncontent-type: application/json\r\n");
        format!("{head}content-length: {}\r\nconnection: close\r\n\r\n{body}", body.len())
            .into_bytes()
    })
    .await;
    let url = api.url();
    helm::template(3, &[&["--dry-run=server", "--kube-apiserver", &url], options].concat())
}

#[tokio::test(flavor = "multi_thread")]
async fn chart_generates_a_key_only_if_the_cluster_has_none() {
    for (has_key, values, generated, mounted) in [
        (false, "region=us-west", true, true),
        (false, "region=us-west,encryption=null", true, true),
        (true, "region=us-west", false, true),
        (true, "region=us-west,keys.existingSecret=shared", false, true),
        (false, "region=us-west,encryption.existingSecret=mine", false, false),
    ] {
        let manifests = render_online(has_key, &["--set", values]).await.unwrap();
        let actual = (manifests.contains(GENERATED), manifests.contains(MOUNTED));
        assert_eq!(actual, (generated, mounted), "{has_key}, {values}");
    }
}

#[test]
fn offline_render_never_generates_a_key() {
    let manifests = helm::template(4, &["--set=region=us-west"]).unwrap();
    assert!(!manifests.contains(GENERATED) && manifests.contains(MOUNTED));
}

#[test]
fn chart_gives_both_keys_to_control_planes_only() {
    let release = Release::with(&[
        "--set=region=us-west,encryption.existingSecret=key-2,encryption.previousSecret=key-1",
    ]);
    for workload in release.workloads() {
        let name = &workload["metadata"]["name"];
        for secret in ["key-1", "key-2"] {
            assert_eq!(workload.to_string().contains(secret), name == "wcdn-control-plane");
        }
    }
    let config = release.find("ConfigMap", "wcdn-control-plane").unwrap().to_string();
    assert!(config.contains("/run/secrets/master-key/master.key"), "{config}");
    assert!(config.contains("/run/secrets/previous-master-key/master.key"), "{config}");
}

#[test]
fn compose_gives_the_key_to_control_planes_only() {
    let compose = Deployment::make().compose();
    assert_eq!(compose["secrets"]["master.key"]["file"], "./secrets/master.key");
    for (name, service) in compose["services"].as_object().unwrap() {
        let has_key = service["secrets"].to_string().contains("master.key");
        assert_eq!(has_key, name.starts_with("control-plane-"), "{name}");
    }
}

/// Runs the script of `wcdn-master-key.service`, and returns the control plane's variables.
fn run_setup(directory: &Path, config: &str) -> String {
    fs::write(directory.join("control-plane.toml"), config).unwrap();
    let output = Command::new(file("systemd/master-key")).arg(directory).output().unwrap();
    assert_eq!(told(output), "");
    fs::read_to_string(directory.join("encryption.env")).unwrap_or_default()
}

#[test]
fn package_creates_the_key_once() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("master.key");
    assert!(run_setup(directory.path(), "").contains("WCDN_ENCRYPTION__MASTER_KEY_FILE="));
    let key = fs::read_to_string(&path).unwrap();
    assert_eq!((key.len(), path.metadata().unwrap().permissions().mode() & 0o777), (64, 0o600));
    assert!(!run_setup(directory.path(), "").contains("PREVIOUS"));
    assert_eq!(fs::read_to_string(&path).unwrap(), key);

    fs::rename(&path, directory.path().join("previous-master.key")).unwrap();
    assert!(run_setup(directory.path(), "").contains("PREVIOUS_MASTER_KEY_FILE="));
    assert!(!path.exists(), "a lost key must not be generated again");
}

#[test]
fn package_creates_no_key_for_a_shared_database_or_a_custom_path() {
    for config in ["store.url = 'postgres://db/wcdn'", "encryption.master_key_file = '/key'"] {
        let directory = tempfile::tempdir().unwrap();
        assert_eq!(run_setup(directory.path(), config), "");
        assert!(!directory.path().join("master.key").exists(), "{config}");
    }
}
