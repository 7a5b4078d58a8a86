//! Signed URLs. Any holder of a vault's secret can create them, and edges verify them locally.
//!
//! The token is a path segment, `/cdn/l/{link}/{vault}/{path}`, so that it also covers relative URLs in pages and
//! playlists. Its fields are separated by `~`, and the last one signs the others and the covered path:
//!
//! ```text
//! 1798761600~1~f~vq5…                one file, until that time, under the vault's key 1
//! 1798761600~1~d2~h~n10.0.0.0_8~x7…  everything under the first two segments; HEAD only; from that network
//! 1798761600~1~f~i_w128_webp~k2…     one file, and only this variant of the image
//! 1798761600~1~f~k4f8k2m9q1r~p9…     one file, unless that API key is revoked
//! ```
//!
//! The signature is the HMAC-SHA-256 of `wcdn link 1`, the preceding fields and the covered path, joined by newlines
//! with no trailing newline. It is encoded as base64url without padding.

use std::{fmt, net::IpAddr, str::FromStr};

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD as BASE64};
use hmac::{Hmac, KeyInit as _, Mac as _};
use ipnet::IpNet;
use sha2::Sha256;

use crate::{KeyId, image::ImageOptions};

/// All fields of a signed URL, without the signature.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LinkToken {
    /// The fields that grant access.
    pub link: Link,
    /// The only variant of an image that the URL serves. Such a URL never serves an original.
    pub image: Option<ImageOptions>,
    /// The API key that requested the URL, whose revocation ends it. A URL that was signed offline has none.
    pub signer: Option<KeyId>,
}

/// The fields of a signed URL that say who may read which paths, and until when.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Link {
    /// Expiry as Unix time in seconds.
    pub until_s: u64,
    /// Number of the signing key.
    pub key: u32,
    /// The part of the path that the signature covers.
    pub covers: SignedUrlScope,
    /// Whether only HEAD requests are allowed.
    pub is_head_only: bool,
    /// The client network from which the URL is valid; any network if `None`.
    pub network: Option<IpNet>,
}

/// The scope of a signed URL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SignedUrlScope {
    /// One file.
    File,
    /// Every path that shares this many leading segments. 0 covers the whole vault.
    Folder(u8),
}

/// Deprecated. This is a re-export because variants cannot be imported through a type alias.
#[doc(hidden)]
pub use SignedUrlScope as Covers;

/// The token of a signed URL, as it appears in the path.
#[derive(Debug, Clone, Copy)]
pub struct SignedLink<'a> {
    text: &'a str,
    fields: &'a str,
    signature: &'a str,
}

/// The secret that signs and verifies a vault's URLs.
#[derive(Clone, PartialEq, Eq)]
pub struct LinkSecret([u8; 32]);

/// Reason that a signed URL was rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum LinkRefused {
    /// The token is incomplete or invalid.
    #[error("the signed URL is malformed or incomplete; check that you copied the whole URL")]
    Malformed,
    /// The token or path differs from what was signed.
    #[error(
        "the signature does not match; the signed URL was modified or was issued for a different file"
    )]
    Changed,
    /// The signing key is no longer valid, or the API key that requested the URL was revoked.
    #[error("the signed URL has been revoked; request a new one")]
    Withdrawn,
    /// The URL has expired.
    #[error("the signed URL has expired; request a new one")]
    Ended,
    /// The client is outside the allowed network.
    #[error("the signed URL is not valid from your IP address")]
    Network,
    /// The URL allows only HEAD requests.
    #[error("the signed URL allows only HEAD requests, so it cannot download the file")]
    HeadOnly,
}

/// The request against which a signed URL is checked.
#[derive(Debug, Clone, Copy)]
pub struct SignedUrlRequest {
    /// Unix time in seconds.
    pub now_s: u64,
    /// The client's address.
    pub client: IpAddr,
    /// Whether the method is HEAD.
    pub is_head: bool,
}

#[doc(hidden)]
#[deprecated(note = "renamed to `SignedUrlRequest`")]
pub type LinkUse = SignedUrlRequest;

const SIGNATURE_CONTEXT: &str = "wcdn link 1";

