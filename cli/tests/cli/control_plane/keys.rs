//! API keys that the control plane of tests has.

use tonic::{Request, Response, Status};
use wcdn_proto::pb::admin::v1::{
    ApiKey, CreateKeyRequest, CreateKeyResponse, GetCallerRequest, GetCallerResponse,
    GetKeyImpactRequest, GetKeyImpactResponse, GetKeyRequest, GetKeyResponse,
    GetS3CredentialsRequest, GetS3CredentialsResponse, ListKeysRequest, ListKeysResponse,
    RevokeKeyRequest, RevokeKeyResponse, RotateKeyRequest, RotateKeyResponse, TransferKeyRequest,
    TransferKeyResponse, UpdateKeyRequest, UpdateKeyResponse, key_service_server::KeyService,
};

use super::{COMMITTED_AT_MS, Service};

#[tonic::async_trait]
impl KeyService for Service {
    async fn create_key(
        &self,
        asked: Request<CreateKeyRequest>,
    ) -> Result<Response<CreateKeyResponse>, Status> {
        self.note(&asked)?;
        let CreateKeyRequest { name, settings, .. } = asked.into_inner();
        let mut settings = settings.unwrap_or_default();
        // Whatever a vault is called, it is kept by its id.
        let vault_names = settings.vaults.clone();
        settings.vaults = (1..=vault_names.len()).map(|n| format!("vlt_{n}")).collect();
        let key = ApiKey {
            id: "4f8k2m9q1r".to_owned(),
            name,
            settings: Some(settings),
            created_at_ms: COMMITTED_AT_MS,
            created_by: "ci".to_owned(),
            revision: 1,
            vault_names,
            uploaded_bytes: 3 << 20,
            ..ApiKey::default()
        };
        self.state().keys.push(key.clone());
        let text = "wcdn_4f8k2m9q1r_text".to_owned();
        Ok(Response::new(CreateKeyResponse { key: Some(key), text, ..Default::default() }))
    }

    async fn list_keys(
        &self,
        asked: Request<ListKeysRequest>,
    ) -> Result<Response<ListKeysResponse>, Status> {
        self.admit(&asked)?;
        let keys = self.state().keys.clone();
        Ok(Response::new(ListKeysResponse { keys, next_page_token: String::new() }))
    }

    async fn get_key(
        &self,
        asked: Request<GetKeyRequest>,
    ) -> Result<Response<GetKeyResponse>, Status> {
        self.admit(&asked)?;
        let named = &asked.get_ref().key;
        let key = self.state().keys.iter().find(|key| key.name == *named).cloned();
        Ok(Response::new(GetKeyResponse { key }))
    }

    async fn update_key(
        &self,
        asked: Request<UpdateKeyRequest>,
    ) -> Result<Response<UpdateKeyResponse>, Status> {
        self.note(&asked)?;
        let UpdateKeyRequest { key: named, settings, .. } = asked.into_inner();
        let mut state = self.state();
        let key = state.keys.iter_mut().find(|key| key.name == named);
        let key = key.ok_or_else(|| Status::not_found(format!("there is no key {named:?}")))?;
        key.settings = settings;
        Ok(Response::new(UpdateKeyResponse { key: Some(key.clone()), ..Default::default() }))
    }

    async fn rotate_key(
        &self,
        _: Request<RotateKeyRequest>,
    ) -> Result<Response<RotateKeyResponse>, Status> {
        Err(Status::unimplemented("no test rotates a key"))
    }

    async fn revoke_key(
        &self,
        _: Request<RevokeKeyRequest>,
    ) -> Result<Response<RevokeKeyResponse>, Status> {
        let key = self.state().keys.pop();
        let change = Some(Default::default());
        Ok(Response::new(RevokeKeyResponse { key, change, channels: Vec::new() }))
    }

    async fn get_key_impact(
        &self,
        _: Request<GetKeyImpactRequest>,
    ) -> Result<Response<GetKeyImpactResponse>, Status> {
        Err(Status::unimplemented("an older control plane"))
    }

    async fn transfer_key(
        &self,
        _: Request<TransferKeyRequest>,
    ) -> Result<Response<TransferKeyResponse>, Status> {
        Err(Status::unimplemented("an older control plane"))
    }

    async fn get_s3_credentials(
        &self,
        request: Request<GetS3CredentialsRequest>,
    ) -> Result<Response<GetS3CredentialsResponse>, Status> {
        self.admit(&request)?;
        let GetS3CredentialsRequest { key, host } = request.into_inner();
        Ok(Response::new(GetS3CredentialsResponse {
            access_key_id: key,
            secret_access_key: "example".to_owned(),
            endpoint: format!("http://{host}:4550"),
            region: "auto".to_owned(),
        }))
    }

    async fn get_caller(
        &self,
        asked: Request<GetCallerRequest>,
    ) -> Result<Response<GetCallerResponse>, Status> {
        self.admit(&asked)?;
        let settings = self.state().caller.clone();
        let key =
            ApiKey { id: "ci".to_owned(), name: "ci".to_owned(), settings, ..ApiKey::default() };
        Ok(Response::new(GetCallerResponse { key: Some(key), ..Default::default() }))
    }
}
