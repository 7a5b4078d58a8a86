//! Problems that one control plane sees reach the doctor and the alerts of the others.

use std::time::Duration;

use tokio::time::{interval, timeout};
use wcdn_proto::pb::admin::v1::{
    Alert, Check, CheckStatus, CreateVaultRequest, DiagnoseRequest, ListAlertsRequest,
    alert_service_client::AlertServiceClient, doctor_service_client::DoctorServiceClient,
    vault_service_client::VaultServiceClient,
};
use wcdn_store::{Location, Store, fleet::unrelated::UnrelatedEdge};

use super::{PATIENCE, server};
use crate::stage::Stage;

async fn failed_checks(stage: &Stage, name: &str) -> Vec<Check> {
    let mut client = DoctorServiceClient::new(stage.channel());
    let response = client.diagnose(stage.keyed(DiagnoseRequest::default())).await;
    let mut checks = response.unwrap().into_inner().checks;
    checks.retain(|check| check.name == name && check.status() == CheckStatus::Fail);
    checks
}

async fn wait_for_alert(stage: &Stage, rule: &str) -> Alert {
    let mut client = AlertServiceClient::new(stage.channel());
    let mut pace = interval(Duration::from_millis(50));
    let fired = async {
        loop {
            pace.tick().await;
            let response = client.list_alerts(stage.keyed(ListAlertsRequest::default())).await;
            let alerts = response.unwrap().into_inner().alerts;
            if let Some(alert) = alerts.into_iter().find(|alert| alert.rule == rule) {
                return alert;
            }
        }
    };
    timeout(PATIENCE, fired).await.expect("the alert fires")
}

#[tokio::test]
async fn every_replica_names_the_one_without_the_master_key_until_it_is_fixed() {
    let server = server().await;
    let first = Stage::with(|config| {
        config.store.url = Some(server.url("postgres").parse().unwrap());
        config.alerts.interval = "100ms".parse().unwrap();
    })
    .await;
    let start_second = |key_file: &'static str| {
        first.beside(move |config| {
            config.gossip.node = "control-plane-2".parse().unwrap();
            config.cluster.create_keys = false;
            config.encryption.master_key_file.as_mut().unwrap().set_file_name(key_file);
        })
    };
    let second = start_second("mistyped.key").await;
    for stage in [&first, &second] {
        let checks = failed_checks(stage, "master-key").await;
        assert!(checks.len() == 1 && checks[0].subject == "control-plane-2", "{checks:?}");
    }
    assert_eq!(wait_for_alert(&first, "master-key-unavailable").await.subject, "control-plane-2");

    second.stop().await;
    let _second = start_second("master.key").await;
    assert!(failed_checks(&first, "master-key").await.is_empty());
}

#[tokio::test]
async fn only_one_of_two_master_keys_can_encrypt_even_before_the_first_upload() {
    let server = server().await;
    let first =
        Stage::with(|config| config.store.url = Some(server.url("postgres").parse().unwrap()))
            .await;
    let start_second = |previous: Option<&'static str>| {
        first.beside(move |config| {
            config.gossip.node = "control-plane-2".parse().unwrap();
            let key_file = config.master_key_file();
            config.encryption.master_key_file = Some(key_file.with_file_name("other.key"));
            config.encryption.previous_master_key_file =
                previous.map(|it| key_file.with_file_name(it));
        })
    };
    let create = async |stage: &Stage, name: &str| {
        let request = CreateVaultRequest { name: name.to_owned(), ..CreateVaultRequest::default() };
        let created =
            VaultServiceClient::new(stage.channel()).create_vault(stage.keyed(request)).await;
        created.map(drop).map_err(|status| status.message().to_owned())
    };
    let second = start_second(None).await;
    assert!(create(&second, "a").await.unwrap_err().contains("the master key is wrong"));
    assert_eq!(create(&first, "a").await, Ok(()));
    assert_eq!(failed_checks(&first, "master-key").await[0].subject, "control-plane-2");

    // A rotation takes the claim from the replica that lacks the new key.
    second.stop().await;
    let second = start_second(Some("master.key")).await;
    assert_eq!(create(&second, "b").await, Ok(()));
    assert_eq!(failed_checks(&first, "master-key").await.len(), 1);
    assert!(create(&first, "c").await.unwrap_err().contains("the master key is wrong"));
}

#[tokio::test]
async fn an_edge_that_rejects_the_log_fails_the_doctor_and_fires_an_alert() {
    let stage = Stage::with(|config| config.alerts.interval = "100ms".parse().unwrap()).await;
    let location = Location::of(&stage.config.store).unwrap();
    let store = Box::pin(Store::open(&location)).await.unwrap();
    let edge =
        UnrelatedEdge { node: "eu-1".parse().unwrap(), region: "eu".parse().unwrap(), epoch: 1 };
    store.record_unrelated_edge(&edge).await.unwrap();

    let check = failed_checks(&stage, "event-log").await.remove(0);
    assert!(check.message.starts_with("edge eu-1 rejects"), "{check:?}");
    assert!(check.next_step.contains("recover") && check.next_step.contains("adopt-edges"));
    let alert = wait_for_alert(&stage, "event-log-unrelated").await;
    assert_eq!(alert.summary, format!("{}.", check.message.replacen("edge", "Edge", 1)));

    store.remove_unrelated_edge(&edge.node).await.unwrap();
    assert!(failed_checks(&stage, "event-log").await.is_empty());
}
