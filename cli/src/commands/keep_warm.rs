//! The `--keep-warm` option and the `warm-status` subcommand of `wcdn vaults` and `wcdn sites`.

use wcdn_json::{keep_warm as json, word};
use wcdn_proto::pb::admin::v1::{
    ColdContent, ColdReason, GetKeepWarmRequest, KeepWarmStatus, SetKeepWarmRequest, WarmRegion,
};

use crate::{
    args::keep_warm::{KeepWarmArgs, WarmSetting},
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain, print_warning},
    table::{Cell, Table, Tone},
    text::{self, NOTHING},
};

const LABEL: &str = "the keep-warm setting";

/// Stores the value of `--keep-warm`, if it was given. Prints only to standard error.
pub(super) async fn apply(
    client: &mut Client,
    output: &Output,
    vault: &str,
    args: KeepWarmArgs,
) -> Result<(), Failure> {
    let (enabled, regions) = match args.keep_warm {
        None => return Ok(()),
        Some(WarmSetting::Default) => (None, Vec::new()),
        Some(WarmSetting::Off) => (Some(false), Vec::new()),
        Some(WarmSetting::Everywhere) => (Some(true), Vec::new()),
        Some(WarmSetting::Regions(regions)) => (Some(true), regions),
    };
    let regions = regions.iter().map(ToString::to_string).collect();
    let request =
        SetKeepWarmRequest { vault: vault.to_owned(), enabled, regions, revisions: Vec::new() };
    let rpc = async |admin: &mut Admin, request| admin.keep_warm.set_keep_warm(request).await;
    let response = Box::pin(client.call(LABEL, request, rpc)).await?;
    let status = client.present(LABEL, response.status, "no status")?;
    if !output.is_quiet() {
        complain(&format!("note: {}", describe_setting(&status)));
    }
    if status.enabled && status.allowance_bytes == 0 {
        print_warning(&format!(
            "the owner has no warm allowance; an operator must run \
             `wcdn tenants limit {} --warm-allowance SIZE`",
            text::quoted(&status.owner)
        ));
    }
    for progress in &status.progress {
        for cold in progress.cold.iter().filter(|cold| !is_in_progress(cold)) {
            print_warning(&format!("{}: {}", progress.region, cold.message));
        }
    }
    Ok(())
}

pub(super) async fn show(
    client: &mut Client,
    output: &Output,
    vault: String,
) -> Result<CommandOutcome, Failure> {
    let status = fetch_status(client, vault).await?;
    if output.is_json() {
        output.document(&json::KeepWarmStatus::from(status))?;
        return Ok(CommandOutcome::Done);
    }
    output.remark(&format!(
        "{}; owner {:?} uses {} of its {} allowance",
        describe_setting(&status),
        status.owner,
        output.size(status.used_bytes),
        output.size(status.allowance_bytes)
    ))?;
    output.uncut_table(&progress_table(output, &status.progress))?;
    Ok(CommandOutcome::Done)
}

/// Returns the setting for the text output of `vaults show` and `sites show`. Errors are ignored, because those commands
/// must work with an older control plane, and with a key that cannot read the setting.
pub(super) async fn fetch_summary(
    client: &mut Client,
    output: &Output,
    vault: &str,
) -> Option<String> {
    if output.is_json() || output.is_quiet() {
        return None;
    }
    let status = Box::pin(fetch_status(client, vault.to_owned())).await.ok()?;
    Some(if status.enabled { describe_regions(&status) } else { "no".to_owned() })
}

async fn fetch_status(client: &mut Client, vault: String) -> Result<KeepWarmStatus, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.keep_warm.get_keep_warm(request).await;
    let response = client.call(LABEL, GetKeepWarmRequest { vault }, rpc).await?;
    client.present(LABEL, response.status, "no status")
}

fn describe_setting(status: &KeepWarmStatus) -> String {
    if status.enabled {
        format!("kept warm in {}", describe_regions(status))
    } else {
        "not kept warm".to_owned()
    }
}

fn describe_regions(status: &KeepWarmStatus) -> String {
    if status.regions.is_empty() {
        "all regions".to_owned()
    } else {
        text::plain(&status.regions.join(", "))
    }
}

/// Returns whether the content will become warm without anyone's action.
fn is_in_progress(cold: &ColdContent) -> bool {
    matches!(cold.reason(), ColdReason::Pending | ColdReason::Fetching | ColdReason::NamesNotLoaded)
}

fn progress_table(output: &Output, regions: &[WarmRegion]) -> Table<4> {
    let mut table = Table::new(["REGION", "WARM", "WARM SIZE", "NOT WARM"]);
    for progress in regions {
        // Rounded down, so that 100% means every file.
        let percent = format!("{}%", (progress.warm_share * 100.0).floor());
        let (tone, reasons) = match progress.cold.as_slice() {
            [] => (Tone::Good, NOTHING.to_owned()),
            cold => {
                let reasons = cold.iter().map(|content| describe_cold(output, content));
                (Tone::Doubtful, Vec::from_iter(reasons).join(". "))
            }
        };
        table.row([
            (&progress.region).into(),
            Cell::toned(&percent, tone),
            output.size(progress.warm_bytes).into(),
            reasons.into(),
        ]);
    }
    table
}

fn describe_cold(output: &Output, cold: &ColdContent) -> String {
    let reason = word(cold.reason().as_str_name(), "COLD_REASON_");
    match cold.bytes {
        0 => format!("{reason}: {}", cold.message),
        bytes => format!("{reason} ({}): {}", output.size(bytes), cold.message),
    }
}
