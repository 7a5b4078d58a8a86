//! Who vaults are shared with, and the keys of encrypted ones.

use axum::{
    Json,
    body::Body,
    response::{IntoResponse, Response},
};
use http::StatusCode;
use serde::Deserialize;
use utoipa::IntoParams;
use wcdn_proto::pb::admin::v1 as admin;

use super::{
    error::Problem,
    id::Id,
    model::{
        Page,
        member::{
            Acceptance, Copies, Invitation, Joined, MadeInvitation, Member, NewInvitation,
            NewMember, NewSecret, Secret,
        },
    },
    read,
    request::ApiCall,
};
use crate::{auth::Operation, calls::members};

/// Whom a vault is shared with
#[utoipa::path(get, path = "/vaults/{id}/members", tag = "vaults", operation_id = "listMembers",
    params(("id" = String, Path, description = "the id or the name of the vault")),
    responses((status = 200, body = Page<Member>)))]
pub(super) async fn list(call: ApiCall, vault: Id) -> Result<Json<Page<Member>>, Problem> {
    let caller = call.admit(Operation::ListMembers).await?;
    let request = admin::ListMembersRequest { vault: vault.read()? };
    let list = members::list(&call.services.records, &caller, request).await?;
    Ok(Json(Page::new(list.members, String::new())))
}

/// Share a vault with a key
///
/// Or change as what, if it is a member already.
#[utoipa::path(post, path = "/vaults/{id}/members", tag = "vaults", operation_id = "setMember",
    params(("id" = String, Path, description = "the id or the name of the vault")),
    request_body = NewMember,
    responses((status = 200, body = Member)))]
pub(super) async fn set(call: ApiCall, vault: Id, body: Body) -> Result<Json<Member>, Problem> {
    let caller = call.admit(Operation::SetMember).await?;
    let vault = vault.read()?;
    let asked: NewMember = read::json(&call.head, body, read::BODY).await?;
    let done = members::set(&call.services.records, &caller, asked.request(vault)?).await?;
    Ok(Json(done.member.unwrap_or_default().into()))
}

/// Which member.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct MemberQuery {
    /// The id or the name of the key.
    #[serde(default)]
    key: String,
}

/// Share a vault no longer with a key
///
/// It counts at once, and ends invitations that the key made or accepted. What the member has got until then it has; of an encrypted
/// vault the keys, too: give that new ones.
///
/// A member of any role can leave by naming its own key, which only requires `files:read`. Removing another key requires `files:write`.
#[utoipa::path(delete, path = "/vaults/{id}/members", tag = "vaults", operation_id = "removeMember",
    params(("id" = String, Path, description = "the id or the name of the vault"), MemberQuery),
    responses((status = 204)))]
pub(super) async fn remove(call: ApiCall, vault: Id) -> Result<StatusCode, Problem> {
    let (caller, MemberQuery { key }) = call.admit_asking(Operation::RemoveMember).await?;
    let request = admin::RemoveMemberRequest { vault: vault.read()?, key };
    members::remove(&call.services.records, &caller, request).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Invitations to a vault that can be accepted
#[utoipa::path(get, path = "/vaults/{id}/invitations", tag = "vaults", operation_id = "listInvitations",
    params(("id" = String, Path, description = "the id or the name of the vault")),
    responses((status = 200, body = Page<Invitation>)))]
pub(super) async fn invitations(
    call: ApiCall,
    vault: Id,
) -> Result<Json<Page<Invitation>>, Problem> {
    let caller = call.admit(Operation::ListInvitations).await?;
    let request = admin::ListInvitationsRequest { vault: vault.read()? };
    let list = members::invitations(&call.services.records, &caller, request).await?;
    Ok(Json(Page::new(list.invitations, String::new())))
}

/// Invite others to a vault
///
/// A key that accepts the code becomes a member. The code is in the answer, and nowhere else.
#[utoipa::path(post, path = "/vaults/{id}/invitations", tag = "vaults", operation_id = "createInvitation",
    params(("id" = String, Path, description = "the id or the name of the vault")),
    request_body = NewInvitation,
    responses((status = 201, body = MadeInvitation)))]
pub(super) async fn invite(call: ApiCall, vault: Id, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::CreateInvitation).await?;
    let vault = vault.read()?;
    let asked: NewInvitation = read::json(&call.head, body, read::BODY).await?;
    let made = members::invite(&call.services.records, &caller, asked.request(vault)?).await?;
    Ok((StatusCode::CREATED, Json(MadeInvitation::from(made))).into_response())
}

