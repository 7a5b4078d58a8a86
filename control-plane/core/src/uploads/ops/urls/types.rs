//! The media types that an upload URL accepts. The type that the holder declares is never used.

use std::ops::Range;

use futures_util::TryStreamExt as _;
use wcdn_config::MediaRange;
use wcdn_site::media_type::{
    Format, UNKNOWN_TYPE, can_run_scripts, canonical, directory_range, essence, is_in_range,
    is_script_name, is_text, of_extension,
};
use wcdn_store::{
    files::media_type::for_name,
    uploads::{Upload, urls::UploadUrl},
};

use crate::{
    refusal::Refusal,
    uploads::{UploadPipeline, media::SNIFF_LEN},
};

const MAX_RANGES: usize = 20;
const MAX_RANGE_LEN: usize = 100;

/// Largest container whose directory is inspected. An encrypted spool entry can only be read from its start.
const MAX_INSPECTED_BYTES: u64 = 256 << 20;

/// Validates media ranges, and returns them in lowercase.
pub(super) fn parse_ranges(ranges: &[String]) -> Result<Vec<String>, Refusal> {
    if ranges.len() > MAX_RANGES || ranges.iter().any(|range| range.len() > MAX_RANGE_LEN) {
        let problem = format!("must have at most {MAX_RANGES} entries of {MAX_RANGE_LEN} bytes");
        return Err(Refusal::invalid("types", problem));
    }
    let parse = |text: &String| match text.parse::<MediaRange>() {
        Ok(range) => Ok(range.to_string()),
        Err(error) => Err(Refusal::invalid("types", format!("has an {error}"))),
    };
    ranges.iter().map(parse).collect()
}

/// Returns the type with which to serve an upload. For an unfinished one, the result is provisional.
///
/// # Errors
/// [`Refusal::UploadUrlType`] if the URL does not allow it, and [`Refusal::UploadUrlForm`].
pub(super) async fn check_type(
    intake: &UploadPipeline,
    url: &UploadUrl,
    upload: &Upload,
) -> Result<String, Refusal> {
    let prefix = read(intake, upload, 0..upload.received.min(SNIFF_LEN as u64)).await?;
    let can_inspect =
        upload.length == Some(upload.received) && upload.received <= MAX_INSPECTED_BYTES;
    let directory = match directory_range(&prefix, upload.received).filter(|_| can_inspect) {
        Some(range) => Some(read(intake, upload, range).await?),
        None => None,
    };
    let media = served_type(&url.types, &prefix, directory.as_deref(), &url.name)?;
    // The directory of an unfinished archive can still change its type.
    if upload.length == Some(upload.received) {
        intake.0.media.check_selected_type(&prefix, &media, &url.name)?;
    }
    Ok(media)
}

async fn read(
    intake: &UploadPipeline,
    upload: &Upload,
    range: Range<u64>,
) -> Result<Vec<u8>, Refusal> {
    let mut chunks = intake.read_entries(vec![(upload.spool.clone(), range.end)]);
    let mut to_skip = usize::try_from(range.start).unwrap_or(usize::MAX);
    let mut bytes = Vec::new();
    while let Some(chunk) = chunks.try_next().await? {
        bytes.extend_from_slice(chunk.get(to_skip..).unwrap_or_default());
        to_skip = to_skip.saturating_sub(chunk.len());
    }
    Ok(bytes)
}

fn served_type(
    ranges: &[String],
    prefix: &[u8],
    directory: Option<&[u8]>,
    name: &str,
) -> Result<String, Refusal> {
    // A client can send a form under any `Content-Type`.
    if is_form(prefix) {
        return Err(Refusal::UploadUrlForm);
    }
    let format = Format::with_directory(prefix, directory);
    let by_name = of_extension(name, is_text(prefix)).map(str::to_ascii_lowercase);
    let candidates = if format.is_plain_text() {
        text_candidates(ranges, &format, name)
    } else if format.best() == UNKNOWN_TYPE && allows(ranges, UNKNOWN_TYPE) {
        // Any bytes are allowed, so the name decides. Otherwise it must not make them pass as an image.
        let served = for_name(UNKNOWN_TYPE, name);
        let is_safe = !can_run_scripts(&served) || exact_entry(ranges, &served).is_some();
        return if is_safe { Ok(served) } else { Err(type_refusal(ranges, prefix, &served)) };
    } else if format.detected() == "text/html"
        && by_name.as_deref().is_some_and(|it| it != "text/markdown")
    {
        // HTML under a name such as `a.jpg` or `a.html` is not Markdown.
        vec![format.detected().to_owned()]
    } else {
        content_candidates(ranges, &format, by_name)
    };
    let accepted = candidates.iter().find_map(|media| accepted_name(ranges, media));
    accepted.ok_or_else(|| type_refusal(ranges, prefix, &candidates[0]))
}

