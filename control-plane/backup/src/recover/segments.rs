//! Downloading catalog segments in order, and applying or verifying them.

use std::{fs::File, io};

use anyhow::Result;
use futures_util::{StreamExt as _, stream};
use wcdn_store::{
    Store,
    catalog::{apply::CatalogApplier, segment::SegmentId},
    vaults::model::VaultId,
};

use super::{
    context::{CONCURRENT_DOWNLOADS, Recovery},
    report::time,
};
use crate::{catalog, plan::Chain, transfer::Unreadable};

/// The action for each downloaded segment.
pub(super) enum SegmentUse<'a> {
    Verify,
    Apply(&'a mut CatalogApplier),
    /// The recovery undoes the segment's changes.
    ReserveVersions(&'a mut CatalogApplier),
    /// The segment is newer than the time to which this vault is restored.
    ApplyLater(&'a mut CatalogApplier, &'a VaultId),
}

impl Recovery<'_> {
    /// Applies the segments, and returns the open transaction.
    pub(super) async fn apply_catalog(
        &mut self,
        store: &Store,
        chain: &Chain,
    ) -> Result<CatalogApplier> {
        let mut applier = store.apply_catalog().await?;
        self.read_chain(chain, SegmentUse::Apply(&mut applier)).await?;
        self.reserve_undone_versions(&mut applier).await?;
        self.report.other_history_ms = chain.other_history_ms;
        self.report.catalog = applier.finish().await?;
        Ok(applier)
    }

    /// Reads the segments after `--at`, so that the numbers of their versions are not used again.
    async fn reserve_undone_versions(&mut self, applier: &mut CatalogApplier) -> Result<()> {
        if self.undone_segments.is_empty() {
            return Ok(());
        }
        eprintln!("Reading version numbers from later catalog segments...");
        applier.undo_later_records().await?;
        let action = SegmentUse::ReserveVersions(applier);
        let outcomes = self.read_segments(&self.undone_segments, action).await?;
        let unread = outcomes.iter().filter(|outcome| outcome.is_err()).count();
        if unread > 0 {
            self.report.advice.push(format!(
                "Later catalog segments that cannot be read: {unread}. \
                 The numbers of their file versions may be used again."
            ));
        }
        Ok(())
    }

    /// Reads the segments of a chain, and reports those that are missing or damaged.
    pub(super) async fn read_chain(&mut self, chain: &Chain, action: SegmentUse<'_>) -> Result<()> {
        let verb = match action {
            SegmentUse::Verify => "Verifying",
            SegmentUse::Apply(_) | SegmentUse::ReserveVersions(_) => "Applying",
            SegmentUse::ApplyLater(..) => "Reading renewals and blocks from later",
        };
        eprintln!("{verb} catalog segments ({})...", chain.segments.len());
        let outcomes = self.read_segments(&chain.segments, action).await?;
        let report = &mut self.report;
        for gap in &chain.gaps {
            let since =
                if gap.start == 0 { String::new() } else { format!(" from {}", time(gap.start)) };
            report
                .problems
                .push(format!("The catalog lacks the changes{since} until {}.", time(gap.end)));
        }
        for (id, outcome) in chain.segments.iter().zip(outcomes) {
            match outcome {
                Ok(()) => {
                    report.segments += 1;
                    report.complete_until_ms = report.complete_until_ms.max(id.number);
                }
                Err(cause) => report.problems.push(format!(
                    "The catalog segment with the changes from {} until {} {cause}.",
                    time(id.previous),
                    time(id.number)
                )),
            }
        }
        Ok(())
    }

    /// Downloads the segments and processes them in order. Returns whether each one was readable.
    async fn read_segments(
        &self,
        ids: &[SegmentId],
        mut action: SegmentUse<'_>,
    ) -> Result<Vec<Result<(), Unreadable>>> {
        let identity = &self.request.recovery_file.identity;
        let mut downloads = stream::iter(ids.to_vec())
            .map(|id| Box::pin(catalog::load(self.config, id, &self.repository, identity)))
            .buffered(CONCURRENT_DOWNLOADS);
        let mut outcomes = Vec::new();
        while let Some(loaded) = downloads.next().await {
            match loaded? {
                Ok(segment) => {
                    action.process(segment).await?;
                    outcomes.push(Ok(()));
                }
                Err(cause) => outcomes.push(Err(cause)),
            }
        }
        Ok(outcomes)
    }
}

