//! The Jobs that validate a configuration before Helm applies it, and maintenance mode.

use std::time::Duration;

use serde_json::Value;
use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    process::Command,
    time::timeout,
};
use wcdn_tests::{
    deploy::told,
    helm::{self, Container, Release, config_checks, programs},
    signal::Signal,
};

/// The errors of all check Jobs; empty if they pass.
fn errors(release: &Release) -> String {
    let run = |job: &Container| told(job.command().args(&job.args).output().unwrap());
    config_checks(release).iter().map(run).collect()
}

fn with(values: &str) -> Release {
    Release::with(&["--set=region=us-west", "--set", values])
}

fn edge_check(release: &Release) -> &Value {
    release.all("Job").find(|job| name(job).contains("-edge-check-1-")).unwrap()
}

fn name(object: &Value) -> &str {
    object["metadata"]["name"].as_str().unwrap()
}

/// Several of the releases name Secrets that do not exist yet.
#[test]
fn valid_configurations_pass_on_a_first_install() {
    for release in helm::releases() {
        let has_control_plane = release.find("StatefulSet", "wcdn-control-plane").is_some();
        let lacks_pull_secret =
            release.workloads().any(|one| one.to_string().contains("imagePullSecrets"));
        let expected = if lacks_pull_secret { 0 } else { 1 + usize::from(has_control_plane) };
        assert_eq!(config_checks(release).len(), expected);
        assert_eq!(errors(release), "");
    }
}

#[test]
fn an_invalid_value_fails_the_check_with_its_cause() {
    for (values, cause) in [
        ("edge.config.verify.mode=strikt", "strikt"),
        (
            "edge.config.verify.mode=strikt,keys.existingSecret=later,encryption.existingSecret=later",
            "strikt",
        ),
        ("edge.config.cluster.previous_key_file=/missing", "cluster.previous_key_file"),
        ("edge.extraEnv[0].name=WCDN_CACHE__MEMORY,edge.extraEnv[0].value=plenty", "plenty"),
        ("controlPlane.config.audit.retention=soon", "soon"),
        ("controlPlane.logLevel=wcdn=loud", "loud"),
    ] {
        let errors = errors(&with(values));
        assert!(errors.contains(cause), "{values}: {errors}");
    }
}

/// The render is offline, as under Argo CD.
#[test]
fn the_check_requires_a_named_master_key_although_it_skips_other_secrets() {
    let later = "extraObjects[0].apiVersion=v1,extraObjects[0].kind=Secret,extraObjects[0].metadata.name=key";
    for (values, is_required) in
        [("edge.replicas=2", true), ("controlPlane.maintenance=true", false), (later, false)]
    {
        let release =
            with(&format!("keys.existingSecret=keys,encryption.existingSecret=key,{values}"));
        let checks = config_checks(&release);
        let job = checks.iter().find(|job| job.image == "wcdn-control-plane").unwrap();
        let mut check = job.command();
        check.args(&job.args).env("WCDN_ENCRYPTION__MASTER_KEY_FILE", "/missing");
        let error = told(check.output().unwrap());
        assert_eq!(error.is_empty(), !is_required, "{values}: {error}");
        assert_eq!(error.contains("encryption.master_key_file cannot be used"), is_required);
    }
}

#[test]
fn the_check_runs_before_every_change_unless_it_is_disabled() {
    let release = with("edge.replicas=2");
    let job = edge_check(&release);
    let events = &job["metadata"]["annotations"]["helm.sh/hook"];
    assert_eq!(events, "pre-install,pre-upgrade,pre-rollback");
    assert!(config_checks(&with("configCheck.enabled=false")).is_empty());
}

#[test]
fn the_check_does_not_wait_for_objects_that_helm_creates_after_it() {
    let release = with(
        "serviceAccount.create=true,edge.extraEnvFrom[0].secretRef.name=later,\
         edge.extraVolumes[0].name=keys2,edge.extraVolumes[0].persistentVolumeClaim.claimName=later,\
         edge.extraVolumeMounts[0].name=keys2,edge.extraVolumeMounts[0].mountPath=/more,\
         edge.config.cluster.previous_key_file=/more/key,edge.config.walrus.committee_file=/more/nodes",
    );
    let pod = &edge_check(&release)["spec"]["template"]["spec"];
    assert!(pod["serviceAccountName"].is_null() && !pod.to_string().contains("claimName"), "{pod}");
    assert_eq!(pod["containers"][0]["envFrom"][0]["secretRef"]["optional"], true);
    assert_eq!(errors(&release), "");
}

/// `kubectl apply` cannot change the pod template of an existing Job.
#[test]
fn a_job_gets_a_new_valid_name_when_its_pod_changes() {
    let long = format!("fullnameOverride={}", "n".repeat(36));
    let (old, new) = (with(&long), with(&format!("{long},podLabels.team=cdn")));
    assert_eq!(new.all("Job").count(), 3);
    for job in new.all("Job") {
        assert!(name(job).len() <= 63 && old.find("Job", name(job)).is_none(), "{}", name(job));
        assert!(job["spec"]["ttlSecondsAfterFinished"].is_number());
    }
}

#[test]
fn hooks_have_the_workloads_cpu_limit_unless_their_resources_are_set() {
    let workloads = "edge.resources.limits.cpu=1500m,controlPlane.resources.limits.cpu=1500m";
    for (more, limit) in [("", "1500m"), (",configCheck.resources.limits.cpu=300m", "300m")] {
        let release = with(&format!("{workloads}{more}"));
        let jobs = release.all("Job").map(|job| &job["spec"]["template"]);
        for pod in jobs.chain(release.all("Pod")) {
            assert_eq!(pod["spec"]["containers"][0]["resources"]["limits"]["cpu"], limit);
        }
    }
}

#[test]
fn an_endpoint_that_the_chart_adds_may_also_be_listed() {
    let edges = with("edge.replicas=2");
    let config = edges.find("ConfigMap", "wcdn-edge").unwrap().to_string();
    let start = config.find("http://wcdn-control-plane.").unwrap();
    let (host, _) = config.get(start..).unwrap().split_once(":4501").unwrap();
    assert_eq!(errors(&with(&format!("controlPlane.endpoints={{{host}:4501}}"))), "");
}

#[tokio::test]
async fn a_control_plane_in_maintenance_idles_until_it_is_stopped() {
    let release = with("controlPlane.maintenance=true");
    let pod = &release.find("StatefulSet", "wcdn-control-plane").unwrap()["spec"]["template"];
    assert!(!pod.to_string().contains("Probe"), "a probe would restart it");
    let programs = programs(&release);
    let plane = programs.iter().find(|one| one.image == "wcdn-control-plane").unwrap();
    let mut command = Command::from(plane.command());
    command.args(&plane.args).stderr(std::process::Stdio::piped()).kill_on_drop(true);
    let mut idle = command.spawn().unwrap();
    let mut log = BufReader::new(idle.stderr.take().unwrap()).lines();
    let idling = async {
        while !log.next_line().await.unwrap().unwrap().contains("idle for maintenance") {}
        assert!(idle.try_wait().unwrap().is_none());
        Signal::Terminate.send(idle.id().unwrap());
        idle.wait().await.unwrap()
    };
    assert!(timeout(Duration::from_secs(60), idling).await.unwrap().success());
}
