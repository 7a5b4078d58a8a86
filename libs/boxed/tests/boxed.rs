//! A boxed function behaves like the `async fn` that it replaces.

use std::{
    fmt::Display,
    pin::{Pin, pin},
    sync::Mutex,
    task::{Context, Poll, Waker},
};

use wcdn_boxed::boxed;

type BoxFuture<'a> = Pin<Box<dyn Future<Output = ()> + Send + 'a>>;
type Events = Mutex<Vec<&'static str>>;

/// A guard that records its release.
#[derive(Debug)]
pub struct Guard<'a>(&'static str, &'a Events);

impl Drop for Guard<'_> {
    fn drop(&mut self) {
        self.1.lock().expect("no test panics with the lock").push(self.0);
    }
}

/// A value with one field that its method does not use.
#[derive(Debug)]
pub struct Job<'a> {
    events: &'a Events,
    _lease: Guard<'a>,
}

#[boxed]
impl Job<'_> {
    /// Records that it ran.
    pub async fn run(self, _first: Guard<'_>, _: Guard<'_>) {
        self.events.lock().expect("no test panics with the lock").push("body");
    }
}

#[boxed]
async fn total(words: &[&str], mut sum: usize, weigh: fn(&str) -> usize) -> Box<dyn Display> {
    for word in words {
        sum += weigh(word);
    }
    Box::new(sum)
}

#[boxed]
async fn remove(words: &mut Vec<&str>, unwanted: Option<&str>) {
    words.retain(|word| Some(*word) != unwanted);
}

fn finish<T>(future: impl Future<Output = T>) -> T {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(output) => output,
        Poll::Pending => unreachable!("nothing here waits"),
    }
}

#[test]
fn unused_arguments_and_fields_live_until_the_body_ends() {
    let events = &Events::default();
    let job = Job { events, _lease: Guard("lease", events) };
    let future = job.run(Guard("first", events), Guard("second", events));
    assert!(events.lock().unwrap().is_empty());
    finish(future);
    assert_eq!(*events.lock().unwrap(), ["body", "second", "first", "lease"]);
}

#[test]
fn arguments_can_borrow_and_the_result_is_coerced() {
    let word = String::from("walrus");
    let words = [word.as_str(), "cdn"];
    let future = total(&words, 1, str::len);
    assert_eq!(size_of_val(&future), size_of::<Box<dyn Display>>());
    assert_eq!(finish(future).to_string(), "10");
}

#[test]
fn borrows_end_with_the_future_and_need_no_lifetime_bound() {
    // A function with a lifetime bound cannot be coerced to a pointer that is generic over that lifetime.
    let remove: for<'a> fn(&'a mut Vec<&str>, Option<&'a str>) -> BoxFuture<'a> = remove;
    let mut words: Vec<&'static str> = vec!["walrus", "cdn"];
    let unwanted = String::from("cdn");
    finish(remove(&mut words, Some(&unwanted)));
    drop(unwanted);
    assert_eq!(words, ["walrus"]);
}
