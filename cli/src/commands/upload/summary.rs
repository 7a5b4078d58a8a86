//! The summary of an upload, on standard error.

use wcdn_proto::pb::admin::v1::{File, VersionState};

use super::{UploadResults, cost::Purchases, waiting};
use crate::{
    commands::files::{
        print::{path, url_by_name},
        signed,
    },
    output::{Output, complain},
    text::{self, bytes, count, wal},
};

/// Columns that a line may take on a terminal, after the program's name.
const WIDTH: usize = 94;

/// Offers the signed URL before the table shows the public ones, for a vault that is not public.
pub(super) fn print_signed_url(output: &Output, done: &UploadResults) {
    if let Some((first, offer)) = done.files.first().zip(done.signed.as_ref()) {
        // On a terminal the table has no URLs, and the summary ends with the signed one.
        if !output.is_interactive() {
            complain(&format!("{} is not public; share by signed URL: {offer}", first.vault));
        }
        complain(&format!("blob URLs (/cdn/ID) are {}", signed::BLOB_URLS));
    }
}

/// Prints the files, bytes, cost, expiry date and URL.
pub(super) fn print(output: &Output, done: &UploadResults, excluded: usize) {
    let Some(first) = done.files.first() else { return };
    let show = |line: &str| match output.is_interactive() && line.len() > WIDTH {
        true => line.split("; ").for_each(complain),
        false => complain(line),
    };
    let vault = text::quoted(&first.vault);
    let size = done.files.iter().filter_map(|file| file.current.as_ref()).map(|it| it.size).sum();
    let files = count(done.files.len() as u64, "file");
    let mut line = format!("uploaded {files} ({}) to {}", bytes(size), first.vault);
    let versions = done.files.iter().filter_map(|file| file.current.as_ref());
    let unstored = versions.filter(|it| it.state() == VersionState::Failed).count();
    for (number, what) in [
        (unstored, "failed to reach Walrus"),
        (done.stored_before.len(), "already stored"),
        (done.failed.len() + done.withheld.len(), "not uploaded"),
        (excluded, "excluded"),
        (done.trashed.as_ref().map_or(0, Vec::len), "moved to the trash"),
    ] {
        if number > 0 {
            line = format!("{line}; {number} {what}");
        }
    }
    show(&line);
    let new = done.files.iter().filter(|file| !done.stored_before.contains(&file.id));
    let purchases = Purchases::new(new.filter_map(|file| file.current.as_ref()), done.terms);
    show(&format!("cost: {}", purchases.describe()));
    let renewal = match done.terms.map(|terms| terms.renew) {
        Some(true) => "; the vault renews its files automatically".to_owned(),
        Some(false) if done.terms.is_some_and(|terms| terms.frost_per_mib > 0) => {
            format!("; to renew automatically, run: wcdn vaults update {vault} --renew")
        }
        _ => String::new(),
    };
    show(&format!("expires: {}{renewal}", expiry(done)));
    show(&url(done, first));
    if let Some((apart, batched)) = purchases.batching_saves() {
        show(&format!(
            "hint: with batching these files would cost about {} instead of {}; for future uploads, run: \
             wcdn vaults update {vault} --batch",
            wal(batched),
            wal(apart)
        ));
    }
}

/// Describes the earliest expiry of the files.
fn expiry(done: &UploadResults) -> String {
    let versions = done.files.iter().filter_map(|file| file.current.as_ref());
    let stored: Vec<_> = versions.filter(|it| it.state() == VersionState::Certified).collect();
    let is_pending = done.files.iter().any(waiting::is_in_progress);
    let forecast = done.terms.map(|terms| terms.ends_at_ms).filter(|_| is_pending);
    let earliest = stored.iter().map(|it| it.ends_at_ms).chain(forecast).filter(|ms| *ms > 0).min();
    let time = earliest.and_then(text::time);
    let epoch = stored.iter().map(|it| it.end_epoch).filter(|epoch| *epoch > 0).min();
    match (time.as_deref().and_then(|time| time.split_once('T')), epoch) {
        (Some((date, _)), _) if is_pending => format!("about {date} (estimated)"),
        (Some((date, _)), _) => format!("about {date}"),
        (None, Some(epoch)) => format!("at epoch {epoch}; its date is not known"),
        (None, None) => "not known yet".to_owned(),
    }
}

fn url(done: &UploadResults, first: &File) -> String {
    if let Some(offer) = &done.signed {
        return format!("signed URL: {offer}");
    }
    let is_pending = done.files.iter().any(waiting::is_in_progress);
    let later = if is_pending { " (live once stored)" } else { "" };
    let named = url_by_name(first);
    if named.is_empty() {
        return format!(
            "URL: not known, because no edge is connected; see: wcdn files show {}",
            text::quoted(&path(first))
        );
    }
    match done.files.len() {
        _ if done.terms.is_some_and(|terms| terms.site) => {
            format!("site URL: {}{later}", site(done, first))
        }
        1 => format!("URL: {named}{later}"),
        _ => format!("URL of the first file: {named}{later}"),
    }
}

/// Returns the URL of the folder with the topmost uploaded `index.html`, or else of the vault.
fn site<'a>(done: &'a UploadResults, first: &'a File) -> &'a str {
    let folders = done.files.iter().filter_map(|file| url_by_name(file).strip_suffix("index.html"));
    let named = url_by_name(first);
    let root = named.rmatch_indices('/').nth(first.name.matches('/').count());
    let root = root.and_then(|(at, _)| named.get(..=at)).unwrap_or(named);
    folders.filter(|url| url.ends_with('/')).min_by_key(|url| url.len()).unwrap_or(root)
}
