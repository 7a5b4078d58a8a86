//! Members and keys of the one encrypted vault that the control plane of tests may have.

use tonic::{Request, Response, Status};
use wcdn_proto::pb::admin::v1::{
    AcceptInvitationRequest, AcceptInvitationResponse, AddVaultSecretRequest,
    AddVaultSecretResponse, CreateInvitationRequest, CreateInvitationResponse,
    DeleteInvitationRequest, DeleteInvitationResponse, Invitation, ListInvitationsRequest,
    ListInvitationsResponse, ListMembersRequest, ListMembersResponse, ListVaultSecretsRequest,
    ListVaultSecretsResponse, Member, RemoveMemberRequest, RemoveMemberResponse,
    SealVaultSecretsRequest, SealVaultSecretsResponse, SealedCopy, SetMemberRequest,
    SetMemberResponse, VaultSecret, member_service_server::MemberService,
};

use super::{COMMITTED_AT_MS, READER, Service};

/// What is kept of it.
#[derive(Debug, Default)]
pub(crate) struct Safe {
    pub(crate) members: Vec<Member>,
    /// The latest first.
    pub(crate) secrets: Vec<VaultSecret>,
    pub(crate) copies: Vec<SealedCopy>,
    /// How often somebody asked for them.
    pub(crate) looks: usize,
    /// What is told instead of the public key of whoever is added.
    pub(crate) lie: Option<String>,
    invited: Vec<Invitation>,
}

impl Safe {
    fn put(&mut self, member: Member) {
        self.members.retain(|known| known.key_id != member.key_id);
        self.members.push(member);
    }

    /// Whom a secret is sealed to.
    pub(crate) fn sealed_to(&self, number: u32) -> Vec<String> {
        let copies = self.copies.iter().filter(|copy| copy.number == number);
        copies.map(|copy| copy.recipient.clone()).collect()
    }
}

/// The key for reading owns no vault.
fn needs_owner<T>(asked: &Request<T>) -> Result<(), Status> {
    match asked.metadata().get("x-api-key").is_some_and(|key| key == READER) {
        true => Err(Status::permission_denied("ask an owner of the vault")),
        false => Ok(()),
    }
}

#[tonic::async_trait]
impl MemberService for Service {
    async fn list_members(
        &self,
        asked: Request<ListMembersRequest>,
    ) -> Result<Response<ListMembersResponse>, Status> {
        self.admit(&asked)?;
        needs_owner(&asked)?;
        let members = self.state().safe.members.clone();
        Ok(Response::new(ListMembersResponse { members }))
    }

    async fn set_member(
        &self,
        asked: Request<SetMemberRequest>,
    ) -> Result<Response<SetMemberResponse>, Status> {
        self.note(&asked)?;
        let SetMemberRequest { key, role, until_ms, recipient, .. } = asked.into_inner();
        let (created_at_ms, created_by) = (COMMITTED_AT_MS, "ci".to_owned());
        let member = Member {
            key_id: key.clone(),
            key,
            role,
            until_ms,
            recipient,
            created_at_ms,
            created_by,
        };
        let mut state = self.state();
        state.safe.put(member.clone());
        let recipient = state.safe.lie.take().unwrap_or(member.recipient);
        let member = Some(Member { recipient, ..member });
        Ok(Response::new(SetMemberResponse { member }))
    }

    async fn remove_member(
        &self,
        asked: Request<RemoveMemberRequest>,
    ) -> Result<Response<RemoveMemberResponse>, Status> {
        self.note(&asked)?;
        self.state().safe.members.retain(|member| member.key != asked.get_ref().key);
        Ok(Response::new(RemoveMemberResponse {}))
    }

    async fn create_invitation(
        &self,
        asked: Request<CreateInvitationRequest>,
    ) -> Result<Response<CreateInvitationResponse>, Status> {
        self.note(&asked)?;
        let CreateInvitationRequest { role, until_ms, uses, .. } = asked.into_inner();
        let (id, created_by) = ("inv_1".to_owned(), "ci".to_owned());
        let (expires_at_ms, created_at_ms) = (COMMITTED_AT_MS, COMMITTED_AT_MS);
        let invitation =
            Invitation { id, role, until_ms, expires_at_ms, uses, created_at_ms, created_by };
        self.state().safe.invited.push(invitation.clone());
        let code = "4f8k2m9q1r".to_owned();
        Ok(Response::new(CreateInvitationResponse { invitation: Some(invitation), code }))
    }

