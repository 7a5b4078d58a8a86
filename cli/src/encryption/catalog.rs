//! The keys of an end-to-end encrypted vault in a catalog. They are sealed, because an import sends them to the control plane.

use data_encoding::BASE64URL_NOPAD;
use serde_json::{Value, json};

use super::{PrivateKey, PublicKey, VaultKey};

/// The vault record of a catalog with end-to-end encryption.
pub(crate) struct EncryptedVaultRecord(Value);

impl EncryptedVaultRecord {
    /// Parses a line of a catalog. Returns `None` for any other record.
    pub(crate) fn parse(line: &str) -> Option<Self> {
        let record: Value = serde_json::from_str(line).ok()?;
        (record["vault"]["settings"]["encrypted"] == 1).then_some(Self(record))
    }

    /// Returns the record's line, with a copy of each key sealed to each recipient.
    pub(crate) fn seal(mut self, keys: &[VaultKey], recipients: &[PublicKey]) -> String {
        let mut copies = self.copies().to_vec();
        for VaultKey { number, key } in keys {
            for recipient in recipients {
                let sealed = BASE64URL_NOPAD.encode(&recipient.seal(key));
                copies.push(
                    json!({"number": number, "recipient": recipient.as_str(), "sealed": sealed}),
                );
            }
        }
        self.0["vault"]["sealed_copies"] = Value::Array(copies);
        self.0.to_string()
    }

    /// Returns the vault keys that one of the identities decrypts.
    pub(crate) fn unseal(&self, identities: &[PrivateKey]) -> Vec<VaultKey> {
        let open = |copy: &Value| {
            let number = u32::try_from(copy["number"].as_u64()?).ok()?;
            let sealed = BASE64URL_NOPAD.decode(copy["sealed"].as_str()?.as_bytes()).ok()?;
            let key = identities.iter().find_map(|identity| identity.unseal(&sealed))?;
            // A wrong key would replace the user's working copy. The control plane numbers the keys by position.
            let secret =
                &self.0["vault"]["secrets"][usize::try_from(number.checked_sub(1)?).ok()?];
            let public = key.to_public_key();
            (secret["recipient"] == public.as_str()).then_some(VaultKey { number, key })
        };
        self.copies().iter().filter_map(open).collect()
    }

    fn copies(&self) -> &[Value] {
        self.0["vault"]["sealed_copies"].as_array().map(Vec::as_slice).unwrap_or_default()
    }
}
