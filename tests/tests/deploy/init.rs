//! `wcdn-control-plane init` and `enable-uploads`.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    os::unix::fs::PermissionsExt as _,
    path::Path,
    process::{Command, Output},
};

use tempfile::TempDir;
use wcdn_dev::standin::{chain, funds};
use wcdn_tests::{
    deploy::{file, told},
    program::program,
};

const FLAGS: &str =
    "--network mainnet --host cdn.example.com --agree-to-acme-terms --backup-to none";
const LOCAL: &str = "--network local --backup-to none";
const NO_BACKUPS: &str = "--backup-to none";
const KEYS: [&str; 4] = ["cluster.key", "signing.key", "master.key", "publisher.jwt"];
const CONFIGS: [&str; 4] = ["control-plane.toml", "edge.toml", "publisher.env", "network"];

fn run(subcommand: &str, dir: &Path, flags: &str) -> Output {
    let mut command = Command::new(program("wcdn-control-plane"));
    command.env_clear().args([subcommand, "--dir"]).arg(dir).args(flags.split_whitespace());
    command.output().unwrap()
}

fn init(dir: &Path, flags: &str) -> Output {
    run("init", dir, flags)
}

fn enable_uploads(dir: &Path, flags: &str) -> Output {
    run("enable-uploads", dir, flags)
}

/// Checks both configurations, and the key files that they name.
fn assert_valid(dir: &Path) {
    for (name, config) in ["wcdn-control-plane", "wcdn-node"].into_iter().zip(CONFIGS) {
        let mut check = Command::new(program(name));
        check.env_clear().args(["--check-config", "--config"]).arg(dir.join(config));
        assert_eq!(told(check.output().unwrap()), "", "{name}");
    }
}

fn control_plane_config(dir: &Path) -> wcdn_control_plane::Config {
    toml::from_str(&contents(dir)["control-plane.toml"]).unwrap()
}

fn initialized() -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    assert_eq!(told(init(dir.path(), FLAGS)), "");
    dir
}

fn contents(dir: &Path) -> BTreeMap<String, String> {
    let read = |entry: fs::DirEntry| {
        (entry.file_name().into_string().unwrap(), fs::read_to_string(entry.path()).unwrap())
    };
    let entries = fs::read_dir(dir).unwrap().map(Result::unwrap);
    entries.filter(|entry| entry.path().is_file()).map(read).collect()
}

fn assert_rejected(dir: &Path, flags: &str, status: i32, expected: &str) {
    let before = contents(dir);
    let output = init(dir, flags);
    assert_eq!(output.status.code(), Some(status), "{flags}");
    let error = told(output);
    assert!(error.contains(expected), "{error}");
    assert_eq!(contents(dir), before);
}

#[test]
fn both_configurations_are_valid_and_have_the_safe_settings() {
    for (network, budget, frost) in
        [("mainnet", "", 20_000_000_000_u64), ("testnet", "--daily-budget 0.5", 500_000_000)]
    {
        let parent = tempfile::tempdir().unwrap();
        let dir = parent.path().join("new folder");
        let flags = format!("{FLAGS} {budget}").replace("mainnet", network);
        assert_eq!(told(init(&dir, &flags)), "");
        assert_valid(&dir);
        let files = contents(&dir);
        assert!(CONFIGS.iter().all(|name| files[*name].contains(network)));
        assert!(files["edge.toml"].contains("\nonly = \"own\"\n"));
        let control_plane = &files["control-plane.toml"];
        assert!(control_plane.contains(&format!("\nmax_frost_per_day = {frost}\n")));
        assert!(control_plane.contains("\nkeep_warm = true\n"));
        assert!(control_plane.ends_with("\n[backup]\ndestination = \"none\"\n"));
        assert!(control_plane.contains("\nmax_blob = \"101 MiB\"\n"));
        assert!(control_plane.contains("\nquilt_delay = \"5m\"\n"));
        assert!(files["publisher.env"].contains("\nPUBLISHER_MAX_BODY=101\n"));
        let balance = if network == "testnet" { 1 } else { 6 };
        assert!(files["publisher.env"].contains(&format!("\nPUBLISHER_BALANCE={balance}\n")));
        assert!(control_plane.contains(&format!("\nrefill_frost = {balance}000000000\n")));
    }
}

#[test]
fn keys_are_distinct_private_and_never_printed() {
    let dir = tempfile::tempdir().unwrap();
    let Output { stdout, stderr, .. } = init(dir.path(), FLAGS);
    let files = contents(dir.path());
    let mut public = String::from_utf8([stdout, stderr].concat()).unwrap();
    public.extend(CONFIGS.map(|name| files[name].as_str()));
    assert!(public.contains("Next steps:"));
    let keys = BTreeSet::from(KEYS.map(|name| files[name].trim()));
    assert_eq!(keys.len(), KEYS.len());
    assert!(keys.into_iter().all(|key| !public.contains(key)));
    let mode = |name: &str| dir.path().join(name).metadata().unwrap().permissions().mode() & 0o777;
    assert_eq!((KEYS.map(mode), CONFIGS.map(mode)), ([0o600; 4], [0o644; 4]));
}

