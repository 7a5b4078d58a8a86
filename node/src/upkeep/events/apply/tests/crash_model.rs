//! A seeded model test of the state directory: no crash undoes a confirmed change, or loses a confirmed route.
//!
//! Events arrive late and out of order, between lookups, snapshots, checkpoints, compactions and restarts, and some syncs
//! fail. `wcdn-disk` has the model of the disk cache, which relies on the purges that are checked here.

use std::collections::BTreeSet;

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
use wcdn_types::{
    ChangedRoute, KeyId, KeyState, Name, NameKey, NameTarget, NamedFile,
    pb::edge::v1::{FindNamesRequest, FindNamesResponse, NamedVault, SiteRoute},
};

use super::*;
use crate::{
    config::Config,
    event_log::disk::History,
    names::{NameCacheView, NameResolution, VaultSettings},
    state_file::crashes::{self, CrashingDir, Image},
};

const STEPS: usize = 120;
const VAULT: &str = "vlt_1";
const SITE: &str = "/blog";

#[derive(Debug, Clone, Copy, PartialEq)]
enum Subject {
    File,
    Vault,
    Site,
    Purge,
    Block,
    Pin,
    Revocation,
}

const SUBJECTS: [Subject; 7] = [
    Subject::File,
    Subject::Vault,
    Subject::Site,
    Subject::Purge,
    Subject::Block,
    Subject::Pin,
    Subject::Revocation,
];

/// A change that sets or removes its subject. A value that it sets contains `seq`.
#[derive(Debug, Clone, Copy)]
struct Event {
    seq: u32,
    subject: Subject,
    is_set: bool,
}

fn position(seq: u32) -> Position {
    at(1, seq.into())
}

fn vault(seq: u32) -> NamedVault {
    NamedVault { id: VAULT.into(), max_age_s: seq, ..Default::default() }
}

impl Event {
    /// Returns the API key that the event revokes. A revocation is final, so each has its own.
    fn key_id(self) -> KeyId {
        format!("{:010}", self.seq).parse().unwrap()
    }

    fn name(self) -> Name {
        let (content, file, media_type) = (ContentId::Blob(id(1)), "fil_1".into(), "".into());
        let file = NameTarget::File(NamedFile { content, file, version: self.seq, media_type });
        let route =
            NamedVault { id: "vlt_2".into(), route: Some(SiteRoute::default()), ..vault(self.seq) };
        match self.subject {
            Subject::File => {
                Name { key: NameKey::of_file(VAULT, "a"), leads_to: self.is_set.then_some(file) }
            }
            Subject::Site => ChangedRoute::new(SITE.into(), self.is_set.then_some(&route)).into(),
            _ => Name { key: NameKey::of_vault(VAULT), leads_to: Some(NameTarget::ChangedVault) },
        }
    }

    fn change(self) -> Change {
        match (self.subject, self.is_set) {
            (Subject::File | Subject::Vault | Subject::Site, _) => Change::Names(vec![self.name()]),
            (Subject::Purge, true) => purge(&[id(1)]),
            (Subject::Purge, false) => Change::Purge(Purge::All),
            (Subject::Block, true) => Change::Block(vec![ContentId::Blob(id(1))]),
            (Subject::Block, false) => Change::Unblock(vec![ContentId::Blob(id(1))]),
            (Subject::Pin, true) => Change::Pin(vec![id(1)]),
            (Subject::Pin, false) => Change::Unpin(vec![id(1)]),
            (Subject::Revocation, _) => Change::Key(KeyState {
                id: self.key_id(),
                secrets: Vec::new(),
                per_minute: 0,
                is_revoked: true,
            }),
        }
    }
}

/// The event log, and what the edge has confirmed of it.
#[derive(Debug, Clone, Default)]
struct World {
    log: Vec<Event>,
    confirmed: BTreeSet<u32>,
    /// The position of the latest snapshot that the edge began to save.
    snapshot: u32,
    /// An injected fault: a restart restores names from their checkpoint alone. Only outdated names then count as errors.
    skips_replay: bool,
}

