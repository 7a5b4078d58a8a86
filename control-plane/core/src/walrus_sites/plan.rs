//! Decisions after a poll: which sites and names to read, and when. This module does no I/O.

use std::{
    collections::{BTreeSet, HashMap, HashSet},
    time::Duration,
};

use tokio::time::Instant;
use wcdn_proto::{
    ObjectId, pb::edge::v1::WalrusSiteFreshness as Freshness, walrus_site::WalrusSiteName,
};
use wcdn_store::walrus_sites::model::{Dependency, NameMapping, WatchedSite, is_behind};
use wcdn_walrus::sites::Observed;

use super::{
    full_nodes::Priority,
    load::Load,
    policy::{AllowList, Policy},
};

/// The longest wait for a site that keeps changing, unless `settle_time` is longer.
const MAX_SETTLE_WAIT: Duration = Duration::from_secs(20);

/// How long a full node's field index may trail its objects.
const INDEX_LAG: Duration = Duration::from_secs(2);

/// Interval between lookups of an unchanged name. A subname can become invalid while its own record stays the same.
const NAME_INTERVAL_MS: u64 = 60 * 60 * 1_000;

/// The same interval for a SuiNS name whose record ID the full node did not return.
const UNWATCHED_NAME_INTERVAL_MS: u64 = 20_000;

/// The stored state, and the versions that a full node reported for it.
#[derive(Debug, Default)]
pub(super) struct Snapshot {
    pub(super) sites: Vec<WatchedSite>,
    pub(super) names: Vec<NameMapping>,
    /// The targets of custom domains.
    pub(super) domains: BTreeSet<ObjectId>,
    /// The names that the operator chose, and their sites.
    pub(super) pinned: HashSet<WalrusSiteName>,
    /// `None` for an object that was not found.
    pub(super) versions: HashMap<ObjectId, Observed<Option<u64>>>,
}

/// The reason for a load. Each has its own limit on concurrent loads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Reason {
    /// An update or a recheck of a pinned site or name.
    Pinned,
    /// A site or a name has changed.
    Update,
    /// A site was read without waiting for its version to settle.
    Recheck,
    /// A name appears unchanged, but is due to be resolved again.
    Revalidate,
    /// A pinned name is not stored.
    Preload,
}

/// Delays the update of a site until its version stops changing, because an update can take several transactions.
#[derive(Debug)]
pub(super) struct Planner {
    settle_time: Duration,
    pending: HashMap<ObjectId, PendingUpdate>,
}

#[derive(Debug, Clone, Copy)]
struct PendingUpdate {
    /// The version that this update replaces.
    base: u64,
    /// The highest version seen.
    version: u64,
    /// When `version` has rested long enough.
    settles_at: Instant,
    /// When the site is read even if it keeps changing.
    deadline: Instant,
}

/// How an object on the chain compares with its stored state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Comparison {
    Same,
    Newer(u64),
    Deleted,
    /// The full node is behind, or the object was not polled.
    Unknown,
}

impl Snapshot {
    /// Marks the entries of the allow list, the targets of custom domains, and the sites that they resolve to.
    pub(super) fn pin(&mut self, allow: &[WalrusSiteName]) {
        let domains = self.domains.iter().copied().map(WalrusSiteName::Object);
        self.pinned = allow.iter().cloned().chain(domains).collect();
        let names = self.names.iter().filter(|mapping| self.pinned.contains(&mapping.name));
        let sites: Vec<_> = names.map(|mapping| WalrusSiteName::Object(mapping.site)).collect();
        self.pinned.extend(sites);
    }

    /// Returns the IDs to poll.
    pub(super) fn watched_objects(&self) -> Vec<ObjectId> {
        let dependencies = self.names.iter().flat_map(|name| name.dependencies.iter());
        let ids = self.sites.iter().map(|site| site.id).chain(dependencies.map(|it| it.id));
        Vec::from_iter(ids.collect::<BTreeSet<_>>())
    }

    /// Returns the sites that were updated or deleted on the chain.
    pub(super) fn changed_sites(&self) -> impl Iterator<Item = &WatchedSite> {
        self.sites.iter().filter(|site| {
            matches!(self.compare_site(site), Comparison::Newer(_) | Comparison::Deleted)
        })
    }

    /// Returns whether `version` is the latest version of a site that can be served.
    pub(super) fn freshness(&self, id: &ObjectId, version: u64) -> Freshness {
        let stored = self.sites.iter().find(|site| site.id == *id && site.version <= version);
        match stored.map(|site| self.compare_site(site)) {
            Some(Comparison::Same) => Freshness::Current,
            Some(Comparison::Unknown) => Freshness::Unspecified,
            Some(Comparison::Newer(_) | Comparison::Deleted) | None => Freshness::Outdated,
        }
    }

