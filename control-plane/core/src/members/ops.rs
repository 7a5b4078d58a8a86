//! Vault sharing: members and invitations.

pub mod secrets;

use std::time::Duration;

use wcdn_proto::{KeyId, Scope, pb::admin::v1 as admin};
use wcdn_store::{
    base32,
    keys::model::Key,
    members::{
        MemberRefused,
        model::{Invitation, InvitationId, Member, Role},
    },
    now_ms,
    vaults::model::Vault,
};

pub use self::secrets::{add_secret, list_secrets, seal_secrets};
use super::ops;
use crate::{
    auth::{Caller, Operation},
    purge::ops::note_refused,
    records::Records,
    refusal::Refusal,
    vaults::ops::{find, try_notify_edges},
};

/// Key derivation context for hashing invitation codes.
const INVITATION_HASH_CONTEXT: &str = "wcdn 2026 vault invitation";

/// Default and maximum lifetime of an invitation.
const DEFAULT_INVITATION_TTL: Duration = Duration::from_secs(7 * 86_400);
const MAX_INVITATION_TTL: Duration = Duration::from_secs(31 * 86_400);

/// Maximum number of keys that can accept one invitation.
const MAX_USES: u32 = 1_000;

impl From<MemberRefused> for Refusal {
    fn from(error: MemberRefused) -> Self {
        match error {
            // The vault was deleted concurrently.
            MemberRefused::NoVault => Self::NoVault { vault: String::new() },
            MemberRefused::LimitReached { resource: what, limit: max } => {
                Self::MembersFull { what, most: max }
            }
            MemberRefused::NoInvitation => Self::NoInvitation,
            MemberRefused::SecretMismatch { latest } => Self::SecretChanged { latest },
        }
    }
}

pub async fn list(
    records: &Records,
    caller: &Caller,
    request: admin::ListMembersRequest,
) -> Result<admin::ListMembersResponse, Refusal> {
    let vault = find(records, caller, &request.vault).await?;
    let members = records.store.in_time(records.store.list_vault_members(&vault.id)).await?;
    Ok(admin::ListMembersResponse {
        members: visible_members(records, caller, &vault, &members).await?,
    })
}

pub async fn set(
    records: &Records,
    caller: &Caller,
    request: admin::SetMemberRequest,
) -> Result<admin::SetMemberResponse, Refusal> {
    let vault = find(records, caller, &request.vault).await?;
    let role = parse_role(request.role)?;
    let recipient = ops::secrets::recipient_or_none(request.recipient)?;
    let key = find_member_key(records, caller, &request.key).await?;
    if key.revoked_at_ms > 0 {
        return Err(Refusal::KeyEnded { key: request.key });
    }
    let until_ms =
        membership_expiry(records, caller, &vault, Some(&key.id), request.until_ms).await?;
    let member = Member {
        key: key.id,
        name: key.name,
        role,
        until_ms,
        recipient,
        created_at_ms: now_ms(),
        created_by: caller.key.name.clone(),
    };
    let author = caller.author();
    let member = records.store.set_member(&vault.id, &member, &author).await??;
    // Edges also cache whether a member may read the vault.
    try_notify_edges(records, caller).await;
    Ok(admin::SetMemberResponse {
        member: visible_members(records, caller, &vault, &[member]).await?.pop(),
    })
}

pub async fn remove(
    records: &Records,
    caller: &Caller,
    request: admin::RemoveMemberRequest,
) -> Result<admin::RemoveMemberResponse, Refusal> {
    let (vault, key) = match find_vault_if_removing_self(records, caller, &request).await? {
        Some(vault) => (vault, caller.key.id.clone()),
        None => {
            caller.needs(Scope::FilesWrite)?;
            let vault = find(records, caller, &request.vault).await?;
            (vault, find_member_key(records, caller, &request.key).await?.id)
        }
    };
    let author = caller.author();
    if !records.store.remove_member(&vault.id, &key, &author).await? {
        return Err(Refusal::NoMember { key: request.key });
    }
    try_notify_edges(records, caller).await;
    Ok(admin::RemoveMemberResponse {})
}

