//! Figures beside what was promised of them.

mod key_result;

use std::{fmt, time::Duration};

use serde::{Deserialize, Serialize};

pub(crate) use self::key_result::KeyResult;

/// A small table.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Figures {
    pub(crate) title: String,
    rows: Vec<Row>,
    /// Whether the page shows only the highest of the results that have a target.
    is_condensed: bool,
    /// Why the measurement failed.
    pub(crate) error: Option<String>,
}

/// One result.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Row {
    pub(crate) what: String,
    number: f64,
    pub(crate) value: String,
    /// The target, and whether it was met.
    pub(crate) target: Option<(String, bool)>,
    /// The figures behind the value, such as both sides of a ratio.
    pub(crate) detail: String,
    is_on_page: bool,
    /// The line of the page's summary that repeats this result.
    key_result: Option<KeyResult>,
}

impl Row {
    /// Returns the measured number, unless it was infinite or NaN.
    pub(crate) fn finite_number(&self) -> Option<f64> {
        (self.number < f64::MAX).then_some(self.number)
    }
}

/// How a figure is written.
#[derive(Debug, Clone, Copy, Deserialize)]
pub(crate) enum Unit {
    Micros,
    Millis,
    Seconds,
    Times,
    Count,
    MiB,
    PerSecond,
    KilobytesPerSecond,
    Percent,
    GHz,
}

impl Unit {
    fn text(self, value: f64) -> String {
        match self {
            Self::Micros => format!("{value:.1} µs"),
            Self::Millis => format!("{value:.2} ms"),
            Self::Seconds => format!("{value:.2} s"),
            Self::Times => format!("{value:.2}x"),
            Self::Count => format!("{value:.0}"),
            Self::MiB => format!("{value:.1} MiB"),
            Self::PerSecond => format!("{value:.0}/s"),
            Self::KilobytesPerSecond => format!("{value:.2} kB/s"),
            Self::Percent => format!("{value:.3} %"),
            Self::GHz => format!("{value:.1} GHz"),
        }
    }
}

impl Figures {
    pub(crate) fn new(title: impl Into<String>) -> Self {
        Self { title: title.into(), rows: Vec::new(), is_condensed: false, error: None }
    }

    /// Records that a measurement failed.
    pub(crate) fn failed(title: impl Into<String>, error: &anyhow::Error) -> Self {
        Self { error: Some(format!("{error:#}")), ..Self::new(title) }
    }

    /// Shows only the highest result on the page, for many variants that share one upper limit.
    pub(crate) fn condensed(self) -> Self {
        Self { is_condensed: true, ..self }
    }

    /// Returns whether each target was met.
    pub(crate) fn verdicts(&self) -> impl Iterator<Item = bool> {
        self.rows.iter().filter_map(|row| Some(row.target.as_ref()?.1))
    }

    /// Returns the rows for the benchmark page.
    pub(crate) fn page_rows(&self) -> Vec<Row> {
        let rows = self.rows.iter().filter(|row| row.is_on_page).cloned();
        if !self.is_condensed {
            return rows.collect();
        }
        let (count, met) = (self.verdicts().count(), self.verdicts().filter(|met| *met).count());
        let detail = format!("highest of {count} results, of which {met} met the target");
        let highest = rows.max_by(|a, b| a.number.total_cmp(&b.number));
        highest.map(|row| Row { detail, ..row }).into_iter().collect()
    }

    /// A figure of which nothing was promised.
    pub(crate) fn note(&mut self, what: impl Into<String>, value: f64, unit: Unit) {
        self.push(what.into(), value, unit, None).is_on_page = false;
    }

    /// Adds a result without a target that the page needs to explain the others.
    pub(crate) fn context(&mut self, what: impl Into<String>, value: f64, unit: Unit) {
        self.push(what.into(), value, unit, None);
    }

    /// A figure that should be at most `most`.
    pub(crate) fn at_most(&mut self, what: impl Into<String>, value: f64, most: f64, unit: Unit) {
        let target = (format!("≤ {}", unit.text(most)), value <= most);
        self.push(what.into(), value, unit, Some(target));
    }

    /// Adds a result to the page, with `most` as its target if there is one.
    pub(crate) fn result(
        &mut self,
        what: impl Into<String>,
        value: f64,
        most: Option<f64>,
        unit: Unit,
    ) {
        match most {
            Some(most) => self.at_most(what, value, most, unit),
            None => self.context(what, value, unit),
        }
    }

    /// A figure that should be at least `least`.
    pub(crate) fn at_least(&mut self, what: impl Into<String>, value: f64, least: f64, unit: Unit) {
        let target = (format!("≥ {}", unit.text(least)), value >= least);
        self.push(what.into(), value, unit, Some(target));
    }

