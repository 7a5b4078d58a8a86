//! What waits to be written down.
//!
//! What happens often is told together: the first of its kind at once, the others of the same minute as one
//! entry with their number. Anybody can be refused as often as they like and from as many addresses as they
//! have, so kinds are bounded, too: what is beyond a limit is one kind from wherever it comes, and so is what
//! comes when there are many kinds already. And what strangers do never takes the room of what keys do.

use std::{
    collections::HashMap,
    net::{IpAddr, Ipv6Addr},
    time::Duration,
};

use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::time::Instant;
use wcdn_daemon::proxy::Customer;
use wcdn_store::{
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft, AuditOutcome},
    },
    signed_urls::model::{AUDIT_EXPIRY, AUDIT_SIGNING_KEY, AUDIT_UNATTRIBUTED_EXPIRY},
};

/// What waits to be written down.
#[derive(Debug, Default)]
pub struct Recorder(Mutex<Waiting>);

#[derive(Debug, Default)]
struct Waiting {
    drafts: Vec<AuditDraft>,
    /// What happens often.
    often: HashMap<Kind, Counted>,
    /// Those of them that are of strangers.
    anonymous: usize,
    /// What there was no room for.
    lost: u64,
}

/// What makes two of a kind.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Kind {
    class: AuditCategory,
    action: AuditAction,
    outcome: AuditOutcome,
    key_id: String,
    key_name: String,
    from: Source,
    target: String,
}

/// Where those of a kind come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Source {
    Program,
    Customer(Customer),
    Anywhere,
}

#[derive(Debug)]
struct Counted {
    since: Instant,
    /// Since the first was told.
    count: u64,
    /// Of all that were counted.
    address: Option<String>,
    /// The largest value of each of the [`MAXIMIZED_FIELDS`].
    detail: Value,
}

/// Fields of the detail that survive merging, so that a short-lived signed URL cannot hide a long-lived one.
const MAXIMIZED_FIELDS: [&str; 3] = [AUDIT_EXPIRY, AUDIT_SIGNING_KEY, AUDIT_UNATTRIBUTED_EXPIRY];

/// Entries that wait; what comes beyond is counted, and that is written down.
const MAX_WAITING: usize = 10_000;

/// Of those that wait, when there is no more room for what happens often.
const MAX_WAITING_OFTEN: usize = 5_000;

/// And when there is none for what strangers do.
const MAX_WAITING_ANONYMOUS: usize = 1_000;

/// Kinds of a minute that are told apart: a registration of every node is within it.
const MAX_KINDS: usize = 5_000;

/// Those of strangers among them: two entries a minute for each, at most.
const MAX_ANONYMOUS_KINDS: usize = 100;

/// How long things of one kind are counted before they are told.
const MINUTE: Duration = Duration::from_secs(60);

/// Reasons of refusals that are the more the less they mean.
const BEYOND_LIMITS: [&str; 2] = ["RATE_LIMITED", "TOO_MANY_FAILURES"];

/// The address of what came from more than one.
const VARIOUS: &str = "various";

impl Recorder {
    /// To be written down.
    pub fn note(&self, draft: AuditDraft) {
        self.0.lock().push(draft, MAX_WAITING);
    }

    /// To be written down, if it is the first of its kind for a minute, or else to be counted.
    pub fn note_often(&self, draft: AuditDraft, now: Instant) {
        let mut waiting = self.0.lock();
        let mut kind = Kind::of(&draft);
        if waiting.counts(&kind, &draft) {
            return;
        }
        let is_anonymous = kind.is_anonymous();
        if !waiting.tells_apart(is_anonymous) {
            kind = kind.anywhere();
            if waiting.counts(&kind, &draft) {
                return;
            }
        }
        waiting.anonymous += usize::from(kind.is_anonymous());
        let counted = Counted { since: now, count: 0, address: None, detail: json!({}) };
        waiting.often.insert(kind, counted);
        waiting.push(draft, if is_anonymous { MAX_WAITING_ANONYMOUS } else { MAX_WAITING_OFTEN });
    }

