//! The changes that users make. Each is sent to the control plane, and applied to a copy of the state.

use std::collections::BTreeMap;

use futures_util::future::{join, join_all};
use http::Method;
use rand::{
    RngExt as _,
    seq::{IndexedRandom as _, IteratorRandom as _, SliceRandom as _},
};
use serde_json::{Value, json};

use super::{
    model::{Model, Probe, SPLIT_BYTES},
    state::{Access, Credential, File, Place, State, Target, VAULTS},
};
use crate::{names::signed_urls::link, support::account::text};

const SIZES: [usize; 5] = [600, 600, 9_000, 70_000, SPLIT_BYTES];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Action {
    Upload,
    Rename,
    Delete,
    Trash,
    Restore,
    RollBack,
    SetAccess(Access),
    ToggleSuspension,
    Block,
    Unblock,
    Purge,
    ToggleKeepWarm,
    RevokeSignedUrls,
}

/// The actions of one round. Rounds are shuffled instead of drawn at random, so that a short run has every action.
const ACTIONS: [Action; 19] = [
    Action::Upload,
    Action::Upload,
    Action::Upload,
    Action::Upload,
    Action::Rename,
    Action::Delete,
    Action::Trash,
    Action::Restore,
    Action::RollBack,
    Action::SetAccess(Access::Public),
    Action::SetAccess(Access::Public),
    Action::SetAccess(Access::Key),
    Action::SetAccess(Access::Private),
    Action::ToggleSuspension,
    Action::Block,
    Action::Unblock,
    Action::Purge,
    Action::ToggleKeepWarm,
    Action::RevokeSignedUrls,
];

/// A request to the REST API.
type Request = (Method, String, Value);

impl Model {
    /// Creates the vaults, keeps one warm, and uploads files for the first changes to act on.
    pub(super) async fn seed_vaults(&mut self) {
        for (name, batch) in VAULTS.into_iter().zip([false, true]) {
            self.network.api.has_vault(json!({"name": name, "batch": batch})).await;
        }
        let mut next = self.state().clone();
        let request = toggle_keep_warm(&mut next, 0);
        self.commit(next, request).await;
        for place in Place::all().step_by(2) {
            self.upload(place).await;
        }
        // A short run might otherwise have no encrypted file.
        let place = Place::all().last().unwrap();
        let mut next = self.state().clone();
        let request = set_access(&mut next, place.vault, Access::Key).unwrap();
        self.commit(next, request).await;
        self.upload(place).await;
    }

    /// Makes a few random changes, and checks some reads after each.
    pub(super) async fn make_changes(&mut self) {
        for _ in 0..self.random.random_range(3..=5) {
            Box::pin(self.make_change()).await;
            let reads = self.sample_reads(0.4);
            self.check(&reads).await;
        }
    }

    /// Performs the first planned action that has something to act on.
    async fn make_change(&mut self) {
        let mut next = self.state().clone();
        // A suspension hides the effect of other changes, so it is kept short.
        if let Some(vault) = next.vaults.iter().position(|vault| vault.is_suspended)
            && self.random.random_bool(0.5)
        {
            let request = toggle_suspension(&mut next, vault);
            return self.commit(next, request).await;
        }
        if !self.plan.contains(&Action::Upload) {
            let mut actions = ACTIONS;
            actions.shuffle(&mut self.random);
            self.plan.extend(actions);
        }
        let mut places = Vec::from_iter(Place::all());
        places.shuffle(&mut self.random);
        for (index, action) in self.plan.clone().into_iter().enumerate() {
            if action == Action::Upload {
                self.plan.remove(index);
                return self.upload(places[0]).await;
            }
            if let Some(request) = places.iter().find_map(|it| self.apply(action, &mut next, *it)) {
                self.plan.remove(index);
                return self.commit(next, request).await;
            }
        }
    }

    /// Applies an action to `next`, and returns its request. If it has nothing to act on, `next` is unchanged.
    fn apply(&mut self, action: Action, next: &mut State, place: Place) -> Option<Request> {
        match action {
            Action::Upload => None,
            Action::Rename => rename(next, place, Place::all().choose(&mut self.random)?),
            Action::Delete => delete(next, place),
            Action::Trash => trash(next, place),
            Action::Restore => restore(next, place),
            Action::RollBack => roll_back(next, place),
            Action::SetAccess(access) => set_access(next, place.vault, access),
            Action::ToggleSuspension => Some(toggle_suspension(next, place.vault)),
            Action::Block => self.block(next, place),
            Action::Unblock => self.unblock(next, place),
            Action::Purge => purge(next, place),
            Action::ToggleKeepWarm => Some(toggle_keep_warm(next, place.vault)),
            Action::RevokeSignedUrls => revoke_signed_urls(next, place.vault),
        }
    }

    /// Sends a change while viewers read, so that lookups and cache fills overlap with it.
    pub(super) async fn commit(&mut self, next: State, (method, path, body): Request) {
        println!("step {}: {method} {path} {body}", self.history.len());
        self.history.push(next);
        let reads = self.sample_reads(0.2);
        let changing = async {
            let change = self.send(method, &path, &body).await;
            self.network.wait_for_receipt(&change).await
        };
        let (edges, outcomes) =
            join(changing, join_all(reads.iter().map(|it| self.read(it)))).await;
        for (read, outcome) in reads.iter().zip(outcomes) {
            if let Ok(outcome) = outcome {
                self.assert_allowed(read, outcome);
            }
        }
        self.record_confirmations(&edges);
    }

