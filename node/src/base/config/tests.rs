use super::*;

const EXAMPLE: &str = include_str!("../../../config.example.toml");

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

#[test]
fn the_origin_in_the_example_is_one() {
    let text = EXAMPLE
        .replace("# [[origin]]", "[[origin]]")
        .replace("# name =", "name =")
        .replace("# url", "url")
        .replace("# trusted", "trusted")
        .replace("# weight", "weight")
        .replace("# ejected", "ejected");
    let config: Config = toml::from_str(&text).unwrap();
    assert_eq!(config.origins().len(), 1);
    assert_eq!(config.check(), Ok(()));
}

#[test]
fn what_browsers_are_told_of_tls_in_the_example_is_the_default() {
    let lines = EXAMPLE.lines().skip_while(|line| *line != "# [tls.hsts]").take(4);
    let block: String =
        lines.map(|line| format!("{}\n", line.strip_prefix("# ").unwrap())).collect();
    let text = format!(
        "[listen]\ntls = \"127.0.0.1:1\"\n[tls]\ncertificate = \"c\"\nkey = \"k\"\n{block}"
    );
    let config: Config = toml::from_str(&text).unwrap();
    assert_eq!(config.check(), Ok(()));
    assert_eq!(config.tls.hsts, Some(Hsts::default()));
    assert_eq!(Hsts::default().header(), "max-age=31536000");
}

#[test]
fn the_order_in_the_example_is_the_default() {
    let lines = EXAMPLE.lines().skip_while(|line| *line != "# [tls.acme]");
    let block: String = (lines.take_while(|line| line.starts_with('#')))
        .map(|line| line.strip_prefix("# ").unwrap())
        .filter(|line| line.starts_with('[') || line.contains(" = ") && !line.contains("ca_file"))
        .map(|line| format!("{line}\n"))
        .collect();
    let config: Config = toml::from_str(&block).unwrap();
    assert_eq!(config.tls.acme, Some(Acme::default()));
}

#[test]
fn an_order_that_cannot_be_is_told_with_each_reason() {
    let text = "[node]\nstate_dir = \"s\"\n[listen]\ntls = \"127.0.0.1:1\"\n[tls.acme]\n\
        names = [\"cdn.example.com\"]\ncontact = [\"mailto:a@b.test\"]\nagree_to_terms = true\n";
    let sound: Config = toml::from_str(text).unwrap();
    assert_eq!(sound.check(), Ok(()));
    let config: Config = toml::from_str(
        "[tls]\nkey = \"k\"\n[tls.acme]\ndirectory = \"http://ca.test/dir\"\n\
         names = [\"a.test\", \"*.a.test\", \"a.test\"]\ncontact = [\"a@b.test\"]\nretry = \"500ms\"\n",
    )
    .unwrap();
    assert_eq!(
        config.check().unwrap_err().to_string(),
        "tls.key cannot be combined with tls.acme; remove one of them\n\
         tls.acme requires listen.tls, the address at which the certificate is served\n\
         tls.acme requires node.state_dir, where the certificate and account are stored\n\
         tls.acme.agree_to_terms is not true; read the certificate authority's terms of service, then set it \
         to true\n\
         tls.acme.directory is \"http://ca.test/dir\"; it must be an https URL\n\
         tls.acme.contact contains \"a@b.test\"; use mailto: followed by one email address\n\
         tls.acme.retry is 500ms; it must be between 1s and 7d\n\
         tls.acme.names contains \"*.a.test\", but wildcards need the unsupported DNS challenge; list each \
         name, or use tls.certificate and tls.key\n\
         tls.acme.names contains a.test twice"
    );
    let nameless: Config = toml::from_str(&text.replace("\"cdn.example.com\"", "")).unwrap();
    assert_eq!(
        nameless.check().unwrap_err().to_string(),
        "tls.acme.names has 0 names; a certificate must have 1 to 100"
    );
}

#[test]
fn browsers_are_told_only_what_holds() {
    let config: Config = toml::from_str(
        "[tls.hsts]\nmax_age = \"364d\"\ninclude_subdomains = true\npreload = true\n",
    )
    .unwrap();
    assert_eq!(
        config.check().unwrap_err().to_string(),
        "tls.hsts requires listen.tls, because the HSTS header is only sent over TLS\n\
         tls.hsts.preload is true; HSTS preload lists require include_subdomains and a max_age of at least \
         365d"
    );
    let hsts = config.tls.hsts.unwrap();
    assert_eq!(hsts.header(), "max-age=31449600; includeSubDomains; preload");
}

#[test]
fn defaults_make_sense_and_fill_from_mainnet() {
    let config = Config::default();
    assert_eq!(config.check(), Ok(()));
    assert_eq!(config.origins().len(), wcdn_walrus::Network::Mainnet.aggregators().len());
}

