//! The summary of an upload, on standard error.

use wcdn_proto::pb::admin::v1::{File, VersionState};

use super::{UploadResults, cost::StoragePurchases, is_failed, waiting};
use crate::{
    commands::files::print::{BLOB_URLS, ENCRYPTED_BLOB_URLS, path, pin_hint, url_by_name},
    output::{Output, complain},
    text::{self, bytes, count, wal},
};

/// Offers the signed URL before the table shows the public ones, for a vault that is not public.
pub(super) fn print_signed_url(output: &Output, results: &UploadResults) {
    if let Some((first, url_or_hint)) = results.files.first().zip(results.signed_url.as_ref()) {
        let mut versions = results.files.iter().filter_map(|file| file.current.as_ref());
        if versions.all(|version| version.server_side_encryption) {
            complain(&format!("blob URLs (/cdn/ID) are {ENCRYPTED_BLOB_URLS}"));
            return;
        }
        // On a terminal the table has no URLs, and the summary ends with the signed one.
        if !output.is_interactive() {
            complain(&format!("{} is not public; share by signed URL: {url_or_hint}", first.vault));
        }
        complain(&format!("blob URLs (/cdn/ID) are {BLOB_URLS}"));
    }
}

/// Prints the files, bytes, cost, expiry date and URL.
pub(super) fn print(output: &Output, results: &UploadResults, excluded: usize) {
    let Some(first) = results.files.first() else { return };
    // The result of a single file already has its name, size and URL.
    let is_single = single_file(output, results).is_some();
    let vault = text::quoted(&first.vault);
    let size =
        results.files.iter().filter_map(|file| file.current.as_ref()).map(|it| it.size).sum();
    let files = count(results.files.len() as u64, "file");
    let mut parts = vec![format!("uploaded {files} ({}) to {}", bytes(size), first.vault)];
    let versions = results.files.iter().filter_map(|file| file.current.as_ref());
    let unstored = versions.filter(|it| it.state() == VersionState::Failed).count();
    for (number, label) in [
        (unstored, "failed to reach Walrus"),
        (results.already_stored.len(), "already stored"),
        (results.failed.len() + results.held_pages.len(), "not uploaded"),
        (excluded, "excluded"),
        (results.trashed.as_ref().map_or(0, Vec::len), "moved to the trash"),
    ] {
        if number > 0 {
            parts.push(format!("{number} {label}"));
        }
    }
    if !is_single || parts.len() > 1 {
        complain(&parts.join("; "));
    }
    let new = results.files.iter().filter(|file| !results.already_stored.contains(&file.id));
    let purchases =
        StoragePurchases::new(new.filter_map(|file| file.current.as_ref()), results.terms);
    complain(&format!("cost: {}", purchases.describe()));
    let renewal = match results.terms.map(|terms| terms.renew) {
        Some(true) => "; the vault renews its files automatically".to_owned(),
        Some(false) if results.terms.is_some_and(|terms| terms.frost_per_mib > 0) => {
            format!("; to renew automatically, run: wcdn vaults update {vault} --renew")
        }
        _ => String::new(),
    };
    complain(&format!("expires: {}{renewal}", describe_expiry(results)));
    if !is_single {
        complain(&describe_url(results, first));
    }
    if let Some((unbatched, batched)) = purchases.batching_savings() {
        complain(&format!(
            "hint: with batching these files would cost about {} instead of {}; for future uploads, run: \
             wcdn vaults update {vault} --batch",
            wal(batched),
            wal(unbatched)
        ));
    }
}

/// Returns the only uploaded file, if its name, size and URL replace the table.
pub(super) fn single_file<'a>(output: &Output, results: &'a UploadResults) -> Option<&'a File> {
    let [file] = results.files.as_slice() else { return None };
    (!output.is_json() && !output.shows_details() && !is_failed(file)).then_some(file)
}

/// Describes the earliest expiry of the files.
fn describe_expiry(results: &UploadResults) -> String {
    let versions = results.files.iter().filter_map(|file| file.current.as_ref());
    let stored: Vec<_> = versions.filter(|it| it.state() == VersionState::Certified).collect();
    let is_pending = results.files.iter().any(waiting::is_in_progress);
    let forecast = results.terms.map(|terms| terms.ends_at_ms).filter(|_| is_pending);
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

pub(super) fn describe_url(results: &UploadResults, first: &File) -> String {
    if let Some(url_or_hint) = &results.signed_url {
        return format!("signed URL: {url_or_hint}");
    }
    if let Some(hint) = results.files.iter().find_map(pin_hint) {
        return format!("URL: {hint}");
    }
    let is_pending = results.files.iter().any(waiting::is_in_progress);
    let pending_note = if is_pending && !results.terms.is_some_and(|terms| terms.serves_pending) {
        " (live once stored)"
    } else {
        ""
    };
    let named_url = url_by_name(first);
    if named_url.is_empty() {
        return format!(
            "URL: not known, because no edge is connected; see: wcdn files show {}",
            text::quoted(&path(first))
        );
    }
    let is_one_asset = results.files.len() == 1 && !first.name.ends_with("index.html");
    match results.files.len() {
        _ if !is_one_asset && results.terms.is_some_and(|terms| terms.site) => {
            format!("site URL: {}{pending_note}", site_url(results, first))
        }
        1 => format!("URL: {named_url}{pending_note}"),
        _ => format!("URL of the first file: {named_url}{pending_note}"),
    }
}

/// Returns the URL of the folder with the topmost uploaded `index.html`, or else of the vault.
fn site_url<'a>(results: &'a UploadResults, first: &'a File) -> &'a str {
    let folders =
        results.files.iter().filter_map(|file| url_by_name(file).strip_suffix("index.html"));
    let named_url = url_by_name(first);
    let root = named_url.rmatch_indices('/').nth(first.name.matches('/').count());
    let root = root.and_then(|(at, _)| named_url.get(..=at)).unwrap_or(named_url);
    folders.filter(|url| url.ends_with('/')).min_by_key(|url| url.len()).unwrap_or(root)
}