/// Which invitation.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct InvitationQuery {
    /// Its id.
    #[serde(default)]
    invitation: String,
}

/// Take an invitation back
#[utoipa::path(delete, path = "/vaults/{id}/invitations", tag = "vaults", operation_id = "deleteInvitation",
    params(("id" = String, Path, description = "the id or the name of the vault"), InvitationQuery),
    responses((status = 204)))]
pub(super) async fn uninvite(call: ApiCall, vault: Id) -> Result<StatusCode, Problem> {
    let (caller, InvitationQuery { invitation }) =
        call.admit_asking(Operation::DeleteInvitation).await?;
    let request = admin::DeleteInvitationRequest { vault: vault.read()?, invitation };
    members::uninvite(&call.services.records, &caller, request).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Accept an invitation
///
/// To accept the same again changes nothing.
#[utoipa::path(post, path = "/invitations/{id}", tag = "vaults", operation_id = "acceptInvitation",
    params(("id" = String, Path, description = "its code")),
    request_body(content = Option<Acceptance>),
    responses((status = 200, body = Joined)))]
pub(super) async fn accept(call: ApiCall, code: Id, body: Body) -> Result<Json<Joined>, Problem> {
    let caller = call.admit(Operation::AcceptInvitation).await?;
    let code = code.read()?;
    let asked: Acceptance = read::json_or_nothing(&call.head, body).await?;
    let joined = members::accept(&call.services.records, &caller, asked.request(code)).await?;
    Ok(Json(joined.into()))
}

/// Whose copies are wanted.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct SecretsQuery {
    /// The public key that they are sealed to.
    #[serde(default)]
    #[param(required = false)]
    recipient: String,
}

/// Keys of an encrypted vault
///
/// The latest first: files are encrypted to that one. None, if the vault is not encrypted. A key without `files:read` is told the
/// public halves of the latest, and nothing else.
#[utoipa::path(get, path = "/vaults/{id}/secrets", tag = "vaults", operation_id = "listVaultSecrets",
    params(("id" = String, Path, description = "the id or the name of the vault"), SecretsQuery),
    responses((status = 200, body = Page<Secret>)))]
pub(super) async fn secrets(call: ApiCall, vault: Id) -> Result<Json<Page<Secret>>, Problem> {
    let (caller, SecretsQuery { recipient }) =
        call.admit_asking(Operation::ListVaultSecrets).await?;
    let request = admin::ListVaultSecretsRequest { vault: vault.read()?, recipient };
    let list = members::secrets(&call.services.records, &caller, request).await?;
    Ok(Json(Page::new(list.secrets, String::new())))
}

/// Give an encrypted vault new keys
///
/// Files that are there stay as they are, with the keys that they were encrypted to.
#[utoipa::path(post, path = "/vaults/{id}/secrets", tag = "vaults", operation_id = "addVaultSecret",
    params(("id" = String, Path, description = "the id or the name of the vault")),
    request_body = NewSecret,
    responses((status = 201, body = Secret)))]
pub(super) async fn add_secret(call: ApiCall, vault: Id, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::AddVaultSecret).await?;
    let vault = vault.read()?;
    let asked: NewSecret = read::json(&call.head, body, read::LARGE_BODY).await?;
    let added = members::add_secret(&call.services.records, &caller, asked.request(vault)?).await?;
    let secret = Secret::from(added.secret.unwrap_or_default());
    Ok((StatusCode::CREATED, Json(secret)).into_response())
}

/// Seal keys of a vault to others
///
/// An owner with `files:write` may replace copies that there are. Any other member adds those for its own public key.
#[utoipa::path(put, path = "/vaults/{id}/secrets", tag = "vaults", operation_id = "sealVaultSecrets",
    params(("id" = String, Path, description = "the id or the name of the vault")),
    request_body = Copies,
    responses((status = 204)))]
pub(super) async fn seal_secrets(
    call: ApiCall,
    vault: Id,
    body: Body,
) -> Result<StatusCode, Problem> {
    let caller = call.admit(Operation::SealVaultSecrets).await?;
    let vault = vault.read()?;
    let asked: Copies = read::json(&call.head, body, read::LARGE_BODY).await?;
    members::seal_secrets(&call.services.records, &caller, asked.request(vault)?).await?;
    Ok(StatusCode::NO_CONTENT)
}
