//! Builds the health report from facts. Performs no I/O.

use std::time::Duration;

use wcdn_proto::pb::admin::v1 as admin;

use super::{
    answer::{Answer, Level, Unreadable},
    funding::{self, FundingFacts},
    serving::{self, ServingFacts},
};
use crate::{backups::format_age, doctor::jobs::is_lasting, jobs::JobStatus, sentence::count};

/// Everything that the report depends on.
#[derive(Debug)]
pub(super) struct Facts {
    pub(super) serving: ServingFacts,
    /// `None` if the caller may not see it.
    pub(super) funding: Option<Result<FundingFacts, Unreadable>>,
    pub(super) backups: Result<admin::BackupStatus, Unreadable>,
    /// Whether backups are off because the operator chose so.
    pub(super) declines_backups: bool,
    pub(super) jobs: Vec<JobStatus>,
    /// An error if `jobs` lacks those of the other control planes.
    pub(super) job_reports: Result<(), Unreadable>,
}

/// The words for one question in the report's summary, at the levels ok, unknown, warning and critical.
type Labels = [&'static str; 4];

const SERVING_LABELS: Labels =
    ["Serving", "Serving state unknown", "Serving with warnings", "Not fully serving"];
const FUNDING_LABELS: Labels =
    ["funded", "funding unknown", "funding needs attention", "funding at risk"];
const BACKUP_LABELS: Labels =
    ["backed up", "not backed up yet", "not backed up", "backups failing"];
const JOB_LABELS: Labels = ["no job failing", "jobs unknown", "a job retrying", "a job failing"];

pub(super) fn build(facts: &Facts) -> admin::HealthReport {
    let answers = [
        serving::assess(&facts.serving),
        funding::assess(facts.funding.as_ref()),
        assess_backups(&facts.backups, facts.declines_backups),
        assess_jobs(&facts.jobs, facts.job_reports),
    ];
    let levels = answers.each_ref().map(Answer::level);
    let [serving, funding, backups, jobs] = levels.map(|level| level as usize);
    let backup_label = match facts.backups {
        Ok(_) if facts.declines_backups => "backups off by choice",
        Ok(_) => BACKUP_LABELS[backups],
        // The usual label of this level says that the first backup is pending.
        Err(_) => "backup state unknown",
    };
    let labels = [SERVING_LABELS[serving], FUNDING_LABELS[funding], backup_label, JOB_LABELS[jobs]];
    let [serving, funding, backups, jobs] = answers.map(|answer| Some(answer.into_wire()));
    admin::HealthReport {
        state: levels.into_iter().fold(Level::Ok, Level::max).as_str().to_owned(),
        summary: labels.join(", "),
        serving,
        funding,
        backups,
        jobs,
        funded_until_ms: match &facts.funding {
            Some(Ok(facts)) => facts.funding.funded_until_ms,
            _ => 0,
        },
    }
}

fn assess_backups(backups: &Result<admin::BackupStatus, Unreadable>, is_declined: bool) -> Answer {
    let mut answer = Answer::default();
    let Some(admin::BackupStatus { state, summary, .. }) = answer.known("backup state", backups)
    else {
        return answer;
    };
    let (level, message) = match state.as_str() {
        "ok" => (Level::Ok, format!("backups are current: {summary}")),
        "pending" => (Level::Unknown, format!("the first backup is not complete: {summary}")),
        "off" if is_declined => (Level::Ok, format!("backups are {summary}")),
        "off" => (Level::Warning, format!("backups are {summary}")),
        _ => (Level::Critical, format!("backups are failing: {summary}")),
    };
    answer.add(level, message);
    answer
}

fn assess_jobs(jobs: &[JobStatus], reports: Result<(), Unreadable>) -> Answer {
    let mut answer = Answer::default();
    answer.known("jobs of other control planes", &reports);
    for JobStatus { name, control_plane, failure, .. } in jobs {
        let Some(failure) = failure else { continue };
        let level = if is_lasting(failure) { Level::Critical } else { Level::Warning };
        let age = format_age(Duration::from_millis(failure.duration_ms));
        let error = &failure.error;
        let message = format!("job {name} has been failing on {control_plane} for {age}: {error}");
        answer.add(level, message);
    }
    if jobs.is_empty() {
        answer.add(Level::Unknown, "no background job is running");
    } else if jobs.iter().all(|job| job.failure.is_none()) {
        let jobs = count(jobs.len() as u64, "background job");
        answer.add(Level::Ok, format!("none of {jobs} is failing"));
    }
    answer
}

#[cfg(test)]
mod tests;
