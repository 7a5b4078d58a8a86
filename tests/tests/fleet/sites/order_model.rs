//! A seeded model test of overlapping deploys, previews, promotions, rollbacks and deletions.
//!
//! After each step, the site serves the deploy that the model predicts, and the hashed files of the deploys that were live
//! before it and are not deleted. No other file is readable there. A failed test prints its seed and its steps.

use std::ops::Range;

use futures_util::future::join_all;
use http::Method;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
use serde_json::{Value, json};
use wcdn_proto::pb::admin::v1::MissingFile;
use wcdn_tests::{
    Fleet,
    client::Reply,
    eventually,
    sites::{self, Deployer},
    uploader::Uploader,
};

use crate::names::changed;

const STEPS_PER_SEED: usize = 36;

/// Fewer than a site retains, and than it serves hashed files from.
const MAX_DEPLOYS: usize = 9;

const HOME_PAGE: &str = "index.html";

#[tokio::test]
async fn the_newest_deploy_is_live_with_only_the_hashed_files_of_its_predecessors() {
    Box::pin(run_seeds(0..2, 1)).await;
}

#[tokio::test]
async fn extended_the_newest_deploy_is_live_with_more_seeds_and_edges() {
    Box::pin(run_seeds(2..14, 3)).await;
}

async fn run_seeds(seeds: Range<u64>, edges: usize) {
    let (fleet, deployer) = sites::fleet(|topology| topology.regions = edges).await;
    let api = Uploader::of(&fleet);
    for seed in seeds {
        println!("seed {seed}");
        let site = deployer.create_site(&format!("order-{seed}")).await;
        let model = Model {
            fleet: &fleet,
            api: &api,
            deployer: &deployer,
            random: StdRng::seed_from_u64(seed),
            name: site.name,
            vault_id: site.vault_id,
            deploys: Vec::new(),
            live: None,
            first_eligible: 0,
        };
        Box::pin(model.run()).await;
    }
}

struct Model<'a> {
    fleet: &'a Fleet,
    api: &'a Uploader,
    deployer: &'a Deployer,
    random: StdRng,
    name: String,
    vault_id: String,
    /// In the order of creation.
    deploys: Vec<Deploy>,
    /// Index of the live deploy.
    live: Option<usize>,
    /// Index of the oldest deploy that may still go live by being published.
    first_eligible: usize,
}

struct Deploy {
    id: String,
    is_preview: bool,
    stage: Stage,
    /// The files that are not uploaded yet.
    missing: Vec<MissingFile>,
    /// Index of the deploy that it replaced when it first went live.
    base: Option<usize>,
}

#[derive(Clone, Copy, PartialEq)]
enum Stage {
    Unpublished,
    Preview,
    /// Live now or earlier.
    Released,
    Deleted,
}

/// Returns the paths that only this deploy has, and whether each has a content hash.
fn own_paths(deploy: usize) -> [(String, bool); 4] {
    [
        (format!("v{deploy}/assets/index-B3xK9aQz.js"), true),
        (format!("v{deploy}/main.3f9a1c7e.js"), true),
        (format!("v{deploy}/config.js"), false),
        (format!("customers-{deploy}.json"), false),
    ]
}

fn assert_error(reply: &Reply, code: &str) {
    assert_eq!(reply.status, 409, "{reply:?}");
    assert_eq!(reply.json()["error"]["code"], code);
}

