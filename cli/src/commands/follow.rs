//! `wcdn vaults follow` and `wcdn vaults unfollow`.

use std::{io, time::Duration};

use serde::Serialize;
use tokio::time::{Instant, sleep};
use wcdn_json::{follows as json, word};
use wcdn_proto::{
    ObjectId,
    pb::admin::v1::{
        CreateVaultRequest, Follow, FollowAddressRequest, FollowState, GetFollowRequest,
        GetVaultRequest, ListSkippedBlobsRequest, UnfollowAddressRequest, VaultAccess,
    },
};

use super::publicity;
use crate::{
    args::FollowArgs,
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain, print_warning},
    progress::Progress,
    table::Table,
    text::{self, NOTHING, count},
};

const LABEL: &str = "the followed address";
const VAULT_LABEL: &str = "the vault";

/// Time for which the command waits for the first scan. That of a small wallet ends within it.
const SCAN_WAIT: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The API's largest page size.
const PAGE_SIZE: u32 = 1_000;

#[derive(Debug, Serialize)]
struct SkippedListJson {
    blobs: Vec<json::SkippedBlob>,
}

#[derive(Debug, Serialize)]
struct UnfollowedJson {
    address: String,
}

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    args: FollowArgs,
) -> Result<CommandOutcome, Failure> {
    let FollowArgs { vault, address, access, trust, distrust, skipped } = args;
    if skipped {
        return list_skipped(client, output, vault).await;
    }
    if let (Some(access), Some(address)) = (access, &address) {
        check_address(address)?;
        Box::pin(ensure_vault(client, output, &vault, access.into())).await?;
    }
    let follow = if address.is_none() && trust.is_empty() && distrust.is_empty() {
        fetch(client, vault).await?
    } else {
        let address = address.unwrap_or_default();
        let request = FollowAddressRequest { vault: vault.clone(), address, trust, distrust };
        let rpc = async |admin: &mut Admin, request| admin.follows.follow_address(request).await;
        client.call(LABEL, request, rpc).await?;
        wait_for_scan(client, output, vault).await?
    };
    let is_failing = follow.state() == FollowState::Failing;
    print_follow(output, follow)?;
    Ok(if is_failing { CommandOutcome::Incomplete } else { CommandOutcome::Done })
}

pub(super) async fn stop(
    client: &mut Client,
    output: &Output,
    vault: String,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.follows.unfollow_address(request).await;
    let address = client.call(LABEL, UnfollowAddressRequest { vault }, rpc).await?.address;
    if output.is_json() {
        output.document(&UnfollowedJson { address })?;
    } else {
        output.remark(&format!("stopped following {address}; the vault keeps its files"))?;
    }
    Ok(CommandOutcome::Done)
}

/// Rejects a mistyped address before a vault is created for it.
fn check_address(address: &str) -> Result<(), Failure> {
    if address.parse::<ObjectId>().is_ok_and(|id| id.to_string().len() == address.len()) {
        return Ok(());
    }
    let told = format!(
        "{} is not a Sui address; expected \"0x\" and 64 hexadecimal digits, as `sui client \
         active-address` prints it",
        text::quoted(address)
    );
    Err(Failure::Declined { told })
}

/// Creates the vault unless it exists. An existing one must have `access`, because a change would also affect its other files.
async fn ensure_vault(
    client: &mut Client,
    output: &Output,
    name: &str,
    access: VaultAccess,
) -> Result<(), Failure> {
    let shown = text::quoted(name);
    let rpc = async |admin: &mut Admin, request| admin.vaults.get_vault(request).await;
    match client.call(VAULT_LABEL, GetVaultRequest { vault: name.to_owned() }, rpc).await {
        Ok(response) => {
            let actual = client.present(VAULT_LABEL, response.vault, "no vault")?.access();
            if actual == access {
                return Ok(());
            }
            let mode = |access: VaultAccess| word(access.as_str_name(), "VAULT_ACCESS_");
            let told = format!(
                "vault {shown} exists, and its access mode is {}; use another name, omit \
                 --access, or run: wcdn vaults update {shown} --access {}",
                mode(actual),
                mode(access)
            );
            return Err(Failure::Declined { told });
        }
        Err(failure) if failure.is_refused_for("VAULT_UNKNOWN") => {}
        Err(failure) => return Err(failure),
    }
    let request = CreateVaultRequest {
        name: name.to_owned(),
        access: access.into(),
        resize_images: true,
        ..CreateVaultRequest::default()
    };
    let rpc = async |admin: &mut Admin, request| admin.vaults.create_vault(request).await;
    let response = client.call(VAULT_LABEL, request, rpc).await?;
    print_warning(&response.warning);
    let vault = client.present(VAULT_LABEL, response.vault, "no vault")?;
    if !output.is_quiet() {
        complain(&format!("created vault {shown}, which resizes images"));
    }
    publicity::announce_vault(&vault);
    Ok(())
}

