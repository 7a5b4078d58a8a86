//! The actions of tenants and of the operator. Each one also updates the [`Expected`] state.

use bytes::Bytes;
use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_tests::bytes;

use super::{
    clients::Bucket,
    deployment::{Deployment, File, SITE},
    expected::{Deploy, Expected, PASSWORD, Site},
    vaults::{BUCKET, FILLERS, Vault},
};
use crate::support::account::success;

/// The size of the spool in a mixed scenario.
pub(super) const SPOOL_BYTES: usize = 128 << 10;

const FILE_BYTES: usize = 200;

pub(super) struct Users {
    pub(super) deployment: Deployment,
    pub(super) expected: Expected,
    /// The number of distinct contents so far.
    contents: u64,
}

impl Users {
    pub(super) fn new(deployment: Deployment) -> Self {
        Self { deployment, expected: Expected::default(), contents: 0 }
    }

    pub(super) async fn create_vault(&mut self, vault: &Vault) {
        let mut settings =
            json!({"name": vault.name, "owner": vault.owner, "epochs": vault.epochs});
        if vault.has_defaults {
            self.expected.private_vaults.insert(vault.name.to_owned());
        } else {
            settings["access"] = "public".into();
            settings["renew"] = vault.renews.into();
            settings["batch"] = vault.batches.into();
            settings["repack"] = vault.repacks.into();
            settings["hideOldVersions"] = false.into();
        }
        self.deployment.api.has_tenant(vault.owner).await;
        self.deployment.post("/vaults", settings).await;
    }

    /// Moves a file into [`BUCKET`].
    pub(super) async fn move_to_bucket(&mut self, file: &mut File) {
        let path = format!("/files/{}", file.id);
        self.deployment.change(Method::PATCH, &path, json!({"vault": BUCKET.name})).await;
        let content = self.expected.files[&file.path()].clone();
        self.expected.delete_file(file.path());
        BUCKET.name.clone_into(&mut file.vault);
        self.expected.write_file(file.path(), content);
    }

    pub(super) async fn make_private(&mut self, vault: &str) {
        let path = format!("/vaults/{vault}");
        self.deployment.change(Method::PATCH, &path, json!({"access": "private"})).await;
        self.expected.private_vaults.insert(vault.to_owned());
    }

    pub(super) async fn set_budget(&mut self, owner: &'static str, frost: u64) {
        self.deployment.api.has_tenant(owner).await;
        self.deployment.post("/limits", json!({"owner": owner, "maxFrostPerDay": frost})).await;
        self.expected.budgets.insert(owner, frost);
    }

    pub(super) async fn upload_new(&mut self, vault: &str) {
        self.upload(vault, &format!("{}.bin", self.contents + 1)).await;
    }

    /// Writes new content to a name.
    pub(super) async fn upload(&mut self, vault: &str, name: &str) {
        let content = self.new_content();
        let path = format!("{vault}/{name}");
        if vault == BUCKET.name {
            let bucket = Bucket::open(&self.deployment).await;
            success(bucket.send(Method::PUT, name, content.clone()).await);
            self.deployment.mark_changed();
        } else {
            self.deployment.upload(vault, name, &content).await;
        }
        if self.expected.private_vaults.contains(vault) {
            self.expected.secrets.push((path.clone(), content.clone()));
        }
        self.expected.write_file(path, content);
    }

    pub(super) async fn delete(&mut self, files: &[File], force: bool) {
        if files.is_empty() {
            return;
        }
        let ids = Vec::from_iter(files.iter().map(|file| &file.id));
        self.deployment.post(&format!("/files/delete?force={force}"), json!({"files": ids})).await;
        for file in files {
            self.expected.delete_file(file.path());
        }
    }

    /// Uploads ever smaller files, until the spool has no space for a file of the model.
    pub(super) async fn fill_spool(&mut self) {
        let mut size = SPOOL_BYTES / 2;
        while size > FILE_BYTES / 2 {
            if !self.upload_filler(size).await {
                size /= 2;
            }
        }
    }

    pub(super) async fn create_site(&mut self, name: &str) {
        self.deployment.create_site(name).await;
        self.expected.sites.insert(name.to_owned(), Site::default());
    }

    pub(super) async fn protect_site(&mut self, name: &str) {
        let change = json!({"protection": "all", "password": PASSWORD});
        self.deployment.change(Method::PATCH, &format!("/sites/{name}"), change).await;
        self.site(name).is_protected = true;
    }

    pub(super) async fn deploy(&mut self, name: &str) {
        // The style sheet never changes, so the live deploy also depends on the oldest quilt.
        let style = Bytes::from(format!("/* {name} */ body {{ margin: 0 }}"));
        let files = [("index.html", self.new_content()), ("style.css", style)];
        let id = self.deployment.deploy(name, &files).await;
        if self.site(name).is_protected {
            // The first site stored its style sheet before it had a password.
            let secrets = if name == SITE { &files[..1] } else { &files[..] };
            for (path, content) in secrets {
                self.expected.secrets.push((format!("{path} of {id}"), content.clone()));
            }
        }
        self.site(name).live = Some(id.clone());
        self.site(name).deploys.push(Deploy { id, files });
    }

    /// Deletes one of the deploys that are not live. Returns false if there is none.
    pub(super) async fn delete_deploy(&mut self, number: usize) -> bool {
        let mut eligible = Vec::new();
        for (name, site) in &self.expected.sites {
            let earlier = site.deploys.iter().filter(|it| site.live.as_ref() != Some(&it.id));
            eligible.extend(earlier.map(|deploy| (name.clone(), deploy.id.clone())));
        }
        let Some(index) = number.checked_rem(eligible.len()) else { return false };
        let (name, id) = &eligible[index];
        let path = format!("/sites/{name}/deploys/{id}");
        self.deployment.change(Method::DELETE, &path, Value::Null).await;
        self.site(name).remove_deploy(id);
        true
    }

    /// Returns whether the spool has accepted the file from one of the owners.
    async fn upload_filler(&mut self, size: usize) -> bool {
        // Fillers are not numbered with the other files, because their count depends on timing.
        let number = self.expected.files.len() + self.expected.deleted_files.len();
        let name = format!("{number}.bin");
        let content = bytes(!(number as u64), size);
        for vault in FILLERS {
            let reply = self.deployment.api.send_file(vault.name, &name, &content).await;
            if reply.status != StatusCode::INSUFFICIENT_STORAGE {
                success(reply);
                self.deployment.mark_changed();
                self.expected.write_file(format!("{}/{name}", vault.name), content);
                return true;
            }
        }
        false
    }

    fn site(&mut self, name: &str) -> &mut Site {
        self.expected.sites.get_mut(name).unwrap()
    }

    fn new_content(&mut self) -> Bytes {
        self.contents += 1;
        bytes(self.contents, FILE_BYTES)
    }
}
