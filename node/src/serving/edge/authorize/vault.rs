//! Authorization for vaults: suspensions, caps, referrers, public access, API keys and signed URLs.
//!
//! Access is checked before any file lookup, so that unauthorized clients cannot learn whether a file exists.

mod denied;

use std::{borrow::Cow, ops::ControlFlow};

use http::HeaderValue;
use wcdn_types::{
    KeyId,
    link::{Link, LinkRefused, LinkSecret, LinkToken, SignedLink, SignedUrlRequest},
    pb::edge::v1::Access,
};

pub(in crate::edge) use self::denied::AccessDenied;
use super::referrer;
use crate::{
    edge::{
        api_key,
        context::Edge,
        error::ServeError,
        named_path::{NamedUrlPath, version_from_query},
        request::Request,
    },
    names::{NameCache, NameCacheView, NameResolution, VaultSettings},
};

/// The audience that a response is authorized for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::edge) enum ResponseAudience {
    /// Any client.
    Public,
    /// Any client that passes the referrer list, which a shared cache would not check.
    AllowedReferrers,
    /// Only the requesting client, until this Unix time in milliseconds.
    PrivateUntil(u64),
}

impl ResponseAudience {
    /// Returns whether access was granted without credentials.
    fn is_anonymous(self) -> bool {
        matches!(self, Self::Public | Self::AllowedReferrers)
    }

    /// Returns the `Cache-Control` header for this audience.
    pub(in crate::edge) fn cache_control(
        self,
        vault: &VaultSettings,
        names: &NameCache,
        is_verified: bool,
    ) -> HeaderValue {
        match self {
            Self::Public => vault.public_cache_control(is_verified).clone(),
            Self::AllowedReferrers => vault.private_cache_control(is_verified, u64::MAX),
            Self::PrivateUntil(until_ms) => {
                let remaining_ms = until_ms.saturating_sub(names.clock().now_ms());
                vault.private_cache_control(is_verified, remaining_ms / 1_000)
            }
        }
    }
}

/// A request for a name in a vault.
pub(in crate::edge) struct VaultRequest<'a> {
    pub(in crate::edge) edge: &'a Edge,
    pub(in crate::edge) request: &'a Request,
    pub(in crate::edge) path: NamedUrlPath<'a>,
    pub(in crate::edge) view: NameCacheView<'a>,
}

impl<'a> VaultRequest<'a> {
    /// Parses the path of a named, signed or site URL.
    pub(in crate::edge) fn new(edge: &'a Edge, request: &'a Request) -> Result<Self, ServeError> {
        let path = request.path_and_query().path();
        let path = match &request.site {
            // Walrus Sites parse the path by their own rules.
            Some(site) if site.is_walrus_site() => {
                NamedUrlPath { link: None, vault: site.lookup_name().into(), name: None, base: "" }
            }
            Some(site) => NamedUrlPath::on_site_host(site.lookup_name(), path)?,
            None => match &request.vault_host {
                Some(host) => NamedUrlPath::on_vault_host(host.vault_id(), path)?,
                None => NamedUrlPath::parse(path)?,
            },
        };

        Ok(Self { edge, request, path, view: NameCacheView::new(&edge.names) })
    }
}

/// Proof that a request may look up names in a vault.
#[derive(Debug, Clone, Copy)]
pub(in crate::edge) struct VaultAccess(pub(super) ResponseAudience);

/// Proof that a request may read the file that it resolves to.
#[derive(Debug, Clone, Copy)]
pub(in crate::edge) struct FileAccess(pub(super) ResponseAudience);

impl VaultAccess {
    pub(in crate::edge) fn audience(self) -> ResponseAudience {
        self.0
    }

    /// Grants access to the file `name`, unless it is outside the scope of the signed URL. `is_fallback` is true for the target of a
    /// rewrite and for a 404 page.
    pub(in crate::edge) fn to_file(
        self,
        url: &VaultRequest<'_>,
        name: &str,
        is_fallback: bool,
    ) -> Option<FileAccess> {
        // On a site's host name, only the password check grants access.
        if url.request.site.is_some() {
            return None;
        }
        let is_covered = self.0.is_anonymous() || url.path.signature_covers(name, is_fallback);
        is_covered.then_some(FileAccess(self.0))
    }
}

impl FileAccess {
    pub(in crate::edge) fn audience(self) -> ResponseAudience {
        self.0
    }

    /// Returns whether the request may read versions other than the current one.
    pub(in crate::edge) fn includes_old_versions(self, vault: &VaultSettings) -> bool {
        !(vault.hides_old_versions() && self.0.is_anonymous())
    }

    #[cfg(test)]
    pub(in crate::edge) fn for_test(audience: ResponseAudience) -> Self {
        Self(audience)
    }
}

