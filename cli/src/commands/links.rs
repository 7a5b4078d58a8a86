//! `wcdn links`: creates and revokes signed URLs, and shows the signing secret.

mod uploads;

use serde::Serialize;
use tonic_types::FieldViolation;
use wcdn_json::signed_urls::{Link, LinkSecret};
use wcdn_proto::{
    Region, Span,
    pb::admin::v1::{
        Change, CreateLinkRequest, CreateLinkResponse, GetFileRequest, GetLinkSecretRequest,
        ListFilesRequest, RotateLinkKeyRequest,
    },
};

use super::{files::print::needs_pin, propagation};
use crate::{
    args::{LinkArgs, LinkTarget, LinksArgs, LinksCommand, WaitArgs},
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain},
    receipt::ChangeDocument,
    table::Table,
    text::{self, Moment},
};

const SIGNED_URL_LABEL: &str = "the signed URL";
const SIGNING_KEY_LABEL: &str = "the URL signing key";

#[derive(Debug, Serialize)]
struct RotatedKeyJson {
    number: u32,
    change: Option<ChangeDocument>,
}

/// The reason that a signed URL does not work yet.
enum TargetProblem {
    Missing,
    NeedsPin,
}

/// Creates a signed URL, and prints it.
async fn create(
    client: &mut Client,
    output: &Output,
    args: LinkArgs,
) -> Result<CommandOutcome, Failure> {
    let LinkArgs { to: target, folder, span, until, region, network, head_only, image } = args;
    if folder && !target.is_folder() {
        let told = format!("--folder needs a target that ends with \"/\", not {:?}", target.path);
        return Err(Failure::Declined { told });
    }
    let image = image.to_wire();
    let fixes_variant = image.is_some();
    let expiry_after =
        |span: Span| Moment::now().unix_ms().saturating_add(text::millis(span.duration()));
    let request = CreateLinkRequest {
        vault: target.vault.clone(),
        path: target.path.clone(),
        until_ms: until.map(Moment::unix_ms).or(span.map(expiry_after)).unwrap_or(0),
        network: network.unwrap_or_default(),
        head_only,
        covers: target.confirmed_coverage(folder).into(),
        image,
    };
    let rpc = async |admin: &mut Admin, request| admin.links.create_link(request).await;
    let link = client.call(SIGNED_URL_LABEL, request, rpc).await;
    let link = link.map_err(|failure| failure.reword_violations(name_flags))?;
    // An older version ignores the variant, and signs the original.
    if fixes_variant && link.image.is_none() {
        let told = "the control plane cannot fix an image variant; upgrade it".to_owned();
        return Err(Failure::Declined { told });
    }
    if let Some(problem) = find_target_problem(client, &target).await {
        let LinkTarget { vault, path } = &target;
        let (cause, remedy) = match problem {
            TargetProblem::Missing => ("does not exist yet", "uploaded"),
            TargetProblem::NeedsPin => ("is rejected by the edges (content.only)", "pinned"),
        };
        let hint = match problem {
            TargetProblem::Missing if !target.is_folder() => {
                format!("; to sign a folder, pass `{vault}/{path}/ --folder`")
            }
            _ => String::new(),
        };
        complain(&format!(
            "warning: {vault}/{path} {cause}; the signed URL will work once it is {remedy}{hint}"
        ));
    }
    if link.public_vault && !output.is_json() && !output.is_quiet() {
        let vault = text::quoted(&target.vault);
        complain(&format!(
            "warning: vault {vault} is public, so edges ignore this URL's expiry and restrictions; to enforce them, \
             run `wcdn vaults update {vault} --access private`"
        ));
    }
    print_signed_urls(output, link, region.as_ref())
}

/// Replaces the request fields `image` and `covers` with the flags that set them.
fn name_flags(violation: &FieldViolation) -> Option<FieldViolation> {
    if let Some((problem, _)) = violation.description.split_once("set covers to") {
        return Some(FieldViolation::new("the target", format!("{problem}add --folder")));
    }
    let flags = "--width, --height or --format";
    (violation.field == "image").then(|| FieldViolation::new(flags, violation.description.as_str()))
}

/// Checks the target file, or one file of the target folder. Other errors are ignored, because the URL is already created.
async fn find_target_problem(client: &mut Client, target: &LinkTarget) -> Option<TargetProblem> {
    const CALL_LABEL: &str = "the signed URL's target";
    let LinkTarget { vault, path } = target.clone();
    if target.is_folder() {
        let req =
            ListFilesRequest { vault, prefix: path, page_size: 1, ..ListFilesRequest::default() };
        let rpc = async |admin: &mut Admin, request| admin.files.list_files(request).await;
        let page = client.call(CALL_LABEL, req, rpc).await.ok()?;
        return match page.files.first() {
            Some(file) => needs_pin(file).then_some(TargetProblem::NeedsPin),
            None => Some(TargetProblem::Missing),
        };
    }
    let req = GetFileRequest { file: format!("{vault}/{path}") };
    let rpc = async |admin: &mut Admin, request| admin.files.get_file(request).await;
    match client.call(CALL_LABEL, req, rpc).await {
        Ok(response) => needs_pin(&response.file?).then_some(TargetProblem::NeedsPin),
        Err(failure) => failure.is_unknown().then_some(TargetProblem::Missing),
    }
}

