//! One line of a list: what it names, and what it says of it.

use wcdn_ipfs::InvalidCid;

use super::columns::{self, ColumnLayout};
use crate::{
    InvalidContentId, RemovalTarget, VaultUrl,
    content_ref::{self, ContentRef, UnsupportedRef},
    written,
};

/// Characters of what is said of an item, as of any block.
const MAX_REASON: usize = 500;

/// What a line says.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Line {
    /// It is blank.
    Nothing,
    /// It is for people.
    Remark,
    /// A header ends.
    Mark,
    /// It names the columns of the lines below it.
    Columns(ColumnLayout),
    /// It names this.
    Items(Vec<Item>),
}

/// What is said of one thing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Item {
    /// It is to be withheld, for this reason.
    Deny(RemovalTarget, String),
    /// The content behind this URL is to be blocked, for this reason.
    DenyUrl(VaultUrl, String),
    /// It is not.
    Allow(RemovalTarget),
    /// No edge serves it.
    NotServed(UnsupportedRef),
}

/// Why a line or a name makes no sense.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidLine {
    /// Its id is damaged.
    #[error(transparent)]
    Id(#[from] InvalidContentId),
    /// It is a path or a URL, and none of content.
    #[error(
        "unrecognized path or URL; use an ID, /walrus/ID, or an edge or aggregator path or URL"
    )]
    Unknown,
    /// It is no content.
    #[error(
        "IPNS names and hashed blocklist entries (//HASH) are not supported; use the content's CID or blob ID"
    )]
    Elsewhere,
    /// Its CID is damaged, or nothing can be checked by it.
    #[error(transparent)]
    Cid(#[from] InvalidCid),
    /// Something in a folder of IPFS.
    #[error(
        "an IPFS path is not accepted here; use the file's own CID, which is the last CID in the X-Ipfs-Roots \
         response header"
    )]
    IpfsPath,
    /// Content of IPFS, where a blob is wanted.
    #[error(
        "IPFS content can only be purged, blocked and unblocked; for other operations, upload the file and \
         use its blob ID"
    )]
    Ipfs,
    /// A file of a quilt, by its name.
    #[error(
        "a file in a Walrus bundle (a quilt) must be specified by its own ID, not by name; /v1/quilts/ID/patches \
         lists the ID of each file"
    )]
    FileName,
    /// A file by its name in a vault.
    #[error(
        "a named or signed URL is not accepted here; use the blob ID, which `wcdn files show VAULT/NAME` prints"
    )]
    VaultName,
    /// An object.
    #[error("a Sui object ID is not accepted here; use the ID of the blob that the object holds")]
    Object,
    /// What is said of an item has an id in it.
    #[error(
        "the line mixes several IDs with other text; write one ID per line, or remove the other text"
    )]
    IdInReason,
    /// The id stands behind something else.
    #[error(
        "the line does not start with an ID; put the ID first, or start the list with a row of column names, \
         such as \"reason,id\""
    )]
    Column,
    /// A quote is open where the line ends.
    #[error("the line has an unclosed quote; the reason for a block must fit on one line")]
    Quote,
    /// More is said of an item than is kept.
    #[error("the reason for the block is {count} characters long; the maximum is {MAX_REASON}")]
    LongReason {
        /// Characters.
        count: usize,
    },
    /// What is said of an item cannot be shown.
    #[error("the reason contains control characters")]
    Control,
    /// A header ends where there can be none.
    #[error(
        "unexpected \"---\" line; it may appear only once, before the list's first entry and within the first 1 \
         MiB"
    )]
    Mark,
    /// The header says that the format is another one.
    #[error("unsupported list format version; only version 1 is supported")]
    Version,
    /// It is longer than a line may be.
    #[error("the line is longer than {} MiB", super::MAX_LINE >> 20)]
    TooLong,
    /// It is no text.
    #[error("the line is not valid UTF-8 or UTF-16; save the list as UTF-8")]
    NotUtf8,
    /// Text after a URL or a name may be a note or a part of it.
    #[error(
        "cannot determine where the URL or name ends; put it in double quotes, with any note after the closing quote"
    )]
    AmbiguousName,
}

/// Reads a line below one that named `columns`, if there was any.
/// `is_above` says that nothing was named yet: only there columns get their names, or a damaged row would rename them.
pub(super) fn parse(
    line: &str,
    columns: Option<&ColumnLayout>,
    is_above: bool,
    keeps_hosts: bool,
) -> Result<Line, InvalidLine> {
    let line = line.trim_start_matches(|c: char| c.is_whitespace() || written::is_invisible(c));
    let line =
        line.trim_end_matches(|c: char| c.is_whitespace() || matches!(c, '\u{feff}' | '\u{200b}'));
    if columns::is_blank(line) {
        return Ok(Line::Nothing);
    }
    if let Some(rest) = line.strip_prefix('#') {
        // In a table that does not start with its IDs, `#` can be part of a cell, such as a ticket number.
        if let Some(Ok(item)) =
            columns.filter(|it| !it.starts_with_id()).map(|it| it.parse_row(line, keeps_hosts))
        {
            return Ok(Line::Items(vec![item]));
        }
        // A table may number its rows, and call that column so.
        let is_numbered = rest.trim_start().starts_with(columns::SEPARATORS);
        let is_head = |head: &ColumnLayout| {
            is_above && (is_numbered || !rest.starts_with(' ') && !head.starts_with_id())
        };
        return Ok(ColumnLayout::from_header(line)
            .filter(is_head)
            .map_or(Line::Remark, Line::Columns));
    }
    if line == "---" {
        return Ok(Line::Mark);
    }
    // Where columns have names, another id on the line is something else.
    let is_row = columns.is_some() && line.contains(columns::SEPARATORS);
    // Several ids may have one remark.
    let several = || {
        let all = RemovalTarget::all_named(line.split_once(" #")?.0)?;
        Some(all).filter(|all| all.len() > 1)
    };
    let all = RemovalTarget::all_named(line).or_else(several);
    let all = all.filter(|all| columns.is_none() || all.len() == 1 && !is_row);
    if let Some(all) = all {
        let items = content_ref::split_words(line).zip(all).map(|(word, id)| {
            match VaultUrl::with_host(word).filter(|_| keeps_hosts) {
                Some(url) => Item::DenyUrl(url, String::new()),
                None => Item::Deny(id, String::new()),
            }
        });
        return Ok(Line::Items(items.collect()));
    }
    let read = match columns {
        Some(columns) => columns.parse_row(line, keeps_hosts),
        None => row(line, keeps_hosts),
    };
    match read {
        Ok(item) => Ok(Line::Items(vec![item])),
        Err(problem) => {
            ColumnLayout::from_header(line).filter(|_| is_above).map(Line::Columns).ok_or(problem)
        }
    }
}

