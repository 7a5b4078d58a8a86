//! Sui objects that hold blobs: which blob an object id leads to, and what its attributes say of it.

use std::{collections::HashMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::time::{Instant, timeout};
use wcdn_types::{BlobId, ObjectId, Position};
use wcdn_walrus::{AggregatorError, InvalidAnswer, ResolvedObject};

use crate::{
    cache::fill::{
        Fills,
        error::{Exhaustion, FillError, Tried},
    },
    clients::Account,
    content::{media_type::MediaType, owner_headers::OwnerHeaders},
    origin::{
        Need,
        attempt::{AttemptError, in_time},
        quorum::{self, Quorum},
    },
    overload::ShedReason,
    single_flight::SingleFlight,
};

/// What object ids lead to, as origins say.
///
/// Nothing in an answer proves that an object holds a blob, so two independent origins must agree
/// (or one that is trusted, or the one there is), and what they say is believed for a minute: an
/// object can be burned, and its attributes change. Those are the word of the first of them alone. One asks
/// for an object at a time; while it renews an answer, the others go on with the old one.
#[derive(Debug)]
pub struct Objects {
    fills: Fills,
    known: Mutex<HashMap<ObjectId, Known>>,
    single_flight: SingleFlight<ObjectId>,
}

/// What an object leads to.
#[derive(Debug, Clone)]
pub struct Held {
    /// The blob.
    pub blob: BlobId,
    /// What its attributes say.
    pub said: Arc<Said>,
    asked: Instant,
}

/// What the attributes of an object say of the blob that it holds.
#[derive(Debug, Default)]
pub struct Said {
    /// What the bytes are.
    pub media: Option<MediaType>,
    /// The rest.
    pub owner_headers: Arc<OwnerHeaders>,
    /// Tells apart what different attributes say; `None` where they say nothing.
    pub mark: Option<u32>,
}

/// What origins said of an object.
#[derive(Debug, Clone)]
struct Known {
    /// `None` where there is no such object.
    held: Option<Held>,
    until: Instant,
    /// The position that was known when they were asked; a purge of everything forgets the answer.
    token: Position,
}

/// Whether an answer may be given.
enum Answer {
    /// Yes.
    Fresh(Option<Held>),
    /// While somebody asks anew.
    Stale(Held),
    /// There is none.
    None,
}

/// How long an answer is believed.
const TTL: Duration = Duration::from_secs(60);

/// How much longer, while it is being renewed.
const STALE: Duration = Duration::from_secs(60);

/// How long it is believed that there is no such object: it may appear any moment.
const ABSENT_TTL: Duration = Duration::from_secs(2);

/// Objects remembered; beyond it the expired ones are dropped, then nothing is added.
const MAX_OBJECTS: usize = 16_384;

/// Objects asked for at once: anybody can ask for random ones, and each costs two origins a
/// request.
const MAX_RESOLVING: usize = 64;

impl Held {
    /// What origins said that were asked then.
    pub(crate) fn new(blob: BlobId, said: Arc<Said>, asked: Instant) -> Self {
        Self { blob, said, asked }
    }

    /// How long ago origins said so.
    pub fn age(&self) -> Duration {
        self.asked.elapsed()
    }
}

impl Said {
    fn by(object: &ResolvedObject) -> Self {
        let said = || object.attributes.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let media = object.content_type.as_deref().and_then(MediaType::declared);
        let owner_headers = OwnerHeaders::from_attributes(said());
        let mut lines = blake3::Hasher::new();
        let fields = owner_headers.fields().map(|(_, value)| value.as_bytes());
        for part in media.iter().map(MediaType::as_bytes).chain([&b""[..]]).chain(fields) {
            lines.update(part).update(b"\n");
        }
        let says_something = media.is_some() || owner_headers != OwnerHeaders::default();
        let [a, b, c, d, ..] = *lines.finalize().as_bytes();
        let mark = says_something.then_some(u32::from_be_bytes([a, b, c, d]));
        Self { media, owner_headers: Arc::new(owner_headers), mark }
    }
}

impl Objects {
    /// No objects yet.
    pub fn new(fills: Fills) -> Self {
        Self { fills, known: Mutex::default(), single_flight: SingleFlight::new(MAX_RESOLVING) }
    }

    fn known(&self, object: &ObjectId) -> Answer {
        let Some(known) = self.known.lock().get(object).cloned() else { return Answer::None };
        if self.fills.log().removed.covers_all(known.token) {
            return Answer::None;
        }
        let now = Instant::now();
        match known.held {
            held if now < known.until => Answer::Fresh(held),
            Some(held) if now < known.until + STALE => Answer::Stale(held),
            _ => Answer::None,
        }
    }

    /// What an object leads to, within the time a viewer is kept waiting.
    ///
    /// # Errors
    /// [`FillError`], `NotFound` where origins agree that there is no such object.
    pub async fn resolve(
        &self,
        object: ObjectId,
        account: &Account,
        patience: Duration,
    ) -> Result<Held, Arc<FillError>> {
        let known = self.known(&object);
        if let Answer::Fresh(held) = known {
            return held.ok_or_else(|| Arc::new(FillError::NotFound));
        }
        let flight = self.single_flight.enter(object);
        let flight = flight.ok_or_else(|| Arc::new(FillError::Shed(ShedReason::Fills)))?;
        let waiting = match (flight.try_lead(), known) {
            (None, Answer::Stale(held)) => return Ok(held),
            (Some(leader), _) => Ok(leader),
            (None, _) => timeout(patience, flight.lead()).await,
        };
        let answered = async {
            let _leader = waiting.map_err(|_| slow(patience))?;
            match self.known(&object) {
                Answer::Fresh(held) => held.ok_or(FillError::NotFound),
                Answer::Stale(_) | Answer::None => {
                    self.fills.charge(account)?.spend();
                    self.renew(object, patience).await
                }
            }
        };
        answered.await.map_err(Arc::new)
    }

    async fn renew(&self, object: ObjectId, patience: Duration) -> Result<Held, FillError> {
        let token = self.fills.log().positions.known();
        let answer = timeout(patience, self.ask(object)).await.map_err(|_| slow(patience))?;
        let (held, ttl) = match &answer {
            Ok(held) => (Some(held.clone()), TTL),
            Err(FillError::NotFound) => (None, ABSENT_TTL),
            Err(_) => return answer,
        };
        let now = Instant::now();
        let mut known = self.known.lock();
        if known.len() >= MAX_OBJECTS {
            known.retain(|_, known| now < known.until);
        }
        if known.len() < MAX_OBJECTS {
            known.insert(object, Known { held, until: now + ttl, token });
        }
        answer
    }

    async fn ask(&self, object: ObjectId) -> Result<Held, FillError> {
        let (pool, asked_at) = (self.fills.pool(), Instant::now());
        // Ranked as if the object were a blob: the same origins know the same objects.
        let origins = pool.ranked(&BlobId::from_bytes(*object.as_bytes()), None);
        let needed = quorum::needed(&origins);
        let mut votes: HashMap<Option<BlobId>, (Quorum, Arc<Said>)> = HashMap::new();
        let (mut tried, mut kind) = (Tried::default(), Exhaustion::Broken);
        let (mut unsettled, mut asked) = (Vec::new(), 0);
        let mut tries = pool.fetch().tries.max(needed);
        let mut untagged = 0;
        for origin in &origins {
            let permit = match origin.acquire(Need::LastResort) {
                Ok(permit) if tries > 0 => permit,
                Ok(_) => break,
                Err(unready) => {
                    origin.passed_over();
                    tried.push(origin.name().clone(), &unready);
                    kind = Exhaustion::Busy(None);
                    continue;
                }
            };
            tries -= 1;
            asked += 1;
            let resolving = origin.aggregator().resolve_object(&object);
            let (vote, said) = match in_time(&permit, pool.fetch(), resolving).await {
                Ok(resolved) => {
                    origin.served();
                    (Some(resolved.blob), Said::by(&resolved))
                }
                // The origin's proxy removed the `ETag`. That is not a fault, so another origin gets this try.
                Err(
                    error @ AttemptError::Refused(AggregatorError::Invalid(InvalidAnswer::Etag)),
                ) => {
                    origin.failed(&error);
                    tried.push(origin.name().clone(), &error);
                    untagged += 1;
                    tries += usize::from(untagged <= pool.fetch().spread);
                    continue;
                }
                // Without `Range` the origin reads the whole blob, which may be large, before it responds.
                Err(error) if error.is_timeout() && !origin.aggregator().honours_range() => {
                    tried.push(origin.name().clone(), &error);
                    continue;
                }
                // Of an object that does not exist, or is no blob, aggregators say that they failed.
                Err(error) if error.may_be_about_blob() => {
                    origin.failed_with_blob(&error);
                    tried.push(origin.name().clone(), &error);
                    unsettled.push((origin, error.verdict()));
                    continue;
                }
                Err(error) => {
                    origin.failed(&error);
                    tried.push(origin.name().clone(), &error);
                    if !error.is_not_found() {
                        continue;
                    }
                    (None, Said::default())
                }
            };
            let (witnesses, said) =
                votes.entry(vote).or_insert_with(|| (Quorum::default(), Arc::new(said)));
            witnesses.add(origin);
            if witnesses.suffice(needed) {
                let blob = vote.ok_or(FillError::NotFound)?;
                unsettled.drain(..).for_each(|(origin, verdict)| origin.was_at_fault(verdict));
                return Ok(Held::new(blob, Arc::clone(said), asked_at));
            }
        }
        // Nobody could read it, and each said so: it is most likely not there.
        let is_refused = votes.is_empty() && unsettled.len() >= needed && unsettled.len() == asked;
        let is_known = matches!(self.known(&object), Answer::Stale(_));
        if is_refused && !is_known {
            return Err(FillError::NotFound);
        }
        Err(FillError::Exhausted { tried, kind })
    }
}

fn slow(waited: Duration) -> FillError {
    FillError::Slow { waited, tried: Tried::default() }
}