fn print_signed_urls(
    output: &Output,
    link: CreateLinkResponse,
    region: Option<&Region>,
) -> Result<CommandOutcome, Failure> {
    let link = Link::from(link);
    let Link { urls, url, until, .. } = &link;
    if let Some(region) = region {
        let Some(url) = urls.get(region.as_str()) else {
            let regions: Vec<&str> = urls.keys().map(String::as_str).collect();
            let regions = if regions.is_empty() { "none".to_owned() } else { regions.join(", ") };
            let message =
                format!("no edge is known in region {region}; available regions: {regions}");
            return Err(Failure::Declined { told: message });
        };
        if !output.is_json() {
            output.line(&text::plain(url))?;
            return Ok(CommandOutcome::Done);
        }
    }
    if output.is_json() {
        output.document(&link)?;
        return Ok(CommandOutcome::Done);
    }
    let expiry = match until {
        Some(until) => format!("expires at {until}"),
        None => "does not expire while the vault is public".to_owned(),
    };
    if let Some(public) = url.as_ref().filter(|url| !urls.values().any(|it| it == *url)) {
        output.line(&text::plain(public))?;
        // As with `--region`, standard output has only the URL, so that a script can capture it.
        if !output.is_quiet() {
            complain(&format!("the signed URL {expiry}"));
        }
    } else if urls.is_empty() {
        output.line(&text::plain(&link.path))?;
        complain("no edge is known, so only the path is shown; prefix it with the URL of an edge");
    } else {
        let mut table = Table::new(["REGION", "URL"]);
        for (region, url) in urls {
            table.row([region.into(), url.into()]);
        }
        output.table(&table)?;
        output.remark(&expiry)?;
    }
    Ok(CommandOutcome::Done)
}

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    args: LinksArgs,
) -> Result<CommandOutcome, Failure> {
    match args.command {
        LinksCommand::Create(args) => create(client, output, args).await,
        LinksCommand::Upload(args) => uploads::create(client, output, args).await,
        LinksCommand::Uploads(args) => uploads::run(client, output, args).await,
        LinksCommand::Rotate { vault, grace, wait } => {
            // Round up, so that no URL expires before the grace period ends.
            let grace_s = text::millis(grace.duration()).div_ceil(1_000);
            rotate_signing_key(client, output, RotateLinkKeyRequest { vault, grace_s }, &wait).await
        }
        LinksCommand::Secret { vault } => show_signing_secret(client, output, vault).await,
    }
}

async fn rotate_signing_key(
    client: &mut Client,
    output: &Output,
    request: RotateLinkKeyRequest,
    wait: &WaitArgs,
) -> Result<CommandOutcome, Failure> {
    let (vault, grace_s) = (request.vault.clone(), request.grace_s);
    let rpc = async |admin: &mut Admin, request| admin.links.rotate_link_key(request).await;
    let rotated = client.call(SIGNING_KEY_LABEL, request, rpc).await?;
    let number = rotated.number;
    let show = |change: Option<&Change>| {
        if output.is_json() {
            let change = change.map(ChangeDocument::from);
            return output.document(&RotatedKeyJson { number, change });
        }
        if output.is_quiet() {
            return output.line(&number.to_string());
        }
        let grace_end = Moment::now().unix_ms().saturating_add(grace_s.saturating_mul(1_000));
        let old_urls_note = match text::time(grace_end).filter(|_| grace_s > 0) {
            Some(grace_end) => format!("existing signed URLs stop working by {grace_end}"),
            None => "existing signed URLs are revoked now".to_owned(),
        };
        output.remark(&format!("vault {vault} now signs URLs with key {number}; {old_urls_note}"))
    };
    propagation::report_change(client, output, rotated.change, wait, show).await
}

async fn show_signing_secret(
    client: &mut Client,
    output: &Output,
    vault: String,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.links.get_link_secret(request).await;
    let response = client.call(SIGNING_KEY_LABEL, GetLinkSecretRequest { vault }, rpc).await?;
    let key = LinkSecret::from(response);
    if output.is_json() {
        output.document(&key)?;
        return Ok(CommandOutcome::Done);
    }
    let mut table = Table::new(["KEY", "SECRET"]);
    table.row([key.number.to_string().into(), key.secret.into()]);
    output.table(&table)?;
    output.remark(
        "keep this secret safe: anyone who has it can sign URLs for every file in the vault",
    )?;
    Ok(CommandOutcome::Done)
}
