//! Client-side encryption. Files are encrypted before upload and decrypted after download, so only vault members can
//! read them.
//!
//! - `keys`: key pairs, and sealing one key to another
//! - `identity`: the user's own key pair
//! - `sealing`: resumable encryption of uploads
//! - `vault`: a vault's keys
//! - `catalog`: a vault's keys in an export

mod catalog;
mod identity;
mod keys;
mod sealing;
mod vault;

pub(crate) use self::{
    catalog::EncryptedVaultRecord,
    identity::Identity,
    keys::{PrivateKey, PublicKey},
    sealing::{EncryptionSeed, FileEncryptor, Recipients},
    vault::{
        VaultKey, fetch_recipients, fetch_vault_secrets, unlock_with_identity, unlock_with_key,
    },
};
