//! Connecting to a backup destination.

use std::{
    collections::BTreeSet,
    fs::DirBuilder,
    os::unix::fs::DirBuilderExt as _,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use anyhow::{Context as _, Result, ensure};
use object_store::{
    ClientOptions, ObjectStore, RetryConfig,
    aws::{AmazonS3Builder, AmazonS3ConfigKey as Setting, Checksum},
    local::LocalFileSystem,
    prefix::PrefixStore,
};
use tokio::task::spawn_blocking;
use url::Url;
use wcdn_config::BackupDestination;
use wcdn_daemon::{secret::Secret, with_causes};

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
    /// Like `Write`, and sends a checksum with each upload to a bucket.
    WriteWithChecksums,
}

/// Whether the destination has asked for checksums, as a bucket with Object Lock does.
///
/// AWS always gets them. Other stores get them only on demand, because not all of them support the headers.
#[derive(Default)]
pub(crate) struct ChecksumDemand(AtomicBool);

impl ChecksumDemand {
    pub(crate) fn access(&self) -> Access {
        if self.0.load(Ordering::Relaxed) { Access::WriteWithChecksums } else { Access::Write }
    }

    /// Runs `write`, and repeats it once if it fails for lack of a checksum. It must connect with [`Self::access`].
    pub(crate) async fn retry<T, F>(&self, write: impl Fn() -> F) -> Result<T>
    where
        F: Future<Output = Result<T>>,
    {
        let had_checksums = self.access() == Access::WriteWithChecksums;
        match write().await {
            Err(error) if !had_checksums && demands_checksum(&error) => {}
            result => return result,
        }
        self.0.store(true, Ordering::Relaxed);
        write().await
    }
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
        BackupDestination::S3(url) => open_bucket(url, credentials.as_deref(), access),
    });
    client.await?.with_context(|| format!("cannot use the backup destination {destination}"))
}

fn demands_checksum(error: &anyhow::Error) -> bool {
    let text = with_causes(&**error).to_ascii_lowercase();
    text.contains("content-md5") || text.contains("x-amz-checksum")
}

fn open_directory(path: &Path, access: Access) -> Result<Arc<dyn ObjectStore>> {
    if access != Access::Read {
        DirBuilder::new().recursive(true).mode(0o700).create(path)?;
    }
    path.read_dir().context("check that it is mounted, and that a backup has been written")?;
    Ok(Arc::new(LocalFileSystem::new_with_prefix(path)?.with_fsync(true)))
}

/// Combines the credentials with the URL's parameters, which take precedence.
fn bucket_settings(
    url: &Url,
    credentials: Option<&Path>,
    access: Access,
) -> Result<AmazonS3Builder> {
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
    let is_aws = [Setting::Endpoint, Setting::S3Endpoint].iter().all(|setting| {
        builder.get_config_value(setting).is_none_or(|endpoint| endpoint.contains(".amazonaws.com"))
    });
    if is_aws || access == Access::WriteWithChecksums {
        builder = builder.with_checksum_algorithm(Checksum::SHA256);
    }
    Ok(builder)
}

