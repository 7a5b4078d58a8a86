//! Operations that start, inspect and stop the following of an address.

use std::collections::BTreeSet;

use wcdn_proto::{
    ObjectId,
    pb::admin::v1::{self as admin, FollowState, FollowedBlobState as State},
};
use wcdn_store::{
    follows::model::{ANYONE, Follow, FollowChange, FollowRefused, FollowedObject},
    vaults::model::Vault,
};

use super::NO_FULL_NODE;
use crate::{
    auth::Caller,
    imports::{Importer, check_not_encrypted},
    ops::page::PageBuilder,
    records::Records,
    refusal::Refusal,
    vaults,
};

/// The length of an address with its `0x`. A shorter one is valid on Sui, but is more likely to have been copied in part.
const ADDRESS_CHARS: usize = 66;

pub async fn follow(
    records: &Records,
    importer: &Importer,
    caller: &Caller,
    request: admin::FollowAddressRequest,
) -> Result<admin::FollowAddressResponse, Refusal> {
    let vault = vaults::ops::find(records, caller, &request.vault).await?;
    let address = Some(request.address.as_str()).filter(|text| !text.is_empty());
    let change = FollowChange {
        address: address.map(|text| parse_address("address", text)).transpose()?,
        trust: parse_senders("trust", &request.trust)?,
        distrust: parse_senders("distrust", &request.distrust)?,
    };
    check_not_encrypted(&vault)?;
    if importer.chain().is_none() {
        return Err(Refusal::invalid("address", format!("cannot be followed: {NO_FULL_NODE}")));
    }
    let followed = records.store.follow_address(&vault.id, &change, &caller.author()).await?;
    let follow = followed.map_err(|refused| to_refusal(refused, &vault))?;
    Ok(admin::FollowAddressResponse { follow: Some(to_wire(records, follow).await?) })
}

pub async fn get(
    records: &Records,
    caller: &Caller,
    request: admin::GetFollowRequest,
) -> Result<admin::GetFollowResponse, Refusal> {
    let follow = find(records, caller, &request.vault).await?;
    Ok(admin::GetFollowResponse { follow: Some(to_wire(records, follow).await?) })
}

pub async fn list_skipped(
    records: &Records,
    caller: &Caller,
    request: admin::ListSkippedBlobsRequest,
) -> Result<admin::ListSkippedBlobsResponse, Refusal> {
    let follow = find(records, caller, &request.vault).await?;
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    while let Some(rows) = page.next_batch_size() {
        let after = page.cursor().to_vec();
        let listing = records.store.skipped_followed_objects(&follow.id, &after, rows);
        let objects = records.store.in_time(listing).await?;
        page.extend(
            objects.into_iter().map(|it| (it.chain.id.as_bytes().to_vec(), to_skipped(it))),
        );
    }
    let (blobs, next_page_token) = page.finish();
    Ok(admin::ListSkippedBlobsResponse { blobs, next_page_token })
}

pub async fn unfollow(
    records: &Records,
    caller: &Caller,
    request: admin::UnfollowAddressRequest,
) -> Result<admin::UnfollowAddressResponse, Refusal> {
    let vault = vaults::ops::find(records, caller, &request.vault).await?;
    let stopped = records.store.unfollow_address(&vault.id, &caller.author()).await?;
    let follow = stopped.ok_or(Refusal::NoFollow { vault: vault.name })?;
    Ok(admin::UnfollowAddressResponse { address: follow.address.to_string() })
}

async fn find(records: &Records, caller: &Caller, vault: &str) -> Result<Follow, Refusal> {
    let vault = vaults::ops::find(records, caller, vault).await?;
    let follow = records.store.in_time(records.store.follow_of_vault(&vault.id)).await?;
    follow.ok_or(Refusal::NoFollow { vault: vault.name })
}

