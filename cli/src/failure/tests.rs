use tonic_types::{ErrorDetails, FieldViolation};

use super::*;

fn refused(status: Status) -> Failure {
    Failure::Refused { what: "purge", address: "http://a:1".into(), status: Box::new(status) }
}

#[test]
fn details_of_a_refusal_are_told_in_one_line() {
    let mut details = ErrorDetails::new();
    details.set_bad_request(vec![FieldViolation::new("ids[3]", "no blob id")]);
    details.set_error_info("BAD_ID", "wcdn", std::collections::HashMap::new());
    details.set_retry_info(Some(Duration::from_secs(3)));
    let status = Status::with_error_details(Code::InvalidArgument, "some\nwrong", details);
    let failure = refused(status);
    assert_eq!(failure.line(), "some wrong (BAD_ID); ids[3]: no blob id; retry in 3s");
    assert_eq!(
        failure.line_for_scripts(),
        "some wrong (INVALID_ARGUMENT); ids[3]: no blob id; error code BAD_ID; retry in 3s"
    );
}

#[test]
fn every_code_has_its_exit_code_and_its_name() {
    let expected = [
        (Code::Unauthenticated, 3, "UNAUTHENTICATED"),
        (Code::PermissionDenied, 3, "PERMISSION_DENIED"),
        (Code::InvalidArgument, 2, "INVALID_ARGUMENT"),
        (Code::Unavailable, 4, "UNAVAILABLE"),
        (Code::DeadlineExceeded, 5, "DEADLINE_EXCEEDED"),
        (Code::NotFound, 1, "NOT_FOUND"),
        (Code::Aborted, 1, "ABORTED"),
        (Code::Internal, 1, "INTERNAL"),
    ];
    for (code, exit, spelt) in expected {
        let failure = refused(Status::new(code, "why"));
        assert_eq!(failure.exit_code(), ExitCode::from(exit), "{code:?}");
        assert!(failure.line().contains(&format!("why ({spelt})")), "{}", failure.line());
    }
}

#[test]
fn who_may_not_is_sent_for_a_scope_only_where_no_other_reason_is_told() {
    let line = refused(Status::new(Code::PermissionDenied, "no")).line();
    assert!(
        line.ends_with("(PERMISSION_DENIED); use an API key that has the required scope"),
        "{line}"
    );
    let mut details = ErrorDetails::new();
    details.set_error_info("ROLE_MISSING", "wcdn", std::collections::HashMap::new());
    let line = refused(Status::with_error_details(Code::PermissionDenied, "no", details)).line();
    assert_eq!(line, "no (ROLE_MISSING)");
}

#[test]
fn a_reader_that_went_away_is_no_failure() {
    let gone = Failure::from(io::Error::from(io::ErrorKind::BrokenPipe));
    assert!(gone.is_closed_pipe());
    assert_eq!(gone.exit_code(), ExitCode::from(0));
    let full = Failure::from(io::Error::from(io::ErrorKind::StorageFull));
    assert_eq!(full.exit_code(), ExitCode::from(1));
}

#[test]
fn who_asks_a_port_that_does_not_speak_grpc_is_told_so() {
    for text in [
        "protocol error: received message with invalid compression flag: 123 (valid flags are 0 and 1) while \
         receiving response with status: 404 Not Found",
        "grpc-status header missing, mapped from HTTP status code 404",
    ] {
        let line = refused(Status::internal(text)).line();
        assert!(line.contains("speaks HTTP but not gRPC") && line.contains("4501"), "{line}");
    }
}

#[test]
fn a_hint_does_not_follow_from_the_wording_of_a_message() {
    let mut details = ErrorDetails::new();
    details.set_error_info("STORE_FAILED", "wcdn", std::collections::HashMap::new());
    let quoting = Status::with_error_details(Code::Internal, "invalid content-type", details);
    assert!(refused(quoting).line().ends_with("(STORE_FAILED)"));
    let too_long = refused(Status::out_of_range("encoded message length too large"));
    assert!(too_long.line().ends_with("(OUT_OF_RANGE)"), "{}", too_long.line());
}

#[test]
fn the_cause_comes_first_and_the_endpoint_only_where_it_helps() {
    for (status, expected) in [
        (Status::already_exists("the name is taken"), "the name is taken (ALREADY_EXISTS)"),
        (
            Status::unavailable("stopping"),
            "stopping (UNAVAILABLE); endpoint: http://a:1; try again",
        ),
        (Status::unimplemented(""), "the request failed (UNIMPLEMENTED); endpoint: http://a:1"),
    ] {
        assert_eq!(refused(status).line(), expected);
    }
}

#[test]
fn an_oversized_upload_names_the_limit_and_not_the_event_log() {
    let details =
        ErrorDetails::with_error_info("FILE_TOO_LARGE", "wcdn", std::collections::HashMap::new());

    let line = refused(Status::with_error_details(Code::OutOfRange, "too large", details)).line();

    assert!(line.contains("uploads.max_file") && !line.contains("wcdn status"), "{line}");
}
