//! `wcdn domains`: the custom domains of sites and vaults, their DNS records and their certificates.

use std::{io, path::Path, time::Duration};

use serde::Serialize;
use wcdn_json::domains as json;
use wcdn_proto::pb::admin::v1::{
    AddDomainRequest, CheckDomainRequest, Domain, DomainState, ListDomainsRequest,
    RemoveDomainRequest, SetDomainCertificateRequest,
};

use super::{
    PAGE_SIZE, confirm_deletion, date, fetch_pages, or_dash, report_deletion, walrus_sites,
};
use crate::{
    args::sites::{DomainTarget, DomainsArgs, DomainsCommand},
    client::{Admin, Client},
    failure::{Failure, SiteError, UploadError},
    files,
    outcome::CommandOutcome,
    output::Output,
    table::{Cell, Table, Tone},
    text::{NOTHING, quoted},
};

const DOMAIN_LABEL: &str = "the domain";
const DOMAIN_LIST_LABEL: &str = "the list of domains";

/// Minimum timeout of a check, which may wait for unresponsive DNS servers.
const MIN_CHECK_TIMEOUT: Duration = Duration::from_secs(30);

/// Length of an object ID in hexadecimal. Site names are shorter.
const OBJECT_ID_LENGTH: usize = 66;

const MAX_PEM_BYTES: u64 = 1 << 20;

#[derive(Debug, Serialize)]
struct DomainListJson {
    domains: Vec<json::Domain>,
}

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    args: DomainsArgs,
) -> Result<CommandOutcome, Failure> {
    use DomainsCommand as C;
    let is_check = matches!(args.command, Some(C::Check(_)));
    let domain = match args.command {
        None => return list(client, output, &args.list.into_target()).await,
        Some(C::List(filter)) => return list(client, output, &filter.into_target()).await,
        Some(C::Show { host, filter }) => {
            let mut domains = fetch_domains(client, &filter.into_target()).await?;
            domains.retain(|domain| domain.host.eq_ignore_ascii_case(host.trim_end_matches('.')));
            if domains.len() != 1 {
                let problem = match domains.len() {
                    0 => "not found; run `wcdn domains list` to list domains",
                    _ => "was added to several sites or vaults; select one with --site or --vault",
                };
                return Err(Failure::Declined { told: format!("domain {host} {problem}") });
            }
            domains.pop()
        }
        Some(C::Add(domain)) => {
            let (host, DomainTarget { site, vault }) = domain.into_host_and_target();
            if site.len() == OBJECT_ID_LENGTH {
                client.raise_call_timeout(walrus_sites::MIN_CALL_TIMEOUT);
            }
            let rpc = async |admin: &mut Admin, request| admin.domains.add_domain(request).await;
            client.call(DOMAIN_LABEL, AddDomainRequest { site, vault, host }, rpc).await?.domain
        }
        Some(C::Check(domain)) => {
            let (host, DomainTarget { site, vault }) = domain.into_host_and_target();
            client.raise_call_timeout(MIN_CHECK_TIMEOUT);
            let rpc = async |admin: &mut Admin, request| admin.domains.check_domain(request).await;
            client.call(DOMAIN_LABEL, CheckDomainRequest { site, vault, host }, rpc).await?.domain
        }
        Some(C::Certificate { domain, cert, key, clear }) => {
            let (host, DomainTarget { site, vault }) = domain.into_host_and_target();
            let (certificate_pem, key_pem) = match cert.zip(key).filter(|_| !clear) {
                Some((cert, key)) => (read_pem(&cert)?, read_pem(&key)?),
                None => Default::default(),
            };
            let request =
                SetDomainCertificateRequest { site, vault, host, certificate_pem, key_pem };
            let rpc = async |admin: &mut Admin, request| {
                admin.domains.set_domain_certificate(request).await
            };
            client.call(DOMAIN_LABEL, request, rpc).await?.domain
        }
        Some(C::Rm { domain, deletion }) => {
            let (host, DomainTarget { site, vault }) = domain.into_host_and_target();
            let subject = match vault.is_empty() {
                true => format!("domain {host} of site {site:?}"),
                false => format!("domain {host} of vault {vault:?}"),
            };
            confirm_deletion(&deletion, &subject)?;
            let rpc = async |admin: &mut Admin, request| admin.domains.remove_domain(request).await;
            let response =
                client.call(DOMAIN_LABEL, RemoveDomainRequest { site, vault, host }, rpc).await?;
            return report_deletion(client, output, &subject, response.change, &deletion.wait)
                .await;
        }
    };
    let domain = client.present(DOMAIN_LABEL, domain, "no domain")?;
    let is_healthy = matches!(domain.state(), DomainState::Verified | DomainState::Active);
    print_domain(output, domain)?;
    Ok(if is_check && !is_healthy { CommandOutcome::Incomplete } else { CommandOutcome::Done })
}

/// Reads a PEM file. An empty one is an error, because the API treats empty fields as a deletion.
fn read_pem(path: &Path) -> Result<String, Failure> {
    let pem = files::read_text(path, MAX_PEM_BYTES)
        .map_err(|cause| UploadError::Unreadable { path: path.to_owned(), cause })?;
    if pem.trim().is_empty() {
        return Err(SiteError::EmptyPem { path: path.to_owned() }.into());
    }
    Ok(pem)
}

