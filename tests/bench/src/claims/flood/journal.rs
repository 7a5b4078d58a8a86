//! The cost of the edges' journal: purges on edges with `node.state_dir`, compared with edges without it.

use std::time::Duration;

use tokio::runtime::Builder;

use super::{
    fleet::Fleet,
    operators::{Operators, Plan},
};
use crate::figures::{Figures, Rounds, Unit, quantile};

const FLOOD: Plan = Plan { ids: 1, calls_per_second: None, time: Duration::from_secs(3) };
const RECEIPTS_PER_ROUND: usize = 150;

/// The measurements of one configuration.
#[derive(Default)]
struct Samples {
    receipt_millis: Vec<f64>,
    purges_per_second: Rounds,
}

impl Samples {
    fn add_round(&mut self, has_journal: bool) -> anyhow::Result<()> {
        let fleet = Fleet::start(has_journal)?;
        let operators = Operators::new(fleet.control_plane.grpc, fleet.control_plane.key())?;
        Builder::new_current_thread().enable_all().build()?.block_on(async {
            self.receipt_millis.extend(operators.receipt_millis(RECEIPTS_PER_ROUND).await?);
            let purged = operators.purge(FLOOD).await?;
            // Calls do not wait for edges, so the time includes the last receipt.
            let count = purged.millis.len() as f64;
            let seconds = count / purged.calls_per_second + purged.everywhere_after.as_secs_f64();
            self.purges_per_second.0.push(count / seconds);
            Ok(())
        })
    }
}

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let (mut with, mut without) = (Samples::default(), Samples::default());
    for round in 0..if is_quick { 1 } else { 7 } {
        for has_journal in [round % 2 == 0, round % 2 == 1] {
            let samples = if has_journal { &mut with } else { &mut without };
            samples.add_round(has_journal)?;
        }
    }
    let mut figures = Figures::new("journal: three edges, with and without node.state_dir");
    let [on, off] = [&mut with, &mut without].map(|it| quantile(&mut it.receipt_millis, 0.99));
    figures.at_most("time added to a receipt, p99", on - off, 10.0, Unit::Millis);
    figures.detail(format!("{on:.1} ms with the journal, {off:.1} ms without"));
    let ratio = with.purges_per_second.relative_to(&without.purges_per_second);
    figures.at_least("confirmed purges per second, relative", ratio.median(), 0.9, Unit::Times);
    figures.spread(&ratio);
    let [on, off] = [with, without].map(|it| it.purges_per_second.median());
    figures.detail(format!("{on:.0}/s with the journal, {off:.0}/s without"));
    Ok(vec![figures])
}