    /// Explains the last row.
    pub(crate) fn detail(&mut self, detail: String) {
        self.last().detail = detail;
    }

    /// Repeats the last row in the page's summary.
    pub(crate) fn key_result(&mut self, result: KeyResult) {
        self.last().key_result = Some(result);
    }

    /// Returns the row that is marked as `result`.
    pub(crate) fn key_row(&self, result: KeyResult) -> Option<&Row> {
        self.rows.iter().find(|row| row.key_result == Some(result))
    }

    /// Appends the quartiles of the rounds to the last row's value.
    pub(crate) fn spread(&mut self, rounds: &Rounds) {
        if rounds.0.len() > 1 {
            let (low, high) = (rounds.quantile(0.25), rounds.quantile(0.75));
            self.last().value += &format!(" ({low:.2}–{high:.2})");
        }
    }

    fn push(
        &mut self,
        what: String,
        value: f64,
        unit: Unit,
        target: Option<(String, bool)>,
    ) -> &mut Row {
        // JSON has no infinity or NaN.
        let number = if value.is_finite() { value } else { f64::MAX };
        let (value, detail) = (unit.text(value), String::new());
        self.rows.push(Row {
            what,
            number,
            value,
            target,
            detail,
            is_on_page: true,
            key_result: None,
        });
        self.last()
    }

    fn last(&mut self) -> &mut Row {
        self.rows.last_mut().expect("a row was added first")
    }
}

impl fmt::Display for Figures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(error) = &self.error {
            return writeln!(f, "{}: not measured: {error}", self.title);
        }
        writeln!(f, "{}\n  {:<58} {:>18}  {:>13}", self.title, "", "measured", "target")?;
        for Row { what, value, target, detail, .. } in &self.rows {
            write!(f, "  {what:<58} {value:>18}")?;
            if let Some((target, is_met)) = target {
                write!(f, "  {target:>13}{}", if *is_met { "" } else { "  missed" })?;
            }
            writeln!(f, "{}{detail}", if detail.is_empty() { "" } else { "  " })?;
        }
        Ok(())
    }
}

/// One value for each round of a measurement.
#[derive(Debug, Default)]
pub(crate) struct Rounds(pub(crate) Vec<f64>);

impl Rounds {
    pub(crate) fn median(&self) -> f64 {
        self.quantile(0.5)
    }

    /// Divides by `other` round by round, which cancels drift in the speed of the machine.
    pub(crate) fn relative_to(&self, other: &Self) -> Self {
        Self(self.0.iter().zip(&other.0).map(|(this, other)| this / other).collect())
    }

    fn quantile(&self, share: f64) -> f64 {
        quantile(&mut self.0.clone(), share)
    }
}

/// Milliseconds.
pub(crate) fn millis(time: Duration) -> f64 {
    time.as_secs_f64() * 1e3
}

/// The value that a share of all values does not exceed.
///
/// # Panics
/// When there are none.
pub(crate) fn quantile(values: &mut [f64], share: f64) -> f64 {
    assert!(!values.is_empty(), "nothing was measured");
    values.sort_by(f64::total_cmp);
    let rank = (share * values.len() as f64).ceil();
    #[allow(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "a share of a length"
    )]
    let index = (rank as usize).clamp(1, values.len()) - 1;
    values[index]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quantile_is_a_value_that_was_measured() {
        let mut values: Vec<f64> = (1..=100).rev().map(f64::from).collect();
        assert_eq!(quantile(&mut values, 0.5), 50.0);
        assert_eq!(quantile(&mut values, 0.99), 99.0);
        assert_eq!(quantile(&mut values, 1.0), 100.0);
        assert_eq!(quantile(&mut [7.0], 0.01), 7.0);
    }

    #[test]
    fn missed_target_is_marked_in_the_output() {
        let mut figures = Figures::new("speed");
        figures.at_most("slow", 2.0, 1.0, Unit::Times);
        figures.at_most("fast", 0.5, 1.0, Unit::Times);
        figures.at_least("few", 1.0, 2.0, Unit::Count);
        figures.at_least("many", 2.0, 2.0, Unit::Count);
        let text = figures.to_string();
        assert!(text.lines().any(|line| line.contains("slow") && line.ends_with("missed")));
        assert!(text.lines().any(|line| line.contains("fast") && line.ends_with("≤ 1.00x")));
        assert!(text.lines().any(|line| line.contains("few") && line.ends_with("missed")));
        assert!(text.lines().any(|line| line.contains("many") && line.ends_with("≥ 2")));
    }
}
