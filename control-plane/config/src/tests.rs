//! The configuration keeps its promises.

use super::*;

const EXAMPLE: &str = include_str!("../../config.example.toml");

#[test]
fn the_example_shows_every_key_at_its_default() {
    let shown: Config = toml::from_str(EXAMPLE).unwrap();
    assert_eq!(shown, Config::default());
    let example: toml::Table = toml::from_str(EXAMPLE).unwrap();
    let defaults = toml::Table::try_from(Config::default()).unwrap();
    let keys = |table: &toml::Table| -> Vec<String> {
        let sections = table.iter().filter_map(|(name, section)| Some((name, section.as_table()?)));
        let mut keys: Vec<String> = sections
            .flat_map(|(name, keys)| keys.keys().map(move |key| format!("{name}.{key}")))
            .collect();
        keys.sort();
        keys
    };
    assert_eq!(keys(&example), keys(&defaults));
}

fn is_key(line: &str) -> bool {
    line.split_once(" = ").is_some_and(|(key, _)| !key.contains(' '))
}

#[test]
fn commented_out_keys_in_the_example_are_valid() {
    let text: String = EXAMPLE
        .lines()
        .map(|line| {
            let shown =
                line.strip_prefix("# ").filter(|rest| rest.starts_with("[[") || is_key(rest));
            format!("{}\n", shown.unwrap_or(line))
        })
        .collect();
    let config: Config = toml::from_str(&text).unwrap();
    assert!(config.listen.gossip.is_some() && config.tls.client_ca.is_some());
    assert_eq!(config.base_pool().origins.len() + config.base_pool().publishers.len(), 2);
    assert!(config.health.known_blob.is_some());
    assert!(config.cluster.previous_key_file.is_some() && config.keys.fixed_key_file.is_some());
    assert!(config.store.url.is_some() && config.store.password_file.is_some());
    assert!(config.walrus.full_node.is_some() && config.walrus.committee_file.is_some());
    assert_eq!(config.check(), Ok(()));
}

#[test]
fn defaults_make_sense() {
    let config = Config::default();
    assert_eq!(config.check(), Ok(()));
    assert_eq!(config.base_pool().origins.len(), wcdn_walrus::Network::Mainnet.aggregators().len());
}

#[test]
fn without_uploads_only_configured_publishers_are_used() {
    let publishers = |settings: &str| {
        let text = format!("[walrus]\nnetwork = 'testnet'\n{settings}");
        toml::from_str::<Config>(&text).unwrap().base_pool().publishers.len()
    };
    assert!(publishers("") > 0);
    let disabled = "[uploads]\nenabled = false\n";
    assert_eq!(publishers(disabled), 0);
    let own = "[[publisher]]\nname = 'own'\nurl = 'http://127.0.0.1:31415'\n";
    assert_eq!(publishers(&format!("{disabled}{own}")), 1);
}

#[test]
fn every_problem_is_reported_with_its_key_value_and_remedy() {
    let config: Config = toml::from_str(
        "[listen]\ngrpc = \"127.0.0.1:1\"\nadmin = \"127.0.0.1:1\"\n\
         gossip = \"0.0.0.0:5\"\n\
         [tls]\nclient_ca = \"a\"\n\
         [log]\nretention = \"1s\"\nmax_frames = 1\nmax_waiting = 0\n\
         [cluster]\nkey_file = \"k\"\nprevious_key_file = \"k\"\nsigning_key_file = \"k\"\n\
         [store]\npassword_file = \"p\"\nmax_connections = 1\nacquire_timeout = \"0s\"\n\
         [receipts]\nlost_after = \"1s\"\n\
         [walrus]\nn_shards = 3\n[health]\ninterval = \"0s\"\neject_after = 0\n\
         operators = \"http://a\"\n[[origin]]\nname = \"a\"\nurl = \"http://a\"\n\
         [[origin]]\nname = \"a\"\nurl = \"http://b\"\n\
         [limits]\nmax_message = \"1 MiB\"\nmax_sessions = 0\ncall_timeout = \"0s\"\n",
    )
    .unwrap();
    let told = config.check().unwrap_err().to_string();
    for problem in [
        "listen.admin is 127.0.0.1:1, the same as listen.grpc; each listener needs its own address",
        "gossip.advertise is required because other nodes cannot reach 0.0.0.0:5 (listen.gossip); set an address that they can reach",
        "tls.certificate is required when tls.client_ca is set",
        "store.password_file is set, but store.url is not",
        "store.max_connections is 1; it must be between 4 and 1000",
        "store.acquire_timeout is 0; the duration must be greater than zero",
        "log.retention is 1s; the minimum is 1m",
        "log.max_frames is 1; the minimum is 1024",
        "log.max_waiting is 0; the minimum is 1",
        "cluster.previous_key_file is k, the same as cluster.key_file; omit it unless you are rotating the cluster key",
        "cluster.signing_key_file is k, the same as cluster.key_file; use a separate key, because edges \
         have the cluster key and must not be able to sign events",
        "receipts.lost_after is 1s; it must be at least receipts.lease (5s)",
        "walrus.n_shards is invalid: a Walrus network needs at least 4 shards, not 3",
        "origin lists a twice; names must be unique",
        "health.interval is 0; the duration must be greater than zero",
        "health.eject_after is 0; the minimum is 1",
        "health.operators is http://a; use https so that the list cannot be modified in transit",
        "limits.max_message is 1 MiB; the minimum is 6 MiB",
        "limits.max_sessions is 0; the minimum is 1",
        "limits.call_timeout is 0; the duration must be greater than zero",
    ] {
        assert!(told.lines().any(|line| line == problem), "{problem} is missing in\n{told}");
    }
    assert_eq!(told.lines().count(), 20);
}

#[test]
fn full_node_follows_the_network_and_local_has_none() {
    let of = |text: &str| toml::from_str::<Config>(&format!("[walrus]\n{text}")).unwrap().walrus;
    let asked = |text: &str| of(text).chain().map(|(url, _)| url.to_string());
    assert_eq!(asked("").as_deref(), Some("https://fullnode.mainnet.sui.io"));
    assert_eq!(asked("network = \"testnet\"").as_deref(), Some("https://fullnode.testnet.sui.io"));
    assert_eq!(
        asked("full_node = \"http://10.0.0.7:9000\"").as_deref(),
        Some("http://10.0.0.7:9000")
    );
    assert_eq!(asked("network = \"local\""), None);
    let told = |text: &str| {
        let config = Config { walrus: of(text), ..Config::default() };
        config.check().map_err(|problems| problems.to_string().trim().to_owned())
    };
    assert_eq!(
        told("network = \"local\"\nfull_node = \"http://a\"").unwrap_err(),
        "walrus.staking_object is required on a private Walrus network when walrus.full_node is set"
    );
    assert_eq!(
        told("full_node = \"https://a/b\"").unwrap_err(),
        "walrus.full_node is https://a/b; a gRPC URL must not have a path, for example https://node.example.com"
    );
    assert_eq!(
        told("network = \"local\"\nfull_node = \"http://a\"\nstaking_object = \"0x7\""),
        Ok(())
    );
}
