//! Blocks of what a list names.
//!
//! The list is read to its end before anything is sent. Then it goes in pieces, one after the other: each is one
//! change, and the log writes one at a time. What is withheld already the control plane leaves as it is, so a
//! piece that may have been lost is sent once more, and a run that broke off is made once more.

use std::{io, iter::Peekable};

use serde::Serialize;
use wcdn_json::purge::denylist as json;
use wcdn_proto::{
    Denylist, ListedUrl, NotServed, RemovalTarget,
    pb::admin::v1::{Change, DamagedLine, ImportBlocksRequest, ImportBlocksResponse},
};

use crate::{
    args::ImportArgs,
    client::{Admin, Client},
    failure::Failure,
    ids::count_distinct,
    list::{self, InvalidList, Listed},
    outcome::CommandOutcome,
    output::{Output, complain},
    progress::Progress,
    receipt::{self, ChangeDocument},
    text,
};

const WHAT: &str = "the import";

/// As many as fit into one change.
const MAX_IDS: usize = 10_000;

/// Number of named or signed URLs per request.
const MAX_URLS: usize = 500;

/// Bytes of one piece: half of what a call may have.
const MAX_BYTES: usize = 4 << 20;

/// A list to be sent.
pub(in crate::commands) struct Import {
    list: Denylist,
    urls: Vec<ListedUrl>,
    reason: String,
    dry_run: bool,
    lenient: bool,
}

/// What came of it.
#[derive(Default)]
struct Done {
    changes: Vec<Change>,
    blocked: u64,
    already: u64,
    /// The number of URLs that did not resolve, and the first of them.
    unresolved: u64,
    unresolved_lines: Vec<DamagedLine>,
    /// Gateway URLs that the control plane skipped.
    not_served: NotServed,
}

/// What a list withholds, and why.
type Denied<'a> = Box<dyn Iterator<Item = (RemovalTarget, &'a str)> + Send + 'a>;

/// A list in pieces that can be sent.
struct Pieces<'a>(Peekable<Denied<'a>>);

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Document<'a> {
    lines: u64,
    ids: usize,
    blocked: u64,
    already: u64,
    allowed: u64,
    not_served: json::NotServed,
    damaged: u64,
    damaged_lines: Vec<LineDocument<'a>>,
    dry_run: bool,
    changes: Vec<ChangeDocument>,
}

/// Differs from REST, which has `number` for `line`.
#[derive(Debug, Serialize)]
struct LineDocument<'a> {
    line: u64,
    text: &'a str,
    problem: String,
}

impl Import {
    pub(in crate::commands) fn read(args: ImportArgs) -> Result<Self, InvalidList> {
        let ImportArgs { file, reason, dry_run, lenient } = args;
        let (list, urls) = list::whole(&file, lenient)?;
        Ok(Self { list, urls, reason, dry_run, lenient })
    }

    /// Sends it, and prints what came of it.
    pub(in crate::commands) async fn make(
        self,
        client: &mut Client,
        output: &Output,
    ) -> Result<CommandOutcome, Failure> {
        let progress = Progress::new(output.is_quiet());
        let sent = self.send(client, &progress).await;
        progress.clear();
        self.tell(output, &sent?)?;
        Ok(CommandOutcome::Done)
    }

    async fn send(&self, client: &mut Client, progress: &Progress) -> Result<Done, Failure> {
        let (mut done, mut sent, of) = (Done::default(), 0, self.list.denies() + self.urls.len());
        if !self.lenient && !self.dry_run {
            // An invalid URL in a later request must fail the import before anything is blocked.
            for urls in self.urls.chunks(MAX_URLS).skip(1) {
                self.surely(client, url_lines(urls), false, true).await?;
            }
        }
        // URLs go first, because only the control plane can tell whether they resolve.
        let urls =
            self.urls.chunks(MAX_URLS).map(|urls| (urls.len(), url_lines(urls), self.lenient));
        let (mut urls, mut ids) =
            (Vec::from_iter(urls), Pieces::of(&self.list).map(|(ids, piece)| (ids, piece, false)));
        // A short list is one change.
        if let [(count, lines, _)] = &mut urls[..]
            && of <= MAX_IDS
            && let Some((more, piece, _)) = ids.next()
        {
            *count += more;
            lines.push_str(&piece);
        }
        for (ids, piece, lenient) in urls.into_iter().chain(ids) {
            let answer = self.surely(client, piece, lenient, self.dry_run).await;
            let answer = answer.map_err(|failure| {
                match sent == 0 && failure.is_refused_for("INVALID_REQUEST") {
                    true => failure,
                    false => failure.partly(sent, of),
                }
            })?;
            sent += ids;
            progress.changed(&format!("{sent} of {} sent", text::count(of as u64, "ID")));
            done.unresolved += answer.damaged;
            let skipped = answer.not_served.unwrap_or_default();
            done.not_served.ipfs += skipped.ipfs;
            done.not_served.ipns += skipped.ipns;
            for line in answer.damaged_lines {
                complain(&text::plain(&format!("skipped: {} ({})", line.text, line.problem)));
                done.unresolved_lines.push(line);
            }
            done.changes.extend(answer.changes);
            done.blocked += answer.blocked;
            done.already += answer.already;
        }
        Ok(done)
    }

