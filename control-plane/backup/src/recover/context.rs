//! The state that all steps of a recovery share.

use anyhow::{Context as _, Result};
use wcdn_config::{BackupDestination, Config};
use wcdn_store::{Store, backups::KeyFingerprint, catalog::segment::SegmentId};

use super::{report::Report, select};
use crate::{
    destination::{self, Access},
    recovery_file::RecoveryFile,
    repository::{Listing, Repository},
};

/// Number of objects that are downloaded at once.
pub(super) const CONCURRENT_DOWNLOADS: usize = 8;

pub struct Request {
    pub destination: BackupDestination,
    pub recovery_file: RecoveryFile,
    pub lineage: Option<String>,
    /// Backups that started after this Unix time in milliseconds are ignored.
    pub until_ms: Option<u64>,
    pub is_dry_run: bool,
}

pub(super) struct Recovery<'a> {
    pub(super) config: &'a Config,
    pub(super) request: &'a Request,
    pub(super) repository: Repository,
    /// The backups up to the requested time.
    pub(super) listing: Listing,
    /// The segments of the lineage, including those after the requested time.
    pub(super) all_segments: Vec<SegmentId>,
    /// The segments whose changes the recovered database discards, so that their version numbers must be reserved.
    pub(super) undone_segments: Vec<SegmentId>,
    /// A log epoch above all that the backups have. Edges ignore a log whose epoch is lower than one that they have seen.
    pub(super) least_epoch: u64,
    pub(super) report: Report,
    /// The keys that were saved in a recovery file, but that neither this file nor this host has.
    pub(super) lost_keys: Vec<KeyFingerprint>,
}

impl<'a> Recovery<'a> {
    /// Selects the backups. By default, the lineage is that of the `postgres` database.
    pub(super) async fn begin(
        config: &'a Config,
        request: &'a Request,
        postgres: Option<&Store>,
    ) -> Result<Self> {
        let credentials = config.backup.credentials_file.as_deref();
        let objects = destination::connect(&request.destination, credentials, Access::Read).await?;
        let own_lineage = match postgres {
            Some(store) => Some(store.lineage_id().await?),
            None => None,
        };
        eprintln!("Listing the backups in {}...", request.destination);
        let (repository, listing) = select::lineage(
            &objects,
            request.lineage.as_deref(),
            own_lineage.as_deref(),
            config,
            &request.recovery_file.identity,
        )
        .await
        .with_context(|| format!("cannot recover from {}", request.destination))?;
        let epochs = listing
            .segments
            .iter()
            .map(|id| id.epoch)
            .chain(listing.snapshots.iter().map(|id| id.epoch));
        let least_epoch = epochs.max().unwrap_or(0).saturating_add(1);
        let all_segments = listing.segments.clone();
        let listing = select::until(listing, request.until_ms.unwrap_or(u64::MAX))?;
        let mut undone_segments = all_segments.clone();
        let kept = listing.segments.iter().map(|id| id.number).max();
        undone_segments.retain(|id| Some(id.number) > kept);
        let report = Report {
            is_dry_run: request.is_dry_run,
            lineage: repository.lineage.clone(),
            ..Report::default()
        };
        let lost_keys = Vec::new();
        Ok(Self {
            config,
            request,
            repository,
            listing,
            all_segments,
            undone_segments,
            least_epoch,
            report,
            lost_keys,
        })
    }
}
