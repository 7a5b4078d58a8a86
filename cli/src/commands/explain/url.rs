//! The response that a URL gets, its cause and the suggested fixes.

use std::io;

use tonic::Code;
use wcdn_proto::pb::admin::v1::{ExplainUrlRequest, ExplainUrlResponse};

use crate::{
    client::{Admin, Client},
    failure::Failure,
    output::{Output, print_warning},
    text::plain,
};

/// Requests the explanation. A failure is only a warning, because the cache status needs another scope and may still work.
pub(super) async fn request(client: &mut Client, url: String) -> Option<ExplainUrlResponse> {
    let rpc = async |admin: &mut Admin, request| admin.explain_url(request).await;
    match client.call("explain", ExplainUrlRequest { url }, rpc).await {
        Ok(explanation) => Some(explanation),
        // The control plane is older than this CLI.
        Err(Failure::Refused { status, .. }) if status.code() == Code::Unimplemented => None,
        Err(failure) => {
            print_warning(&format!("cannot explain the URL's status: {}", failure.line()));
            None
        }
    }
}

pub(super) fn print(output: &Output, found: &ExplainUrlResponse) -> io::Result<()> {
    let field = |label: &str, value: &str| match value.trim() {
        "" => Ok(()),
        value => output.line(&format!("{label:<10}{}", plain(value))),
    };
    for redirect in &found.redirects {
        field(
            "redirect",
            &format!("{} from {}  {}", redirect.status, redirect.url, redirect.rule),
        )?;
    }
    field("url", &found.url)?;
    match found.status {
        0 => field("status", "unknown")?,
        status => field("status", &format!("{status} {}", found.code))?,
    }
    field("edge", &found.edge)?;
    field("site", &found.site)?;
    field("deploy", &found.deploy)?;
    field("vault", &found.vault)?;
    field("file", &found.file)?;
    if found.version > 0 {
        field("version", &found.version.to_string())?;
    }
    field("rule", &found.rule)?;
    field("cause", &found.summary)?;
    for note in &found.notes {
        field("note", note)?;
    }
    for fetch in &found.fetches {
        field("fetch", fetch)?;
    }
    for fix in &found.fixes {
        field("fix", &format!("{}:", fix.description))?;
        // A wrapped command or URL could not be copied.
        output.write(&format!("{:12}{}{}\n", "", plain(&fix.command), plain(&fix.url)))?;
    }
    Ok(())
}
