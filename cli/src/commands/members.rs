//! Commands that list, add, remove and invite vault members.

use serde::Serialize;
use wcdn_json::{members as json, time};
use wcdn_proto::pb::admin::v1::{
    AcceptInvitationRequest, CreateInvitationRequest, DeleteInvitationRequest, GetCallerRequest,
    Invitation, ListInvitationsRequest, Member, MemberRole, RemoveMemberRequest, SetMemberRequest,
};

use super::{
    confirm::confirm,
    secrets::{self, MEMBERS_LABEL},
    site_option,
};
use crate::{
    args::{InvitationsArgs, InvitationsCommand, MembersArgs, MembersCommand, ShareArgs},
    client::{Admin, Client},
    encryption::{self, Identity, PrivateKey, PublicKey, unlock_with_identity, unlock_with_key},
    failure::{EncryptionError, Failure},
    outcome::CommandOutcome,
    output::{Output, complain},
    table::Table,
    text::{Moment, NOTHING},
};

const INVITATION_LABEL: &str = "the invitation";

/// The separator between an invitation code, which is sent to the control plane, and the guest key of an encrypted
/// vault, which is not; and the prefix of every private key.
const GUEST_KEY_SEPARATOR: char = '.';
const PRIVATE_KEY_PREFIX: &str = "AGE-SECRET-KEY-1";

#[derive(Debug, Serialize)]
struct MemberListJson {
    members: Vec<MemberJson>,
}

#[derive(Debug, Serialize)]
struct MemberJson {
    #[serde(flatten)]
    member: json::Member,
    /// Whether the vault's latest keys are sealed to this member; null if the vault has no keys.
    opens: Option<bool>,
}

#[derive(Debug, Serialize)]
struct InvitationListJson {
    invitations: Vec<json::Invitation>,
}

#[derive(Debug, Serialize)]
struct JoinedVaultJson {
    id: String,
    vault: String,
    role: &'static str,
}

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    args: MembersArgs,
) -> Result<CommandOutcome, Failure> {
    use MembersCommand as C;
    let vault = site_option::vault_of(client, args.of.site).await?.unwrap_or(args.of.vault);
    match args.command.unwrap_or(C::List) {
        C::List => list(client, output, &vault).await,
        C::Add { key, share, recipient } => {
            add(client, output, vault, key, &share, recipient).await
        }
        C::Rm { key, keep_keys, yes } => remove(client, output, vault, key, keep_keys, yes).await,
        C::Leave => leave(client, output, vault).await,
    }
}

pub(super) async fn run_invitations(
    client: &mut Client,
    output: &Output,
    args: InvitationsArgs,
) -> Result<CommandOutcome, Failure> {
    use InvitationsCommand as C;
    let vault = site_option::vault_of(client, args.of.site).await?.unwrap_or(args.of.vault);
    match args.command.unwrap_or(C::List) {
        C::Create { share, expires, uses } => {
            let expires_at_ms = expires.map_or(0, Moment::unix_ms);
            let req = CreateInvitationRequest {
                vault,
                role: share.role.map_or(MemberRole::Viewer, |arg| arg.to_wire()).into(),
                until_ms: share.until.map_or(0, Moment::unix_ms),
                expires_at_ms,
                uses,
                recipient: String::new(),
            };
            invite(client, output, req).await
        }
        C::List => show_invitations(client, output, vault).await,
        C::Delete { id } => {
            let delete_request = DeleteInvitationRequest { vault, invitation: id };
            let rpc =
                async |admin: &mut Admin, request| admin.members.delete_invitation(request).await;
            client.call(INVITATION_LABEL, delete_request, rpc).await?;
            Ok(CommandOutcome::Done)
        }
    }
}

