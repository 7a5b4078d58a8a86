//! The model of one site: protect, unprotect, deploy, promote and roll back.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use http::Method;
use rand::{RngExt as _, rngs::StdRng};
use serde::Serialize;
use serde_json::{Value, json};
use wcdn_tests::sites;

use super::network::{Network, Outcome, outcome};

/// Fewer than a site retains, and than it serves assets from.
const MAX_DEPLOYS: usize = 6;

const PASSWORD: &str = "sesame";
const HOME_PAGE: &str = "index.html";

/// The file that a deploy's `Basic-Auth` rule covers, if it has one.
const STAFF_PAGE: &str = "staff.html";

pub(super) struct SiteModel {
    name: String,
    vault_id: String,
    protection: Protection,
    is_encrypted: bool,
    deploys: Vec<Deploy>,
    /// Index of the live deploy.
    live: Option<usize>,
}

#[derive(Clone, Copy, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Protection {
    None,
    Previews,
    All,
}

#[derive(Clone, Copy, PartialEq)]
enum Stage {
    Unpublished,
    Preview,
    /// Live now or earlier.
    Released,
}

struct Deploy {
    id: String,
    stage: Stage,
    /// Index of the deploy that it replaced when it first went live.
    base: Option<usize>,
    has_rule: bool,
    is_protected: bool,
}

/// Returns the path of the asset that only this deploy has.
fn asset(deploy: usize) -> String {
    format!("app-{deploy}.5f0e3a1b.js")
}

fn paths(deploy: usize) -> [String; 3] {
    [HOME_PAGE.to_owned(), STAFF_PAGE.to_owned(), asset(deploy)]
}

impl SiteModel {
    pub(super) async fn create(network: &Network, seed: u64) -> Self {
        let site = network.deployer.create_site(&format!("model-{seed}")).await;
        Self {
            name: site.name,
            vault_id: site.vault_id,
            protection: Protection::None,
            is_encrypted: false,
            deploys: Vec::new(),
            live: None,
        }
    }

    pub(super) async fn step(&mut self, network: &mut Network, random: &mut StdRng) {
        let targets: Vec<usize> = (0..self.deploys.len())
            .filter(|&it| self.deploys[it].stage != Stage::Unpublished && self.live != Some(it))
            .collect();
        let action = if self.deploys.is_empty() { 0 } else { random.random_range(0..10) };
        match action {
            0..4 if !targets.is_empty() => {
                let target = targets[random.random_range(0..targets.len())];
                self.switch(network, target, random.random_bool(0.6)).await;
            }
            0..7 if self.deploys.len() < MAX_DEPLOYS => {
                Box::pin(self.deploy(network, random)).await
            }
            _ => self.change_protection(network, random).await,
        }
        if self.is_encrypted {
            for deploy in 0..self.deploys.len() {
                for path in paths(deploy) {
                    network.require_encryption(&self.content(deploy, &path));
                }
            }
        }
    }

    /// Requests the live pages, and each deploy's asset on the live site and at the deploy's own host name.
    pub(super) async fn check(&self, network: &Network) {
        let has_password = self.protection != Protection::None;
        let is_closed = self.protection == Protection::All;
        for (index, deploy) in self.deploys.iter().enumerate() {
            let is_live = self.live == Some(index);
            let path = asset(index);
            let content = self.content(index, &path);

            let is_hidden = deploy.is_protected && !has_password && !is_live;
            let has_host = deploy.stage != Stage::Unpublished && !is_hidden;
            let host = format!("{}--{}", deploy.id, self.name);
            let expected = has_host.then(|| content.clone()).ok_or(404);
            assert_response(network, &host, &path, has_host && has_password, expected).await;

            let lends_assets = deploy.stage == Stage::Released
                && !deploy.has_rule
                && (is_closed || !deploy.is_protected);
            let expected = (is_live || lends_assets).then_some(content).ok_or(404);
            let needs_login = is_closed && self.live.is_some();
            assert_response(network, &self.name, &path, needs_login, expected).await;
        }
        let Some(live) = self.live else { return };
        for (path, has_rule) in [(HOME_PAGE, false), (STAFF_PAGE, self.deploys[live].has_rule)] {
            let expected = Ok(self.content(live, path));
            assert_response(network, &self.name, path, is_closed || has_rule, expected).await;
        }
    }

    fn content(&self, deploy: usize, path: &str) -> String {
        format!("deploy {deploy} of {}: {path}", self.name)
    }

    fn password_covers(&self, is_preview: bool) -> bool {
        self.protection == Protection::All
            || (is_preview && self.protection == Protection::Previews)
    }

