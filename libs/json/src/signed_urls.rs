//! JSON types for signed URLs.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{
    InvalidField, hex,
    keys::{moment, span},
    now_ms,
    purge::Change,
    some, time,
};

/// The files to which a signed URL gives access: one file, every file below a folder, or every file in the vault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum LinkCoverage {
    File,
    Folder,
    Vault,
}

/// The only variant of an image that a signed URL serves. Without any field, it is the largest variant.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct LinkImage {
    /// Width in pixels.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, example = 128)]
    width: Option<u32>,
    /// Height in pixels.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, example = 128)]
    height: Option<u32>,
    /// How the image fits both a width and a height: "contain" or "cover". Default: "contain".
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "cover")]
    fit: Option<String>,
    /// Format: "auto", "webp", "jpeg" or "png". Default: the format of the original.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "auto")]
    format: Option<String>,
}

/// Settings for a new signed URL: the files that it gives access to, and when it expires.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct NewLink {
    /// Vault ID or name. Use the vault ID if the signed URL must keep working after the vault is renamed.
    #[schema(example = "example")]
    vault: String,
    /// File name. With `covers`, it can instead be a folder name with a trailing "/", or omitted for the whole vault.
    #[serde(default)]
    #[schema(example = "2026/cat.jpg")]
    path: String,
    /// What the URL must cover. The request fails if `path` names something else. Default: "file".
    #[serde(default)]
    #[schema(example = "file")]
    covers: Option<LinkCoverage>,
    /// Lifetime of the signed URL, such as "30m". If neither `expiresIn` nor `until` is set, the URL expires after one
    /// hour.
    #[serde(default)]
    #[schema(example = "1h")]
    expires_in: Option<String>,
    /// Time when the URL expires. Cannot be combined with `expiresIn`.
    #[serde(default)]
    #[schema(format = DateTime)]
    until: Option<String>,
    /// IP range that the URL can be used from, such as "203.0.113.0/24". Null for any address.
    #[serde(default)]
    network: Option<String>,
    /// Whether the URL only allows HEAD requests, which return the file's headers without its content.
    #[serde(default)]
    head_only: bool,
    /// The only variant that the URL serves, so that it never gives the original. The vault must resize images.
    #[serde(default)]
    image: Option<LinkImage>,
}

/// A signed URL. The server does not store signed URLs, so save the URL from this response.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Link {
    /// Path of the signed URL, valid on any edge.
    #[schema(example = "/cdn/l/1798761600~1~f~2C5…/example/2026/cat.jpg")]
    pub path: String,
    /// Signed URL to share. It uses the vault's custom domain, or else the deployment's public URL (`cdn.public_url`) or the
    /// first region. Omitted if no host is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub url: Option<String>,
    /// Full signed URL for an edge in each available region.
    pub urls: BTreeMap<String, String>,
    /// Time when the URL expires. Null if `public` is true.
    #[schema(format = DateTime)]
    pub until: Option<String>,
    /// Whether the vault is public. Edges then serve the URL without checking its expiry, `network` or `headOnly`.
    pub public: bool,
    /// What the URL covers. Older servers omit this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub covers: Option<LinkCoverage>,
    /// Name of the file that the URL covers, or of the folder with a trailing "/". Omitted for the whole vault.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, example = "2026/cat.jpg")]
    pub covered_path: Option<String>,
    /// The only variant that the URL serves. Omitted if the request fixed none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub image: Option<LinkImage>,
}

/// The secret for creating signed URLs in your own code.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct LinkSecret {
    /// The 32-byte signing secret, in hexadecimal.
    pub secret: String,
    /// Version number of the signing secret. Every signed URL includes the version number of the secret that signed it.
    pub number: u32,
    /// The deployment's public URL (`cdn.public_url`). Omitted if it is not set.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub public_url: Option<String>,
    /// Base URL of the custom domain that the vault's URLs use. Omitted if there is none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub domain_url: Option<String>,
    /// Whether the vault resizes images, without which a URL that fixes a variant serves nothing. Older servers omit this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub resize_images: Option<bool>,
}

