//! Purge, block, unblock, pin, unpin, barrier: what goes into the log, and its receipt.

use wcdn_json::purge::spared_warning;
use wcdn_proto::{
    ListedUrl,
    pb::admin::v1::{
        BarrierRequest, BlockRequest, Change, FileSelector, GetReceiptRequest, PinRequest,
        PurgeRequest, UnblockRequest, UnpinRequest,
    },
};

use crate::{
    args::{
        BlockArgs, PinArgs, PurgeArgs, ReceiptArgs, SelectorArgs, UnblockArgs, UnpinArgs, WaitArgs,
    },
    client::{Admin, Client},
    failure::Failure,
    ids::{self, InvalidIds},
    outcome::CommandOutcome,
    output::{Output, complain, print_warning},
    progress::Progress,
    receipt,
};

/// As the service limits it.
const MAX_PURGED: usize = 100_000;

/// As the service limits it.
const MAX_BLOCKED: usize = 10_000;

/// As the service limits it.
const MAX_PINNED: usize = 10_000;

/// Explains why a block or unblock has more IDs than the user passed.
const EXPANDED: &str = "note: this covers every ID of the content; a file can have a blob ID, a quilt patch ID and an IPFS CID";

/// A change that can be sent.
#[derive(Debug, Clone)]
pub(super) enum Asked {
    Purge(PurgeRequest),
    Block(BlockRequest),
    Unblock(UnblockRequest),
    Pin(PinRequest),
    Unpin(UnpinRequest),
    Barrier,
}

impl Asked {
    pub(super) fn purge(args: &PurgeArgs) -> Result<(Self, Vec<ListedUrl>), InvalidIds> {
        let files = selector(&args.files);
        let (ids, urls) = match args.all || args.site.is_some() || files.is_some() {
            true => (Vec::new(), Vec::new()),
            false => ids::read(&args.ids, MAX_PURGED)?,
        };
        // During a rolling upgrade, an older control plane can require these confirmations.
        let filters = files.clone().unwrap_or_default();
        let has_vault =
            args.site.is_some() || !filters.vault.is_empty() || !filters.owner.is_empty();
        let has_name_filter =
            [filters.tag, filters.prefix, filters.pattern].iter().any(|text| !text.is_empty());
        let request = PurgeRequest {
            ids,
            all: args.all,
            force: args.force,
            idempotency_token: args.token.text(),
            files,
            dry_run: false,
            all_vaults: has_name_filter && !has_vault,
            all_files: has_vault && !has_name_filter,
        };
        Ok((Self::Purge(request), urls))
    }

    pub(super) fn block(args: &BlockArgs) -> Result<(Self, Vec<ListedUrl>), InvalidIds> {
        let (ids, urls) = ids::read_to_block(&args.ids, MAX_BLOCKED)?;
        let (reason, idempotency_token) = (args.reason.clone(), args.token.text());
        Ok((Self::Block(BlockRequest { ids, reason, idempotency_token }), urls))
    }

    pub(super) fn unblock(args: &UnblockArgs) -> Result<(Self, Vec<ListedUrl>), InvalidIds> {
        let (ids, urls) = ids::read(&args.ids, MAX_BLOCKED)?;
        Ok((Self::Unblock(UnblockRequest { ids, idempotency_token: args.token.text() }), urls))
    }

    pub(super) fn pin(args: &PinArgs) -> Result<Self, InvalidIds> {
        let ids = ids::read_blobs(&args.ids, MAX_PINNED)?;
        let (note, idempotency_token) = (args.note.clone(), args.token.text());
        Ok(Self::Pin(PinRequest { ids, note, idempotency_token }))
    }

    pub(super) fn unpin(args: &UnpinArgs) -> Result<Self, InvalidIds> {
        let ids = ids::read_blobs(&args.ids, MAX_PINNED)?;
        Ok(Self::Unpin(UnpinRequest { ids, idempotency_token: args.token.text() }))
    }

    /// Sends it, and prints what became of it.
    pub(super) async fn make(
        self,
        client: &mut Client,
        output: &Output,
        wait: &WaitArgs,
    ) -> Result<CommandOutcome, Failure> {
        let (is_block, given) =
            (matches!(self, Self::Block(_) | Self::Unblock(_)), ids::count_distinct(self.ids()));
        let progress = Progress::new(output.is_quiet());
        let change = progress.during("sending the change", Box::pin(self.surely(client))).await?;
        let is_expanded = is_block && change.ids > given as u64;
        let warning = spared_warning(&change).unwrap_or_default();
        let outcome = receipt::committed(client, output, change, wait).await?;
        print_warning(&warning);
        if is_expanded && !output.is_json() {
            output.remark(EXPANDED)?;
        }
        Ok(outcome)
    }

