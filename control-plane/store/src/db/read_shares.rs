//! Sharing of the read connections between edges and tenants.
//!
//! Edges' lookups have their own pool. Reads whose cost a tenant controls take turns by owner, and leave a quarter of
//! the other pool to point reads such as authentication.

use futures_util::future::BoxFuture;
use sqlx::AnyPool;
use tokio::time::timeout;
use wcdn_daemon::fair::{Capacity, FairSemaphore, OwnerKey};

use crate::{Store, StoreError};

tokio::task_local! {
    /// Set inside [`Store::in_turn`]. A nested call that waited for a second slot could deadlock.
    static HAS_TURN: ();
}

/// Creates the slots for tenants' reads from `readers`.
pub(crate) fn read_slots(readers: &AnyPool) -> FairSemaphore {
    let total = (readers.options().get_max_connections() as usize * 3 / 4).max(2);
    FairSemaphore::new(Capacity { shared: total.div_ceil(2), reserved: total / 2 })
}

impl Store {
    /// Returns a handle that reads through the connections that are reserved for edges' lookups.
    pub fn for_edges(&self) -> Self {
        Self { readers: self.edge_readers.clone(), ..self.clone() }
    }

    /// Runs `work` in one of the owner's read slots. It must wait for nothing but the database.
    ///
    /// # Errors
    /// Also [`StoreError::Overdue`], if no slot is free within the timeout of [`Store::in_time`].
    pub fn in_turn<'a, T: 'a, E: From<StoreError> + 'a>(
        &'a self,
        owner: OwnerKey,
        work: BoxFuture<'a, Result<T, E>>,
    ) -> BoxFuture<'a, Result<T, E>> {
        Box::pin(async move {
            if HAS_TURN.try_with(|()| ()).is_ok() {
                return work.await;
            }
            let slot = timeout(self.location.patience(), self.read_slots.acquire(owner)).await;
            let Ok(_slot) = slot else { return Err(StoreError::Overdue.into()) };
            HAS_TURN.scope((), work).await
        })
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;
    use crate::testing::{Backend, add_vault, on_both};

    on_both!(a_tenant_that_saturates_the_readers_delays_neither_edges_nor_other_tenants);

    async fn a_tenant_that_saturates_the_readers_delays_neither_edges_nor_other_tenants(
        on: Backend,
    ) {
        let (_fresh, store) = on.store().await;
        add_vault(&store, "a").await;
        let (greedy, other) = (OwnerKey::new("greedy"), OwnerKey::new("other"));
        let _slots = Vec::from_iter(std::iter::from_fn(|| store.read_slots.try_acquire(greedy)));
        let ready = Box::pin(async { Ok::<_, StoreError>(()) });
        assert!(store.in_turn(greedy, ready).now_or_never().is_none());
        let nested = store.in_turn(other, store.in_time(store.vault("a")));
        assert!(store.in_turn(other, nested).await.unwrap().is_some());

        let mut connections = Vec::new();
        for _ in 0..store.readers.options().get_max_connections() {
            connections.push(store.readers.acquire().await.unwrap());
        }
        assert!(store.for_edges().vault("a").await.unwrap().is_some());
    }
}
