//! An upgrade with removed settings or without a master key stops before it changes anything, and says what to do.

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::Command,
};

use tempfile::TempDir;
use wcdn_tests::{
    deploy::{file, told},
    helm,
    program::program,
};

use crate::master_key::render_online;

pub(crate) const REMOVED: [&str; 5] = [
    "api.require_explicit_targets",
    "tenants.reject_unknown",
    "uploads.encrypt_private",
    "storing.renew_by_default",
    "storing.batch_by_default",
];

/// The removed settings, as `init` wrote them.
const OLD_CONFIG: &str = "[api]\nrequire_explicit_targets = true\n[tenants]\nreject_unknown = true\n\
    [storing]\nrenew_by_default = true\nbatch_by_default = true\n[uploads]\nencrypt_private = true\n";

const CONFIG: &str = "etc/wcdn/control-plane.toml";
const EDGE_CONFIG: &str = "etc/wcdn/edge.toml";
const MASTER_KEY: &str = "etc/wcdn/master.key";
const DROP_IN: &str = "etc/systemd/system/wcdn-control-plane.service.d/own.conf";
const POSTGRES: &str = "[store]\nurl = 'postgres://db/wcdn'\n";
const KEY: &str = "9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60\n";

/// Paths and their contents.
type Files<'a> = &'a [(&'a str, &'a str)];

fn directory_with(files: Files<'_>) -> TempDir {
    let root = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let path = root.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    root
}

