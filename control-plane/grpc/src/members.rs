//! The gRPC member service of `wcdn.admin.v1`.

use tonic::Request;
use wcdn_core::members::ops;
use wcdn_proto::pb::admin::v1::{self as admin, member_service_server::MemberService};

use crate::server::{
    handlers::GrpcHandlers,
    response::{GrpcResult, answer},
};

#[tonic::async_trait]
impl MemberService for GrpcHandlers {
    async fn list_members(
        &self,
        request: Request<admin::ListMembersRequest>,
    ) -> GrpcResult<admin::ListMembersResponse> {
        answer!(self, request, ops::list, records)
    }

    async fn set_member(
        &self,
        request: Request<admin::SetMemberRequest>,
    ) -> GrpcResult<admin::SetMemberResponse> {
        answer!(self, request, ops::set, records)
    }

    async fn remove_member(
        &self,
        request: Request<admin::RemoveMemberRequest>,
    ) -> GrpcResult<admin::RemoveMemberResponse> {
        answer!(self, request, ops::remove, records)
    }

    async fn create_invitation(
        &self,
        request: Request<admin::CreateInvitationRequest>,
    ) -> GrpcResult<admin::CreateInvitationResponse> {
        answer!(self, request, ops::invite, records)
    }

    async fn list_invitations(
        &self,
        request: Request<admin::ListInvitationsRequest>,
    ) -> GrpcResult<admin::ListInvitationsResponse> {
        answer!(self, request, ops::list_vault_invitations, records)
    }

    async fn delete_invitation(
        &self,
        request: Request<admin::DeleteInvitationRequest>,
    ) -> GrpcResult<admin::DeleteInvitationResponse> {
        answer!(self, request, ops::delete_invitation, records)
    }

    async fn accept_invitation(
        &self,
        request: Request<admin::AcceptInvitationRequest>,
    ) -> GrpcResult<admin::AcceptInvitationResponse> {
        answer!(self, request, ops::redeem_invitation, records)
    }

    async fn list_vault_secrets(
        &self,
        request: Request<admin::ListVaultSecretsRequest>,
    ) -> GrpcResult<admin::ListVaultSecretsResponse> {
        answer!(self, request, ops::list_secrets, records)
    }

    async fn add_vault_secret(
        &self,
        request: Request<admin::AddVaultSecretRequest>,
    ) -> GrpcResult<admin::AddVaultSecretResponse> {
        answer!(self, request, ops::add_secret, records)
    }

    async fn seal_vault_secrets(
        &self,
        request: Request<admin::SealVaultSecretsRequest>,
    ) -> GrpcResult<admin::SealVaultSecretsResponse> {
        answer!(self, request, ops::seal_secrets, records)
    }
}
