//! Sends a blob to publishers in turn, until one stores it.

use std::{collections::BTreeMap, io, ops::Range, time::Duration};

use bytes::Bytes;
use tokio::{
    sync::mpsc,
    time::{Instant, timeout},
};
use wcdn_proto::OriginName;
use wcdn_walrus::{PublisherError, Purchase, PurchaseContent, StoreOptions, Stored, StreamingBody};

use super::{
    PublishingLeader,
    classify::{ClassifiedFailure, PaymentState, REASON_SPOOL_READ, REASON_TOO_LARGE},
    payments::STICKY_RETRIES,
    publishers::PublisherCandidate,
    request::{PublishConfirmation, PublishContent, PublishRequest},
};
use crate::{
    committee::EpochReport,
    uploads::spool::{Spool, SpoolError},
};

/// The reason why no publisher stored a blob.
#[derive(Debug, Default)]
pub(super) struct PublishFailure {
    /// A human-readable message.
    pub(super) problem: String,
    pub(super) retry: RetrySchedule,
    /// Whether the failure persists until an operator intervenes.
    pub(super) needs_operator: bool,
    /// The number of publishers that were tried.
    pub(super) attempts_made: u32,
}

/// The retry schedule after a failure. If several publishers fail, the variant listed last wins.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RetrySchedule {
    /// No retry: the files were deleted, or no publisher could ever store them.
    #[default]
    Never,
    /// Retry after a long delay: every publisher rejects these bytes until its operator or ours changes something.
    Refused,
    ShortBackoff,
    /// Retry after a long delay, because each attempt may cost money.
    LongBackoff,
    /// Retry once an earlier payment has left the daily budget window.
    WithinBudget,
    /// Like `WithinBudget`, but retry now if the owner's budget is no longer `checked_frost`.
    WithinOwnerBudget {
        checked_frost: u64,
    },
    /// Plan the uploads again now, because they have changed since the request was built.
    Replan,
}

/// Number of failed publishers after which an upload is postponed. Outright rejections do not count.
const MAX_FAILED_PUBLISHERS_PER_UPLOAD: u32 = 3;

/// Time added to a publisher's timeout for each MiB.
const TIMEOUT_PER_MIB: Duration = Duration::from_secs(5);

/// Number of bytes read at once. It matches the spool's chunk size.
const CHUNK_SIZE: usize = 1 << 20;

impl PublishingLeader {
    /// Stores the blob through the first publisher that succeeds, in order of rank.
    pub(super) async fn publish(
        &self,
        upload: &PublishRequest,
    ) -> Result<PublishConfirmation, PublishFailure> {
        let shared = &*self.shared;
        // Sorted by name, so that the same errors give the same message whichever publisher was tried first.
        let (mut errors, mut tried, mut failures) = (BTreeMap::new(), 0, 0);
        let earlier = self.load_purchases(upload).await;
        // Earlier attempts may have been for a quilt, or during an outage that also hid the blob's status.
        if earlier.latest_publisher().is_none() && !upload.uploads.is_empty() {
            Box::pin(self.record_prior_storage(&upload.blob)).await;
        }
        // Attempts made by an older control plane have recorded only their publisher.
        let is_recent =
            (1..=STICKY_RETRIES).contains(&upload.attempts) && !upload.last_publisher.is_empty();
        let preferred =
            earlier.sticky_publisher().or(is_recent.then_some(upload.last_publisher.as_str()));
        // An upload of the same bytes that was given up may have left a purchase to reuse.
        let preferred = preferred.or(earlier.latest_publisher().filter(|_| upload.attempts == 0));
        let candidates = shared.publishers.ranked_candidates(&shared.records, preferred).await;
        let mut has_fallback = false;
        for (index, publisher) in candidates.iter().enumerate() {
            let attempt = self.build_publish_attempt(upload, &publisher.name);
            self.begin_attempt(&attempt).await?;
            // An earlier upload of the same bytes may have paid, too.
            let is_retry = upload.attempts + tried > 0 || earlier.has_publisher(&publisher.name);
            match self.try_publisher(publisher, upload, is_retry).await {
                Ok(Purchase { stored, is_new, .. }) => {
                    let name = publisher.name.clone();
                    let mut certificate =
                        PublishConfirmation::from_publisher_response(name, stored);
                    self.add_estimated_costs(upload, &earlier, &mut certificate, is_new).await;
                    return Ok(certificate);
                }
                Err(classified) => {
                    (tried, failures) = (tried + 1, failures + u32::from(classified.is_retryable));
                    let is_sticky =
                        self.record_failed_attempt(&attempt, &earlier, &classified).await;
                    has_fallback = is_sticky && index + 1 < candidates.len();
                    let is_last = is_sticky
                        || classified.reason == REASON_SPOOL_READ
                        || failures == MAX_FAILED_PUBLISHERS_PER_UPLOAD;
                    errors.insert(publisher.name.clone(), classified);
                    if is_last {
                        break;
                    }
                }
            }
        }
        if errors.is_empty() {
            return Err(PublishFailure::no_publisher());
        }
        let mut failure = PublishFailure::from_errors(&errors);
        failure.needs_operator &= !has_fallback;
        let is_too_large = errors.values().any(|classified| classified.reason == REASON_TOO_LARGE);
        Err(match failure.retry {
            RetrySchedule::Refused if is_too_large => {
                failure.with_advice(upload.content.too_large_advice())
            }
            _ => failure,
        })
    }

