//! What an upgrade of the chart does with what is there: keys, certificates, volumes, ports and replicas.

use serde_json::{Value, json};
use wcdn_tests::helm::{Cluster, Release};

const REGION: &str = "region=us-west";
const WITH_TLS: &str = "region=us-west,controlPlane.tls.enabled=true";

/// What a release of these values has of a kind.
fn installed(values: &str, kind: &str) -> Vec<Value> {
    Release::with(&["--set", values]).all(kind).cloned().collect()
}

/// The secrets that a release has made, each by its manifest.
fn secrets(manifests: &str) -> Vec<&str> {
    manifests.split("\n---\n").filter(|one| one.contains("\nkind: Secret\n")).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn existing_secrets_are_not_rendered_again() {
    let keys = installed(WITH_TLS, "Secret");
    assert_eq!(keys.len(), 2, "keys, and a certificate");
    let cluster = Cluster::with(keys).await;
    assert_eq!(secrets(&cluster.template(WITH_TLS).unwrap()), [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_certificate_is_made_when_tls_is_turned_on() {
    let cluster = Cluster::with(installed(REGION, "Secret")).await;
    let manifests = cluster.template(WITH_TLS).unwrap();
    let [made] = secrets(&manifests)[..] else { panic!("{manifests}") };
    for line in ["name: wcdn-control-plane-tls", "hook: pre-install,pre-upgrade", "tls.crt: "] {
        assert!(made.contains(line), "{line} is not in {made}");
    }
    let mounts = manifests.matches("secretName: wcdn-control-plane-tls").count();
    assert_eq!(mounts, 3, "edges, the control plane and the test");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_certificate_among_the_keys_stays() {
    let [mut keys] = <[Value; 1]>::try_from(installed(REGION, "Secret")).unwrap();
    for file in ["ca.crt", "tls.crt", "tls.key"] {
        keys["data"][file] = "AA==".into();
    }
    let manifests = Cluster::with([keys]).await.template(WITH_TLS).unwrap();
    assert!(!manifests.contains("wcdn-control-plane-tls"), "{manifests}");
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_without_a_certificate_are_refused_where_it_is_needed() {
    let cluster = Cluster::with(installed(REGION, "Secret")).await;
    let given = format!("{WITH_TLS},keys.existingSecret=wcdn-keys");
    let said = cluster.template(&given).unwrap_err();
    assert!(said.contains("wcdn-keys has no ca.crt, tls.crt, tls.key"), "{said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn another_region_is_refused_where_edges_have_volumes() {
    let cluster = Cluster::with(installed(REGION, "StatefulSet")).await;
    assert!(cluster.template(REGION).is_ok());
    let said = cluster.template("region=eu-west").unwrap_err();
    for words in [
        "region is eu-west, but the edge volumes belong to region us-west",
        "kubectl --namespace wcdn delete pvc",
    ] {
        assert!(said.contains(words), "{words} is not in {said}");
    }
    let forgetful = |region: &str| format!("region={region},edge.persistence.enabled=false");
    let cluster = Cluster::with(installed(&forgetful("us-west"), "StatefulSet")).await;
    assert!(cluster.template(&forgetful("eu-west")).is_ok());
}

#[tokio::test(flavor = "multi_thread")]
async fn other_volumes_of_a_stateful_set_are_refused_before_anything_is_changed() {
    let all = "region=us-west,publisher.enabled=true,backup.destination=none,scanner.enabled=true";
    let cluster = Cluster::with(installed(all, "StatefulSet")).await;
    assert!(cluster.template(&format!("{all},edge.persistence.size=1024Mi")).is_ok());
    for (part, change) in [
        ("edge", "size=2Gi"),
        ("edge", "enabled=false"),
        ("publisher", "accessMode=ReadWriteOnce"),
        ("scanner", "storageClass=fast"),
    ] {
        let said = cluster.template(&format!("{all},{part}.persistence.{change}")).unwrap_err();
        let way = format!("delete statefulset wcdn-{part} --cascade=orphan");
        assert!(said.contains(&way), "{change}: {said}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn changing_the_disk_cache_volume_of_a_stateful_set_is_rejected_with_the_steps() {
    let enabled = "region=us-west,edge.diskCache.enabled=true";
    let resized = format!("{enabled},edge.diskCache.size=1Ti");
    for (before, after) in [(REGION, enabled), (enabled, &resized)] {
        let cluster = Cluster::with(installed(before, "StatefulSet")).await;
        assert_eq!(cluster.template(before).err(), None);
        let error = cluster.template(after).unwrap_err();
        assert!(error.contains("edge.diskCache has changed"), "{error}");
        assert!(!error.contains("edge.persistence"), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn expanded_volume_claim_is_not_shrunk() {
    let grown = "region=us-west,controlPlane.persistence.size=20Gi";
    let mut claims = installed(grown, "PersistentVolumeClaim");
    claims[0]["status"] = json!({"capacity": {"storage": "20Gi"}});
    let cluster = Cluster::with(claims).await;
    assert!(cluster.template(REGION).unwrap().contains("{storage: 20Gi}"));
    let more = cluster.template("region=us-west,controlPlane.persistence.size=30Gi").unwrap();
    assert!(more.contains("{storage: 30Gi}"), "{more}");
}

#[tokio::test(flavor = "multi_thread")]
async fn ports_that_a_patch_would_lose_are_refused() {
    let without = format!("{WITH_TLS},controlPlane.external.type=LoadBalancer");
    let with = format!("{without},controlPlane.external.addresses={{203.0.113.5:4501}}");
    for (before, after) in [(&without, &with), (&with, &without)] {
        let cluster = Cluster::with(installed(before, "Service")).await;
        assert!(cluster.template(before).is_ok());
        let said = cluster.template(after).unwrap_err();
        assert!(said.contains("delete service wcdn-control-plane-0"), "{said}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn enabling_autoscaling_keeps_the_edge_replica_count() {
    let scaled = "region=us-west,edge.autoscaling.enabled=true";
    let release = Release::with(&["--set=region=us-west,edge.replicas=7"]);
    let edges = release.find("StatefulSet", "wcdn-edge").unwrap().clone();
    let autoscaler = installed(scaled, "HorizontalPodAutoscaler").remove(0);
    let mut bereft = autoscaler.clone();
    bereft["status"] = json!({"currentReplicas": 7});
    let mut patched = edges.clone();
    patched["metadata"]["annotations"] = json!({"wcdn/replicas": "inherited"});
    let mut taken_over = patched.clone();
    taken_over["metadata"]["managedFields"] =
        json!([{"manager": "helm", "operation": "Apply", "fieldsV1": {"f:spec": {}}}]);
    for (there, is_named) in [
        (vec![edges.clone()], true),
        (vec![patched, autoscaler.clone()], true),
        (vec![bereft], true),
        (vec![taken_over, autoscaler.clone()], false),
        (vec![edges, autoscaler], false),
    ] {
        let manifests = Cluster::with(there).await.template(scaled).unwrap();
        assert_eq!(manifests.contains("\n  replicas: 7\n"), is_named, "{manifests}");
    }
}