impl World {
    fn head(&self) -> u32 {
        self.log.last().map_or(0, |event| event.seq)
    }

    fn confirmed_up_to(&self) -> u32 {
        (0..=self.head()).find(|seq| !self.confirmed.contains(&(seq + 1))).unwrap()
    }

    fn newest_first(&self, subject: Subject) -> impl Iterator<Item = Event> {
        self.log.iter().rev().copied().filter(move |event| event.subject == subject)
    }

    /// Offers the edge the response of a peer that has applied the log up to `seq`.
    fn look_up(&self, names: &NameCache, seq: u32) {
        let latest = |subject| self.newest_first(subject).find(|event| event.seq <= seq);
        let response = FindNamesResponse {
            position: Some(position(seq).into()),
            vault: Some(vault(latest(Subject::Vault).map_or(0, |event| event.seq))),
            names: latest(Subject::File).iter().map(|event| event.name().to_wire()).collect(),
            ..Default::default()
        };
        let request = FindNamesRequest { vault: VAULT.into(), ..Default::default() };
        names.accept_from_peer(&request, response).inspect(|it| names.cache_response(it));
    }

    fn snapshot(&self) -> Snapshot {
        let is_set = |subject| self.newest_first(subject).next().is_some_and(|event| event.is_set);
        Snapshot {
            position: Some(position(self.head())),
            removals: None,
            blocked: Vec::from_iter(is_set(Subject::Block).then_some(ContentId::Blob(id(1)))),
            pinned: Vec::from_iter(is_set(Subject::Pin).then_some(id(1))),
            revoked_keys: self.newest_first(Subject::Revocation).map(Event::key_id).collect(),
        }
    }

    /// Restarts an edge from `image` without a control plane, and checks what it would serve.
    fn check(&self, image: &Image) {
        let dir = CrashingDir::new(image, 0);
        let (disk, saved) =
            Disk::open(dir.path(), &"edge-1".parse().unwrap(), Arc::default()).unwrap();
        let log = Arc::new(Log::new(LogFollowMode::Log(LEASE), Some(&saved), Arc::default()));
        let mut history = disk.take_history();
        history.changes.retain(|_, _| !self.skips_replay);
        let names = restore_names(&dir, &history, &log);
        let (view, settings) = (NameCacheView::new(&names), VaultSettings::new(vault(0)).unwrap());
        for subject in SUBJECTS {
            let is_confirmed = |event: &Event| self.confirmed.contains(&event.seq);
            let Some(confirmed) = self.newest_first(subject).find(is_confirmed) else { continue };
            // Later events may be in effect too.
            let allowed =
                Vec::from_iter(self.newest_first(subject).take_while(|it| it.seq >= confirmed.seq));
            let may_be = |is_set| allowed.iter().any(|event| event.is_set == is_set);
            let may_be_missing =
                may_be(false) || confirmed.seq <= self.snapshot || self.skips_replay;
            self.look_up(&names, confirmed.seq - 1);
            let is_correct = match subject {
                Subject::File => match view.find_file(&settings, "a") {
                    NameResolution::Found(file) => file.version >= confirmed.seq,
                    NameResolution::NotFound => may_be(false),
                    NameResolution::Unknown => may_be_missing,
                },
                Subject::Vault | Subject::Site => {
                    match view.find_vault(if subject == Subject::Site { SITE } else { VAULT }) {
                        NameResolution::Found(vault) => vault.max_age_s() >= confirmed.seq.into(),
                        _ => subject == Subject::Vault || may_be_missing,
                    }
                }
                Subject::Purge => log.removed.covers(&id(1), position(confirmed.seq - 1)),
                Subject::Block => may_be(log.is_blocked(&ContentId::Blob(id(1)))),
                Subject::Pin => may_be(log.pins.contains(&id(1))),
                Subject::Revocation => {
                    let mut revocations = self.newest_first(subject).filter(is_confirmed);
                    revocations.all(|event| log.revoked_keys.contains(&event.key_id()))
                }
            };
            assert!(is_correct, "{confirmed:?} is undone at {:?}: {self:?}", saved.position);
        }
        assert!(saved.position.seq >= self.confirmed_up_to().into(), "{saved:?}: {self:?}");
    }
}

