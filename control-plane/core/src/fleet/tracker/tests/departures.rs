//! Nodes that stop cleanly or are forgotten.

use super::*;

fn listed(tracker: &Tracker, now: Instant) -> Vec<String> {
    tracker.nodes(now).iter().map(|node| node.who.node.to_string()).collect()
}

fn awaited(tracker: &Tracker, id: &str) -> Vec<String> {
    tracker.receipt(id).unwrap().0.nodes.into_iter().map(|line| line.node).collect()
}

fn stored(who: NodeRegistration, departure: Option<NodeDepartureKind>) -> Vec<PersistedNode> {
    vec![PersistedNode {
        registration: who,
        applied: at(0),
        lost_ago: departure.map(|_| Duration::ZERO),
        departure,
    }]
}

#[tokio::test]
async fn a_stopped_node_is_released_from_open_receipts_and_is_never_lost() {
    let (mut tracker, mut clock) = two();
    tracker.committed([change("open", 1, 1)], at(1), clock.0, clock.0);
    tracker.confirmed(who("a", false), at(1), clock.0, clock.0);
    assert!(!tracker.is_settled("open"));
    assert!(tracker.record_stopped(&name("b"), 2, clock.0));
    tracker.left(&name("b"), 2, clock.0);
    assert!(tracker.receipt("open").unwrap().0.complete);
    assert_eq!((tracker.lines, tracker.take_departed_nodes()), (1, vec![(name("b"), 2)]));
    // Its last datagram arrives late.
    let late = clock.pass(500);
    tracker.confirmed(who("b", true), at(0), late, late);
    assert_eq!(tracker.sweep(clock.pass(60_000)), []);
    tracker.committed([change("later", 2, 2)], at(2), clock.0, clock.0);
    assert_eq!(awaited(&tracker, "later"), ["a"]);
    assert_eq!(listed(&tracker, clock.0), ["a"]);
}

#[tokio::test]
async fn a_node_that_returns_is_awaited_again() {
    for by_session in [true, false] {
        let (mut tracker, mut clock) = two();
        tracker.record_stopped(&name("b"), 2, clock.0);
        let now = clock.pass(if by_session { 1 } else { 3_000 });
        tracker.committed([change("one", 1, 1)], at(1), now, now);
        if by_session {
            tracker.registered(who("b", true), at(0), 3, now);
        } else {
            tracker.confirmed(who("b", true), at(0), now, now);
        }
        assert_eq!(awaited(&tracker, "one"), ["a", "b"]);
        assert!(tracker.unsaved(now).departed.is_empty());
    }
}

#[tokio::test]
async fn an_old_process_that_stops_does_not_remove_its_successor() {
    let (mut tracker, clock) = two();
    tracker.registered(NodeRegistration { incarnation: 2, ..who("b", true) }, at(0), 3, clock.0);
    assert!(!tracker.record_stopped(&name("b"), 2, clock.0));
    tracker.unsaved(clock.0);
    tracker.learn(stored(who("b", true), Some(NodeDepartureKind::Stopped)), clock.0);
    assert_eq!(listed(&tracker, clock.0), ["a", "b"]);
    assert_eq!(tracker.unsaved(clock.0).registered.len(), 1, "the store is corrected");
}

#[tokio::test]
async fn departures_and_returns_at_other_control_planes_are_learned_from_the_store() {
    let (mut tracker, mut clock) = two();
    tracker.learn(stored(who("b", true), Some(NodeDepartureKind::Stopped)), clock.pass(100));
    assert_eq!(listed(&tracker, clock.0), ["a"]);
    assert_eq!(tracker.stopped_nodes(clock.0).len(), 1);
    tracker.learn(stored(who("b", true), Some(NodeDepartureKind::Forgotten)), clock.pass(100));
    assert!(tracker.stopped_nodes(clock.0).is_empty());
    tracker.committed([change("one", 1, 1)], at(1), clock.0, clock.0);
    tracker.learn(stored(who("b", true), None), clock.pass(100));
    assert_eq!(awaited(&tracker, "one"), ["a", "b"]);
}

#[tokio::test]
async fn a_departure_survives_until_it_is_stored() {
    let (mut tracker, clock) = two();
    tracker.record_stopped(&name("b"), 2, clock.0);
    let failed = tracker.unsaved(clock.0);
    tracker.put_back(&failed);
    tracker.learn(stored(who("b", true), None), clock.0);
    assert_eq!(tracker.unsaved(clock.0).departed, [(who("b", true), NodeDepartureKind::Stopped)]);
}

#[tokio::test]
async fn only_a_node_that_is_gone_is_forgotten() {
    let (mut tracker, mut clock) = two();
    tracker.left(&name("b"), 2, clock.0);
    tracker.sweep(clock.pass(15_000));
    tracker.forget(&name("a"), clock.0);
    tracker.forget(&name("b"), clock.0);
    tracker.committed([change("one", 1, 1)], at(1), clock.0, clock.0);
    assert_eq!(awaited(&tracker, "one"), ["a"]);
    assert!(tracker.find_node_status(&name("b"), clock.0).is_none());
}