/// Authorizes a request for a vault. Returns `Break` with an API key whose permissions must be looked up first.
pub(in crate::edge) fn authorize_vault(
    url: &VaultRequest<'_>,
    vault: &VaultSettings,
) -> Result<ControlFlow<KeyId, VaultAccess>, ServeError> {
    if let Some(error) = ServeError::restricted(vault.restriction()) {
        return Err(error);
    }
    let lists_referrers = !vault.allowed_referrers().is_empty();
    if lists_referrers && !referrer::is_allowed(url.edge, url.request, &url.view, vault) {
        url.edge.names.metrics().record_denied(AccessDenied::Referrer.credential_label());
        return Err(AccessDenied::Referrer.into());
    }
    let decision = if vault.access_mode() != Access::Public || url.path.link.is_some() {
        check_credentials(url, vault)?
    } else if vault.hides_old_versions() && requests_version(url.request) {
        // Without a valid key, the request can still get the current version.
        decide_access(Access::Key, None, || key_permission(url, vault))
            .unwrap_or(ControlFlow::Continue(ResponseAudience::Public))
    } else {
        ControlFlow::Continue(ResponseAudience::Public)
    };
    Ok(decision.map_continue(|audience| match audience {
        ResponseAudience::Public if lists_referrers => {
            VaultAccess(ResponseAudience::AllowedReferrers)
        }
        audience => VaultAccess(audience),
    }))
}

/// Authorizes a request for a path that a `Basic-Auth` rule of a website vault covers. Even in a public vault, it needs a
/// valid signed URL or an API key. Returns `Break` as [`authorize_vault`] does.
pub(in crate::edge) fn authorize_locked_path(
    url: &VaultRequest<'_>,
    vault: &VaultSettings,
    access: VaultAccess,
) -> Result<ControlFlow<KeyId, VaultAccess>, ServeError> {
    if !access.0.is_anonymous() {
        return Ok(ControlFlow::Continue(access));
    }
    Ok(require_credentials(url, vault, Access::Key, AccessDenied::Locked)?
        .map_continue(VaultAccess))
}

fn requests_version(request: &Request) -> bool {
    request.site.is_none() && version_from_query(request.path_and_query().query()).is_some()
}

/// Returns the request's API key, and the time until which it may read the vault.
fn key_permission(
    url: &VaultRequest<'_>,
    vault: &VaultSettings,
) -> Option<(KeyId, NameResolution<u64>)> {
    let VaultRequest { edge, request, view, .. } = url;
    let key = api_key::known(edge, &request.headers)?;
    let permission = match view.read_access_until(vault, &key.id) {
        NameResolution::Found(until_ms) if until_ms <= edge.names.clock().now_ms() => {
            NameResolution::NotFound
        }
        permission => permission,
    };
    Some((key.id, permission))
}

/// Returns the request's audience, or `Break` with an API key whose permissions must be looked up first.
///
/// # Errors
/// [`AccessDenied`], or an error if signed URLs or API keys cannot be verified yet.
fn check_credentials(
    url: &VaultRequest<'_>,
    vault: &VaultSettings,
) -> Result<ControlFlow<KeyId, ResponseAudience>, ServeError> {
    let VaultRequest { edge, path, .. } = url;
    // These vaults can admit a request without a valid signed URL, but never one that was signed for another vault.
    if matches!(vault.access_mode(), Access::Public | Access::Key)
        && let Err(denial) = check_signed_for_vault(url, vault, path)?
    {
        let denial = AccessDenied::Link(denial);
        edge.names.metrics().record_denied(denial.credential_label());
        return Err(denial.into());
    }
    if vault.access_mode() == Access::Public {
        return Ok(ControlFlow::Continue(ResponseAudience::Public));
    }
    require_credentials(url, vault, vault.access_mode(), AccessDenied::NoKey)
}

/// Like [`check_credentials`], for a mode that is not public. `no_key` is the denial if an API key would be accepted, and there is none.
fn require_credentials(
    url: &VaultRequest<'_>,
    vault: &VaultSettings,
    mode: Access,
    no_key: AccessDenied,
) -> Result<ControlFlow<KeyId, ResponseAudience>, ServeError> {
    let VaultRequest { edge, request, path, .. } = url;
    let link = path.link.as_deref().map(|link| verify_signed_url(url, vault, link)).transpose()?;
    let key = || key_permission(url, vault);
    decide_access(mode, link, key).map_err(|denial| {
        if denial == AccessDenied::NoKey && api_key::may_be_told(edge, &request.headers) {
            return ServeError::unresolved();
        }
        let denial = if denial == AccessDenied::NoKey { no_key } else { denial };
        edge.names.metrics().record_denied(denial.credential_label());
        denial.with_expiry(path.link.as_deref()).into()
    })
}