    async fn change_protection(&mut self, network: &Network, random: &mut StdRng) {
        let had_password = self.protection != Protection::None;
        let mut choices = vec![Protection::None, Protection::Previews, Protection::All];
        choices.retain(|it| *it != self.protection);
        self.protection = choices[random.random_range(0..choices.len())];
        let mut body = json!({"protection": self.protection});
        if !had_password {
            body["password"] = json!(PASSWORD);
            self.is_encrypted = true;
        }
        network.change(Method::PATCH, &format!("/sites/{}", self.name), &body).await;
        for index in 0..self.deploys.len() {
            let is_preview = self.deploys[index].stage == Stage::Preview;
            if (is_preview || self.live == Some(index)) && self.password_covers(is_preview) {
                self.deploys[index].is_protected = true;
            }
        }
    }

    /// Makes an instant deploy or preview. The site's protection may change between its upload and its publication.
    async fn deploy(&mut self, network: &Network, random: &mut StdRng) {
        let index = self.deploys.len();
        let is_preview = random.random_bool(0.4);
        let has_rule = random.random_bool(0.2);
        let id = self.upload(network, is_preview, has_rule).await;
        println!("upload deploy {index} as {id}, preview: {is_preview}, rule: {has_rule}");
        let path = format!("/sites/{}/deploys/{id}/publish?instant=true", self.name);
        let is_protected = self.password_covers(is_preview);
        self.deploys.push(Deploy {
            id,
            stage: Stage::Unpublished,
            base: None,
            has_rule,
            is_protected,
        });
        self.is_encrypted |= has_rule;
        if random.random_bool(0.3) {
            self.change_protection(network, random).await;
        }
        if !is_preview && is_protected && self.protection != Protection::All {
            network.assert_rejected(&path, &Value::Null).await;
            return;
        }
        network.change(Method::POST, &path, &Value::Null).await;
        if is_preview {
            self.deploys[index].stage = Stage::Preview;
            self.deploys[index].is_protected = is_protected || self.password_covers(is_preview);
        } else {
            self.set_live(index);
        }
    }

    /// Creates the next deploy and uploads its files. Returns its ID.
    async fn upload(&self, network: &Network, is_preview: bool, has_rule: bool) -> String {
        let index = self.deploys.len();
        let contents = paths(index).map(|path| (self.content(index, &path), path));
        let files: Vec<_> =
            contents.iter().map(|(content, path)| (path.as_str(), content.as_str())).collect();
        let mut request = sites::manifest(&self.name, &files);
        request.preview = is_preview;
        if has_rule {
            request.headers = format!("/{STAFF_PAGE}\n  Basic-Auth: ann:{PASSWORD}").into();
        }
        let created = network.deployer.create_deploy(request).await;
        for missing in &created.missing {
            network.deployer.upload(&self.vault_id, missing, &files).await;
        }
        created.deploy.unwrap().id
    }

    /// Promotes or rolls back to `target`. If that ends a protection, the user first gets an error, and may then insist.
    async fn switch(&mut self, network: &Network, target: usize, insists: bool) {
        let live = self.live.map(|index| &self.deploys[index]);
        let deploy = &self.deploys[target];
        let path = format!("/sites/{}/rollback", self.name);
        let is_default = live.is_some_and(|live| live.base == Some(target));
        let mut body = if is_default { json!({}) } else { json!({"deploy": deploy.id}) };
        let drops_rule = live.is_some_and(|live| live.has_rule) && !deploy.has_rule;
        let is_release = self.protection == Protection::Previews && deploy.stage != Stage::Released;
        let drops_password = deploy.is_protected && !is_release;
        if self.protection != Protection::All && (drops_password || drops_rule) {
            network.assert_rejected(&path, &body).await;
            if !insists {
                return;
            }
            body["makePublic"] = json!(true);
        }
        network.change(Method::POST, &path, &body).await;
        self.set_live(target);
    }

    fn set_live(&mut self, index: usize) {
        let deploy = &mut self.deploys[index];
        if deploy.stage != Stage::Released {
            deploy.stage = Stage::Released;
            deploy.base = self.live;
            deploy.is_protected = false;
        }
        deploy.is_protected |= self.protection == Protection::All;
        self.live = Some(index);
    }
}

/// Asserts that every edge returns `expected`. If it `needs_login`, an anonymous request must get 401 instead.
async fn assert_response(
    network: &Network,
    label: &str,
    path: &str,
    needs_login: bool,
    expected: Outcome,
) {
    let host = format!("{label}.localhost");
    let path = format!("/{path}");
    let login = format!("Basic {}", STANDARD.encode(format!("ann:{PASSWORD}")));
    for edge in 0..network.fleet.cluster.edges().len() {
        let mut reply = sites::get(&network.fleet, edge, &host, &path).await;
        if needs_login {
            assert_eq!(outcome(&reply), Err(401), "{host}{path} on edge {edge}");
            let request = sites::request(&network.fleet, edge, &host, &path);
            reply = request.header("authorization", &login).send().await;
        }
        assert_eq!(outcome(&reply), expected, "{host}{path} on edge {edge}: {reply:?}");
    }
}
