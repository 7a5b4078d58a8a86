//! The metrics of a program: their names, what they say, and by what their lines are told apart.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
};

/// Metrics by their names; those of counters end with `_total`, as in queries.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Families(pub BTreeMap<String, Family>);

/// One metric.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Family {
    /// What it is.
    pub kind: Kind,
    /// What it says, in words.
    pub help: String,
    /// By what its lines are told apart; the node and its region are among them where a program names those.
    pub labels: BTreeSet<String>,
}

/// What a metric is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// What only grows.
    Counter,
    /// What is now.
    Gauge,
    /// How often something was how large.
    Histogram,
}

impl Families {
    /// Those of a page of `/metrics`, or of a [list](Self::list). What has no line yet is left out, since nobody knows its labels.
    ///
    /// # Panics
    /// When one is of a type that none of our programs has.
    pub fn read(page: &str) -> Self {
        let (mut families, mut help) = (BTreeMap::new(), "");
        let (mut name, mut kind) = (String::new(), Kind::Gauge);
        for line in page.lines() {
            let words: Vec<&str> = line.splitn(4, ' ').collect();
            match words[..] {
                ["#", "HELP", _, text] => help = text,
                ["#", "TYPE", named, text] => {
                    kind = Kind::of(text);
                    // OpenMetrics leaves the end to the lines below, the older format does not.
                    name = match kind {
                        Kind::Counter => format!("{}_total", named.trim_end_matches("_total")),
                        Kind::Gauge | Kind::Histogram => named.to_owned(),
                    };
                }
                // The unit, which the name ends with as well, and remarks.
                ["#", ..] => {}
                _ => {
                    let new = || Family { kind, help: help.to_owned(), labels: BTreeSet::new() };
                    let family = families.entry(name.clone()).or_insert_with(new);
                    family.labels.extend(labels(line).map(str::to_owned));
                }
            }
        }
        Self(families)
    }

    /// The same after another look at the program. What it does not tell this time did not happen yet.
    #[must_use]
    pub fn updated_by(mut self, told: Self) -> Self {
        self.0.extend(told.0);
        self
    }

    /// All of them, each with a line that has its labels, in the format that `promtool` reads.
    pub fn list(&self, remark: &str) -> String {
        let mut text = format!("# {remark}\n");
        for (name, Family { kind, help, labels }) in &self.0 {
            let labels: Vec<_> = labels.iter().map(|label| format!("{label}=\"\"")).collect();
            let (labels, kind, end) = (labels.join(","), kind.as_str(), kind.end());
            let lines =
                format!("# HELP {name} {help}\n# TYPE {name} {kind}\n{name}{end}{{{labels}}} 0");
            writeln!(text, "{lines}").expect("there is room");
        }
        text
    }
}

impl Kind {
    fn of(word: &str) -> Self {
        let kinds = [Self::Counter, Self::Gauge, Self::Histogram];
        let kind = kinds.into_iter().find(|kind| kind.as_str() == word);
        kind.unwrap_or_else(|| panic!("{word} is no type of ours"))
    }

    const fn as_str(self) -> &'static str {
        match self {
            Self::Counter => "counter",
            Self::Gauge => "gauge",
            Self::Histogram => "histogram",
        }
    }

    /// What one line of its lines is called beyond its name.
    const fn end(self) -> &'static str {
        match self {
            Self::Counter | Self::Gauge => "",
            Self::Histogram => "_count",
        }
    }
}

/// The labels of a line, but for the bounds of buckets. No value of ours has a quote in it.
fn labels(line: &str) -> impl Iterator<Item = &str> {
    let between_values = line.split('"').step_by(2);
    let names = between_values.filter_map(|text| text.strip_suffix('=')?.rsplit(['{', ',']).next());
    names.filter(|name| *name != "le")
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: &str = "\
# HELP wcdn_requests Responses begun, by class.
# TYPE wcdn_requests counter
wcdn_requests_total{node=\"a\",status=\"2xx\"} 7
# HELP wcdn_pins Pins.
# TYPE wcdn_pins gauge
# HELP wcdn_commit_seconds A commit.
# TYPE wcdn_commit_seconds histogram
# UNIT wcdn_commit_seconds seconds
wcdn_commit_seconds_sum 0.0
wcdn_commit_seconds_bucket{le=\"0.1\"} 0
# EOF
";

    #[test]
    fn metric_list_round_trips_from_a_metrics_page() {
        let told = Families::read(PAGE);
        let list = told.list("All.");
        assert_eq!(
            list,
            "\
# All.
# HELP wcdn_commit_seconds A commit.
# TYPE wcdn_commit_seconds histogram
wcdn_commit_seconds_count{} 0
# HELP wcdn_requests_total Responses begun, by class.
# TYPE wcdn_requests_total counter
wcdn_requests_total{node=\"\",status=\"\"} 0
"
        );
        assert_eq!(Families::read(&list), told);
    }

    #[test]
    fn update_keeps_metrics_missing_from_the_new_page() {
        let kept = "# HELP wcdn_pins Pins.\n# TYPE wcdn_pins gauge\nwcdn_pins{state=\"\"} 0\n";
        let both = Families::read(kept).updated_by(Families::read(PAGE));
        assert_eq!(both.0["wcdn_pins"], Families::read(kept).0["wcdn_pins"]);
        assert_eq!(both.0.len(), 3);
    }
}
