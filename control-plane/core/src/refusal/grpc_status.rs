//! Refusals as gRPC tells them.

use std::collections::HashMap;

use tonic::Status;
use tonic_types::{ErrorDetails, StatusExt as _};

use super::{Refusal, Violation, summaries::first_risks};

/// Who says so, in `ErrorInfo`.
const DOMAIN: &str = "wcdn.dev";

/// Bytes of the risks in the details. A status travels in headers, which many clients limit to 8 KiB.
const MAX_RISK_BYTES: usize = 3_000;

impl From<Refusal> for Status {
    fn from(refusal: Refusal) -> Self {
        let risks = refusal.risks();
        let mut metadata = HashMap::new();
        if !risks.is_empty() {
            metadata.insert("risks".to_owned(), risks.len().to_string());
        }
        let mut details = ErrorDetails::with_error_info(refusal.reason(), DOMAIN, metadata);
        for risk in first_risks(risks, MAX_RISK_BYTES) {
            details.add_precondition_failure_violation(&risk.kind, &risk.subject, &risk.message);
        }
        for Violation { field, problem } in refusal.violations() {
            details.add_bad_request_violation(field, problem);
        }
        if let Some(wait) = refusal.retry_after() {
            details.set_retry_info(Some(wait));
        }
        Self::with_error_details(refusal.code(), refusal.message(), details)
    }
}

#[cfg(test)]
mod tests {
    use tonic::Code;

    use super::*;

    #[test]
    fn status_includes_reason_fields_and_retry_delay() {
        let status = Status::from(Refusal::invalid("ids[3]", "is \"x\"; a blob id has 43 digits"));
        let details = status.get_error_details();
        assert_eq!(status.code(), Code::InvalidArgument);
        assert_eq!(details.error_info().unwrap().reason, "INVALID_REQUEST");
        assert_eq!(details.bad_request().unwrap().field_violations[0].field, "ids[3]");
        let busy = Status::from(Refusal::Full { what: "sessions" }).get_error_details();
        assert_eq!(busy.retry_info().unwrap().retry_delay, Refusal::Draining.retry_after());
    }

    #[test]
    fn status_lists_the_first_risks_and_fits_into_headers() {
        let risk = |number: usize| wcdn_proto::pb::admin::v1::Risk {
            kind: "sensitive-file".to_owned(),
            subject: format!("{number}.env"),
            message: format!("sensitive: {number}.env (environment file)"),
            field: "allow".to_owned(),
            value: format!("{number}.env"),
        };
        let status = Status::from(Refusal::Risks { risks: (0..1_000).map(risk).collect() });
        assert!(status.message().contains("add \"0.env\" to `allow`"), "{status:?}");
        assert!(status.message().len() + status.details().len() < 6_000, "{status:?}");
        let details = status.get_error_details();
        assert_eq!(details.error_info().unwrap().metadata["risks"], "1000");
        let first = &details.precondition_failure().unwrap().violations[0];
        assert_eq!((&*first.r#type, &*first.subject), ("sensitive-file", "0.env"));
    }
}