#[test]
fn a_local_network_uses_only_the_configured_origins() {
    let local = "[walrus]\nnetwork = \"local\"\n";
    let config: Config = toml::from_str(local).unwrap();
    assert!(config.origins().is_empty());
    assert!(config.check().unwrap_err().to_string().contains("add an [[origin]]"));

    let text = format!("{local}[[origin]]\nname = \"a\"\nurl = \"http://127.0.0.1:4591\"\n");
    let config: Config = toml::from_str(&text).unwrap();
    assert_eq!(config.check(), Ok(()));
    assert_eq!(config.origins().len(), 1);
    assert_eq!(toml::from_str::<Config>(&toml::to_string(&config).unwrap()).unwrap(), config);
}

#[test]
fn every_problem_is_told_with_its_key_value_and_remedy() {
    let config: Config = toml::from_str(
        "[cache]\nmemory = \"8 MiB\"\nnegative_ttl = \"3s\"\n\
         [verify]\nhold = \"2 MiB\"\nmax = \"1 MiB\"\n\
         [fetch]\ntries = 0\nmax_fills = 100\nidle_timeout = \"0s\"\n\
         [walrus]\nn_shards = 3\n[access_log]\nsample = 1.5\n\
         [[origin]]\nname = \"a\"\nurl = \"http://a\"\n\
         [[origin]]\nname = \"a\"\nurl = \"http://b\"\nweight = 0\n",
    )
    .unwrap();
    let told = config.check().unwrap_err().to_string();
    for problem in [
        "cache.memory is 8 MiB; the minimum is 16 MiB",
        "cache.negative_ttl is 3s; the maximum is 2s",
        "verify.max is 1 MiB; the minimum is verify.hold (2 MiB)",
        "fetch.slice is 4 MiB; the maximum is one sixteenth of cache.memory (8 MiB)",
        "fetch.tries is 0; the minimum is 1",
        "fetch.idle_timeout is 0; the duration must be greater than zero",
        "limits.fills_per_client is 128; the maximum is a quarter of fetch.max_fills (100)",
        "walrus.n_shards is invalid: a Walrus network needs at least 4 shards, not 3",
        "access_log.sample is 1.5; it must be between 0 and 1",
        "origin contains a twice; origin names must be unique",
        "origin a has weight 0; the weight must be between 1 and 1000",
    ] {
        assert!(told.lines().any(|line| line == problem), "{problem} is missing in\n{told}");
    }
    assert_eq!(told.lines().count(), 11);
}

#[test]
fn places_that_cannot_be_are_told() {
    let config: Config = toml::from_str(
        "[listen]\nedge = \"127.0.0.1:80\"\nadmin = \"127.0.0.1:80\"\n\
         [proxy]\ntrusted = [\"::ffff:10.0.0.0/104\", \"10.0.0.0/8\", \"fd00::/8\"]\n",
    )
    .unwrap();
    assert_eq!(
        config.check().unwrap_err().to_string(),
        "listen.admin is 127.0.0.1:80, the same as listen.edge; each listener needs its own address\n\
         proxy.trusted contains ::ffff:10.0.0.0/104; write it as 10.0.0.0/8"
    );
    let any: Config = toml::from_str("[listen]\nedge = \"[::]:0\"\nadmin = \"[::]:0\"\n").unwrap();
    assert_eq!(any.check(), Ok(()), "the system chooses two");
}

#[test]
fn another_key_of_the_cluster_stands_beside_the_one_in_use() {
    let alone: Config = toml::from_str("[cluster]\nprevious_key_file = \"o\"\n").unwrap();
    assert_eq!(
        alone.check().unwrap_err().to_string(),
        "cluster.key_file is missing; cluster.previous_key_file requires it"
    );
    let keys = |other: &str| {
        let text = format!("[cluster]\nkey_file = \"k\"\nprevious_key_file = \"{other}\"\n");
        toml::from_str::<Config>(&text).unwrap().check()
    };
    assert_eq!(keys("o"), Ok(()));
    assert_eq!(
        keys("k").unwrap_err().to_string(),
        "cluster.previous_key_file is k, the same as cluster.key_file; set it only during a key rotation"
    );
}

