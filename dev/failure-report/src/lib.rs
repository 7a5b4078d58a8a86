//! The report that a failed test prints: its shortened panic message, the conditions that it was waiting for, and the end
//! of each process's log.
//!
//! A panic hook prints the report, because unwinding deletes the temporary directories that hold the logs. Conditions and
//! logs belong to the thread that registered them, so tests that share a process get separate reports.

use std::{
    backtrace::{Backtrace, BacktraceStatus},
    cell::RefCell,
    fs::File,
    io::{self, Read as _, Seek as _, SeekFrom},
    panic::{self, PanicHookInfo},
    path::{Path, PathBuf},
    sync::{Arc, Once, Weak},
    thread,
};

/// Bytes kept at each end of a long line.
const LINE_END_BYTES: usize = 1_500;

/// Lines shown of each log.
const LOG_LINES: usize = 30;

/// Lines shown of a panic in a log: its message, and the top of its backtrace.
const PANIC_LINES: usize = 40;

/// Bytes read from the end of each log.
const LOG_BYTES: u64 = 64 << 10;

thread_local! {
    static LOGS: RefCell<Vec<PathBuf>> = const { RefCell::new(Vec::new()) };
    static CONDITIONS: RefCell<Vec<Weak<str>>> = const { RefCell::new(Vec::new()) };
}

/// A guard that keeps a condition in the report until it is dropped.
#[derive(Debug)]
#[must_use]
pub struct Waiting {
    _condition: Arc<str>,
}

/// Replaces this process's panic message with the report. Later calls do nothing.
pub fn install() {
    static INSTALLED: Once = Once::new();
    INSTALLED.call_once(|| panic::set_hook(Box::new(|panic| eprintln!("{}", report(panic)))));
}

/// Adds a log file to this thread's report.
pub fn add_log(path: &Path) {
    LOGS.with_borrow_mut(|logs| {
        if !logs.iter().any(|known| known == path) {
            logs.push(path.to_owned());
        }
    });
}

/// Adds a condition to this thread's report, and installs the report.
pub fn waiting_for(condition: &str) -> Waiting {
    install();
    let condition = Arc::<str>::from(condition);
    CONDITIONS.with_borrow_mut(|conditions| {
        conditions.retain(|earlier| earlier.strong_count() > 0);
        conditions.push(Arc::downgrade(&condition));
    });
    Waiting { _condition: condition }
}

fn report(panic: &PanicHookInfo<'_>) -> String {
    let thread = thread::current();
    let mut sections = vec![format!("thread '{}' {panic}", thread.name().unwrap_or("<unnamed>"))];

    // Thread-local values may already be destroyed, and a second panic would abort the process.
    let conditions = CONDITIONS.try_with(|it| it.borrow().clone()).unwrap_or_default();
    for condition in conditions.iter().filter_map(Weak::upgrade) {
        sections.push(format!("still waiting for: {condition}"));
    }
    // Many tasks can wait for the same condition.
    sections.dedup();

    for path in LOGS.try_with(|it| it.borrow().clone()).unwrap_or_default() {
        let tail = log_tail(&path).unwrap_or_else(|error| format!("cannot read it: {error}"));
        sections.push(format!("--- last lines of {} ---\n{tail}", path.display()));
    }

    let backtrace = Backtrace::capture();
    if backtrace.status() == BacktraceStatus::Captured {
        sections.push(format!("stack backtrace:\n{backtrace}"));
    }
    sections.join("\n").lines().map(shorten).collect::<Vec<_>>().join("\n")
}

fn log_tail(path: &Path) -> io::Result<String> {
    let mut file = File::open(path)?;
    let start = file.metadata()?.len().saturating_sub(LOG_BYTES);
    file.seek(SeekFrom::Start(start))?;
    let mut bytes = Vec::new();
    file.take(LOG_BYTES).read_to_end(&mut bytes)?;
    let text = String::from_utf8_lossy(&bytes);
    let lines: Vec<&str> = text.lines().collect();
    // The backtrace of a process that panicked is longer than the tail, and would hide the message.
    let end = lines.iter().position(|line| line.contains(" panicked at ")).unwrap_or(lines.len());
    let start = end.saturating_sub(LOG_LINES);
    Ok(lines[start..lines.len().min(end + PANIC_LINES)].join("\n"))
}

/// Omits the middle of a long line, such as one that contains a response body.
fn shorten(line: &str) -> String {
    if line.len() <= 3 * LINE_END_BYTES {
        return line.to_owned();
    }
    let (start, rest) = line.split_at(line.floor_char_boundary(LINE_END_BYTES));
    let (middle, end) = rest.split_at(rest.ceil_char_boundary(rest.len() - LINE_END_BYTES));
    format!("{start} [{} bytes omitted] {end}", middle.len())
}
