//! Lets IDs that start with "-" be passed as positional arguments.

use std::ffi::OsString;

use wcdn_proto::ContentId;

/// Returns the arguments with IDs that look like options moved after "--".
///
/// One ID in 64 starts with "-", and pasting it should work. An option cannot be
/// mistaken for an ID: none has 43 or 50 characters of base64url.
pub(crate) fn escape_dash_ids(args: impl IntoIterator<Item = OsString>) -> Vec<OsString> {
    let mut args: Vec<OsString> = args.into_iter().collect();
    let end = args.iter().position(|arg| arg == "--").unwrap_or(args.len());
    // The value of --blob stays with its option.
    let mut is_value = false;
    let (ids, mut others): (Vec<_>, Vec<_>) = args.drain(..end).partition(|arg| {
        !std::mem::replace(&mut is_value, arg == "--blob") && looks_like_an_option(arg)
    });
    if ids.is_empty() {
        others.append(&mut args);
        return others;
    }
    others.push("--".into());
    others.extend(ids);
    others.extend(args.into_iter().skip(1));
    others
}

fn looks_like_an_option(arg: &OsString) -> bool {
    let id = arg.to_str().filter(|text| text.starts_with('-'));
    id.is_some_and(|text| text.parse::<ContentId>().is_ok())
}
