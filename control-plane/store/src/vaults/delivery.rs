//! The vault settings for image resizing, hotlink protection and old versions. They also apply to the vault's site.

pub use super::settings::DeliverySettings;

/// Parses the `allowed_referrers` column.
pub fn decode_referrers(column: &str) -> Vec<String> {
    column.lines().map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use wcdn_proto::pb::edge::v1::{Access, NamedVault, Restriction};

    use super::*;

    #[test]
    fn older_edges_deny_access_only_if_they_would_miss_a_rule() {
        let resizing = DeliverySettings { resizes_images: true, ..Default::default() };
        let hiding = DeliverySettings { hides_old_versions: true, ..Default::default() };
        let listing =
            DeliverySettings { allowed_referrers: vec!["a.test".into()], ..Default::default() };
        for (settings, access, is_denied) in [
            (&resizing, Access::Public, false),
            (&hiding, Access::Public, true),
            (&hiding, Access::Private, false),
            (&listing, Access::Public, true),
            (&listing, Access::Private, true),
        ] {
            for is_encrypted in [false, true] {
                let vault = NamedVault { access: access.into(), ..NamedVault::default() };
                let sent = settings.applied_to(vault.encrypted(is_encrypted));
                assert_eq!(sent.access() == Access::Unspecified, is_denied, "{sent:?}");
                assert_eq!(sent.effective_access(), access);
                let suspended = sent.restricted(Restriction::Suspended);
                assert_eq!(suspended.effective_access(), Access::Unspecified);
            }
        }
    }
}
