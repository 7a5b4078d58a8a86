//! Receipts: waiting for one, and printing it.

use std::io;

use tokio::time::{Duration, MissedTickBehavior, interval, timeout};
use wcdn_proto::pb::admin::v1::{Change, Receipt, WatchReceiptRequest};

use crate::{
    args::WaitArgs,
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain},
    progress::Progress,
    text,
};

mod document;
mod table;

pub(crate) use document::{ChangeDocument, Committed, ReceiptDocument};

/// The receipt of one change, as it grows.
#[derive(Debug)]
struct Wait<'a> {
    client: &'a mut Client,
    change: &'a str,
    progress: Progress,
    receipt: Option<Receipt>,
}

/// Why waiting came to an end.
#[derive(Debug)]
enum Ended {
    Settled,
    Elapsed,
    Interrupted,
}

/// Prints a change that was committed, and its receipt if it is to be waited for.
pub(crate) async fn committed(
    client: &mut Client,
    output: &Output,
    change: Change,
    wait: &WaitArgs,
) -> Result<CommandOutcome, Failure> {
    announce(output, &change, wait.wait)?;
    if wait.wait {
        return settled(client, output, &change.id, wait, Some(&change)).await;
    }
    if output.is_json() {
        output.document(&Committed::from(&change))?;
    }
    Ok(CommandOutcome::Done)
}

/// Prints a committed change. By default, an awaited change prints nothing, because its result follows.
pub(crate) fn announce(output: &Output, change: &Change, is_awaited: bool) -> io::Result<()> {
    if output.is_json() || is_awaited && !output.shows_details() {
        return Ok(());
    }
    if output.is_quiet() {
        return output.line(&text::plain(&change.id));
    }
    let details = match wcdn_json::position(change.last).filter(|_| change.committed_at_ms > 0) {
        _ if !output.is_verbose() => String::new(),
        Some(position) => format!(" (change {}, log position {position})", change.id),
        None => format!(" (change {})", change.id),
    };
    let hint = if is_awaited { String::new() } else { format!("; {}", check_hint(&change.id)) };
    output.remark(&format!("{}{details}{hint}", capitalize(&sentence(change))))
}

/// Waits for the receipt of a change, and prints it as far as it came.
pub(crate) async fn settled(
    client: &mut Client,
    output: &Output,
    change: &str,
    wait: &WaitArgs,
    committed: Option<&Change>,
) -> Result<CommandOutcome, Failure> {
    let show = |receipt: Option<&Receipt>| match (receipt, committed) {
        (Some(_), Some(_)) if output.is_quiet() && !output.is_json() => Ok(()),
        (Some(receipt), _) => print(output, receipt),
        (None, Some(change)) if output.is_json() => output.document(&Committed::from(change)),
        (None, _) => Ok(()),
    };
    follow_and_show(client, output, change, wait, show).await.inspect_err(|failure| {
        if committed.is_some() {
            report_unconfirmed(output, change, failure);
        }
    })
}

/// Waits for the receipt of a change, and passes its latest state to `show` even if the wait fails.
pub(crate) async fn wait_and_show(
    client: &mut Client,
    output: &Output,
    change: &str,
    wait: &WaitArgs,
    show: impl FnOnce(Option<&Receipt>) -> io::Result<()>,
) -> Result<CommandOutcome, Failure> {
    let outcome = follow_and_show(client, output, change, wait, show).await;
    outcome.inspect_err(|failure| report_unconfirmed(output, change, failure))
}

/// Reports that an error ended only the wait, not the change. Scripts have the change in their output.
fn report_unconfirmed(output: &Output, change: &str, failure: &Failure) {
    if !output.is_json() && !output.is_quiet() && !failure.is_closed_pipe() {
        complain(&format!("the change was accepted, but is not confirmed; {}", check_hint(change)));
    }
}

async fn follow_and_show(
    client: &mut Client,
    output: &Output,
    change: &str,
    wait: &WaitArgs,
    show: impl FnOnce(Option<&Receipt>) -> io::Result<()>,
) -> Result<CommandOutcome, Failure> {
    let progress = Progress::new(output.is_quiet());
    progress.changed("waiting for the edges");
    let mut waiting = Wait { client, change, progress, receipt: None };
    let ended = waiting.follow(wait.timeout.duration()).await;
    waiting.progress.clear();
    let known = waiting.receipt.as_ref();
    show(known)?;
    let standing =
        known.map_or_else(|| "no acknowledgements received yet".to_owned(), table::standing);
    match ended? {
        Ended::Settled => {
            if !known.is_some_and(table::is_clean) && !output.is_json() {
                output.remark(&capitalize(&check_hint(change)))?;
            }
            Ok(outcome(known))
        }
        Ended::Elapsed => {
            let waited = wait.timeout;
            complain(&format!(
                "timed out after {waited} waiting for change {change}: {standing}; to keep waiting, run: wcdn \
                 edges receipt {change} --wait"
            ));
            Ok(CommandOutcome::Incomplete)
        }
        Ended::Interrupted => {
            complain(&format!(
                "interrupted, but change {change} continues: {standing}; {}",
                check_hint(change)
            ));
            Ok(CommandOutcome::Interrupted)
        }
    }
}

