//! Links that are good for a while: made where a vault's secret is known, and checked by edges without asking anybody.
//!
//! A link is a part of a path, `/cdn/l/{link}/{vault}/{path}`, so that what a page or a playlist names beside itself is
//! covered, too. It has fields with `~` between them, and the last one signs the others and what they cover:
//!
//! ```text
//! 1798761600~1~f~vq5…                a file, until then, under the vault's first key
//! 1798761600~1~d2~h~n10.0.0.0_8~x7…  what the path's first two parts name and all below; heads alone; from that network
//! ```
//!
//! The signature is HMAC-SHA-256 of `wcdn link 1`, the fields before it, and the covered path, each in a line of its own
//! and the last one without an end, in base64url without padding.

use std::{fmt, net::IpAddr, str::FromStr};

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD as BASE64};
use hmac::{Hmac, KeyInit as _, Mac as _};
use ipnet::IpNet;
use sha2::Sha256;

/// A link that is not signed yet, or whose signature was taken off.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Link {
    /// When it ends: Unix time in seconds.
    pub until_s: u64,
    /// The number of the key that it is signed under.
    pub key: u32,
    /// What of a path it covers.
    pub covers: Covers,
    /// Whether it gives no bytes of bodies.
    pub is_head_only: bool,
    /// From where it is good; everywhere, if there is none.
    pub network: Option<IpNet>,
}

/// What of the paths that it stands before a link is good for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Covers {
    /// One file.
    File,
    /// Whatever begins with so many parts; all of a vault, if there are none.
    Folder(u8),
}

/// A link as it stands in a path.
#[derive(Debug, Clone, Copy)]
pub struct SignedLink<'a> {
    text: &'a str,
    fields: &'a str,
    signature: &'a str,
}

/// By which links of a vault are signed, and known to be whole.
#[derive(Clone, PartialEq, Eq)]
pub struct LinkSecret([u8; 32]);

/// Why a link does not admit to what is asked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum LinkRefused {
    /// Something of it is missing, or was never there.
    #[error("the signed URL is malformed or incomplete; check that you copied the whole URL")]
    Malformed,
    /// It, or the path behind it, is another than was signed.
    #[error(
        "the signature does not match; the signed URL was modified or was issued for a different file"
    )]
    Changed,
    /// The key that it is signed under has ended.
    #[error("the signed URL has been revoked; request a new one")]
    Withdrawn,
    /// Its time is over.
    #[error("the signed URL has expired; request a new one")]
    Ended,
    /// Whoever asks is in another network.
    #[error("the signed URL is not valid from your IP address")]
    Network,
    /// It gives no bytes.
    #[error("the signed URL allows only HEAD requests, so it cannot download the file")]
    HeadOnly,
}

/// Who asks by a link, and how.
#[derive(Debug, Clone, Copy)]
pub struct LinkUse {
    /// Unix time in seconds.
    pub now_s: u64,
    /// From where.
    pub client: IpAddr,
    /// Whether for a head alone.
    pub is_head: bool,
}

const CONTEXT: &str = "wcdn link 1";

/// Under which the secret of a vault's key follows from what nodes hash API keys with.
const SECRET_CONTEXT: &str = "wcdn 2026 secret of links";

/// Fields of the longest link, its signature included.
const MAX_FIELDS: usize = 6;

impl LinkSecret {
    /// That of a key of a vault, which follows from what a session tells nodes (`ApiKeys.pepper`).
    pub fn new(pepper: &[u8; 32], vault_id: &str, key: u32) -> Self {
        let mut hasher = blake3::Hasher::new_derive_key(SECRET_CONTEXT);
        hasher.update(pepper).update(&key.to_be_bytes()).update(vault_id.as_bytes());
        Self(*hasher.finalize().as_bytes())
    }

    /// Its bytes, for whoever signs by other means.
    pub fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }

    fn mac(&self, fields: &str, covered: &str) -> Hmac<Sha256> {
        let mut mac = Hmac::<Sha256>::new_from_slice(&self.0).expect("a key of any length is one");
        for part in [CONTEXT, "\n", fields, "\n", covered] {
            mac.update(part.as_bytes());
        }
        mac
    }
}

