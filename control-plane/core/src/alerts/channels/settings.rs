//! Channel settings as name-value pairs. Secrets are shown as "…". Sending that mask back keeps the stored secret,
//! unless its destination changes.

use std::collections::{BTreeMap, HashMap};

use wcdn_proto::pb::admin::v1::ChannelKind;
use wcdn_store::webhooks::model::Url;

use super::Notifier;
use crate::refusal::Violation;

/// A channel's settings by name. `Debug` shows only the names.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct ChannelSettings(BTreeMap<String, String>);

/// A reader of settings that collects validation failures.
pub(super) struct SettingsReader<'a> {
    settings: &'a ChannelSettings,
    problems: Vec<Violation>,
}

/// The settings that a kind of channel accepts: each name, and whether it is secret.
type SettingSpecs = &'static [(&'static str, bool)];

/// Mask shown in place of a secret.
const SECRET_MASK: &str = "…";

/// Settings that determine where and how secrets are sent. Changing one requires entering the secrets again; otherwise
/// a caller who can edit the channel could redirect them to their own server.
const DESTINATION_SETTINGS: [&str; 4] = ["url", "smtp", "tls", "ca"];

/// Maximum size of one setting, in bytes.
const MAX_SETTING_BYTES: usize = 16 << 10;

fn setting_specs(kind: ChannelKind) -> SettingSpecs {
    match kind {
        ChannelKind::Unspecified => &[],
        ChannelKind::Slack | ChannelKind::Discord => &[("url", true)],
        ChannelKind::Email => &[
            ("smtp", false),
            ("tls", false),
            ("ca", false),
            ("user", false),
            ("password", true),
            ("from", false),
            ("to", false),
        ],
        ChannelKind::Sms => &[("url", true), ("headers", true), ("body", false), ("to", false)],
        ChannelKind::Pagerduty => &[("routing_key", true), ("url", false)],
        ChannelKind::Webhook => &[("url", true), ("authorization", true)],
    }
}

impl ChannelSettings {
    /// Builds settings from a request. `stored` holds the stored settings if the channel's kind is unchanged.
    ///
    /// # Errors
    /// Unknown or invalid settings, and secrets that must be entered again.
    pub fn from_request(
        kind: ChannelKind,
        submitted: HashMap<String, String>,
        stored: Option<&Self>,
    ) -> Result<Self, Vec<Violation>> {
        let (mut values, mut problems, mut kept_secrets) =
            (BTreeMap::new(), Vec::new(), Vec::new());
        for (name, value) in submitted {
            let Some((_, is_secret)) =
                setting_specs(kind).iter().find(|(spec_name, _)| *spec_name == name)
            else {
                let names: Vec<&str> = setting_specs(kind).iter().map(|(name, _)| *name).collect();
                let name: String = name.chars().take(60).collect();
                let problem = format!(
                    "is not a setting of this channel type; valid settings are {}",
                    names.join(", ")
                );
                problems.push(setting_violation(&name, problem));
                continue;
            };
            if value.len() > MAX_SETTING_BYTES || value.contains('\0') {
                problems.push(setting_violation(&name, "is too long or contains a NUL character"));
            } else if !(*is_secret && value.ends_with(SECRET_MASK)) {
                values.insert(name, value);
            } else if let Some(value) = stored.and_then(|stored| stored.0.get(&name)) {
                kept_secrets.push(name.clone());
                values.insert(name, value.clone());
            } else {
                problems.push(setting_violation(&name, "is masked, but the channel has no stored value to keep; provide the full value"));
            }
        }
        let has_changed =
            |name: &&str| stored.is_some_and(|stored| stored.0.get(*name) != values.get(*name));
        if let Some(changed_setting) = DESTINATION_SETTINGS.into_iter().find(has_changed) {
            let problem = format!(
                "must be provided again because {changed_setting:?} changed, so the secret would go to a different \
                destination"
            );
            problems.extend(kept_secrets.iter().map(|name| setting_violation(name, &problem)));
        }
        if problems.is_empty() { Ok(Self(values)) } else { Err(problems) }
    }

    /// Returns the settings with secrets masked. A secret URL keeps its origin.
    pub(crate) fn masked(&self, kind: ChannelKind) -> HashMap<String, String> {
        let shown = |(name, value): (&String, &String)| {
            let is_secret = setting_specs(kind)
                .iter()
                .any(|(spec_name, is_secret)| spec_name == name && *is_secret);
            let shown = match value.parse::<Url>() {
                _ if !is_secret => value.clone(),
                Ok(url) if name == "url" => format!("{}/{SECRET_MASK}", url_origin(&url)),
                _ => SECRET_MASK.to_owned(),
            };
            (name.clone(), shown)
        };
        self.0.iter().map(shown).collect()
    }

