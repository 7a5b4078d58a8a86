use std::{
    sync::atomic::{AtomicBool, Ordering::SeqCst},
    task::Wake,
};

use proptest::prelude::*;

use super::*;

/// A task that is polled only after it was woken, so a lost wake-up stalls the test's connection.
struct Task(AtomicBool);

impl Wake for Task {
    fn wake(self: Arc<Self>) {
        self.0.store(true, SeqCst);
    }
}

impl Task {
    fn woken() -> Arc<Self> {
        Arc::new(Self(AtomicBool::new(true)))
    }

    fn take_wake(self: &Arc<Self>) -> Option<Waker> {
        self.0.swap(false, SeqCst).then(|| Arc::clone(self).into())
    }
}

struct Body {
    name: char,
    turns: Turns,
    remaining: usize,
    has_data: bool,
    task: Arc<Task>,
}

struct Connection {
    scheduler: Arc<Scheduler>,
    budget: usize,
    bodies: Vec<Body>,
    /// The name of the body of each chunk.
    sent: String,
}

impl Connection {
    fn new(budget: usize) -> Self {
        let scheduler = Arc::new(Scheduler::new(0));
        Self { scheduler, budget, bodies: Vec::new(), sent: String::new() }
    }

    fn request(&mut self, name: char, priority: &str, remaining: usize) -> &mut Body {
        let priority = Priority::parse(priority.as_bytes());
        let turns = Turns::new(Arc::clone(&self.scheduler), priority, self.scheduler.ticket());
        self.bodies.push(Body { name, turns, remaining, has_data: true, task: Task::woken() });
        self.bodies.last_mut().unwrap()
    }

    /// Polls the bodies that were woken, and returns whether there were any.
    fn poll_bodies(&mut self) -> bool {
        let mut has_polled = false;
        for body in &mut self.bodies {
            let Some(waker) = body.task.take_wake() else { continue };
            has_polled = true;
            while body.remaining > 0
                && let Poll::Ready(allowed) =
                    body.turns.poll_begin(&Context::from_waker(&waker), body.remaining)
            {
                let used = if body.has_data { allowed } else { 0 };
                body.turns.end(allowed, used);
                if used == 0 {
                    break;
                }
                body.remaining -= used;
                self.sent.push(body.name);
            }
        }
        has_polled
    }

    /// Runs up to `rounds` rounds, and returns the chunks that were sent in them.
    fn run(&mut self, rounds: usize) -> String {
        self.poll_bodies();
        for _ in 0..rounds {
            self.scheduler.record_drained();
            self.scheduler.start_round(self.budget, &Context::from_waker(Waker::noop()));
            if !self.poll_bodies() {
                break;
            }
        }
        std::mem::take(&mut self.sent)
    }
}

#[test]
fn responses_are_sent_by_urgency_and_then_in_the_order_of_requests() {
    let mut connection = Connection::new(MIN_TURN);
    connection.request('a', "u=5", 2 * MIN_TURN);
    connection.request('b', "u=3", 3 * MIN_TURN);
    connection.request('c', "u=3", 2 * MIN_TURN);
    assert_eq!(connection.run(2), "bb");
    connection.request('d', "u=0", 2 * MIN_TURN);
    assert_eq!(connection.run(100), "ddbccaa");
}

#[test]
fn incremental_responses_of_one_urgency_alternate() {
    let mut connection = Connection::new(MAX_CHUNK);
    connection.request('a', "i", 2 * INCREMENTAL_SHARE);
    connection.request('b', "i", 2 * INCREMENTAL_SHARE);
    assert_eq!(connection.run(100), "aabbaabb");
}

#[test]
fn every_response_progresses_beside_an_endless_urgent_one() {
    let mut connection = Connection::new(MIN_TURN);
    connection.request('a', "u=0", usize::MAX);
    connection.request('b', "u=0", usize::MAX);
    connection.request('c', "u=7", usize::MAX);
    let rounds = 4 * usize::try_from(FAIR_ROUND_INTERVAL).unwrap();
    assert_eq!(connection.run(rounds).replace('a', ""), "bcbc");
}

#[test]
fn a_body_without_data_holds_back_no_other_and_keeps_its_place() {
    let mut connection = Connection::new(MIN_TURN);
    connection.request('a', "u=0", 2 * MIN_TURN).has_data = false;
    connection.request('b', "u=7", 4 * MIN_TURN);
    assert_eq!(connection.run(3), "bb");
    connection.bodies[0].has_data = true;
    Arc::clone(&connection.bodies[0].task).wake();
    assert_eq!(connection.run(100), "aabb");
}

#[test]
fn a_body_that_is_dropped_during_its_turn_holds_back_no_other() {
    let mut connection = Connection::new(MIN_TURN);
    connection.request('a', "u=0", MIN_TURN);
    connection.request('b', "u=7", MIN_TURN);
    connection.poll_bodies();
    connection.scheduler.start_round(MIN_TURN, &Context::from_waker(Waker::noop()));
    connection.bodies.remove(0);
    assert_eq!(connection.run(100), "b");
}

#[test]
fn a_round_does_not_start_before_the_last_one_is_written() {
    let mut connection = Connection::new(MIN_TURN);
    connection.request('a', "", 2 * MIN_TURN);
    assert_eq!(connection.run(1), "a");
    let task = Arc::new(Task(AtomicBool::new(false)));
    connection.scheduler.start_round(MIN_TURN, &Context::from_waker(&Arc::clone(&task).into()));
    assert!(!connection.poll_bodies());
    assert!(task.take_wake().is_some(), "the connection is woken to write");
    assert_eq!(connection.run(1), "a");
}

#[test]
fn small_responses_share_a_round() {
    let mut connection = Connection::new(MAX_CHUNK);
    for name in 'a'..='h' {
        connection.request(name, "", 10_000);
    }
    assert_eq!(connection.run(1), "abcdef");
    assert_eq!(connection.run(1), "gh");
}

proptest! {
    #[test]
    fn every_body_with_data_completes(
        budget in MIN_TURN..8 * MAX_CHUNK,
        requests in prop::collection::vec(("u=[0-7](, i)?", 1..500_000_usize, any::<bool>(), 0..4_usize), 1..20),
    ) {
        let mut connection = Connection::new(budget);
        for (priority, length, has_data, rounds) in requests {
            connection.request('a', &priority, length).has_data = has_data;
            connection.run(rounds);
        }
        connection.run(usize::MAX);
        prop_assert!(connection.bodies.iter().all(|body| body.remaining == 0 || !body.has_data));
    }
}