    /// What is to be written down now; with `all`, also what is still being counted.
    pub fn take(&self, now: Instant, all: bool) -> Vec<AuditDraft> {
        let mut waiting = self.0.lock();
        let Waiting { drafts, often, anonymous, lost } = &mut *waiting;
        let mut taken = std::mem::take(drafts);
        often.retain(|kind, counted| {
            let is_over = all || now.saturating_duration_since(counted.since) >= MINUTE;
            if is_over {
                *anonymous -= usize::from(kind.is_anonymous());
                taken.extend(kind.summary(counted));
            }
            !is_over
        });
        let lost = std::mem::take(lost);
        if lost > 0 {
            let detail =
                json!({"reason": "audit events arrived faster than they could be written"});
            taken.push(AuditDraft {
                count: lost,
                ..AuditDraft::system(AuditAction::AUDIT_LOST, "", detail)
            });
        }
        taken
    }
}

impl Waiting {
    fn push(&mut self, draft: AuditDraft, most: usize) {
        match self.drafts.len() < most {
            true => self.drafts.push(draft),
            false => self.lost = self.lost.saturating_add(draft.count),
        }
    }

    /// Counts it, if it is not the first of its kind.
    fn counts(&mut self, kind: &Kind, draft: &AuditDraft) -> bool {
        let Some(counted) = self.often.get_mut(kind) else { return false };
        counted.count += draft.count;
        for field in MAXIMIZED_FIELDS {
            if draft.detail[field].as_u64() > counted.detail[field].as_u64() {
                counted.detail[field] = draft.detail[field].clone();
            }
        }
        let address = &draft.author.address;
        match &counted.address {
            Some(same) if same == address => {}
            Some(_) => counted.address = Some(kind.from.to_string()),
            None => counted.address = Some(address.clone()),
        }
        true
    }

    /// Whether there may be another kind.
    fn tells_apart(&self, is_anonymous: bool) -> bool {
        match is_anonymous {
            true => self.anonymous < MAX_ANONYMOUS_KINDS,
            false => self.often.len() - self.anonymous < MAX_KINDS,
        }
    }
}

impl Kind {
    fn of(draft: &AuditDraft) -> Self {
        let AuditDraft { class, outcome, .. } = *draft;
        let Author { key_id, name, address, .. } = &draft.author;
        let is_beyond = outcome == AuditOutcome::Refused && BEYOND_LIMITS.contains(&&*draft.target);
        let from = match address.parse::<IpAddr>() {
            _ if is_beyond => Source::Anywhere,
            Ok(address) => Source::Customer(address.into()),
            Err(_) => Source::Program,
        };
        Self {
            class,
            action: draft.action,
            outcome,
            key_id: key_id.clone(),
            key_name: name.clone(),
            from,
            target: draft.target.clone(),
        }
    }

    /// Whether nobody is known who did it.
    fn is_anonymous(&self) -> bool {
        self.class != AuditCategory::System
            && self.key_id.is_empty()
            && self.from != Source::Program
    }

    /// The one that stands for all that differ in who did it, from where, and to what. Of a refusal the
    /// target is the reason, of which there are few.
    fn anywhere(self) -> Self {
        let target = if self.outcome == AuditOutcome::Done { String::new() } else { self.target };
        let (key_id, key_name) = (String::new(), String::new());
        Self { key_id, key_name, from: Source::Anywhere, target, ..self }
    }

    /// What was counted, if anything was.
    fn summary(&self, counted: &mut Counted) -> Option<AuditDraft> {
        let address = counted.address.take()?;
        let (key_id, name) = (self.key_id.clone(), self.key_name.clone());
        let author = Author { key_id, name, address, ..Author::default() };
        let done = AuditDraft::new_successful(self.class, self.action, author);
        let (outcome, target) = (self.outcome, self.target.clone());
        let detail = counted.detail.take();
        Some(AuditDraft { outcome, target, count: counted.count, detail, ..done })
    }
}

impl std::fmt::Display for Source {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Program => Ok(()),
            Self::Customer(Customer::V4(address)) => address.fmt(f),
            Self::Customer(Customer::V6([a, b, c, d, e, g, h, i])) => {
                let network = [*a, *b, *c, *d, *e, *g, *h, *i, 0, 0, 0, 0, 0, 0, 0, 0];
                write!(f, "{}/64", Ipv6Addr::from(network))
            }
            Self::Anywhere => f.write_str(VARIOUS),
        }
    }
}

#[cfg(test)]
mod tests;