    /// Returns the loads for everything that has changed, without waiting for sites to settle.
    pub(super) fn changed(&self, now_ms: u64) -> Vec<Load> {
        let names = self.due_names(now_ms).filter(|(reason, _)| *reason == Reason::Update);
        let sites = self.changed_sites().map(|site| site_load(site, Reason::Update, None));
        let loads = sites.chain(names.map(|(_, load)| load));
        let mut loads: Vec<_> =
            loads.map(|load| Load { priority: Priority::Sync, ..load }).collect();
        loads.sort_by_key(|load| !self.pinned.contains(&load.name));
        loads
    }

    /// Returns the loads for the pinned names that are not stored.
    pub(super) fn preloads(
        &self,
        allow: &[WalrusSiteName],
        policy: &Policy,
    ) -> Vec<(Reason, Load)> {
        let sites = self.sites.iter().map(|site| WalrusSiteName::Object(site.id));
        let stored: HashSet<_> = sites.chain(self.names.iter().map(|it| it.name.clone())).collect();
        let domains = self.domains.iter().copied().map(WalrusSiteName::Object);
        let pinned = allow.iter().cloned().chain(domains);
        let missing = pinned.filter(|name| !stored.contains(name) && !policy.blocks(name));
        missing.map(|name| (Reason::Preload, self.name_load(name, Reason::Preload))).collect()
    }

    /// Returns the stored sites and names that the policy excludes.
    pub(super) fn excluded(&self, policy: &Policy) -> (Vec<ObjectId>, Vec<WalrusSiteName>) {
        let (permitted, excluded): (Vec<_>, Vec<_>) = self.names.iter().partition(|mapping| {
            let objects = [mapping.dependencies.pointer_ids(), vec![mapping.site]].concat();
            policy.permits(&mapping.name, &objects, self.allow_list(&mapping.name))
        });
        let reachable: HashSet<_> = permitted.iter().map(|mapping| mapping.site).collect();
        let is_excluded = |id: &ObjectId| {
            let name = WalrusSiteName::Object(*id);
            !reachable.contains(id) && !policy.permits(&name, &[], self.allow_list(&name))
        };
        let sites = self.sites.iter().map(|site| site.id).filter(is_excluded);
        (sites.collect(), excluded.into_iter().map(|mapping| mapping.name.clone()).collect())
    }

    fn due_names(&self, now_ms: u64) -> impl Iterator<Item = (Reason, Load)> {
        self.names.iter().filter_map(move |mapping| {
            let reason = self.name_reason(mapping, now_ms)?;
            let polled_record =
                mapping.dependencies.record.and_then(|Dependency { id, .. }| {
                    let Observed { value, checkpoint } = *self.versions.get(&id)?;
                    Some(Observed {
                        value: Dependency { id, version: value.or(Some(0)) },
                        checkpoint,
                    })
                });
            Some((reason, Load { polled_record, ..self.name_load(mapping.name.clone(), reason) }))
        })
    }

    fn name_reason(&self, mapping: &NameMapping, now_ms: u64) -> Option<Reason> {
        let has_changed = |dependency: &Dependency| {
            let version = dependency.version;
            match self.compare(&dependency.id, version.unwrap_or(0), mapping.checkpoint) {
                Comparison::Newer(_) => true,
                Comparison::Deleted => version != Some(0),
                Comparison::Same | Comparison::Unknown => false,
            }
        };
        // The chain's clock may be behind. While it reports an expired name as valid, the interval doubles.
        let checked_at_ms = mapping.checked_at_ms;
        let has_expired = mapping.expires_at_ms.is_some_and(|expiry| {
            now_ms >= expiry.saturating_add(checked_at_ms.saturating_sub(expiry).saturating_mul(2))
        });
        if has_expired || mapping.dependencies.iter().any(has_changed) {
            return Some(Reason::Update);
        }
        let interval_ms = match (&mapping.name, mapping.dependencies.record) {
            (WalrusSiteName::SuiNs(_), None) => UNWATCHED_NAME_INTERVAL_MS,
            _ => NAME_INTERVAL_MS,
        };
        (now_ms.saturating_sub(checked_at_ms) >= interval_ms).then_some(Reason::Revalidate)
    }

    fn compare_site(&self, site: &WatchedSite) -> Comparison {
        self.compare(&site.id, last_read_version(site), site.checkpoint)
    }

    fn compare(&self, id: &ObjectId, version: u64, checkpoint: Option<u64>) -> Comparison {
        let Some(polled) = self.versions.get(id) else { return Comparison::Unknown };
        match polled.value {
            Some(polled) if polled > version => Comparison::Newer(polled),
            _ if is_behind(polled.checkpoint, checkpoint) => Comparison::Unknown,
            Some(polled) if polled == version => Comparison::Same,
            Some(_) => Comparison::Unknown,
            None => Comparison::Deleted,
        }
    }

