use super::*;

/// Nodes of one region, each with what viewers asked of it and how much of that failed.
fn region(counts: &[(u64, u64)]) -> Vec<NodeObservation> {
    let node = |(n, (requests, errors)): (usize, &(u64, u64))| NodeObservation {
        node: format!("eu-{n}").parse().unwrap(),
        region: "eu".parse().unwrap(),
        is_up: true,
        is_cordoned: false,
        error_cordon_since_ms: None,
        supports_cordon: true,
        requests: *requests,
        errors: *errors,
        cpu: 0.4,
    };
    counts.iter().enumerate().map(node).collect()
}

/// What is done after each of so many looks, ten seconds apart.
fn actions(nodes: &[NodeObservation], looks: u64) -> Vec<Vec<OutlierAction>> {
    let mut outliers = OutlierDetector::default();
    (0..looks).map(|look| outliers.evaluate(nodes, look * 10_000)).collect()
}

fn is_cordoned(actions: &[Vec<OutlierAction>], id: &str) -> bool {
    let is_it = |action: &OutlierAction| matches!(action, OutlierAction::Cordon { node, .. } if node.as_str() == id);
    actions.iter().flatten().any(is_it)
}

#[test]
fn node_with_an_outlier_error_rate_for_30_seconds_is_cordoned() {
    let nodes = region(&[(100, 0), (100, 50), (100, 1)]);
    let actions = actions(&nodes, 4);
    assert!(actions[..3].iter().all(Vec::is_empty), "{actions:?}");
    let reason = "error rate of 50%, far above the other edges in the region".to_owned();
    assert_eq!(actions[3], [OutlierAction::Cordon { node: "eu-1".parse().unwrap(), reason }]);
}

#[test]
fn no_node_is_ejected_without_spare_capacity() {
    let stays = |nodes: &[NodeObservation]| !is_cordoned(&actions(nodes, 30), "eu-0");
    let ill = (100, 90);
    assert!(!stays(&region(&[ill, (100, 0), (100, 0)])));
    assert!(stays(&region(&[ill, (100, 0)])), "more than a third of the region");
    assert!(stays(&region(&[ill, (100, 60), (100, 0)])), "others err, too");
    assert!(stays(&region(&[ill, (3, 0), (2, 0)])), "nobody knows how the others do");
    assert!(stays(&region(&[(10, 99), (100, 0), (100, 0)])), "that cannot be");
    let mut busy = region(&[ill, (100, 0), (100, 0)]);
    busy.iter_mut().for_each(|node| node.cpu = 0.6);
    assert!(stays(&busy), "the others have no room");
    let mut lost = region(&[ill, (100, 0), (100, 0)]);
    lost[2].is_up = false;
    assert!(stays(&lost), "one is out already");
    let mut old = region(&[ill, (100, 0), (100, 0)]);
    old[0].supports_cordon = false;
    assert!(stays(&old), "it would not do what it is told");
}

#[test]
fn ejected_node_is_retried_after_five_minutes_with_backoff() {
    let mut outliers = OutlierDetector::default();
    let mut nodes = region(&[(100, 50), (100, 0), (100, 0)]);
    let (mut out_ms, mut spans) = (0, Vec::new());
    for now_ms in (0..6_000_000).step_by(10_000) {
        for action in outliers.evaluate(&nodes, now_ms) {
            let is_out = matches!(action, OutlierAction::Cordon { .. });
            if is_out {
                out_ms = now_ms;
            } else {
                spans.push((now_ms - out_ms) / 60_000);
            }
            (nodes[0].is_cordoned, nodes[0].error_cordon_since_ms) =
                (is_out, is_out.then_some(now_ms));
        }
    }
    assert_eq!(spans[..3], [5, 10, 20]);
}

#[test]
fn cordoned_nodes_return_immediately_when_the_rest_are_overloaded() {
    let mut nodes = region(&[(0, 0), (100, 0), (100, 0)]);
    (nodes[0].is_cordoned, nodes[0].error_cordon_since_ms) = (true, Some(0));
    let mut outliers = OutlierDetector::default();
    assert!(outliers.evaluate(&nodes, 10_000).is_empty());
    nodes[1].cpu = 0.9;
    let returned = outliers.evaluate(&nodes, 20_000);
    assert!(
        matches!(&returned[..], [OutlierAction::Uncordon { node, .. }] if node.as_str() == "eu-0")
    );
    nodes[1].is_up = false;
    nodes[2].is_up = false;
    assert_eq!(outliers.evaluate(&nodes, 30_000).len(), 1);
}