    async fn try_publisher(
        &self,
        publisher: &PublisherCandidate,
        upload: &PublishRequest,
        is_retry: bool,
    ) -> Result<Purchase, ClassifiedFailure> {
        let PublisherCandidate { name, .. } = publisher;
        let (shared, started, request_timeout) =
            (&*self.shared, Instant::now(), self.publish_timeout(upload.length));
        let requested_at_ms = wcdn_store::now_ms();
        let price = shared.price();
        let result =
            timeout(request_timeout, Box::pin(self.send_to_publisher(publisher, upload, is_retry)))
                .await;
        let classified = match result {
            Ok(Ok(purchase)) if purchase.stored.blob_id() == upload.blob => {
                let (end_epoch, cost) = match purchase.stored {
                    Stored::NewlyCreated { end_epoch, cost, .. } => (end_epoch, cost),
                    Stored::AlreadyCertified { end_epoch, .. } => (end_epoch, 0),
                };
                let epoch = end_epoch.saturating_sub(upload.epochs);
                // Only a new purchase ends exactly one term after the current epoch, and shows the price.
                if purchase.is_new {
                    shared.committees.report_epoch(EpochReport::Purchase(epoch), requested_at_ms);
                    let encoded = shared.encoding.encoded_len(upload.length).unwrap_or_default();
                    let prices = shared.committees.prices();
                    prices.record_purchase(price, cost, encoded, upload.epochs).await;
                } else {
                    let report = EpochReport::ExistingStorage(epoch);
                    shared.committees.report_epoch(report, requested_at_ms);
                }
                shared.publishers.record_success(name, &shared.metrics);
                shared.metrics.record_success(name, started.elapsed(), cost);
                return Ok(purchase);
            }
            Ok(Ok(purchase)) => {
                ClassifiedFailure::blob_id_mismatch(&purchase.stored.blob_id(), &upload.blob)
            }
            Ok(Err(SendError::Publisher(error))) => ClassifiedFailure::from_publisher_error(&error),
            Ok(Err(SendError::Spool(error))) => {
                tracing::error!(blob = %upload.blob, error = &error as &dyn std::error::Error, "cannot read an upload from the spool");
                ClassifiedFailure::spool_read_failed()
            }
            Err(_) => ClassifiedFailure::timed_out(request_timeout),
        };
        shared.metrics.record_failure(name, classified.reason);
        if classified.is_retryable && classified.reason != REASON_SPOOL_READ {
            shared.publishers.record_failure(
                name,
                classified.reason,
                &shared.records,
                &shared.metrics,
            );
        }
        Err(classified)
    }

    async fn send_to_publisher(
        &self,
        PublisherCandidate { client, .. }: &PublisherCandidate,
        upload: &PublishRequest,
        is_again: bool,
    ) -> Result<Purchase, SendError> {
        let options = StoreOptions {
            epochs: Some(upload.epochs),
            // A repeated request for a permanent blob reports it as already certified, and costs nothing.
            permanent: true,
            reuse_resources: is_again,
            ..StoreOptions::default()
        };
        let (name, start) = match &upload.content {
            PublishContent::Spooled(name) => (name, 0),
            PublishContent::Part { entry, offset } => (entry, *offset),
            PublishContent::Files(files) => {
                return Ok(client.purchase(PurchaseContent::Quilt(files.clone()), options).await?);
            }
        };
        let (sender, pieces) = StreamingBody::new(upload.length);
        let storing = client.purchase(PurchaseContent::Blob(pieces), options);
        let reading =
            stream_from_spool(&self.shared.spool, name, start..start + upload.length, sender);
        let (stored, read) = tokio::join!(storing, reading);
        read?;
        Ok(stored?)
    }

    /// Returns the publisher timeout for a blob of `length` bytes.
    pub(super) fn publish_timeout(&self, length: u64) -> Duration {
        let mib = u32::try_from(length >> 20).unwrap_or(u32::MAX);
        self.shared.config.timeout.duration().saturating_add(TIMEOUT_PER_MIB.saturating_mul(mib))
    }
}

