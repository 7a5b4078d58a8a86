//! Settings shared by all names in a vault: access mode and cache lifetime.

use http::HeaderValue;
use wcdn_daemon::fair::OwnerKey;
use wcdn_types::{
    link::LinkSecret,
    pb::edge::v1::{Access, NamedVault, Restriction, SiteRoute},
};

use crate::content::last_modified::LastModified;

/// A vault's settings, as received from a control plane.
#[derive(Debug, PartialEq)]
pub(crate) struct VaultSettings {
    settings: NamedVault,
    /// `Cache-Control` for public responses: verified, then unverified.
    public_cache_controls: [HeaderValue; 2],
    route_last_modified: Option<LastModified>,
}

/// Maximum cache lifetime of unverified bytes in seconds.
const UNVERIFIED_MAX_AGE_S: u64 = 60;

impl VaultSettings {
    /// Creates a vault from its protobuf form. Returns `None` if the ID is empty.
    pub(crate) fn new(settings: NamedVault) -> Option<Self> {
        if settings.id.is_empty() {
            return None;
        }
        let max_age_s = u64::from(settings.max_age_s);
        let public_cache_controls = [max_age_s, max_age_s.min(UNVERIFIED_MAX_AGE_S)]
            .map(|age| format_cache_control("public", age));
        let route_last_modified =
            settings.route.as_ref().and_then(|it| LastModified::from_wire(it.last_modified_s));
        Some(Self { settings, public_cache_controls, route_last_modified })
    }

    /// Returns the protobuf form.
    pub(super) fn as_wire(&self) -> &NamedVault {
        &self.settings
    }

    /// Returns the vault's ID, under which its files are keyed.
    pub(crate) fn id(&self) -> &str {
        &self.settings.id
    }

    /// Returns the key of the owner's fair share.
    pub(crate) fn owner(&self) -> OwnerKey {
        OwnerKey(self.settings.owner_key)
    }

    /// Returns the suspension or traffic cap that stops the vault from being served.
    pub(crate) fn restriction(&self) -> Restriction {
        self.settings.restriction()
    }

    /// Returns the access mode. An unknown mode denies everyone.
    pub(crate) fn access_mode(&self) -> Access {
        self.settings.effective_access()
    }

    /// Returns whether the vault is a website, with index pages and rules.
    pub(crate) fn is_site(&self) -> bool {
        self.settings.site
    }

    /// Returns whether responses are compressed for clients that accept it.
    pub(crate) fn compresses(&self) -> bool {
        self.settings.compress
    }

    /// Returns whether image options, such as the `width` query parameter, resize images.
    pub(crate) fn resizes_images(&self) -> bool {
        self.settings.resize_images
    }

    /// Returns whether a request with image options gets an error instead of the original.
    pub(crate) fn has_strict_images(&self) -> bool {
        self.settings.strict_images
    }

    /// Returns the hosts whose pages may embed the files. An empty list allows all.
    pub(crate) fn allowed_referrers(&self) -> &[String] {
        &self.settings.allowed_referrers
    }

    /// Returns whether versions other than the current one require an API key.
    pub(crate) fn hides_old_versions(&self) -> bool {
        self.settings.hide_old_versions
    }

    /// Returns the manifests to serve, if this is a site on its own host name.
    pub(crate) fn route(&self) -> Option<&SiteRoute> {
        self.settings.route.as_ref()
    }

    /// Returns whether this is the route of a vault's custom domain. It has only the vault's ID, and no settings.
    pub(crate) fn is_vault_route(&self) -> bool {
        self.route().is_some_and(|route| route.serves_vault)
    }

    /// Returns the date of all files on the host name of a deployed site.
    pub(crate) fn route_last_modified(&self) -> Option<&LastModified> {
        self.route_last_modified.as_ref()
    }

    /// Returns the manifest's ID, if this is a Walrus Site.
    pub(crate) fn walrus_manifest(&self) -> Option<&str> {
        Some(self.route()?.walrus_manifest.as_str()).filter(|id| !id.is_empty())
    }

