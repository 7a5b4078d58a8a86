//! Vaults that the control plane of tests has.

use tonic::{Request, Response, Status};
use wcdn_proto::pb::admin::v1::{
    CreateVaultRequest, CreateVaultResponse, DeleteVaultRequest, DeleteVaultResponse,
    EmptyVaultRequest, EmptyVaultResponse, ExportCatalogRequest, ExportCatalogResponse,
    GetVaultRequest, GetVaultResponse, ListReservedNamesRequest, ListReservedNamesResponse,
    ListVaultsRequest, ListVaultsResponse, ReleaseReservedNameRequest, ReleaseReservedNameResponse,
    ReservedName, UpdateVaultRequest, UpdateVaultResponse, Vault, VaultAccess,
    vault_service_server::VaultService,
};

use super::{COMMITTED_AT_MS, Service};

impl Service {
    /// Where a vault is among all, by its id or its name.
    fn vault_at(&self, named: &str) -> Result<usize, Status> {
        let is_it = |vault: &Vault| vault.id == named || vault.name == named;
        let at = self.state().vaults.iter().position(is_it);
        at.ok_or_else(|| Status::not_found(format!("there is no vault {named:?}")))
    }

    fn vault(&self, named: &str) -> Result<Option<Vault>, Status> {
        let at = self.vault_at(named)?;
        Ok(self.state().vaults.get(at).cloned())
    }
}

#[tonic::async_trait]
impl VaultService for Service {
    /// Returns two pages. The second has one file, and omits another.
    async fn export_catalog(
        &self,
        request: Request<ExportCatalogRequest>,
    ) -> Result<Response<ExportCatalogResponse>, Status> {
        self.note(&request)?;
        self.vault_at(&request.get_ref().vault)?;
        Ok(Response::new(match request.get_ref().page_token.as_str() {
            "" => ExportCatalogResponse {
                catalog: "{\"catalog\":{}}\n{\"vault\":{}}\n".to_owned(),
                next_page_token: "2".to_owned(),
                ..ExportCatalogResponse::default()
            },
            _ => ExportCatalogResponse {
                catalog: "{\"file\":{}}\n".to_owned(),
                files: 1,
                incomplete_files: 1,
                warnings: vec!["b.txt: omitted version 1 (failed)".to_owned()],
                next_page_token: String::new(),
            },
        }))
    }

    async fn create_vault(
        &self,
        asked: Request<CreateVaultRequest>,
    ) -> Result<Response<CreateVaultResponse>, Status> {
        self.note(&asked)?;
        let asked = asked.into_inner();
        let access = match asked.access() {
            VaultAccess::Unspecified => VaultAccess::Public,
            access => access,
        };
        let mut state = self.state();
        let vault = Vault {
            id: format!("vlt_{}", state.vaults.len() + 1),
            name: asked.name,
            owner: if asked.owner.is_empty() { "ci".to_owned() } else { asked.owner },
            tags: asked.tags,
            epochs: asked.epochs,
            renew: asked.renew,
            max_bytes: asked.max_bytes,
            batch: asked.batch,
            batch_delay_s: asked.batch_delay_s,
            created_at_ms: COMMITTED_AT_MS,
            created_by: "ci".to_owned(),
            revision: 1,
            files: 2,
            bytes: 3 << 20,
            backend: asked.backend,
            encrypted: asked.encrypted,
            access: access.into(),
            max_age_s: asked.max_age_s,
            site: asked.site,
            compress: asked.compress,
            repack: asked.repack.unwrap_or(false),
            resize_images: asked.resize_images,
            strict_images: asked.strict_images,
            allowed_referrers: asked.allowed_referrers,
            hide_old_versions: asked.hide_old_versions,
            hosted_site: String::new(),
            // Like an older control plane, this one ignores the setting.
            server_side_encryption: false,
            automatic_encryption: false,
            plain_text_files: None,
        };
        state.vaults.push(vault.clone());
        Ok(Response::new(CreateVaultResponse { vault: Some(vault), warning: String::new() }))
    }

    async fn get_vault(
        &self,
        asked: Request<GetVaultRequest>,
    ) -> Result<Response<GetVaultResponse>, Status> {
        self.admit(&asked)?;
        let vault = self.vault(&asked.get_ref().vault)?;
        Ok(Response::new(GetVaultResponse { vault }))
    }

