//! What is withheld: listed, and taken from a denylist.
//!
//! Of a denylist, what is withheld already is left as it is, so an import that broke off is made once more, and goes on where
//! it was: it needs no token.

use std::{collections::BTreeMap, sync::Arc};

use tokio::task::spawn_blocking;
use wcdn_proto::{
    Denylist, DenylistReader, InvalidLine, ListedUrl, RemovalTarget, VaultUrl,
    pb::admin::v1 as admin,
};
use wcdn_store::log::model::Action;

use super::{append, note_refused, urls, urls::UrlContext};
use crate::{
    auth::{Caller, Operation},
    ops::{page::PageBuilder, parse, parse::MAX_BLOCKED},
    records::Records,
    refusal::{Refusal, Violation},
};

/// Maximum number of damaged lines in a response.
const MAX_REPORTED: usize = 100;

pub async fn list(
    records: &Records,
    _: &Caller,
    request: admin::ListBlocksRequest,
) -> Result<admin::ListBlocksResponse, Refusal> {
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    while let Some(rows) = page.next_batch_size() {
        let blocks = records.store.list_blocks(page.cursor(), rows).await?;
        page.extend(blocks.into_iter().map(|blocked| {
            let item = admin::BlockedId {
                id: blocked.content.id().to_string(),
                cid: blocked.content.cid().map(ToString::to_string).unwrap_or_default(),
                reason: blocked.reason,
                by: blocked.by,
                blocked_at_ms: blocked.at_ms,
            };
            (blocked.content.id().to_vec(), item)
        }));
    }
    let (blocks, next_page_token) = page.finish();
    Ok(admin::ListBlocksResponse { blocks, next_page_token })
}

pub async fn import(
    records: &Records,
    urls: &UrlContext,
    caller: &Caller,
    request: admin::ImportBlocksRequest,
) -> Result<admin::ImportBlocksResponse, Refusal> {
    let admin::ImportBlocksRequest { list, reason, dry_run, lenient } = request;
    let reason = parse::text("reason", reason)?.into();
    if list.is_empty() {
        return Err(Refusal::invalid("list", "is empty; send one ID per line"));
    }
    // A hundred thousand lines take a while.
    let list = spawn_blocking(move || read(&list, lenient)).await;
    let (mut list, listed) = list.expect("reading a list does not panic, and is not aborted")?;

    let unresolved = add_urls(urls, caller, &mut list, listed, lenient).await?;
    let (new, already) = lacking(records, &list, &reason).await;
    let mut response = summary(&list, new.len(), already);
    response.damaged += unresolved.len() as u64;
    response.damaged_lines.extend(unresolved);
    response.damaged_lines.truncate(MAX_REPORTED);
    let most = records.log.most().blocks;
    if records.log.state().read().blocks().len() + new.len() > most {
        let refusal = Refusal::BlocksFull { most };
        note_refused(
            records,
            const { Operation::ImportBlocks.audit_action() },
            caller.author(),
            &refusal,
        );
        return Err(refusal);
    }
    if !dry_run {
        for ids in new.chunks(MAX_BLOCKED) {
            let action = Action::Block { ids: ids.to_vec(), is_listed: true };
            response.changes.push(append(records, action, caller, None).await?);
        }
    }
    Ok(response)
}