impl Model<'_> {
    async fn run(mut self) {
        for _ in 0..STEPS_PER_SEED {
            Box::pin(self.step()).await;
            self.check().await;
        }
        let mut unfinished = self.indexes_at(&[Stage::Unpublished]);
        while !unfinished.is_empty() {
            let index = unfinished.swap_remove(self.random.random_range(0..unfinished.len()));
            Box::pin(self.upload(index)).await;
            Box::pin(self.publish(index)).await;
            self.check().await;
        }
    }

    async fn step(&mut self) {
        let unpublished = self.pick(&[Stage::Unpublished]);
        let published = self.pick(&[Stage::Preview, Stage::Released]);
        let existing = self.pick(&[Stage::Unpublished, Stage::Preview, Stage::Released]);
        let mut waiting = self.indexes_at(&[Stage::Unpublished]);
        waiting.retain(|&index| !self.deploys[index].is_preview && !self.is_overtaken(index));
        let action = self.random.random_range(0..16);
        match (action, unpublished, published, existing) {
            (0..3, Some(index), _, _) => Box::pin(self.upload(index)).await,
            (3..6, Some(index), _, _) => {
                if self.random.random_bool(0.7) {
                    Box::pin(self.upload(index)).await;
                }
                Box::pin(self.publish(index)).await;
            }
            (6..8, _, _, _) if waiting.len() >= 2 => {
                Box::pin(self.race(waiting[0], waiting[1])).await
            }
            (8, _, Some(index), _) => Box::pin(self.publish(index)).await,
            (9, _, Some(index), _) => Box::pin(self.roll_back(Some(index))).await,
            (10, _, Some(_), _) => Box::pin(self.roll_back(None)).await,
            (11, _, _, Some(index)) => Box::pin(self.delete(index)).await,
            _ if self.deploys.len() < MAX_DEPLOYS => Box::pin(self.create()).await,
            (_, _, Some(index), _) => Box::pin(self.roll_back(Some(index))).await,
            _ => {}
        }
    }

    async fn create(&mut self) {
        let index = self.deploys.len();
        let is_preview = self.random.random_bool(0.2);
        let files = self.files(index);
        let files: Vec<_> =
            files.iter().map(|(path, text)| (path.as_str(), text.as_str())).collect();
        let mut request = sites::manifest(&self.name, &files);
        request.preview = is_preview;
        let created = self.deployer.create_deploy(request).await;
        let id = created.deploy.unwrap().id;
        println!("create {index} as {id}, preview: {is_preview}");
        let missing = created.missing;
        self.deploys.push(Deploy {
            id,
            is_preview,
            stage: Stage::Unpublished,
            missing,
            base: None,
        });
    }

    /// Uploads the missing files of a deploy, and waits until they are stored.
    async fn upload(&mut self, index: usize) {
        println!("upload {index}");
        let missing = std::mem::take(&mut self.deploys[index].missing);
        let files = self.files(index);
        let files: Vec<_> =
            files.iter().map(|(path, text)| (path.as_str(), text.as_str())).collect();
        join_all(missing.iter().map(|file| self.deployer.upload(&self.vault_id, file, &files)))
            .await;
        let path = self.deploy_path(index);
        let api = self.api;
        eventually("the deploy's files are stored", async || {
            let deploy = api.ask(Method::GET, &path, "text/plain", "").await.json();
            deploy["missingFiles"] == 0 && deploy["storingFiles"] == 0
        })
        .await;
    }

    /// Publishes a deploy, or repeats the request for a published one.
    async fn publish(&mut self, index: usize) {
        println!("publish {index}");
        let path = self.publish_path(index);
        if self.is_overtaken(index) {
            return self.assert_rejected(Method::POST, &path, "DEPLOY_CONFLICT").await;
        }
        if !self.deploys[index].missing.is_empty() {
            return self.assert_rejected(Method::POST, &path, "DEPLOY_NOT_READY").await;
        }
        changed(self.fleet, self.api, (Method::POST, &path), &Value::Null).await;
        match self.deploys[index].stage {
            Stage::Unpublished if self.deploys[index].is_preview => {
                self.deploys[index].stage = Stage::Preview;
            }
            Stage::Unpublished => self.set_live(index, index + 1),
            _ => {}
        }
    }

    /// Publishes two deploys at once. The older one either goes live first, or is overtaken.
    async fn race(&mut self, older: usize, newer: usize) {
        self.upload(older).await;
        self.upload(newer).await;
        let paths = [self.publish_path(older), self.publish_path(newer)];
        let api = self.api;
        let replies =
            join_all(paths.iter().map(|path| api.ask(Method::POST, path, "text/plain", ""))).await;
        println!("publish {older} and {newer} at once; {older} gets {}", replies[0].status);
        if replies[0].status == 200 {
            self.set_live(older, older + 1);
        } else {
            assert_error(&replies[0], "DEPLOY_CONFLICT");
        }
        assert_eq!(replies[1].status, 200, "{:?}", replies[1]);
        self.set_live(newer, newer + 1);
        self.deployer.operator.barrier().await;
    }

    /// Promotes or rolls back to a deploy, or else to the default target.
    async fn roll_back(&mut self, target: Option<usize>) {
        println!("roll back to {target:?}");
        let path = format!("/sites/{}/rollback", self.name);
        let base = self.live.and_then(|live| self.deploys[live].base);
        let base = base.filter(|&base| self.deploys[base].stage != Stage::Deleted);
        let Some(index) = target.or(base) else {
            return self.assert_rejected(Method::POST, &path, "NO_EARLIER_DEPLOY").await;
        };
        let body = json!({"deploy": target.map(|index| &self.deploys[index].id)});
        changed(self.fleet, self.api, (Method::POST, &path), &body).await;
        self.set_live(index, self.deploys.len());
    }

    async fn delete(&mut self, index: usize) {
        println!("delete {index}");
        let path = self.deploy_path(index);
        if self.live == Some(index) {
            return self.assert_rejected(Method::DELETE, &path, "DEPLOY_LIVE").await;
        }
        changed(self.fleet, self.api, (Method::DELETE, &path), &Value::Null).await;
        self.deploys[index].stage = Stage::Deleted;
    }

    /// Compares the list of deploys, and every file of every deploy on every edge, with the model.
    async fn check(&self) {
        let path = format!("/sites/{}/deploys", self.name);
        let page = self.api.ask(Method::GET, &path, "text/plain", "").await.json();
        let items = page["items"].as_array().unwrap();
        for (index, deploy) in self.deploys.iter().enumerate() {
            let item = items.iter().find(|item| item["id"] == deploy.id);
            let state = item.map(|item| item["state"].as_str().unwrap());
            assert_eq!(state, self.state(index), "deploy {index}");
            for (path, is_hashed) in own_paths(index) {
                let is_served =
                    self.live == Some(index) || (is_hashed && deploy.stage == Stage::Released);
                self.assert_serves(&path, is_served.then_some(index)).await;
            }
        }
        self.assert_serves(HOME_PAGE, self.live).await;
    }

    /// Asserts that the site serves a path from this deploy, or else returns 404.
    async fn assert_serves(&self, path: &str, deploy: Option<usize>) {
        let host = format!("{}.localhost", self.name);
        for edge in 0..self.fleet.cluster.edges().len() {
            let reply = sites::get(self.fleet, edge, &host, &format!("/{path}")).await;
            let status = if deploy.is_some() { 200 } else { 404 };
            assert_eq!(reply.status, status, "/{path} on edge {edge}: {reply:?}");
            if let Some(deploy) = deploy {
                assert_eq!(String::from_utf8_lossy(&reply.body), self.content(deploy, path));
            }
        }
    }

    async fn assert_rejected(&self, method: Method, path: &str, code: &str) {
        assert_error(&self.api.ask(method, path, "application/json", "").await, code);
        // If the request changed anything, the next check must see it.
        self.deployer.operator.barrier().await;
    }

    fn set_live(&mut self, index: usize, first_eligible: usize) {
        let deploy = &mut self.deploys[index];
        if deploy.stage != Stage::Released {
            deploy.stage = Stage::Released;
            deploy.base = self.live;
        }
        self.live = Some(index);
        self.first_eligible = first_eligible;
    }

    fn is_overtaken(&self, index: usize) -> bool {
        let deploy = &self.deploys[index];
        deploy.stage == Stage::Unpublished && !deploy.is_preview && index < self.first_eligible
    }

    /// Returns the state with which the API lists a deploy, if it does.
    fn state(&self, index: usize) -> Option<&'static str> {
        let deploy = &self.deploys[index];
        Some(match deploy.stage {
            Stage::Unpublished if self.is_overtaken(index) => "overtaken",
            Stage::Unpublished if deploy.missing.is_empty() => "ready",
            Stage::Unpublished => "uploading",
            Stage::Preview => "preview",
            Stage::Released if self.live == Some(index) => "live",
            Stage::Released => "superseded",
            Stage::Deleted => return None,
        })
    }

    fn indexes_at(&self, stages: &[Stage]) -> Vec<usize> {
        (0..self.deploys.len())
            .filter(|&index| stages.contains(&self.deploys[index].stage))
            .collect()
    }

    /// Chooses a random deploy at one of these stages.
    fn pick(&mut self, stages: &[Stage]) -> Option<usize> {
        let indexes = self.indexes_at(stages);
        (!indexes.is_empty()).then(|| indexes[self.random.random_range(0..indexes.len())])
    }

    /// Returns the paths of a deploy, with their content.
    fn files(&self, index: usize) -> Vec<(String, String)> {
        let paths =
            own_paths(index).into_iter().map(|(path, _)| path).chain([HOME_PAGE.to_owned()]);
        paths.map(|path| (path.clone(), self.content(index, &path))).collect()
    }

    fn content(&self, index: usize, path: &str) -> String {
        format!("deploy {index} of {}: {path}", self.name)
    }

    fn deploy_path(&self, index: usize) -> String {
        format!("/sites/{}/deploys/{}", self.name, self.deploys[index].id)
    }

    fn publish_path(&self, index: usize) -> String {
        format!("{}/publish", self.deploy_path(index))
    }
}
