//! The pods of the chart, and whether all that refers to them finds them.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use toml::Table;
use wcdn_proto::{ByteSize, Span};
use wcdn_tests::helm::{self, Container, Release, programs};

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn name(value: &Value) -> &str {
    value["metadata"]["name"].as_str().unwrap()
}

/// Templates of pods that have these labels.
fn chosen<'a>(release: &'a Release, labels: &Value) -> Vec<&'a Value> {
    let has = |pod: &Value| {
        let own = &pod["metadata"]["labels"];
        let mut wanted = labels.as_object().unwrap().iter();
        // The controller gives pods their names as a label.
        wanted.all(|(key, value)| key == "statefulset.kubernetes.io/pod-name" || own[key] == *value)
    };
    let pods = release.workloads().map(|workload| &workload["spec"]["template"]);
    pods.filter(|pod| has(pod)).collect()
}

fn each_release(look: impl Fn(&Release)) {
    helm::releases().iter().for_each(look);
}

#[test]
fn services_lead_to_ports_that_are_open() {
    each_release(|release| {
        for service in release.all("Service") {
            let pods = chosen(release, &service["spec"]["selector"]);
            assert_eq!(pods.len(), 1, "{}", name(service));
            let open: BTreeSet<_> = list(&pods[0]["spec"]["containers"][0]["ports"])
                .map(|port| port["name"].as_str())
                .collect();
            for port in list(&service["spec"]["ports"]) {
                assert!(open.contains(&port["targetPort"].as_str()), "{}: {port}", name(service));
            }
        }
    });
}

#[test]
fn routes_lead_to_ports_of_services() {
    each_release(|release| {
        for route in ["HTTPRoute", "GRPCRoute"].iter().flat_map(|kind| release.all(kind)) {
            let to = &route["spec"]["rules"][0]["backendRefs"][0];
            let service = release.find("Service", to["name"].as_str().unwrap()).unwrap();
            let mut ports = list(&service["spec"]["ports"]);
            assert!(ports.any(|one| one["port"] == to["port"]), "{}: {to}", name(route));
        }
    });
}

#[test]
fn a_node_tells_others_the_port_of_its_own_service() {
    let release = Release::of(&helm::file("wcdn/ci/addresses-values.yaml"));
    let edges = programs(&release);
    assert_eq!(edges.len(), 2);
    for (n, edge) in edges.iter().enumerate() {
        let config: Table = edge.config().parse().unwrap();
        let (_, port) = config["gossip"]["advertise"].as_str().unwrap().rsplit_once(':').unwrap();
        let service = release.find("Service", &format!("wcdn-edge-{n}")).unwrap();
        assert_eq!(port, service["spec"]["ports"][0]["nodePort"].to_string(), "replica {n}");
    }
}

#[test]
fn pods_are_spread_across_zones_and_hosts() {
    each_release(|release| {
        for workload in release.workloads().filter(|one| one["kind"] != "DaemonSet") {
            let template = &workload["spec"]["template"];
            let spread = &template["spec"]["topologySpreadConstraints"];
            let keys: Vec<_> = list(spread).map(|one| one["topologyKey"].as_str()).collect();
            let wanted = ["topology.kubernetes.io/zone", "kubernetes.io/hostname"].map(Some);
            assert_eq!(keys, wanted, "{}", name(workload));
            for one in list(spread) {
                let pods = chosen(release, &one["labelSelector"]["matchLabels"]);
                assert_eq!(pods, [template], "{}", name(workload));
            }
        }
    });
}

#[test]
fn programs_listen_dual_stack_when_their_service_is_dual_stack() {
    let release = Release::of(&helm::file("wcdn/ci/extras-values.yaml"));
    for program in programs(&release) {
        let config: Table = program.config().parse().unwrap();
        let port = if program.image == "wcdn-node" { "edge" } else { "http" };
        let address = config["listen"][port].as_str().unwrap();
        assert!(address.starts_with("[::]:"), "{}: {address}", program.image);
    }
}

#[test]
fn each_selector_matches_exactly_one_workload() {
    each_release(|release| {
        for kind in ["PodDisruptionBudget", "NetworkPolicy"] {
            for one in release.all(kind) {
                let selector = one["spec"].get("selector").unwrap_or(&one["spec"]["podSelector"]);
                let pods = chosen(release, &selector["matchLabels"]);
                assert_eq!(pods.len(), 1, "{kind} {}", name(one));
            }
        }
    });
}