    /// Serializes the settings for encryption.
    pub fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(&self.0).expect("texts are JSON")
    }

    /// Parses the output of [`to_bytes`](Self::to_bytes).
    pub(crate) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        serde_json::from_slice(bytes).ok().map(Self)
    }
}

/// Returns a URL's scheme, host and port.
fn url_origin(url: &Url) -> String {
    let uri = url.uri();
    let authority = uri.authority().map_or("", |authority| authority.as_str());
    format!("{}://{authority}", uri.scheme_str().unwrap_or_default())
}

impl std::fmt::Debug for ChannelSettings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}

impl<'a> SettingsReader<'a> {
    pub(super) fn new(kind: ChannelKind, settings: &'a ChannelSettings) -> Self {
        let problems = match kind {
            ChannelKind::Unspecified => {
                let problem = "is required; use slack, discord, email, sms, pagerduty or webhook";
                vec![Violation { field: "channel.kind".to_owned(), problem: problem.to_owned() }]
            }
            _ => Vec::new(),
        };
        Self { settings, problems }
    }

    /// Returns an optional setting, trimmed; `None` if it is missing or empty.
    pub(super) fn optional(&self, name: &str) -> Option<&'a str> {
        self.settings.0.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    /// Returns a required setting, and records a violation if it is missing.
    pub(super) fn required(&mut self, name: &str) -> Option<&'a str> {
        let value = self.optional(name);
        if value.is_none() {
            self.record_violation(name, "is required");
        }
        value
    }

    pub(super) fn url(&mut self, name: &str) -> Option<Url> {
        let url = self.required(name)?.parse::<Url>();
        url.map_err(|error| self.record_violation(name, format!("is not a valid URL: {error}")))
            .ok()
    }

    pub(super) fn record_violation(&mut self, name: &str, problem: impl Into<String>) {
        self.problems.push(setting_violation(name, problem));
    }

    /// Returns the parsed channel, or the recorded violations.
    pub(super) fn finish(self, notifier: Option<Notifier>) -> Result<Notifier, Vec<Violation>> {
        notifier.filter(|_| self.problems.is_empty()).ok_or(self.problems)
    }
}

fn setting_violation(name: &str, problem: impl Into<String>) -> Violation {
    Violation { field: format!("channel.settings.{name}"), problem: problem.into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sent(settings: &[(&str, &str)]) -> HashMap<String, String> {
        settings.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    fn fields(read: Result<ChannelSettings, Vec<Violation>>) -> Vec<String> {
        let mut fields: Vec<String> =
            read.unwrap_err().into_iter().map(|problem| problem.field).collect();
        fields.sort();
        fields
    }

    #[test]
    fn secret_is_redacted_and_the_redacted_value_keeps_it() {
        let kind = ChannelKind::Slack;
        let url = "https://hooks.slack.com/services/T0/B0/secret";
        let settings = ChannelSettings::from_request(kind, sent(&[("url", url)]), None).unwrap();
        let shown = settings.masked(kind);
        assert_eq!(shown["url"], "https://hooks.slack.com/…");
        assert!(!format!("{settings:?}").contains("secret"));
        assert_eq!(
            ChannelSettings::from_request(kind, shown.clone(), Some(&settings)).as_ref(),
            Ok(&settings)
        );
        assert_eq!(
            fields(ChannelSettings::from_request(kind, shown, None)),
            ["channel.settings.url"]
        );
        assert_eq!(ChannelSettings::from_bytes(&settings.to_bytes()).as_ref(), Some(&settings));
    }

    #[test]
    fn changing_the_destination_requires_the_secret_again() {
        let kind = ChannelKind::Email;
        let before = [("smtp", "mail.example.com:587"), ("user", "a"), ("password", "secret")];
        let before = ChannelSettings::from_request(kind, sent(&before), None).unwrap();
        let hidden = ("password", "…");
        let to = sent(&[("smtp", "mail.example.com:587"), ("user", "b"), hidden]);
        assert!(ChannelSettings::from_request(kind, to, Some(&before)).is_ok());
        for (name, value) in [("smtp", "mail.example.org:587"), ("tls", "none")] {
            let mut moved = before.masked(kind);
            moved.insert(name.to_owned(), value.to_owned());
            let told = fields(ChannelSettings::from_request(kind, moved.clone(), Some(&before)));
            assert_eq!(told, ["channel.settings.password"]);
            moved.insert("password".to_owned(), "another".to_owned());
            assert!(ChannelSettings::from_request(kind, moved, Some(&before)).is_ok());
        }
    }

    #[test]
    fn unknown_channel_settings_are_reported() {
        let read = ChannelSettings::from_request(ChannelKind::Slack, sent(&[("link", "a")]), None);
        assert_eq!(fields(read), ["channel.settings.link"]);
    }
}
