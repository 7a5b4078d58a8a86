//! The history of states, and its comparison with the responses of the edges.

use bytes::Bytes;
use futures_util::future::join_all;
use http::Method;
use http_body_util::BodyExt as _;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
use serde_json::{Value, json};
use wcdn_proto::pb::admin::v1::Change;
use wcdn_tests::{bytes, eventually};

use super::{
    changes::Action,
    network::{Condition, HOME, HOME_EDGES, Network, PART_BYTES},
    state::{ContentNumber, Credential, Outcome, Place, State, Target, VAULTS, allowed_outcomes},
};
use crate::{
    keep_warm::support::{keep_warm_in, wait_until_warm},
    support::{account::success, walrus_contents::WalrusContents},
};

/// A vault that is warm in the home region, and never changes.
const LIBRARY: &str = "library";

/// The length of the suffix that range requests read.
const SUFFIX_BYTES: usize = 500;

/// The size of a file with two parts. Its suffix spans both.
pub(super) const SPLIT_BYTES: usize = PART_BYTES + SUFFIX_BYTES / 2;

/// With several files, each edge is likely to own one.
const LIBRARY_SIZES: [usize; 6] = [600, 600, 9_000, 9_000, 70_000, SPLIT_BYTES];

pub(super) struct Model {
    pub(super) network: Network,
    pub(super) random: StdRng,
    /// The next actions. One that has nothing to act on stays until it does.
    pub(super) plan: Vec<Action>,
    pub(super) contents: Vec<Content>,
    pub(super) signed_urls: Vec<Probe>,
    /// The state after each change, oldest first.
    pub(super) history: Vec<State>,
    /// For each edge, the index of the latest state that it has confirmed.
    pub(super) confirmed: Vec<usize>,
}

pub(super) struct Content {
    pub(super) body: Bytes,
    /// Its blob or patch ID. A split file has none.
    pub(super) id: Option<String>,
    /// Whether it was uploaded to a vault that was not public.
    pub(super) is_secret: bool,
    /// The encrypted bytes that a request by ID returns instead of `body`.
    pub(super) ciphertext: Option<Bytes>,
}

/// A viewer's request.
#[derive(Debug, Clone)]
pub(super) struct Probe {
    pub(super) target: Target,
    pub(super) path: String,
    pub(super) is_range: bool,
}

/// A request to one edge.
pub(super) type Read = (usize, Probe);

impl Model {
    pub(super) async fn start(seed: u64) -> Self {
        let network = Box::pin(Network::start()).await;
        let confirmed = vec![0; network.edges.len()];
        let mut model = Self {
            network,
            random: StdRng::seed_from_u64(seed),
            plan: Vec::new(),
            contents: Vec::new(),
            signed_urls: Vec::new(),
            history: vec![State::default()],
            confirmed,
        };
        model.network.api.has_vault(json!({"name": LIBRARY, "batch": false})).await;
        for (number, size) in LIBRARY_SIZES.into_iter().enumerate() {
            let body = model.new_content(size);
            model.network.api.upload_to(LIBRARY, &number.to_string(), &body).await;
        }
        keep_warm_in(&model.network.api, LIBRARY, HOME).await;
        model.seed_vaults().await;
        model
    }

    pub(super) fn state(&self) -> &State {
        self.history.last().unwrap()
    }

    /// Adds content that differs from all earlier content.
    pub(super) fn new_content(&mut self, size: usize) -> Bytes {
        let body = bytes(self.contents.len() as u64 + 1, size);
        self.contents.push(Content {
            body: body.clone(),
            id: None,
            is_secret: false,
            ciphertext: None,
        });
        body
    }

