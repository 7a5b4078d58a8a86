//! The Jobs that validate a configuration before Helm applies it, and maintenance mode.

use std::time::Duration;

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

/// Several of the releases name Secrets that do not exist yet.
#[test]
fn valid_configurations_pass_on_a_first_install() {
    for release in helm::releases() {
        let has_control_plane = release.find("StatefulSet", "wcdn-control-plane").is_some();
        assert_eq!(config_checks(release).len(), 1 + usize::from(has_control_plane));
        assert_eq!(errors(release), "");
    }
}

#[test]
fn an_invalid_value_fails_the_check_with_its_cause() {
    for (values, cause) in [
        ("edge.config.verify.mode=strikt", "strikt"),
        ("edge.config.verify.mode=strikt,keys.existingSecret=created-later", "strikt"),
        ("edge.config.cluster.previous_key_file=/missing", "cluster.previous_key_file"),
        ("edge.extraEnv[0].name=WCDN_CACHE__MEMORY,edge.extraEnv[0].value=plenty", "plenty"),
        ("controlPlane.config.audit.retention=soon", "soon"),
        ("controlPlane.logLevel=wcdn=loud", "loud"),
    ] {
        let errors = errors(&with(values));
        assert!(errors.contains(cause), "{values}: {errors}");
    }
}

#[test]
fn the_check_runs_before_every_change_unless_it_is_disabled() {
    let release = with("edge.replicas=2");
    let job = release.find("Job", "wcdn-edge-check-1").unwrap();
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
    let pod = &release.find("Job", "wcdn-edge-check-1").unwrap()["spec"]["template"]["spec"];
    assert!(pod["serviceAccountName"].is_null() && !pod.to_string().contains("claimName"), "{pod}");
    assert_eq!(pod["containers"][0]["envFrom"][0]["secretRef"]["optional"], true);
    assert_eq!(errors(&release), "");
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
