//! Errors of encrypted vaults.

use std::{io, path::PathBuf};

/// An error with an identity, a recovery code or the keys of an encrypted vault.
#[derive(Debug, thiserror::Error)]
pub(crate) enum EncryptionError {
    #[error(
        "cannot locate your identity file (your private encryption key): neither HOME nor XDG_CONFIG_HOME is set"
    )]
    NoHome,
    #[error("cannot access the identity file {}, which holds your private encryption key", path.display())]
    Identity {
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
    #[error("{} contains no private key: expected a line that starts with AGE-SECRET-KEY-1", path.display())]
    InvalidIdentity { path: PathBuf },
    #[error(
        "you do not have the encryption keys of vault {vault:?}; ask a vault owner to run `wcdn vaults members \
         create KEY --vault {vault} --recipient {recipient}`, or run `wcdn vaults recover {vault}` with the recovery \
         code"
    )]
    Locked { vault: String, recipient: String },
    #[error(
        "vault {vault:?} is encrypted but has no encryption keys yet; create them with `wcdn vaults rotate \
         {vault}`"
    )]
    NoKeys { vault: String },
    #[error(
        "vault {vault:?} is NOT encrypted, because the control plane is too old for --server-side-encryption; the \
         other settings were saved. Upgrade every control plane, then run `wcdn vaults update {vault} \
         --server-side-encryption` before you upload files"
    )]
    ServerSideUnsupported { vault: String },
    #[error("the control plane reports that vault {vault:?} is not encrypted")]
    NotEncrypted { vault: String },
    #[error("the current encryption key of vault {vault:?} is invalid")]
    InvalidVaultKey { vault: String },
    #[error(
        "cannot show the recovery code without a terminal; save it to a new file with --recovery-file"
    )]
    NoTerminal,
    #[error("cannot write the recovery code to {}", path.display())]
    RecoveryCodeWrite {
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
    #[error("invalid recovery code; check for typos, and that it starts with AGE-SECRET-KEY-1")]
    InvalidRecoveryCode,
    #[error("the recovery code does not belong to vault {vault:?}")]
    RecoveryCodeMismatch { vault: String },
    #[error(
        "the recovery code is correct, but your new public key is not registered with the vault; ask a vault \
         owner to run: wcdn vaults members create KEY --vault {vault} --recipient {recipient}"
    )]
    UnregisteredIdentity { vault: String, recipient: String },
    #[error("invalid invitation code; check that you copied all of it")]
    InvalidInvitation,
    #[error(
        "invalid --recipient: expected a public key that starts with age1; the member can print their public \
         key with `wcdn vaults identity`"
    )]
    InvalidRecipient,
}

impl EncryptionError {
    /// Returns whether this is a usage error: an invalid argument or input.
    pub(crate) fn is_usage_error(&self) -> bool {
        matches!(
            self,
            Self::NoHome
                | Self::NoTerminal
                | Self::InvalidRecoveryCode
                | Self::InvalidInvitation
                | Self::InvalidRecipient
                | Self::NotEncrypted { .. }
        )
    }
}