/// As it was told to whoever signs links by it.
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

impl Link {
    /// The link as a part of a path, good for `path` in the vault whose secret this is; the path is composed, and that of
    /// a folder has as many parts as are covered.
    pub fn sign(&self, secret: &LinkSecret, path: &str) -> String {
        let fields = self.to_string();
        let covered = self.covers.of(path).unwrap_or(path);
        let signature = secret.mac(&fields, covered).finalize().into_bytes();
        format!("{fields}~{}", BASE64.encode(signature))
    }
}

impl fmt::Display for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}~{}~", self.until_s, self.key)?;
        match self.covers {
            Covers::File => f.write_str("f")?,
            Covers::Folder(parts) => write!(f, "d{parts}")?,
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

    /// Reads the fields before a signature, written as they are here and in no other way.
    fn from_str(fields: &str) -> Result<Self, LinkRefused> {
        let parsed = parse(fields).ok_or(LinkRefused::Malformed)?;
        if parsed.to_string() == fields { Ok(parsed) } else { Err(LinkRefused::Malformed) }
    }
}

fn parse(fields: &str) -> Option<Link> {
    let mut parts = fields.split('~');
    let until_s = parts.next()?.parse().ok()?;
    let key = parts.next()?.parse().ok()?;
    let covers = match parts.next()? {
        "f" => Covers::File,
        folder => Covers::Folder(folder.strip_prefix('d')?.parse().ok()?),
    };
    let mut link = Link { until_s, key, covers, is_head_only: false, network: None };
    for part in parts {
        match part.strip_prefix('n') {
            Some(network) => link.network = Some(network.replace('_', "/").parse().ok()?),
            None if part == "h" => link.is_head_only = true,
            None => return None,
        }
    }
    Some(link)
}

impl Covers {
    /// The part of a path that is signed; `None` if the path has fewer parts.
    fn of(self, path: &str) -> Option<&str> {
        let Self::Folder(parts) = self else { return Some(path) };
        if parts == 0 {
            return Some("");
        }
        let mut ends = path.match_indices('/').map(|(at, _)| at);
        match ends.nth(usize::from(parts) - 1) {
            Some(end) => path.get(..end),
            // The folder itself, as a website has it.
            None if path.split('/').count() == usize::from(parts) => Some(path),
            None => None,
        }
    }
}

impl<'a> SignedLink<'a> {
    /// A link as it stands in a path.
    ///
    /// # Errors
    /// [`LinkRefused::Malformed`].
    pub fn new(text: &'a str) -> Result<Self, LinkRefused> {
        let (fields, signature) = text.rsplit_once('~').ok_or(LinkRefused::Malformed)?;
        if text.split('~').count() > MAX_FIELDS {
            return Err(LinkRefused::Malformed);
        }
        Ok(Self { text, fields, signature })
    }

    /// As it stands there.
    pub fn as_str(&self) -> &'a str {
        self.text
    }

    /// The link, if it is whole and good for a composed path. `secret` gives that of a key, as long as the key is good.
    ///
    /// # Errors
    /// [`LinkRefused`]; what was changed is told before what has ended.
    pub fn check(
        &self,
        path: &str,
        asked: LinkUse,
        secret: impl FnOnce(u32) -> Option<LinkSecret>,
    ) -> Result<Link, LinkRefused> {
        let link: Link = self.fields.parse()?;
        let signature = BASE64.decode(self.signature).map_err(|_| LinkRefused::Malformed)?;
        let secret = secret(link.key).ok_or(LinkRefused::Withdrawn)?;
        let covered = link.covers.of(path).ok_or(LinkRefused::Changed)?;
        let mac = secret.mac(self.fields, covered);
        mac.verify_slice(&signature).map_err(|_| LinkRefused::Changed)?;
        if asked.now_s >= link.until_s {
            return Err(LinkRefused::Ended);
        }
        if link.network.is_some_and(|network| !network.contains(&asked.client.to_canonical())) {
            return Err(LinkRefused::Network);
        }
        if link.is_head_only && !asked.is_head {
            return Err(LinkRefused::HeadOnly);
        }
        Ok(link)
    }
}

#[cfg(test)]
mod tests;
