//! The `[s3]` configuration section.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;
use wcdn_proto::ByteSize;
use wcdn_walrus::BaseUrl;

use crate::{auto_size::AUTO_SIZE, uploads::Uploads};

/// Settings of the S3 API, which `listen.s3` enables.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct S3 {
    /// The endpoint URL that clients use. Subdomains of its host name address buckets.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub public_url: Option<BaseUrl>,
    /// File with the key from which secret access keys are derived. The default is `cluster.key_file`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key_file: Option<PathBuf>,
    /// Maximum object size for an API key without its own file size limit. `uploads.max_spool` also limits it.
    /// It can be [`AUTO_SIZE`]; [`Self::object_limit`] returns the effective value.
    #[serde(with = "crate::auto_size")]
    pub max_object: ByteSize,
    /// S3 requests per minute for an API key without its own limit; 0 for no limit.
    pub per_minute: u32,
}

impl Default for S3 {
    fn default() -> Self {
        Self { public_url: None, key_file: None, max_object: AUTO_SIZE, per_minute: 300_000 }
    }
}

impl S3 {
    /// Returns the maximum object size in bytes for an API key without its own limit.
    pub fn object_limit(&self, uploads: &Uploads) -> u64 {
        const DEFAULT_BYTES: u64 = 5 << 30;
        if self.max_object != AUTO_SIZE {
            self.max_object.bytes()
        } else if uploads.is_splitting() {
            uploads.file_limit().max(DEFAULT_BYTES)
        } else {
            DEFAULT_BYTES
        }
    }

    /// Returns the lowercase host name of `public_url`.
    #[doc(hidden)]
    pub fn public_host(&self) -> Option<String> {
        let url: http::Uri = self.public_url.as_ref()?.to_string().parse().ok()?;
        url.host().map(str::to_ascii_lowercase)
    }

    pub(crate) fn check(&self, problems: &mut Problems) {
        if let Some(url) = &self.public_url
            && url.to_string().parse::<http::Uri>().is_ok_and(|url| url.path() != "/")
        {
            problems.push("s3.public_url", format!("is {url}; an S3 endpoint cannot have a path"));
        }
        if self.max_object.bytes() == 0 {
            problems.push("s3.max_object", "is 0; set the size of the largest object to accept");
        }
    }
}