    /// Uploads a new version, waits until Walrus has it, and signs a URL for its name.
    async fn upload(&mut self, place: Place) {
        let content = self.contents.len();
        let size = *SIZES.choose(&mut self.random).unwrap();
        println!(
            "step {}: upload content {content} to {}, {size} bytes",
            self.history.len(),
            place.path()
        );
        let body = self.new_content(size);
        let api = &self.network.api;
        let id = api.upload_to(VAULTS[place.vault], place.name, &body).await;
        let stored = api.sees(&id, "certified", 0).await;
        self.contents[content].id = (size != SPLIT_BYTES).then(|| text(&stored["blobId"]));
        if self.state().vaults[place.vault].access != Access::Public {
            self.contents[content].is_secret = true;
            if let Some(id) = &self.contents[content].id {
                self.contents[content].ciphertext = Some(self.network.read_from_walrus(id).await);
            }
        }

        let mut next = self.state().clone();
        let file = File { id, versions: BTreeMap::new(), current: content };
        let file = next.files.entry(place).or_insert(file);
        file.versions.insert(stored["version"].as_u64().unwrap(), content);
        file.current = content;
        let credential = Credential::SignedUrl(next.vaults[place.vault].revocations);
        if !next.vaults[place.vault].is_suspended {
            let path = link(api, json!({"vault": VAULTS[place.vault], "path": place.name})).await;
            let target = Target::Name(place, credential);
            self.signed_urls.push(Probe { target, path, is_range: false });
        }
        self.history.push(next);
        // An upload has no receipt.
        let edges = self.network.wait_for_receipt(&self.barrier().await).await;
        self.record_confirmations(&edges);
    }

    fn block(&self, next: &mut State, place: Place) -> Option<Request> {
        let content = next.files.get(&place)?.current;
        let path = format!("/blocks/{}", self.contents[content].id.as_ref()?);
        next.blocked.insert(content).then(|| (Method::PUT, path, json!({"reason": "a test"})))
    }

    fn unblock(&self, next: &mut State, place: Place) -> Option<Request> {
        let content = next.files.get(&place)?.current;
        let path = format!("/blocks/{}", self.contents[content].id.as_ref()?);
        next.blocked.remove(&content).then_some((Method::DELETE, path, Value::Null))
    }
}

pub(super) fn purge(state: &State, place: Place) -> Option<Request> {
    let selector = json!({"vault": VAULTS[place.vault], "prefix": place.name});
    state.files.contains_key(&place).then(|| (Method::POST, "/invalidate".to_owned(), selector))
}

fn rename(next: &mut State, from: Place, to: Place) -> Option<Request> {
    if next.files.contains_key(&to) || next.vaults[from.vault].is_suspended {
        return None;
    }
    let file = next.files.remove(&from)?;
    let path = format!("/files/{}", file.id);
    next.files.insert(to, file);
    Some((Method::PATCH, path, json!({"vault": VAULTS[to.vault], "name": to.name})))
}

fn delete(next: &mut State, place: Place) -> Option<Request> {
    let file = next.files.remove(&place)?;
    Some((Method::DELETE, format!("/files/{}", file.id), Value::Null))
}

fn trash(next: &mut State, place: Place) -> Option<Request> {
    let file = next.files.remove(&place)?;
    let path = format!("/files/{}/trash", file.id);
    next.trash.push((place, file));
    Some((Method::POST, path, Value::Null))
}

fn restore(next: &mut State, place: Place) -> Option<Request> {
    if next.files.contains_key(&place) {
        return None;
    }
    let (_, file) = next.trash.remove(next.trash.iter().position(|it| it.0 == place)?);
    let path = format!("/files/{}/restore", file.id);
    next.files.insert(place, file);
    Some((Method::POST, path, Value::Null))
}

fn roll_back(next: &mut State, place: Place) -> Option<Request> {
    let file = next.files.get_mut(&place)?;
    let (&version, &content) = file.versions.iter().rfind(|(_, it)| **it != file.current)?;
    file.current = content;
    Some((Method::PUT, format!("/files/{}/current", file.id), json!({"version": version})))
}

fn set_access(next: &mut State, vault: usize, access: Access) -> Option<Request> {
    let previous = std::mem::replace(&mut next.vaults[vault].access, access);
    let body = json!({"access": format!("{access:?}").to_lowercase()});
    (previous != access).then(|| (Method::PATCH, format!("/vaults/{}", VAULTS[vault]), body))
}

fn toggle_suspension(next: &mut State, vault: usize) -> Request {
    next.vaults[vault].is_suspended ^= true;
    let action = if next.vaults[vault].is_suspended { "suspend" } else { "resume" };
    (Method::POST, format!("/limits/{action}"), json!({"vault": VAULTS[vault]}))
}

fn toggle_keep_warm(next: &mut State, vault: usize) -> Request {
    next.vaults[vault].is_warm ^= true;
    let body = json!({"enabled": next.vaults[vault].is_warm});
    (Method::PUT, format!("/vaults/{}/keep-warm", VAULTS[vault]), body)
}

fn revoke_signed_urls(next: &mut State, vault: usize) -> Option<Request> {
    // A public vault ignores revocations.
    if next.vaults[vault].access == Access::Public {
        return None;
    }
    next.vaults[vault].revocations += 1;
    Some((Method::POST, format!("/vaults/{}/link-key/rotate", VAULTS[vault]), json!({})))
}
