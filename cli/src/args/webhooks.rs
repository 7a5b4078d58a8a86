//! Arguments of `wcdn webhooks`.

use clap::{Args as ClapArgs, Subcommand, ValueEnum, builder::NonEmptyStringValueParser};
use wcdn_proto::Span;

use super::help::examples;

#[derive(Debug, ClapArgs)]
pub(crate) struct WebhooksArgs {
    #[command(subcommand)]
    pub(crate) command: Option<WebhooksCommand>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum WebhooksCommand {
    /// List webhooks
    #[command(after_long_help = examples(&["wcdn webhooks list"]))]
    List,
    /// Create a webhook, and print its signing secret, which is shown only once
    ///
    /// Select the event types with --event or --any-event, and the vaults with --vault, --site or --any-vault.
    #[command(after_long_help = examples(&[
        "wcdn webhooks create cms https://cms.example.com/wcdn --event 'file.*' --vault photos",
        "wcdn webhooks create log https://log.example.com/wcdn --any-event --any-vault",
    ]))]
    Create {
        /// Unique name for the webhook
        name: String,
        /// URL that receives events as POST requests
        url: String,
        #[command(flatten)]
        wanted: EventFilterArgs,
    },
    /// Show a webhook's settings and delivery status
    #[command(after_long_help = examples(&["wcdn webhooks show cms"]))]
    Show {
        /// Webhook name or ID
        webhook: String,
    },
    /// Update a webhook. Settings that you omit are unchanged
    ///
    /// --event replaces the webhook's list of events. --vault and --site replace its list of vaults.
    #[command(name = "update", alias = "set")]
    #[command(after_long_help = examples(&["wcdn webhooks update cms --event file.certified --enable"]))]
    Set {
        /// Webhook name or ID
        webhook: String,
        /// New name for the webhook
        #[arg(long, value_name = "NAME")]
        name: Option<String>,
        /// New URL to send events to
        #[arg(long, value_name = "URL")]
        url: Option<String>,
        #[command(flatten)]
        wanted: EventFilterArgs,
        /// Enable the webhook, and resume its pending deliveries. If its API key is revoked or expired, your key takes
        /// it over
        #[arg(long)]
        enable: bool,
        /// Disable the webhook. Events that occur while the webhook is disabled are never delivered to it
        #[arg(long, conflicts_with = "enable")]
        disable: bool,
    },
    /// Delete a webhook
    #[command(after_long_help = examples(&["wcdn webhooks delete cms"]))]
    Delete {
        /// Webhook name or ID
        webhook: String,
    },
    /// Replace a webhook's signing secret, and print the new one, which is shown only once
    #[command(after_long_help = examples(&["wcdn webhooks rotate cms --grace 1h"]))]
    Rotate {
        /// Webhook name or ID
        webhook: String,
        /// How long deliveries are signed with both the old and the new secret [default: 1d]
        #[arg(long, value_name = "DURATION")]
        grace: Option<Span>,
    },
    /// Send a test event to a webhook, and show the response
    ///
    /// The exit code is 5 unless the receiver responds with a 2xx status.
    #[command(after_long_help = examples(&["wcdn webhooks test cms"]))]
    Test {
        /// Webhook name or ID
        webhook: String,
    },
    /// List a webhook's deliveries, newest first
    #[command(after_long_help = examples(&["wcdn webhooks deliveries cms --state failed"]))]
    Deliveries {
        /// Webhook name or ID
        webhook: String,
        /// List only deliveries in this state
        #[arg(long, value_enum)]
        state: Option<DeliveryStateArg>,
        /// Maximum number of deliveries to list
        #[arg(long, value_name = "N", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=1_000))]
        limit: u32,
    },
    /// Send a delivery again, with the same message ID
    #[command(after_long_help = examples(&["wcdn webhooks resend \"$MESSAGE_ID\""]))]
    Resend {
        /// Message ID (msg_…), from `wcdn webhooks deliveries`
        id: String,
    },
    /// Send a custom event to the webhooks that subscribe to it
    #[command(after_long_help = examples(&["wcdn webhooks send deployed '{\"version\": \"1.4.0\"}' --vault site"]))]
    Send {
        /// Event name. The event's type is this name with the prefix "custom.", such as custom.deploy
        name: String,
        /// Event payload, as JSON
        #[arg(default_value = "{}")]
        data: String,
        /// Name of the site that the event relates to
        #[arg(long, value_name = "NAME", conflicts_with = "vault", value_parser = NonEmptyStringValueParser::new())]
        site: Option<String>,
        /// Name or ID of the vault that the event relates to
        #[arg(long, value_name = "VAULT", value_parser = NonEmptyStringValueParser::new())]
        vault: Option<String>,
    },
}

/// Event filters of a webhook.
#[derive(Debug, ClapArgs)]
pub(crate) struct EventFilterArgs {
    /// Send only this event type, such as file.certified, or a group, such as "file.*"; can be repeated
    #[arg(long = "event", value_name = "EVENT")]
    pub(crate) events: Vec<String>,
    /// Send all event types, like --event "*"
    #[arg(long, conflicts_with = "events")]
    pub(crate) any_event: bool,
    /// Send only events from this vault (name or ID); can be repeated
    #[arg(long = "vault", value_name = "VAULT")]
    pub(crate) vaults: Vec<String>,
    /// Send only events from this site's vault; can be repeated, and combined with --vault
    #[arg(long = "site", value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) sites: Vec<String>,
    /// Send events from every vault that the webhook's API key can read, and events that belong to no vault
    #[arg(long, conflicts_with_all = ["vaults", "sites"])]
    pub(crate) any_vault: bool,
}

/// State of a webhook delivery.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum DeliveryStateArg {
    /// The delivery is queued for its first attempt or for a retry
    Waiting,
    /// The receiving server accepted the delivery
    Delivered,
    /// The delivery failed, and is no longer retried
    Failed,
}
