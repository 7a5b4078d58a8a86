//! What follows from one look after another.

use proptest::prelude::*;

use super::*;

/// Between two looks.
const PAUSE_MS: u64 = 30_000;

/// What stays from look to look.
struct Scene {
    rules: Vec<Rule>,
    silences: Vec<admin::Silence>,
    book: AlertEvaluator,
    /// What is written down.
    stored: BTreeMap<RuleAndSubject, String>,
    now_ms: u64,
}

/// What a look changed, without ids.
#[derive(Debug, Default, PartialEq)]
struct Changed {
    begun: Vec<String>,
    ended: Vec<String>,
    /// Who hears that something began.
    told: Vec<Vec<String>>,
    restated: Vec<(String, String)>,
}

impl Scene {
    fn new(rules: Vec<Rule>) -> Self {
        let (book, stored) = (AlertEvaluator::default(), BTreeMap::new());
        Self { rules, silences: Vec::new(), book, stored, now_ms: 1_000_000 }
    }

    /// Looks at what a figure is of each.
    fn look(&mut self, figure: AlertMetric, by: GroupBy, values: &[(&str, f64)]) -> Changed {
        let mut readings = MetricReadings::default();
        values.iter().for_each(|(subject, value)| readings.set_value(figure, by, subject, *value));
        self.look_at(&readings, &HashMap::new(), &HashMap::new())
    }

    /// Looks at error rates of regions.
    fn errors(&mut self, values: &[(&str, f64)]) -> Changed {
        self.look(AlertMetric::ErrorRate, GroupBy::Region, values)
    }

    fn look_at(
        &mut self,
        readings: &MetricReadings,
        usual: &HashMap<(AlertMetric, String), Baseline>,
        entries: &HashMap<String, MatchingAuditEntries>,
    ) -> Changed {
        self.now_ms += PAUSE_MS;
        let listener = |(name, least): (&str, admin::Severity)| ChannelFilter {
            name: name.to_owned(),
            min_severity: least,
            enabled: name != "off",
        };
        let channels = [
            ("mail", admin::Severity::Notice),
            ("off", admin::Severity::Notice),
            ("pager", admin::Severity::Critical),
        ];
        let mut look = self.book.evaluate(&EvaluationInput {
            rules: &self.rules,
            channels: &channels.map(listener),
            silences: &self.silences,
            readings,
            trends: &HashMap::new(),
            baselines: usual,
            audit_matches: entries,
            now_ms: self.now_ms,
        });
        let changes = std::mem::take(&mut look.changes);
        self.book.commit(look);
        for (watched, standing) in changes.states {
            match standing {
                Some(standing) => drop(self.stored.insert(watched, standing)),
                None => drop(self.stored.remove(&watched)),
            }
        }
        Changed {
            begun: changes.fired.into_iter().map(|alert| alert.subject).collect(),
            ended: changes.resolved.into_iter().map(|ended| ended.rule_subject.subject).collect(),
            told: changes.channels.into_iter().map(|(_, channels)| channels).collect(),
            restated: changes.restated,
        }
    }

    /// Another control plane goes on from what is written down.
    fn take_over(&mut self) {
        self.book = AlertEvaluator::from_stored(self.stored.clone().into_iter().collect());
    }
}

fn rule(how: DetectionMethod, figure: AlertMetric, by: GroupBy, bound: f64) -> Rule {
    let time = Duration::from_secs(60);
    Rule {
        name: "rule".to_owned(),
        condition: RuleCondition::Metric(MetricCondition {
            method: how,
            metric: figure,
            group_by: by,
            below: false,
            threshold: bound,
            duration: time,
        }),
        severity: admin::Severity::Warning,
        channels: Vec::new(),
        enabled: true,
        note: String::new(),
    }
}

fn errors() -> Rule {
    rule(DetectionMethod::Threshold, AlertMetric::ErrorRate, GroupBy::Region, 5.0)
}

