//! Tokens that consist of a random secret and a tag. The tag lets the control plane reject a guess without a database query.

use wcdn_store::base32;

use super::AccessControl;

impl AccessControl {
    /// Returns a random token. Its tag is valid only for this purpose.
    pub(crate) fn new_tagged_token(&self, purpose: &str) -> String {
        self.with_tag(purpose, &base32::encode(&rand::random::<[u8; 20]>()))
    }

    /// Returns whether a control plane of this deployment created the token for this purpose.
    pub(crate) fn has_valid_tag(&self, purpose: &str, token: &str) -> bool {
        let expected = self.with_tag(purpose, token.split('-').next().unwrap_or_default());
        // Hashes are compared in constant time.
        blake3::hash(expected.as_bytes()) == blake3::hash(token.as_bytes())
    }

    fn with_tag(&self, purpose: &str, secret: &str) -> String {
        let tag = self.keyring.hashes(&format!("{purpose} tag\n{secret}")).hash;
        format!("{secret}-{}", base32::encode(&tag.as_bytes()[..10]))
    }
}
