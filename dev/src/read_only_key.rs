//! A read-only API key for viewing the dashboard.

use std::path::Path;

use anyhow::Context;
use tonic::{Request, metadata::AsciiMetadataValue, transport::Channel};
use wcdn_proto::{
    Scope,
    pb::admin::v1::{
        CreateKeyRequest, GetCallerRequest, KeySettings, key_service_client::KeyServiceClient,
    },
};

use crate::secret_file;

/// Returns the key saved in `file` if it is still valid. Otherwise uses `key` to create one at the control plane at
/// `grpc`, and saves it.
///
/// # Errors
/// Fails if the key cannot be created or the file cannot be written.
pub(crate) async fn load_or_create(grpc: &str, key: &str, file: &Path) -> anyhow::Result<String> {
    let mut keys = connect_key_client(grpc).await?;
    let scopes = read_only_scopes();
    if let Ok(saved) = std::fs::read_to_string(file)
        // A truncated or overwritten key is also replaced.
        && let Ok(request) = authenticated_request(GetCallerRequest {}, saved.trim())
        && let Ok(caller) = keys.get_caller(request).await
        // The key may have been granted more scopes since.
        && caller.into_inner().key.and_then(|key| key.settings).is_some_and(|it| it.scopes == scopes)
    {
        return Ok(saved.trim().to_owned());
    }
    // Key names cannot be reused.
    let name = format!("read-only-{:08x}", rand::random::<u32>());
    let settings = Some(KeySettings { scopes, ..KeySettings::default() });
    let request = CreateKeyRequest { name, settings, all_tenants: true };
    let created = keys.create_key(authenticated_request(request, key)?).await?;
    let text = created.into_inner().text;
    secret_file::write(file, &text)?;
    Ok(text)
}

async fn connect_key_client(grpc: &str) -> anyhow::Result<KeyServiceClient<Channel>> {
    let channel = Channel::from_shared(format!("http://{grpc}"))?.connect().await?;
    Ok(KeyServiceClient::new(channel))
}

/// Returns all read-only scopes.
fn read_only_scopes() -> Vec<String> {
    let names = Scope::ALL.into_iter().map(Scope::as_str);
    names.filter(|name| name.ends_with(":read")).map(str::to_owned).collect()
}

/// Builds a request that carries an API key.
fn authenticated_request<T>(message: T, key: &str) -> anyhow::Result<Request<T>> {
    let mut request = Request::new(message);
    let key = key
        .parse::<AsciiMetadataValue>()
        .context("the API key contains characters that are not valid in a header")?;
    request.metadata_mut().insert("x-api-key", key);
    Ok(request)
}

#[cfg(test)]
mod tests {
    use wcdn_proto::pb::admin::v1::RevokeKeyRequest;

    use super::*;
    use crate::{Cluster, Topology};

    #[tokio::test]
    async fn key_is_read_only_and_reused_while_valid() {
        let topology = Topology { control_plane: true, ..Topology::for_tests() };
        let mut cluster = Cluster::start_infrastructure(&topology).await.unwrap();
        cluster.start_control_plane(None).await.unwrap();
        let control_plane = cluster.control_plane().unwrap();
        let (grpc, key) = (control_plane.grpc.to_string(), control_plane.key.clone());
        let file = cluster.home.read_only_key();

        let first = load_or_create(&grpc, &key, &file).await.unwrap();
        // The API key may have ended meanwhile.
        assert_eq!(load_or_create(&grpc, "a key that nobody has", &file).await.unwrap(), first);
        let elsewhere = file.with_extension("other");
        load_or_create(&grpc, &first, &elsewhere).await.expect_err("it makes no keys");

        let mut keys = connect_key_client(&grpc).await.unwrap();
        let told = keys
            .get_caller(authenticated_request(GetCallerRequest {}, &first).unwrap())
            .await
            .unwrap();
        let id = told.into_inner().key.unwrap().id;
        let ending = RevokeKeyRequest { key: id, reason: String::new() };
        keys.revoke_key(authenticated_request(ending, &key).unwrap()).await.unwrap();
        let second = load_or_create(&grpc, &key, &file).await.unwrap();
        assert_ne!(second, first);
        assert_eq!(load_or_create(&grpc, &key, &file).await.unwrap(), second);
        std::fs::write(&file, "no header\ncarries this").unwrap();
        let third = load_or_create(&grpc, &key, &file).await.unwrap();
        assert_eq!(load_or_create(&grpc, &key, &file).await.unwrap(), third);
        cluster.stop().await;
    }
}