pub async fn invite(
    records: &Records,
    caller: &Caller,
    request: admin::CreateInvitationRequest,
) -> Result<admin::CreateInvitationResponse, Refusal> {
    let vault = find(records, caller, &request.vault).await?;
    let role = parse_role(request.role)?;
    let until_ms = membership_expiry(records, caller, &vault, None, request.until_ms).await?;
    if request.uses > MAX_USES {
        let problem = format!("is {}; the maximum is {MAX_USES}", request.uses);
        return Err(Refusal::invalid("uses", problem));
    }
    let now = now_ms();
    let (code, author) = (base32::encode(&rand::random::<[u8; 20]>()), caller.author());
    let invitation = Invitation {
        id: InvitationId::new(now),
        vault: vault.id,
        role,
        until_ms,
        expires_at_ms: invitation_expiry(now, request.expires_at_ms)?,
        uses: request.uses.max(1),
        recipient: ops::secrets::recipient_or_none(request.recipient)?,
        created_at_ms: now,
        created_by: caller.key.name.clone(),
    };
    let hashed = hash_invitation_code(&code);
    records.store.add_invitation(&invitation, &hashed, &author).await??;
    Ok(admin::CreateInvitationResponse { invitation: Some(invitation.to_wire()), code })
}

pub async fn list_vault_invitations(
    records: &Records,
    caller: &Caller,
    request: admin::ListInvitationsRequest,
) -> Result<admin::ListInvitationsResponse, Refusal> {
    let vault = find(records, caller, &request.vault).await?;
    let invitations = records.store.in_time(records.store.list_open_invitations(&vault.id)).await?;
    let invitations = invitations.iter().map(Invitation::to_wire).collect();
    Ok(admin::ListInvitationsResponse { invitations })
}

pub async fn delete_invitation(
    records: &Records,
    caller: &Caller,
    request: admin::DeleteInvitationRequest,
) -> Result<admin::DeleteInvitationResponse, Refusal> {
    let vault = find(records, caller, &request.vault).await?;
    let id: InvitationId = request.invitation.parse().map_err(|()| Refusal::NoInvitation)?;
    let author = caller.author();
    match records.store.remove_invitation(&vault.id, &id, &author).await? {
        true => Ok(admin::DeleteInvitationResponse {}),
        false => Err(Refusal::NoInvitation),
    }
}

pub async fn redeem_invitation(
    records: &Records,
    caller: &Caller,
    request: admin::AcceptInvitationRequest,
) -> Result<admin::AcceptInvitationResponse, Refusal> {
    let recipient = ops::secrets::recipient_or_none(request.recipient)?;
    let (hash, author) = (hash_invitation_code(&request.code), caller.author());
    let invitee = (&caller.key.id, recipient.as_str());
    let acceptance = records.store.accept_invitation(&hash, invitee, &author);
    let accepted = acceptance.await?.map_err(Refusal::from);
    // Audit failures so that code guessing is visible.
    let (vault, member) = accepted.inspect_err(|refusal| {
        note_refused(
            records,
            const { Operation::AcceptInvitation.audit_action() },
            author.clone(),
            refusal,
        )
    })?;
    try_notify_edges(records, caller).await;
    Ok(admin::AcceptInvitationResponse {
        vault_id: vault.id.to_string(),
        vault: vault.name,
        member: Some(member.to_wire()),
    })
}

/// Returns the vault if the request names the caller's own membership. Leaving needs no particular role.
async fn find_vault_if_removing_self(
    records: &Records,
    caller: &Caller,
    request: &admin::RemoveMemberRequest,
) -> Result<Option<Vault>, Refusal> {
    let is_own = request.key == caller.key.id.as_str() || request.key == caller.key.name;
    if !is_own || request.vault.contains('\0') {
        return Ok(None);
    }
    let store = &records.store;
    let Some(vault) = store.in_time(store.vault(&request.vault)).await? else { return Ok(None) };
    Ok(caller.membership(store, &vault).await?.map(|_| vault))
}

