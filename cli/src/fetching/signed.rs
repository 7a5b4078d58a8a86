//! Signed URLs for split files, for files with server-side encryption, and for edges that reject blob URLs (`content.only`).

use std::{
    collections::HashMap,
    fmt, io,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use wcdn_proto::{
    ContentId,
    pb::admin::v1::{CreateLinkRequest, File, LinkCoverage},
};

use super::remote::is_content_restricted_error;
use crate::{
    client::{Admin, Client},
    failure::{Failure, FetchError, SignedUrlFallbackError},
    text::quoted,
};

/// How long a signed URL is reused. The control plane's default lifetime is one hour, which leaves time to resume a download.
const SIGNED_URL_REUSE_TIME: Duration = Duration::from_secs(15 * 60);

/// Size above which a download may outlast the default lifetime, and the lifetime that is requested for it.
const LONG_DOWNLOAD_BYTES: u64 = 1 << 30;
const LONG_DOWNLOAD_TTL: Duration = Duration::from_secs(23 * 3_600);

/// Characters of a file name that are percent-encoded in a URL.
const FILE_NAME_ENCODE_SET: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'/').remove(b'.').remove(b'-').remove(b'_');

/// What one signed URL grants access to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SigningScope {
    File,
    /// The whole vault, so that many files need only one API call.
    Vault,
}

/// Requests signed URLs from the control plane, and reuses the latest one.
pub(super) struct SignedUrlProvider {
    scope: SigningScope,
    latest: Option<CachedSignedUrl>,
}

struct CachedSignedUrl {
    request: CreateLinkRequest,
    /// Wall-clock time, because a signed URL also ages while this host is suspended.
    created: SystemTime,
    urls: HashMap<String, String>,
}

impl SignedUrlProvider {
    pub(super) fn new(scope: SigningScope) -> Self {
        Self { scope, latest: None }
    }

    /// Returns the file's signed URL in each region.
    ///
    /// # Errors
    /// [`FetchError::Restricted`] if no signed URL can deliver verifiable bytes, or the failure of the API call.
    pub(super) async fn urls(
        &mut self,
        client: &mut Client,
        file: &File,
    ) -> Result<HashMap<String, String>, Failure> {
        let version = file.current.clone().unwrap_or_default();
        if file.trashed_at_ms > 0 {
            return Err(restricted_error(file, SignedUrlFallbackError::Trashed).into());
        }
        if version.digest.is_empty()
            && matches!(version.content_id.parse(), Ok(ContentId::Patch(_)))
        {
            return Err(restricted_error(
                file,
                SignedUrlFallbackError::Quilt { id: version.content_id },
            )
            .into());
        }
        if version.size > LONG_DOWNLOAD_BYTES
            && let Some(urls) = Box::pin(long_lived_urls(client, file)).await
        {
            return Ok(urls);
        }
        let (covers, path, suffix) = match self.scope {
            SigningScope::File => (LinkCoverage::File, file.name.clone(), String::new()),
            SigningScope::Vault => {
                let name = utf8_percent_encode(&file.name, FILE_NAME_ENCODE_SET).to_string();
                (LinkCoverage::Vault, String::new(), name)
            }
        };
        let request = CreateLinkRequest {
            vault: file.vault_id.clone(),
            path,
            covers: covers.into(),
            ..CreateLinkRequest::default()
        };
        let is_reusable = |link: &CachedSignedUrl| {
            link.request == request
                && link.created.elapsed().is_ok_and(|age| age < SIGNED_URL_REUSE_TIME)
        };
        let link = match self.latest.take().filter(is_reusable) {
            Some(link) => link,
            None => {
                let rpc = async |admin: &mut Admin, request| admin.links.create_link(request).await;
                let urls = client.call("the signed URL", request.clone(), rpc).await?.urls;
                client.present("the signed URL", urls.values().next(), "no edge URL")?;
                CachedSignedUrl { request, created: SystemTime::now(), urls }
            }
        };
        let urls = self.latest.insert(link).urls.iter();
        Ok(urls.map(|(region, url)| (region.clone(), format!("{url}{suffix}"))).collect())
    }
}

impl fmt::Debug for SignedUrlProvider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Signer").field("signing", &self.scope).finish_non_exhaustive()
    }
}

/// Signs URLs for a long download. Returns `None` if that fails, as it can for an API key that expires sooner.
async fn long_lived_urls(client: &mut Client, file: &File) -> Option<HashMap<String, String>> {
    let expiry = SystemTime::now().duration_since(UNIX_EPOCH).ok()? + LONG_DOWNLOAD_TTL;
    let request = CreateLinkRequest {
        vault: file.vault_id.clone(),
        path: file.name.clone(),
        until_ms: expiry.as_secs() * 1_000,
        ..CreateLinkRequest::default()
    };
    let rpc = async |admin: &mut Admin, request| admin.links.create_link(request).await;
    let urls = client.call("the signed URL", request, rpc).await.ok()?.urls;
    (!urls.is_empty()).then_some(urls)
}

/// Explains why a download by signed URL failed. `cause` is `None` if the bytes failed verification.
pub(super) fn explain_failure(file: &File, cause: Option<io::Error>) -> FetchError {
    let id = match &file.current {
        Some(version) if !version.split => version.content_id.clone(),
        _ => quoted(&format!("{}/{}", file.vault, file.name)),
    };
    let reason = match cause {
        Some(cause) if is_content_restricted_error(&cause) => {
            SignedUrlFallbackError::Unpinned { id }
        }
        _ if ["_headers", "_redirects"].contains(&file.name.as_str()) => match is_encrypted(file) {
            true => SignedUrlFallbackError::EncryptedSiteRuleFile { id },
            false => SignedUrlFallbackError::SiteRuleFile { id },
        },
        Some(cause) if is_encrypted(file) || is_split(file) => {
            return FetchError::Transfer { file: format!("{}/{}", file.vault, file.name), cause };
        }
        Some(cause) => SignedUrlFallbackError::Failed(cause),
        None => SignedUrlFallbackError::Mismatch,
    };
    restricted_error(file, reason)
}

fn restricted_error(file: &File, reason: SignedUrlFallbackError) -> FetchError {
    let path = format!("{}/{}", file.vault, file.name);
    match is_encrypted(file) {
        true => FetchError::Encrypted { file: path, reason },
        false if is_split(file) => FetchError::Split { file: path, reason },
        false => FetchError::Restricted { file: path, reason },
    }
}

fn is_encrypted(file: &File) -> bool {
    file.current.as_ref().is_some_and(|version| version.server_side_encryption)
}

fn is_split(file: &File) -> bool {
    file.current.as_ref().is_some_and(|version| version.split)
}