async fn fetch_domains(client: &mut Client, target: &DomainTarget) -> Result<Vec<Domain>, Failure> {
    fetch_pages(client, DOMAIN_LIST_LABEL, async |client, page_token| {
        let request = ListDomainsRequest {
            site: target.site.clone(),
            vault: target.vault.clone(),
            page_size: PAGE_SIZE,
            page_token,
        };
        let rpc = async |admin: &mut Admin, request| admin.domains.list_domains(request).await;
        let page = client.call(DOMAIN_LIST_LABEL, request, rpc).await?;
        Ok((page.domains, page.next_page_token))
    })
    .await
}

async fn list(
    client: &mut Client,
    output: &Output,
    target: &DomainTarget,
) -> Result<CommandOutcome, Failure> {
    let domains = fetch_domains(client, target).await?;
    if output.is_json() {
        let domains = domains.into_iter().map(Into::into).collect();
        output.document(&DomainListJson { domains })?;
    } else if domains.is_empty() {
        let option = match is_walrus_site(&target.site) || !target.vault.is_empty() {
            true => target_option(&target.site, &target.vault),
            false => "--site NAME".to_owned(),
        };
        output
            .remark(&format!("no domains; to add one, run: wcdn domains create HOST {option}"))?;
    } else {
        print_tables(output, &domains)?;
    }
    Ok(CommandOutcome::Done)
}

/// Prints one domain, and the next step if a DNS record is missing.
fn print_domain(output: &Output, domain: Domain) -> io::Result<()> {
    if output.is_json() {
        return output.document(&json::Domain::from(domain));
    }
    print_tables(output, std::slice::from_ref(&domain))?;
    let Domain { host, site, vault, records, reachable, .. } = domain;
    if !vault.is_empty() {
        output.remark(match reachable {
            true => "reachable: the vault's URLs can use this domain",
            false => "not reachable: the vault's URLs need its DNS records and a certificate",
        })?;
    }
    if records.iter().all(|record| record.ok || !record.lookup_error.is_empty()) {
        return Ok(());
    }
    let option = target_option(&site, &vault);
    output.remark("")?;
    output.remark(&format!(
        "create these records at your DNS provider, then run: wcdn domains check {host} {option}"
    ))?;
    if records.iter().any(|record| !record.ok && record.apex) {
        output.remark("your DNS provider may call an ALIAS record ANAME or CNAME flattening")?;
    } else if records.iter().any(|record| !record.ok && record.r#type == "CNAME") {
        output.remark("if this name has other records, such as MX, use ALIAS instead of CNAME")?;
    }
    Ok(())
}

fn is_walrus_site(site: &str) -> bool {
    site.starts_with("0x") && site.len() == OBJECT_ID_LENGTH
}

/// Returns the command-line option that selects a site or a vault.
fn target_option(site: &str, vault: &str) -> String {
    if !vault.is_empty() {
        let separator = if vault.starts_with('-') { '=' } else { ' ' };
        return format!("--vault{separator}{}", quoted(vault));
    }
    format!("{} {site}", if is_walrus_site(site) { "--walrus-site" } else { "--site" })
}

/// Prints a table of the domains, then one of their DNS records.
fn print_tables(output: &Output, domains: &[Domain]) -> io::Result<()> {
    let has_vaults = domains.iter().any(|domain| !domain.vault.is_empty());
    let target_heading = if has_vaults { "SERVES" } else { "SITE" };
    let mut states = Table::new(["HOST", target_heading, "STATE", "CERTIFICATE", "PROBLEM"]);
    let mut records = Table::new(["TYPE", "NAME", "EXPECTED", "STATUS", "FOUND"]);
    for domain in domains {
        let target = match domain.vault.as_str() {
            "" if has_vaults => format!("site {}", domain.site),
            "" => domain.site.clone(),
            vault => format!("vault {vault}"),
        };
        states.row([
            (&domain.host).into(),
            target.into(),
            state_cell(domain.state()),
            describe_certificate(domain).into(),
            or_dash(&domain.problem).into(),
        ]);
        for record in &domain.records {
            let status = match record.ok {
                _ if !record.lookup_error.is_empty() => {
                    Cell::toned("lookup failed", Tone::Doubtful)
                }
                true => Cell::toned("ok", Tone::Good),
                false if domain.checked_at_ms == 0 => Cell::toned("unchecked", Tone::Doubtful),
                false if record.found.is_empty() => Cell::toned("missing", Tone::Bad),
                false => Cell::toned("mismatch", Tone::Bad),
            };
            let kind = if record.apex { "ALIAS" } else { record.r#type.as_str() };
            records.row([
                kind.to_owned().into(),
                (&record.name).into(),
                (&record.expected).into(),
                status,
                or_dash(&record.found.join(", ")).into(),
            ]);
        }
    }
    output.uncut_table(&states)?;
    output.line("")?;
    output.uncut_table(&records)
}

fn state_cell(state: DomainState) -> Cell {
    match state {
        DomainState::Unspecified => Cell::toned("unknown", Tone::Plain),
        DomainState::Pending => Cell::toned("pending", Tone::Doubtful),
        DomainState::Verified => Cell::toned("verified", Tone::Doubtful),
        DomainState::Active => Cell::toned("active", Tone::Good),
        DomainState::Failing => Cell::toned("failing", Tone::Bad),
    }
}

fn describe_certificate(domain: &Domain) -> String {
    let Some(certificate) = &domain.certificate else { return NOTHING.to_owned() };
    let source = if certificate.uploaded { "uploaded" } else { "automatic" };
    format!("{source}, expires {}", or_dash(&date(certificate.expires_at_ms).unwrap_or_default()))
}