/// Context for deriving a vault key's secret from the pepper that nodes use to hash API keys.
const SECRET_DERIVATION_CONTEXT: &str = "wcdn 2026 secret of links";

/// Maximum number of fields in a token, including the signature.
const MAX_TOKEN_FIELDS: usize = 8;

impl LinkSecret {
    /// Derives the secret of a vault's signing key from the pepper that nodes receive in a session (`ApiKeys.pepper`).
    pub fn new(pepper: &[u8; 32], vault_id: &str, key: u32) -> Self {
        let mut hasher = blake3::Hasher::new_derive_key(SECRET_DERIVATION_CONTEXT);
        hasher.update(pepper).update(&key.to_be_bytes()).update(vault_id.as_bytes());
        Self(*hasher.finalize().as_bytes())
    }

    /// Returns the raw bytes, for signing with other tools.
    pub fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }

    fn mac(&self, fields: &str, covered: &str) -> Hmac<Sha256> {
        let mut mac = Hmac::<Sha256>::new_from_slice(&self.0).expect("a key of any length is one");
        for part in [SIGNATURE_CONTEXT, "\n", fields, "\n", covered] {
            mac.update(part.as_bytes());
        }
        mac
    }
}

/// Wraps a secret that was given to a signer.
impl From<[u8; 32]> for LinkSecret {
    fn from(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }
}

impl fmt::Debug for LinkSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("LinkSecret(…)")
    }
}

impl LinkToken {
    /// Signs `path` with the vault's secret, and returns the token. The path must be in Unicode NFC, and a folder's
    /// path must have as many segments as the URL covers.
    pub fn sign(&self, secret: &LinkSecret, path: &str) -> String {
        let fields = self.to_string();
        let covered = self.link.covers.signed_prefix(path).unwrap_or(path);
        let signature = secret.mac(&fields, covered).finalize().into_bytes();
        format!("{fields}~{}", BASE64.encode(signature))
    }

    /// Reads the fields of a whole token, without verifying its signature. Returns `None` if they are malformed.
    pub fn unverified(token: &str) -> Option<Self> {
        token.rsplit_once('~')?.0.parse().ok()
    }

    /// Rejects a token that fixes a variant, because a caller that sees only the [`Link`] would serve the original.
    fn into_link(self) -> Result<Link, LinkRefused> {
        match self.image {
            Some(_) => Err(LinkRefused::Malformed),
            None => Ok(self.link),
        }
    }
}

impl fmt::Display for LinkToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.link)?;
        if let Some(image) = &self.image {
            f.write_str("~")?;
            image.write_token_field(f)?;
        }
        self.signer.iter().try_for_each(|signer| write!(f, "~k{signer}"))
    }
}

impl FromStr for LinkToken {
    type Err = LinkRefused;

    /// Parses the fields before the signature. Only the canonical form is accepted.
    fn from_str(fields: &str) -> Result<Self, LinkRefused> {
        let parsed = parse(fields).ok_or(LinkRefused::Malformed)?;
        if parsed.to_string() == fields { Ok(parsed) } else { Err(LinkRefused::Malformed) }
    }
}

impl Link {
    /// Signs a token without image options. See [`LinkToken::sign`].
    pub fn sign(&self, secret: &LinkSecret, path: &str) -> String {
        LinkToken { link: self.clone(), image: None, signer: None }.sign(secret, path)
    }
}

impl fmt::Display for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}~{}~", self.until_s, self.key)?;
        match self.covers {
            SignedUrlScope::File => f.write_str("f")?,
            SignedUrlScope::Folder(parts) => write!(f, "d{parts}")?,
        }
        if self.is_head_only {
            f.write_str("~h")?;
        }
        match self.network {
            Some(network) => write!(f, "~n{}_{}", network.addr(), network.prefix_len()),
            None => Ok(()),
        }
    }
}

impl FromStr for Link {
    type Err = LinkRefused;

    /// Parses the fields of a [`LinkToken`] without image options.
    fn from_str(fields: &str) -> Result<Self, LinkRefused> {
        fields.parse::<LinkToken>()?.into_link()
    }
}