/// An error while sending a blob to a publisher.
#[derive(Debug, thiserror::Error)]
enum SendError {
    #[error(transparent)]
    Publisher(#[from] PublisherError),
    #[error(transparent)]
    Spool(#[from] SpoolError),
}

/// Streams a range of a spool entry into a request body, until it ends or the receiver closes.
pub(super) async fn stream_from_spool(
    spool: &Spool,
    name: &str,
    range: Range<u64>,
    sender: mpsc::Sender<io::Result<Bytes>>,
) -> Result<(), SpoolError> {
    let Range { start: mut offset, end } = range;
    while offset < end {
        let max_len = usize::try_from(end - offset).unwrap_or(CHUNK_SIZE).min(CHUNK_SIZE);
        let piece = match spool.read(name, offset, max_len).await {
            Ok(piece) if !piece.is_empty() => piece,
            read => {
                // Aborts the request, unless it has already ended.
                let _has_ended = sender.send(Err(io::ErrorKind::NotFound.into())).await.is_err();
                let not_found = || SpoolError::File(io::ErrorKind::NotFound.into());
                return read.and_then(|_| Err(not_found()));
            }
        };
        offset += piece.len() as u64;
        if sender.send(Ok(piece)).await.is_err() {
            break;
        }
    }
    Ok(())
}

impl PublishContent {
    /// Returns the name of the spool entry, if the content has its own.
    pub(super) fn spool_name(&self) -> Option<String> {
        match self {
            Self::Spooled(name) => Some(name.clone()),
            Self::Part { .. } | Self::Files(_) => None,
        }
    }

    /// Returns advice for content that is too large for every publisher.
    fn too_large_advice(&self) -> &'static str {
        match self {
            Self::Spooled(_) => {
                "raise a publisher's --max-body-size, or add a publisher that accepts larger files"
            }
            Self::Part { .. } => "raise a publisher's --max-body-size, or lower uploads.part_size",
            Self::Files(_) => {
                "raise a publisher's --max-quilt-body-size, or lower storing.quilt_bytes"
            }
        }
    }
}

impl PublishConfirmation {
    fn from_publisher_response(publisher: OriginName, stored: Stored) -> Self {
        match stored {
            Stored::NewlyCreated { object, end_epoch, cost, .. } => {
                Self { publisher, object, end_epoch, cost_frost: cost, estimated_cost_frost: 0 }
            }
            Stored::AlreadyCertified { end_epoch, .. } => Self {
                publisher,
                object: String::new(),
                end_epoch,
                cost_frost: 0,
                estimated_cost_frost: 0,
            },
        }
    }
}

impl PublishFailure {
    /// Combines the errors of all publishers that were tried.
    pub(super) fn from_errors<'a>(
        errors: impl IntoIterator<Item = (&'a OriginName, &'a ClassifiedFailure)>,
    ) -> Self {
        let mut failure = Self::default();
        for (publisher, classified) in errors {
            failure.add_publisher_error(publisher, classified);
        }
        failure
    }

    /// Appends advice to the message.
    fn with_advice(mut self, remedy: &str) -> Self {
        self.problem.push_str("; ");
        self.problem.push_str(remedy);
        self
    }

    fn no_publisher() -> Self {
        let problem = "no publisher is configured, and mainnet has no public one; \
                       run your own and add it as [[publisher]] in the configuration or with \
                       `wcdn origins create --publisher`"
            .to_owned();
        Self { problem, retry: RetrySchedule::ShortBackoff, needs_operator: true, attempts_made: 1 }
    }

    /// Adds the error of one more publisher.
    fn add_publisher_error(&mut self, publisher: &OriginName, classified: &ClassifiedFailure) {
        let retry = match classified {
            ClassifiedFailure { is_retryable: false, .. } => RetrySchedule::Refused,
            ClassifiedFailure { payment: PaymentState::Unpaid | PaymentState::Unknown, .. } => {
                RetrySchedule::ShortBackoff
            }
            ClassifiedFailure {
                payment: PaymentState::OtherBlob | PaymentState::ThisBlob, ..
            } => RetrySchedule::LongBackoff,
        };
        self.retry = self.retry.max(retry);
        // No operator is needed as long as one publisher may still accept the blob.
        self.needs_operator =
            classified.needs_operator && (self.attempts_made == 0 || self.needs_operator);
        if !self.problem.is_empty() {
            self.problem.push_str("; ");
        }
        self.problem.push_str(&format!("{publisher} {}", classified.description));
        self.attempts_made += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn verdict(may_pass: bool, paid: PaymentState) -> ClassifiedFailure {
        let told = "says no".to_owned();
        ClassifiedFailure {
            reason: "x",
            description: told,
            is_retryable: may_pass,
            needs_operator: !may_pass,
            payment: paid,
        }
    }

    #[test]
    fn always_retries_with_a_long_delay_after_rejection_or_possible_cost() {
        use PaymentState::{OtherBlob, Unpaid};
        let next = |verdicts: &[(bool, PaymentState)]| {
            let mut failure = PublishFailure::default();
            for (may_pass, paid) in verdicts {
                failure.add_publisher_error(&"one".parse().unwrap(), &verdict(*may_pass, *paid));
            }
            assert_eq!(failure.problem.matches("one says no").count(), verdicts.len());
            let all_refuse = verdicts.iter().all(|(may_pass, _)| !may_pass);
            assert_eq!(failure.needs_operator, all_refuse);
            failure.retry
        };
        assert_eq!(next(&[(false, Unpaid), (false, Unpaid)]), RetrySchedule::Refused);
        assert_eq!(next(&[(false, Unpaid), (true, Unpaid)]), RetrySchedule::ShortBackoff);
        assert_eq!(
            next(&[(true, OtherBlob), (true, Unpaid), (false, Unpaid)]),
            RetrySchedule::LongBackoff
        );
    }
}