    /// Sends it once more if the connection was lost or nothing came of it in time, to another control plane
    /// if there are several: under its token it is one change all the same.
    pub(super) async fn surely(self, client: &mut Client) -> Result<Change, Failure> {
        let Some(token) = self.token() else { return self.send(client).await };
        let sent = match self.clone().send(client).await {
            Err(failure) if failure.may_heal() => {
                client.turn().await;
                self.send(client).await
            }
            sent => sent,
        };
        sent.map_err(|failure| failure.in_doubt(token))
    }

    /// What it names.
    pub(super) fn ids(&self) -> &[String] {
        match self {
            Self::Purge(PurgeRequest { ids, .. })
            | Self::Block(BlockRequest { ids, .. })
            | Self::Unblock(UnblockRequest { ids, .. })
            | Self::Pin(PinRequest { ids, .. })
            | Self::Unpin(UnpinRequest { ids, .. }) => ids,
            Self::Barrier => &[],
        }
    }

    fn token(&self) -> Option<String> {
        match self {
            Self::Purge(PurgeRequest { idempotency_token, .. })
            | Self::Block(BlockRequest { idempotency_token, .. })
            | Self::Unblock(UnblockRequest { idempotency_token, .. })
            | Self::Pin(PinRequest { idempotency_token, .. })
            | Self::Unpin(UnpinRequest { idempotency_token, .. }) => {
                Some(idempotency_token.clone())
            }
            Self::Barrier => None,
        }
    }

    async fn send(self, client: &mut Client) -> Result<Change, Failure> {
        let (what, change) = match self {
            Self::Purge(asked) => {
                let rpc = async |admin: &mut Admin, request| admin.purge(request).await;
                let answer = client.call("purge", asked, rpc).await?;
                // An older control plane splits a large purge into several changes, and returns the last one.
                let of_all = |it: Change| Change { ids: it.ids.max(answer.matched), ..it };
                ("purge", answer.change.map(of_all))
            }
            Self::Block(asked) => {
                let rpc = async |admin: &mut Admin, request| admin.block(request).await;
                let response = client.call("block", asked, rpc).await?;
                if !response.other_owners.is_empty() {
                    let owners = response.other_owners.join(", ");
                    complain(&format!(
                        "note: these owners store the same bytes, so their files are blocked too: {owners}"
                    ));
                }
                ("block", response.change)
            }
            Self::Unblock(asked) => {
                let rpc = async |admin: &mut Admin, request| admin.unblock(request).await;
                ("unblock", client.call("unblock", asked, rpc).await?.change)
            }
            Self::Pin(asked) => {
                let rpc = async |admin: &mut Admin, request| admin.pin(request).await;
                ("pin", client.call("pin", asked, rpc).await?.change)
            }
            Self::Unpin(asked) => {
                let rpc = async |admin: &mut Admin, request| admin.unpin(request).await;
                ("unpin", client.call("unpin", asked, rpc).await?.change)
            }
            Self::Barrier => {
                let rpc = async |admin: &mut Admin, request| admin.barrier(request).await;
                ("barrier", client.call("barrier", BarrierRequest {}, rpc).await?.change)
            }
        };
        client.present(what, change, "no change")
    }
}

/// Shows the receipt of a change.
pub(super) async fn receipt(
    client: &mut Client,
    output: &Output,
    args: &ReceiptArgs,
) -> Result<CommandOutcome, Failure> {
    const WHAT: &str = "the receipt";
    if args.wait.wait {
        return receipt::settled(client, output, &args.change, &args.wait, None).await;
    }
    let question = GetReceiptRequest { change_id: args.change.clone() };
    let rpc = async |admin: &mut Admin, request| admin.get_receipt(request).await;
    let answer = client.call(WHAT, question, rpc).await?;
    let receipt = client.present(WHAT, answer.receipt, "no receipt")?;
    receipt::print(output, &receipt)?;
    Ok(receipt::outcome(Some(&receipt)))
}

/// Files, if anything is said of them.
fn selector(args: &SelectorArgs) -> Option<FileSelector> {
    let SelectorArgs { vault, owner, tag, prefix, pattern } = args.clone();
    let is_given = [&vault, &owner, &tag, &prefix, &pattern].iter().any(|option| option.is_some());
    is_given.then(|| FileSelector {
        vault: vault.unwrap_or_default(),
        owner: owner.unwrap_or_default(),
        tag: tag.unwrap_or_default(),
        prefix: prefix.unwrap_or_default(),
        pattern: pattern.unwrap_or_default(),
    })
}
