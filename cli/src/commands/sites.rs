//! The website hosting commands, and `wcdn sites` itself.

mod deploy;
mod deployments;
mod domains;
mod download;
mod protection;
mod published;
mod walrus_sites;

use std::io;

use serde::Serialize;
use wcdn_json::{sites as json, tenants::TenantLimits};
use wcdn_proto::pb::admin::v1::{
    Change, CreateSiteRequest, DeleteSiteRequest, GetSiteRequest, ListSitesRequest, Site,
    UpdateSiteRequest,
};

use super::{
    confirm::confirm,
    delivery, keep_warm,
    limits::{self, Kind},
    pages::{PAGE_SIZE, fetch_pages},
    propagation, reserved_names, server_side_encryption, usage,
};
use crate::{
    args::{
        WaitArgs,
        sites::{DeletionArgs, HostingCommand, SitesCommand},
    },
    client::{Admin, Client},
    config::project::{self, SITE_OPTION},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain},
    receipt::ChangeDocument,
    table::Table,
    text::{self, NOTHING, date},
};

const SITE_LABEL: &str = "the site";
const SITE_LIST_LABEL: &str = "the list of sites";

#[derive(Debug, Serialize)]
struct SiteListJson {
    sites: Vec<json::Site>,
}

#[derive(Debug, Serialize)]
struct SiteDetailsJson {
    #[serde(flatten)]
    site: json::Site,
    limits: Option<Vec<TenantLimits>>,
}

#[derive(Debug, Serialize)]
struct DeletionJson {
    change: Option<ChangeDocument>,
}

/// Runs a hosting command. A deploy checks its folder before it connects.
pub(super) async fn run(
    connect: impl AsyncFnOnce() -> Result<Client, Failure>,
    output: &Output,
    command: HostingCommand,
) -> Result<CommandOutcome, Failure> {
    use HostingCommand as C;
    let site_or_default = |given, argument| project::site_or_default(given, argument, output);
    match command {
        C::Deploy(args) => Box::pin(deploy::run(connect, output, *args)).await,
        C::Deploys(args) => {
            let site = site_or_default(args.site, SITE_OPTION)?;
            deployments::run(&mut connect().await?, output, site, args.command).await
        }
        C::Promote(args) => deployments::make_live(connect, output, args.into()).await,
        C::Rollback(args) => deployments::make_live(connect, output, args).await,
        C::Domains(mut args) => {
            if let Some(site) = args.required_site() {
                *site = Some(site_or_default(
                    site.take(),
                    "--site <NAME>|--vault <VAULT>|--walrus-site <ID>",
                )?);
            }
            domains::run(&mut connect().await?, output, args).await
        }
        C::Sites { command } => {
            let command = command.unwrap_or(SitesCommand::List);
            let name = match command.site() {
                Some(site) => site_or_default(site.given(), SITE_OPTION)?,
                None => String::new(),
            };
            run_sites(&mut connect().await?, output, name, command).await
        }
    }
}

/// Runs a verb of `wcdn sites`. `name` is empty if the verb is not about one site.
async fn run_sites(
    client: &mut Client,
    output: &Output,
    name: String,
    command: SitesCommand,
) -> Result<CommandOutcome, Failure> {
    use SitesCommand as C;
    match command {
        C::List => list(client, output).await,
        C::Show(_) => show(client, output, &name).await,
        C::WarmStatus(_) => {
            let site = fetch_site(client, &name).await?;
            keep_warm::show(client, output, site.vault_id).await
        }
        C::Create { owner, warm, .. } => {
            let site = create_site(client, name, owner.unwrap_or_default()).await?;
            let vault = site.vault_id.clone();
            print_site(output, site)?;
            keep_warm::apply(client, output, &vault, warm).await?;
            Ok(CommandOutcome::Done)
        }
        C::Update { primary_domain, force_https, delivery: flags, warm, wait, .. } => {
            // The site is updated last, so that its receipt also covers its vault's settings.
            if flags.has_changes() {
                let vault = fetch_site(client, &name).await?.vault_id;
                Box::pin(delivery::update_site(client, vault, &flags)).await?;
            }
            if warm.keep_warm.is_some() {
                let vault = fetch_site(client, &name).await?.vault_id;
                keep_warm::apply(client, output, &vault, warm).await?;
            }
            let primary_domain =
                primary_domain.map(|host| if host == "none" { String::new() } else { host });
            update(
                client,
                output,
                UpdateSiteRequest {
                    site: name,
                    primary_domain,
                    force_https,
                    ..UpdateSiteRequest::default()
                },
                &wait,
            )
            .await
        }
        C::Protect(args) => Box::pin(protection::protect(client, output, name, args)).await,
        C::Unprotect { wait, .. } => {
            Box::pin(protection::unprotect(client, output, name, &wait)).await
        }
        C::Download(args) => Box::pin(download::run(client, output, name, args)).await,
        C::Rm { deletion, .. } => delete(client, output, &name, &deletion).await,
        C::Suspend { args, .. } => limits::suspend(client, output, Kind::Site, name, args).await,
        C::Resume { wait, .. } => limits::resume(client, output, Kind::Site, name, wait).await,
        C::Limit { cap, .. } => limits::limit(client, output, Kind::Site, name, cap, None).await,
        C::Reserved { owner } => {
            reserved_names::list(client, output, "site", owner.unwrap_or_default()).await
        }
        C::Reserve { names, owner } => {
            reserved_names::reserve(client, output, names, owner.unwrap_or_default()).await
        }
        C::Release { names } => reserved_names::release(client, output, "site", names).await,
        C::Walrus { command } => walrus_sites::run(client, output, command).await,
    }
}