    /// Sends a request to the REST API, and returns the change in its response.
    pub(super) async fn send(&self, method: Method, path: &str, body: &Value) -> Change {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let reply =
            success(self.network.api.ask(method, path, "application/json", body).await).json();
        let id = reply["change"]["id"].as_str().or(reply["purge"]["id"].as_str());
        let id = match id {
            Some(id) => id,
            // This setting changes no response, and has no receipt.
            None if path.ends_with("/keep-warm") => return Box::pin(self.barrier()).await,
            None => panic!("{path} returned no change: {reply}"),
        };
        Change { id: id.to_owned(), ..Change::default() }
    }

    pub(super) async fn barrier(&self) -> Change {
        self.send(Method::POST, "/barrier", &Value::Null).await
    }

    /// Records that these edges have confirmed the current state.
    pub(super) fn record_confirmations(&mut self, edges: &[usize]) {
        if edges.len() < self.confirmed.len() {
            println!("confirmed only by edges {edges:?}");
        }
        for edge in edges {
            self.confirmed[*edge] = self.history.len() - 1;
        }
    }

    /// Waits, after a fault has ended, until every edge has caught up.
    pub(super) async fn recover(&mut self) {
        for edge in &mut self.network.edges {
            edge.condition = Condition::Healthy;
        }
        self.network.fleet.operator().sees(self.network.edges.len()).await;
        let edges = self.network.wait_for_receipt(&self.barrier().await).await;
        self.record_confirmations(&edges);
    }

    /// Waits until the home region can serve the library after a crash, without Walrus and the control plane.
    pub(super) async fn wait_for_library(&self) {
        wait_until_warm(&self.network.api, LIBRARY, &[HOME]).await;
        // An edge loads this vault no earlier than the library, which last changed before it was created.
        self.network.wait_until_saved(VAULTS[1]).await;
    }

    /// Checks every probe at every running edge. Only healthy edges must be available.
    pub(super) async fn check_all(&self) {
        self.check(&self.reads(|condition| condition != Condition::Stopped)).await;
    }

    /// Checks every probe at every running edge. Only the library must be available, and only in its region.
    pub(super) async fn check_during_outage(&self) {
        let reads = self.reads(|condition| condition != Condition::Stopped);
        join_all(reads.iter().map(|read| {
            let is_warm =
                HOME_EDGES.contains(&read.0) && matches!(read.1.target, Target::Library(_));
            self.check_read(read, is_warm)
        }))
        .await;
    }

    pub(super) async fn check(&self, reads: &[Read]) {
        let is_healthy = |edge: usize| self.network.edges[edge].condition == Condition::Healthy;
        join_all(reads.iter().map(|read| self.check_read(read, is_healthy(read.0)))).await;
    }

    /// Waits until the edges that cannot save changes serve the current state.
    pub(super) async fn check_unsaved_changes_are_enforced(&self) {
        for read in self.reads(|condition| condition == Condition::CannotSave) {
            let current = allowed_outcomes(std::slice::from_ref(self.state()), read.1.target);
            let is_current =
                async || self.read_and_compare(&read).await.is_ok_and(|it| current.contains(&it));
            eventually(&format!("{} is one of {current:?}", self.describe(&read)), is_current)
                .await;
        }
    }

    /// Checks that Walrus has the public contents in plain text, and none of the secret ones.
    pub(super) async fn check_walrus(&self) {
        let mut walrus = WalrusContents::default();
        walrus.scan(&self.network.fleet).await;
        for (number, Content { body, is_secret, .. }) in self.contents.iter().enumerate() {
            // No blob has the whole of a split file.
            assert_ne!(walrus.contains(&body[..SUFFIX_BYTES]), *is_secret, "content {number}");
        }
    }

    /// Returns a random share of the reads at healthy edges. The others stay cold for later steps.
    pub(super) fn sample_reads(&mut self, share: f64) -> Vec<Read> {
        let mut reads = self.reads(|condition| condition == Condition::Healthy);
        reads.retain(|_| self.random.random_bool(share));
        reads
    }

