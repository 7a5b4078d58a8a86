//! The queues of S3-FIFO: who is next to go, and who went lately.

use super::ghosts::Ghosts;

/// A small queue of those that are new, and a large one of those that were asked for again.
///
/// Anybody may leave from anywhere at once: both queues are rings through one table, and so is what is free of it. Each
/// ring has a link of its own where it begins and ends, so that no neighbour is ever missing.
#[derive(Debug)]
pub(super) struct Queues {
    links: Vec<Link>,
    small: Total,
    large: Total,
    ghosts: Ghosts,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Queue {
    Small,
    Large,
}

/// Where somebody stands, until they leave.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Slot(u32);

/// The position of a new value, and the number of uses that it starts with.
#[derive(Debug, Clone, Copy)]
pub(super) struct Admission {
    pub(super) queue: Queue,
    pub(super) slot: Slot,
    pub(super) uses: u8,
}

#[derive(Debug, Clone, Copy)]
struct Link {
    hash: u64,
    ahead: u32,
    behind: u32,
}

#[derive(Debug, Default, Clone, Copy)]
struct Total {
    count: usize,
    weight: u64,
}

/// The most uses that a value needs to enter the large queue, and therefore the most that are counted.
pub(super) const MAX_USES: u8 = 5;

/// The ring of links that nobody has.
const FREE: u32 = 2;

/// The small queue is next to lose somebody while it has more than this part of all weight.
const SMALL_SHARE: u64 = 10;

impl Default for Queues {
    fn default() -> Self {
        let links = (0..=FREE).map(|ring| Link { hash: 0, ahead: ring, behind: ring }).collect();
        let (small, large) = (Total::default(), Total::default());
        Self { links, small, large, ghosts: Ghosts::default() }
    }
}

impl Queue {
    const fn ring(self) -> u32 {
        match self {
            Self::Small => 0,
            Self::Large => 1,
        }
    }
}

impl Queues {
    /// Returns how many uses a value needs to enter the large queue.
    ///
    /// A heavy value displaces many light ones, so each doubling of its weight requires one more use. Weights are
    /// relative to the mean, so a cache of similar values, such as video segments, is a plain S3-FIFO. That also limits
    /// a scan of light values: it lowers the mean, and stops entering the large queue at about half of the weight.
    pub(super) fn required_uses(&self, weight: u64) -> u8 {
        let count = (self.small.count + self.large.count) as u64;
        let mean = self.weight().checked_div(count).unwrap_or(weight).max(1);
        if weight < mean / 2 {
            return 0;
        }
        let doublings = (weight / mean).checked_ilog2().unwrap_or(0);
        u8::try_from(doublings + 1).map_or(MAX_USES, |uses| uses.min(MAX_USES))
    }

    /// Adds a value at the end of the large queue if it needs no more uses, and of the small queue otherwise.
    pub(super) fn join(&mut self, hash: u64, weight: u64) -> Admission {
        // Uses add up across evictions. Otherwise a heavy value whose requests are further apart than the small queue
        // is long would never replace light values, however stale they are.
        // Uses are lost if the ghost queue forgets the value between two requests.
        let earned = self.ghosts.take(hash).map_or(0, |uses| uses + 1);
        let is_proven = earned >= self.required_uses(weight);
        let (queue, uses) = if is_proven { (Queue::Large, 0) } else { (Queue::Small, earned) };
        let mut slot = self.links[FREE as usize].behind;
        if slot == FREE {
            slot = u32::try_from(self.links.len()).expect("memory ends before four billion values");
            self.links.push(Link { hash, ahead: slot, behind: slot });
        }
        self.links[slot as usize].hash = hash;
        self.put(slot, queue.ring());
        self.total(queue).add(weight);
        Admission { queue, slot: Slot(slot), uses }
    }

    /// Lets somebody out.
    pub(super) fn leave(&mut self, queue: Queue, slot: Slot, weight: u64) {
        self.put(slot.0, FREE);
        self.total(queue).take(weight);
    }

    /// Removes a value to make room. One from the small queue is remembered for a while, with its `uses`.
    pub(super) fn evict(&mut self, queue: Queue, slot: Slot, weight: u64, uses: u8) {
        if queue == Queue::Small {
            self.ghosts.add(self.links[slot.0 as usize].hash, weight, uses);
            self.ghosts.trim(self.small.count + self.large.count, self.weight());
        }
        self.leave(queue, slot, weight);
    }

    /// Sends somebody from one queue to the end of another, or of the same.
    pub(super) fn send(&mut self, (from, to): (Queue, Queue), slot: Slot, weight: u64) {
        self.put(slot.0, to.ring());
        self.total(from).take(weight);
        self.total(to).add(weight);
    }

    /// Notes that somebody weighs something else now.
    pub(super) fn reweigh(&mut self, queue: Queue, (before, now): (u64, u64)) {
        let total = self.total(queue);
        total.weight = total.weight - before + now;
    }

    /// The queue that is to lose somebody next.
    pub(super) fn longer(&self) -> Queue {
        let is_small_due = self.small.weight > self.weight() / SMALL_SHARE;
        if is_small_due { Queue::Small } else { Queue::Large }
    }

    /// Who stands first, and their hash.
    pub(super) fn first(&self, queue: Queue) -> Option<(Slot, u64)> {
        let slot = self.links[queue.ring() as usize].behind;
        (slot != queue.ring()).then(|| (Slot(slot), self.links[slot as usize].hash))
    }

    pub(super) fn count(&self, queue: Queue) -> usize {
        match queue {
            Queue::Small => self.small.count,
            Queue::Large => self.large.count,
        }
    }

    pub(super) fn weight(&self) -> u64 {
        self.small.weight + self.large.weight
    }

    fn total(&mut self, queue: Queue) -> &mut Total {
        match queue {
            Queue::Small => &mut self.small,
            Queue::Large => &mut self.large,
        }
    }

    /// Takes a link out of its ring, and puts it at the end of another one.
    fn put(&mut self, slot: u32, ring: u32) {
        let Link { ahead, behind, .. } = self.links[slot as usize];
        self.links[ahead as usize].behind = behind;
        self.links[behind as usize].ahead = ahead;
        let last = self.links[ring as usize].ahead;
        self.links[last as usize].behind = slot;
        self.links[ring as usize].ahead = slot;
        let link = &mut self.links[slot as usize];
        (link.ahead, link.behind) = (last, ring);
    }
}

impl Total {
    fn add(&mut self, weight: u64) {
        self.count += 1;
        self.weight += weight;
    }

    fn take(&mut self, weight: u64) {
        self.count -= 1;
        self.weight -= weight;
    }
}
