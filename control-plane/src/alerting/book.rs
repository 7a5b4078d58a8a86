//! Evaluates every rule against each of its subjects, and computes the state changes. Pure, except for generating alert
//! IDs.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    time::Duration,
};

use wcdn_proto::pb::admin::v1 as admin;

use super::{
    figures::{By, Figure},
    readings::Readings,
    rule::{How, On, OnFigure, Rule},
    standing::{End, Sight, Standing, Turn},
    trend::Trend,
    usual::Usual,
    words,
};
use crate::model::alert::{AlertChanges, AlertId, EndedAlert, Watched};

/// The state of each rule and subject. It mirrors the store, and is reloaded if the two may differ.
#[derive(Debug, Default)]
pub(crate) struct Book {
    standings: BTreeMap<Watched, Standing>,
}

/// The inputs of one evaluation.
#[derive(Debug)]
pub(crate) struct Seen<'a> {
    pub(crate) rules: &'a [Rule],
    pub(crate) channels: &'a [Listener],
    pub(crate) silences: &'a [admin::Silence],
    pub(crate) readings: &'a Readings,
    pub(crate) trends: &'a HashMap<(Figure, By, String), Trend>,
    /// Anomaly baselines by metric and region. An empty region means the whole network.
    pub(crate) usual: &'a HashMap<(Figure, String), Usual>,
    /// Matching audit log entries, by rule name.
    pub(crate) entries: &'a HashMap<String, Entries>,
    pub(crate) now_ms: u64,
}

/// The channel properties that decide which alerts it receives.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Listener {
    pub(crate) name: String,
    /// Minimum severity of the alerts that the channel receives.
    pub(crate) least: admin::Severity,
    pub(crate) enabled: bool,
}

/// The audit log entries that match a pattern rule.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Entries {
    pub(crate) count: f64,
    /// Target of the latest entry.
    pub(crate) latest: String,
}

/// The result of one evaluation.
#[derive(Debug)]
pub(crate) struct Look {
    /// Changes to store before calling [`Book::take`].
    pub(crate) changes: AlertChanges,
    after: Vec<(Watched, Standing)>,
}

/// The result of checking one rule against one subject.
struct Seeing {
    sight: Sight,
    value: f64,
    summary: String,
}

/// Maximum number of alerts that one rule fires at once. More would only be noise.
const MOST: usize = 100;

/// Time for which a trend must hold before its alert fires or resolves.
const TREND_HOLDS: Duration = Duration::from_secs(600);

impl Book {
    /// Loads the stored states, skipping any that this version cannot parse.
    pub(crate) fn read(stored: Vec<(Watched, String)>) -> Self {
        let standing = |(watched, text): (Watched, String)| {
            Some((watched, serde_json::from_str::<Standing>(&text).ok()?))
        };
        Self { standings: stored.into_iter().filter_map(standing).collect() }
    }

    /// Evaluates all rules. The result takes effect only once it is stored.
    pub(crate) fn look(&self, seen: &Seen<'_>) -> Look {
        let mut look = Look { changes: AlertChanges::default(), after: Vec::new() };
        let rules: Vec<&Rule> = seen.rules.iter().filter(|rule| rule.enabled).collect();
        for rule in &rules {
            self.look_at(rule, seen, &mut look);
        }
        let names: BTreeSet<&str> = rules.iter().map(|rule| rule.name.as_str()).collect();
        for (watched, standing) in &self.standings {
            if !names.contains(watched.rule.as_str()) {
                let over =
                    standing.alert.clone().map(|id| (id, "the alert rule was deleted or disabled"));
                look.note(watched.clone(), standing, Standing::default(), over);
            }
        }
        look
    }

    /// Applies an evaluation after its changes have been stored.
    pub(crate) fn take(&mut self, look: Look) {
        for (watched, standing) in look.after {
            if standing == Standing::default() {
                self.standings.remove(&watched);
            } else {
                self.standings.insert(watched, standing);
            }
        }
    }

    fn look_at(&self, rule: &Rule, seen: &Seen<'_>, look: &mut Look) {
        let mut things = things(rule, seen);
        let first = Watched { rule: rule.name.clone(), subject: String::new() };
        let known = self.standings.range(first..).take_while(|(it, _)| it.rule == rule.name);
        let mut going = 0;
        for (watched, standing) in known {
            going += usize::from(standing.alert.is_some());
            // A subject without a current reading has no data.
            things.entry(watched.subject.clone()).or_insert_with(Seeing::unknown);
        }
        for (subject, seeing) in things {
            let watched = Watched { rule: rule.name.clone(), subject };
            let before = self.standings.get(&watched).cloned().unwrap_or_default();
            let mut after = before.clone();
            let mut over = None;
            match after.note(seeing.sight, rule.holds(), seen.now_ms) {
                Some(Turn::Begins { .. }) if going >= MOST => continue,
                Some(Turn::Begins { comes_and_goes }) => {
                    going += 1;
                    let alert = rule.alert(&watched, seeing, comes_and_goes, seen.now_ms);
                    (after.alert, after.is_untold) = (Some(alert.id.clone()), true);
                    look.changes.begun.push(alert);
                }
                Some(Turn::Ends(end)) => over = before.alert.clone().map(|id| (id, end.why())),
                None => {}
            }
            if let (Some(id), true) = (&after.alert, after.is_untold)
                && !seen.is_silenced(&watched)
            {
                after.is_untold = false;
                look.changes.told.push((id.clone(), seen.listeners(rule, &watched.subject)));
            }
            look.note(watched, &before, after, over);
        }
    }
}