fn texts(texts: &[&str]) -> Vec<String> {
    texts.iter().map(|text| (*text).to_owned()).collect()
}

#[test]
fn each_region_fires_its_own_alert_and_notifies_subscribers() {
    let mut scene = Scene::new(vec![errors()]);
    let bad = [("eu", 50.0), ("us", 0.1)];
    assert_eq!([scene.errors(&bad), scene.errors(&bad)], [Changed::default(), Changed::default()]);
    let begun =
        Changed { begun: texts(&["eu"]), told: vec![texts(&["mail"])], ..Changed::default() };
    assert_eq!(scene.errors(&bad), begun);
    for value in [0.0, 0.0, 4.9, 0.0, 0.0] {
        assert_eq!(scene.errors(&[("eu", value)]), Changed::default(), "{value}");
    }
    assert_eq!(scene.errors(&[("eu", 0.0)]).ended, ["eu"]);
    assert!(scene.book.states.keys().all(|watched| watched.subject == "eu"));
}

#[test]
fn alert_still_firing_notifies_when_its_silence_expires() {
    let mut scene = Scene::new(vec![errors()]);
    let until_ms = scene.now_ms + 5 * PAUSE_MS;
    let silence = |subject: &str| {
        let (rule, subject) = ("rule".to_owned(), subject.to_owned());
        admin::Silence { rule, subject, until_ms, ..admin::Silence::default() }
    };
    scene.silences = vec![silence("eu"), silence("asia")];
    let told = (0..6).map(|_| scene.errors(&[("eu", 50.0), ("us", 50.0)]).told.len());
    assert_eq!(told.collect::<Vec<_>>(), [0, 0, 1, 0, 1, 0]);
}

#[test]
fn a_shortfall_is_sent_again_when_it_grows_and_once_a_day() {
    let (metric, by) = (AlertMetric::WalletShortfalls, GroupBy::Coin);
    let mut scene = Scene::new(vec![rule(DetectionMethod::Threshold, metric, by, 0.0)]);
    for (minutes_later, amount, is_sent, case) in [
        (0, 100, false, "the rule's duration has not passed"),
        (1, 100, true, "the alert fires"),
        (120, 110, false, "small growth"),
        (1, 111, true, "the growth adds up"),
        (1, 500, false, "less than an hour has passed"),
        (60, 500, true, "an hour has passed"),
        (120, 100, false, "the amount falls"),
        (120, 500, false, "the amount returns"),
        (1, 20, false, "a transfer was too small"),
        (1_200, 20, true, "a day has passed"),
    ] {
        let mut readings = MetricReadings::default();
        readings.set_shortfalls(metric, by, [("WAL".to_owned(), amount, format!("add {amount}"))]);
        scene.now_ms += minutes_later * 60_000;
        scene.take_over();
        let changed = scene.look_at(&readings, &HashMap::new(), &HashMap::new());
        assert_eq!(changed.told.len(), usize::from(is_sent), "{case}");
        assert_eq!(changed.begun.len(), usize::from(case == "the alert fires"), "{case}");
    }
    let mut funded = MetricReadings::default();
    funded.set_shortfalls(metric, by, []);
    let changed = scene.look_at(&funded, &HashMap::new(), &HashMap::new());
    assert!(changed.ended.is_empty() && changed.told.is_empty());
    assert_eq!(changed.restated[0].1, COVERED);
}

#[test]
fn failing_channel_is_reported_through_other_channels() {
    let on = rule(DetectionMethod::Threshold, AlertMetric::ChannelsFailing, GroupBy::Channel, 0.0);
    let rules = vec![Rule { severity: admin::Severity::Critical, ..on }];
    let mut scene = Scene::new(rules);
    let failing = [("mail", 1.0), ("pager", 0.0)];
    let look = |_| scene.look(AlertMetric::ChannelsFailing, GroupBy::Channel, &failing).told;
    let told: Vec<Vec<String>> = (0..3).flat_map(look).collect();
    assert_eq!(told, [["pager"]]);
}