#[test]
fn the_package_checks_settings_and_the_master_key() {
    let own_key = "encryption.master_key_file = '/srv/key'";
    let managed = "master_key_file = '/other' # managed by wcdn-master-key.service";
    #[rustfmt::skip]
    let cases: &[(Files<'_>, &str)] = &[
        (&[], ""),
        (&[(CONFIG, "")], ""),
        (&[(CONFIG, "# encrypt_private = true\n[[sso.roles]]\ntenants = ['a']")], ""),
        (&[(CONFIG, "[ api ]")], "control-plane.toml:1:[ api ]"),
        (&[(CONFIG, "uploads = { encrypt_private = false }")], "were removed"),
        (&[(CONFIG, ""), (DROP_IN, "Environment=A=hunter2 WCDN_TENANTS__REJECT_UNKNOWN=true")], "own.conf:1:WCDN_TENANTS__REJECT_UNKNOWN"),
        (&[(CONFIG, ""), (DROP_IN, "EnvironmentFile=-/vars"), ("vars", "WCDN_UPLOADS__ENCRYPT_PRIVATE=true")], "vars:1:"),
        (&[(DROP_IN, "Environment=WCDN_CONFIG=/own.toml"), ("own.toml", OLD_CONFIG)], "own.toml:9:encrypt_private"),
        (&[(EDGE_CONFIG, "[verify]\nmode = 'strict' # not mode = 'auto'")], ""),
        (&[(EDGE_CONFIG, "[verify]\nmode = \"auto\"")], "edge.toml:2:mode"),
        (&[(EDGE_CONFIG, ""), ("etc/systemd/system/wcdn-node.service", "Environment=WCDN_VERIFY__MODE=auto")], "verify.mode was removed"),
        (&[(CONFIG, POSTGRES)], "openssl rand -hex 32"),
        (&[(CONFIG, ""), (DROP_IN, "Environment=WCDN_STORE__URL=postgres://a:hunter2@db/wcdn")], "There is no master key"),
        (&[(CONFIG, POSTGRES), (MASTER_KEY, KEY)], ""),
        (&[(CONFIG, managed), (MASTER_KEY, KEY)], ""),
        (&[(CONFIG, managed), ("etc/wcdn/encryption.env", "")], "Restore it"),
        (&[(CONFIG, ""), (MASTER_KEY, "hunter2")], "missing or invalid"),
        (&[(CONFIG, ""), (MASTER_KEY, KEY), ("etc/wcdn/cluster.key", KEY)], "equals the cluster key"),
        (&[(CONFIG, own_key), (MASTER_KEY, KEY)], "/srv/key is missing"),
        (&[(CONFIG, own_key), ("srv/key", KEY)], ""),
    ];
    for (files, expected) in cases {
        let root = directory_with(files);
        let mut preinst = Command::new(file("debian/preinst"));
        let error = told(preinst.arg("upgrade").env("DPKG_ROOT", root.path()).output().unwrap());
        assert_eq!(error.is_empty(), expected.is_empty(), "{files:?}: {error}");
        assert!(error.contains(expected), "{files:?}: {error}");
        assert!(!error.contains("hunter2") && !error.contains(KEY.trim()), "{error}");
    }
}

/// Builds a package that has the real `preinst`, and one file that contains its version.
fn build_package(directory: &Path, version: &str) -> PathBuf {
    let control = format!(
        "Package: wcdn\nVersion: {version}\nArchitecture: all\nMaintainer: Nobody <a@example.com>\n\
         Description: test\n"
    );
    let tree = directory_with(&[("DEBIAN/control", &control), ("program", version)]);
    fs::copy(file("debian/preinst"), tree.path().join("DEBIAN/preinst")).unwrap();
    fs::set_permissions(tree.path().join("DEBIAN"), fs::Permissions::from_mode(0o755)).unwrap();
    let package = directory.join(format!("{version}.deb"));
    let mut build = Command::new("dpkg-deb");
    build.args(["--root-owner-group", "--build"]).arg(tree.path()).arg(&package);
    assert_eq!(told(build.output().unwrap()), "");
    package
}

#[test]
fn dpkg_keeps_the_old_programs_until_the_listed_lines_are_deleted() {
    let root = directory_with(&[(CONFIG, OLD_CONFIG), ("var/lib/dpkg/status", "")]);
    let root = root.path();
    let install = |version: &str| {
        let mut dpkg = Command::new("dpkg");
        dpkg.args(["--force-not-root", "--force-bad-path", "--force-script-chrootless"]);
        dpkg.arg("--root").arg(root).arg("--log").arg(root.join("log"));
        let error = told(dpkg.arg("--install").arg(build_package(root, version)).output().unwrap());
        (error, fs::read_to_string(root.join("program")).unwrap())
    };
    assert_eq!(install("1"), (String::new(), "1".to_owned()));

    let (error, installed) = install("2");
    assert_eq!(installed, "1");
    assert!(error.contains("Do not restart wcdn-control-plane"), "{error}");
    let is_listed = |line: &&str| error.contains(&format!(":{line}\n"));
    let kept = Vec::from_iter(OLD_CONFIG.lines().filter(|line| !is_listed(line)));
    assert_eq!(kept, ["[storing]", "[uploads]"]);

    fs::write(root.join(CONFIG), kept.join("\n")).unwrap();
    assert_eq!(install("2"), (String::new(), "2".to_owned()));
}

#[test]
fn the_program_names_every_removed_setting_at_once() {
    let root = directory_with(&[(CONFIG, OLD_CONFIG)]);
    let mut check = Command::new(program("wcdn-control-plane"));
    check.env_clear().env("WCDN_STORING__RENEW_BY_DEFAULT", "true");
    let output = check.args(["--check-config", "--config"]).arg(root.path().join(CONFIG)).output();
    let output = output.unwrap();
    assert_eq!(output.status.code(), Some(2));
    let error = told(output);
    for name in ["[api]", "[tenants]", "WCDN_STORING__RENEW_BY_DEFAULT"].iter().chain(&REMOVED[2..])
    {
        assert!(error.contains(&format!("{name} was removed")), "{name}: {error}");
    }
}

#[test]
fn the_chart_names_every_removed_setting_at_once() {
    let settings = REMOVED.map(|name| format!("controlPlane.config.{name}=true")).join(",");
    let variable = "--set=controlPlane.extraEnv[0].name=WCDN_API__REQUIRE_EXPLICIT_TARGETS";
    for major in helm::MAJORS {
        let options = [
            "--is-upgrade",
            "--set=region=us-west,edge.config.verify.mode=auto",
            "--set",
            &settings,
            variable,
        ];
        let error = helm::template(major, &options).unwrap_err();
        let advice =
            ["config.api", "config.tenants", "WCDN_API__", "verify.mode", "without --reuse-values"];
        for text in advice.iter().chain(&REMOVED[2..]) {
            assert!(error.contains(text), "{text}: {error}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_chart_does_not_roll_without_a_master_key() {
    for (has_key, values, expected) in [
        (false, "keys.existingSecret=shared", Some("there is no master key")),
        (false, "encryption.existingSecret=wcdn-master-key", Some("does not exist")),
        (false, "keys.existingSecret=shared,controlPlane.maintenance=true", None),
        (false, "edge.replicas=2", Some("the installed release uses a master key")),
        (true, "edge.replicas=2", None),
        (true, "keys.existingSecret=shared", None),
        (true, "encryption.existingSecret=wcdn-master-key", None),
    ] {
        let options = ["--is-upgrade", "--set=region=us-west", "--set", values];
        let error = render_online(has_key, &options).await.err();
        assert_eq!(error.is_some(), expected.is_some(), "{values}: {error:?}");
        assert!(error.zip(expected).is_none_or(|(error, text)| error.contains(text)), "{values}");
    }
    let offline = helm::template(4, &["--set=region=us-west,keys.existingSecret=shared"]);
    assert!(offline.unwrap_err().contains("set encryption.existingSecret"));
}
