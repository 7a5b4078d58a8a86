//! `wcdn sites walrus`: list, refresh and preload Walrus Sites.

use std::{cell::RefCell, io, time::Duration};

use serde::Serialize;
use wcdn_json::walrus_sites as json;
use wcdn_proto::{
    pb::admin::v1::{
        ListWalrusSitesRequest, PreloadWalrusSiteRequest, Receipt, RefreshWalrusSitesRequest,
        RefreshWalrusSitesResponse, WalrusSite,
    },
    walrus_site::WalrusSiteName,
};

use super::{PAGE_SIZE, date, fetch_pages, or_dash, shown_url};
use crate::{
    args::{WaitArgs, sites::WalrusSitesCommand},
    client::{Admin, Client},
    commands::preload::Preload,
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain},
    receipt::{self, ChangeDocument, ReceiptDocument},
    table::{Cell, Table, Tone},
    text::{self, Moment, NOTHING},
};

const LIST_LABEL: &str = "the list of Walrus Sites";
const REFRESH_LABEL: &str = "the refresh";

/// Minimum timeout of a call that reads from Sui. It exceeds the control plane's default timeout, whose error names the cause.
pub(super) const MIN_CALL_TIMEOUT: Duration = Duration::from_secs(35);

#[derive(Debug, Serialize)]
struct SiteListJson {
    domain: Option<String>,
    sites: Vec<json::WalrusSite>,
}

#[derive(Debug, Serialize)]
struct RefreshJson {
    sites: Vec<json::WalrusSite>,
    change: Option<ChangeDocument>,
    receipt: Option<ReceiptDocument>,
}

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    command: Option<WalrusSitesCommand>,
) -> Result<CommandOutcome, Failure> {
    let command = command.unwrap_or(WalrusSitesCommand::List);
    if !matches!(command, WalrusSitesCommand::List) {
        client.raise_call_timeout(MIN_CALL_TIMEOUT);
    }
    match command {
        WalrusSitesCommand::List => list(client, output).await,
        WalrusSitesCommand::Refresh { site, no_wait, timeout } => {
            let wait = WaitArgs { wait: !no_wait, timeout };
            refresh(client, output, site.unwrap_or_default(), &wait).await
        }
        WalrusSitesCommand::Preload { site, regions, wait, timeout } => {
            let regions = regions.iter().map(ToString::to_string).collect();
            let request = PreloadWalrusSiteRequest { site, regions };
            Preload::walrus_site(request, wait.then(|| timeout.duration()))
                .make(client, output)
                .await
        }
    }
}

async fn list(client: &mut Client, output: &Output) -> Result<CommandOutcome, Failure> {
    let domain = RefCell::new(String::new());
    let sites = fetch_pages(client, LIST_LABEL, async |client, page_token| {
        let request = ListWalrusSitesRequest { page_size: PAGE_SIZE, page_token };
        let rpc =
            async |admin: &mut Admin, request| admin.walrus_sites.list_walrus_sites(request).await;
        let page = client.call(LIST_LABEL, request, rpc).await?;
        domain.replace(page.domain);
        Ok((page.sites, page.next_page_token))
    })
    .await?;
    let domain = domain.into_inner();
    if output.is_json() {
        let sites = sites.into_iter().map(Into::into).collect();
        output.document(&SiteListJson { domain: wcdn_json::some(domain), sites })?;
    } else if domain.is_empty() {
        output.remark(
            "Walrus Sites are disabled; to enable them, set walrus_sites.domain in the control plane's configuration",
        )?;
    } else if sites.is_empty() {
        output.remark(&format!(
            "no Walrus Sites yet; open NAME.{domain} in a browser, or run: wcdn sites walrus refresh NAME.sui"
        ))?;
    } else {
        print_table(output, &sites)?;
    }
    Ok(CommandOutcome::Done)
}