async fn fetch(client: &mut Client, vault: String) -> Result<Follow, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.follows.get_follow(request).await;
    let response = client.call(LABEL, GetFollowRequest { vault }, rpc).await?;
    client.present(LABEL, response.follow, "no status")
}

async fn wait_for_scan(
    client: &mut Client,
    output: &Output,
    vault: String,
) -> Result<Follow, Failure> {
    let deadline = Instant::now() + SCAN_WAIT;
    let progress = Progress::new(output.is_quiet());
    loop {
        sleep(POLL_INTERVAL).await;
        let follow = fetch(client, vault.clone()).await.inspect_err(|_| progress.clear())?;
        if follow.state() != FollowState::Scanning || Instant::now() >= deadline {
            progress.clear();
            return Ok(follow);
        }
        progress.changed(&format!("scanning; {} added", count(follow.added_blobs, "blob")));
    }
}

fn print_follow(output: &Output, follow: Follow) -> io::Result<()> {
    if output.is_json() {
        return output.document(&json::Follow::from(follow));
    }
    let status = word(follow.state().as_str_name(), "FOLLOW_STATE_");
    if output.is_quiet() {
        return output.line(&status);
    }
    let trusted = [vec!["the address itself".to_owned()], follow.trusted_senders.clone()].concat();
    let Follow { added_blobs, pending_blobs, skipped_blobs, .. } = follow;
    for (label, value) in [
        ("vault", follow.vault.clone()),
        ("address", follow.address.clone()),
        ("trusts", trusted.join(", ")),
        ("API key", follow.followed_by.clone()),
        ("status", status),
        ("in step at", text::time(follow.synced_at_ms).unwrap_or_else(|| NOTHING.to_owned())),
        ("blobs", format!("{added_blobs} added, {skipped_blobs} skipped, {pending_blobs} pending")),
    ] {
        output.line(&text::plain(&format!("{label:<15} {value}")))?;
    }
    let command = format!("wcdn vaults follow {}", text::quoted(&follow.vault));
    match follow.state() {
        FollowState::Failing => print_warning(&follow.problem),
        FollowState::Scanning => {
            complain(&format!("the scan continues in the background; to check it, run: {command}"));
        }
        _ => {}
    }
    for sender in &follow.untrusted_senders {
        let address = &sender.address;
        complain(&format!(
            "skipped {} from {address}; if only you can make that address send blobs, run: \
             {command} --trust {address}",
            count(sender.blobs, "blob")
        ));
    }
    if skipped_blobs > 0 {
        complain(&format!("to list the skipped blobs, run: {command} --skipped"));
    }
    Ok(())
}

async fn list_skipped(
    client: &mut Client,
    output: &Output,
    vault: String,
) -> Result<CommandOutcome, Failure> {
    let mut blobs = Vec::new();
    let mut next = Some(String::new());
    while let Some(page_token) = next {
        let request =
            ListSkippedBlobsRequest { vault: vault.clone(), page_size: PAGE_SIZE, page_token };
        let rpc =
            async |admin: &mut Admin, request| admin.follows.list_skipped_blobs(request).await;
        let page = client.call(LABEL, request, rpc).await?;
        blobs.extend(page.blobs);
        next = Some(page.next_page_token).filter(|token| !token.is_empty());
    }
    if output.is_json() {
        let blobs = blobs.into_iter().map(json::SkippedBlob::from).collect();
        output.document(&SkippedListJson { blobs })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table = Table::new(["OBJECT", "SIZE", "SENDER", "REASON"]);
    for blob in &blobs {
        let sender = if blob.sender.is_empty() { NOTHING } else { blob.sender.as_str() };
        table.row([
            (&blob.sui_object).into(),
            output.size(blob.size).into(),
            sender.into(),
            (&blob.message).into(),
        ]);
    }
    output.uncut_table(&table)?;
    if blobs.is_empty() {
        output.remark("no blobs were skipped")?;
    }
    Ok(CommandOutcome::Done)
}
