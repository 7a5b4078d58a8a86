//! The audit log: recording entries, detecting tampering, and the operations that list and export it.
//!
//! A change is written down in the transaction that makes it. Everything else waits for some moments in the
//! [`Recorder`], and the [`Writer`] writes it.

mod names;
pub mod ops;
mod recorder;
mod tamper;
mod writer;

use std::sync::Arc;

use data_encoding::HEXLOWER;
use tokio::time::Instant;
use wcdn_gossip::frame::SigningKey;
use wcdn_proto::audit::{AuditHead, AuditLink};
use wcdn_store::{
    Store, StoreError,
    audit::{Ends, model::AuditDraft},
    now_ms,
};

use self::tamper::LastSeen;
pub use self::{recorder::Recorder, tamper::Rewritten, writer::Writer};
use crate::metrics::Metrics;

/// The audit log.
#[derive(Debug)]
pub struct AuditLog {
    store: Store,
    metrics: Arc<Metrics>,
    /// What its end is signed with, for those who take it away.
    signing: Arc<SigningKey>,
    recorder: Recorder,
    writer: Writer,
    last_seen: LastSeen,
}

#[wcdn_boxed::boxed]
impl AuditLog {
    /// The log in this store, as written by a control plane of this number, which nobody else has had.
    pub fn new(
        store: Store,
        metrics: Arc<Metrics>,
        signing: Arc<SigningKey>,
        instance: u64,
    ) -> Self {
        let (recorder, last_seen) = Default::default();
        let writer = Writer::new(format!("{instance:016x}"));
        Self { store, metrics, signing, recorder, writer, last_seen }
    }

    /// To be written down.
    pub fn note(&self, draft: AuditDraft) {
        self.recorder.note(draft);
    }

    /// To be written down, if it is the first of its kind for a minute, or else to be counted.
    pub fn note_often(&self, draft: AuditDraft, now: Instant) {
        self.recorder.note_often(draft, now);
    }

    /// Writes down what waits to be; with `all`, also what is still being counted.
    ///
    /// # Errors
    /// Those of the store; then it waits for the next time.
    ///
    /// # Cancel safety
    /// That of [`Writer::write`].
    pub async fn write(&self, all: bool) -> Result<(), StoreError> {
        self.writer.write(&self.store, &self.recorder, all).await
    }

    /// Where the log ends and begins, if it goes on from what was seen of it.
    ///
    /// # Errors
    /// Those of the store.
    pub(crate) async fn ends(&self) -> Result<Result<Ends, Rewritten>, StoreError> {
        let known = self.last_seen.known();
        let ends = self.store.in_time(self.store.audit_ends(known.seq)).await?;
        let seen = self.last_seen.see(known, &ends);
        let before = self.metrics.audit_rewritten.set(seen.is_err().into());
        if let (Err(rewritten), 0) = (&seen, before) {
            tracing::error!(
                error = rewritten as &dyn std::error::Error,
                "the audit log was modified, or restored without its latest entries; signing has stopped"
            );
        }
        Ok(seen.map(|()| ends))
    }

    /// Signs where the log ends and begins.
    pub(crate) fn sign(&self, last: AuditLink, floor: AuditLink) -> AuditHead {
        let AuditLink { seq, hash } = last;
        let (issuer, signature) = (self.signing.public().to_string(), String::new());
        let floor = Some(floor);
        let mut head = AuditHead { seq, at_ms: now_ms(), hash, floor, issuer, signature };
        let signature = self.signing.sign_audit_head(&head.message());
        head.signature = HEXLOWER.encode(&signature);
        head
    }
}
