use std::ffi::OsString;

use proptest::prelude::*;
use wcdn_proto::BlobId;

use super::*;

mod help_text;
mod spellings;

proptest! {
    #[test]
    fn every_id_may_be_pasted_before_and_after_options(bytes: [u8; 32], others in "[!-~]{0,20}") {
        let id = BlobId::from_bytes(bytes).to_string();
        let line = ["wcdn", "purge", &id, "--wait", "--from-file", &format!("./{others}"), &id];
        let args = Args::try_parse_from(escape_dash_ids(line.map(OsString::from))).unwrap();
        let Command::Purge(purge) = args.command else { panic!("it was a purge") };
        prop_assert!(purge.wait.wait);
        prop_assert_eq!(purge.ids.ids, [id.clone(), id]);
    }

    #[test]
    fn lines_without_such_ids_stay_as_they_are(line in proptest::collection::vec("[ -~]{0,30}", 0..6)) {
        let line: Vec<OsString> = line.into_iter().map(OsString::from).collect();
        prop_assert_eq!(escape_dash_ids(line.clone()), line);
    }
}

#[test]
fn the_description_of_the_command_line_holds_together() {
    Args::parser().debug_assert();
}

#[test]
fn what_stands_behind_two_dashes_stays_there() {
    let id = format!("-{}", "A".repeat(42));
    let line = ["wcdn", "purge", &id, "--", "-x"].map(OsString::from);
    assert_eq!(escape_dash_ids(line), ["wcdn", "purge", "--", &id, "-x"]);
}

#[test]
fn a_purge_that_says_nothing_behind_an_option_is_none() {
    for option in ["--vault", "--tenant", "--tag", "--prefix", "--pattern"] {
        let purge = |text| Args::try_parse_from(["wcdn", "purge", option, text]);
        assert!(purge("").is_err(), "{option}");
        assert!(purge("x").is_ok(), "{option}");
    }
}

#[test]
fn a_list_is_not_of_everything_because_a_filter_is_empty() {
    for line in [
        "files --vault",
        "files list --tag",
        "vaults --tenant",
        "stats --region",
        "stats --node",
        "stats --vault",
        "stats --site",
        "domains --site",
        "rollback blog",
        "sites suspend --reason x",
        "sites resume",
        "sites resume --site",
        "sites limit --traffic 1TiB",
        "stats --content",
        "stats --key",
        "link a/b --network",
        "alerts silence --for 1h --reason x --subject",
        "alerts silence --for 1h --reason x",
    ] {
        let asked = |text| {
            let words = ["wcdn"].into_iter().chain(line.split(' ')).chain([text]);
            Args::read(words.map(OsString::from))
        };
        assert!(asked("").is_err(), "{line}");
        assert!(asked("x").is_ok(), "{line}");
    }
}

#[test]
fn audit_accepts_empty_filters_and_a_limit_of_zero() {
    for option in ["--class", "--action", "--outcome", "--key", "--target", "--request-id"] {
        assert!(Args::try_parse_from(["wcdn", "audit", option, ""]).is_ok(), "{option}");
        assert!(Args::try_parse_from(["wcdn", "audit", "export", option, ""]).is_ok(), "{option}");
    }
    assert!(Args::try_parse_from(["wcdn", "audit", "--limit", "0"]).is_ok());
}
