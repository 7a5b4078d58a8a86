//! `wcdn alerts channels`: manages the destinations of alert notifications.

use std::{
    collections::BTreeMap,
    fs,
    io::{self, Read as _},
};

use serde::Serialize;
use wcdn_json::{alerts::ChannelTestResponse, some};
use wcdn_proto::pb::admin::v1::{
    AlertChannel, ChannelKind, DeleteChannelRequest, ListChannelsRequest, SetChannelRequest,
    Severity, TestChannelRequest,
};

use super::{SaveMode, save_mode::unchanged_since, severity_label};
use crate::{
    args::{ChannelArgs, ChannelKindArg, ChannelsArgs, ChannelsCommand},
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    table::{Cell, Table, Tone},
    text::{self, NOTHING},
};

const CHANNEL_LABEL: &str = "the channel";

#[derive(Debug, Serialize)]
struct ChannelListJson {
    channels: Vec<ChannelJson>,
}

/// Differs from REST, whose `kind` cannot be "unknown".
#[derive(Debug, Serialize)]
struct ChannelJson {
    name: String,
    kind: &'static str,
    settings: BTreeMap<String, String>,
    least: &'static str,
    enabled: bool,
    problem: Option<String>,
}

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    args: ChannelsArgs,
) -> Result<CommandOutcome, Failure> {
    match args.command {
        None | Some(ChannelsCommand::List) => print_channels(output, fetch_channels(client).await?),
        Some(ChannelsCommand::Test { channel }) => send_test_alert(client, output, channel).await,
        Some(ChannelsCommand::Create(args)) => {
            save_channel(client, output, args, SaveMode::Create).await
        }
        Some(ChannelsCommand::Update(args)) => {
            save_channel(client, output, args, SaveMode::Update).await
        }
        Some(ChannelsCommand::Set(args)) => {
            save_channel(client, output, args, SaveMode::Either).await
        }
        Some(ChannelsCommand::Delete { channel }) => {
            let rpc = async |admin: &mut Admin, request| admin.alerts.delete_channel(request).await;
            client.call(CHANNEL_LABEL, DeleteChannelRequest { name: channel }, rpc).await?;
            output.remark("alert channel deleted")?;
            Ok(CommandOutcome::Done)
        }
    }
}

async fn save_channel(
    client: &mut Client,
    output: &Output,
    args: ChannelArgs,
    mode: SaveMode,
) -> Result<CommandOutcome, Failure> {
    let ChannelArgs { name, kind, settings, least: min_severity, enable, disable } = args;
    let settings: BTreeMap<String, String> =
        settings.into_iter().map(resolve_setting).collect::<Result<_, _>>()?;
    let channels = fetch_channels(client).await?;
    let existing = channels.into_iter().find(|channel| channel.name == name);
    mode.check_existence("alerts channels", &name, existing.is_some())?;
    let precondition = Some(unchanged_since(existing.as_ref().map(|channel| channel.revision)));
    let existing = existing.unwrap_or_else(|| AlertChannel {
        name,
        least: Severity::Notice.into(),
        enabled: true,
        ..AlertChannel::default()
    });
    let kind = kind.map_or(existing.kind, |arg| ChannelKind::from(arg).into());
    // Changing the kind discards the old kind's settings.
    let mut merged = if kind == existing.kind { existing.settings } else { Default::default() };
    merged.extend(settings);
    let channel = AlertChannel {
        kind,
        settings: merged,
        least: min_severity.map_or(existing.least, |arg| Severity::from(arg).into()),
        enabled: (existing.enabled || enable) && !disable,
        name: existing.name,
        ..AlertChannel::default()
    };
    let rpc = async |admin: &mut Admin, request| admin.alerts.set_channel(request).await;
    let request = SetChannelRequest { channel: Some(channel), precondition };
    let response = client.call(CHANNEL_LABEL, request, rpc).await?;
    print_channels(output, vec![client.present(CHANNEL_LABEL, response.channel, "no channel")?])
}

