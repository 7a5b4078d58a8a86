//! A short record of each fetch, from which `wcdn cache explain` reports why a request was slow.

use std::{
    hash::BuildHasher as _,
    mem,
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use foldhash::fast::RandomState;
use parking_lot::Mutex;
use tokio::time::Instant;
use wcdn_types::{
    ContentId,
    pb::edge::v1::{FetchOutcome, FetchStep, FetchTrace},
};

use super::plan::Source;

/// Number of traces that an edge keeps. They take less than 2 MiB together.
const SLOTS: usize = 2_048;

/// Time for which a trace is reported, and for which only a slower one replaces it.
const RETENTION: Duration = Duration::from_secs(60 * 60);

const MAX_DETAIL_BYTES: usize = 400;

/// The slowest recent fetches. Each content ID maps to one slot, which it shares with other IDs.
#[derive(Debug)]
pub(crate) struct Traces {
    slots: Box<[Mutex<Option<Finished>>]>,
    hasher: RandomState,
}

/// The trace of a running fetch. Dropping it stores it, so a fetch that times out is recorded too.
#[derive(Debug)]
pub(crate) struct Trace {
    traces: Arc<Traces>,
    content: ContentId,
    started_at: Instant,
    events: Mutex<Events>,
}

#[derive(Debug, Default)]
struct Events {
    steps: Vec<TracedStep>,
    detail: String,
}

/// One step of a plan. Times count from the start of the fetch.
#[derive(Debug)]
struct TracedStep {
    source: Source,
    start: Duration,
    end: Option<(Duration, FetchOutcome)>,
}

#[derive(Debug)]
struct Finished {
    content: ContentId,
    started_at: Instant,
    duration: Duration,
    events: Events,
}

impl Default for Traces {
    fn default() -> Self {
        let slots = (0..SLOTS).map(|_| Mutex::default()).collect();
        Self { slots, hasher: RandomState::default() }
    }
}

impl Traces {
    /// Starts the trace of a fetch.
    pub(crate) fn start(self: &Arc<Self>, content: ContentId) -> Trace {
        let traces = Arc::clone(self);
        Trace { traces, content, started_at: Instant::now(), events: Mutex::default() }
    }

    /// Returns the slowest recent fetch of any of `contents`. A file of a quilt may have been fetched with its quilt.
    pub(crate) fn slowest(&self, contents: &[ContentId]) -> Option<FetchTrace> {
        let with_quilts = contents.iter().flat_map(|it| [*it, ContentId::Blob(it.blob())]);
        let traces = with_quilts.filter_map(|content| {
            let slot = self.slot(content).lock();
            let finished = slot.as_ref().filter(|it| it.content == content && it.is_recent())?;
            Some(finished.to_message())
        });
        traces.max_by_key(|trace| trace.duration_ms)
    }

    fn slot(&self, content: ContentId) -> &Mutex<Option<Finished>> {
        let index = self.hasher.hash_one(content) % SLOTS as u64;
        &self.slots[usize::try_from(index).expect("the index is below the number of slots")]
    }
}

impl Trace {
    /// Records the start of the plan's next step.
    pub(super) fn start_step(&self, source: Source) {
        let start = self.started_at.elapsed();
        self.events.lock().steps.push(TracedStep { source, start, end: None });
    }

    /// Records the end of the step with this index in the plan.
    pub(super) fn end_step(&self, index: usize, outcome: FetchOutcome) {
        self.events.lock().steps[index].end = Some((self.started_at.elapsed(), outcome));
    }

    /// Records that the plan has ended, which cancels the steps that are still running.
    pub(super) fn end_plan(&self) {
        let now = self.started_at.elapsed();
        for step in &mut self.events.lock().steps {
            step.end.get_or_insert((now, FetchOutcome::Cancelled));
        }
    }

    /// After the plan has ended, removes a step that only waited and sent no request.
    pub(crate) fn omit(&self, source: Source) {
        self.events.lock().steps.retain(|step| step.source != source);
    }

    /// After the plan has ended, extends a step until now, because its body was read afterwards.
    pub(crate) fn extend(&self, source: Source) {
        let mut events = self.events.lock();
        let step = events.steps.iter_mut().find(|step| step.source == source);
        if let Some((end, _)) = step.and_then(|step| step.end.as_mut()) {
            *end = self.started_at.elapsed();
        }
    }

    /// Records which servers were slow, failed or supplied the bytes. Only operators see this text.
    pub(crate) fn add_detail(&self, detail: &str) {
        let all = &mut self.events.lock().detail;
        let separator = if all.is_empty() || detail.is_empty() { "" } else { "; " };
        let joined = format!("{all}{separator}{detail}");
        let (kept, _) = joined.split_at(joined.floor_char_boundary(MAX_DETAIL_BYTES));
        kept.clone_into(all);
    }

    /// Adds the detail of a fetch of the whole blob that has ended during this fetch. A part of a quilt waits for such
    /// a fetch, and is reported in its place.
    pub(crate) fn add_detail_of_blob(&self) {
        let blob = ContentId::Blob(self.content.blob());
        if let Some(finished) = &*self.traces.slot(blob).lock()
            && finished.content == blob
            && finished.started_at + finished.duration >= self.started_at
        {
            self.add_detail(&finished.events.detail);
        }
    }
}

impl Drop for Trace {
    fn drop(&mut self) {
        let Self { content, started_at, .. } = *self;
        let duration = started_at.elapsed();
        let events = mem::take(self.events.get_mut());
        let mut slot = self.traces.slot(content).lock();
        if slot.as_ref().is_none_or(|kept| kept.duration <= duration || !kept.is_recent()) {
            *slot = Some(Finished { content, started_at, duration, events });
        }
    }
}

impl Finished {
    fn is_recent(&self) -> bool {
        self.started_at.elapsed() < self.duration + RETENTION
    }

    fn to_message(&self) -> FetchTrace {
        let steps = self.events.steps.iter().map(|step| {
            let (end, outcome) = step.end.unwrap_or((self.duration, FetchOutcome::Cancelled));
            FetchStep {
                source: step.source.name().to_owned(),
                start_ms: millis(step.start),
                duration_ms: millis(end.saturating_sub(step.start)),
                outcome: outcome.into(),
            }
        });
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        FetchTrace {
            started_at_ms: millis(now.saturating_sub(self.started_at.elapsed())),
            duration_ms: millis(self.duration),
            steps: steps.collect(),
            detail: self.events.detail.clone(),
        }
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;
    use wcdn_types::BlobId;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_slowest_fetch_of_the_last_hour_is_kept_even_if_it_was_cancelled() {
        let traces = Arc::new(Traces::default());
        let [content, other] = [1, 2].map(|byte| ContentId::Blob(BlobId::from_bytes([byte; 32])));
        let fetch = async |seconds| {
            let trace = traces.start(content);
            trace.start_step(Source::Network);
            trace.add_detail(&"€".repeat(MAX_DETAIL_BYTES));
            advance(Duration::from_secs(seconds)).await;
        };
        for (seconds, expected_ms) in [(2, 2_000), (5, 5_000), (1, 5_000)] {
            fetch(seconds).await;
            let found = traces.slowest(&[other, content]).unwrap();
            assert_eq!((found.duration_ms, found.steps[0].duration_ms), (expected_ms, expected_ms));
            assert_eq!(found.steps[0].outcome(), FetchOutcome::Cancelled);
            assert_eq!(found.detail.len(), 399);
        }
        assert_eq!(traces.slowest(&[other]), None);
        advance(RETENTION).await;
        assert_eq!(traces.slowest(&[content]), None);
        fetch(1).await;
        assert_eq!(traces.slowest(&[content]).unwrap().duration_ms, 1_000);
    }

    #[tokio::test(start_paused = true)]
    async fn a_step_ends_with_its_plan_unless_it_is_omitted_or_extended() {
        let traces = Arc::new(Traces::default());
        let content = ContentId::Blob(BlobId::from_bytes([1; 32]));
        let trace = traces.start(content);
        for source in [Source::Regions, Source::Network, Source::Neighbors] {
            trace.start_step(source);
        }
        advance(Duration::from_secs(1)).await;
        trace.end_plan();
        advance(Duration::from_secs(2)).await;
        trace.extend(Source::Regions);
        trace.omit(Source::Neighbors);
        drop(trace);
        let steps = traces.slowest(&[content]).unwrap().steps;
        let durations: Vec<_> =
            steps.iter().map(|it| (it.source.as_str(), it.duration_ms)).collect();
        assert_eq!(durations, [("regions", 3_000), ("network", 1_000)]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_fetch_gets_the_detail_of_a_blob_only_if_it_waited_for_that_blob() {
        let traces = Arc::new(Traces::default());
        let content = ContentId::Blob(BlobId::from_bytes([1; 32]));
        let waiting = traces.start(content);
        waiting.add_detail("a: too slow");
        traces.start(content).add_detail("read from b");
        advance(Duration::from_secs(1)).await;
        let later = traces.start(content);
        for (trace, expected) in [(&waiting, "a: too slow; read from b"), (&later, "")] {
            trace.add_detail_of_blob();
            assert_eq!(trace.events.lock().detail, expected);
        }
    }
}
