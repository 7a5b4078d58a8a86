//! `wcdn doctor walrus`: runs the contract suite and prints its report.

use serde::Serialize;

use crate::{
    args::WalrusArgs,
    contract::{CASES, Case, CaseResult, Session, Stop, Target},
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    progress::Progress,
    text::{self, Moment, plain},
};

/// The report, which has no credentials. It names endpoints by host and port, because a path may hold a token.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Report {
    ok: bool,
    version: &'static str,
    network: String,
    started_at: String,
    full_node: String,
    aggregator: String,
    publisher: Option<String>,
    spent_frost: u64,
    cases: Vec<CaseReport>,
}

#[derive(Debug, Serialize)]
struct CaseReport {
    name: &'static str,
    status: Status,
    assumption: &'static str,
    source: &'static str,
    /// What arrived, or why the case was skipped.
    result: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Status {
    Pass,
    Skip,
    Fail,
}

pub(crate) async fn run(output: &Output, args: WalrusArgs) -> Result<CommandOutcome, Failure> {
    let mut session = Session::new(Target::from_args(args)?);
    let mut report = Report::new(&session.target);
    let is_text = !output.is_json();
    if is_text && !output.is_quiet() {
        output.write(&report.header())?;
    }
    let progress = Progress::new(output.is_quiet());
    for case in CASES {
        let result = progress.during(case.name, Box::pin((case.run)(&mut session))).await;
        let case = CaseReport::new(case, result, &session.target);
        // Each case is printed at once, so that an interrupted run still leaves a report.
        if is_text && (case.status == Status::Fail || !output.is_quiet()) {
            output.line(&case.to_text(output.is_verbose()))?;
        }
        report.cases.push(case);
    }
    let failed = report.count(Status::Fail);
    report.ok = failed == 0;
    report.spent_frost = session.spent_frost();
    if is_text {
        output.remark("")?;
        output.remark(&report.summary())?;
    } else {
        output.document(&report)?;
    }
    match failed {
        0 => Ok(CommandOutcome::Done),
        _ => Err(Failure::NotAll { failed, of: CASES.len(), what: "cases failed" }),
    }
}

impl Report {
    fn new(target: &Target) -> Self {
        Self {
            ok: true,
            version: env!("CARGO_PKG_VERSION"),
            network: target.network_name(),
            started_at: text::time(Moment::now().unix_ms()).unwrap_or_default(),
            full_node: target.full_node.authority().to_owned(),
            aggregator: target.aggregator.authority().to_owned(),
            publisher: target.publisher.as_ref().map(|url| url.authority().to_owned()),
            spent_frost: 0,
            cases: Vec::new(),
        }
    }

    fn header(&self) -> String {
        let Self { version, network, started_at, full_node, aggregator, .. } = self;
        let publisher = self.publisher.as_deref().unwrap_or("none");
        format!(
            "WCDN {version} against Walrus ({network}), {started_at}\n\
             Full node:   {full_node}\n\
             Aggregator:  {aggregator}\n\
             Publisher:   {publisher}\n\n"
        )
    }

    fn summary(&self) -> String {
        format!(
            "{} passed, {} skipped, {} failed; the publisher spent {}",
            self.count(Status::Pass),
            self.count(Status::Skip),
            self.count(Status::Fail),
            text::wal(self.spent_frost),
        )
    }

    fn count(&self, status: Status) -> usize {
        self.cases.iter().filter(|case| case.status == status).count()
    }
}

impl CaseReport {
    fn new(case: &Case, result: CaseResult, target: &Target) -> Self {
        let (status, result) = match result {
            Ok(seen) => (Status::Pass, seen),
            Err(Stop::Skipped(reason)) => (Status::Skip, reason),
            Err(Stop::Failed(received)) => (Status::Fail, received),
        };
        let Case { name, assumption, source, .. } = *case;
        Self { name, status, assumption, source, result: target.redact(&result) }
    }

    fn to_text(&self, is_verbose: bool) -> String {
        let Self { name, assumption, source, .. } = self;
        let result = plain(&self.result);
        let expected = format!("      Expected:  {assumption}");
        let source = format!("      Source:    {source}");
        let label = match self.status {
            Status::Pass => "pass",
            Status::Skip => "skip",
            Status::Fail => {
                return format!("FAIL  {name}\n{expected}\n      Received:  {result}\n{source}");
            }
        };
        let line = format!("{label}  {name:<25}  {result}");
        if is_verbose { format!("{line}\n{expected}\n{source}") } else { line }
    }
}