#[test]
fn an_alert_ends_with_its_rule() {
    let mut scene = Scene::new(vec![errors()]);
    let begun: Vec<String> = (0..3).flat_map(|_| scene.errors(&[("eu", 50.0)]).begun).collect();
    assert_eq!(begun, ["eu"]);
    scene.rules[0].enabled = false;
    assert_eq!(scene.errors(&[("eu", 50.0)]).ended, ["eu"]);
    assert!(scene.stored.is_empty());
}

#[test]
fn anomaly_fires_only_once_a_baseline_exists() {
    let mut scene = Scene::new(vec![rule(
        DetectionMethod::Anomaly,
        AlertMetric::Requests,
        GroupBy::Ungrouped,
        4.0,
    )]);
    let mut look = |value: f64, usual: Option<Baseline>| {
        let mut readings = MetricReadings::default();
        readings.set_ungrouped_value(AlertMetric::Requests, value);
        let usual = usual.map(|usual| ((AlertMetric::Requests, String::new()), usual));
        scene.look_at(&readings, &usual.into_iter().collect(), &HashMap::new()).begun.len()
    };
    let usual = Some(Baseline { median: 100.0, spread: 10.0 });
    let mut begun = |value, usual| (0..4).map(|_| look(value, usual)).sum::<usize>();
    assert_eq!([begun(900.0, None), begun(139.0, usual), begun(141.0, usual)], [0, 0, 1]);
}

#[test]
fn audit_log_rules_fire_immediately() {
    let (action, within) = ("key.refused".to_owned(), Duration::from_secs(600));
    let on = RuleCondition::AuditEntries { action, count: 3.0, window: within };
    let mut scene = Scene::new(vec![Rule { condition: on, ..errors() }]);
    let mut look = |count| {
        let entries = MatchingAuditEntries { count, latest: "k".to_owned() };
        let entries = HashMap::from([("rule".to_owned(), entries)]);
        let changed = scene.look_at(&MetricReadings::default(), &HashMap::new(), &entries);
        (changed.begun.len(), changed.ended.len())
    };
    let counts = [2.0, 3.0, 9.0, 2.0, 2.0, 2.0];
    assert_eq!(counts.map(&mut look), [(0, 0), (1, 0), (0, 0), (0, 0), (0, 0), (0, 1)]);
}

#[test]
fn one_rule_has_no_more_than_a_hundred_alerts() {
    let mut scene = Scene::new(vec![errors()]);
    let regions: Vec<String> = (0..150).map(|n| format!("r{n}")).collect();
    let values: Vec<(&str, f64)> = regions.iter().map(|region| (region.as_str(), 50.0)).collect();
    let begun: usize = (0..9).map(|_| scene.errors(&values).begun.len()).sum();
    assert_eq!(begun, MAX_FIRING_PER_RULE);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn new_leader_sends_pending_notifications(
        values in prop::collection::vec((0.0_f64..12.0, 0.0_f64..12.0, any::<bool>()), 0..200),
    ) {
        let (mut one, mut many) = (Scene::new(vec![errors()]), Scene::new(vec![errors()]));
        for (eu, us, takes_over) in values {
            if takes_over {
                many.take_over();
            }
            let values = [("eu", eu), ("us", us)];
            prop_assert_eq!(one.errors(&values), many.errors(&values));
        }
    }
}

#[test]
fn flapping_origin_notifies_at_most_three_times_an_hour() {
    let rules = crate::alerts::defaults::built_in_rules();
    let rule = rules.into_iter().find(|rule| rule.name == "origin-lost").unwrap();
    for rhythm in 1..=20_u32 {
        let mut scene = Scene::new(vec![rule.clone()]);
        let begun = (0..120_u32).map(|look| {
            let is_lost = (look / rhythm).is_multiple_of(2);
            let values = [("a", f64::from(u8::from(is_lost)))];
            scene.look(AlertMetric::OriginsLost, GroupBy::Origin, &values).begun.len()
        });
        let begun: usize = begun.sum();
        assert!((1..=3).contains(&begun), "{begun} alerts, by turns of {rhythm} looks");
    }
}