    fn name_load(&self, name: WalrusSiteName, reason: Reason) -> Load {
        let allow_list = self.allow_list(&name);
        Load::new(name, allow_list, reason.priority())
    }

    fn allow_list(&self, name: &WalrusSiteName) -> AllowList {
        match name {
            WalrusSiteName::Object(id) if self.domains.contains(id) => AllowList::Ignore,
            _ => AllowList::Apply,
        }
    }
}

impl Reason {
    /// Anyone can cause updates and rechecks, so only pinned sites share the budget of the poll.
    fn priority(self) -> Priority {
        match self {
            Self::Pinned => Priority::Sync,
            Self::Update => Priority::Update,
            Self::Recheck => Priority::Discovery,
            Self::Revalidate | Self::Preload => Priority::Background,
        }
    }
}

impl Planner {
    pub(super) fn new(settle_time: Duration) -> Self {
        Self { settle_time, pending: HashMap::new() }
    }

    /// Returns the loads that are due for the stored sites and names. A load is due until its result is stored.
    ///
    /// Pinned sites and names come first, and then the least recently updated sites.
    pub(super) fn plan(
        &mut self,
        snapshot: &Snapshot,
        now: Instant,
        now_ms: u64,
    ) -> Vec<(Reason, Load)> {
        let mut previous = std::mem::take(&mut self.pending);
        let mut loads = Vec::new();
        let mut sites = Vec::from_iter(&snapshot.sites);
        sites.sort_by_key(|site| site.updated_at_ms);
        let index_wait = self.settle_time.max(INDEX_LAG);
        for site in sites {
            let base = last_read_version(site);
            let mut pending = previous.remove(&site.id).filter(|pending| pending.base == base);
            let age = Duration::from_millis(now_ms.saturating_sub(site.updated_at_ms));
            let due = match snapshot.compare_site(site) {
                Comparison::Newer(version) => {
                    let settles_at = now + self.settle_time;
                    let deadline = now + MAX_SETTLE_WAIT.max(self.settle_time);
                    let update = pending.get_or_insert(PendingUpdate {
                        base,
                        version,
                        settles_at,
                        deadline,
                    });
                    if version > update.version {
                        (update.version, update.settles_at) = (version, settles_at);
                    }
                    if version == update.version && now >= update.settles_at {
                        Some((Reason::Update, Some(version)))
                    } else {
                        (now >= update.deadline).then_some((Reason::Update, None))
                    }
                }
                // The load asks the chain again before it removes the site.
                Comparison::Deleted => Some((Reason::Update, None)),
                // A full node's field index trails its objects, so the first read may have been incomplete.
                Comparison::Same
                    if !site.is_settled && base == site.version && age >= index_wait =>
                {
                    Some((Reason::Recheck, Some(site.version)))
                }
                Comparison::Same | Comparison::Unknown => None,
            };
            if let Some((reason, version)) = due {
                let is_indexed = reason == Reason::Recheck || self.settle_time >= INDEX_LAG;
                loads.push((reason, Load { is_indexed, ..site_load(site, reason, version) }));
            }
            self.pending.extend(pending.map(|pending| (site.id, pending)));
        }
        loads.extend(snapshot.due_names(now_ms));
        for (reason, load) in &mut loads {
            if *reason != Reason::Revalidate && snapshot.pinned.contains(&load.name) {
                (*reason, load.priority) = (Reason::Pinned, Reason::Pinned.priority());
            }
        }
        loads.sort_by_key(|(reason, _)| *reason != Reason::Pinned);
        loads
    }

    /// Returns the sites that have a newer version.
    pub(super) fn pending_sites(&self) -> Vec<ObjectId> {
        self.pending.keys().copied().collect()
    }

    /// Returns the first time after `now` at which a pending update becomes due.
    pub(super) fn next_due(&self, now: Instant) -> Option<Instant> {
        let times = self.pending.values().map(|update| update.settles_at.min(update.deadline));
        times.filter(|time| *time > now).min()
    }
}

fn last_read_version(site: &WatchedSite) -> u64 {
    site.version.max(site.rejected_version)
}

fn site_load(site: &WatchedSite, reason: Reason, settled_version: Option<u64>) -> Load {
    // A stored site may be allowed through one of its names.
    let load = Load::new(WalrusSiteName::Object(site.id), AllowList::Ignore, reason.priority());
    Load { rereads_site: true, settled_version, ..load }
}

#[cfg(test)]
mod tests;