async fn list(
    client: &mut Client,
    output: &Output,
    vault: &str,
) -> Result<CommandOutcome, Failure> {
    let members = secrets::fetch_members(client, vault).await?;
    let keys = encryption::fetch_vault_secrets(client, vault, None).await?;
    let sealed_to = keys.secrets.first().map(|latest| &latest.sealed_to);
    let can_decrypt = |member: &Member| sealed_to.map(|all| all.contains(&member.recipient));
    if output.is_json() {
        let members = members.into_iter().map(|member| {
            let can_decrypt = can_decrypt(&member);
            MemberJson::new(member, can_decrypt)
        });
        output.document(&MemberListJson { members: members.collect() })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table = Table::new(["KEY", "ID", "ROLE", "EXPIRES", "CAN DECRYPT", "ADDED BY"]);
    for member in &members {
        let can_decrypt = can_decrypt(member)
            .map_or(NOTHING, |can_decrypt| if can_decrypt { "yes" } else { "no" });
        table.row([
            (&member.key).into(),
            (&member.key_id).into(),
            role_json_name(member.role()).into(),
            time(member.until_ms).unwrap_or_else(|| "never".to_owned()).into(),
            can_decrypt.into(),
            (&member.created_by).into(),
        ]);
    }
    output.table(&table)?;
    if members.is_empty() {
        output.remark("this vault has no members")?;
    }
    Ok(CommandOutcome::Done)
}

async fn add(
    client: &mut Client,
    output: &Output,
    vault: String,
    key: String,
    share: &ShareArgs,
    recipient: Option<String>,
) -> Result<CommandOutcome, Failure> {
    let recipient = recipient.map(|text| text.parse::<PublicKey>()).transpose();
    let recipient = recipient.map_err(|_| EncryptionError::InvalidRecipient)?;
    let existing = match share {
        ShareArgs { role: Some(_), until: Some(_) } => None,
        // Adding a member again, for example with a new public key, keeps the role and expiry unless they are given.
        _ => {
            let members = secrets::fetch_members(client, &vault).await?;
            members.into_iter().find(|member| member.key == key || member.key_id == key)
        }
    };
    let (role_before, until_before) =
        existing.map_or((MemberRole::Viewer, 0), |member| (member.role(), member.until_ms));
    let req = SetMemberRequest {
        vault: vault.clone(),
        key,
        role: share.role.map_or(role_before, |arg| arg.to_wire()).into(),
        until_ms: share.until.map_or(until_before, Moment::unix_ms),
        recipient: recipient.as_ref().map(PublicKey::to_string).unwrap_or_default(),
    };
    let rpc = async |admin: &mut Admin, request| admin.members.set_member(request).await;
    let result = client.call(MEMBERS_LABEL, req, rpc).await?;
    let member = client.present(MEMBERS_LABEL, result.member, "no member")?;
    // Prefer the key that the user typed and verified. The control plane could substitute its own and decrypt the
    // vault.
    let can_decrypt = match recipient.or_else(|| member.recipient.parse().ok()) {
        Some(public_key) => {
            secrets::share_vault_keys(client, &vault, &public_key).await?.then_some(true)
        }
        None => {
            encryption::fetch_vault_secrets(client, &vault, None).await?.encrypted.then_some(false)
        }
    };
    if can_decrypt == Some(false) {
        complain(&format!(
            "vault {vault:?} is encrypted, so {} can list its files but not decrypt them; add the member \
             again with --recipient and the public key that `wcdn vaults identity` prints on their computer",
            member.key
        ));
    }
    if output.is_json() {
        output.document(&MemberJson::new(member, can_decrypt))?;
    } else {
        let result = format!(
            "shared vault {vault:?} with {} as {}",
            member.key,
            role_json_name(member.role())
        );
        output.remark(&result)?;
    }
    Ok(CommandOutcome::Done)
}

async fn remove(
    client: &mut Client,
    output: &Output,
    vault: String,
    key: String,
    keep_keys: bool,
    yes: bool,
) -> Result<CommandOutcome, Failure> {
    let question = RemoveMemberRequest { vault: vault.clone(), key: key.clone() };
    let rpc = async |admin: &mut Admin, request| admin.members.remove_member(request).await;
    client.call(MEMBERS_LABEL, question, rpc).await?;
    if !output.is_json() {
        output.remark(&format!("removed {key} from vault {vault:?}"))?;
    }
    if !encryption::fetch_vault_secrets(client, &vault, None).await?.encrypted {
        return Ok(CommandOutcome::Done);
    }
    let warning = format!(
        "{key} still has the vault's encryption keys; replace them with `wcdn vaults rotate {vault}`"
    );
    if keep_keys {
        complain(&warning);
        return Ok(CommandOutcome::Done);
    }
    let question = format!(
        "{key} still has the vault's encryption keys. This creates new keys for future uploads."
    );
    let confirmation = if yes { Ok(()) } else { confirm(&question, &warning) };
    match confirmation {
        Ok(()) => return secrets::rotate_vault_keys(client, output, &vault, None).await,
        Err(Failure::Declined { told: message }) => complain(&message),
        Err(failure) => return Err(failure),
    }
    Ok(CommandOutcome::Done)
}

async fn leave(
    client: &mut Client,
    output: &Output,
    vault: String,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.keys.get_caller(request).await;
    let caller = client.call("the API key", GetCallerRequest {}, rpc).await?;
    let key = client.present("the API key", caller.key, "no key")?.id;
    let rpc = async |admin: &mut Admin, request| admin.members.remove_member(request).await;
    client.call(MEMBERS_LABEL, RemoveMemberRequest { vault: vault.clone(), key }, rpc).await?;
    if !output.is_json() {
        output.remark(&format!("you are no longer a member of vault {vault:?}"))?;
    }
    Ok(CommandOutcome::Done)
}

async fn invite(
    client: &mut Client,
    output: &Output,
    req: CreateInvitationRequest,
) -> Result<CommandOutcome, Failure> {
    let vault = req.vault.clone();
    // A temporary guest key lets the holder of the code decrypt the vault's keys and seal them to their own identity.
    let keys =
        unlock_with_identity(client, &vault).await?.map(|keys| (keys, PrivateKey::generate()));
    let recipient =
        keys.as_ref().map(|(_, guest)| guest.to_public_key().to_string()).unwrap_or_default();
    let req = CreateInvitationRequest { recipient, ..req };
    let rpc = async |admin: &mut Admin, request| admin.members.create_invitation(request).await;
    let response = client.call(INVITATION_LABEL, req, rpc).await?;
    let invitation = client.present(INVITATION_LABEL, response.invitation, "no invitation")?;
    let mut code = response.code;
    if let Some((keys, guest)) = keys {
        secrets::upload_sealed_keys(client, &vault, &keys, &guest.to_public_key()).await?;
        let text = guest.expose_secret_text();
        code.push(GUEST_KEY_SEPARATOR);
        code.push_str(&text.strip_prefix(PRIVATE_KEY_PREFIX).unwrap_or(&text).to_lowercase());
    }
    if output.is_json() {
        output.document(&json::CreatedInvitation {
            code,
            invitation: invitation_to_json(invitation),
        })?;
        return Ok(CommandOutcome::Done);
    }
    output.line(&code)?;
    let until = time(invitation.expires_at_ms).unwrap_or_default();
    output.remark(&format!(
        "send this code to the person you are inviting; \
         they can accept with `wcdn vaults join CODE` until {until}"
    ))?;
    Ok(CommandOutcome::Done)
}

async fn show_invitations(
    client: &mut Client,
    output: &Output,
    vault: String,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.members.list_invitations(request).await;
    let response = client.call(INVITATION_LABEL, ListInvitationsRequest { vault }, rpc).await?;
    let invitations: Vec<json::Invitation> =
        response.invitations.into_iter().map(invitation_to_json).collect();
    if output.is_json() {
        output.document(&InvitationListJson { invitations })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table = Table::new(["ID", "ROLE", "USES", "EXPIRES", "CREATED BY"]);
    for it in &invitations {
        table.row([
            (&it.id).into(),
            it.role.into(),
            it.uses.to_string().into(),
            it.expires_at.as_deref().unwrap_or(NOTHING).into(),
            (&it.created_by).into(),
        ]);
    }
    output.table(&table)?;
    Ok(CommandOutcome::Done)
}

/// Accepts an invitation, and seals any vault keys that came with it to the user's identity.
pub(super) async fn join(
    client: &mut Client,
    output: &Output,
    code: &str,
) -> Result<CommandOutcome, Failure> {
    let code = code.trim();
    let (code, guest) = match code.split_once(GUEST_KEY_SEPARATOR) {
        None => (code, None),
        Some((code, guest)) => {
            let guest: Result<PrivateKey, _> = format!("{PRIVATE_KEY_PREFIX}{guest}").parse();
            (
                code,
                Some((
                    guest.map_err(|_| EncryptionError::InvalidInvitation)?,
                    Identity::load_or_create()?,
                )),
            )
        }
    };
    let recipient = guest
        .as_ref()
        .map(|(_, identity)| identity.to_public_key().to_string())
        .unwrap_or_default();
    let req = AcceptInvitationRequest { code: code.to_owned(), recipient };
    let rpc = async |admin: &mut Admin, request| admin.members.accept_invitation(request).await;
    let joined = client.call(INVITATION_LABEL, req, rpc).await?;
    if let Some((guest, identity)) = guest
        && let Some(keys) = unlock_with_key(client, &joined.vault_id, &guest).await?
    {
        secrets::upload_sealed_keys(client, &joined.vault_id, &keys, &identity.to_public_key())
            .await?;
    }
    let role = role_json_name(client.present(INVITATION_LABEL, joined.member, "no member")?.role());
    if output.is_json() {
        output.document(&JoinedVaultJson { id: joined.vault_id, vault: joined.vault, role })?;
    } else {
        output.remark(&format!("joined vault {:?} as {role}", joined.vault))?;
    }
    Ok(CommandOutcome::Done)
}

/// Differs from REST: an unrecognized role is not reported as "viewer".
fn role_json_name(role: MemberRole) -> &'static str {
    if role == MemberRole::Unspecified { NOTHING } else { json::role_name(role) }
}

impl MemberJson {
    fn new(member: Member, opens: Option<bool>) -> Self {
        Self {
            member: json::Member { role: role_json_name(member.role()), ..member.into() },
            opens,
        }
    }
}

fn invitation_to_json(invitation: Invitation) -> json::Invitation {
    json::Invitation { role: role_json_name(invitation.role()), ..invitation.into() }
}
