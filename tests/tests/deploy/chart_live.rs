//! The script of `helm test`, run against a local fleet.

use std::{fs, process::Command};

use tokio::task::block_in_place;
use wcdn_node::config::Only;
use wcdn_proto::BlobId;
use wcdn_tests::{
    Fleet, bytes,
    deploy::told,
    helm::{Release, file},
    script::ScriptedOrigin,
};

/// Runs the test pod's command with the fleet's addresses. Returns whether it passed, and its log.
fn helm_test(fleet: &Fleet, blob: &BlobId, values: &str) -> (bool, String) {
    let release = Release::with(&["--set=region=us-west", "--set", values]);
    let pod = release.find("Pod", "wcdn-test").unwrap();
    let container = &pod["spec"]["containers"][0];
    // The kubelet turns $$ into $.
    let words = container["command"].as_array().unwrap().iter();
    let words: Vec<_> = words.map(|word| word.as_str().unwrap().replace("$$", "$")).collect();
    let mut command = Command::new(&words[0]);
    command.args(&words[1..]).env("no_proxy", "*");
    for variable in container["env"].as_array().unwrap() {
        let value = variable["value"].as_str().unwrap_or_default().replace("$(POD_UID)", "1");
        command.env(variable["name"].as_str().unwrap(), value);
    }
    let key = tempfile::NamedTempFile::new().unwrap();
    if let Some(control_plane) = fleet.cluster.control_plane() {
        fs::write(key.path(), &control_plane.key).unwrap();
        command.env("API", format!("http://{}/api/v1", control_plane.http));
    }
    let (_, admin_port) = fleet.cluster.edges()[0].admin_url.rsplit_once(':').unwrap();
    command.env("EDGE", format!("http://{}", fleet.address())).env("BLOB", blob.to_string());
    command.env("EDGE_NODES", "127.0.0.1").env("ADMIN_PORT", admin_port);
    command.env("API_KEY", key.path()).env("RETRY_FOR", "0");
    let output = block_in_place(|| command.output().unwrap());
    (output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

async fn joined(fleet: Fleet) -> (Fleet, BlobId) {
    let blob = fleet.store(bytes(1, 1_000)).await;
    session_is(&fleet, true).await;
    (fleet, blob)
}

async fn session_is(fleet: &Fleet, is_open: bool) {
    let url = format!("{}/readyz/control-plane", fleet.cluster.edges()[0].admin_url);
    wcdn_tests::eventually("the edge reports its session", || async {
        fleet.client.get(&url).await.status.is_success() == is_open
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_lists_each_step_and_names_the_one_that_failed() {
    let (mut fleet, blob) =
        joined(Fleet::with(|topology| topology.control_plane = true).await).await;
    let (passed, log) = helm_test(&fleet, &blob, "publisher.enabled=true,backup.destination=none");
    assert!(passed && log.matches("PASS  ").count() == 10, "{log}");

    let unknown = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA".parse().unwrap();
    let (passed, log) = helm_test(&fleet, &unknown, "publisher.enabled=false");
    assert!(!passed && log.contains("FAIL  read a blob\n") && log.contains("got 404"), "{log}");

    fleet.stop_control_plane().await;
    session_is(&fleet, false).await;
    let edges_only = "controlPlane.enabled=false,keys.existingSecret=keys,\
                      controlPlane.endpoints={http://control.example:4501}";
    let (passed, log) = helm_test(&fleet, &blob, edges_only);
    assert!(!passed && log.starts_with("FAIL  edges have a control plane session"), "{log}");
    assert!(log.contains("not connected"), "{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_test_passes_wherever_a_balancer_with_proxy_headers_stands() {
    // The test pod is inside the first network and outside the second.
    for trusted in ["127.0.0.0/8", "192.0.2.0/24"] {
        let fleet = Fleet::with(|topology| {
            topology.edge.proxy.trusted = vec![trusted.parse().unwrap()];
            topology.edge.proxy.protocol = true;
            topology.control_plane = true;
        });
        let (fleet, blob) = joined(fleet.await).await;
        let values =
            format!("edge.config.proxy.trusted={{{trusted}}},edge.config.proxy.protocol=true");
        let (passed, log) = helm_test(&fleet, &blob, &values);
        assert!(passed, "{trusted}: {log}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn with_content_only_the_test_expects_the_blob_to_be_rejected() {
    for (only, value) in [(Some(Only::Own), "own"), (Some(Only::Pinned), "pinned"), (None, "names")]
    {
        let fleet = Fleet::with(|topology| {
            topology.edge.content.only = only;
            topology.control_plane = true;
        });
        let (fleet, blob) = joined(fleet.await).await;
        let values = format!(
            "publisher.enabled=true,backup.destination=none,edge.config.content.only={value}"
        );
        let (passed, log) = helm_test(&fleet, &blob, &values);
        assert_eq!(passed, only.is_some(), "{only:?}: {log}");
        let verdict = if passed { "PASS" } else { "FAIL" };
        assert!(
            log.contains(&format!("{verdict}  reject a blob that content.only excludes\n")),
            "{log}"
        );
        assert_eq!(log.contains("PASS  read the file by name"), only == Some(Only::Own), "{log}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unrelated_log_in_this_region_or_another_fails_the_test_with_the_remedy() {
    for (gauge, status, cause) in
        [(1, "pass", "The edge at 127.0.0.1 rejects"), (0, "fail", "wcdn doctor: the cause")]
    {
        let server = ScriptedOrigin::start(move |head: &str| {
            let body = if head.starts_with("POST /doctor ") {
                let check =
                    format!(r#""name":"event-log","status":"{status}","message":"the cause""#);
                format!(r#"{{"checks":[{{{check}}}]}}"#)
            } else {
                format!("wcdn_unrelated_log {gauge}\n")
            };
            format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{body}", body.len()).into_bytes()
        })
        .await;
        let url = server.url();
        let mut script = Command::new("sh");
        script.arg(file("wcdn/files/test.sh")).env("no_proxy", "*").env("RETRY_FOR", "0");
        script.env("EDGE_NODES", "127.0.0.1").env("ADMIN_PORT", url.rsplit_once(':').unwrap().1);
        script.env("API", &url).env("API_KEY", "/dev/null");
        let log = told(block_in_place(|| script.output().unwrap()));
        for text in [
            "FAIL  edges accept the event log",
            cause,
            "plane recover",
            "already recovered",
            "adopt-edges",
        ] {
            assert!(log.contains(text), "no {text:?} in {log}");
        }
    }
}