/// Adds the content behind the list's URLs to it. With `lenient`, returns the lines that did not resolve.
async fn add_urls(
    urls: &UrlContext,
    caller: &Caller,
    list: &mut Denylist,
    listed: Vec<ListedUrl>,
    lenient: bool,
) -> Result<Vec<admin::DamagedLine>, Refusal> {
    let mut unresolved = Vec::new();
    let texts = Vec::from_iter(listed.iter().map(|it| it.url.expose_with_rest()));
    let mut outcomes = BTreeMap::from_iter(Box::pin(urls.resolve(caller, &texts)).await?);
    for (n, ListedUrl { line, url, reason }) in listed.into_iter().enumerate() {
        let contents = match outcomes.remove(&n) {
            Some(Ok(resolved))
                if resolved.is_by_host
                    && reason.split(' ').next().and_then(VaultUrl::with_host).is_some() =>
            {
                Err(InvalidLine::IdInReason.to_string())
            }
            // Third-party lists have foreign hosts, and any tenant can give a vault the name of one.
            Some(Ok(resolved))
                if lenient && !resolved.is_by_host && VaultUrl::parse(url.expose()).is_none() =>
            {
                Err(InvalidLine::Unknown.to_string())
            }
            Some(Ok(resolved)) => Ok(resolved.contents),
            Some(Err(problem)) => Err(format!("the URL {problem}")),
            None if list.not_served.add_url(&url) => continue,
            None => {
                RemovalTarget::named(url.expose()).map(|id| vec![id]).map_err(|it| it.to_string())
            }
        };
        let contents = contents.unwrap_or_else(|problem| {
            let text = urls::redacted(url.expose());
            unresolved.push(admin::DamagedLine { number: line, text, problem });
            Vec::new()
        });
        for content in contents {
            match content {
                RemovalTarget::Walrus(id) => list.blocks.insert(id, reason.clone()),
                RemovalTarget::Ipfs(cid) => list.cids.insert(cid, reason.clone()),
            };
        }
    }
    if lenient || unresolved.is_empty() {
        return Ok(unresolved);
    }
    let violation = |line: &admin::DamagedLine| Violation {
        field: format!("line {}", line.number),
        problem: format!("is {:?}: {}", line.text, line.problem),
    };
    Err(Refusal::Invalid {
        violations: unresolved.iter().take(MAX_REPORTED).map(violation).collect(),
    })
}

fn read(list: &[u8], lenient: bool) -> Result<(Denylist, Vec<ListedUrl>), Refusal> {
    let mut reader = DenylistReader::with_hosts();
    let read = reader.push(list).and_then(|()| reader.end_with_urls());
    let (list, urls) = read.map_err(|error| Refusal::invalid("list", error.to_string()))?;
    if list.damaged == 0 || lenient {
        let problem = "contains no entries; check that the right list was downloaded";
        return if list.is_none() && urls.is_empty() {
            Err(Refusal::invalid("list", problem))
        } else {
            Ok((list, urls))
        };
    }
    let violation = |line: &wcdn_proto::DamagedLine| Violation {
        field: format!("line {}", line.number),
        problem: format!("is {:?}: {}", line.text, line.problem),
    };
    Err(Refusal::Invalid { violations: list.damaged_lines.iter().map(violation).collect() })
}

/// What is not withheld yet, each for its reason, and how many ids are.
async fn lacking(
    records: &Records,
    list: &Denylist,
    reason: &Arc<str>,
) -> (Vec<(RemovalTarget, Arc<str>)>, usize) {
    // What another control plane was given a moment ago is known here, too.
    records.log.look().await;
    let state = records.log.state().read();
    let new = list.denied().filter(|(named, _)| !state.blocks().contains(&named.id()));
    let because = |own: &str| if own.is_empty() { Arc::clone(reason) } else { Arc::from(own) };
    let new: Vec<_> = new.map(|(named, own)| (named, because(own))).collect();
    let already = list.denies() - new.len();
    (new, already)
}

fn summary(list: &Denylist, blocked: usize, already: usize) -> admin::ImportBlocksResponse {
    let line = |line: &wcdn_proto::DamagedLine| admin::DamagedLine {
        number: line.number,
        text: line.text.clone(),
        problem: line.problem.to_string(),
    };
    admin::ImportBlocksResponse {
        changes: Vec::new(),
        lines: list.lines,
        blocked: blocked as u64,
        already: already as u64,
        allowed: list.allowed,
        not_served: Some(admin::NotServedLines {
            ipfs: list.not_served.ipfs,
            ipns: list.not_served.ipns,
            hashed: list.not_served.hashed,
        }),
        damaged: list.damaged,
        damaged_lines: list.damaged_lines.iter().map(line).collect(),
    }
}
