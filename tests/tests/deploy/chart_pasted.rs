//! The commands of the page on regions, as somebody pastes them; folders stand in for clusters.

use std::{
    collections::BTreeSet,
    fs,
    io::Write as _,
    os::unix::fs::{PermissionsExt as _, symlink},
    path::PathBuf,
    process::{Command, Stdio},
};

use serde_json::Value;
use tempfile::TempDir;
use wcdn_tests::{
    deploy::told,
    helm::{self, Release},
};

/// `kubectl` and `helm` for clusters that are folders: in each a folder for a namespace, with a file for a secret, and the
/// values of a release.
const CLUSTERS: &str = r#"#!/bin/bash
set -eu
words=() file=/dev/null
while [ $# -gt 0 ]; do
  case $1 in
    --context | --kube-context) cluster=$2; shift ;;
    --namespace) namespace=$2; shift ;;
    --filename | --values) file=$2; shift ;;
    --from-file=*) file=${1#*=*=} ;;
    --output | --set) shift ;;
    --*) ;;
    *) words+=("$1") ;;
  esac
  shift
done
cd "$(dirname "$0")/../clusters/$cluster" 2>/dev/null || { echo "no cluster $cluster" >&2; exit 1; }
[[ $file == /* ]] || file=$OLDPWD/$file
case "${words[*]}" in
  "create namespace "*) mkdir -p "${words[2]}" ;;
  "create secret generic "*) cat "$file" >"$namespace/${words[3]}" ;;
  apply)
    awk -v folder="$namespace" '
      function save() { if (name) printf "%s", text >(folder "/" name); name = text = "" }
      /^---$/ { save(); next }
      /^  name: / { name = $2 }
      { text = text $0 "\n" }
      END { save() }' "$file" ;;
  "get secret "*) cat "$namespace/${words[2]}" ;;
  "install wcdn helm/wcdn" | "upgrade wcdn helm/wcdn") cat "$file" >"$namespace/values.yaml" ;;
  *) echo "nobody knows ${words[*]}" >&2; exit 1 ;;
esac
"#;

const REGIONS: [&str; 3] = ["us-west", "eu-west", "asia-pacific"];

/// The commands of these sections, one after the other.
fn commands(sections: &[&str]) -> String {
    let page = fs::read_to_string(helm::file("../docs/production/regions.md")).unwrap();
    let mut script = String::new();
    for section in sections {
        let (_, text) = page.split_once(&format!("\n## {section}\n")).unwrap();
        let text = text.split("\n## ").next().unwrap();
        for block in text.split("```console\n").skip(1) {
            let block = block.split("```").next().unwrap();
            script.extend(block.lines().map(|line| format!("{}\n", line.trim_start_matches("$ "))));
        }
    }
    script
}

/// Somebody's machine, with a way to three clusters.
struct Desk(TempDir);

impl Desk {
    fn new() -> Self {
        let home = tempfile::tempdir().unwrap();
        symlink(helm::file(""), home.path().join("helm")).unwrap();
        fs::create_dir(home.path().join("bin")).unwrap();
        for name in ["kubectl", "helm"] {
            let program = home.path().join("bin").join(name);
            fs::write(&program, CLUSTERS).unwrap();
            fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
        }
        let desk = Self(home);
        REGIONS.iter().for_each(|region| fs::create_dir_all(desk.cluster(region)).unwrap());
        desk
    }

    fn cluster(&self, region: &str) -> PathBuf {
        self.0.path().join("clusters").join(region)
    }

    /// Pastes them, and types a password where one is asked for. What is said if one fails.
    fn paste(&self, commands: &str) -> String {
        let path = format!("{}/bin:{}", self.0.path().display(), std::env::var("PATH").unwrap());
        let mut bash = Command::new("bash");
        bash.args(["-euc", commands]).current_dir(self.0.path());
        bash.env("PATH", path).env("HELM", helm::helm(4).get_program());
        let bash = bash.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut bash = bash.spawn().unwrap();
        // Whoever asks for nothing may have ended.
        let _unread = bash.stdin.take().unwrap().write_all(b"a password\n");
        told(bash.wait_with_output().unwrap())
    }

    /// Each region is installed, and has the secrets that its pods wait for; they share a key.
    fn has_all(&self) {
        let mut shared = BTreeSet::new();
        for region in REGIONS {
            let namespace = self.cluster(region).join("wcdn");
            let values = namespace.join("values.yaml");
            let mut options = vec!["--values", values.to_str().unwrap()];
            // In a cluster, the chart finds this Secret by itself.
            if namespace.join("wcdn-master-key").exists() {
                options.push("--set=encryption.existingSecret=wcdn-master-key");
            }
            let release = Release::with(&options);
            let made = release.all("Certificate").map(|one| &one["spec"]["secretName"]);
            let made: Vec<_> = made.collect();
            let waited_for = release.workloads().flat_map(secrets);
            for secret in waited_for.filter(|name| !made.contains(name)) {
                let file = namespace.join(secret.as_str().unwrap());
                let text = fs::read_to_string(&file).unwrap_or_default();
                assert!(!text.is_empty(), "{region} has no secret {secret}");
            }
            let keys = fs::read_to_string(namespace.join("wcdn-keys")).unwrap();
            shared.extend(
                keys.lines().find(|line| line.contains("cluster.key: ")).map(str::to_owned),
            );
        }
        assert_eq!(shared.len(), 1, "{shared:?}");
    }
}

/// The names of those that pods of a workload have among their files.
fn secrets(workload: &Value) -> impl Iterator<Item = &Value> {
    let volumes = workload["spec"]["template"]["spec"]["volumes"].as_array().unwrap();
    volumes.iter().map(|volume| &volume["secret"]["secretName"]).filter(|name| !name.is_null())
}

#[test]
fn three_regions_are_installed() {
    let desk = Desk::new();
    assert_eq!(desk.paste(&commands(&["Install three regions"])), "");
    desk.has_all();
}

#[test]
fn control_planes_of_several_regions_have_the_password_of_their_database() {
    let desk = Desk::new();
    assert_eq!(
        desk.paste(&commands(&["Control planes in several regions", "Install three regions"])),
        ""
    );
    desk.has_all();
    for region in &REGIONS[..2] {
        let secret = fs::read_to_string(desk.cluster(region).join("wcdn/wcdn-postgres")).unwrap();
        assert_eq!(secret, "a password");
    }
}

#[test]
fn a_region_that_was_installed_alone_gives_its_keys_to_the_others() {
    let desk = Desk::new();
    let namespace = desk.cluster("us-west").join("wcdn");
    fs::create_dir(&namespace).unwrap();
    let keys = ["--set=region=us-west", "--show-only=templates/keys.yaml"];
    let keys = helm::template(4, &keys).unwrap();
    fs::write(namespace.join("wcdn-keys"), &keys).unwrap();
    fs::write(namespace.join("wcdn-master-key"), "generated by the first install").unwrap();
    assert_eq!(desk.paste(&commands(&["Expand a single region", "Install three regions"])), "");
    desk.has_all();
    let now = fs::read_to_string(namespace.join("wcdn-keys")).unwrap();
    for key in keys.lines().filter(|line| line.contains(".key: ")) {
        assert!(now.contains(key), "{key} was there before");
    }
    assert!(now.contains("tls.crt: "), "{now}");
}