impl Look {
    fn note(
        &mut self,
        watched: Watched,
        before: &Standing,
        after: Standing,
        over: Option<(String, &'static str)>,
    ) {
        if let Some((id, why)) = over {
            self.changes.ended.push(EndedAlert { id, watched: watched.clone(), why });
        }
        if after == *before {
            return;
        }
        let is_plain = after == Standing::default();
        let text = (!is_plain).then(|| serde_json::to_string(&after).expect("it is plain data"));
        self.changes.standings.push((watched.clone(), text));
        self.after.push((watched, after));
    }
}

impl Seen<'_> {
    fn is_silenced(&self, watched: &Watched) -> bool {
        self.silences.iter().any(|silence| silences(silence, watched, self.now_ms))
    }

    /// Returns the channels to notify. An alert about a failing channel goes only to the other channels.
    fn listeners(&self, rule: &Rule, subject: &str) -> Vec<String> {
        let is_of_channels = matches!(&rule.on, On::Figure(on) if on.by == By::Channel);
        let hears = |channel: &&Listener| {
            let is_named = rule.channels.is_empty() || rule.channels.contains(&channel.name);
            let is_itself = is_of_channels && channel.name == subject;
            channel.enabled && is_named && channel.least <= rule.severity && !is_itself
        };
        self.channels.iter().filter(hears).map(|channel| channel.name.clone()).collect()
    }
}

/// Returns whether a silence is active and matches this rule and subject.
pub(crate) fn silences(silence: &admin::Silence, watched: &Watched, now_ms: u64) -> bool {
    let is_of = |wanted: &str, it: &str| wanted.is_empty() || wanted == it;
    silence.until_ms > now_ms
        && is_of(&silence.rule, &watched.rule)
        && is_of(&silence.subject, &watched.subject)
}

impl Rule {
    /// Returns how long the condition must hold before the alert fires or resolves.
    fn holds(&self) -> Duration {
        match &self.on {
            On::Figure(OnFigure { how: How::Trend, .. }) => TREND_HOLDS,
            On::Figure(on) => on.time,
            On::Entries { .. } => Duration::ZERO,
        }
    }

    fn alert(
        &self,
        watched: &Watched,
        seeing: Seeing,
        comes_and_goes: bool,
        now_ms: u64,
    ) -> admin::Alert {
        let more = if comes_and_goes { words::COMES_AND_GOES } else { "" };
        admin::Alert {
            id: AlertId::new(now_ms).as_str().to_owned(),
            rule: self.name.clone(),
            subject: watched.subject.clone(),
            severity: self.severity.into(),
            summary: seeing.summary + more,
            value: seeing.value,
            began_at_ms: now_ms,
            ..admin::Alert::default()
        }
    }
}

impl Seeing {
    fn unknown() -> Self {
        Self { sight: Sight::Unknown, value: 0.0, summary: String::new() }
    }
}

impl End {
    fn why(self) -> &'static str {
        match self {
            Self::Well => "the alert condition is no longer met",
            Self::Forgotten => "the metric had no data for an hour",
        }
    }
}

/// Checks a rule against each of its subjects.
fn things(rule: &Rule, seen: &Seen<'_>) -> BTreeMap<String, Seeing> {
    let on = match &rule.on {
        On::Figure(on) => on,
        On::Entries { action, count, within } => {
            let Some(entries) = seen.entries.get(&rule.name) else { return BTreeMap::new() };
            let sight = if entries.count >= *count { Sight::Wrong } else { Sight::Well };
            let summary = words::of_entries(action, entries.count, *within, &entries.latest);
            let seeing = Seeing { sight, value: entries.count, summary };
            return BTreeMap::from([(String::new(), seeing)]);
        }
    };
    let each = seen.readings.of(on.figure, on.by);
    each.map(|(subject, value)| (subject.to_owned(), see(on, subject, value, seen))).collect()
}

fn see(on: &OnFigure, subject: &str, value: f64, seen: &Seen<'_>) -> Seeing {
    let (mut usual, mut soon) = (None, None);
    let sight = match on.how {
        How::Threshold => beyond(value, on.below, on.bound, on.figure.margin(on.bound)),
        How::Anomaly => {
            usual = seen.usual.get(&(on.figure, subject.to_owned()));
            let off = usual.map(|usual| usual.above(value) * if on.below { -1.0 } else { 1.0 });
            off.map_or(Sight::Unknown, |off| beyond(off, false, on.bound, on.bound * 0.25))
        }
        How::Trend => {
            let trend = seen.trends.get(&(on.figure, on.by, subject.to_owned()));
            let reaches = trend.and_then(|trend| trend.reaches(on.bound, on.below));
            soon = reaches.flatten();
            match reaches {
                None => Sight::Unknown,
                Some(Some(soon)) if soon <= on.time => Sight::Wrong,
                Some(Some(soon)) if soon <= on.time * 3 / 2 => Sight::Between,
                Some(_) => Sight::Well,
            }
        }
    };
    let summary = match sight {
        Sight::Wrong => words::of_figure(on, subject, value, usual, soon),
        _ => String::new(),
    };
    Seeing { sight, value, summary }
}

/// Compares a value with a threshold. It counts as healthy only once it clears the threshold by `margin`.
fn beyond(value: f64, below: bool, bound: f64, margin: f64) -> Sight {
    let over = if below { bound - value } else { value - bound };
    match over {
        _ if over > 0.0 => Sight::Wrong,
        _ if over > -margin => Sight::Between,
        _ => Sight::Well,
    }
}

#[cfg(test)]
mod tests;
