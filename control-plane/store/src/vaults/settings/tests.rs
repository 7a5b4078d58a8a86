//! Follows each declared setting through every place that must carry it.

use serde_json::json;

use super::*;
use crate::{
    settings::{Declaration, Value},
    testing::{Backend, add_vault, author, on_both},
    vaults::{
        self,
        model::{Vault, VaultId},
    },
};

/// Returns each declaration, with settings in which only that one differs from its default.
fn one_changed() -> Vec<(Declaration, VaultSettings)> {
    let change = |(index, declaration)| {
        let mut settings = VaultSettings::default();
        match settings.declare().swap_remove(index).value {
            Value::Flag(flag) => *flag = true,
            Value::Text(text) | Value::DisplayName(text) => *text = "other".to_owned(),
            Value::Tags(lines) | Value::Referrers(lines) => {
                *lines = vec!["a.test".to_owned(), "b.test".to_owned()];
            }
            Value::Epochs(count) | Value::Seconds(count, ..) => *count = 7,
            Value::Bytes(bytes) => *bytes = 7,
            Value::Access(access) => *access = VaultAccessPolicy::Key,
        }
        (declaration, settings)
    };
    VaultSettings::declarations().into_iter().enumerate().map(change).collect()
}

fn vault(name: &str, settings: VaultSettings) -> Vault {
    Vault {
        id: VaultId::new(1),
        name: name.to_owned(),
        settings,
        created_at_ms: 1,
        created_by: String::new(),
        revision: 1,
        files: 0,
        bytes: 0,
    }
}

on_both!(every_setting_is_stored_and_updated);

async fn every_setting_is_stored_and_updated(on: Backend) {
    let (_fresh, store) = on.store().await;
    add_vault(&store, "updated").await;
    for (declaration, settings) in one_changed() {
        let name = declaration.column;
        store.add_vault(&vault(name, settings.clone()), &author("ann")).await.unwrap().unwrap();
        assert_eq!(store.vault(name).await.unwrap().unwrap().settings, settings, "{name}");

        let before = store.vault("updated").await.unwrap().unwrap();
        let after = Vault { settings: settings.clone(), ..before.clone() };
        let mut tx = store.writer.begin().await.unwrap();
        vaults::change::write_vault(&mut tx, &before, &after).await.unwrap();
        tx.commit().await.unwrap();
        assert_eq!(store.vault("updated").await.unwrap().unwrap().settings, settings, "{name}");
    }
}

#[test]
fn edges_receive_exactly_the_settings_that_are_declared_for_them() {
    let to_edge = |settings: &VaultSettings| settings.to_edge(String::new(), Vec::new());
    for (declaration, settings) in one_changed() {
        let is_sent = to_edge(&settings) != to_edge(&VaultSettings::default());
        assert_eq!(is_sent, declaration.is_carried_by(Edges), "{declaration:?}");
    }
}

#[test]
fn an_import_restores_exactly_the_settings_that_are_declared_for_exports() {
    for (declaration, settings) in one_changed() {
        let exported = vault("photos", settings.clone()).to_export_record().settings;
        let expected =
            if declaration.is_carried_by(Exports) { settings } else { VaultSettings::default() };
        let mut expected = VaultSettings { access: VaultAccessPolicy::Private, ..expected };
        expected.match_encryption_to_access(VaultUse::Files);
        assert_eq!(VaultSettings::from_export(&exported), Ok(expected), "{declaration:?}");
    }
}

#[test]
fn an_older_export_gets_the_defaults_that_it_predates() {
    for is_requested in [false, true] {
        let row = json!({"access": 1, "resize_images": 1, "server_side_encryption": i64::from(is_requested)});
        let imported = VaultSettings::from_export(&serde_json::from_value(row).unwrap()).unwrap();
        assert!(imported.server_side_encryption && imported.repacks);
        assert_eq!(imported.automatic_encryption, !is_requested);
        assert!(imported.delivery.hides_old_versions && imported.delivery.strict_images);
        assert!(!imported.renews && !imported.batches);
    }
}

#[test]
fn an_export_with_an_invalid_value_is_rejected() {
    for (column, value) in [("epochs", 54), ("batch_delay_s", 3_601), ("max_age_s", -1)] {
        let row = serde_json::from_value(json!({column: value})).unwrap();
        assert_eq!(VaultSettings::from_export(&row).unwrap_err().field, column);
    }
}

#[test]
fn every_setting_reaches_grpc() {
    for (declaration, settings) in one_changed() {
        assert_ne!(settings.into_wire(), VaultSettings::default().into_wire(), "{declaration:?}");
    }
}

#[test]
fn an_update_does_not_validate_what_it_leaves_unchanged() {
    let before = VaultSettings { epochs: 200, ..VaultSettings::default() };
    let mut after = VaultSettings { tags: vec![" new ".to_owned()], ..before.clone() };
    assert_eq!(after.validate_changes(&before), Ok(()));
    assert_eq!(after.tags, ["new"]);
}
