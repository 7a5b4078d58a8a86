//! A client that asks when a request is due, whether or not earlier ones are answered.
//!
//! It never sleeps: to be woken takes as long as the answers that are timed. While it is kept off its
//! processor, what it sees too late is not the edge's doing. Such moments show as time that passes
//! without processor time of this thread: requests under way then do not count, and the schedule moves
//! on by as much.

use std::{
    io::{self, Read as _, Write as _},
    mem::take,
    net::TcpStream,
    time::Duration,
};

use anyhow::{Context as _, bail, ensure};
use rustix::time::{ClockId, clock_gettime};
use tokio::time::Instant;

use crate::figures::millis;

/// Off the processor for longer than this is to be interrupted. It is a fifth of what is promised.
const INTERRUPTED: Duration = Duration::from_micros(100);

/// How long an answer may take before something is wrong.
const LONGEST: Duration = Duration::from_secs(20);

/// What tells a hit.
const HIT: &[u8] = b"\r\nx-cache: HIT";

/// The head of an answer is shorter.
const MAX_HEAD: usize = 4_096;

/// What is asked for, how often, and how long.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Plan<'a> {
    pub(crate) port: u16,
    pub(crate) path: &'a str,
    /// Bytes of each body.
    pub(crate) size: usize,
    pub(crate) connections: usize,
    pub(crate) per_second: f64,
    pub(crate) time: Duration,
}

/// What came of it.
#[derive(Debug)]
pub(crate) struct Answers {
    /// Of each request that counts, from when it was due.
    pub(crate) millis: Vec<f64>,
    pub(crate) per_second: f64,
    /// Requests that do not count because this client was interrupted.
    pub(crate) interrupted: usize,
}

/// All connections, and when the next request is due.
pub(crate) struct Client {
    request: String,
    size: usize,
    time: Duration,
    pause: Duration,
    idle: Vec<Connection>,
    under_way: Vec<Connection>,
    due: Instant,
    end: Instant,
    /// When it last looked around, and the processor time that it had used by then.
    last: Instant,
    last_used: Duration,
    /// Of answers that came in this look around, and of all before.
    finished: Vec<f64>,
    millis: Vec<f64>,
    interrupted: usize,
}

/// Processor time of this thread.
fn used() -> anyhow::Result<Duration> {
    Ok(clock_gettime(ClockId::ThreadCPUTime).try_into()?)
}

/// A connection, and the request that it waits for.
struct Connection {
    stream: TcpStream,
    buffer: Vec<u8>,
    filled: usize,
    due: Instant,
    counts: bool,
}

impl Client {
    /// Connects, and has an answer over every connection: what a new one costs is not the question.
    pub(crate) fn connect(plan: &Plan<'_>) -> anyhow::Result<Self> {
        let open = |_| Connection::open(plan.port, plan.size);
        let mut idle = (0..plan.connections).map(open).collect::<anyhow::Result<Vec<_>>>()?;
        let request = format!("GET {} HTTP/1.1\r\nhost: bench\r\n\r\n", plan.path);
        let now = Instant::now();
        for connection in &mut idle {
            connection.ask(&request, now)?;
            while !connection.is_answered(plan.size)? {
                ensure!(now.elapsed() < LONGEST, "the edge did not respond in time");
            }
        }
        Ok(Self {
            request,
            size: plan.size,
            time: plan.time,
            pause: Duration::from_secs_f64(1.0 / plan.per_second),
            idle,
            under_way: Vec::new(),
            due: now,
            end: now,
            last: now,
            last_used: Duration::ZERO,
            finished: Vec::new(),
            millis: Vec::new(),
            interrupted: 0,
        })
    }

    /// Asks for as long as it was planned, and returns when all is answered.
    pub(crate) fn ask(&mut self) -> anyhow::Result<Answers> {
        let began = Instant::now();
        (self.due, self.end, self.last) = (began, began + self.time, began);
        self.last_used = used()?;
        while !self.is_done() {
            self.look_around()?;
            ensure!(self.last < self.end + LONGEST, "the edge did not respond in time");
        }
        let (millis, interrupted) = (take(&mut self.millis), take(&mut self.interrupted));
        let per_second = (millis.len() + interrupted) as f64 / began.elapsed().as_secs_f64();
        Ok(Answers { millis, per_second, interrupted })
    }

    fn is_done(&self) -> bool {
        self.due >= self.end && self.under_way.is_empty()
    }

    fn look_around(&mut self) -> anyhow::Result<()> {
        self.send()?;
        self.read()?;
        let (now, used) = (Instant::now(), used()?);
        let off = (now - self.last).saturating_sub(used - self.last_used);
        (self.last, self.last_used) = (now, used);
        if off > INTERRUPTED {
            self.interrupted += self.finished.drain(..).count();
            self.under_way.iter_mut().for_each(|connection| connection.counts = false);
            (self.due, self.end) = (self.due + off, self.end + off);
        }
        self.millis.append(&mut self.finished);
        Ok(())
    }

    /// Sends the next request if it is due. If no connection is idle, it waits, and its time counts.
    fn send(&mut self) -> anyhow::Result<()> {
        if self.last >= self.due
            && self.due < self.end
            && let Some(mut connection) = self.idle.pop()
        {
            connection.ask(&self.request, self.due)?;
            self.under_way.push(connection);
            self.due += self.pause;
        }
        Ok(())
    }

    fn read(&mut self) -> anyhow::Result<()> {
        let mut n = 0;
        while n < self.under_way.len() {
            if !self.under_way[n].is_answered(self.size)? {
                n += 1;
                continue;
            }
            let connection = self.under_way.swap_remove(n);
            if connection.counts {
                self.finished.push(millis(connection.due.elapsed()));
            } else {
                self.interrupted += 1;
            }
            self.idle.push(connection);
        }
        Ok(())
    }
}

impl Connection {
    fn open(port: u16, size: usize) -> anyhow::Result<Self> {
        let stream = TcpStream::connect(("127.0.0.1", port))?;
        stream.set_nodelay(true)?;
        stream.set_nonblocking(true)?;
        let buffer = vec![0; size + MAX_HEAD];
        Ok(Self { stream, buffer, filled: 0, due: Instant::now(), counts: true })
    }

    fn ask(&mut self, request: &str, due: Instant) -> anyhow::Result<()> {
        (self.filled, self.due, self.counts) = (0, due, true);
        // A request is shorter than any send buffer, and this one is empty.
        Ok(self.stream.write_all(request.as_bytes())?)
    }

    /// Whether all of the answer is here: a hit, or it is an error.
    fn is_answered(&mut self, size: usize) -> anyhow::Result<bool> {
        match self.stream.read(&mut self.buffer[self.filled..]) {
            Ok(0) => bail!("the edge closed a connection"),
            Ok(read) => self.filled += read,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(false),
            Err(error) => return Err(error.into()),
        }
        if self.filled < size {
            return Ok(false);
        }
        let here = &self.buffer[..self.filled];
        let head = here.windows(4).position(|four| four == b"\r\n\r\n");
        let head = &here[..head.context("the response headers are incomplete")?];
        let is_hit = head.windows(HIT.len()).any(|bytes| bytes == HIT);
        ensure!(head.starts_with(b"HTTP/1.1 200 ") && is_hit, "a response was not a cache hit");
        Ok(self.filled == head.len() + 4 + size)
    }
}