impl SegmentUse<'_> {
    async fn process(&mut self, segment: File) -> Result<()> {
        match self {
            // The download has authenticated it.
            Self::Verify => {}
            Self::Apply(applier) => {
                for record in catalog::records(segment) {
                    Box::pin(applier.apply(record?)).await?;
                }
            }
            Self::ReserveVersions(applier) => {
                for record in catalog::records(segment) {
                    match record {
                        Ok(record) => Box::pin(applier.apply(record)).await?,
                        Err(error) if error.is::<io::Error>() => return Err(error),
                        // `--at` may undo an upgrade. The records of the newer version must not prevent that.
                        Err(_) => {}
                    }
                }
            }
            Self::ApplyLater(applier, vault) => {
                for record in catalog::records(segment) {
                    Box::pin(applier.apply_later(vault, record?)).await?;
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Seek as _, Write as _};

    use flate2::Compression;
    use object_store::ObjectStoreExt as _;
    use wcdn_config::{BackupDestination, Config};
    use wcdn_store::Location;

    use super::*;
    use crate::{
        destination::{self, Access},
        recover::{self, Request},
        recovery_file::RecoveryFile,
        repository::Repository,
        snapshot,
        transfer::upload,
    };

    #[tokio::test]
    async fn segments_after_the_requested_time_may_be_damaged_or_from_a_newer_version() {
        let home = tempfile::tempdir().unwrap();
        let mut config = Config::default();
        config.store.path = home.path().join("store.db");
        config.cluster.key_file = home.path().join("cluster.key");
        config.cluster.signing_key_file = home.path().join("signing.key");
        let store = Store::open(&Location::File(config.store.path.clone())).await.unwrap();
        let destination = BackupDestination::Directory(home.path().join("backups"));
        let repository = Repository {
            objects: destination::connect(&destination, None, Access::Write).await.unwrap(),
            lineage: store.lineage_id().await.unwrap(),
        };
        let recovery_file = RecoveryFile::generate(Vec::new());
        let recipient = recovery_file.identity.to_public();
        let saving = snapshot::save(&config.store.path, &destination, &repository, &recipient);
        let snapshot = Box::pin(saving).await.unwrap();
        let later_path = |delay_ms| {
            let number = snapshot.at_ms + delay_ms;
            repository.segment_path(SegmentId { number, previous: 0, epoch: snapshot.epoch })
        };

        let objects = &repository.objects;
        let mut newer = tempfile::tempfile().unwrap();
        newer.write_all(br#"{"notice":{"kind":"unknown","subject":"x","at_ms":1}}"#).unwrap();
        newer.rewind().unwrap();
        upload(objects, &later_path(2_000), newer, &recipient, Compression::fast()).await.unwrap();
        objects.put(&later_path(4_000), "damaged".into()).await.unwrap();

        let mut request = Request {
            destination,
            recovery_file,
            lineage: None,
            until_ms: Some(snapshot.at_ms),
            is_dry_run: true,
        };
        let report = recover::run(&config, &request).await.unwrap();
        let text = report.to_string();
        assert!(!report.has_problems(), "{text}");
        assert!(text.contains("Later catalog segments that cannot be read: 1."), "{text}");

        request.until_ms = Some(snapshot.at_ms + 2_000);
        let error = recover::run(&config, &request).await.err().unwrap();
        assert!(error.to_string().contains("written by a newer version"), "{error}");
    }
}
