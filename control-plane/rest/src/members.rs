//! REST handlers for vault members, invitations and encryption keys.

use axum::{
    Json,
    body::Body,
    response::{IntoResponse, Response},
};
use http::StatusCode;
use serde::Deserialize;
use utoipa::IntoParams;
use wcdn_core::auth::Operation;
use wcdn_json::{
    Page,
    members::{
        AcceptInvitationOptions, CreatedInvitation, Invitation, JoinedVault, Member, NewInvitation,
        NewMember, NewSecret, SealedCopies, Secret,
    },
};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, id::Id, read, request::ApiCall};

/// List vault members
#[utoipa::path(get, path = "/vaults/{id}/members", tag = "vaults", operation_id = "listMembers",
    params(("id" = String, Path, description = "Vault ID or name.")),
    responses((status = 200, body = Page<Member>)))]
pub(crate) async fn list(call: ApiCall, vault: Id) -> Result<Json<Page<Member>>, Problem> {
    let caller = call.admit(Operation::ListMembers).await?;
    let request = admin::ListMembersRequest { vault: vault.read()? };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.members, String::new())))
}

/// Add or update a vault member
///
/// Shares the vault with an API key. If the key is already a member, updates its role.
#[utoipa::path(post, path = "/vaults/{id}/members", tag = "vaults", operation_id = "setMember",
    params(("id" = String, Path, description = "Vault ID or name.")),
    request_body = NewMember,
    responses((status = 200, body = Member)))]
pub(crate) async fn set(call: ApiCall, vault: Id, body: Body) -> Result<Json<Member>, Problem> {
    let caller = call.admit(Operation::SetMember).await?;
    let vault = vault.read()?;
    let params: NewMember = read::json(&call.head, body, read::BODY).await?;
    let response = call.services.run(&caller, params.into_request(vault)?).await?;
    Ok(Json(response.member.unwrap_or_default().into()))
}

/// Query parameters that identify a member.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct MemberQuery {
    /// ID or name of the member's API key.
    #[serde(default)]
    key: String,
}

/// Remove a vault member
///
/// Removes the member's access immediately, and cancels the invitations that the member created or accepted. A removed
/// member keeps any files and encryption keys that they already downloaded. After removing a member from an encrypted
/// vault, rotate the vault's encryption keys.
///
/// Any member can leave a vault by removing their own API key, which only requires the scope `files:read`. Removing
/// another member requires the scope `files:write`.
#[utoipa::path(delete, path = "/vaults/{id}/members", tag = "vaults", operation_id = "removeMember",
    params(("id" = String, Path, description = "Vault ID or name."), MemberQuery),
    responses((status = 204)))]
pub(crate) async fn remove(call: ApiCall, vault: Id) -> Result<StatusCode, Problem> {
    let (caller, MemberQuery { key }) = call.admit_asking(Operation::RemoveMember).await?;
    let request = admin::RemoveMemberRequest { vault: vault.read()?, key };
    call.services.run(&caller, request).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// List a vault's open invitations
#[utoipa::path(get, path = "/vaults/{id}/invitations", tag = "vaults", operation_id = "listInvitations",
    params(("id" = String, Path, description = "Vault ID or name.")),
    responses((status = 200, body = Page<Invitation>)))]
pub(crate) async fn invitations(
    call: ApiCall,
    vault: Id,
) -> Result<Json<Page<Invitation>>, Problem> {
    let caller = call.admit(Operation::ListInvitations).await?;
    let request = admin::ListInvitationsRequest { vault: vault.read()? };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.invitations, String::new())))
}

/// Create a vault invitation
///
/// Returns an invitation code, which the holder of an API key can use to join the vault. Save the invitation code,
/// because it cannot be retrieved later.
#[utoipa::path(post, path = "/vaults/{id}/invitations", tag = "vaults", operation_id = "createInvitation",
    params(("id" = String, Path, description = "Vault ID or name.")),
    request_body = NewInvitation,
    responses((status = 201, body = CreatedInvitation)))]
pub(crate) async fn invite(call: ApiCall, vault: Id, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::CreateInvitation).await?;
    let vault = vault.read()?;
    let params: NewInvitation = read::json(&call.head, body, read::BODY).await?;
    let created = call.services.run(&caller, params.into_request(vault)?).await?;
    Ok((StatusCode::CREATED, Json(CreatedInvitation::from(created))).into_response())
}

/// Query parameters that identify an invitation.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct InvitationQuery {
    /// Invitation ID.
    #[serde(default)]
    invitation: String,
}

