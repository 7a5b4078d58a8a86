//! Files and folders on their way to a vault.

mod found;
mod print;
mod sending;
mod site_rules;
mod source;
mod waiting;

use std::{
    cell::{Cell, RefCell},
    time::Duration,
};

use futures_util::future::join_all;
use tokio::time::{MissedTickBehavior, interval};
use wcdn_proto::{ByteSize, pb::admin::v1::File};

use self::{found::Found, sending::Job, source::Target};
use crate::{
    args::UploadArgs,
    client::Client,
    failure::{Failure, UploadError},
    outcome::Outcome,
    output::{Output, complain},
    progress::Progress,
    text,
};

/// Between two looks at how far it is, on a terminal.
const LOOK: Duration = Duration::from_millis(200);

/// Files that can be sent.
pub(super) struct Upload {
    args: UploadArgs,
    found: Vec<Found>,
}

/// What became of them.
#[derive(Debug, Default)]
struct Done {
    files: Vec<File>,
    /// Each with its name.
    failed: Vec<(String, Failure)>,
    /// What would befall every other as well.
    fatal: Option<Failure>,
}

/// What all jobs share.
struct Shared<'a> {
    left: RefCell<std::slice::Iter<'a, Found>>,
    /// What files are sealed to, if the vault is encrypted.
    target: Option<&'a Target>,
    done: RefCell<Done>,
    /// Bytes of files that were dealt with.
    passed: Cell<u64>,
    /// How much each job has sent of its present file.
    at: Vec<Cell<u64>>,
}

impl Upload {
    /// Finds what there is to be sent.
    pub(super) fn read(args: UploadArgs) -> Result<Self, UploadError> {
        Ok(Self { found: found::find(&args)?, args })
    }

    /// Sends all, and prints what each became.
    pub(super) async fn make(
        self,
        client: &mut Client,
        output: &Output,
    ) -> Result<Outcome, Failure> {
        let target = Target::of(client, &self.args).await?;
        let progress = Progress::new(output.is_quiet());
        let (mut done, is_interrupted) = self.send(client, target.as_ref(), &progress).await;
        progress.clear();
        let waited = match self.args.wait && !is_interrupted {
            true => waiting::wait(client, output, &mut done.files, self.args.timeout).await,
            false => Ok(if is_interrupted { Outcome::Interrupted } else { Outcome::Done }),
        };
        // Whatever happened, the caller learns what is known.
        print::done(output, &done)?;
        if is_interrupted {
            complain("interrupted; the same command goes on where it was");
        }
        let (failed, of) = (done.failed.len(), self.found.len());
        match done.fatal {
            Some(failure) => Err(failure),
            None if failed > 0 && !is_interrupted => {
                Err(Failure::NotAll { failed, of, what: "files were not uploaded" })
            }
            None => waited,
        }
    }

    /// What became of all; and whether somebody had no patience.
    async fn send(
        &self,
        client: &Client,
        target: Option<&Target>,
        progress: &Progress,
    ) -> (Done, bool) {
        let jobs = self.found.len().min(self.args.jobs.into());
        let shared = Shared {
            left: RefCell::new(self.found.iter()),
            target,
            done: RefCell::default(),
            passed: Cell::new(0),
            at: vec![Cell::new(0); jobs],
        };
        let working = join_all(shared.at.iter().map(|at| self.work(client, &shared, at)));
        let is_interrupted = tokio::select! {
            _all = working => false,
            _signal = tokio::signal::ctrl_c() => true,
            () = self.watch(&shared, progress) => false,
        };
        let mut done = shared.done.into_inner();
        done.files.sort_by(|one, other| one.name.cmp(&other.name));
        done.failed.sort_by(|one, other| one.0.cmp(&other.0));
        (done, is_interrupted)
    }

    /// One job: it takes the next file as long as there is one.
    async fn work(&self, client: &Client, shared: &Shared<'_>, at: &Cell<u64>) {
        let mut job = match client.another().await {
            Ok(client) => Job { client, args: &self.args, target: shared.target, at },
            Err(failure) => return shared.end(failure),
        };
        while let Some(found) = shared.next() {
            let sent = job.send(found).await;
            at.set(0);
            shared.take(found, sent);
        }
    }

    /// Tells how far it is, without an end.
    async fn watch(&self, shared: &Shared<'_>, progress: &Progress) {
        let mut looks = interval(LOOK);
        looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        for look in 0_u64.. {
            looks.tick().await;
            match look % 5 {
                0 if look > 0 => progress.elapsed(&self.line(shared)),
                _ => progress.changed(&self.line(shared)),
            }
        }
    }

    fn line(&self, shared: &Shared<'_>) -> String {
        let sent = shared.at.iter().fold(shared.passed.get(), |sum, at| sum + at.get());
        let all: u64 = self.found.iter().map(Found::size).sum();
        let (done, count) = (shared.done.borrow(), text::count(self.found.len() as u64, "file"));
        let failed = match done.failed.len() {
            0 => String::new(),
            failed => format!(", {failed} failed"),
        };
        let mib = |bytes| ByteSize::mib(bytes >> 20);
        format!("{} of {count}{failed}: {} of {}", done.files.len(), mib(sent), mib(all))
    }
}

impl<'a> Shared<'a> {
    fn next(&self) -> Option<&'a Found> {
        if self.done.borrow().fatal.is_some() { None } else { self.left.borrow_mut().next() }
    }

    fn take(&self, found: &Found, sent: Result<File, Failure>) {
        self.passed.set(self.passed.get() + found.size());
        match sent {
            Ok(file) => self.done.borrow_mut().files.push(file),
            Err(failure) if is_of_one_file(&failure) => {
                self.done.borrow_mut().failed.push((found.name.clone(), failure));
            }
            Err(failure) => self.end(failure),
        }
    }

    /// Sends no other file.
    fn end(&self, failure: Failure) {
        self.done.borrow_mut().fatal.get_or_insert(failure);
    }
}

/// Whether others may be taken all the same.
fn is_of_one_file(failure: &Failure) -> bool {
    const REASONS: [&str; 4] =
        ["FILE_TOO_LARGE", "MEDIA_TYPE_REFUSED", "FILE_INFECTED", "FILE_UNSCANNABLE"];
    matches!(failure, Failure::Upload(_))
        || failure.is_about("name")
        || REASONS.iter().any(|reason| failure.is_refused_for(reason))
}
