//! `wcdn deploys`, `wcdn promote` and `wcdn rollback`.

use serde::Serialize;
use wcdn_json::sites as json;
use wcdn_proto::pb::admin::v1::{
    DeleteDeployRequest, Deploy, DeployState, GetDeployRequest, ListDeploysRequest,
    RollBackSiteRequest,
};

use super::{
    PAGE_SIZE, confirm_deletion,
    deploy::{DEPLOY_LABEL, MIN_CALL_TIMEOUT},
    fetch_pages, fetch_site, or_dash, print_fields,
    published::{Published, state_label},
    report_deletion, server_side_encryption, shown_url,
};
use crate::{
    args::sites::{DeploysCommand, RollbackArgs},
    client::{Admin, Client},
    config::project::{self, SITE_OPTION},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain},
    table::{Cell, Table},
    text::{self, quoted},
};

const DEPLOY_LIST_LABEL: &str = "the list of deploys";
const ROLLBACK_LABEL: &str = "the rollback";

#[derive(Debug, Serialize)]
struct DeployListJson {
    deploys: Vec<json::Deploy>,
}

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    site: String,
    command: Option<DeploysCommand>,
) -> Result<CommandOutcome, Failure> {
    let (deploy, deletion) = match command.unwrap_or(DeploysCommand::List) {
        DeploysCommand::List => return list(client, output, &site).await,
        DeploysCommand::Show { deploy } => {
            return show(client, output, GetDeployRequest { site, deploy }).await;
        }
        DeploysCommand::Delete { deploy, deletion } => (deploy, deletion),
    };
    let subject = format!("deploy {deploy} of site {site:?}");
    confirm_deletion(&deletion, &subject)?;
    let request = DeleteDeployRequest { site, deploy };
    let rpc = async |admin: &mut Admin, request| admin.sites.delete_deploy(request).await;
    let response = client.call(DEPLOY_LABEL, request, rpc).await?;
    let outcome =
        report_deletion(client, output, &subject, response.change, &deletion.wait).await?;
    server_side_encryption::print_unencrypted_notice(output)?;
    Ok(outcome)
}

async fn list(client: &mut Client, output: &Output, site: &str) -> Result<CommandOutcome, Failure> {
    let deploys = fetch_pages(client, DEPLOY_LIST_LABEL, async |client, page_token| {
        let request =
            ListDeploysRequest { site: site.to_owned(), page_size: PAGE_SIZE, page_token };
        let rpc = async |admin: &mut Admin, request| admin.sites.list_deploys(request).await;
        let page = client.call(DEPLOY_LIST_LABEL, request, rpc).await?;
        Ok((page.deploys, page.next_page_token))
    })
    .await?;
    if output.is_json() {
        let deploys = deploys.into_iter().map(Into::into).collect();
        output.document(&DeployListJson { deploys })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table = Table::new(["ID", "STATE", "CREATED", "BY", "FILES", "SIZE", "URL", "MESSAGE"]);
    table.set_secondary(&["URL", "BY", "FILES", "SIZE"]);
    for deploy in &deploys {
        let (state, tone) = state_label(deploy.state());
        let subject = deploy.message.lines().next().unwrap_or_default();
        let notes: Vec<&str> =
            [subject, &deploy.problem].into_iter().filter(|note| !note.is_empty()).collect();
        table.row([
            (&deploy.id).into(),
            Cell::toned(state, tone),
            output.time(deploy.created_at_ms).into(),
            or_dash(&deploy.created_by).into(),
            deploy.files.to_string().into(),
            output.size(deploy.bytes).into(),
            or_dash(served_url(deploy)).into(),
            notes.join("; ").into(),
        ]);
    }
    output.uncut_table(&table)?;
    if deploys.is_empty() {
        output.remark(&format!("no deploys yet; run: wcdn deploy DIR --site {}", quoted(site)))?;
    }
    Ok(CommandOutcome::Done)
}

async fn show(
    client: &mut Client,
    output: &Output,
    request: GetDeployRequest,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.sites.get_deploy(request).await;
    let response = client.call(DEPLOY_LABEL, request, rpc).await?;
    let deploy = client.present(DEPLOY_LABEL, response.deploy, "no deploy")?;
    if output.is_json() {
        output.document(&json::Deploy::from(deploy))?;
        return Ok(CommandOutcome::Done);
    }
    if output.is_quiet() {
        output.line(&text::plain(&deploy.id))?;
        return Ok(CommandOutcome::Done);
    }
    let url = served_url(&deploy).to_owned();
    let is_healthy_and_live = deploy.state() == DeployState::Live && deploy.problem.is_empty();
    let storage = if is_healthy_and_live && fetch_site(client, &deploy.site).await?.renews {
        "renews automatically".to_owned()
    } else {
        text::date(deploy.expires_at_ms)
            .map(|date| format!("paid until about {date}"))
            .unwrap_or_default()
    };
    let branch =
        (!deploy.branch.is_empty()).then(|| format!("{} {}", deploy.branch, deploy.branch_url));
    let fields = [
        ("deploy", format!("{} ({})", deploy.id, state_label(deploy.state()).0)),
        ("site", deploy.site),
        ("message", deploy.message),
        ("created", format!("{} by {}", output.time(deploy.created_at_ms), deploy.created_by)),
        ("files", format!("{} ({})", deploy.files, output.size(deploy.bytes))),
        ("cost", text::wal(deploy.cost_frost)),
        ("storage", storage),
        ("problem", deploy.problem),
        ("URL", url),
    ];
    print_fields(output, fields.into_iter().chain(branch.map(|text| ("branch", text))))?;
    Ok(CommandOutcome::Done)
}

/// Returns the deploy's own URL, or an empty string if edges do not serve it.
fn served_url(deploy: &Deploy) -> &str {
    match deploy.state() {
        DeployState::Live | DeployState::Superseded | DeployState::Preview => {
            shown_url(&deploy.url, deploy.needs_pin)
        }
        _ => "",
    }
}

/// Switches a site to another deploy. The call is not retried, because a second one could go back a step further.
pub(super) async fn make_live(
    connect: impl AsyncFnOnce() -> Result<Client, Failure>,
    output: &Output,
    args: RollbackArgs,
) -> Result<CommandOutcome, Failure> {
    let name = project::site_or_default(args.site, SITE_OPTION, output)?;
    let client = &mut connect().await?;
    let site = fetch_site(client, &name).await?;
    client.raise_call_timeout(MIN_CALL_TIMEOUT);
    let request = RollBackSiteRequest {
        site: name,
        deploy: args.to.unwrap_or_default(),
        make_public: args.make_public,
    };
    let rpc = async |admin: &mut Admin, request| admin.sites.roll_back_site(request).await;
    let response = client.call(ROLLBACK_LABEL, request, rpc).await.inspect_err(|failure| {
        if failure.may_heal() {
            complain(&format!(
                "the change may have been applied; before you retry, run: \
                 wcdn deploys list --site {}",
                site.name
            ));
        }
    })?;
    let deploy = client.present(ROLLBACK_LABEL, response.deploy, "no deploy")?;
    let published = Published { site, deploy, change: response.change, upload: None };
    published.report(client, output, &args.wait).await
}
