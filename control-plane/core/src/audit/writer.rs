//! Writing down what waits, each of it once.
//!
//! What is being written lies here until the store has said that it is there, not in the future of whoever
//! asked: that one may end at any moment, as when a client hangs up. Each write has a number, which the store
//! keeps with the entries. So one whose end nobody heard of is tried again under its number, and is found to
//! be there, or is written then.

use tokio::{sync::Mutex, time::Instant};
use wcdn_store::{Store, StoreError, audit::model::AuditDraft};

use super::Recorder;

/// Writes down what waits, one write at a time, so that what comes first stands first.
#[derive(Debug)]
pub struct Writer {
    /// Of this start of a control plane.
    name: String,
    write: Mutex<Write>,
}

/// What is being written, or was, for all that is known.
#[derive(Debug)]
struct Write {
    number: u64,
    drafts: Vec<AuditDraft>,
}

#[wcdn_boxed::boxed]
impl Writer {
    /// One of this name, which nobody else has had.
    pub fn new(name: String) -> Self {
        Self { name, write: Mutex::new(Write { number: 1, drafts: Vec::new() }) }
    }

    /// Writes down what waits; with `all`, also what is still being counted.
    ///
    /// # Errors
    /// Those of the store; then it is tried again the next time, before anything else.
    ///
    /// # Cancel safety
    /// Whoever stops waiting loses nothing: it is as if the store had failed.
    pub async fn write(
        &self,
        store: &Store,
        waiting: &Recorder,
        all: bool,
    ) -> Result<(), StoreError> {
        let mut write = self.write.lock().await;
        self.finish(store, &mut write).await?;
        write.drafts = waiting.take(Instant::now(), all);
        self.finish(store, &mut write).await
    }

    async fn finish(&self, store: &Store, write: &mut Write) -> Result<(), StoreError> {
        if write.drafts.is_empty() {
            return Ok(());
        }
        store.in_time(store.write_audit(&self.name, write.number, &write.drafts)).await?;
        write.drafts.clear();
        write.number += 1;
        Ok(())
    }
}

#[cfg(test)]
mod tests;