    async fn list_vaults(
        &self,
        asked: Request<ListVaultsRequest>,
    ) -> Result<Response<ListVaultsResponse>, Status> {
        self.note(&asked)?;
        // Pages of one, so that there are some.
        let from = asked.get_ref().page_token.parse().unwrap_or(0);
        let state = self.state();
        let vaults = state.vaults.iter().skip(from).take(1).cloned().collect();
        let next =
            if from + 1 < state.vaults.len() { (from + 1).to_string() } else { String::new() };
        Ok(Response::new(ListVaultsResponse { vaults, next_page_token: next }))
    }

    async fn update_vault(
        &self,
        asked: Request<UpdateVaultRequest>,
    ) -> Result<Response<UpdateVaultResponse>, Status> {
        let is_news = asked.get_ref().name.is_some() || asked.get_ref().access.is_some();
        let change = match is_news {
            true => Some(self.change(&asked, "names", 0)?),
            false => self.note(&asked).map(|()| None)?,
        };
        let asked = asked.into_inner();
        let at = self.vault_at(&asked.vault)?;
        let mut state = self.state();
        let vault = &mut state.vaults[at];
        vault.name = asked.name.unwrap_or_else(|| vault.name.clone());
        vault.owner = asked.owner.unwrap_or_else(|| vault.owner.clone());
        vault.tags = asked.tags.map_or_else(|| vault.tags.clone(), |tags| tags.tags);
        vault.epochs = asked.epochs.unwrap_or(vault.epochs);
        vault.renew = asked.renew.unwrap_or(vault.renew);
        vault.batch = asked.batch.unwrap_or(vault.batch);
        vault.max_bytes = asked.max_bytes.unwrap_or(vault.max_bytes);
        vault.access = asked.access.unwrap_or(vault.access);
        vault.batch_delay_s = asked.batch_delay_s.unwrap_or(vault.batch_delay_s);
        vault.max_age_s = asked.max_age_s.unwrap_or(vault.max_age_s);
        vault.site = asked.site.unwrap_or(vault.site);
        vault.repack = asked.repack.unwrap_or(vault.repack);
        vault.compress = asked.compress.unwrap_or(vault.compress);
        if let Some(list) = asked.allowed_referrers {
            vault.allowed_referrers = list.hosts;
        }
        Ok(Response::new(UpdateVaultResponse {
            vault: Some(vault.clone()),
            change,
            warning: String::new(),
        }))
    }

    async fn empty_vault(
        &self,
        asked: Request<EmptyVaultRequest>,
    ) -> Result<Response<EmptyVaultResponse>, Status> {
        let at = self.vault_at(&asked.get_ref().vault)?;
        let changes = vec![self.change(&asked, "file.delete", 2)?];
        let files = std::mem::take(&mut self.state().vaults[at].files);
        Ok(Response::new(EmptyVaultResponse { files, changes }))
    }

    async fn delete_vault(
        &self,
        asked: Request<DeleteVaultRequest>,
    ) -> Result<Response<DeleteVaultResponse>, Status> {
        let at = self.vault_at(&asked.get_ref().vault)?;
        let files = self.state().vaults[at].files;
        if files > 0 && !asked.get_ref().files {
            return Err(Status::failed_precondition(format!("there are {files} files in it")));
        }
        let changes = match files {
            0 => Vec::new(),
            _ => vec![self.change(&asked, "file.delete", 2)?],
        };
        self.state().vaults.remove(at);
        Ok(Response::new(DeleteVaultResponse { files, changes }))
    }

    async fn list_reserved_names(
        &self,
        asked: Request<ListReservedNamesRequest>,
    ) -> Result<Response<ListReservedNamesResponse>, Status> {
        self.note(&asked)?;
        let (name, next) =
            if asked.get_ref().page_token.is_empty() { ("old", "more") } else { ("older", "") };
        let names = vec![ReservedName {
            kind: "vault".to_owned(),
            name: name.to_owned(),
            owner: "shop".to_owned(),
            vault_id: "vlt_1".to_owned(),
            reserved_at_ms: COMMITTED_AT_MS,
        }];
        Ok(Response::new(ListReservedNamesResponse { names, next_page_token: next.to_owned() }))
    }

    async fn release_reserved_name(
        &self,
        asked: Request<ReleaseReservedNameRequest>,
    ) -> Result<Response<ReleaseReservedNameResponse>, Status> {
        self.note(&asked)?;
        match asked.get_ref().name.as_str() {
            "old" | "older" => Ok(Response::new(ReleaseReservedNameResponse {})),
            name => Err(Status::not_found(format!("the vault name {name:?} is not reserved"))),
        }
    }
}
