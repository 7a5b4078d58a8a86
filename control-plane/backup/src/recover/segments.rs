//! Downloading catalog segments in order, and applying or verifying them.

use std::fs::File;

use anyhow::Result;
use futures_util::{StreamExt as _, stream};
use wcdn_store::{Store, catalog::apply::CatalogApplier, vaults::model::VaultId};

use super::{
    context::{CONCURRENT_DOWNLOADS, Recovery},
    report::time,
};
use crate::{catalog, plan::Chain};

/// The action for each downloaded segment.
pub(super) enum SegmentUse<'a> {
    Verify,
    Apply(&'a mut CatalogApplier),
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
        let Self { config, request, repository, report, undone_segments, .. } = self;
        if undone_segments.is_empty() {
            return Ok(());
        }
        eprintln!("Reading version numbers from later catalog segments...");
        applier.undo_later_records().await?;
        let load = async |id| {
            (id, catalog::load(config, id, repository, &request.recovery_file.identity).await)
        };
        let mut segments = stream::iter(undone_segments.clone())
            .map(|id| Box::pin(load(id)))
            .buffered(CONCURRENT_DOWNLOADS);
        let mut unread = 0_usize;
        while let Some((_, loaded)) = segments.next().await {
            match loaded? {
                Ok(segment) => SegmentUse::Apply(&mut *applier).process(segment).await?,
                Err(_) => unread += 1,
            }
        }
        if unread > 0 {
            report.advice.push(format!(
                "Later catalog segments that cannot be read: {unread}. \
                 The numbers of their file versions may be used again."
            ));
        }
        Ok(())
    }

    /// Downloads the segments in order, and reports those that are missing or damaged.
    pub(super) async fn read_chain(
        &mut self,
        chain: &Chain,
        mut action: SegmentUse<'_>,
    ) -> Result<()> {
        let Self { config, request, repository, report, .. } = self;
        let verb = match action {
            SegmentUse::Verify => "Verifying",
            SegmentUse::Apply(_) => "Applying",
            SegmentUse::ApplyLater(..) => "Reading renewals and blocks from later",
        };
        eprintln!("{verb} catalog segments ({})...", chain.segments.len());
        for gap in &chain.gaps {
            let since =
                if gap.start == 0 { String::new() } else { format!(" from {}", time(gap.start)) };
            report
                .problems
                .push(format!("The catalog lacks the changes{since} until {}.", time(gap.end)));
        }
        let load = async |id| {
            (id, catalog::load(config, id, repository, &request.recovery_file.identity).await)
        };
        let mut segments = stream::iter(chain.segments.clone())
            .map(|id| Box::pin(load(id)))
            .buffered(CONCURRENT_DOWNLOADS);
        while let Some((id, loaded)) = segments.next().await {
            match loaded? {
                Ok(segment) => {
                    action.process(segment).await?;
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
            Self::ApplyLater(applier, vault) => {
                for record in catalog::records(segment) {
                    Box::pin(applier.apply_later(vault, record?)).await?;
                }
            }
        }
        Ok(())
    }
}
