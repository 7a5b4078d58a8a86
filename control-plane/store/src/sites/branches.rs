//! The host names of branches. `LABEL--SITE` serves the newest published preview of a branch.

use super::model::{DEPLOY_ID_LENGTH, Deploy, Site};
use crate::{Store, StoreError, base32};

/// Maximum length of a DNS label.
const MAX_HOST_LABEL: usize = 63;

/// Length of the hash that tells apart branches whose names differ only in characters that a host name cannot have.
const HASH_LENGTH: usize = 5;

/// Returns the label of a branch in the host names of a site, or an empty string if `branch` is empty.
///
/// A name that is a valid label is used as it is. Any other is simplified and gets a hash, so that two branches do not share a URL.
pub(super) fn branch_label(site: &str, branch: &str) -> String {
    let max_length = MAX_HOST_LABEL.saturating_sub("--".len() + site.len());
    let words = branch.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let mut label = words.collect::<Vec<_>>().join("-").to_ascii_lowercase();
    let looks_like_deploy_id = label.len() == DEPLOY_ID_LENGTH && !label.contains('-');
    // Browsers read a host name that starts with `xn--` as Punycode.
    if label == branch && label.len() <= max_length && !looks_like_deploy_id && label != "xn" {
        return label;
    }
    label.truncate(max_length.saturating_sub(1 + HASH_LENGTH));
    let prefix = match label.trim_end_matches('-') {
        "" => "b",
        prefix => prefix,
    };
    let mut hash = base32::encode(blake3::hash(branch.as_bytes()).as_bytes());
    hash.truncate(HASH_LENGTH);
    format!("{prefix}-{hash}")
}

impl Store {
    /// Finds the deploy that the host name `LABEL--SITE` stands for. The label is a deploy's ID, or that of a branch.
    pub async fn deploy_at_label(
        &self,
        site: &Site,
        label: &str,
    ) -> Result<Option<Deploy>, StoreError> {
        if let Some(deploy) = self.deploy(site, label).await? {
            return Ok(Some(deploy));
        }
        // The order of creation counts, so that a slow build of an older commit does not take the URL back.
        let newest = sqlx::query_scalar(
            "SELECT id FROM deploys WHERE vault = $1 AND branch_label = $2 AND branch_label <> '' \
             AND remove_at_ms = 0 ORDER BY number DESC LIMIT 1",
        );
        let newest = newest.bind(site.vault.id.as_str()).bind(label);
        match newest.fetch_optional(&self.readers).await? {
            Some::<String>(id) => self.deploy(site, &id).await,
            None => Ok(None),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Labels are in URLs that people have saved, so they must never change.
    #[test]
    fn a_valid_name_is_kept_and_any_other_gets_a_hash() {
        for name in ["", "main", "fix-login-2", "v2"] {
            assert_eq!(branch_label("blog", name), name);
        }
        for (name, label) in [
            ("feature/login", "feature-login-0ypkq"),
            ("Feature_Login", "feature-login-ynbtg"),
            ("4f8k2m9q1r7t", "4f8k2m9q1r7t-eqabw"),
            ("xn", "xn-90n1f"),
            ("日本語", "b-pk4kn"),
        ] {
            assert_eq!(branch_label("blog", name), label);
        }
    }

    proptest! {
        #[test]
        fn every_label_forms_a_valid_host_name(site in "[a-z]{1,48}", branch in ".{1,80}|[a-z-]{1,70}") {
            let label = branch_label(&site, &branch);
            prop_assert!(label.len() + "--".len() + site.len() <= MAX_HOST_LABEL);
            for word in label.split('-') {
                prop_assert!(!word.is_empty());
                prop_assert!(word.bytes().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit()));
            }
        }
    }
}
