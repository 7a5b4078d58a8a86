//! What edges ask of names.

use tonic::Code;
use wcdn_proto::{
    NameKey,
    pb::{
        admin::v1::{CreateVaultRequest, vault_service_client::VaultServiceClient},
        edge::v1::{Access, FindNamesRequest},
    },
};

use crate::stage::{Stage, reason};

#[tokio::test]
async fn edge_receives_a_vault_with_its_names_and_readers() {
    let mut stage = Stage::begin().await;
    let question = FindNamesRequest {
        vault: "photos".to_owned(),
        paths: vec!["cat.jpg".to_owned()],
        key_id: stage.plane.first_key().unwrap().id().to_owned(),
        ..FindNamesRequest::default()
    };
    let asked = stage.edge.find_names(stage.as_edge(question.clone())).await;
    let none = asked.unwrap().into_inner();
    assert!(none.vault.is_none() && none.position.is_some(), "{none:?}");
    let request = CreateVaultRequest { name: "photos".to_owned(), ..Default::default() };
    VaultServiceClient::new(stage.channel()).create_vault(stage.keyed(request)).await.unwrap();
    let asked = stage.edge.find_names(stage.as_edge(question.clone())).await;
    let found = asked.unwrap().into_inner();
    let vault = found.vault.unwrap();
    assert_eq!((vault.access(), vault.effective_access()), (Access::Encrypted, Access::Private));
    assert_eq!(vault.link_keys.len(), 1);
    assert!(found.reads.unwrap().reads);
    let key = NameKey::of_file(&vault.id, "cat.jpg");
    assert_eq!(found.names[0].key, key.as_bytes()[..]);
    assert_eq!(found.names[0].leads_to, None);
    let refused = stage.edge.find_names(stage.keyed(question)).await.unwrap_err();
    assert_eq!((refused.code(), reason(&refused)), (Code::Unauthenticated, "EDGE_UNKNOWN".into()));
}