#[test]
fn next_steps_explain_the_funding_of_each_network() {
    for network in ["mainnet", "testnet"] {
        let dir = tempfile::tempdir().unwrap();
        let output = init(dir.path(), &FLAGS.replace("mainnet", network));
        let steps = String::from_utf8(output.stdout).unwrap();
        assert_eq!(steps.contains("20 WAL and 15 SUI"), network == "mainnet", "{steps}");
        assert!(steps.contains("read only /etc/wcdn") && steps.contains("its subdomains"));
        for text in ["faucet.sui.io", "wcdn-publisher get-wal"] {
            assert_eq!(steps.contains(text), network == "testnet", "{steps}");
        }
    }
}

#[test]
fn a_second_run_completes_an_interrupted_one() {
    let (dir, order) = (initialized(), [&KEYS[..], &CONFIGS[..]].concat());
    for written in 1..=order.len() {
        for name in &order[written..] {
            fs::remove_file(dir.path().join(name)).unwrap();
        }
        let before = contents(dir.path());
        assert_eq!(told(init(dir.path(), FLAGS)), "");
        let after = contents(dir.path());
        assert_eq!(after.len(), order.len());
        assert!(before.iter().all(|(name, text)| after[name] == *text));
    }
}

#[test]
fn an_existing_configuration_is_never_overwritten() {
    let dir = initialized();
    let testnet = FLAGS.replace("mainnet", "testnet");
    assert_rejected(dir.path(), &testnet, 1, "is configured for mainnet, not testnet");
    assert_rejected(dir.path(), &testnet, 1, "Move from testnet to mainnet");
    assert_rejected(
        dir.path(),
        &format!("{FLAGS} --daily-budget 1"),
        1,
        "control-plane.toml already exists",
    );
    fs::remove_file(dir.path().join("control-plane.toml")).unwrap();
    fs::write(dir.path().join("edge.toml"), "# edited\n").unwrap();
    assert_rejected(dir.path(), FLAGS, 1, "edge.toml already exists");
}

#[test]
fn public_api_connects_the_edge_to_the_control_plane() {
    let dir = tempfile::tempdir().unwrap();
    assert_eq!(told(init(dir.path(), &format!("{FLAGS} --public-api"))), "");
    let files = contents(dir.path());
    let edge: wcdn_node::Config = toml::from_str(&files["edge.toml"]).unwrap();
    edge.check().unwrap();
    let proxy = edge.api_proxy;
    for line in [
        format!("public_url = \"https://cdn.example.com:{}\"", proxy.listen.unwrap().port()),
        format!("http = \"{}\"", proxy.upstream),
        format!("trusted = [\"{}/32\"]\nprotocol = true", proxy.source),
    ] {
        assert!(files["control-plane.toml"].contains(&line), "{line}");
    }
    assert!(!contents(initialized().path())["edge.toml"].contains("api_proxy"));
}

#[test]
fn the_files_of_the_first_release_are_kept_unless_a_flag_conflicts() {
    let dir = initialized();
    let edge: wcdn_node::Config = toml::from_str(&contents(dir.path())["edge.toml"]).unwrap();
    for (name, template) in [
        ("control-plane.toml", include_str!("init/control-plane.toml")),
        ("edge.toml", include_str!("init/edge.toml")),
        ("publisher.env", include_str!("init/publisher.env")),
    ] {
        let text = template
            .replace("{network}", "mainnet")
            .replace("{host}", "cdn.example.com")
            .replace("{agree_to_terms}", "true")
            .replace("{daily_budget}", "20000000000")
            .replace("{balance}", "6")
            .replace("{issuer_key}", &edge.gossip.issuer_keys[0])
            .replace("{dir}", dir.path().to_str().unwrap());
        fs::write(dir.path().join(name), text).unwrap();
    }
    let (before, flags) = (contents(dir.path()), FLAGS.replace(NO_BACKUPS, ""));
    assert_eq!(told(init(dir.path(), &flags)), "");
    assert_eq!(contents(dir.path()), before);

    let recovery = format!("--recovery-file {}/recovery.txt", dir.path().display());
    for (flags, setting) in [
        (flags.replace("cdn.", "www."), "sites.reserved_hosts"),
        (format!("{flags} --daily-budget 1"), "storing.max_frost_per_day"),
        (format!("{flags} --public-api"), "uploads.public_url"),
        (format!("{flags} {recovery} --backup-to /mnt/backups"), "backup.destination"),
        (format!("{flags} {recovery}"), "backup.initial_recipient"),
    ] {
        assert_rejected(dir.path(), &flags, 1, &format!("another value of {setting},"));
    }
    fs::write(dir.path().join("publisher.env"), "PUBLISHER_NETWORK=testnet\n").unwrap();
    assert_rejected(dir.path(), &flags, 1, "another value of PUBLISHER_NETWORK");
}

