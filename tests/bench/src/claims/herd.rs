//! Five hundred viewers ask at once for a blob that nobody has.

use std::{
    collections::HashMap, io::Write as _, ops::Range, sync::Barrier, thread, time::Duration,
};

use anyhow::{Context, ensure};
use tokio::time::Instant;
use wcdn_walrus::Encoding;

use crate::{
    body::{self, Body},
    contender::Contender,
    cpu,
    edge::{Edge, Setup},
    figures::{Figures, Unit, quantile},
    origin::{self, Origin},
    process::pause,
    target::{Surroundings, Target, certificate::Certificate},
    viewer::Viewer,
};

const VIEWERS: usize = 500;

const SIZE: usize = 1 << 20;

/// What the origin lets everybody wait.
const LATENCY: Duration = Duration::from_millis(500);

/// What was promised of the time until the last viewer has its last byte, in seconds.
const MOST: f64 = 0.7;

/// Nothing is checked, as others check nothing.
const UNCHECKED: &str = "[verify]\nmode = \"off\"\n";
const CHECKED: &str = "[verify]\nmode = \"strict\"\n";

/// Who is looked at beside each other, in this order.
const ALL: [Target; 5] =
    [Target::Edge, Target::Nginx, Target::Varnish, Target::Haproxy, Target::TrafficServer];

/// What came of one herd.
#[derive(Debug, Clone, Copy)]
struct Herd {
    fetches: f64,
    /// Seconds until half of the viewers had something, and until all had everything.
    first_byte: f64,
    total: f64,
}

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let rounds = if is_quick { 1 } else { 5 };
    let bodies: Vec<Body> =
        (0..2 * rounds).map(|n| body::numbered(Encoding::PUBLIC, SIZE, n)).collect();
    // All that is not the server has the other processor in the comparison.
    let alone = alone(&bodies)?;
    Ok(vec![alone, cpu::pinned_to(1, || beside_others(&bodies[..bodies.len() / 2]))?])
}

/// The edge with as many threads as it takes.
fn alone(bodies: &[Body]) -> anyhow::Result<Figures> {
    let title =
        format!("herd: {VIEWERS} concurrent viewers, uncached 1 MiB blob, 0.5 s origin latency");
    let mut figures = Figures::new(title);
    let origin = origin(bodies)?;
    let halves = bodies.split_at(bodies.len() / 2);
    for (name, tables, bodies) in [("off", UNCHECKED, halves.0), ("auto", CHECKED, halves.1)] {
        let setup = Setup { origins: vec![origin.port], tables, is_pinned: false };
        let edge = Edge::start(&setup)?;
        let herds = herds(&origin, edge.port, "/cdn/", bodies)?;
        let fetches = middle(&herds, 1.0, |herd| herd.fetches);
        figures.note(format!("origin fetches per blob, verify {name}"), fetches, Unit::Count);
        let what = format!("time to serve all viewers, verify {name}");
        let total = middle(&herds, 0.5, |herd| herd.total);
        figures.result(what, total, (tables == UNCHECKED).then_some(MOST), Unit::Seconds);
    }
    Ok(figures)
}

/// One core for the server and the other for viewers and the origin. Informative: nothing was promised.
fn beside_others(bodies: &[Body]) -> anyhow::Result<Figures> {
    let mut figures = Figures::new("herd: comparison with other caches, one core per server");
    let (origin, certificate) = (origin(bodies)?, Certificate::new()?);
    let around = Surroundings { origin: origin.port, sizes: &[SIZE], certificate: &certificate };
    for target in ALL {
        let name = target.name();
        let herds = Contender::start(target, &around, UNCHECKED)
            .and_then(|contender| herds(&origin, contender.port(), contender.folder(), bodies));
        match herds {
            Ok(herds) => {
                let fetches = middle(&herds, 1.0, |herd| herd.fetches);
                figures.note(format!("{name}: origin fetches per blob, max"), fetches, Unit::Count);
                let first = middle(&herds, 0.5, |herd| herd.first_byte);
                figures.note(format!("{name}: median time to first byte"), first, Unit::Seconds);
                let total = middle(&herds, 0.5, |herd| herd.total);
                figures.note(format!("{name}: time to serve all viewers"), total, Unit::Seconds);
            }
            Err(error) if target.is_peer() => eprintln!("skipping {name}: {error:#}"),
            Err(error) => return Err(error),
        }
    }
    Ok(figures)
}

fn middle(herds: &[Herd], share: f64, of: fn(&Herd) -> f64) -> f64 {
    quantile(&mut herds.iter().map(of).collect::<Vec<_>>(), share)
}

/// Lets everybody wait, and says that its answers may be kept: others ask.
fn origin(bodies: &[Body]) -> anyhow::Result<Origin> {
    let held: HashMap<_, _> =
        bodies.iter().map(|body| (body.id.to_string(), body.bytes.clone())).collect();
    Ok(Origin::start(move |_, id, stream| {
        pause(LATENCY);
        let Some(body) = held.get(id) else { return origin::send(stream, None) };
        write!(
            stream,
            "HTTP/1.1 200 OK\r\ncontent-length: {}\r\ncache-control: public, max-age=3600\r\n\r\n",
            body.len()
        )?;
        stream.write_all(body)
    })?)
}

/// One herd for each blob. What it is then served as is compared with the blob.
fn herds(origin: &Origin, port: u16, folder: &str, bodies: &[Body]) -> anyhow::Result<Vec<Herd>> {
    bodies
        .iter()
        .map(|body| {
            let (path, before) = (format!("{folder}{}", body.id), origin.requests());
            let times = herd(port, &path)?;
            let fetches = (origin.requests() - before) as f64;
            let served = Viewer::connect(port)?.body(&path)?;
            ensure!(served == body.bytes, "{path} returned the wrong content");
            Ok(Herd { fetches, first_byte: times.start, total: times.end })
        })
        .collect()
}

/// Seconds until half of the viewers had a byte, and until the last one had its last.
fn herd(port: u16, path: &str) -> anyhow::Result<Range<f64>> {
    let viewers: anyhow::Result<Vec<Viewer>> =
        (0..VIEWERS).map(|_| Viewer::connect(port)).collect();
    let start = Barrier::new(VIEWERS + 1);
    thread::scope(|scope| {
        let asking: Vec<_> = viewers?
            .into_iter()
            .map(|mut viewer| {
                let start = &start;
                scope.spawn(move || {
                    start.wait();
                    let mut first = None;
                    viewer.watch(path, |_, now| {
                        first.get_or_insert(now);
                    })?;
                    first.context("the response body is empty")
                })
            })
            .collect();
        start.wait();
        let began = Instant::now();
        let firsts: anyhow::Result<Vec<Instant>> = asking
            .into_iter()
            .map(|viewer| viewer.join().expect("a viewer does not panic"))
            .collect();
        let total = began.elapsed().as_secs_f64();
        let since = |first: Instant| first.saturating_duration_since(began).as_secs_f64();
        let mut firsts: Vec<f64> = firsts?.into_iter().map(since).collect();
        Ok(quantile(&mut firsts, 0.5)..total)
    })
}
