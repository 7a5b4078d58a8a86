//! Simulators for both Tusky API versions. They store files in the Walrus simulator.
//!
//! They reproduce the observed or documented behaviour, including quirks: a file is available immediately but reaches
//! Walrus later, deleted items go to the trash first, only an empty vault can be deleted, the last page's token is the
//! string `null`, and an upload is known to only one of many servers. Each simulator has one in-memory account for all
//! credentials, and supports fault injection ([`faults`]).

mod account;
mod auth;
mod content;
mod error;
mod fault_settings;
pub mod faults;
mod lifecycle;
mod listing;
mod members;
mod publishers;
mod resources;
mod rules;
mod seed;
mod unzip;
mod uploads;
mod v1;
mod v2;

use std::{io, sync::Arc};

use anyhow::Context;
use axum::Router;
use tokio::net::TcpListener;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_tusky::{Dialect, Endpoint, Key};
use wcdn_walrus::BaseUrl;

use self::account::{Account, WalrusBackend};
use crate::{
    standin,
    topology::{Ports, TUSKY_PORT, Topology},
};

/// API key of the v1 account.
pub const KEY_V1: &str = "991f70ab-1bde-4427-9484-000000000001";

/// API key of the v2 account.
pub const KEY_V2: &str = "tsk_live_standin";

/// The two running simulators.
#[derive(Debug)]
pub struct TuskySimulators {
    /// The v1 endpoint: an API, and a CDN on another port.
    pub v1: Endpoint,
    /// The v2 endpoint.
    pub v2: Endpoint,
    v1_account: Arc<Account>,
    tasks: TaskTracker,
}

#[doc(hidden)]
#[deprecated(note = "renamed to `TuskySimulators`")]
pub type Tuskys = TuskySimulators;

impl TuskySimulators {
    /// Starts both simulators, which run until `shutdown`.
    ///
    /// # Errors
    /// Fails if a port is in use.
    pub async fn start(
        topology: &Topology,
        publisher: &BaseUrl,
        shutdown: CancellationToken,
    ) -> anyhow::Result<Self> {
        let tasks = TaskTracker::new();
        let walrus = WalrusBackend::new(topology.encoding, publisher.clone());
        let account = |key| {
            let (tasks, shutdown) = (tasks.clone(), shutdown.clone());
            Arc::new(Account::new(key, walrus.clone(), tasks, shutdown))
        };
        let (v1, v2) = (account(KEY_V1), account(KEY_V2));
        let serve = async |n: u16, router: Router| -> anyhow::Result<BaseUrl> {
            let listener = bind(topology.ports, TUSKY_PORT + n).await?;
            let url = format!("http://{}", listener.local_addr()?);
            tasks.spawn(standin::serve(listener, router, tasks.clone(), shutdown.clone()));
            Ok(url.parse()?)
        };
        let api = serve(0, v1::router(Arc::clone(&v1))).await?;
        let cdn = serve(1, content::router(Arc::clone(&v1))).await?;
        let (dialect, key) = (Dialect::V1, Key::new(KEY_V1)?);
        let v1_endpoint = Endpoint { api, cdn, dialect, key };
        let root = serve(2, v2::router(v2)).await?;
        let api: BaseUrl = format!("{root}/v2").parse()?;
        let (dialect, key) = (Dialect::V2, Key::new(KEY_V2)?);
        let v2_endpoint = Endpoint { cdn: api.clone(), api, dialect, key };
        Ok(Self { v1: v1_endpoint, v2: v2_endpoint, v1_account: v1, tasks })
    }

    /// Adds `files` sample files to the v1 account and stores them on Walrus.
    ///
    /// # Errors
    /// Fails if the publisher rejects them.
    pub async fn seed(&self, files: usize) -> anyhow::Result<()> {
        seed::seed_account(&self.v1_account, files)
            .await
            .context("cannot create sample files in the Tusky simulator")
    }

    /// Waits until both simulators have stopped.
    pub async fn join(self) {
        self.tasks.close();
        self.tasks.wait().await;
    }
}

async fn bind(ports: Ports, documented: u16) -> anyhow::Result<TcpListener> {
    let port = if ports == Ports::Documented { documented } else { 0 };
    let bound: io::Result<_> = TcpListener::bind(("127.0.0.1", port)).await;
    bound.with_context(|| {
        format!("cannot listen on port {port}; is another wcdn-dev (`make run`) already running?")
    })
}

#[cfg(test)]
mod tests;
