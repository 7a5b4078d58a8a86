//! An API key that sees everything and changes nothing: for a look at the dashboard.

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

/// The key that the file has, if it is still good, or a new one, which the file has from then on. Whoever has `key` makes
/// it, by the control plane at `grpc`.
///
/// # Errors
/// When the control plane makes none, or the file cannot be written.
pub(crate) async fn keep(grpc: &str, key: &str, file: &Path) -> anyhow::Result<String> {
    let mut keys = client(grpc).await?;
    let scopes = scopes();
    if let Ok(kept) = std::fs::read_to_string(file)
        // What was cut off or written over is replaced, too.
        && let Ok(request) = shown(GetCallerRequest {}, kept.trim())
        && let Ok(told) = keys.get_caller(request).await
        // Somebody may have given it more since.
        && told.into_inner().key.and_then(|key| key.settings).is_some_and(|it| it.scopes == scopes)
    {
        return Ok(kept.trim().to_owned());
    }
    // Names are never free again.
    let name = format!("read-only-{:08x}", rand::random::<u32>());
    let settings = Some(KeySettings { scopes, ..KeySettings::default() });
    let made = keys.create_key(shown(CreateKeyRequest { name, settings }, key)?).await?;
    let text = made.into_inner().text;
    secret_file::write(file, &text)?;
    Ok(text)
}

async fn client(grpc: &str) -> anyhow::Result<KeyServiceClient<Channel>> {
    let channel = Channel::from_shared(format!("http://{grpc}"))?.connect().await?;
    Ok(KeyServiceClient::new(channel))
}

/// Those that let see, and do nothing.
fn scopes() -> Vec<String> {
    let names = Scope::ALL.into_iter().map(Scope::as_str);
    names.filter(|name| name.ends_with(":read")).map(str::to_owned).collect()
}

/// A request with a key.
fn shown<T>(message: T, key: &str) -> anyhow::Result<Request<T>> {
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
    async fn a_key_is_kept_while_it_is_good_and_may_look_only() {
        let topology = Topology { control_plane: true, ..Topology::for_tests() };
        let mut cluster = Cluster::start_infrastructure(&topology).await.unwrap();
        cluster.start_control_plane(None).await.unwrap();
        let control_plane = cluster.control_plane().unwrap();
        let (grpc, key) = (control_plane.grpc.to_string(), control_plane.key.clone());
        let file = cluster.home.read_only_key();

        let first = keep(&grpc, &key, &file).await.unwrap();
        // The API key may have ended meanwhile.
        assert_eq!(keep(&grpc, "a key that nobody has", &file).await.unwrap(), first);
        let elsewhere = file.with_extension("other");
        keep(&grpc, &first, &elsewhere).await.expect_err("it makes no keys");

        let mut keys = client(&grpc).await.unwrap();
        let told = keys.get_caller(shown(GetCallerRequest {}, &first).unwrap()).await.unwrap();
        let id = told.into_inner().key.unwrap().id;
        let ending = RevokeKeyRequest { key: id, reason: String::new() };
        keys.revoke_key(shown(ending, &key).unwrap()).await.unwrap();
        let second = keep(&grpc, &key, &file).await.unwrap();
        assert_ne!(second, first);
        assert_eq!(keep(&grpc, &key, &file).await.unwrap(), second);
        std::fs::write(&file, "no header\ncarries this").unwrap();
        let third = keep(&grpc, &key, &file).await.unwrap();
        assert_eq!(keep(&grpc, &key, &file).await.unwrap(), third);
        cluster.stop().await;
    }
}
