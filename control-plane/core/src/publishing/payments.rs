//! Attempts that may have been paid: how they count against the budget, and where they are retried.

use std::{sync::Arc, time::Duration};

use wcdn_proto::{BlobId, OriginName};
use wcdn_store::{
    now_ms,
    publishing::{
        attempts::{FailedAttemptCost, UnconfirmedPurchase},
        pending::PublishAttempt,
    },
};
use wcdn_walrus::BlobStatus;

use super::{
    PublishingLeader,
    classify::{ClassifiedFailure, PaymentState},
    request::{PublishConfirmation, PublishRequest},
};
use crate::jobs::RetryForever as _;

/// Number of retries sent to the same publisher before failing over. It may already have paid for the blob; another would pay again.
pub(super) const STICKY_RETRIES: u32 = 2;

/// Time added to the publisher's timeout before an attempt counts as abandoned.
const ABANDONED_ATTEMPT_MARGIN: Duration = Duration::from_secs(60);

/// The purchases of one blob that publishers may have made, the latest first.
#[derive(Debug)]
pub(super) struct UnconfirmedPurchases(Vec<UnconfirmedPurchase>);

impl UnconfirmedPurchases {
    /// Returns the publisher that may have paid and has retries left.
    pub(super) fn sticky_publisher(&self) -> Option<&str> {
        let sticky = self.0.iter().find(|it| it.frost > 0 && it.attempts <= STICKY_RETRIES);
        sticky.map(|purchase| purchase.publisher.as_str())
    }

    /// Returns the publisher of the latest purchase, even if its cost has been written off.
    pub(super) fn latest_publisher(&self) -> Option<&str> {
        self.0.first().map(|purchase| purchase.publisher.as_str())
    }

    /// Checks whether an earlier request for the blob may have been paid by this publisher.
    pub(super) fn has_publisher(&self, publisher: &OriginName) -> bool {
        self.for_publisher(publisher.as_str()).is_some()
    }

    fn for_publisher(&self, publisher: &str) -> Option<&UnconfirmedPurchase> {
        self.0.iter().find(|purchase| purchase.publisher == publisher)
    }
}

impl PublishingLeader {
    pub(super) async fn load_purchases(&self, upload: &PublishRequest) -> UnconfirmedPurchases {
        let listing = || self.store().unconfirmed_purchases(&upload.blob, &upload.payer);
        UnconfirmedPurchases(self.store().retry_forever("list purchases", listing).await)
    }

    /// Describes the next request to a publisher, with its expected cost.
    pub(super) fn build_publish_attempt<'a>(
        &self,
        upload: &'a PublishRequest,
        publisher: &'a OriginName,
    ) -> PublishAttempt<'a> {
        let shared = &*self.shared;
        // Intake has rejected blobs that are too large to encode.
        let encoded = shared.encoding.encoded_len(upload.length).unwrap_or(u64::MAX);
        let price = shared.price();
        let timeout_ms = u64::try_from(
            (self.publish_timeout(upload.length) + ABANDONED_ATTEMPT_MARGIN).as_millis(),
        )
        .unwrap_or(u64::MAX);
        let is_renewal = upload.uploads.is_empty();
        let reserves = if is_renewal { Arc::default() } else { Arc::clone(&self.reserves.lock()) };
        PublishAttempt {
            reserves,
            blob: upload.blob,
            uploads: &upload.uploads,
            payer: &upload.payer,
            attempt: upload.attempts.saturating_add(1),
            publisher: publisher.as_str(),
            deadline_ms: now_ms().saturating_add(timeout_ms),
            max_cost_frost: price.max_cost(encoded, upload.epochs),
            max_frost_per_day: shared.config.max_frost_per_day,
            estimated_cost_frost: price.estimate(encoded, upload.epochs),
        }
    }

    /// Records a failed attempt. Returns whether to retry at the same publisher before any other is tried.
    pub(super) async fn record_failed_attempt(
        &self,
        attempt: &PublishAttempt<'_>,
        earlier: &UnconfirmedPurchases,
        failure: &ClassifiedFailure,
    ) -> bool {
        let previous = earlier.for_publisher(attempt.publisher);
        let maybe_paid = previous.filter(|purchase| purchase.frost > 0);
        let has_retries = maybe_paid.is_none_or(|purchase| purchase.attempts < STICKY_RETRIES);
        // A publisher that was found not to have paid gets no second series of retries: it would keep the others from being tried.
        let may_fail_over = !has_retries || previous.is_some_and(|purchase| purchase.frost == 0);
        let (outcome, is_sticky) = match failure.payment {
            PaymentState::Unpaid if maybe_paid.is_none() => (FailedAttemptCost::Unpaid, false),
            PaymentState::Unpaid => {
                (FailedAttemptCost::RetryRejected, has_retries && failure.is_retryable)
            }
            PaymentState::OtherBlob => (FailedAttemptCost::Unknown, false),
            PaymentState::ThisBlob => (FailedAttemptCost::Unknown, has_retries),
            PaymentState::Unknown
                if may_fail_over && self.is_blob_unregistered(&attempt.blob).await =>
            {
                (FailedAttemptCost::NotRegistered, false)
            }
            PaymentState::Unknown => (FailedAttemptCost::ServerError, has_retries),
        };
        self.store()
            .retry_forever("record failure", || {
                self.store().fail_attempt(self.fence, attempt, outcome)
            })
            .await;
        is_sticky
    }

    /// Adds the estimated cost of unconfirmed purchases to the cost that a publisher reported.
    pub(super) async fn add_estimated_costs(
        &self,
        upload: &PublishRequest,
        earlier: &UnconfirmedPurchases,
        certificate: &mut PublishConfirmation,
        is_new_purchase: bool,
    ) {
        let publisher = certificate.publisher.as_str();
        let reused = earlier.for_publisher(publisher).filter(|_| !is_new_purchase);
        let all = self.load_purchases(upload).await;
        let others = all.0.iter().filter(|purchase| purchase.publisher != publisher);
        for purchase in others.chain(reused) {
            self.shared.metrics.record_cost(&purchase.publisher, purchase.frost);
            certificate.cost_frost = certificate.cost_frost.saturating_add(purchase.frost);
            certificate.estimated_cost_frost =
                certificate.estimated_cost_frost.saturating_add(purchase.frost);
        }
    }

    /// Checks with storage nodes that the blob has no permanent registration, which every payment of ours creates.
    async fn is_blob_unregistered(&self, blob: &BlobId) -> bool {
        let status = self.shared.committees.blob_status(blob).await;
        matches!(status, Some(BlobStatus::Nonexistent | BlobStatus::Deletable { .. }))
    }
}