    fn not_served(&self, done: &Done) -> NotServed {
        let NotServed { ipfs, ipns, hashed } = self.list.not_served;
        NotServed { ipfs: ipfs + done.not_served.ipfs, ipns: ipns + done.not_served.ipns, hashed }
    }

    /// Sends a piece, and once more if it may have been lost.
    async fn surely(
        &self,
        client: &mut Client,
        piece: String,
        lenient: bool,
        dry_run: bool,
    ) -> Result<ImportBlocksResponse, Failure> {
        let request = ImportBlocksRequest {
            list: piece.into(),
            reason: self.reason.clone(),
            dry_run,
            lenient,
        };
        let rpc = async |admin: &mut Admin, request| admin.import_blocks(request).await;
        match client.call(WHAT, request.clone(), rpc).await {
            Err(failure) if failure.may_heal() => {
                client.turn().await;
                client.call(WHAT, request, rpc).await
            }
            answer => answer,
        }
    }

    fn tell(&self, output: &Output, done: &Done) -> io::Result<()> {
        if output.is_json() {
            return output.document(&self.document(done));
        }
        for change in &done.changes {
            receipt::announce(output, change, false)?;
        }
        output.remark(&self.summary(done))?;
        if self.list.damaged > 0 {
            complain(&format!("skipped: {}", Listed(&self.list)));
        }
        Ok(())
    }

    fn summary(&self, done: &Done) -> String {
        let verb = if self.dry_run { "would be blocked" } else { "newly blocked" };
        let mut said = format!("{} {verb}, {} already blocked", done.blocked, done.already);
        let NotServed { ipfs, ipns, hashed } = self.not_served(done);
        let others: Vec<String> =
            [(ipfs, "inside IPFS folders"), (ipns, "IPNS"), (hashed, "hashed")]
                .iter()
                .filter(|(count, _)| *count > 0)
                .map(|(count, kind)| format!("{count} {kind}"))
                .collect();
        if !others.is_empty() {
            said = format!("{said}; skipped unsupported entries: {}", others.join(", "));
        }
        let invalid = self.list.damaged + done.unresolved;
        if invalid > 0 {
            said = format!("{said}; {} skipped", text::count(invalid, "invalid line"));
        }
        said
    }

    fn document<'a>(&'a self, done: &'a Done) -> Document<'a> {
        let urls = self.urls.iter().map(|it| it.url.expose().to_owned());
        let ids = Vec::from_iter(self.list.denied().map(|(id, _)| id.to_string()).chain(urls));
        let unresolved = done.unresolved_lines.iter().map(|line| LineDocument {
            line: line.number,
            text: &line.text,
            problem: line.problem.clone(),
        });
        let Denylist { lines, allowed, damaged, damaged_lines, .. } = &self.list;
        let NotServed { ipfs, ipns, hashed } = self.not_served(done);
        Document {
            lines: *lines,
            ids: count_distinct(&ids).saturating_sub(
                usize::try_from(done.unresolved + done.not_served.count()).unwrap_or(usize::MAX),
            ),
            blocked: done.blocked,
            already: done.already,
            allowed: *allowed,
            not_served: json::NotServed { ipfs, ipns, hashed },
            damaged: damaged + done.unresolved,
            damaged_lines: damaged_lines
                .iter()
                .map(|line| LineDocument {
                    line: line.number,
                    text: &line.text,
                    problem: line.problem.to_string(),
                })
                .chain(unresolved)
                .collect(),
            dry_run: self.dry_run,
            changes: done.changes.iter().map(ChangeDocument::from).collect(),
        }
    }
}

/// Formats URLs and their reasons as CSV rows. Blank lines keep the line numbers in errors the same as in the file.
fn url_lines(urls: &[ListedUrl]) -> String {
    let cell = |text: &str| format!("\"{}\"", text.replace('"', "\"\""));
    let (mut lines, mut next) = (String::new(), 1);
    for listed in urls {
        lines.extend((next..listed.line).map(|_| '\n'));
        let url = listed.url.expose_with_rest();
        lines.push_str(&format!("{},{}\n", cell(&url), cell(&listed.reason)));
        next = next.max(listed.line) + 1;
    }
    lines
}

impl<'a> Pieces<'a> {
    fn of(list: &'a Denylist) -> Self {
        let denied: Denied<'a> = Box::new(list.denied());
        Self(denied.peekable())
    }
}

impl Iterator for Pieces<'_> {
    /// How many ids, and their lines.
    type Item = (usize, String);

    fn next(&mut self) -> Option<(usize, String)> {
        self.0.peek()?;
        let (mut ids, mut lines) = (0, String::new());
        while ids < MAX_IDS && lines.len() < MAX_BYTES {
            let Some((content, reason)) = self.0.next() else { break };
            lines.push_str(&format!("{}\n", Denylist::line(content, reason)));
            ids += 1;
        }
        Some((ids, lines))
    }
}