/// Whether a line of a header says so.
pub(super) fn names_another_version(line: &str) -> bool {
    line.strip_prefix("version:").is_some_and(|version| version.trim() != "1")
}

/// An item, and what follows it: after white space words, or a remark behind `#`; after a comma, a semicolon, a tab or
/// `|` the other cells of a table.
fn row(line: &str, keeps_hosts: bool) -> Result<Item, InvalidLine> {
    let (first, rest) = columns::split_first_cell(line)?;
    let between = rest.trim_start_matches(' ').chars().next();
    let Some(separator) = between.filter(|c| columns::SEPARATORS.contains(c)) else {
        return item(&first, words(rest), keeps_hosts);
    };
    let cells = columns::split_cells(line, separator)?;
    let others = cells.iter().skip(1).filter(|cell| !cell.is_empty());
    let others: Vec<&str> = others.map(String::as_str).collect();
    match separator {
        '\t' => item(&first, words(&others.join(" ")), keeps_hosts),
        _ => item(&first, &others.join(", "), keeps_hosts),
    }
}

/// What is said of an item: hints of the format, or words. Another `#` begins a remark.
fn words(said: &str) -> &str {
    if said.trim_start().starts_with('#') { "" } else { said }
}

/// What is named, and why.
pub(super) fn item(name: &str, said: &str, keeps_hosts: bool) -> Result<Item, InvalidLine> {
    let name = written::trim_pasted_text(name);
    let whole = VaultUrl::with_host(name).filter(|_| keeps_hosts);
    if let Some(url) = whole.or_else(|| VaultUrl::parse(name)) {
        // Public denylists have many gateway URLs, which are skipped unless their host is a site's.
        if matches!(content_ref::parse_ref(name), Ok(ContentRef::Unsupported(_))) {
            return Ok(Item::DenyUrl(url, reason(said, None).unwrap_or_default()));
        }
        let by_path = RemovalTarget::named(name).ok();
        let is_page = by_path.is_none() && VaultUrl::parse(name).is_none();
        if is_page && RemovalTarget::within(said).next().is_some() {
            return Err(InvalidLine::Column);
        }
        // A second URL on the line would otherwise be stored as the reason, and never be blocked.
        let has_named_url = said.contains("/cdn/n/") || said.contains("/cdn/l/");
        if (by_path.is_none() && has_named_url)
            || (is_page && said.split_whitespace().next().and_then(VaultUrl::with_host).is_some())
        {
            return Err(InvalidLine::IdInReason);
        }
        return Ok(Item::DenyUrl(url, reason(said, by_path.as_ref())?));
    }
    let allowed = name.strip_prefix('!');
    let named = content_ref::parse_ref(allowed.unwrap_or(name)).map_err(|problem| {
        if RemovalTarget::within(said).next().is_some() { InvalidLine::Column } else { problem }
    })?;
    Ok(match (named, allowed) {
        (ContentRef::Content(content), None) => {
            let reason = reason(said, Some(&content))?;
            Item::Deny(content, reason)
        }
        (ContentRef::Content(content), Some(_)) if names_another(said, Some(&content)) => {
            return Err(InvalidLine::IdInReason);
        }
        (ContentRef::Content(content), Some(_)) => Item::Allow(content),
        (ContentRef::Unsupported(kind), _) => Item::NotServed(kind),
    })
}

fn reason(said: &str, of: Option<&RemovalTarget>) -> Result<String, InvalidLine> {
    let reason = VaultUrl::redact(said).split_whitespace().collect::<Vec<_>>().join(" ");
    let count = reason.chars().count();
    if count > MAX_REASON {
        return Err(InvalidLine::LongReason { count });
    }
    if reason.contains(char::is_control) {
        return Err(InvalidLine::Control);
    }
    if names_another(&reason, of) {
        return Err(InvalidLine::IdInReason);
    }
    Ok(reason)
}

/// Whether what is said of something names something else, which nobody would act upon. The same once more, such as its URL,
/// does not. Neither does a CID behind an id of Walrus: lists say so where a copy is.
fn names_another(said: &str, of: Option<&RemovalTarget>) -> bool {
    RemovalTarget::within(said).any(|named| match named.zip(of) {
        Some((named, of)) => named != *of && (named.cid().is_none() || of.cid().is_some()),
        None => true,
    })
}