fn parse(fields: &str) -> Option<LinkToken> {
    let mut parts = fields.split('~');
    let until_s = parts.next()?.parse().ok()?;
    let key = parts.next()?.parse().ok()?;
    let covers = match parts.next()? {
        "f" => SignedUrlScope::File,
        folder => SignedUrlScope::Folder(folder.strip_prefix('d')?.parse().ok()?),
    };
    let mut link = Link { until_s, key, covers, is_head_only: false, network: None };
    let mut image = None;
    let mut signer = None;
    for part in parts {
        match part.split_at_checked(1)? {
            ("h", "") => link.is_head_only = true,
            ("n", network) => link.network = Some(network.replace('_', "/").parse().ok()?),
            ("k", id) => signer = Some(id.parse().ok()?),
            _ => image = Some(ImageOptions::from_token_field(part)?),
        }
    }
    Some(LinkToken { link, image, signer })
}

impl SignedUrlScope {
    /// Returns the signed part of `path`, or `None` if it has too few segments.
    fn signed_prefix(self, path: &str) -> Option<&str> {
        let Self::Folder(parts) = self else { return Some(path) };
        if parts == 0 {
            return Some("");
        }
        let mut ends = path.match_indices('/').map(|(at, _)| at);
        match ends.nth(usize::from(parts) - 1) {
            Some(end) => path.get(..end),
            // The folder itself, as requested from a website.
            None if path.split('/').count() == usize::from(parts) => Some(path),
            None => None,
        }
    }
}

impl<'a> SignedLink<'a> {
    /// Splits a token into its fields and signature.
    ///
    /// # Errors
    /// [`LinkRefused::Malformed`].
    pub fn new(text: &'a str) -> Result<Self, LinkRefused> {
        let (fields, signature) = text.rsplit_once('~').ok_or(LinkRefused::Malformed)?;
        if text.split('~').count() > MAX_TOKEN_FIELDS {
            return Err(LinkRefused::Malformed);
        }
        Ok(Self { text, fields, signature })
    }

    /// Returns the token as it appears in the path.
    pub fn as_str(&self) -> &'a str {
        self.text
    }

    /// Verifies the token for a path in Unicode NFC, and returns its fields. `secret` returns a signing key's secret
    /// while that key is valid.
    ///
    /// # Errors
    /// [`LinkRefused`]. A bad signature is reported in preference to expiry.
    pub fn verify(
        &self,
        path: &str,
        request: SignedUrlRequest,
        secret: impl FnOnce(u32) -> Option<LinkSecret>,
    ) -> Result<LinkToken, LinkRefused> {
        let token: LinkToken = self.fields.parse()?;
        let link = &token.link;
        // In a URL that was cut short, another field stands in the signature's place.
        let signature = BASE64.decode(self.signature).ok().filter(|bytes| bytes.len() == 32);
        let signature = signature.ok_or(LinkRefused::Malformed)?;
        let secret = secret(link.key).ok_or(LinkRefused::Withdrawn)?;
        let covered = link.covers.signed_prefix(path).ok_or(LinkRefused::Changed)?;
        let mac = secret.mac(self.fields, covered);
        mac.verify_slice(&signature).map_err(|_| LinkRefused::Changed)?;
        if request.now_s >= link.until_s {
            return Err(LinkRefused::Ended);
        }
        if link.network.is_some_and(|network| !network.contains(&request.client.to_canonical())) {
            return Err(LinkRefused::Network);
        }
        if link.is_head_only && !request.is_head {
            return Err(LinkRefused::HeadOnly);
        }
        Ok(token)
    }

    /// Like [`Self::verify`], for a caller that cannot resize images.
    ///
    /// # Errors
    /// Also [`LinkRefused::Malformed`] if the token has image options.
    pub fn check(
        &self,
        path: &str,
        request: SignedUrlRequest,
        secret: impl FnOnce(u32) -> Option<LinkSecret>,
    ) -> Result<Link, LinkRefused> {
        self.verify(path, request, secret)?.into_link()
    }
}

#[cfg(test)]
mod tests;
