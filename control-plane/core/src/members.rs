//! Vault members, invitations and the keys of encrypted vaults.

pub mod ops;
