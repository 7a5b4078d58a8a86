//! A notification about one or more alerts, before it is formatted for a channel.

use std::collections::HashSet;

use wcdn_proto::pb::admin::v1::{Alert, Severity};

/// A notification with at least one alert.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct AlertNotification {
    pub(super) items: Vec<NotificationItem>,
}

/// One alert in a notification.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct NotificationItem {
    pub(super) alert: Alert,
    /// The rule's note on how to respond; empty if it has none.
    pub(super) note: String,
}

impl AlertNotification {
    /// Returns a one-line title that summarizes the alerts.
    pub(super) fn title(&self) -> String {
        if let [one] = &self.items[..] {
            return one.summary_line();
        }
        let (resolved, firing): (Vec<&NotificationItem>, Vec<&NotificationItem>) =
            self.items.iter().partition(|item| item.is_resolved());
        let groups = [
            title_for_alerts_in_state(&firing, "firing"),
            title_for_alerts_in_state(&resolved, "resolved"),
        ];
        groups.into_iter().flatten().collect::<Vec<_>>().join("; ")
    }

    /// Sorts firing alerts before resolved ones, most severe first.
    pub(crate) fn sorted(mut self) -> Self {
        self.items.sort_by_key(|item| (item.is_resolved(), std::cmp::Reverse(item.alert.severity)));
        self
    }
}

impl NotificationItem {
    pub(crate) fn is_resolved(&self) -> bool {
        self.alert.ended_at_ms > 0
    }

    /// Returns the severity label, such as "critical".
    pub(crate) fn severity(&self) -> &'static str {
        severity_label(self.alert.severity())
    }

    /// Describes the alert in one line.
    pub(super) fn summary_line(&self) -> String {
        // The summary may contain user-supplied names.
        let summary = self.alert.summary.replace(char::is_control, " ");
        if !self.is_resolved() {
            return format!("{}: {summary}", self.severity());
        }
        let duration_ms = self.alert.ended_at_ms.saturating_sub(self.alert.began_at_ms);
        format!("resolved after {}; while firing: {summary}", format_duration(duration_ms))
    }

    /// Returns the line, followed by the details.
    pub(super) fn full_text(&self) -> String {
        format!("{}\n{}", self.summary_line(), self.details())
    }

    /// Returns the rule's name, which a silence needs, and the rule's note while the alert is firing.
    pub(super) fn details(&self) -> String {
        let mut text = format!("Rule: {}", self.alert.rule);
        if !self.is_resolved() && !self.note.is_empty() {
            text.push('\n');
            text.push_str(&self.note);
        }
        text
    }
}

/// Counts alerts that are in the same state and names their first few rules. Returns `None` if there are no alerts.
fn title_for_alerts_in_state(items: &[&NotificationItem], state: &str) -> Option<String> {
    const MAX_RULES: usize = 3;
    let mut seen = HashSet::new();
    let rules = items.iter().map(|item| item.alert.rule.as_str());
    let mut rules: Vec<&str> = rules.filter(|rule| seen.insert(*rule)).collect();
    let more = if rules.len() > MAX_RULES { " and others" } else { "" };
    rules.truncate(MAX_RULES);
    let (count, rules) = (items.len(), rules.join(", "));
    let noun = if count == 1 { "alert" } else { "alerts" };
    (count > 0).then(|| format!("{count} {noun} {state}: {rules}{more}"))
}

/// Returns a severity's lowercase label.
pub(crate) fn severity_label(severity: Severity) -> &'static str {
    match severity {
        Severity::Critical => "critical",
        Severity::Notice => "notice",
        Severity::Warning | Severity::Unspecified => "warning",
    }
}

fn format_duration(duration_ms: u64) -> String {
    match duration_ms / 60_000 {
        0 => "less than a minute".to_owned(),
        minutes @ 1..120 => format!("{minutes} min"),
        minutes => format!("{} h", minutes / 60),
    }
}

#[cfg(test)]
pub(super) mod samples {
    use super::*;

    /// Hostile text that must never become markup, a mention or an extra line.
    pub(crate) const HOSTILE: &str = "<!channel> @everyone <@U1> *b* _i_ [x](http://a) `c` & \"q\" \\ :fire: # {to}\r\nBcc: eve@a";

    /// Returns a message with one firing and one resolved alert.
    pub(crate) fn message(summary: &str) -> AlertNotification {
        let alert = |id: &str, ended_at_ms| Alert {
            id: id.to_owned(),
            rule: "errors".to_owned(),
            subject: "eu-west".to_owned(),
            severity: Severity::Critical.into(),
            summary: summary.to_owned(),
            value: 12.5,
            began_at_ms: 1_798_761_600_000,
            ended_at_ms,
            ..Alert::default()
        };
        let note = "Look at it.".to_owned();
        let items = [alert("alr_1", 0), alert("alr_2", 1_798_761_900_000)];
        AlertNotification {
            items: items.map(|alert| NotificationItem { alert, note: note.clone() }).into(),
        }
    }

    /// Returns a message with `count` copies of one alert.
    pub(crate) fn many(count: usize) -> AlertNotification {
        let one = message(&"a long summary ".repeat(20)).items[0].clone();
        AlertNotification { items: vec![one; count] }
    }
}

#[cfg(test)]
mod tests {
    use super::{samples::message, *};

    #[test]
    fn firing_alerts_come_first_and_resolved_ones_show_duration() {
        let mut message = message("error rate: 12 %");
        assert_eq!(message.title(), "1 alert firing: errors; 1 alert resolved: errors");
        message.items.reverse();
        let message = message.sorted();
        assert_eq!(
            message.items[0].full_text(),
            "critical: error rate: 12 %\nRule: errors\nLook at it."
        );
        let resolved = "resolved after 5 min; while firing: error rate: 12 %\nRule: errors";
        assert_eq!(message.items[1].full_text(), resolved);
        let one = AlertNotification { items: vec![message.items[0].clone()] };
        assert_eq!(one.title(), "critical: error rate: 12 %");
    }

    #[test]
    fn a_group_title_names_its_first_rules_once_each() {
        let mut message = samples::many(5);
        assert_eq!(message.title(), "5 alerts firing: errors");
        for (item, rule) in message.items.iter_mut().zip(["b", "a", "b", "c", "d"]) {
            item.alert.rule = rule.to_owned();
        }
        assert_eq!(message.title(), "5 alerts firing: b, a, c and others");
    }
}