#[test]
fn a_control_plane_needs_what_it_needs() {
    let config: Config = toml::from_str(
        "[cluster]\nstrict = true\nlease = \"1s\"\n\
         [control]\nendpoints = [\"control:4501\", \"https://c:4501\"]\nkey = \"k\"\n\
         [gossip]\nseeds = [\"10.0.0.5\"]\nissuer_keys = [\"abc\"]\n",
    )
    .unwrap();
    assert_eq!(
        config.check().unwrap_err().to_string(),
        "cluster.lease is 1s; it must be between 2s and 5m, because the lease is renewed once per second\n\
         control.endpoints contains the invalid URL control:4501; use a form such as \
         https://control.example.com:4501\n\
         control.ca_file is missing; it is required to verify the certificate of https://c:4501\n\
         cluster.key_file is missing; control.endpoints requires it, because edges authenticate to the \
         control plane with this key\n\
         control.certificate is missing; control.key requires it\n\
         gossip.issuer_keys contains the invalid key abc; a public key must be 64 hexadecimal digits\n\
         gossip.seeds contains the invalid address 10.0.0.5; use a host and port, such as 10.0.0.5:4502\n\
         cluster.strict is true, but gossip.listen is not set; without gossip the edge cannot confirm that it \
         is up to date, and would reject every request\n\
         gossip.listen is missing; control.endpoints requires it, because purges and other events arrive over \
         gossip"
    );
    let nowhere: Config = toml::from_str("[gossip]\nlisten = \"0.0.0.0:4519\"\n").unwrap();
    assert!(nowhere.check().unwrap_err().to_string().starts_with(
        "gossip.advertise is missing; gossip.listen is the wildcard address 0.0.0.0:4519, so set the address \
         at which other nodes reach this one"
    ));
    let alone: Config = toml::from_str("[gossip]\nlisten = \"127.0.0.1:0\"\n").unwrap();
    assert_eq!(
        alone.check().unwrap_err().to_string(),
        "control.endpoints is empty; gossip.listen requires a control plane\n\
         gossip.issuer_keys is empty; add the control plane's public key, which the edge needs to verify \
         events"
    );
}

#[test]
fn control_planes_are_listed_once_each_and_are_not_too_many() {
    let listed = |count: usize| {
        let urls = (0..count).map(|n| format!("http://c{}:4501", n.min(16)));
        let mut config = Config::default();
        config.control.endpoints = urls.collect();
        config.check().unwrap_err().to_string()
    };
    let told = listed(18);
    assert!(told.contains("control.endpoints has 18 entries; the maximum is 16"), "{told}");
    let twice = "control.endpoints contains http://c16:4501 twice; list each control plane once";
    assert!(told.contains(twice), "{told}");
    let told = listed(16);
    assert!(!told.lines().any(|line| line.starts_with("control.endpoints ")), "{told}");
}

#[test]
fn peers_need_gossip_and_an_address() {
    let config: Config = toml::from_str(
        "[listen]\nadmin = \"0.0.0.0:4513\"\npeer = \"0.0.0.0:4513\"\n[peer]\nmax_requests = 0\n",
    )
    .unwrap();
    assert_eq!(
        config.check().unwrap_err().to_string(),
        "listen.peer is 0.0.0.0:4513, the same as listen.admin; each listener needs its own address\n\
         peer.advertise is missing; listen.peer is the wildcard address 0.0.0.0:4513, so set the address at \
         which other edges reach this one\n\
         gossip.listen is missing; listen.peer requires it, because peers discover each other through gossip\n\
         peer.max_requests is 0; the minimum is 1"
    );
    let nowhere: Config = toml::from_str("[peer]\nadvertise = \"[::]:4513\"\n").unwrap();
    assert_eq!(
        nowhere.check().unwrap_err().to_string(),
        "peer.advertise is [::]:4513; it must be an address that other edges can reach"
    );
}

#[test]
fn names_need_room_and_somebody_who_tells_them() {
    let text = "[content]\nonly = \"names\"\n[names]\nmemory = \"1 MiB\"\n";
    let config: Config = toml::from_str(text).unwrap();
    assert_eq!(
        config.check().unwrap_err().to_string(),
        "content.only requires a control plane to provide file names; set control.endpoints\n\
         names.memory is 1 MiB; the minimum is 4 MiB"
    );
}

#[test]
fn tls_may_use_only_site_certificates_but_never_half_a_pair() {
    let check = |tls: &str| {
        let text = format!("[listen]\ntls = \"127.0.0.1:1\"\n[tls]\n{tls}");
        toml::from_str::<Config>(&text).unwrap().check().map_err(|problems| problems.to_string())
    };
    let pair = "sites_certificate = \"c\"\nsites_key = \"k\"\n";
    assert_eq!(check(pair), Ok(()));
    for (tls, problem) in [
        ("", "tls.certificate is missing"),
        ("sites_certificate = \"c\"", "tls.sites_key is missing"),
        (&format!("{pair}certificate = \"c\""), "tls.key is missing"),
    ] {
        assert!(check(tls).unwrap_err().starts_with(problem), "{tls}");
    }
}