/// Returns members as the caller may see them. For a tenant, the ID replaces the name of a key that has not consented.
async fn visible_members(
    records: &Records,
    caller: &Caller,
    vault: &Vault,
    members: &[Member],
) -> Result<Vec<admin::Member>, Refusal> {
    let mut members: Vec<admin::Member> = members.iter().map(Member::to_wire).collect();
    if caller.key.settings.is_bound() {
        let hidden =
            records.store.in_time(records.store.members_without_consent(&vault.id)).await?;
        for member in &mut members {
            if member.key_id != caller.key.id.as_str() && hidden.contains(&member.key_id) {
                member.key.clone_from(&member.key_id);
            }
        }
        // The order must not depend on hidden names.
        members.sort_by(|one, other| one.key.cmp(&other.key));
    }
    Ok(members)
}

/// Finds the API key of a current or future member. A tenant must use the key's ID, because names belong to other
/// tenants.
async fn find_member_key(
    records: &Records,
    caller: &Caller,
    id_or_name: &str,
) -> Result<Key, Refusal> {
    let not_found = || Refusal::NoKey { key: id_or_name.chars().take(100).collect() };
    let is_hidden = caller.key.settings.is_bound() && id_or_name.parse::<KeyId>().is_err();
    if is_hidden || id_or_name.contains('\0') {
        return Err(not_found());
    }
    records.store.in_time(records.store.key(id_or_name)).await?.ok_or_else(not_found)
}

fn parse_role(number: i32) -> Result<Role, Refusal> {
    let problem = "is missing or invalid; use viewer, contributor or owner";
    Role::from_number(number.into()).ok_or_else(|| Refusal::invalid("role", problem))
}

/// Validates a membership's expiry, which must not be later than the caller's own access. The caller's own membership
/// may outlast its key's expiry: that can be extended, and the membership is unusable without the key.
async fn membership_expiry(
    records: &Records,
    caller: &Caller,
    vault: &Vault,
    key: Option<&KeyId>,
    requested_ms: u64,
) -> Result<u64, Refusal> {
    if requested_ms > 0 && requested_ms <= now_ms() {
        return Err(Refusal::invalid("until_ms", "is in the past"));
    }
    let membership_expiry_ms = match caller.has_full_access(vault) {
        true => 0,
        false => caller.membership(&records.store, vault).await?.map_or(0, |it| it.until_ms),
    };
    let key_expiry_ms = match key == Some(&caller.key.id) {
        true => 0,
        false => caller.key.settings.expires_at_ms,
    };
    let expiries = [key_expiry_ms, membership_expiry_ms];
    match expiries.into_iter().filter(|expiry| *expiry > 0).min() {
        Some(expiry) if requested_ms == 0 || requested_ms > expiry => Err(Refusal::BeyondCaller {
            what: "the membership would outlast your own access; set an earlier expiry".to_owned(),
        }),
        _ => Ok(requested_ms),
    }
}

/// Validates an invitation's expiry, or returns the default.
fn invitation_expiry(now_ms: u64, requested_ms: u64) -> Result<u64, Refusal> {
    let within = |duration: Duration| now_ms.saturating_add(duration.as_secs() * 1_000);
    match requested_ms {
        0 => Ok(within(DEFAULT_INVITATION_TTL)),
        requested if requested > now_ms && requested <= within(MAX_INVITATION_TTL) => Ok(requested),
        _ => Err(Refusal::invalid("expires_at_ms", "must be within the next 31 days")),
    }
}

/// Hashes an invitation code for storage, ignoring case and surrounding whitespace.
fn hash_invitation_code(code: &str) -> [u8; 32] {
    blake3::derive_key(INVITATION_HASH_CONTEXT, code.trim().to_ascii_lowercase().as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invitation_ends_within_a_month() {
        let day = 86_400_000;
        assert_eq!(invitation_expiry(1, 0).unwrap(), 1 + 7 * day);
        assert_eq!(invitation_expiry(1, 31 * day).unwrap(), 31 * day);
        for wrong in [1, 2 + 31 * day, u64::MAX] {
            let Err(Refusal::Invalid { violations }) = invitation_expiry(1, wrong) else {
                panic!("{wrong}")
            };
            assert_eq!(violations[0].problem, "must be within the next 31 days");
        }
    }

    #[test]
    fn invitation_code_ignores_case_and_surrounding_whitespace() {
        assert_eq!(hash_invitation_code(" 4F8K2M\n"), hash_invitation_code("4f8k2m"));
        assert_ne!(hash_invitation_code("4f8k2m"), hash_invitation_code("4f8k2n"));
    }
}
