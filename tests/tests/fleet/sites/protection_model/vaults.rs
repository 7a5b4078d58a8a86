//! The model of two public vaults, one of which batches: upload, encrypt, trash, restore and move.

use bytes::Bytes;
use http::Method;
use rand::{RngExt as _, rngs::StdRng};
use serde_json::{Value, json};

use super::network::{Network, outcome};
use crate::names::from_each;

pub(super) struct VaultsModel {
    vaults: [Vault; 2],
    files: Vec<File>,
}

struct Vault {
    name: String,
    is_encrypted: bool,
}

struct File {
    id: String,
    name: String,
    /// Index of its vault.
    vault: usize,
    /// The content of each version, oldest first.
    versions: Vec<String>,
    was_uploaded_plain: bool,
    is_trashed: bool,
}

impl VaultsModel {
    pub(super) async fn create(network: &Network, seed: u64) -> Self {
        let vaults = ["single", "batched"]
            .map(|kind| Vault { name: format!("{kind}-{seed}"), is_encrypted: false });
        for (vault, batches) in vaults.iter().zip([false, true]) {
            network.api.has_vault(json!({"name": vault.name, "batch": batches})).await;
        }
        Self { vaults, files: Vec::new() }
    }

    pub(super) async fn step(&mut self, network: &mut Network, random: &mut StdRng) {
        let vault = random.random_range(0..self.vaults.len());
        let file = random.random_range(0..self.files.len().max(1));
        let action = if self.files.len() < 2 { 0 } else { random.random_range(0..10) };
        match action {
            0..2 => self.upload(network, vault, random.random_range(1..=2)).await,
            2..5 if !self.vaults[vault].is_encrypted => self.encrypt(network, vault).await,
            5..8 if !self.files[file].is_trashed => self.move_file(network, file).await,
            _ => self.files[file].trash_or_restore(network).await,
        }
        let in_encrypted_vault = self.files.iter().filter(|it| self.vaults[it.vault].is_encrypted);
        for content in in_encrypted_vault.flat_map(|file| &file.versions) {
            network.require_encryption(content);
        }
    }

    pub(super) async fn restore_all(&mut self, network: &Network) {
        for file in self.files.iter_mut().filter(|file| file.is_trashed) {
            file.trash_or_restore(network).await;
        }
    }

    /// Requests every file name in both vaults from every edge.
    pub(super) async fn check(&self, network: &Network) {
        for file in &self.files {
            for (index, vault) in self.vaults.iter().enumerate() {
                let is_served = file.vault == index && !file.is_trashed;
                let expected = file.versions.last().filter(|_| is_served).cloned().ok_or(404);
                let path = format!("/cdn/n/{}/{}", vault.name, file.name);
                for (edge, reply) in from_each(&network.fleet, &path).await.iter().enumerate() {
                    assert_eq!(outcome(reply), expected, "{path} on edge {edge}: {reply:?}");
                }
            }
        }
    }

    async fn upload(&mut self, network: &Network, vault: usize, version_count: usize) {
        let vault_name = &self.vaults[vault].name;
        let name = format!("{}.txt", self.files.len());
        let mut id = String::new();
        let mut versions = Vec::new();
        for number in 1..=version_count {
            let content = format!("version {number} of {vault_name}/{name}");
            id = network.api.upload_to(vault_name, &name, &Bytes::from(content.clone())).await;
            println!("upload {content} as {id}");
            versions.push(content);
        }
        if version_count > 1 {
            // An upload has no receipt, and an edge serves the earlier version until the next event arrives.
            network.deployer.operator.barrier().await;
        }
        let was_uploaded_plain = !self.vaults[vault].is_encrypted;
        self.files.push(File { id, name, vault, versions, was_uploaded_plain, is_trashed: false });
    }

    async fn encrypt(&mut self, network: &Network, vault: usize) {
        let vault = &mut self.vaults[vault];
        let body = json!({"serverSideEncryption": true});
        network.change(Method::PATCH, &format!("/vaults/{}", vault.name), &body).await;
        vault.is_encrypted = true;
    }

    async fn move_file(&mut self, network: &mut Network, file: usize) {
        let file = &mut self.files[file];
        file.vault = 1 - file.vault;
        let body = json!({"vault": self.vaults[file.vault].name});
        network.change(Method::PATCH, &format!("/files/{}", file.id), &body).await;
        // The setting of the vault that sends a plain version decides whether it is encrypted.
        if file.was_uploaded_plain && !self.vaults[file.vault].is_encrypted {
            for content in &file.versions {
                network.allow_plain_text(content);
            }
        }
    }
}

impl File {
    async fn trash_or_restore(&mut self, network: &Network) {
        let action = if self.is_trashed { "restore" } else { "trash" };
        network.change(Method::POST, &format!("/files/{}/{action}", self.id), &Value::Null).await;
        self.is_trashed = !self.is_trashed;
    }
}