fn open_bucket(
    url: &Url,
    credentials: Option<&Path>,
    access: Access,
) -> Result<Arc<dyn ObjectStore>> {
    // The endpoint's scheme decides about TLS. The data is encrypted either way.
    let options = ClientOptions::new()
        .with_allow_http(true)
        .with_timeout_disabled()
        .with_read_timeout(STALL_TIMEOUT);
    let bucket = bucket_settings(url, credentials, access)?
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
    for (name, value) in assignments(text) {
        let Ok(setting @ (Setting::AccessKeyId | Setting::SecretAccessKey | Setting::Token)) =
            name.parse()
        else {
            continue;
        };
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
    if let Some(region) = parse_region(text) {
        builder = builder.with_region(region);
    }
    Ok(builder)
}

/// Returns the region of a credentials file. An invalid or ambiguous one is ignored, because the URL may name the region.
fn parse_region(text: &str) -> Option<&str> {
    let regions = [Setting::Region, Setting::DefaultRegion].into_iter().find_map(|setting| {
        let matching = assignments(text).filter(|(name, _)| name.parse().ok() == Some(setting));
        let values: BTreeSet<&str> = matching.map(|(_, value)| value).collect();
        (!values.is_empty()).then_some(values)
    })?;
    let is_valid = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    let region = *regions.first()?;
    (regions.len() == 1 && !region.is_empty() && region.bytes().all(is_valid)).then_some(region)
}

/// Returns the lowercase name and the unquoted value of each `NAME=VALUE` line.
fn assignments(text: &str) -> impl Iterator<Item = (String, &str)> {
    text.lines().filter_map(|line| line.split_once('=')).map(|(name, value)| {
        let name = name.trim().trim_start_matches("export ").to_ascii_lowercase();
        (name, value.trim().trim_matches(['"', '\'']))
    })
}

#[cfg(test)]
mod tests {
    use std::{
        fs,
        io::{BufRead as _, BufReader, Write as _},
        net::TcpListener,
        thread,
    };

    use object_store::{ObjectStoreExt as _, PutPayload};
    use tempfile::NamedTempFile;

    use super::*;

    fn credentials_file(more_lines: &str) -> NamedTempFile {
        let file = NamedTempFile::new().unwrap();
        let text = format!("AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=secret\n{more_lines}");
        fs::write(&file, text).unwrap();
        file
    }

    fn setting(query: &str, more_lines: &str, setting: Setting) -> Option<String> {
        let url = Url::parse(&format!("s3://bucket/prefix?{query}")).unwrap();
        let file = credentials_file(more_lines);
        bucket_settings(&url, Some(file.path()), Access::Write).unwrap().get_config_value(&setting)
    }

    /// Answers one empty PUT as a bucket with Object Lock does, and returns whether it had a checksum.
    fn serve_locked_put(listener: &TcpListener) -> bool {
        let (mut stream, _) = listener.accept().unwrap();
        let lines = BufReader::new(&stream).lines().map(Result::unwrap);
        let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
        let has_checksum = head.iter().any(|line| line.starts_with("x-amz-checksum-sha256:"));
        let (status, body) = match has_checksum {
            true => ("200 OK", ""),
            false => ("400 Bad Request", "Content-MD5 OR x-amz-checksum- HTTP header is required"),
        };
        write!(stream, "HTTP/1.1 {status}\r\nETag: \"e\"\r\nConnection: close\r\n\r\n{body}")
            .unwrap();
        has_checksum
    }

    #[tokio::test]
    async fn a_bucket_with_object_lock_gets_checksums() {
        assert!(
            setting("region=eu-west-1", "", Setting::Checksum).is_some(),
            "AWS gets them at once"
        );

        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("s3://bucket/prefix?endpoint=http://{}", listener.local_addr().unwrap());
        let destination = url.parse().unwrap();
        let bucket = thread::spawn(move || [(); 3].map(|()| serve_locked_put(&listener)));
        let credentials = credentials_file("");
        let demand = ChecksumDemand::default();
        let write = || async {
            let objects = connect(&destination, Some(credentials.path()), demand.access()).await?;
            Ok(objects.put(&"object".into(), PutPayload::new()).await?)
        };
        demand.retry(write).await.unwrap();
        demand.retry(write).await.unwrap();
        assert_eq!(bucket.join().unwrap(), [false, true, true]);
    }

    #[test]
    fn the_region_comes_from_the_url_or_else_from_the_credentials_file() {
        for (query, lines, region) in [
            ("", "region = eu-west-1", Some("eu-west-1")),
            ("", "export AWS_DEFAULT_REGION='eu-west-1'", Some("eu-west-1")),
            ("", "AWS_REGION=eu-west-1\nAWS_DEFAULT_REGION=us-west-2", Some("eu-west-1")),
            ("region=us-west-2", "AWS_REGION=eu-west-1", Some("us-west-2")),
            ("", "AWS_REGION=", None),
            ("", "AWS_REGION=$REGION", None),
            ("", "region = eu-west-1\n[other]\nregion = us-west-2", None),
        ] {
            assert_eq!(setting(query, lines, Setting::Region).as_deref(), region, "{lines}");
        }
    }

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
