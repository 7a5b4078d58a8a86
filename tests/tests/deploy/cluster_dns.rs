//! Viewers in three regions share one host name, which PowerDNS resolves with the files from `helm/regions`.

use std::{
    io::{BufRead as _, BufReader, Lines},
    process::{Child, ChildStdout, Stdio},
    time::Duration,
};

use serde::Deserialize;
use tokio::time::Instant;
use wcdn_proto::BlobId;
use wcdn_tests::{
    lab::{Lab, Regions, python},
    timed,
    tools::script,
};

/// The documented TTL, in seconds.
const TTL: u64 = 30;

/// The documented time in which viewers leave a lost region.
const FAILOVER: Duration = Duration::from_secs(45);

/// Longest wait for a change, on a busy host.
const DEADLINE: Duration = Duration::from_secs(120);

/// Checks steering, a drain and failover. The first region must have the control plane, and the last is destroyed.
pub(crate) fn check_steering(lab: &Lab, regions: &Regions, names: [&str; 3], id: &BlobId) {
    let addresses = names.map(|region| load_balancer(lab, region));
    lab.run(&["powerdns", &regions.powerdns(&addresses)]);
    let url = format!("https://cdn.example.com/cdn/{id}");
    let viewers = names.map(|region| Viewer::start(lab, region, &url, 0));
    for (mut viewer, region) in viewers.into_iter().zip(names) {
        // Without locations, PowerDNS picks at random, so one right answer proves nothing.
        let mut streak = 0;
        viewer.until(region, |request| {
            streak = if request.was_steered_to(region) { streak + 1 } else { 0 };
            streak == 10
        });
        viewer.assert_no_request_failed();
    }

    let [home, middle, far] = names;
    a_drain_fails_no_request(lab, &url, middle, home);
    viewers_leave_a_lost_region(lab, &url, far, middle);

    lab.run(&["partition", "dns", home]);
    lab.run(&["partition", "dns", middle]);
    Viewer::start(lab, far, &url, 0).until("every address when all checks fail", |request| {
        addresses.iter().all(|address| request.addresses.contains(address))
    });
}

fn a_drain_fails_no_request(lab: &Lab, url: &str, region: &str, home: &str) {
    let pod = format!("{home}/wcdn-control-plane-0");
    let key = "--api-key-file=/run/secrets/wcdn/api.key";
    let mut viewer = Viewer::start(lab, region, url, timed::size(1, TTL));
    viewer.reaches(region);
    lab.run(&["exec", &pod, "wcdn", key, "regions", "drain", region]);
    viewer.until("another region", |request| {
        request.edge.as_ref().is_ok_and(|edge| !edge.starts_with(region))
    });
    lab.run(&["exec", &pod, "wcdn", key, "regions", "resume", region]);
    viewer.reaches(region);
    viewer.assert_no_request_failed();
}

fn viewers_leave_a_lost_region(lab: &Lab, url: &str, region: &str, nearest: &str) {
    let mut uncached = Viewer::start(lab, region, url, 0);
    let mut cached = Viewer::start(lab, region, url, timed::size(1, TTL));
    uncached.reaches(region);
    cached.reaches(region);
    let killed = Instant::now();
    lab.run(&["destroy", region]);
    // The unluckiest viewer caches the last answer that has the lost region.
    uncached.reaches(nearest);
    timed::assert_within(killed.elapsed() + Duration::from_secs(TTL), FAILOVER);
    cached.reaches(nearest);
    timed::assert_within(killed.elapsed(), FAILOVER);
}

/// Returns the address of a region's load balancer, from its external-dns record.
fn load_balancer(lab: &Lab, region: &str) -> String {
    let name = format!("{region}.cdn.example.com");
    let entry = lab.run(&["exec", &format!("{region}/wcdn-edge-0"), "getent", "hosts", &name]);
    entry.split_whitespace().next().unwrap().to_owned()
}

/// A finished request, and the DNS answer that it used.
#[derive(Debug, Deserialize)]
struct Request {
    addresses: Vec<String>,
    ttl: u64,
    /// The edge that served it, or the error.
    edge: Result<String, String>,
}

impl Request {
    /// Returns whether DNS gave a single address, at which an edge of this region responded.
    fn was_steered_to(&self, region: &str) -> bool {
        self.addresses.len() == 1 && self.edge.as_ref().is_ok_and(|edge| edge.starts_with(region))
    }
}

/// A process that sends requests until it is dropped.
struct Viewer {
    process: Child,
    output: Lines<BufReader<ChildStdout>>,
    errors: Vec<String>,
}

impl Viewer {
    /// Starts a viewer in a region. It caches DNS answers for at most `cache_seconds`.
    fn start(lab: &Lab, region: &str, url: &str, cache_seconds: u64) -> Self {
        let mut command = lab.command(&["exec", &format!("{region}/viewers"), python()]);
        command.arg(script("dns_viewer.py")).arg(url).arg(cache_seconds.to_string());
        let mut process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let output = BufReader::new(process.stdout.take().unwrap()).lines();
        Self { process, output, errors: Vec::new() }
    }

    fn reaches(&mut self, region: &str) {
        self.until(region, |request| request.was_steered_to(region));
    }

    fn until(&mut self, expected: &str, mut matches: impl FnMut(&Request) -> bool) {
        let started = Instant::now();
        loop {
            let request = self.next_request().expect("the viewer runs until its input closes");
            if matches(&request) {
                return;
            }
            assert!(started.elapsed() < DEADLINE, "expected {expected}, but got {request:?}");
        }
    }

    /// Stops the viewer, and waits for its requests in progress.
    fn assert_no_request_failed(mut self) {
        drop(self.process.stdin.take());
        while self.next_request().is_some() {}
        assert!(self.errors.is_empty(), "{:#?}", self.errors);
    }

    fn next_request(&mut self) -> Option<Request> {
        let request: Request = serde_json::from_str(&self.output.next()?.unwrap()).unwrap();
        assert_eq!(request.ttl, TTL);
        self.errors.extend(request.edge.clone().err());
        Some(request)
    }
}

impl Drop for Viewer {
    fn drop(&mut self) {
        let _exited = self.process.kill().and_then(|()| self.process.wait());
    }
}
