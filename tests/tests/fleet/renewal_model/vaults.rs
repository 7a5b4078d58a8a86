//! The vaults that scenarios start with.

/// A vault, and the number of files that it starts with.
#[derive(Debug)]
pub(super) struct Vault {
    pub(super) name: &'static str,
    pub(super) owner: &'static str,
    pub(super) epochs: u32,
    pub(super) renews: bool,
    pub(super) batches: bool,
    pub(super) repacks: bool,
    /// Whether it is created with the default settings, which make it private and encrypted. The others are public.
    pub(super) has_defaults: bool,
    pub(super) first_files: usize,
}

/// The first files of these two vaults expire together, and need five weeks of their budgets.
pub(super) const PHOTOS: Vault = Vault {
    name: "photos",
    owner: "bob",
    epochs: 26,
    renews: true,
    batches: false,
    repacks: false,
    has_defaults: false,
    first_files: 36,
};
pub(super) const LIMITED: Vault = Vault { name: "scans", owner: "ann", first_files: 16, ..PHOTOS };

/// The only vault that does not renew.
pub(super) const SCRATCH: Vault =
    Vault { name: "scratch", epochs: 3, renews: false, first_files: 2, ..PHOTOS };

pub(super) const VAULTS: [Vault; 5] = [
    PHOTOS,
    LIMITED,
    SCRATCH,
    Vault { name: "logs", owner: "cy", epochs: 6, first_files: 2, ..PHOTOS },
    Vault { name: "archive", owner: "cy", epochs: 39, batches: true, first_files: 8, ..PHOTOS },
];

/// The term of most files in a mixed scenario, which are therefore renewed in every second epoch.
pub(super) const SHORT_TERM: u32 = 3;

const SHORT: Vault = Vault { epochs: SHORT_TERM, first_files: 2, ..PHOTOS };
pub(super) const REPACKED: Vault =
    Vault { name: "archive", owner: "cy", batches: true, repacks: true, ..SHORT };

/// The vault whose files are written through S3.
pub(super) const BUCKET: Vault = Vault { name: "bucket", has_defaults: true, ..REPACKED };

/// The vaults that fill the spool, because their owners' budgets pay for no blob. One owner may use only half of the spool.
pub(super) const FILLERS: [Vault; 2] = [
    Vault { name: "dee-queue", owner: "dee", first_files: 0, ..SHORT },
    Vault { name: "eve-queue", owner: "eve", first_files: 0, ..SHORT },
];

/// The vaults of a mixed scenario. They have few files, because every step reads all of them.
pub(super) const MIXED_VAULTS: [Vault; 5] = [
    SHORT,
    REPACKED,
    BUCKET,
    Vault { first_files: 1, ..LIMITED },
    Vault { first_files: 1, ..SCRATCH },
];