/// Options for revoking a vault's signed URLs.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct LinkRotation {
    /// How long existing signed URLs stay valid, such as "1h". By default, existing signed URLs stop working
    /// immediately.
    #[schema(example = "1h")]
    grace: Option<String>,
}

/// The result of rotating a vault's URL signing secret.
#[derive(Debug, Serialize, ToSchema)]
pub struct RotatedLinks {
    /// Version number of the new signing secret.
    number: u32,
    /// The notification sent to the edges about the new signing secret. Null if the edges could not be notified yet
    /// (WCDN retries automatically). When `change` is null, you cannot check which edges have the new secret.
    change: Option<Change>,
}

impl NewLink {
    /// Converts to the gRPC request.
    ///
    /// # Errors
    /// If a time or duration is invalid, `network` is empty, or both `expiresIn` and `until` are set.
    pub fn into_request(self) -> Result<admin::CreateLinkRequest, InvalidField> {
        let until_ms = match (self.expires_in, self.until) {
            (None, until) => moment("until", until)?,
            (Some(text), None) => now_ms().saturating_add(span("expiresIn", &text)?),
            (Some(_), Some(_)) => {
                let problem = "cannot be combined with expiresIn";
                return Err(InvalidField::new("until", problem));
            }
        };
        if self.network.as_deref() == Some("") {
            return Err(InvalidField::new("network", "is empty; omit it to allow any address"));
        }
        let covers = match self.covers {
            None => admin::LinkCoverage::Unspecified,
            Some(LinkCoverage::File) => admin::LinkCoverage::File,
            Some(LinkCoverage::Folder) => admin::LinkCoverage::Folder,
            Some(LinkCoverage::Vault) => admin::LinkCoverage::Vault,
        };
        Ok(admin::CreateLinkRequest {
            vault: self.vault,
            path: self.path,
            until_ms,
            network: self.network.unwrap_or_default(),
            head_only: self.head_only,
            covers: covers.into(),
            image: self.image.map(|LinkImage { width, height, fit, format }| admin::LinkImage {
                width,
                height,
                fit,
                format,
            }),
        })
    }
}

impl LinkRotation {
    /// Converts to the gRPC request for `vault`.
    ///
    /// # Errors
    /// If `grace` is not a valid duration.
    pub fn into_request(self, vault: String) -> Result<admin::RotateLinkKeyRequest, InvalidField> {
        let grace_ms = self.grace.map_or(Ok(0), |text| span("grace", &text))?;
        Ok(admin::RotateLinkKeyRequest { vault, grace_s: grace_ms.div_ceil(1_000) })
    }
}

impl From<admin::CreateLinkResponse> for Link {
    fn from(link: admin::CreateLinkResponse) -> Self {
        let covers = match link.covers() {
            admin::LinkCoverage::Unspecified => None,
            admin::LinkCoverage::File => Some(LinkCoverage::File),
            admin::LinkCoverage::Folder => Some(LinkCoverage::Folder),
            admin::LinkCoverage::Vault => Some(LinkCoverage::Vault),
        };
        Self {
            path: link.path,
            url: some(link.url),
            urls: link.urls.into_iter().collect(),
            until: time(link.until_ms),
            public: link.public_vault,
            covers,
            covered_path: some(link.covered_path),
            image: link.image.map(|admin::LinkImage { width, height, fit, format }| LinkImage {
                width,
                height,
                fit,
                format,
            }),
        }
    }
}

impl From<admin::GetLinkSecretResponse> for LinkSecret {
    fn from(key: admin::GetLinkSecretResponse) -> Self {
        Self {
            secret: hex(&key.secret),
            number: key.number,
            public_url: some(key.public_url),
            domain_url: some(key.domain_url),
            resize_images: key.resize_images,
        }
    }
}

impl From<admin::RotateLinkKeyResponse> for RotatedLinks {
    fn from(rotated: admin::RotateLinkKeyResponse) -> Self {
        Self { number: rotated.number, change: rotated.change.map(Change::from) }
    }
}