async fn send_test_alert(
    client: &mut Client,
    output: &Output,
    name: String,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.alerts.test_channel(request).await;
    let response = client.call(CHANNEL_LABEL, TestChannelRequest { name }, rpc).await?;
    let delivered = response.delivered;
    if output.is_json() {
        output.document(&ChannelTestResponse::from(response))?;
    } else {
        let label = match delivered {
            true => output.wording("test notification delivered", "it arrived"),
            false => output.wording("test notification failed", "it did not arrive"),
        };
        output.line(&text::plain(&format!("{label}: {}", response.answer)))?;
    }
    Ok(if delivered { CommandOutcome::Done } else { CommandOutcome::Incomplete })
}

async fn fetch_channels(client: &mut Client) -> Result<Vec<AlertChannel>, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.alerts.list_channels(request).await;
    let response = client.call("the channel list", ListChannelsRequest {}, rpc).await?;
    Ok(response.channels)
}

/// Resolves a setting's value. `@PATH` reads a file and `@-` standard input, which keeps secrets out of the shell
/// history.
fn resolve_setting((name, value): (String, String)) -> Result<(String, String), Failure> {
    let Some(path) = value.strip_prefix('@') else { return Ok((name, value)) };
    let mut text = String::new();
    let contents = match path {
        "-" => io::stdin().lock().read_to_string(&mut text).map(|_| text),
        path => fs::read_to_string(path),
    };
    match contents {
        Ok(text) => Ok((name, text.trim_end().to_owned())),
        Err(error) => Err(Failure::Declined { told: format!("cannot read {path}: {error}") }),
    }
}

fn print_channels(output: &Output, channels: Vec<AlertChannel>) -> Result<CommandOutcome, Failure> {
    let channels: Vec<_> = channels.into_iter().map(ChannelJson::from).collect();
    if output.is_json() {
        output.document(&ChannelListJson { channels })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table = Table::new(["NAME", "KIND", "STATE", "MIN SEVERITY", "SETTINGS", "ERROR"]);
    for channel in &channels {
        let state = match (channel.enabled, &channel.problem) {
            (false, _) => Cell::toned("disabled", Tone::Doubtful),
            (true, None) => Cell::toned(output.wording("active", "good"), Tone::Good),
            (true, Some(_)) => Cell::toned("failing", Tone::Bad),
        };
        let setting = |(name, value): (&String, &String)| format!("{name}={value}");
        let settings: Vec<String> = channel.settings.iter().map(setting).collect();
        table.row([
            (&channel.name).into(),
            channel.kind.into(),
            state,
            channel.least.into(),
            settings.join(" ").into(),
            channel.problem.as_deref().unwrap_or(NOTHING).into(),
        ]);
    }
    output.table(&table)?;
    if channels.is_empty() {
        output.remark("no alert channels are configured, so alerts notify no one; add one with `wcdn alerts channels create`")?;
    }
    Ok(CommandOutcome::Done)
}

impl From<AlertChannel> for ChannelJson {
    fn from(channel: AlertChannel) -> Self {
        let kind = match channel.kind() {
            ChannelKind::Unspecified => "unknown",
            ChannelKind::Slack => "slack",
            ChannelKind::Discord => "discord",
            ChannelKind::Email => "email",
            ChannelKind::Sms => "sms",
            ChannelKind::Pagerduty => "pagerduty",
            ChannelKind::Webhook => "webhook",
        };
        Self {
            kind,
            least: severity_label(channel.least()),
            name: channel.name,
            settings: channel.settings.into_iter().collect(),
            enabled: channel.enabled,
            problem: some(channel.problem),
        }
    }
}

impl From<ChannelKindArg> for ChannelKind {
    fn from(arg: ChannelKindArg) -> Self {
        match arg {
            ChannelKindArg::Slack => Self::Slack,
            ChannelKindArg::Discord => Self::Discord,
            ChannelKindArg::Email => Self::Email,
            ChannelKindArg::Sms => Self::Sms,
            ChannelKindArg::Pagerduty => Self::Pagerduty,
            ChannelKindArg::Webhook => Self::Webhook,
        }
    }
}
