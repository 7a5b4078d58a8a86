//! Which sessions there are: one with each control plane that is listed, by itself or among those of a
//! name.
//!
//! Names are resolved again every 30 s, when a session ends, and every second while no control plane
//! responds. An address that its name no longer has keeps the session that is open, and gets no other:
//! DNS may be wrong, and a control plane that leaves ends it itself.

use std::{collections::HashMap, sync::Arc, time::Duration};

use futures_util::FutureExt as _;
use tokio::{
    sync::Notify,
    time::{Instant, sleep},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_walrus::Resolver;

use super::{
    endpoint::{Endpoint, Route},
    join_failure::JoinFailure,
    session::{Context, Session},
};

/// Everything that sessions are kept with.
#[derive(Debug)]
pub struct Sessions {
    /// What is listed.
    pub endpoints: Vec<Endpoint>,
    /// Looks up names.
    pub resolver: Resolver,
    /// What every session needs.
    pub context: Context,
}

/// One that is listed, and the sessions that it leads to.
struct Listed {
    endpoint: Arc<Endpoint>,
    context: Arc<Context>,
    /// Cancelled for those that it no longer leads to.
    routes: HashMap<Route, CancellationToken>,
    /// Rung by a session that has ended.
    ended: Arc<Notify>,
    tasks: TaskTracker,
    shutdown: CancellationToken,
}

/// Between two look-ups of a name.
const LOOK_UP: Duration = Duration::from_secs(30);

/// The same if it failed, and at least.
const LOOK_UP_SOON: Duration = Duration::from_secs(1);

/// How long the log's head may go unconfirmed before the control plane is suspected to have moved. It is
/// normally confirmed every second.
const UNCONFIRMED: Duration = Duration::from_secs(2);

/// How long a session may take to report that the node has stopped. The node waits 1 s for its services.
const STOP_TIMEOUT: Duration = Duration::from_millis(900);

impl Sessions {
    /// Keeps them, on `tasks`, until `shutdown`. Cancel that only once the node serves nothing any more: each
    /// session then reports the node as stopped.
    pub fn start(self, tasks: &TaskTracker, shutdown: &CancellationToken) {
        let context = Arc::new(self.context);
        for endpoint in self.endpoints {
            // There from the first scrape on, whether anybody answers or not.
            context.sources.log.metrics.sessions(endpoint.url());
            let listed = Listed {
                endpoint: Arc::new(endpoint),
                context: Arc::clone(&context),
                routes: HashMap::new(),
                ended: Arc::default(),
                tasks: tasks.clone(),
                shutdown: shutdown.clone(),
            };
            let following = listed.follow(self.resolver.clone());
            tasks.spawn(shutdown.clone().run_until_cancelled_owned(following));
        }
    }
}

impl Listed {
    async fn follow(mut self, resolver: Resolver) {
        let mut failures = self.context.join_status.reporter(self.endpoint.url(), None);
        loop {
            match self.endpoint.routes(&resolver).await {
                Ok(routes) => {
                    failures.clear();
                    self.lead_to(routes);
                    self.until_lookup_is_due().await;
                }
                // The known addresses stay in use.
                Err(error) => {
                    failures.report_failure(JoinFailure::Dns, &error);
                    sleep(LOOK_UP_SOON).await;
                }
            }
        }
    }

    async fn until_lookup_is_due(&self) {
        let Context { open_sessions, sources, .. } = &*self.context;
        let due = Instant::now() + LOOK_UP;
        loop {
            sleep(LOOK_UP_SOON).await;
            let has_ended = self.ended.notified().now_or_never().is_some();
            // A session whose packets are dropped still looks open.
            let is_silent =
                sources.log.positions.confirmed_ago().is_none_or(|ago| ago >= UNCONFIRMED);
            if has_ended || is_silent || open_sessions.is_empty() || Instant::now() >= due {
                return;
            }
        }
    }

    fn lead_to(&mut self, routes: impl IntoIterator<Item = Route>) {
        let mut before = std::mem::take(&mut self.routes);
        for route in routes {
            let unlisted = before.remove(&route).unwrap_or_else(|| self.begin(route));
            self.routes.insert(route, unlisted);
        }
        before.values().for_each(CancellationToken::cancel);
    }

    fn begin(&self, route: Route) -> CancellationToken {
        let (endpoint, context) = (Arc::clone(&self.endpoint), Arc::clone(&self.context));
        let shutdown = self.shutdown.clone();
        let session = Session::new(endpoint, route, context, shutdown.clone());
        let unlisted = shutdown.child_token();
        let keeping = session.keep(unlisted.clone(), Arc::clone(&self.ended));
        self.tasks.spawn(async move {
            let deadline = shutdown.cancelled().then(|()| sleep(STOP_TIMEOUT));
            tokio::select! {
                () = keeping => {}
                () = deadline => {}
            }
        });
        unlisted
    }
}
