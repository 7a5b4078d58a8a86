//! The suspension or traffic cap that stops a vault from being served.

use wcdn_proto::pb::edge::v1::Restriction;

use crate::{Store, StoreError, vaults::model::Vault};

/// The restriction of the vault `v`, by its own limits or its owner's.
macro_rules! restriction_of_vault {
    () => {
        "COALESCE((SELECT MAX(r.restriction) FROM tenant_limits r WHERE (r.vault = v.id AND r.owner = '') \
         OR (r.vault = '' AND r.owner = v.owner)), 0)"
    };
}
pub(crate) use restriction_of_vault;

impl Store {
    /// Returns why a vault is not served.
    pub async fn restriction(&self, vault: &Vault) -> Result<Restriction, StoreError> {
        let select = sqlx::query_scalar(concat!(
            "SELECT ",
            restriction_of_vault!(),
            " FROM vaults v WHERE v.id = $1"
        ));
        let stored = select.bind(vault.id.as_str()).fetch_optional(&self.readers).await?;
        Ok(decode_restriction(stored.unwrap_or(0)))
    }
}

/// Decodes a stored restriction. One from a newer version counts as a suspension.
pub(crate) fn decode_restriction(stored: i64) -> Restriction {
    let known = i32::try_from(stored).ok().and_then(|it| it.try_into().ok());
    known.unwrap_or(Restriction::Suspended)
}
