//! Notification channels: the settings of each kind, and message delivery.

mod discord;
mod email;
mod failure;
mod pagerduty;
mod settings;
mod slack;
mod sms;
mod webhook;

use std::{collections::BTreeSet, time::Duration};

use bytes::Bytes;
use http::{HeaderMap, HeaderValue, header::CONTENT_TYPE};
use serde_json::Value;
use tokio::time::Instant;
use wcdn_proto::pb::admin::v1::ChannelKind;
use wcdn_store::webhooks::model::Url;

pub(super) use self::{
    email::SmtpResolver,
    failure::{DeliveryFailure, RetryDecision, summarize_failures},
    settings::ChannelSettings,
};
use super::message::AlertNotification;
use crate::{
    refusal::Violation,
    webhooks::{OutboundClient, OutboundResponse},
};

/// A channel's validated, kind-specific configuration, ready to send messages.
#[derive(Debug)]
pub(crate) enum Notifier {
    Slack(Url),
    Discord(Url),
    Email(Box<email::EmailChannel>),
    Sms(Box<sms::SmsChannel>),
    PagerDuty(pagerduty::PagerDutyChannel),
    Webhook(webhook::WebhookChannel),
}

/// The content and recipients of one HTTP request or SMTP transaction. Only e-mail has several recipients per request.
#[derive(Debug, PartialEq)]
pub(crate) struct NotificationBatch {
    pub(crate) recipients: Vec<String>,
    pub(crate) message: AlertNotification,
}

/// An HTTP POST request to a provider.
#[derive(Debug)]
struct ProviderRequest {
    url: Url,
    headers: HeaderMap,
    body: Bytes,
}

/// Timeout of a request to a provider. It is shorter than the timeout of a caller that tests the channel.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(8);

/// Characters of a response body to report.
const MAX_REPORTED_RESPONSE_CHARS: usize = 200;

impl Notifier {
    /// Parses a channel's settings.
    ///
    /// # Errors
    /// All validation failures.
    pub(super) fn parse(
        kind: ChannelKind,
        settings: &ChannelSettings,
    ) -> Result<Self, Vec<Violation>> {
        let mut reader = settings::SettingsReader::new(kind, settings);
        let notifier = match kind {
            ChannelKind::Slack => reader.url("url").map(Self::Slack),
            ChannelKind::Discord => {
                reader.url("url").map(discord::with_wait_param).map(Self::Discord)
            }
            ChannelKind::Email => {
                email::EmailChannel::from_settings(&mut reader).map(Box::new).map(Self::Email)
            }
            ChannelKind::Sms => {
                sms::SmsChannel::from_settings(&mut reader).map(Box::new).map(Self::Sms)
            }
            ChannelKind::Pagerduty => {
                pagerduty::PagerDutyChannel::from_settings(&mut reader).map(Self::PagerDuty)
            }
            ChannelKind::Webhook => {
                webhook::WebhookChannel::from_settings(&mut reader).map(Self::Webhook)
            }
            ChannelKind::Unspecified => None,
        };
        reader.finish(notifier)
    }

    /// Returns the distinct recipients. A channel with a single destination has one, with an empty name.
    pub(crate) fn recipients(&self) -> Vec<String> {
        let mut recipients = match self {
            Self::Email(mail) => mail.recipients(),
            Self::Sms(gateway) => gateway.recipients(),
            _ => vec![String::new()],
        };
        let mut seen = BTreeSet::new();
        recipients.retain(|recipient| seen.insert(recipient.clone()));
        recipients
    }

    /// Splits each recipient's message into the requests that this kind of channel needs.
    pub(crate) fn split_into_batches(
        &self,
        messages: Vec<(String, AlertNotification)>,
    ) -> Vec<NotificationBatch> {
        let mut batches: Vec<NotificationBatch> = Vec::new();
        for (recipient, message) in messages {
            if let Self::PagerDuty(_) = self {
                batches.extend(message.items.into_iter().map(|item| NotificationBatch {
                    recipients: vec![recipient.clone()],
                    message: AlertNotification { items: vec![item] },
                }));
            } else if let Self::Email(_) = self
                && let Some(existing) = batches.iter_mut().find(|batch| batch.message == message)
            {
                existing.recipients.push(recipient);
            } else {
                batches.push(NotificationBatch { recipients: vec![recipient], message });
            }
        }
        batches
    }