    async fn list_invitations(
        &self,
        asked: Request<ListInvitationsRequest>,
    ) -> Result<Response<ListInvitationsResponse>, Status> {
        self.admit(&asked)?;
        let invitations = self.state().safe.invited.clone();
        Ok(Response::new(ListInvitationsResponse { invitations }))
    }

    async fn delete_invitation(
        &self,
        asked: Request<DeleteInvitationRequest>,
    ) -> Result<Response<DeleteInvitationResponse>, Status> {
        self.note(&asked)?;
        self.state().safe.invited.retain(|it| it.id != asked.get_ref().invitation);
        Ok(Response::new(DeleteInvitationResponse {}))
    }

    async fn accept_invitation(
        &self,
        asked: Request<AcceptInvitationRequest>,
    ) -> Result<Response<AcceptInvitationResponse>, Status> {
        self.note(&asked)?;
        let AcceptInvitationRequest { code, recipient } = asked.into_inner();
        let mut state = self.state();
        let invited = state.safe.invited.pop().filter(|_| code == "4f8k2m9q1r");
        let invited = invited.ok_or_else(|| Status::not_found("there is no such invitation"))?;
        let (key_id, role) = ("guest".to_owned(), invited.role);
        let member = Member { key: key_id.clone(), key_id, role, recipient, ..Member::default() };
        state.safe.put(member.clone());
        let (vault_id, vault) = ("vlt_1".to_owned(), "safe".to_owned());
        Ok(Response::new(AcceptInvitationResponse { vault_id, vault, member: Some(member) }))
    }

    async fn list_vault_secrets(
        &self,
        asked: Request<ListVaultSecretsRequest>,
    ) -> Result<Response<ListVaultSecretsResponse>, Status> {
        self.admit(&asked)?;
        let ListVaultSecretsRequest { vault, recipient } = asked.into_inner();
        let mut state = self.state();
        state.safe.looks += 1;
        let found = state.vaults.iter().find(|it| it.id == vault || it.name == vault);
        let encrypted = found.ok_or_else(|| Status::not_found("there is no such vault"))?.encrypted;
        let safe = &state.safe;
        let told = |secret: &VaultSecret| {
            let is_it =
                |copy: &&SealedCopy| copy.number == secret.number && copy.recipient == recipient;
            let sealed = safe.copies.iter().find(is_it).map(|copy| copy.sealed.clone());
            let sealed_to = safe.sealed_to(secret.number);
            VaultSecret { sealed_to, sealed: sealed.unwrap_or_default(), ..secret.clone() }
        };
        let secrets = if encrypted { safe.secrets.iter().map(told).collect() } else { Vec::new() };
        Ok(Response::new(ListVaultSecretsResponse { secrets, encrypted, ..Default::default() }))
    }

    async fn add_vault_secret(
        &self,
        asked: Request<AddVaultSecretRequest>,
    ) -> Result<Response<AddVaultSecretResponse>, Status> {
        self.note(&asked)?;
        let AddVaultSecretRequest { after, recipient, recovery, copies, .. } = asked.into_inner();
        let mut state = self.state();
        let safe = &mut state.safe;
        if after as usize != safe.secrets.len() {
            return Err(Status::aborted("there is another one by now"));
        }
        let number = after + 1;
        let secret = VaultSecret { number, recipient, recovery, ..VaultSecret::default() };
        safe.secrets.insert(0, secret.clone());
        safe.copies.extend(copies.into_iter().map(|copy| SealedCopy { number, ..copy }));
        Ok(Response::new(AddVaultSecretResponse { secret: Some(secret) }))
    }

    async fn seal_vault_secrets(
        &self,
        asked: Request<SealVaultSecretsRequest>,
    ) -> Result<Response<SealVaultSecretsResponse>, Status> {
        self.note(&asked)?;
        let known: Vec<String> =
            self.state().safe.members.iter().map(|member| member.recipient.clone()).collect();
        if !asked.get_ref().copies.iter().all(|copy| known.contains(&copy.recipient)) {
            needs_owner(&asked)?;
        }
        self.state().safe.copies.extend(asked.into_inner().copies);
        Ok(Response::new(SealVaultSecretsResponse {}))
    }
}