fn restore_names(dir: &CrashingDir, history: &History, log: &Arc<Log>) -> Arc<NameCache> {
    let config = Config::default();
    let names = NameCache::new(&config.names, true, Arc::clone(log), Arc::default());
    let names = names.with_site_routes(&config.sites);
    names.restore(dir.path(), history);
    log.keys.begin([7; 32]);
    log.positions.resume();
    Arc::new(names)
}

/// Runs one edge process from `image`, and returns the image of the crash that ends it.
async fn run_process(world: &mut World, image: &Image, rng: &mut StdRng, steps: usize) -> Image {
    let dir = CrashingDir::new(image, rng.random());
    let Scene { log, applier, .. } = Scene::with_disk(dir.path()).await;
    let disk = applier.disk.clone().unwrap();
    let names = restore_names(&dir, &disk.take_history(), &log);
    let applier = applier.with_names(Arc::clone(&names));
    dir.set_sync_failure_rate(0.1);
    // A restarted edge reports its position, and receives the later events again.
    let mut applied = BTreeSet::from_iter(1..=u32::try_from(log.positions.applied().seq).unwrap());
    let mut checked = Image::new();
    for _ in 0..steps {
        let mut before = world.clone();
        let has_position = log.positions.applied() > Position::ORIGIN;
        match if has_position { rng.random_range(0..40) } else { 0 } {
            0 => {
                (before.snapshot, world.snapshot) = (world.head(), world.head());
                assert!(applier.replace(world.snapshot()).await);
                applied.extend(1..=world.head());
                world.confirmed.extend(&applied);
            }
            1..=2 => drop(names.save_and_compact(dir.path(), &disk)),
            3..=5 => drop(names.save_lookups(dir.path())),
            6..=8 => drop(disk.save(&log)),
            9..=13 => world.look_up(&names, world.head().saturating_sub(rng.random_range(0..3))),
            14..=22 => {
                applier.keep().await;
                world.confirmed.extend(&applied);
                let up_to = (0..=world.head()).find(|seq| !applied.contains(&(seq + 1)));
                log.positions.advance(position(up_to.unwrap()));
            }
            _ => {
                let subject = SUBJECTS[rng.random_range(0..SUBJECTS.len())];
                world.log.push(Event {
                    seq: world.head() + 1,
                    subject,
                    is_set: rng.random_bool(0.7),
                });
                for event in world.log.iter().rev() {
                    if rng.random_bool(0.6) && applied.insert(event.seq) {
                        applier.apply(&events(position(event.seq), vec![event.change()]));
                    }
                }
            }
        }
        let (mut during, after) = dir.take_images();
        during.dedup();
        during.iter().filter(|image| **image != checked).for_each(|image| before.check(image));
        if after != checked || world.confirmed != before.confirmed {
            world.check(&after);
        }
        checked = after;
    }
    // This crash interrupts a write.
    applier.keep().await;
    dir.take_images().0.pop().unwrap_or(checked)
}

async fn run_model(skips_replay: bool) {
    for mut rng in crashes::seeds().map(StdRng::seed_from_u64) {
        let (mut world, mut image) = (World { skips_replay, ..World::default() }, Image::new());
        for _ in 0..3 {
            image = run_process(&mut world, &image, &mut rng, STEPS / 3).await;
        }
        assert!(!world.confirmed.is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn no_crash_undoes_a_confirmed_change() {
    run_model(false).await;
}

#[tokio::test(start_paused = true)]
#[should_panic(expected = "is undone")]
async fn the_model_detects_names_that_are_restored_without_the_journal() {
    run_model(true).await;
}