#[test]
fn a_shortfall_outlasts_a_failing_source_and_resolves_once_it_is_gone() {
    let metric = AlertMetric::BudgetShortfalls;
    let mut scene =
        Scene::new(vec![rule(DetectionMethod::Threshold, metric, GroupBy::Budget, 0.0)]);
    let mut evaluate = |readings: &MetricReadings, times: usize| {
        let changes = (0..times).map(|_| scene.look_at(readings, &HashMap::new(), &HashMap::new()));
        Vec::from_iter(changes.flat_map(|changed| [changed.begun, changed.ended].concat()))
    };
    let with_problems = |problems: BTreeMap<String, String>| {
        let mut readings = MetricReadings::default();
        readings.set_problems(metric, GroupBy::Budget, problems);
        readings
    };
    let short = with_problems([("owner ann".to_owned(), "add 1 WAL".to_owned())].into());
    assert_eq!(evaluate(&short, 3), ["owner ann"]);
    assert!(evaluate(&MetricReadings::default(), 500).is_empty());
    assert_eq!(evaluate(&with_problems(BTreeMap::new()), 3), ["owner ann"]);
}

#[test]
fn the_alert_of_a_job_resolves_once_the_job_is_known_to_have_recovered() {
    let mut rules = crate::alerts::defaults::built_in_rules();
    rules.retain(|rule| rule.name == "job-failing");
    let mut scene = Scene::new(rules);
    let mut changes_in_ten_minutes = |readings: &MetricReadings| {
        let looks = (0..20).map(|_| scene.look_at(readings, &HashMap::new(), &HashMap::new()));
        looks.fold((0, 0), |(begun, ended), it| (begun + it.begun.len(), ended + it.ended.len()))
    };
    let mut failing = MetricReadings::default();
    let problems = [("renew-files".to_owned(), String::new())];
    failing.set_problems(AlertMetric::JobsFailing, GroupBy::Job, problems.into());
    assert_eq!(changes_in_ten_minutes(&failing), (1, 0));
    let mut incomplete = MetricReadings::default();
    incomplete.set_known_problems(AlertMetric::JobsFailing, GroupBy::Job, BTreeMap::new());
    assert_eq!(changes_in_ten_minutes(&incomplete), (0, 0));
    let mut healthy = MetricReadings::default();
    healthy.set_problems(AlertMetric::JobsFailing, GroupBy::Job, BTreeMap::new());
    assert_eq!(changes_in_ten_minutes(&healthy), (0, 1));
}

#[test]
fn an_alert_resolves_when_its_subject_leaves_the_list_of_problems() {
    let rules = crate::alerts::defaults::built_in_rules();
    let mut scene =
        Scene::new(rules.into_iter().filter(|it| it.name == "domain-failing").collect());
    let mut changes_in_ten_minutes = |hosts: &[&str]| {
        let mut readings = MetricReadings::default();
        let problems = hosts.iter().map(|host| (host.to_string(), String::new()));
        readings.set_problems(AlertMetric::DomainsFailing, GroupBy::Domain, problems.collect());
        let looks = (0..20).map(|_| scene.look_at(&readings, &HashMap::new(), &HashMap::new()));
        looks.fold((0, 0), |(begun, ended), it| (begun + it.begun.len(), ended + it.ended.len()))
    };
    assert_eq!(changes_in_ten_minutes(&["a.example", "b.example"]), (2, 0));
    assert_eq!(changes_in_ten_minutes(&["b.example"]), (0, 1));
    assert_eq!(changes_in_ten_minutes(&[]), (0, 1));
}
