//! `wcdn sites protect` and `wcdn sites unprotect`.

use std::{
    io::{self, IsTerminal as _},
    path::Path,
};

use wcdn_proto::pb::admin::v1::{Site, SiteProtection, UpdateSiteRequest};

use super::{fetch_site, update};
use crate::{
    args::{WaitArgs, sites::ProtectSiteArgs},
    client::Client,
    commands::login::prompt_without_echo,
    failure::{Failure, SiteError, UploadError},
    files::read_text,
    outcome::CommandOutcome,
    output::{Output, complain},
    text::count,
};

/// Bytes of a password file that are read. The control plane's limit is lower.
const MAX_FILE_BYTES: u64 = 4_096;

pub(super) async fn protect(
    client: &mut Client,
    output: &Output,
    name: String,
    args: ProtectSiteArgs,
) -> Result<CommandOutcome, Failure> {
    let before = fetch_site(client, &name).await?;
    // The warning precedes the prompt, where the user can still cancel.
    match (before.protection(), args.previews_only) {
        (SiteProtection::Previews, false) => complain(
            "warning: the live site will need the password too; to keep it public, pass --previews-only",
        ),
        (SiteProtection::All, true) => complain(
            "warning: the live site will become public; to keep it protected, omit --previews-only",
        ),
        _ => {}
    }
    let Some(password) = read_password(args.password_file.as_deref()).await? else {
        return Ok(CommandOutcome::Interrupted);
    };
    let protection =
        if args.previews_only { SiteProtection::Previews } else { SiteProtection::All };
    let request = UpdateSiteRequest {
        site: name,
        protection: protection.into(),
        password: Some(password),
        ..UpdateSiteRequest::default()
    };
    let outcome = update(client, output, request, &args.wait).await?;
    if !before.server_side_encryption && !output.is_quiet() {
        complain(
            "from now on, this site's deploys are stored encrypted, even if you remove the password",
        );
    }
    Ok(outcome)
}

pub(super) async fn unprotect(
    client: &mut Client,
    output: &Output,
    site: String,
    wait: &WaitArgs,
) -> Result<CommandOutcome, Failure> {
    let request = UpdateSiteRequest {
        site,
        protection: SiteProtection::None.into(),
        ..UpdateSiteRequest::default()
    };
    let outcome = update(client, output, request, wait).await?;
    if !output.is_quiet() {
        complain(
            "the URLs of protected previews and earlier protected deploys return 404 until you set a password again",
        );
    }
    Ok(outcome)
}

/// Warns about the files that were published before the site was protected.
pub(super) fn warn_about_plain_text(site: &Site) {
    if site.plain_text_files > 0 {
        complain(&format!(
            "warning: earlier deploys published {} in plain text; that content stays readable on Walrus without a password",
            count(site.plain_text_files, "file")
        ));
    }
}

/// Returns the host names that require the password, for output. Empty if there are none.
pub(super) fn label(site: &Site) -> &'static str {
    match site.protection() {
        SiteProtection::Unspecified | SiteProtection::None => "",
        SiteProtection::Previews => "previews",
        SiteProtection::All => "all",
    }
}

/// Reads the password without its final line break. Returns `None` if the user interrupts the prompt.
async fn read_password(file: Option<&Path>) -> Result<Option<String>, Failure> {
    let text = match file {
        Some(path) => read_text(path, MAX_FILE_BYTES).map(Some),
        None if io::stdin().is_terminal() => prompt_without_echo("Password").await,
        None => return Err(SiteError::NoPassword.into()),
    };
    let path = file.unwrap_or(Path::new("standard input")).to_owned();
    let text = text.map_err(|cause| UploadError::Unreadable { path, cause })?;
    Ok(text.map(|text| text.trim_end_matches(['\r', '\n']).to_owned()))
}
