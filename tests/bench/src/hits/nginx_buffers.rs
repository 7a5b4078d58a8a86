//! Selection of nginx's buffer size for large bodies over TLS, which it reads instead of using `sendfile`.
//!
//! Large buffers save system calls and small ones stay in the CPU's cache, so the best size depends on the host.

use super::{Contest, Field, Plan, question::Examiner, row::Row};
use crate::{figures::Rounds, target::Target};

/// Prefixes of the locations in nginx's configuration, starting with the default buffers.
const LOCATIONS: [&str; 3] = ["", "/medium-buffers", "/large-buffers"];

const TRIAL_ROUNDS: usize = 3;

/// Points nginx's request at the location that uses the least CPU time. Ignores other servers and small bodies.
pub(super) fn select(contest: &mut Contest<'_>, plan: &Plan, field: &Field) -> anyhow::Result<()> {
    let row = contest.row;
    let nginx = contest.target;
    if nginx.target() != Target::Nginx || !matches!(row, Row::H2Tls100k | Row::Tls1m | Row::Tls10m)
    {
        return Ok(());
    }
    let body = &field.bodies[&row.size()];
    let examiner = Examiner::new(&field.certificate)?;
    let mut trials = Vec::new();
    for location in LOCATIONS {
        let url = format!("{}{location}{}", nginx.base_url(row.door()), Target::Nginx.path(body));
        let question = examiner.question(row, url, body)?;
        trials.push((Contest { row, target: nginx, question }, Rounds::default()));
    }
    for round in 0..plan.rounds.clamp(1, TRIAL_ROUNDS) {
        for (trial, micros) in &mut trials {
            micros.0.push(trial.measure(plan, round, field)?.cpu_micros);
        }
    }
    for (location, (_, micros)) in LOCATIONS.iter().zip(&trials) {
        eprintln!("hits: {}: nginx at {location}/: {:.0} µs", row.name(), micros.median());
    }
    trials.sort_by(|a, b| a.1.median().total_cmp(&b.1.median()));
    *contest = trials.swap_remove(0).0;
    Ok(())
}