#[test]
fn hosts_in_configurations_are_services_with_that_port() {
    each_release(|release| {
        for container in programs(release) {
            let config = container.config();
            let ours = config.split(['"', '/']).filter(|word| word.contains(".wcdn.svc:"));
            for host in ours {
                let (host, port) = host.rsplit_once(':').unwrap();
                let service = host.trim_end_matches(".wcdn.svc").rsplit('.').next().unwrap();
                let found = release.find("Service", service).unwrap_or_else(|| panic!("no {host}"));
                let mut ports = list(&found["spec"]["ports"]);
                assert!(
                    ports.any(|one| one["port"].as_u64() == port.parse().ok()),
                    "{host}:{port}"
                );
            }
            assert!(config.contains(".wcdn.svc:"), "{config}");
        }
    });
}

#[test]
fn a_pod_has_time_to_drain() {
    each_release(|release| {
        let programs = programs(release);
        for workload in release.workloads() {
            let pod = &workload["spec"]["template"]["spec"];
            assert!(pod["containers"][0]["livenessProbe"].is_object(), "{}", name(workload));
            assert!(pod["containers"][0]["readinessProbe"].is_object(), "{}", name(workload));
            let image = pod["containers"][0]["image"].as_str().unwrap();
            let program = programs.iter().find(|one| image.contains(&one.image));
            let Some(program) = program else { continue };
            let config: Table = program.config().parse().unwrap();
            let seconds = |key: &str| -> u64 {
                let span: Span = config["limits"][key].as_str().unwrap().parse().unwrap();
                span.duration().as_secs()
            };
            let grace = pod["terminationGracePeriodSeconds"].as_u64().unwrap();
            assert!(grace >= seconds("drain_delay") + seconds("drain_timeout") + 5, "{grace} s");
        }
    });
}

/// Returns the edge's documented memory budgets in MiB, by key: from the release, or else the defaults.
fn memory_budgets(release: &Release) -> BTreeMap<String, u64> {
    fn collect(prefix: &str, table: &Table, budgets: &mut BTreeMap<String, u64>) {
        for (key, value) in table {
            let path = format!("{prefix}{key}");
            if let Some(section) = value.as_table() {
                collect(&format!("{path}."), section, budgets);
            } else if key.ends_with("memory") {
                let size: ByteSize = value.as_str().unwrap().parse().unwrap();
                budgets.insert(path, size.bytes() >> 20);
            }
        }
    }
    let edge = programs(release).into_iter().find(|one| one.image == "wcdn-node").unwrap();
    let config: Table = edge.config().parse().unwrap();
    let defaults: Table = include_str!("../../../node/config.example.toml").parse().unwrap();
    let mut budgets = BTreeMap::new();
    collect("", &defaults, &mut budgets);
    budgets.remove("cache.disk.index_memory");
    collect("", &config, &mut budgets);
    if budgets.contains_key("cache.disk.index_memory") {
        budgets.insert("disk buffers".to_owned(), 60);
        budgets.insert("warm index".to_owned(), 8);
    }
    budgets
}

#[test]
fn memory_budgets_leave_an_eighth_of_the_limit_and_keep_explicit_values() {
    // The limit, further values, the number of image workers, and the expected cache, worker and excess.
    for (limit, values, workers, expected) in [
        (2048, "edge.diskCache.enabled=false", 1, [800, 512, 0]),
        (2048, "edge.diskCache.enabled=false", 2, [762, 275, 0]),
        (2048, "edge.diskCache.enabled=true", 1, [693, 295, 0]),
        (1024, "edge.diskCache.enabled=true", 1, [256, 116, 152]),
        (6144, "edge.diskCache.enabled=true", 1, [3072, 512, 0]),
        (2048, "edge.config.sites.memory=256MiB", 1, [672, 512, 0]),
        (2048, "edge.config.images.worker_memory=550MiB", 1, [762, 550, 0]),
        (2048, "edge.config.cache.memory=1GiB", 1, [1024, 512, 224]),
        (2048, "edge.config.fetch.slice=64mib", 1, [1024, 512, 224]),
    ] {
        let common = format!(
            "--set=region=us-west,edge.config.images.workers={workers},\
             edge.resources.limits.memory={limit}Mi,edge.resources.requests.memory={limit}Mi"
        );
        let budgets = memory_budgets(&Release::with(&[&common, &format!("--set={values}")]));
        let worker = budgets["images.worker_memory"];
        let total = budgets.values().sum::<u64>() + (workers - 1) * worker;
        let excess = (total + limit / 8).saturating_sub(limit);
        assert_eq!([budgets["cache.memory"], worker, excess], expected, "{limit} MiB, {values}");
    }
}

