//! Lists of metrics and dashboards are those of what programs tell.

use std::{
    collections::{BTreeSet, HashSet},
    fs,
    path::{Path, PathBuf},
};

use http::StatusCode;
use wcdn_proto::ByteSize;
use wcdn_tests::{
    Fleet, bytes, deploy,
    monitoring::{self, Families},
};

/// The lists, by whose metrics they have.
const LISTS: [&str; 2] = ["metrics/edge.txt", "metrics/control-plane.txt"];

/// Where metrics are registered, and how their names begin there.
const REGISTERED: [(&str, &[&str]); 3] = [
    ("node/src", &["wcdn_"]),
    ("control-plane/core/src", &["wcdn_", "wcdn_control_"]),
    ("libs/gossip/src", &["wcdn_gossip_"]),
];

fn file(name: &str) -> PathBuf {
    deploy::file("monitoring").join(name)
}

fn listed(list: &str) -> Families {
    Families::read(&fs::read_to_string(file(list)).unwrap())
}

/// The sources below a folder, with strings of several lines as one.
fn sources(folder: &Path) -> Vec<String> {
    let (mut texts, mut folders) = (Vec::new(), vec![folder.to_owned()]);
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                folders.push(path);
            } else if path.file_name().is_some_and(|name| name != "tests.rs") {
                let text = fs::read_to_string(&path).unwrap();
                let text = text.split("#[cfg(test)]\nmod tests").next().unwrap_or_default();
                texts.push(text.split("\\\n").map(str::trim_start).collect());
            }
        }
    }
    texts
}

/// What is registered in a source, without what all names there begin with.
fn registered(source: &str) -> impl Iterator<Item = String> {
    let calls = [(".register(", ""), (".register_with_unit(", "_seconds")];
    calls.into_iter().flat_map(move |(call, unit)| {
        let given = source.split(call).skip(1).map(str::trim_start);
        let names = given.filter_map(|given| given.strip_prefix('"')?.split('"').next());
        names.map(move |name| format!("{name}{unit}"))
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn metric_lists_and_dashboards_match_the_exported_metrics() {
    let disk = tempfile::tempdir().unwrap();
    let fleet = Fleet::with(|topology| {
        topology.control_plane = true;
        topology.edge.cache.disk.path = disk.path().to_owned();
        topology.edge.cache.disk.size = ByteSize::mib(16);
    })
    .await;
    // Of what never happened nothing is told, so more of it is told after a request.
    let id = fleet.store(bytes(1, 1_000)).await;
    assert_eq!(fleet.get(&format!("/cdn/{id}")).await.status, StatusCode::OK);
    let control_plane = format!("http://{}", fleet.cluster.control_plane().unwrap().admin);
    let mut known = Vec::new();
    for (list, admin) in LISTS.iter().zip([&fleet.cluster.edges()[0].admin_url, &control_plane]) {
        let page = fleet.client.get(&format!("{admin}/metrics")).await.body;
        let told = Families::read(&String::from_utf8_lossy(&page));
        assert!(told.0.len() > 15, "{told:?}");
        known.push(listed(list).updated_by(told));
    }
    for (name, text) in monitoring::files(&known[0], &known[1]) {
        if std::env::var_os("WCDN_WRITE_MONITORING").is_some() {
            fs::write(file(name), &text).unwrap();
        }
        assert!(
            text == fs::read_to_string(file(name)).unwrap_or_default(),
            "{name} is out of date; rerun this test with WCDN_WRITE_MONITORING=1 and review the diff"
        );
    }
}

/// So lists are whole, also of what no test makes happen; that is written into them by hand.
#[test]
fn metric_lists_match_the_registered_metrics() {
    let lists = LISTS.map(listed);
    let listed: BTreeSet<&str> = lists
        .iter()
        .flat_map(|list| list.0.keys())
        .map(|name| name.trim_end_matches("_total"))
        .collect();
    let (mut missing, mut texts) = (Vec::new(), String::new());
    for (folder, begins) in REGISTERED {
        for source in sources(&deploy::file("..").join(folder)) {
            missing.extend(registered(&source).filter(|name| {
                !begins.iter().any(|begin| listed.contains(format!("{begin}{name}").as_str()))
            }));
            texts.push_str(&source);
        }
    }
    assert!(missing.is_empty(), "registered, and in no list of deploy/monitoring: {missing:?}");

    // Searching all sources for each name is slow. Only a text that contains a quote needs that search.
    let between_quotes: HashSet<&str> = texts.split('"').collect();
    let is_quoted = |text: &str| {
        between_quotes.contains(text)
            || (text.contains('"') && texts.contains(&format!("\"{text}\"")))
    };
    for (name, family) in lists.iter().flat_map(|list| &list.0) {
        let plain = name.trim_end_matches("_total");
        let begins = REGISTERED.iter().flat_map(|(_, begins)| *begins);
        let is_there = begins.filter_map(|begin| plain.strip_prefix(*begin)).any(|own| {
            let names = [own, own.trim_end_matches("_seconds")];
            names.into_iter().any(is_quoted)
        });
        assert!(is_there, "{name} is in a list of deploy/monitoring, and registered nowhere");
        // The library puts a full stop behind it.
        let help = family.help.strip_suffix('.').unwrap_or(&family.help);
        assert!(is_quoted(help), "nobody says of {name}: {help}");
    }
}
