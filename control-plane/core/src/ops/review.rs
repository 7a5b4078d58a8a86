//! The request and response fields that the reviews of deploys and of uploads share.

use std::{collections::BTreeSet, time::Duration};

use tokio::time::Instant;
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_site::review::{Acceptance, PathSet, Review, Risk, RiskKind, first_of_each_kind};

use crate::refusal::Refusal;

/// Maximum number of paths in `allow`, and of risks of one kind in a response.
pub const MAX_ALLOWED_PATHS: usize = 1_000;

/// Maximum number of warnings in a response.
const MAX_WARNINGS: usize = 100;

/// Maximum duration of a review. All tenants share the few threads that run reviews, and a dropped request does not stop its own.
const TIME_LIMIT: Duration = Duration::from_secs(25);

/// Runs a review that stops early once its argument returns false, and fails in that case.
pub(crate) fn with_time_limit<T>(
    review: impl FnOnce(&dyn Fn() -> bool) -> T,
) -> Result<T, Refusal> {
    run_until(Instant::now() + TIME_LIMIT, review)
}

fn run_until<T>(
    deadline: Instant,
    review: impl FnOnce(&dyn Fn() -> bool) -> T,
) -> Result<T, Refusal> {
    let has_time = || Instant::now() < deadline;
    let result = review(&has_time);
    if has_time() {
        return Ok(result);
    }
    let problem = format!(
        "could not be matched against the rules and exclusions within {} seconds; use fewer \
         patterns with wildcards",
        TIME_LIMIT.as_secs()
    );
    Err(Refusal::invalid("files", problem))
}

/// Parses the `allow` and `accept` fields of a request.
pub fn parse_acceptance(allow: &[String], accept: &[String]) -> Result<Acceptance, Refusal> {
    if allow.len() > MAX_ALLOWED_PATHS {
        let problem = format!(
            "has more than {MAX_ALLOWED_PATHS} entries; name a folder instead of its files"
        );
        return Err(Refusal::invalid("allow", problem));
    }
    let parse_kind = |name: &String| {
        let kinds = RiskKind::ACCEPTED_BY_KIND;
        kinds.into_iter().find(|kind| kind.as_str() == name.as_str()).ok_or_else(|| {
            let name: String = name.chars().take(80).collect();
            let kinds = kinds.map(RiskKind::as_str).join(", ");
            let problem = format!("has {name:?}; use {kinds}, or list a file or folder in `allow`");
            Refusal::invalid("accept", problem)
        })
    };
    let kinds = accept.iter().map(parse_kind).collect::<Result<_, _>>()?;
    Ok(Acceptance { paths: PathSet::new(allow), kinds })
}

/// Fails if the request leaves a risk unaccepted.
pub(crate) fn check_accepted(review: &Review) -> Result<(), Refusal> {
    if review.risks.is_empty() {
        return Ok(());
    }
    Err(Refusal::Risks { risks: risks_to_wire(&review.risks) })
}

/// Returns the findings, and the warnings.
pub(crate) fn to_wire(review: Review) -> (admin::Review, Vec<String>) {
    let Review { risks, accepted, mut warnings, hints, skipped, is_encrypted } = review;
    if warnings.len() > MAX_WARNINGS {
        let omitted = warnings.split_off(MAX_WARNINGS).len();
        warnings.push(format!("and {omitted} more"));
    }
    let risks = risks_to_wire(&risks);
    let accepted = risks_to_wire(&accepted);
    (admin::Review { risks, accepted, skipped, hints, is_encrypted }, warnings)
}

pub(crate) fn risk_to_wire(risk: &Risk) -> admin::Risk {
    let (field, value) = risk.remedy();
    admin::Risk {
        kind: risk.kind.as_str().to_owned(),
        subject: risk.subject.clone(),
        message: risk.message.clone(),
        field: field.to_owned(),
        value: value.to_owned(),
    }
}

fn risks_to_wire(risks: &BTreeSet<Risk>) -> Vec<admin::Risk> {
    first_of_each_kind(risks, MAX_ALLOWED_PATHS).iter().map(risk_to_wire).collect()
}

#[cfg(test)]
mod tests {
    use wcdn_site::review::upload::{Destination, UploadedFile};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_review_that_exceeds_its_time_limit_stops_and_fails() {
        let vault = Destination { is_public: true, is_encrypted: false, is_website: false };
        let files = [UploadedFile { name: ".env", size: None, content: b"" }];
        for (limit, is_complete) in [(TIME_LIMIT, true), (Duration::ZERO, false)] {
            let result = run_until(Instant::now() + limit, |has_time| {
                let review = vault.review(&files, &Acceptance::default(), has_time).unwrap();
                assert_eq!(review.risks.len(), usize::from(is_complete));
            });
            assert_eq!(result.is_ok(), is_complete);
        }
    }
}
