//! Short-lived cache of the reasons that host names serve no Walrus Site.
//!
//! No event announces that a name was registered on Sui, so these results cannot use the negative name cache.

use std::time::Duration;

use tokio::time::Instant;
use wcdn_types::{NameKey, Position, pb::edge::v1::WalrusSiteProblem};

use super::NameCache;

/// Maximum number of cached problems.
pub(super) const MAX_PROBLEMS: usize = 4_096;

/// Time for which a problem is cached.
const TTL: Duration = Duration::from_secs(5);

/// The same for a failure to reach a full node.
const UNAVAILABLE_TTL: Duration = Duration::from_secs(1);

/// A problem that a lookup returned at a log position.
#[derive(Debug, Clone, Copy)]
pub(super) struct CachedProblem {
    problem: WalrusSiteProblem,
    at: Position,
    expires_at: Instant,
}

impl NameCache {
    /// Returns the cached problem for a lookup name, unless it has expired or an event supersedes it.
    pub(crate) fn walrus_site_problem(&self, name: &str) -> Option<WalrusSiteProblem> {
        let CachedProblem { problem, at, expires_at } = self.problems.find(name)?;
        let is_current = Instant::now() < expires_at
            && self.is_fresh(at)
            && self.files.is_unchanged_since(&NameKey::of_vault(name), at);
        is_current.then_some(problem)
    }

    /// Caches a problem. Unless it is temporary, also removes the route.
    pub(super) fn cache_problem(&self, name: &str, problem: WalrusSiteProblem, at: Position) {
        let ttl = match problem {
            WalrusSiteProblem::Loading => return,
            WalrusSiteProblem::Unavailable => UNAVAILABLE_TTL,
            _ => {
                self.remove_vault(name, at);
                TTL
            }
        };
        let cached = CachedProblem { problem, at, expires_at: Instant::now() + ttl };
        self.problems.insert_if(name.into(), cached, |_| true);
    }
}