    /// Returns every probe, for each edge whose condition is selected.
    pub(super) fn reads(&self, is_selected: impl Fn(Condition) -> bool) -> Vec<Read> {
        let probes = self.probes();
        let edges = self.network.edges.iter().enumerate();
        let selected = edges.filter(|(_, edge)| is_selected(edge.condition));
        selected.flat_map(|(n, _)| probes.iter().map(move |probe| (n, probe.clone()))).collect()
    }

    fn probes(&self) -> Vec<Probe> {
        let mut probes = self.signed_urls.clone();
        let mut add = |target, path, is_range| probes.push(Probe { target, path, is_range });
        for place in Place::all() {
            add(Target::Name(place, Credential::None), place.path(), false);
            add(Target::Name(place, Credential::ApiKey), place.path(), true);
        }
        for file in self.state().files.values() {
            let content = file.current;
            if let Content { id: Some(id), ciphertext, .. } = &self.contents[content] {
                let is_ciphertext = ciphertext.is_some();
                add(Target::Id { content, is_ciphertext }, format!("/cdn/{id}"), false);
            }
        }
        for (number, size) in LIBRARY_SIZES.into_iter().enumerate() {
            add(Target::Library(number), format!("/cdn/n/{LIBRARY}/{number}"), size == SPLIT_BYTES);
        }
        probes
    }

    /// Fails at the first wrong response. An edge may be briefly unavailable, because its backoffs outlast a fault.
    async fn check_read(&self, read: &Read, must_be_available: bool) {
        if let Err(error) = self.read_and_compare(read).await
            && must_be_available
        {
            let is_available = async || self.read_and_compare(read).await.is_ok();
            eventually(&format!("{} recovers from {error}", self.describe(read)), is_available)
                .await;
        }
    }

    async fn read_and_compare(&self, read: &Read) -> Result<Outcome, String> {
        self.read(read).await.inspect(|outcome| self.assert_allowed(read, *outcome))
    }

    pub(super) fn assert_allowed(&self, read: &Read, outcome: Outcome) {
        let (edge, probe) = read;
        let allowed = allowed_outcomes(&self.history[self.confirmed[*edge]..], probe.target);
        assert!(
            allowed.contains(&outcome),
            "{} returned {outcome:?} instead of {allowed:?}; the edge has confirmed step {}",
            self.describe(read),
            self.confirmed[*edge],
        );
    }

    /// Sends a request. The error describes a 5xx or aborted response.
    pub(super) async fn read(&self, (edge, probe): &Read) -> Result<Outcome, String> {
        let url = format!("{}{}", self.network.edges[*edge].process.url, probe.path);
        let mut request = self.network.fleet.client.request(Method::GET, &url);
        if matches!(probe.target, Target::Name(_, Credential::ApiKey)) {
            request = request.header("x-api-key", &self.network.api.key);
        }
        if probe.is_range {
            request = request.header("range", &format!("bytes=-{SUFFIX_BYTES}"));
        }
        // A block resets the connections of responses in progress.
        let (status, _, body) = request.open().await.map_err(|error| error.to_string())?;
        let body = body.collect().await.map_err(|error| error.to_string())?.to_bytes();
        match status.as_u16() {
            200 | 206 => {
                Ok(self.identify(&body, probe).map_or(Outcome::UnknownBytes, Outcome::Content))
            }
            500.. => Err(format!("{status} {}", String::from_utf8_lossy(&body))),
            status => Ok(Outcome::Status(status)),
        }
    }

    fn identify(&self, received: &[u8], probe: &Probe) -> Option<ContentNumber> {
        self.contents.iter().position(|Content { body, ciphertext, .. }| {
            let is_by_id = matches!(probe.target, Target::Id { .. });
            let body = ciphertext.as_ref().filter(|_| is_by_id).unwrap_or(body);
            let start = if probe.is_range { body.len() - SUFFIX_BYTES } else { 0 };
            body[start..] == *received
        })
    }

    fn describe(&self, (edge, probe): &Read) -> String {
        format!("{} at {} ({:?})", probe.path, self.network.edges[*edge].name, probe.target)
    }
}
