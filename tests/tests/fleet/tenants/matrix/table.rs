//! The rows and columns of the matrix, and the cells that do not apply.

use self::{Column::*, Row::*};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Row {
    Blob,
    DecimalBlob,
    Patch,
    Name,
    WarmFile,
    RegionFill,
    Pending,
    SignedUrl,
    EncryptedFile,
    WebsiteVault,
    Site,
    Preview,
    ProtectedSite,
    CustomDomain,
    VaultDomain,
    SignedOnVaultDomain,
    WalrusSite,
    S3,
    UnsignedS3,
    Ipfs,
    SplitFile,
    UploadUrl,
    ImageVariant,
    AllowedReferrer,
}

pub(super) const ROWS: [Row; 24] = [
    Blob,
    DecimalBlob,
    Patch,
    Name,
    WarmFile,
    RegionFill,
    Pending,
    SignedUrl,
    EncryptedFile,
    WebsiteVault,
    Site,
    Preview,
    ProtectedSite,
    CustomDomain,
    VaultDomain,
    SignedOnVaultDomain,
    WalrusSite,
    S3,
    UnsignedS3,
    Ipfs,
    SplitFile,
    UploadUrl,
    ImageVariant,
    AllowedReferrer,
];

#[derive(Debug, Clone, Copy)]
pub(super) enum Column {
    Block,
    Purge,
    Explain,
    Suspension,
    Cap,
    Billing,
    Restart,
}

/// Returns why a rule does not apply to a row.
pub(super) fn exemption(row: Row, column: Column) -> Option<&'static str> {
    match (row, column) {
        (WalrusSite | Ipfs, Suspension | Cap | Billing) => Some("it belongs to no tenant"),
        _ => None,
    }
}