fn parse_address(field: &str, text: &str) -> Result<ObjectId, Refusal> {
    text.parse::<ObjectId>().ok().filter(|_| text.len() == ADDRESS_CHARS).ok_or_else(|| {
        let shown: String = text.chars().take(100).collect();
        let problem = format!(
            "is {shown:?}; expected a Sui address of \"0x\" and 64 hexadecimal digits, as \
             `sui client active-address` prints it"
        );
        Refusal::invalid(field, problem)
    })
}

fn parse_senders(field: &str, texts: &[String]) -> Result<BTreeSet<String>, Refusal> {
    let parse = |text: &String| match text.as_str() {
        ANYONE => Ok(ANYONE.to_owned()),
        text => parse_address(field, text).map(|address| address.to_string()),
    };
    texts.iter().map(parse).collect()
}

fn to_refusal(refused: FollowRefused, vault: &Vault) -> Refusal {
    let vault = vault.name.clone();
    match refused {
        FollowRefused::NoVault => Refusal::NoVault { vault },
        FollowRefused::NotFollowing => Refusal::NoFollow { vault },
        FollowRefused::OtherAddress(address) => {
            let problem = format!(
                "differs from {address}, which the vault follows; use another vault, or run \
                 `wcdn vaults unfollow` first"
            );
            Refusal::invalid("address", problem)
        }
        FollowRefused::StillTrusted(sender) => {
            let problem = format!(
                "has {sender}, which would stay trusted; the followed address is always trusted, \
                 and \"{ANYONE}\" must be distrusted before a single sender"
            );
            Refusal::invalid("distrust", problem)
        }
        FollowRefused::LimitReached { what, most } => Refusal::LimitReached { what, most },
    }
}

async fn to_wire(records: &Records, follow: Follow) -> Result<admin::Follow, Refusal> {
    let counts = records.store.in_time(records.store.follow_counts(&follow.id)).await?;
    let state = match (follow.problem.is_empty(), follow.is_synced) {
        (false, _) => FollowState::Failing,
        (true, false) => FollowState::Scanning,
        (true, true) => FollowState::Following,
    };
    let senders = counts.untrusted_senders.into_iter();
    Ok(admin::Follow {
        vault: follow.vault_name,
        address: follow.address.to_string(),
        trusted_senders: follow.trusted.into_iter().collect(),
        followed_by: follow.key_name,
        state: state.into(),
        problem: follow.problem,
        synced_at_ms: follow.synced_at_ms,
        added_blobs: counts.added,
        pending_blobs: counts.pending,
        skipped_blobs: counts.skipped,
        untrusted_senders: senders
            .map(|(address, blobs)| admin::UntrustedSender { address, blobs })
            .collect(),
    })
}

fn to_skipped(object: FollowedObject) -> admin::SkippedBlob {
    let message = match object.state {
        State::UntrustedSender => "its sender is not trusted".to_owned(),
        State::UnknownSender => format!(
            "neither the full node nor the archive has its transaction {}; import the blob by its \
             object ID",
            object.chain.last_transaction
        ),
        State::StoredHere => {
            "this deployment stored it for a vault; to add it here too, import it".to_owned()
        }
        State::Uncertified => "its upload has not been certified".to_owned(),
        State::Expired => format!("it expired at epoch {}", object.chain.end_epoch),
        _ => object.problem,
    };
    admin::SkippedBlob {
        sui_object: object.chain.id.to_string(),
        blob_id: object.chain.blob.to_string(),
        size: object.chain.length,
        sender: object.sender,
        state: object.state.into(),
        message,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn only_a_whole_address_or_anyone_is_a_sender(text in "(0x)?[0-9a-fA-Fg]{62,65}|anyone|.{0,8}") {
            let digits = text.strip_prefix("0x").unwrap_or_default();
            let is_address = digits.len() == 64 && digits.bytes().all(|it| it.is_ascii_hexdigit());
            let expected = (is_address || text == ANYONE).then(|| BTreeSet::from([text.to_lowercase()]));
            prop_assert_eq!(parse_senders("trust", std::slice::from_ref(&text)).ok(), expected);
        }
    }
}
