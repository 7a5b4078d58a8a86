use super::*;
use crate::figures::Unit;

#[test]
fn the_page_opens_with_every_key_result_including_losses_and_gaps() {
    let mut hits = Figures::new("hits");
    hits.at_most("large", 1.37, 1.05, Unit::Times);
    hits.key_result(KeyResult::LargeTlsHit);
    hits.detail("nginx".into());
    hits.at_most("unmarked", 0.5, 1.0, Unit::Times);
    hits.at_least("undefined", f64::NAN, 1.0, Unit::Times);
    hits.key_result(KeyResult::SmallHit);
    let mut report = Report::default();
    report.add("hits".into(), Duration::ZERO, vec![hits]);
    let folder = tempfile::tempdir().unwrap();
    let saved = folder.path().join("run.json");
    report.save(&saved).unwrap();
    Report::load(&saved).unwrap().write_page(folder.path(), &["hits".into()]).unwrap();

    let page = fs::read_to_string(folder.path().join("benchmarks.md")).unwrap();
    let (summary, full_run) = page.split_once("## Full run").unwrap();
    let loss = "| 10 MiB hit over TLS: CPU | 1.37x | ≤ 1.05x, **missed** | nginx |";
    assert!(summary.contains(loss) && summary.contains(CHART_FILE), "{summary}");
    assert_eq!(summary.matches("not measured").count(), 11, "{summary}");
    assert!(!summary.contains("unmarked"), "{summary}");
    for text in ["met 1 of 3 targets", "| large |", "| unmarked |"] {
        assert!(full_run.contains(text), "no {text:?} in {full_run}");
    }

    // The NaN must not be drawn as a win, and the purge has no peer.
    let svg = fs::read_to_string(folder.path().join(CHART_FILE)).unwrap();
    assert!(svg.contains(">1.37x<") && !svg.contains("Purge"), "{svg}");
    assert_eq!(svg.matches("not measured").count(), 8, "{svg}");
}

#[test]
fn the_page_shows_the_filmstrip_once_the_viewer_scenario_has_run() {
    let mut report = Report::default();
    assert!(!report.summary().unwrap().contains(FILMSTRIP_FILE));
    report.add("viewer".into(), Duration::ZERO, Vec::new());
    assert!(report.summary().unwrap().contains(FILMSTRIP_FILE));
}

#[test]
fn a_run_is_assembled_from_invocations_with_the_same_peers() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("run.json");
    for name in ["hits", "disk", "hits"] {
        let mut report = Report::default().resume(&file).unwrap();
        report.add(name.into(), Duration::ZERO, vec![Figures::new(name)]);
        report.save(&file).unwrap();
    }
    let report = Report::default().resume(&file).unwrap();
    assert!(report.is_measured("hits") && report.is_measured("disk"));
    assert_eq!(report.tables().count(), 2);
    let upgraded = Report { peers: "nginx 2".into(), ..Report::default() };
    upgraded.resume(&file).unwrap_err();
}

#[test]
fn the_page_shows_the_first_command_and_says_whether_the_run_was_resumed() {
    let mut report = Report { commands: vec!["wcdn-bench hits".into()], ..Report::default() };
    assert!(!report.page(&[]).unwrap().contains("The run was resumed"));
    report.commands.push("wcdn-bench disk --resume".into());
    let page = report.page(&[]).unwrap();
    assert!(page.contains("- Command: `wcdn-bench hits`,"), "{page}");
    assert!(page.contains("The run was resumed") && !page.contains("disk --resume"), "{page}");
}

#[test]
fn the_page_names_its_commit_or_the_scenarios_of_each_commit() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("run.json");
    let measure = |commit: &str, name: &str| {
        let new = Report { commit: commit.into(), ..Report::default() };
        let mut report = new.resume(&file).unwrap();
        report.add(name.into(), Duration::ZERO, Vec::new());
        report.save(&file).unwrap();
        report.page(&[]).unwrap()
    };
    assert!(measure("old", "hits").contains("- Commit: old."));
    let page = measure("new", "disk");
    for text in ["several commits**, for `hits`: old.", "several commits**, for `disk`: new."] {
        assert!(page.contains(text) && !page.contains("- Commit:"), "no {text:?} in {page}");
    }
    assert!(measure("new", "hits").contains("- Commit: new."));
}

#[test]
fn requested_scenarios_follow_the_default_ones() {
    let mut report = Report::default();
    for name in ["s3", "hits"] {
        let mut figures = Figures::new(name);
        figures.context("result", 1.0, Unit::Count);
        report.add(name.into(), Duration::ZERO, vec![figures]);
    }
    let page = report.page(&["hits".into()]).unwrap();
    assert!(page.find("| **hits** |").unwrap() < page.find("| **s3** |").unwrap(), "{page}");
}

#[test]
fn the_page_names_scenarios_that_were_measured_on_different_hardware() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("run.json");
    for (machine, name) in [("x86", "hits"), ("Arm", "disk"), ("Arm", "s3"), ("x86", "id")] {
        let new = Report { machine: machine.into(), ..Report::default() };
        let mut report = new.resume(&file).unwrap();
        report.add(name.into(), Duration::ZERO, Vec::new());
        report.save(&file).unwrap();
    }
    let page = Report::load(&file).unwrap().page(&[]).unwrap();
    assert!(page.contains("- Hardware: x86."), "{page}");
    assert!(page.contains("- **Different hardware** for `disk`, `s3`: Arm."), "{page}");
    assert_eq!(page.matches("Different hardware").count(), 1, "{page}");
}

#[test]
fn a_saved_partial_run_lists_missed_targets_failures_and_scenarios_not_run() {
    let mut pages = Figures::new("audit: pages").condensed();
    pages.at_most("all", 12.0, 10.0, Unit::Count);
    pages.at_most("rare", 1.0, 10.0, Unit::Count);
    pages.note("median", f64::NAN, Unit::Count);
    let mut report = Report::default();
    report.add("audit".into(), Duration::ZERO, vec![pages]);
    let failed = Figures::failed("disk", &anyhow::anyhow!("fio is missing"));
    report.add("disk".into(), Duration::ZERO, vec![failed]);
    let file = tempfile::NamedTempFile::new().unwrap();
    report.save(file.path()).unwrap();

    let report = Report::load(file.path()).unwrap();
    let names = ["audit", "disk", "herd"].map(String::from);
    assert_eq!(names.each_ref().map(|name| report.is_measured(name)), [true, false, false]);
    let page = report.page(&names).unwrap();
    for text in [
        "met 1 of 2 targets",
        "| all | 12 | ≤ 10, **missed** | highest of 2 results, of which 1 met the target |",
        "**Not measured:** disk: fio is missing",
        "**Not run:** `herd`.",
    ] {
        assert!(page.contains(text), "no {text:?} in {page}");
    }
    assert!(!page.contains("| rare") && !page.contains("| median"), "{page}");
}