/// Returns the prefix for a redirect to the path `to` in the same vault. That is the request's own prefix, except where a
/// signed URL to a public vault does not cover the target: the target is then addressed by name.
pub(in crate::edge) fn redirect_base<'a>(
    url: &VaultRequest<'a>,
    vault: &VaultSettings,
    to: &str,
) -> Cow<'a, str> {
    let base = url.path.base;
    let Some(token) = url.path.link.as_deref() else { return base.into() };
    // A named URL would serve the original.
    let fixes_variant = || LinkToken::unverified(token).is_some_and(|token| token.image.is_some());
    if vault.access_mode() != Access::Public || fixes_variant() {
        return base.into();
    }
    let target = format!("{base}{}", to.split(['?', '#']).next().unwrap_or_default());
    let is_covered = |path| matches!(check_signed_for_vault(url, vault, &path), Ok(Ok(())));
    match NamedUrlPath::parse(&target).is_ok_and(is_covered) {
        true => base.into(),
        false if url.request.vault_host.is_some() => "".into(),
        false => format!("/cdn/n/{}", base.rsplit('/').next().unwrap_or_default()).into(),
    }
}

/// Checks that a signed URL was signed for this vault and path, and not for an earlier vault of the same name. It may have
/// expired or been revoked. A URL that contains the vault's ID needs no check, because IDs are never reused.
fn check_signed_for_vault(
    url: &VaultRequest<'_>,
    vault: &VaultSettings,
    path: &NamedUrlPath<'_>,
) -> Result<Result<(), LinkRefused>, ServeError> {
    let Some(link) = path.link.as_deref().filter(|_| path.vault != vault.id()) else {
        return Ok(Ok(()));
    };
    let pepper = url.edge.names.pepper().ok_or_else(ServeError::unresolved)?;
    let usage = SignedUrlRequest { now_s: 0, client: url.request.client, is_head: true };
    let secret = |number| Some(LinkSecret::new(&pepper, vault.id(), number));
    Ok(match SignedLink::new(link).and_then(|link| link.verify(path.name(), usage, secret)) {
        Err(denial @ (LinkRefused::Malformed | LinkRefused::Changed)) => Err(denial),
        // Other conditions are checked after the signature.
        _ => Ok(()),
    })
}

/// Verifies a signed URL for the request's path.
fn verify_signed_url(
    url: &VaultRequest<'_>,
    vault: &VaultSettings,
    link: &str,
) -> Result<Result<Link, LinkRefused>, ServeError> {
    let VaultRequest { edge, request, path, .. } = url;
    let pepper = edge.names.pepper().ok_or_else(ServeError::unresolved)?;
    let now_ms = edge.names.clock().now_ms();
    let usage = SignedUrlRequest {
        now_s: now_ms / 1_000,
        client: request.client,
        is_head: request.is_head,
    };
    let secret = |number| vault.signing_secret(number, &pepper, now_ms);
    let token = SignedLink::new(link).and_then(|link| link.verify(path.name(), usage, secret));
    // `VaultFile::select_image` enforces the token's image options.
    Ok(token.and_then(|LinkToken { link, signer, .. }| match signer {
        Some(signer) if edge.log.revoked_keys.contains(&signer) => Err(LinkRefused::Withdrawn),
        _ => Ok(link),
    }))
}

/// Decides access from the presented credentials. Calls `key` only if it affects the result.
fn decide_access(
    access: Access,
    link: Option<Result<Link, LinkRefused>>,
    key: impl FnOnce() -> Option<(KeyId, NameResolution<u64>)>,
) -> Result<ControlFlow<KeyId, ResponseAudience>, AccessDenied> {
    let link = match (access, link) {
        (Access::Public, _) => return Ok(ControlFlow::Continue(ResponseAudience::Public)),
        (Access::Unspecified | Access::Encrypted, _) => return Err(AccessDenied::Nobody),
        (_, Some(Ok(link))) => {
            let until_ms = link.until_s.saturating_mul(1_000);
            return Ok(ControlFlow::Continue(ResponseAudience::PrivateUntil(until_ms)));
        }
        (_, link) => link.and_then(Result::err).map(AccessDenied::Link),
    };
    if access != Access::Key {
        return Err(link.unwrap_or(AccessDenied::NoLink));
    }
    match key() {
        Some((_, NameResolution::Found(until_ms))) => {
            Ok(ControlFlow::Continue(ResponseAudience::PrivateUntil(until_ms)))
        }
        Some((key, NameResolution::Unknown)) => Ok(ControlFlow::Break(key)),
        Some((_, NameResolution::NotFound)) => Err(link.unwrap_or(AccessDenied::Key)),
        None => Err(link.unwrap_or(AccessDenied::NoKey)),
    }
}

#[cfg(test)]
mod tests;
