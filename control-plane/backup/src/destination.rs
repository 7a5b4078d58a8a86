//! Connecting to a backup destination.

use std::{
    fs::DirBuilder, os::unix::fs::DirBuilderExt as _, path::Path, sync::Arc, time::Duration,
};

use anyhow::{Context as _, Result, ensure};
use object_store::{
    ClientOptions, ObjectStore, RetryConfig,
    aws::{AmazonS3Builder, AmazonS3ConfigKey as Setting},
    local::LocalFileSystem,
    prefix::PrefixStore,
};
use tokio::task::spawn_blocking;
use url::Url;
use wcdn_config::BackupDestination;
use wcdn_daemon::secret::Secret;

/// Timeout for a request that makes no progress. One part of an upload must be sent in this time.
const STALL_TIMEOUT: Duration = Duration::from_secs(120);

/// The settings of each accepted source of credentials. With none of them, the client would query the instance metadata service.
const CREDENTIAL_SOURCES: [&[Setting]; 4] = [
    &[Setting::AccessKeyId, Setting::SecretAccessKey],
    &[Setting::WebIdentityTokenFile, Setting::RoleArn],
    &[Setting::ContainerCredentialsRelativeUri],
    &[Setting::ContainerCredentialsFullUri, Setting::ContainerAuthorizationTokenFile],
];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    Read,
    /// Creates a missing directory.
    Write,
}

/// Builds a client. It reads the credentials each time, so that they can change without a restart.
pub(crate) async fn connect(
    destination: &BackupDestination,
    credentials: Option<&Path>,
    access: Access,
) -> Result<Arc<dyn ObjectStore>> {
    let target = destination.clone();
    let credentials = credentials.map(Path::to_owned);
    // The directory may be on a network file system that hangs.
    let client = spawn_blocking(move || match &target {
        BackupDestination::Directory(path) => open_directory(path, access),
        BackupDestination::S3(url) => open_bucket(url, credentials.as_deref()),
    });
    client.await?.with_context(|| format!("cannot use the backup destination {destination}"))
}

fn open_directory(path: &Path, access: Access) -> Result<Arc<dyn ObjectStore>> {
    if access == Access::Write {
        DirBuilder::new().recursive(true).mode(0o700).create(path)?;
    }
    path.read_dir().context("check that it is mounted, and that a backup has been written")?;
    Ok(Arc::new(LocalFileSystem::new_with_prefix(path)?.with_fsync(true)))
}

fn open_bucket(url: &Url, credentials: Option<&Path>) -> Result<Arc<dyn ObjectStore>> {
    let mut builder = match credentials {
        Some(path) => parse_credentials(Secret::read_text(path)?.expose())?,
        None => AmazonS3Builder::from_env(),
    };
    let is_set = |setting: &Setting| builder.get_config_value(setting).is_some();
    ensure!(
        CREDENTIAL_SOURCES.iter().any(|settings| settings.iter().all(is_set)),
        "no S3 credentials were found; put the lines AWS_ACCESS_KEY_ID=ID and AWS_SECRET_ACCESS_KEY=SECRET in the file \
         backup.credentials_file, or set those environment variables"
    );
    for (name, value) in url.query_pairs() {
        builder = builder.with_config(name.parse()?, value);
    }
    // The endpoint's scheme decides about TLS. The data is encrypted either way.
    let options = ClientOptions::new()
        .with_allow_http(true)
        .with_timeout_disabled()
        .with_read_timeout(STALL_TIMEOUT);
    let bucket = builder
        .with_bucket_name(url.host_str().unwrap_or_default())
        .with_client_options(options)
        .with_retry(RetryConfig { max_retries: 3, ..RetryConfig::default() })
        // Not every S3-compatible store has DeleteObjects.
        .with_disable_bulk_delete(true)
        .build()?;
    let prefix = object_store::path::Path::from_url_path(url.path())?;
    Ok(Arc::new(PrefixStore::new(bucket, prefix)))
}

/// Parses an environment file, a shell script or an AWS credentials file.
fn parse_credentials(text: &str) -> Result<AmazonS3Builder> {
    let mut builder = AmazonS3Builder::new();
    for (name, value) in text.lines().filter_map(|line| line.split_once('=')) {
        let name = name.trim().trim_start_matches("export ").to_ascii_lowercase();
        let Ok(setting @ (Setting::AccessKeyId | Setting::SecretAccessKey | Setting::Token)) =
            name.parse()
        else {
            continue;
        };
        let value = value.trim().trim_matches(['"', '\'']);
        ensure!(
            builder.get_config_value(&setting).is_none(),
            "the credentials file sets {name} twice; keep only one profile"
        );
        ensure!(
            !value.is_empty() && value.bytes().all(|byte| byte.is_ascii_graphic()),
            "{name} in the credentials file is empty, or contains spaces or other invalid characters"
        );
        builder = builder.with_config(setting, value);
    }
    Ok(builder)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_read_in_their_common_forms() {
        for text in [
            "AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=a/b=",
            "# AWS_ACCESS_KEY_ID=old\nexport AWS_ACCESS_KEY_ID=\"id\"\r\nexport AWS_SECRET_ACCESS_KEY='a/b='\r\n",
            "[default]\naws_access_key_id = id\naws_secret_access_key = a/b=\n",
        ] {
            let builder = parse_credentials(text).unwrap();
            assert_eq!(builder.get_config_value(&Setting::AccessKeyId).unwrap(), "id");
            assert_eq!(builder.get_config_value(&Setting::SecretAccessKey).unwrap(), "a/b=");
        }
        let error =
            parse_credentials("[a]\naws_access_key_id=1\n[b]\naws_access_key_id=2").unwrap_err();
        assert!(error.to_string().contains("only one profile"));
    }
}
