//! `wcdn links upload` and `wcdn links uploads`: create, list and revoke upload URLs.

use serde::Serialize;
use tonic_types::FieldViolation;
use wcdn_json::upload_urls::{UploadUrl, UploadUrlStatus};
use wcdn_proto::pb::admin::v1::{
    CreateUploadUrlRequest, GetUploadUrlRequest, ListUploadUrlsRequest, RevokeUploadUrlRequest,
};

use crate::{
    args::{UploadUrlArgs, UploadUrlsArgs, UploadUrlsCommand},
    client::{Admin, Client},
    commands::site_option,
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain},
    table::Table,
    text::{self, NOTHING},
};

const LABEL: &str = "the upload URL";

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct UploadUrlListJson {
    upload_urls: Vec<UploadUrlStatus>,
}

/// Creates an upload URL. Standard output has only the URL, so that a script can capture it.
pub(super) async fn create(
    client: &mut Client,
    output: &Output,
    args: UploadUrlArgs,
) -> Result<CommandOutcome, Failure> {
    let has_metadata = !args.metadata.is_empty();
    let request = CreateUploadUrlRequest {
        vault: args.to.vault,
        name: args.to.path,
        max_bytes: args.max_bytes.bytes(),
        any_type: args.types.is_empty(),
        types: args.types,
        expires_in_ms: args.expires.map(|span| text::millis(span.duration())),
        metadata: args.metadata.into_iter().collect(),
    };
    let rpc = async |admin: &mut Admin, request| admin.upload_urls.create_upload_url(request).await;
    let response = client.call(LABEL, request, rpc).await;
    let created = UploadUrl::from(response.map_err(|it| it.reword_violations(name_flag))?);
    // A version without IDs also ignores the metadata.
    if has_metadata && created.id.is_empty() {
        let told = "the control plane does not support --metadata; upgrade it".to_owned();
        return Err(Failure::Declined { told });
    }
    if output.is_json() {
        output.document(&created)?;
        return Ok(CommandOutcome::Done);
    }
    output.line(&text::plain(created.url.as_ref().unwrap_or(&created.path)))?;
    if created.url.is_none() {
        complain(
            "uploads.public_url is not set, so only the path is shown; \
             prefix it with the control plane's HTTP address",
        );
    }
    if !output.is_quiet() {
        let expires_at = created.expires_at.unwrap_or_default();
        complain(&format!("the upload URL expires at {expires_at}; its ID is {}", created.id));
    }
    Ok(CommandOutcome::Done)
}

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    args: UploadUrlsArgs,
) -> Result<CommandOutcome, Failure> {
    let vault = site_option::vault_of(client, args.of.site).await?.unwrap_or(args.of.vault);
    match args.command.unwrap_or(UploadUrlsCommand::List) {
        UploadUrlsCommand::List => list(client, output, &vault).await?,
        UploadUrlsCommand::Show { id } => {
            let request = GetUploadUrlRequest { vault, upload_url: id };
            let rpc = async |admin: &mut Admin, it| admin.upload_urls.get_upload_url(it).await;
            let response = client.call(LABEL, request, rpc).await?;
            let url = client.present(LABEL, response.upload_url, "no upload URL")?;
            let url = UploadUrlStatus::from(url);
            match output.is_json() {
                true => output.document(&url)?,
                false => output.uncut_table(&table(output, &[url]))?,
            }
        }
        UploadUrlsCommand::Delete { id } => {
            let request = RevokeUploadUrlRequest { vault, upload_url: id };
            let rpc = async |admin: &mut Admin, it| admin.upload_urls.revoke_upload_url(it).await;
            client.call(LABEL, request, rpc).await?;
            output.remark("upload URL revoked")?;
        }
    }
    Ok(CommandOutcome::Done)
}

async fn list(client: &mut Client, output: &Output, vault: &str) -> Result<(), Failure> {
    let mut upload_urls = Vec::new();
    let mut page_token = String::new();
    loop {
        let request =
            ListUploadUrlsRequest { vault: vault.to_owned(), page_size: 1_000, page_token };
        let rpc = async |admin: &mut Admin, it| admin.upload_urls.list_upload_urls(it).await;
        let page = client.call("the list of upload URLs", request, rpc).await?;
        upload_urls.extend(page.upload_urls.into_iter().map(UploadUrlStatus::from));
        page_token = page.next_page_token;
        if page_token.is_empty() {
            break;
        }
    }
    if output.is_json() {
        return Ok(output.document(&UploadUrlListJson { upload_urls })?);
    }
    output.table(&table(output, &upload_urls))?;
    if upload_urls.is_empty() {
        output.remark("no upload URLs found")?;
    }
    Ok(())
}

fn table(output: &Output, urls: &[UploadUrlStatus]) -> Table<7> {
    let mut table =
        Table::new(["ID", "NAME", "STATE", "MAX SIZE", "EXPIRES", "FILE ID", "METADATA"]);
    table.set_secondary(&["MAX SIZE", "FILE ID", "METADATA"]);
    for url in urls {
        let fields = url.metadata.iter().map(|(name, value)| format!("{name}={value}"));
        let metadata = Vec::from_iter(fields).join(", ");
        table.row([
            (&url.id).into(),
            (&url.name).into(),
            (&url.state).into(),
            output.size(url.max_bytes).into(),
            url.expires_at.as_deref().unwrap_or(NOTHING).into(),
            url.file.as_ref().map_or(NOTHING, |file| &file.id).into(),
            if metadata.is_empty() { NOTHING.into() } else { metadata.into() },
        ]);
    }
    table
}

/// Replaces a request field with the flag of `links upload` that sets it.
fn name_flag(violation: &FieldViolation) -> Option<FieldViolation> {
    let flag = match violation.field.as_str() {
        "expires_in_ms" => "--expires",
        "max_bytes" => "--max-bytes",
        "metadata" => "--metadata",
        "types" => "--type",
        _ => return None,
    };
    Some(FieldViolation::new(flag, violation.description.as_str()))
}
