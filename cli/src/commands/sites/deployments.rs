//! `wcdn deployments` and `wcdn rollback`.

use serde::Serialize;
use wcdn_json::sites as json;
use wcdn_proto::pb::admin::v1::{
    DeleteDeployRequest, DeployState, ListDeploysRequest, RollBackSiteRequest,
};

use super::{
    PAGE_SIZE, confirm_deletion,
    deploy::{DEPLOY_LABEL, MIN_CALL_TIMEOUT},
    fetch_pages, fetch_site, or_dash,
    published::{Published, state_label},
    report_deletion, time_or_dash,
};
use crate::{
    args::sites::{DeploymentsArgs, DeploymentsCommand, RollbackArgs},
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain},
    table::{Cell, Table},
    text::quoted,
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
    args: DeploymentsArgs,
) -> Result<CommandOutcome, Failure> {
    let Some(DeploymentsCommand::Rm { deploy, deletion }) = args.command else {
        return list(client, output, &args.site).await;
    };
    let subject = format!("deploy {deploy} of site {:?}", args.site);
    confirm_deletion(&deletion, &subject)?;
    let request = DeleteDeployRequest { site: args.site, deploy };
    let rpc = async |admin: &mut Admin, request| admin.sites.delete_deploy(request).await;
    let response = client.call(DEPLOY_LABEL, request, rpc).await?;
    report_deletion(client, output, &subject, response.change, &deletion.wait).await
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
    for deploy in &deploys {
        let (state, tone) = state_label(deploy.state());
        let is_served = matches!(
            deploy.state(),
            DeployState::Live | DeployState::Superseded | DeployState::Preview
        );
        let subject = deploy.message.lines().next().unwrap_or_default();
        let notes: Vec<&str> =
            [subject, &deploy.problem].into_iter().filter(|note| !note.is_empty()).collect();
        table.row([
            (&deploy.id).into(),
            Cell::toned(state, tone),
            time_or_dash(deploy.created_at_ms).into(),
            or_dash(&deploy.created_by).into(),
            deploy.files.to_string().into(),
            output.size(deploy.bytes).into(),
            or_dash(if is_served { &deploy.url } else { "" }).into(),
            notes.join("; ").into(),
        ]);
    }
    output.uncut_table(&table)?;
    if deploys.is_empty() {
        output.remark(&format!("no deploys yet; run: wcdn deploy DIR --site {}", quoted(site)))?;
    }
    Ok(CommandOutcome::Done)
}

/// Switches a site to another deploy. The call is not retried, because a second one could go back a step further.
pub(super) async fn roll_back(
    client: &mut Client,
    output: &Output,
    args: RollbackArgs,
) -> Result<CommandOutcome, Failure> {
    let site = fetch_site(client, &args.site).await?;
    client.raise_call_timeout(MIN_CALL_TIMEOUT);
    let request = RollBackSiteRequest { site: args.site, deploy: args.deploy.unwrap_or_default() };
    let rpc = async |admin: &mut Admin, request| admin.sites.roll_back_site(request).await;
    let response = client.call(ROLLBACK_LABEL, request, rpc).await.inspect_err(|failure| {
        if failure.may_heal() {
            complain(&format!(
                "the rollback may have been applied; before you retry, run: wcdn deployments {}",
                site.name
            ));
        }
    })?;
    let deploy = client.present(ROLLBACK_LABEL, response.deploy, "no deploy")?;
    let published = Published { site, deploy, change: response.change, upload: None };
    published.report(client, output, &args.wait).await
}