/// Refreshes one site, or all sites if `site` is empty. Prints the result even if the wait fails.
async fn refresh(
    client: &mut Client,
    output: &Output,
    site: String,
    wait: &WaitArgs,
) -> Result<CommandOutcome, Failure> {
    let rpc =
        async |admin: &mut Admin, request| admin.walrus_sites.refresh_walrus_sites(request).await;
    let response = client.call(REFRESH_LABEL, RefreshWalrusSitesRequest { site }, rpc).await?;
    if let Some(change) = &response.change {
        receipt::announce(output, change, wait.wait)?;
    }
    let show = |receipt: Option<&Receipt>| print_refresh(output, &response, receipt);
    let outcome = match &response.change {
        Some(change) if wait.wait => {
            receipt::wait_and_show(client, output, &change.id, wait, show).await?
        }
        None if wait.wait => {
            show(None)?;
            complain(
                "the update is saved and will reach the edges shortly, but it has no receipt to wait for",
            );
            CommandOutcome::Incomplete
        }
        _ => show(None).map(|()| CommandOutcome::Done)?,
    };
    let outdated: Vec<_> = response.sites.iter().filter(|site| !site.problem.is_empty()).collect();
    for WalrusSite { object_id, version, problem, .. } in &outdated {
        complain(&format!("site {object_id} stays at version {version}: {problem}"));
    }
    Ok(match outcome {
        CommandOutcome::Done if !outdated.is_empty() => CommandOutcome::Incomplete,
        outcome => outcome,
    })
}

fn print_refresh(
    output: &Output,
    response: &RefreshWalrusSitesResponse,
    receipt: Option<&Receipt>,
) -> io::Result<()> {
    if output.is_json() {
        return output.document(&RefreshJson {
            sites: response.sites.iter().cloned().map(Into::into).collect(),
            change: response.change.as_ref().map(Into::into),
            receipt: receipt.map(Into::into),
        });
    }
    if output.is_quiet() {
        return Ok(());
    }
    if let Some(receipt) = receipt {
        receipt::print(output, receipt)?;
    }
    if response.sites.is_empty() {
        return output.remark("no site has changed");
    }
    output.line("")?;
    print_table(output, &response.sites)
}

/// Prints two lines for each site, because its object ID and URL are too long for one. Anyone can point a SuiNS name at a
/// site, so the names do not identify it.
fn print_table(output: &Output, sites: &[WalrusSite]) -> io::Result<()> {
    let mut table =
        Table::new(["SITE", "SUINS NAMES", "VERSION", "FILES", "SIZE", "EXPIRES", "PROBLEM"]);
    let now_ms = Moment::now().unix_ms();
    for site in sites {
        let size = if site.bytes == 0 { NOTHING.to_owned() } else { output.size(site.bytes) };
        let is_expired = (1..=now_ms).contains(&site.expires_at_ms);
        let expiry = date(site.expires_at_ms).unwrap_or_default();
        table.row([
            (&site.object_id).into(),
            or_dash(&site.suins_names.join(", ")).into(),
            site.version.to_string().into(),
            site.files.to_string().into(),
            size.into(),
            Cell::toned(or_dash(&expiry), if is_expired { Tone::Bad } else { Tone::Plain }),
            or_dash(&describe_problems(site, is_expired)).into(),
        ]);
        let url = suins_url(site).filter(|_| !output.shows_details());
        let url = shown_url(url.as_deref().unwrap_or(&site.url), site.needs_pin);
        table.row([url, "", "", "", "", "", ""].map(Cell::from));
    }
    output.uncut_table(&table)
}

/// Returns the site's URL with its shortest SuiNS name in place of the object ID. A URL that already has a name is not
/// replaced, because the allow list may have only that name.
fn suins_url(site: &WalrusSite) -> Option<String> {
    let name = site.suins_names.iter().filter_map(|name| name.strip_suffix(".sui"));
    // A wildcard certificate does not cover subnames.
    let name = name.filter(|name| !name.contains('.')).min_by_key(|name| name.len())?;
    let (scheme, host) = site.url.split_once("://")?;
    let (label, domain) = host.split_once('.')?;
    matches!(label.parse(), Ok(WalrusSiteName::Object(_)))
        .then(|| format!("{scheme}://{name}.{domain}"))
}

fn describe_problems(site: &WalrusSite, is_expired: bool) -> String {
    let ignored = text::count(site.ignored_entries.into(), "invalid or excess item");
    let problems = [
        wcdn_json::some(site.problem.clone()),
        is_expired.then(|| "a blob has expired".to_owned()),
        (site.ignored_entries > 0).then(|| format!("{ignored} ignored")),
    ];
    problems.into_iter().flatten().collect::<Vec<_>>().join("; ")
}