    /// Returns the delay to keep after each request.
    pub(crate) fn request_interval(&self) -> Duration {
        match self {
            Self::PagerDuty(_) => pagerduty::EVENT_INTERVAL,
            _ => Duration::ZERO,
        }
    }

    /// Sends one of [`Self::split_into_batches`]. Returns the provider's response or the failure for each recipient, in order.
    pub(crate) async fn send_batch(
        &self,
        batch: &NotificationBatch,
        client: &OutboundClient,
        relay: &SmtpResolver,
    ) -> Vec<Result<String, DeliveryFailure>> {
        let NotificationBatch { recipients, message } = batch;
        let ProviderRequest { url, headers, body } = match self {
            Self::Slack(url) => ProviderRequest::json(url, &slack::message_body(message)),
            Self::Discord(url) => ProviderRequest::json(url, &discord::message_body(message)),
            Self::Email(mail) => return mail.send(message, recipients, relay).await,
            Self::Sms(gateway) => gateway.build_request(message, &recipients[0]),
            Self::PagerDuty(service) => service.build_request(&message.items[0]),
            Self::Webhook(receiver) => receiver.build_request(message),
        };
        let response = client.post(&url, headers, body, REQUEST_TIMEOUT).await;
        vec![response.map_err(DeliveryFailure::from).and_then(|response| check_response(&response))]
    }

    /// Sends a message to every recipient once, without retries. Returns the last response.
    ///
    /// # Errors
    /// A description of the failures. The other recipients have the message.
    pub(super) async fn send(
        &self,
        message: &AlertNotification,
        client: &OutboundClient,
        relay: &SmtpResolver,
    ) -> Result<String, String> {
        let messages = self.recipients().into_iter().map(|to| (to, message.clone())).collect();
        let (mut response, mut problems) = (String::new(), Vec::new());
        let started = Instant::now();
        for batch in self.split_into_batches(messages) {
            let results = self.send_batch(&batch, client, relay).await;
            for (recipient, result) in batch.recipients.iter().zip(results) {
                match result {
                    Ok(accepted) => response = accepted,
                    Err(failure) => problems.push(failure.describe(recipient)),
                }
            }
            // The caller is waiting, so an unresponsive gateway gets one timeout and not one per recipient.
            if !problems.is_empty() && started.elapsed() >= REQUEST_TIMEOUT {
                break;
            }
        }
        summarize_failures(problems).map_or(Ok(response), Err)
    }
}

impl ProviderRequest {
    fn json(url: &Url, body: &Value) -> Self {
        let mut headers = HeaderMap::new();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        Self { url: url.clone(), headers, body: body.to_string().into() }
    }
}

fn check_response(response: &OutboundResponse) -> Result<String, DeliveryFailure> {
    let plain = response.body.chars().map(|c| if c.is_control() { ' ' } else { c });
    let body: String = plain.take(MAX_REPORTED_RESPONSE_CHARS).collect();
    let status = response.status.as_u16();
    if response.status.is_success() {
        Ok(format!("{status} {body}").trim_end().to_owned())
    } else {
        Err(DeliveryFailure {
            problem: format!("the provider returned {status}: {body}"),
            retry: RetryDecision::from_response(response),
        })
    }
}

/// Escapes each character with `escaped`, and truncates the result to at most `max_chars` characters.
fn escape_and_truncate(text: &str, max_chars: usize, escaped: impl Fn(char) -> String) -> String {
    let (mut output, mut count) = (String::new(), 0);
    for piece in text.chars().map(escaped) {
        count += piece.chars().count();
        if count >= max_chars {
            output.push('…');
            break;
        }
        output.push_str(&piece);
    }
    output
}

#[cfg(test)]
mod tests;