    /// Iterates over the IDs of the route's manifests.
    pub(crate) fn manifests(&self) -> impl Iterator<Item = &str> {
        let ids = self.route().map(|it| [&it.manifest, &it.fallback_manifest, &it.walrus_manifest]);
        ids.into_iter().flatten().map(String::as_str).filter(|id| !id.is_empty())
    }

    /// Returns the secret for URLs signed with key `number`, if that key is valid at `now_ms` (Unix milliseconds).
    pub(crate) fn signing_secret(
        &self,
        number: u32,
        pepper: &[u8; 32],
        now_ms: u64,
    ) -> Option<LinkSecret> {
        let key = self.settings.link_keys.iter().find(|key| key.number == number)?;
        let is_valid = key.until_ms == 0 || key.until_ms > now_ms;
        is_valid.then(|| LinkSecret::new(pepper, self.id(), number))
    }

    /// Returns the cache lifetime of named responses in seconds.
    pub(crate) fn max_age_s(&self) -> u64 {
        self.settings.max_age_s.into()
    }

    /// Returns the `Cache-Control` for a public response.
    pub(crate) fn public_cache_control(&self, is_verified: bool) -> &HeaderValue {
        &self.public_cache_controls[usize::from(!is_verified)]
    }

    /// Returns the `Cache-Control` for a client whose access expires in `remaining_s` seconds.
    pub(crate) fn private_cache_control(&self, is_verified: bool, remaining_s: u64) -> HeaderValue {
        let limit_s = if is_verified { u64::MAX } else { UNVERIFIED_MAX_AGE_S };
        format_cache_control(
            "private",
            u64::from(self.settings.max_age_s).min(remaining_s).min(limit_s),
        )
    }
}

/// Formats `Cache-Control` with `must-revalidate`, because a name's target can change at any time.
fn format_cache_control(visibility: &str, max_age_s: u64) -> HeaderValue {
    let text = format!("{visibility}, max-age={max_age_s}, must-revalidate");
    HeaderValue::try_from(text).expect("words and digits are visible ASCII")
}

#[cfg(test)]
mod tests {
    use wcdn_types::pb::edge::v1::LinkKey;

    use super::*;

    fn vault() -> VaultSettings {
        let link_keys =
            vec![LinkKey { number: 1, until_ms: 5_000 }, LinkKey { number: 2, until_ms: 0 }];
        let told =
            NamedVault { id: "vlt_1".into(), max_age_s: 300, link_keys, ..Default::default() };
        VaultSettings::new(told).unwrap()
    }

    #[test]
    fn cache_lifetime_is_capped_by_the_vault_and_the_access_expiry() {
        let vault = vault();
        assert_eq!(vault.public_cache_control(true), "public, max-age=300, must-revalidate");
        assert_eq!(vault.public_cache_control(false), "public, max-age=60, must-revalidate");
        for (is_checked, left_s, expected) in [(true, 900, 300), (true, 20, 20), (false, 900, 60)] {
            let said = vault.private_cache_control(is_checked, left_s);
            assert_eq!(said, format!("private, max-age={expected}, must-revalidate"));
        }
    }

    #[test]
    fn signed_urls_are_valid_until_their_key_expires() {
        let vault = vault();
        let is_good = |number, now_ms| vault.signing_secret(number, &[7; 32], now_ms).is_some();
        assert!(is_good(1, 4_999) && !is_good(1, 5_000));
        assert!(is_good(2, u64::MAX) && !is_good(3, 0));
    }

    #[test]
    fn unknown_audience_denies_everyone() {
        let told = NamedVault { id: "vlt_1".into(), access: 77, ..Default::default() };
        assert_eq!(VaultSettings::new(told).unwrap().access_mode(), Access::Unspecified);
        assert!(VaultSettings::new(NamedVault::default()).is_none());
    }
}