/// Revoke a vault invitation
#[utoipa::path(delete, path = "/vaults/{id}/invitations", tag = "vaults", operation_id = "deleteInvitation",
    params(("id" = String, Path, description = "Vault ID or name."), InvitationQuery),
    responses((status = 204)))]
pub(crate) async fn revoke_invitation(call: ApiCall, vault: Id) -> Result<StatusCode, Problem> {
    let (caller, InvitationQuery { invitation }) =
        call.admit_asking(Operation::DeleteInvitation).await?;
    let request = admin::DeleteInvitationRequest { vault: vault.read()?, invitation };
    call.services.run(&caller, request).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Accept a vault invitation
///
/// Accepting the same invitation again has no effect.
#[utoipa::path(post, path = "/invitations/{id}", tag = "vaults", operation_id = "acceptInvitation",
    params(("id" = String, Path, description = "Invitation code.")),
    request_body(content = Option<AcceptInvitationOptions>),
    responses((status = 200, body = JoinedVault)))]
pub(crate) async fn accept(
    call: ApiCall,
    code: Id,
    body: Body,
) -> Result<Json<JoinedVault>, Problem> {
    let caller = call.admit(Operation::AcceptInvitation).await?;
    let code = code.read()?;
    let params: AcceptInvitationOptions = read::json_or_nothing(&call.head, body).await?;
    let joined = call.services.run(&caller, params.into_request(code)).await?;
    Ok(Json(joined.into()))
}

/// Query parameters that select a recipient's key copies.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct SecretsQuery {
    /// Public key of a recipient. Set `recipient` to your public key to receive the copies of the vault's private keys
    /// that you can decrypt.
    #[serde(default)]
    #[param(required = false)]
    recipient: String,
}

/// List a vault's encryption keys
///
/// Returns the vault's key pairs, newest first. New files are encrypted with the vault's newest key pair. The list is
/// empty if the vault is not encrypted. If your API key lacks the scope `files:read`, the response contains only the
/// public keys of the vault's newest key pair.
#[utoipa::path(get, path = "/vaults/{id}/secrets", tag = "vaults", operation_id = "listVaultSecrets",
    params(("id" = String, Path, description = "Vault ID or name."), SecretsQuery),
    responses((status = 200, body = Page<Secret>)))]
pub(crate) async fn secrets(call: ApiCall, vault: Id) -> Result<Json<Page<Secret>>, Problem> {
    let (caller, SecretsQuery { recipient }) =
        call.admit_asking(Operation::ListVaultSecrets).await?;
    let request = admin::ListVaultSecretsRequest { vault: vault.read()?, recipient };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.secrets, String::new())))
}

/// Add an encryption key to a vault
///
/// Adding a key does not re-encrypt existing files, which keep the keys that they were encrypted with.
#[utoipa::path(post, path = "/vaults/{id}/secrets", tag = "vaults", operation_id = "addVaultSecret",
    params(("id" = String, Path, description = "Vault ID or name.")),
    request_body = NewSecret,
    responses((status = 201, body = Secret)))]
pub(crate) async fn add_secret(call: ApiCall, vault: Id, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::AddVaultSecret).await?;
    let vault = vault.read()?;
    let params: NewSecret = read::json(&call.head, body, read::LARGE_BODY).await?;
    let added = call.services.run(&caller, params.into_request(vault)?).await?;
    let secret = Secret::from(added.secret.unwrap_or_default());
    Ok((StatusCode::CREATED, Json(secret)).into_response())
}

/// Share a vault's encryption keys
///
/// Stores copies of the vault's private keys, each encrypted with a recipient's public key. A vault owner with the
/// scope `files:write` can replace existing key copies. Unless you are a vault owner with the scope `files:write`, you
/// can only add key copies encrypted with your own public key.
#[utoipa::path(put, path = "/vaults/{id}/secrets", tag = "vaults", operation_id = "sealVaultSecrets",
    params(("id" = String, Path, description = "Vault ID or name.")),
    request_body = SealedCopies,
    responses((status = 204)))]
pub(crate) async fn seal_secrets(
    call: ApiCall,
    vault: Id,
    body: Body,
) -> Result<StatusCode, Problem> {
    let caller = call.admit(Operation::SealVaultSecrets).await?;
    let vault = vault.read()?;
    let params: SealedCopies = read::json(&call.head, body, read::LARGE_BODY).await?;
    call.services.run(&caller, params.into_request(vault)?).await?;
    Ok(StatusCode::NO_CONTENT)
}