#[test]
fn a_rehearsal_uses_only_the_simulator_and_its_own_directory() {
    let dir = tempfile::tempdir().unwrap();
    let steps = String::from_utf8(init(dir.path(), LOCAL).stdout).unwrap();
    assert!(steps.contains("wcdn-dev") && !steps.contains("systemctl"), "{steps}");
    let files = contents(dir.path());
    assert!(!files.contains_key("publisher.env"));
    for text in [&files["control-plane.toml"], &files["edge.toml"]] {
        assert!(!text.contains("acme") && !text.contains("0.0.0.0"), "{text}");
        assert_eq!(text.matches("://").count(), text.matches("http://127.0.0.1:").count());
        let own_paths = text.matches(&format!("\"{}/", dir.path().display())).count();
        assert_eq!(text.matches("\"/").count(), own_paths, "{text}");
    }
    let config: wcdn_control_plane::Config = toml::from_str(&files["control-plane.toml"]).unwrap();
    assert_eq!(config.walrus.network.public(), None);
    assert_eq!(config.walrus.staking_object, Some(chain::STAKING_OBJECT));
    assert_eq!(config.walrus.system_object, Some(chain::SYSTEM_OBJECT));
    assert_eq!(config.walrus.wal_coin_type.as_deref(), Some(funds::WAL_COIN_TYPE));
    assert_eq!(config.storing.wallets, [funds::MAIN_WALLET_ADDRESS, funds::WALLET_ADDRESS]);
    assert!(config.sites.dns_servers[0].ip().is_loopback());
    assert_eq!(told(init(dir.path(), LOCAL)), "");
    assert_eq!(contents(dir.path()), files);
}

#[test]
fn a_rehearsal_never_shares_a_directory_with_another_network() {
    assert_rejected(initialized().path(), LOCAL, 1, "is configured for mainnet, not local");
    let dir = tempfile::tempdir().unwrap();
    assert_eq!(told(init(dir.path(), LOCAL)), "");
    assert_rejected(dir.path(), FLAGS, 1, "is configured for local, not mainnet");
    fs::remove_file(dir.path().join("network")).unwrap();
    assert_rejected(dir.path(), FLAGS, 1, "another value of walrus.network");
}

#[test]
fn a_rehearsal_rejects_flags_that_involve_other_hosts() {
    let dir = tempfile::tempdir().unwrap();
    for flag in ["--host cdn.example.com", "--public-api", "--backup-to s3://backups"] {
        assert_rejected(dir.path(), &format!("--network local {flag}"), 1, "uses only this host");
    }
}

#[test]
fn only_a_new_server_needs_a_choice_about_backups() {
    for flags in [FLAGS, LOCAL, &format!("{FLAGS} --no-uploads")] {
        let dir = tempfile::tempdir().unwrap();
        let without_choice = flags.replace(NO_BACKUPS, "");
        assert_rejected(dir.path(), &without_choice, 1, "--backup-to is missing");
        assert_eq!(told(init(dir.path(), flags)), "");
        assert_eq!(told(init(dir.path(), &without_choice)), "");
    }
}

#[test]
fn a_server_without_uploads_has_no_publisher_until_they_are_enabled() {
    let testnet = format!("{} --public-api", FLAGS.replace("mainnet", "testnet"));
    for flags in [FLAGS, &testnet, LOCAL] {
        let home = tempfile::tempdir().unwrap();
        let dir = home.path();
        let without_uploads = format!("{flags} --no-uploads");
        let steps = String::from_utf8(init(dir, &without_uploads).stdout).unwrap();
        assert!(steps.contains("vaults follow") && steps.contains("enable-uploads"), "{steps}");
        for word in ["publisher", "wallet", "/usr/local/bin"] {
            assert!(!steps.contains(word), "{steps}");
        }
        assert_valid(dir);
        let config = control_plane_config(dir);
        assert!(!config.uploads.enabled && config.base_pool().publishers.is_empty());
        assert!(contents(dir).keys().all(|name| !name.contains("publisher")));
        assert_eq!(told(init(dir, &without_uploads)), "");
        assert_rejected(dir, flags, 1, "run `wcdn-control-plane enable-uploads`");

        let steps = String::from_utf8(enable_uploads(dir, "--daily-budget 3").stdout).unwrap();
        assert!(steps.contains("Backups are off"), "{steps}");
        assert_eq!(steps.contains("wcdn-publisher wallets"), flags != LOCAL, "{steps}");
        assert_valid(dir);
        assert_rejected(dir, &without_uploads, 1, "or set uploads.enabled = false");
        let files = contents(dir);
        let config = control_plane_config(dir);

        let disabled = files["control-plane.toml"].replace("enabled = true", "enabled = false");
        fs::write(dir.join("control-plane.toml"), disabled).unwrap();
        assert_eq!(told(init(dir, &without_uploads)), "");

        // The result of enable-uploads is the server that init configures with uploads.
        fs::remove_file(dir.join("control-plane.toml")).unwrap();
        assert_eq!(told(init(dir, &format!("{flags} --daily-budget 3"))), "");
        assert_eq!(control_plane_config(dir), config);
        assert!(contents(dir).keys().eq(files.keys()));
    }
}