/// Kubelets go on probing a pod that drains, and once it has failed nobody is led to it.
#[test]
fn pod_stays_ready_for_the_whole_drain_delay() {
    let slow = Release::with(&["--set=region=us-west,edge.drain.delay=61"]);
    for release in helm::releases().iter().chain([&slow]) {
        for (part, delay) in drains(release) {
            let workload = release.workloads().find(|one| name(one) == part).unwrap();
            let container = &workload["spec"]["template"]["spec"]["containers"][0];
            let probe = &container["readinessProbe"];
            let [failures, period] =
                ["failureThreshold", "periodSeconds"].map(|key| probe[key].as_u64().unwrap());
            assert!((failures - 1) * period > delay, "{part}: {probe}, {delay} s");
            let pause = workload["spec"]["minReadySeconds"].as_u64().unwrap_or(0);
            assert!(part == "wcdn-control-plane" || pause >= delay, "{part}: {pause} s");
        }
    }
}

/// How long programs take connections when they are to stop, in seconds, by the names of their workloads.
fn drains(release: &Release) -> Vec<(&'static str, u64)> {
    let delay = |program: &Container| {
        let config: Table = program.config().parse().unwrap();
        let span: Span = config["limits"]["drain_delay"].as_str().unwrap().parse().unwrap();
        let is_edge = program.image == "wcdn-node";
        (if is_edge { "wcdn-edge" } else { "wcdn-control-plane" }, span.duration().as_secs())
    };
    programs(release).iter().map(delay).collect()
}

#[test]
fn edge_egress_allows_control_planes_on_the_host_network() {
    let way_out = |values: &str| {
        let release = Release::with(&["--set=region=us-west", values]);
        let policy = release.find("NetworkPolicy", "wcdn-edge").unwrap();
        let ports = list(&policy["spec"]["egress"]).flat_map(|rule| list(&rule["ports"]));
        ports.filter(|port| port["port"] == 4501).count()
    };
    assert_eq!(way_out("--set=controlPlane.hostNetwork=true"), 1);
    assert_eq!(way_out("--set=controlPlane.hostNetwork=false"), 0, "its pods are named by labels");
}

/// Their root is read-only.
#[test]
fn programs_have_one_folder_for_temporary_files() {
    let own = "controlPlane.extraVolumeMounts[0].name=tmp,controlPlane.extraVolumeMounts[0].mountPath=/tmp,\
               controlPlane.extraVolumes[0].name=tmp,controlPlane.extraVolumes[0].emptyDir.medium=Memory";
    let given = Release::with(&["--set=region=us-west", "--set", own]);
    for release in helm::releases().iter().chain([&given]) {
        for workload in release.workloads().filter(|one| !name(one).ends_with("valkey")) {
            let pod = &workload["spec"]["template"]["spec"];
            let mounts = list(&pod["containers"][0]["volumeMounts"]);
            assert_eq!(mounts.filter(|one| one["mountPath"] == "/tmp").count(), 1, "{pod}");
            assert_eq!(
                list(&pod["volumes"]).filter(|one| one["name"] == "tmp").count(),
                1,
                "{pod}"
            );
        }
    }
}

#[test]
fn autoscaled_workload_sets_no_replicas() {
    let scaled = Release::with(&["--set=region=us-west,edge.autoscaling.enabled=true"]);
    let target = &scaled.all("HorizontalPodAutoscaler").next().unwrap()["spec"]["scaleTargetRef"];
    let kind = target["kind"].as_str().unwrap();
    let edges = scaled.find(kind, target["name"].as_str().unwrap()).unwrap();
    assert!(edges["spec"]["replicas"].is_null(), "{}", edges["spec"]["replicas"]);
}

#[test]
fn keys_are_made_before_the_first_install_alone() {
    let release = Release::with(&["--set=region=us-west"]);
    let keys = release.all("Secret").next().unwrap();
    assert_eq!(keys["metadata"]["annotations"]["helm.sh/hook"], "pre-install");
    let given = Release::with(&[
        "--set=region=us-west,keys.existingSecret=mine,encryption.existingSecret=key",
    ]);
    assert_eq!(given.all("Secret").count(), 0);
}
