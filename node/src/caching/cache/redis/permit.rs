//! The right to ask Redis: few read at once, and nobody asks where the circuit breaker has tripped.

use std::{fmt, sync::Arc, time::Duration};

use redis::{FromRedisValue, RedisError};
use tokio::{
    sync::SemaphorePermit,
    time::{Instant, timeout},
};
use wcdn_types::BlobId;

use super::{
    Redis, Shared,
    connection::{self, Ask, Connection},
};
use crate::cache::redis::metrics::{Operation, Result as Counted};

/// The right to ask once about one blob.
pub(super) struct Permit<'a> {
    shared: &'a Shared,
    operation: Operation,
    id: BlobId,
    connections: Arc<Vec<Connection>>,
    connection: Connection,
    patience: Duration,
    _reading: Option<SemaphorePermit<'a>>,
}

/// Why Redis did not answer with a value.
#[derive(Debug)]
enum Trouble {
    /// It is left alone for now.
    Closed,
    /// Too many ask it at once.
    Crowded,
    /// It was silent, or cannot be reached.
    Outage,
    /// It refuses this one operation.
    Refused(RedisError),
}

/// How long nothing is written after a write that was not answered.
const WRITE_PAUSE: Duration = Duration::from_secs(1);

/// The same after one that a copy refused. The connections are made anew then, to whoever is no copy now.
const DEMOTED_PAUSE: Duration = Duration::from_secs(5);

/// How many times as long as reading, for which a viewer waits, writing may take.
pub(super) const WRITE_PATIENCE: u32 = 10;

impl Redis {
    /// Asks, within the deadline, and counts and logs what goes wrong.
    pub(super) async fn ask<T: FromRedisValue>(
        &self,
        operation: Operation,
        id: &BlobId,
        command: &impl Ask,
    ) -> Option<T> {
        self.permit(operation, id).await?.ask(command).await
    }

    /// Waits for a turn, within the deadline, and counts why there is none.
    pub(super) async fn permit(&self, operation: Operation, id: &BlobId) -> Option<Permit<'_>> {
        let permit = self.shared.permit(operation, id).await;
        permit.map_err(|trouble| self.shared.note(operation, id, &trouble)).ok()
    }
}

impl Permit<'_> {
    /// Asks, within the deadline, and counts and logs what goes wrong.
    pub(super) async fn ask<T: FromRedisValue>(mut self, command: &impl Ask) -> Option<T> {
        let answer = self.try_ask(command).await;
        answer.map_err(|trouble| self.shared.note(self.operation, &self.id, &trouble)).ok()
    }

    async fn try_ask<T: FromRedisValue>(&mut self, command: &impl Ask) -> Result<T, Trouble> {
        let error: &dyn fmt::Display =
            match timeout(self.patience, self.connection.ask(command)).await {
                Ok(Ok(value)) => {
                    if !writes(self.operation) {
                        self.shared.breaker.lock().answered(&self.id);
                    }
                    return Ok(value);
                }
                Ok(Err(error)) if connection::is_demoted(&error) => {
                    // Those that were under way together are refused together.
                    if !self.shared.is_paused() {
                        *self.shared.pause.lock() = Some(Instant::now() + DEMOTED_PAUSE);
                        self.shared.demoted.notify_one();
                    }
                    return Err(Trouble::Refused(error));
                }
                Ok(Err(error)) if !connection::is_outage(&error) => {
                    return Err(Trouble::Refused(error));
                }
                Ok(Err(error)) => &error.to_string(),
                // A busy machine is late now and then; one that is away stays silent.
                Err(_elapsed) if !writes(self.operation) && !self.is_silent() => {
                    return Err(Trouble::Outage);
                }
                Err(_elapsed) => &"timed out",
            };
        if writes(self.operation) {
            *self.shared.pause.lock() = Some(Instant::now() + WRITE_PAUSE);
        } else {
            self.shared.close(&self.connections, self.id, error);
        }
        Err(Trouble::Outage)
    }

    fn is_silent(&self) -> bool {
        self.shared.breaker.lock().is_silent(&self.id, self.patience, Instant::now())
    }
}

impl Shared {
    async fn permit(&self, operation: Operation, id: &BlobId) -> Result<Permit<'_>, Trouble> {
        let writes = writes(operation);
        let patience = self.settings.timeout * if writes { WRITE_PATIENCE } else { 1 };
        let reading = match writes {
            true => None,
            false => Some(self.permit_to_read(patience).await.ok_or(Trouble::Crowded)?),
        };
        let (connections, connection) = self.connection(id, writes).ok_or(Trouble::Closed)?;
        Ok(Permit {
            shared: self,
            operation,
            id: *id,
            connections,
            connection,
            patience,
            _reading: reading,
        })
    }

    async fn permit_to_read(&self, patience: Duration) -> Option<SemaphorePermit<'_>> {
        timeout(patience, self.reading.acquire()).await.ok()?.ok()
    }

    fn note(&self, operation: Operation, id: &BlobId, trouble: &Trouble) {
        let counted = match trouble {
            Trouble::Closed => Counted::Closed,
            Trouble::Crowded => Counted::Crowded,
            Trouble::Outage => Counted::Outage,
            Trouble::Refused(error) => {
                tracing::debug!(blob = %id, %error, "Redis rejected an operation");
                Counted::Refused
            }
        };
        self.metrics.count(operation, counted);
    }
}

/// Whether it is one that no viewer waits for.
fn writes(operation: Operation) -> bool {
    matches!(operation, Operation::Set | Operation::Remove | Operation::ReadBack)
}