#[test]
fn enabling_uploads_keeps_the_keys_and_the_edits_of_the_operator() {
    let home = tempfile::tempdir().unwrap();
    let dir = home.path();
    assert!(told(enable_uploads(dir, "")).contains("run `wcdn-control-plane init` first"));
    assert_eq!(told(init(dir, &format!("{FLAGS} --no-uploads"))), "");
    let path = dir.join("control-plane.toml");
    let edited = fs::read_to_string(&path)
        .unwrap()
        .replace("enabled = false", "'enabled'=false # for now")
        .replace("10 GiB", "20 GiB");

    for (addition, expected) in
        [("[storing]\nepochs = 5", "already has a [[publisher]] or [storing]"), ("[", "is invalid")]
    {
        fs::write(&path, format!("{edited}{addition}")).unwrap();
        let before = contents(dir);
        let error = told(enable_uploads(dir, ""));
        assert!(error.contains(expected), "{error}");
        assert_eq!(contents(dir), before);
    }

    fs::write(&path, format!("{edited}# no line break")).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).unwrap();
    fs::write(dir.join("publisher.env"), "PUBLISHER_NETWORK=mainnet\n# edited\n").unwrap();
    let mut before = contents(dir);
    assert_eq!(told(enable_uploads(dir, "")), "");
    let after = contents(dir);
    let old = before.remove("control-plane.toml").unwrap();
    let new = &after["control-plane.toml"];
    let is_lost = |line: &&str| !new.lines().any(|kept| kept == *line);
    let lost = Vec::from_iter(old.lines().filter(is_lost));
    assert!(lost.len() == 2 && lost[0].starts_with("# This server has no publisher"), "{lost:?}");
    assert!(new.contains("\n'enabled'=true # for now\n"), "{new}");
    assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o640);
    assert!(before.iter().all(|(name, text)| after[name] == *text));

    assert_eq!(told(enable_uploads(dir, "--daily-budget 1")), "");
    assert_eq!(contents(dir), after);
}

#[test]
fn a_damaged_or_lost_key_is_never_replaced() {
    let dir = initialized();
    fs::write(dir.path().join("master.key"), "damaged").unwrap();
    assert_rejected(dir.path(), FLAGS, 1, "master.key does not contain a valid key");
    fs::remove_file(dir.path().join("master.key")).unwrap();
    assert_rejected(dir.path(), FLAGS, 1, "master.key is missing");
}

#[test]
fn invalid_flags_write_nothing() {
    let dir = tempfile::tempdir().unwrap();
    for (from, to, expected) in [
        ("--network mainnet", "", "not provided:\n  --network"),
        ("--agree-to-acme-terms", "", "not provided:\n  --agree-to-acme-terms"),
        ("--host cdn.example.com", "", "not provided:\n  --host"),
        ("mainnet", "devnet", "testnet, mainnet"),
        ("cdn.", "https://cdn.", "a public host name"),
        ("cdn.", "*.", "a public host name"),
        ("cdn.example.com", "192.0.2.1", "a public host name"),
        ("cdn.example.com", "localhost", "a public host name"),
        ("mainnet", "mainnet --daily-budget 0", "above zero"),
        ("mainnet", "mainnet --no-uploads --daily-budget 1", "cannot be used with"),
    ] {
        assert_rejected(dir.path(), &FLAGS.replace(from, to), 2, expected);
    }
}

#[test]
fn the_master_key_unit_passes_the_generated_key_and_supports_rotation() {
    let dir = initialized();
    fs::write(dir.path().join("previous-master.key"), "").unwrap();
    let setup = Command::new(file("systemd/master-key")).arg(dir.path()).output();
    assert_eq!(told(setup.unwrap()), "");
    assert_eq!(contents(dir.path())["encryption.env"].matches("=/run/credentials/").count(), 2);
}