/// Returns the types to try for plain text, best first. Only a name or the URL can tell which kind of text it is.
fn text_candidates(ranges: &[String], format: &Format, name: &str) -> Vec<String> {
    let detected = if format.detected() == UNKNOWN_TYPE { "text/plain" } else { format.detected() };
    let named = essence(&for_name(detected, name)).to_ascii_lowercase();
    // A script must not pass as another kind of text.
    let is_named_as_text =
        of_extension(name, true).is_some_and(|it| format.can_be(it) || can_run_scripts(it));
    let mut candidates = vec![named];
    if !is_named_as_text {
        // The types of scripts are unregistered, such as `text/x-ruby`.
        let fits_name = |media: &str| !is_script_name(name) || media.starts_with("text/x-");
        let others = content_candidates(ranges, format, None);
        candidates
            .extend(others.into_iter().filter(|media| media != UNKNOWN_TYPE && fits_name(media)));
    }
    candidates
}

/// Returns the types that the content can have, best first: that of its name, its own, and then the URL's.
fn content_candidates(ranges: &[String], format: &Format, by_name: Option<String>) -> Vec<String> {
    let mut listed =
        Vec::from_iter(ranges.iter().filter(|it| !it.ends_with('*') && format.can_be(it)).cloned());
    listed.sort_by_key(|media| can_run_scripts(media));
    let by_name = by_name.filter(|media| format.can_be(media));
    by_name.into_iter().chain(format.types().map(str::to_owned)).chain(listed).collect()
}

/// Returns the name under which `ranges` allow a type.
fn accepted_name(ranges: &[String], media: &str) -> Option<String> {
    if let Some(entry) = exact_entry(ranges, media) {
        return Some(entry.to_owned());
    }
    let allowed = [canonical(media), media].into_iter().find(|it| allows(ranges, it));
    allowed.filter(|it| !can_run_scripts(it)).map(str::to_owned)
}

/// Returns the usual name of the entry that lists the format of `media`.
fn exact_entry<'a>(ranges: &'a [String], media: &str) -> Option<&'a str> {
    let media = canonical(media);
    let entries = ranges.iter().filter(|range| !range.ends_with('*')).map(|range| canonical(range));
    entries.filter(|entry| is_in_range(media, entry)).min_by_key(|entry| *entry != media)
}

fn allows(ranges: &[String], media: &str) -> bool {
    ranges.is_empty() || ranges.iter().any(|range| is_in_range(media, range))
}

/// Returns whether `prefix` is the start of a `multipart/form-data` body.
fn is_form(prefix: &[u8]) -> bool {
    let text = String::from_utf8_lossy(prefix).to_ascii_lowercase();
    let mut headers = text.lines().take_while(|line| !line.is_empty());
    text.starts_with("--") && headers.any(|line| line.starts_with("content-disposition: form-data"))
}

fn type_refusal(ranges: &[String], prefix: &[u8], media: &str) -> Refusal {
    let cause = match media {
        _ if prefix.is_empty() => "the file is empty".to_owned(),
        UNKNOWN_TYPE => "the file's format is not recognized".to_owned(),
        _ if can_run_scripts(media) && allows(ranges, media) => {
            format!("the file's type, {media}, can run scripts and needs an exact entry")
        }
        _ => format!("the file's type is {}", canonical(media)),
    };
    let allowed = match ranges {
        [] => "any type except HTML, SVG, XML and JavaScript".to_owned(),
        _ => ranges.join(", "),
    };
    Refusal::UploadUrlType { problem: format!("{cause}; this upload URL allows {allowed}") }
}

#[cfg(test)]
mod tests;