/// Prints a receipt as it stands.
pub(crate) fn print(output: &Output, receipt: &Receipt) -> io::Result<()> {
    let result = match receipt.change.as_ref().map(|change| change.kind.as_str()) {
        Some("purge") => "Purged",
        Some("block") => "Blocked",
        Some("unblock") => "Unblocked",
        Some("pin") => "Pinned",
        Some("unpin") => "Unpinned",
        _ => "Applied",
    };
    print_as(output, receipt, result)
}

/// Prints "`result` on 3 of 3 edges", after a row for each edge if one has a problem or the user asked for details.
pub(crate) fn print_as(output: &Output, receipt: &Receipt, result: &str) -> io::Result<()> {
    if output.is_json() {
        return output.document(&ReceiptDocument::from(receipt));
    }
    if output.shows_details() || !table::is_clean(receipt) {
        output.table(&table::of(receipt))?;
    }
    output.remark(&table::summary(receipt, result, output.is_verbose()))
}

/// What a receipt means for scripts.
pub(crate) fn outcome(receipt: Option<&Receipt>) -> CommandOutcome {
    let is_complete = receipt.is_some_and(|receipt| receipt.complete);
    if is_complete { CommandOutcome::Done } else { CommandOutcome::Incomplete }
}

/// Describes a change that edges may not have applied yet.
fn sentence(change: &Change) -> String {
    let what = match change.kind.as_str() {
        "purge" if change.ids == 0 => "purge of everything".to_owned(),
        "origins" => "origin update".to_owned(),
        "file.delete" => "file deletion".to_owned(),
        "file.delete_version" => "version deletion".to_owned(),
        "barrier" => "ping".to_owned(),
        "names" => "edge update".to_owned(),
        kind @ ("purge" | "block" | "unblock" | "pin" | "unpin") => {
            format!("{kind} of {}", text::count(change.ids, "ID"))
        }
        "key.revoke" => "API key revocation".to_owned(),
        kind => kind.to_owned(),
    };
    if change.committed_at_ms == 0 {
        // Its count is still provisional.
        let what = if change.kind == "purge" { "purge" } else { &what };
        return format!("{what} is running in the background");
    }
    format!("{what} accepted")
}

fn check_hint(change: &str) -> String {
    format!("to check the edges, run: wcdn edges receipt {change}")
}

fn capitalize(sentence: &str) -> String {
    let mut letters = sentence.chars();
    letters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(letters).collect()
}

impl Wait<'_> {
    async fn follow(&mut self, limit: Duration) -> Result<Ended, Failure> {
        tokio::select! {
            biased;
            signal = tokio::signal::ctrl_c() => Ok(signal.map(|()| Ended::Interrupted)?),
            settled = timeout(limit, self.until_settled()) => match settled {
                Ok(settled) => settled.map(|()| Ended::Settled),
                Err(_elapsed) => Ok(Ended::Elapsed),
            }
        }
    }

    /// Watches again after the control plane broke off: the change is in its log, and waits there. What
    /// bounds the tries is how long the caller is willing to wait.
    async fn until_settled(&mut self) -> Result<(), Failure> {
        loop {
            match self.watch().await {
                Ok(()) if self.receipt.as_ref().is_some_and(|receipt| receipt.settled) => {
                    return Ok(());
                }
                Err(failure) if !failure.may_heal() => return Err(failure),
                Ok(()) | Err(_) => self.client.turn().await,
            }
        }
    }

    /// One stream, to its end.
    async fn watch(&mut self) -> Result<(), Failure> {
        const WHAT: &str = "the receipt";
        let question = WatchReceiptRequest { change_id: self.change.to_owned() };
        let rpc = async |admin: &mut Admin, request| admin.watch_receipt(request).await;
        let mut stream = self.client.open(WHAT, question, rpc).await?;
        let mut seconds = interval(Duration::from_secs(1));
        seconds.set_missed_tick_behavior(MissedTickBehavior::Delay);
        seconds.tick().await;
        loop {
            tokio::select! {
                message = self.client.next(WHAT, &mut stream) => match message? {
                    Some(message) => {
                        let receipt = message.receipt;
                        let receipt = self.client.present(WHAT, receipt, "no receipt")?;
                        self.progress.changed(&table::standing(&receipt));
                        self.receipt = Some(receipt);
                    }
                    None => return Ok(()),
                },
                _ = seconds.tick() => {
                    if let Some(receipt) = &self.receipt {
                        self.progress.elapsed(&table::standing(receipt));
                    }
                }
            }
        }
    }
}