/// Returns the site with this name.
pub(super) async fn fetch_site(client: &mut Client, name: &str) -> Result<Site, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.sites.get_site(request).await;
    let response = client.call(SITE_LABEL, GetSiteRequest { site: name.to_owned() }, rpc).await?;
    client.present(SITE_LABEL, response.site, "no site")
}

async fn create_site(client: &mut Client, name: String, owner: String) -> Result<Site, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.sites.create_site(request).await;
    let response = client.call(SITE_LABEL, CreateSiteRequest { name, owner }, rpc).await?;
    client.present(SITE_LABEL, response.site, "no site")
}

async fn update(
    client: &mut Client,
    output: &Output,
    request: UpdateSiteRequest,
    wait: &WaitArgs,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.sites.update_site(request).await;
    let sets_password = request.password.is_some();
    let response = client.call(SITE_LABEL, request, rpc).await?;
    let site = client.present(SITE_LABEL, response.site, "no site")?;
    if sets_password {
        protection::warn_about_plain_text(&site);
    }
    propagation::report_change(client, output, response.change, wait, |_| print_site(output, site))
        .await
}

async fn list(client: &mut Client, output: &Output) -> Result<CommandOutcome, Failure> {
    let sites = fetch_pages(client, SITE_LIST_LABEL, async |client, page_token| {
        let request = ListSitesRequest { page_size: PAGE_SIZE, page_token, ..Default::default() };
        let rpc = async |admin: &mut Admin, request| admin.sites.list_sites(request).await;
        let page = client.call(SITE_LIST_LABEL, request, rpc).await?;
        Ok((page.sites, page.next_page_token))
    })
    .await?;
    sites.iter().for_each(warn_if_no_url);
    if output.is_json() {
        output.document(&SiteListJson { sites: sites.into_iter().map(Into::into).collect() })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table =
        Table::new(["NAME", "TENANT", "LIVE DEPLOY", "DEPLOYED", "VAULT", "URL", "PROTECTION"]);
    table.set_secondary(&["LIVE DEPLOY", "TENANT", "DEPLOYED"]);
    if !output.shows_details() {
        table.hide(&["VAULT"]);
    }
    for site in &sites {
        table.row([
            (&site.name).into(),
            or_dash(&site.owner).into(),
            or_dash(&site.live_deploy).into(),
            output.time(site.deployed_at_ms).into(),
            (&site.vault_id).into(),
            or_dash(shown_url(&site.url, site.needs_pin)).into(),
            or_dash(protection::label(site)).into(),
        ]);
    }
    output.table(&table)?;
    if sites.is_empty() {
        output.remark(
            "no sites are visible to this API key; to create one, run: wcdn deploy DIR --site NAME",
        )?;
    }
    Ok(CommandOutcome::Done)
}

/// Prints a site, with the suspensions and caps of the site and of its owner.
async fn show(client: &mut Client, output: &Output, name: &str) -> Result<CommandOutcome, Failure> {
    let site = fetch_site(client, name).await?;
    let limits = match usage::fetch(client, site.owner.clone()).await {
        Err(failure) if failure.is_forbidden() => None,
        summary => {
            let mut limits = summary?.limits;
            limits.retain(|it| match it.kind.as_str() {
                "owner" => it.name == site.owner,
                kind => kind == "site" && it.name == site.name,
            });
            Some(limits)
        }
    };
    if output.is_json() {
        let limits = limits.map(|all| all.into_iter().map(Into::into).collect());
        output.document(&SiteDetailsJson { site: site.into(), limits })?;
        return Ok(CommandOutcome::Done);
    }
    let warm = keep_warm::fetch_summary(client, output, &site.vault_id).await;
    let vault = site.vault_id.clone();
    print_site(output, site)?;
    Box::pin(delivery::print_for_site(client, output, vault)).await?;
    if let Some(warm) = warm {
        output.line(&format!("keep warm  {warm}"))?;
    }
    output.remark("")?;
    match limits {
        _ if output.is_quiet() => {}
        None => output.remark("this API key cannot read suspensions and traffic caps")?,
        Some(limits) if limits.is_empty() => output.remark("not suspended; no traffic cap")?,
        Some(limits) => output.table(&usage::limits_table(&limits))?,
    }
    Ok(CommandOutcome::Done)
}

/// Prints one site, or only its name in quiet mode.
fn print_site(output: &Output, site: Site) -> io::Result<()> {
    warn_if_no_url(&site);
    if output.is_json() {
        return output.document(&json::Site::from(site));
    }
    if output.is_quiet() {
        return output.line(&text::plain(&site.name));
    }
    let scope = protection::label(&site);
    let message = site.live_deploy_message.lines().next().unwrap_or_default();
    let live = format!("{} {message}", site.live_deploy).trim_end().to_owned();
    let Site {
        name,
        owner,
        vault_id,
        url,
        needs_pin,
        primary_domain,
        force_https,
        domains,
        deployed_at_ms,
        renews,
        renewal_problem,
        ..
    } = site;
    let renewal = match (renews, renewal_problem.is_empty()) {
        (true, true) => "automatic".to_owned(),
        (true, false) => format!("on, but {renewal_problem}"),
        (false, true) => "off".to_owned(),
        (false, false) => format!("off; {renewal_problem}"),
    };
    let http = if force_https {
        "redirects to HTTPS on port 443, except on custom domains without a certificate"
    } else {
        "allowed"
    };
    print_fields(
        output,
        [
            ("name", name),
            (output.wording("tenant", "owner"), owner),
            ("vault", vault_id),
            ("URL", shown_url(&url, needs_pin).to_owned()),
            ("live", live),
            ("deployed", output.time(deployed_at_ms)),
            ("domains", domains.join(", ")),
            ("primary", primary_domain),
            ("HTTP", http.to_owned()),
            ("protection", scope.to_owned()),
            ("renewal", renewal),
        ],
    )
}

async fn delete(
    client: &mut Client,
    output: &Output,
    name: &str,
    args: &DeletionArgs,
) -> Result<CommandOutcome, Failure> {
    let name = fetch_site(client, name).await?.name;
    confirm_deletion(args, &format!("site {name:?} with its deploys, domains and files"))?;
    let rpc = async |admin: &mut Admin, request| admin.sites.delete_site(request).await;
    let response = client.call(SITE_LABEL, DeleteSiteRequest { site: name.clone() }, rpc).await?;
    let outcome =
        report_deletion(client, output, &format!("site {name:?}"), response.change, &args.wait)
            .await?;
    server_side_encryption::print_unencrypted_notice(output)?;
    Ok(outcome)
}

fn confirm_deletion(args: &DeletionArgs, subject: &str) -> Result<(), Failure> {
    if args.yes {
        return Ok(());
    }
    confirm(&format!("This permanently deletes {subject}."), "cancelled; nothing was deleted")
}

/// Prints a deletion and, if requested, waits for its receipt.
async fn report_deletion(
    client: &mut Client,
    output: &Output,
    subject: &str,
    change: Option<Change>,
    wait: &WaitArgs,
) -> Result<CommandOutcome, Failure> {
    let show = |change: Option<&Change>| match change {
        _ if output.is_json() => output.document(&DeletionJson { change: change.map(Into::into) }),
        Some(change) if output.is_quiet() => output.line(&text::plain(&change.id)),
        _ => output.remark(&format!("deleted {subject}")),
    };
    propagation::report_change(client, output, change, wait, show).await
}

pub(super) fn print_fields(
    output: &Output,
    fields: impl IntoIterator<Item = (&'static str, String)>,
) -> io::Result<()> {
    let fields: Vec<_> = fields.into_iter().collect();
    let width = fields.iter().map(|(label, _)| label.len()).fold(8, usize::max);
    for (label, value) in fields {
        output.line(&text::plain(&format!("{label:<width$} {}", or_dash(&value))))?;
    }
    Ok(())
}

/// Returns the URL of a site or deploy, or the reason that edges reject it.
fn shown_url(url: &str, needs_pin: bool) -> &str {
    if needs_pin && !url.is_empty() { "none until pinned (content.only)" } else { url }
}

fn or_dash(value: &str) -> &str {
    if value.is_empty() { NOTHING } else { value }
}

fn warn_if_no_url(Site { name, url, .. }: &Site) {
    if url.is_empty() {
        complain(&format!(
            "warning: site {name} has no URL yet; to add one, run: wcdn domains create HOST --site {name}"
        ));
    }
}
