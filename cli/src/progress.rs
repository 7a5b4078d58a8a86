//! How far a change has come, on standard error while it is waited for.

use std::{
    io::{self, Write as _},
    pin::Pin,
    sync::atomic::{AtomicBool, Ordering},
};

use tokio::time::{Duration, Instant, timeout};

use crate::{fit, text::plain};

/// Whether the terminal's current line shows progress.
static IS_SHOWN: AtomicBool = AtomicBool::new(false);

/// One line that is rewritten on a terminal; elsewhere a line now and then.
#[derive(Debug)]
pub(crate) enum Progress {
    Hidden,
    Terminal { width: usize },
    Lines,
}

impl Progress {
    pub(crate) fn new(is_quiet: bool) -> Self {
        if is_quiet {
            return Self::Hidden;
        }
        fit::terminal_width(io::stderr()).map_or(Self::Lines, |width| Self::Terminal { width })
    }

    /// Runs work that reports no progress itself. After a second, a terminal shows `activity` and the elapsed time.
    pub(crate) async fn during<F: Future>(&self, activity: &str, work: Pin<Box<F>>) -> F::Output {
        self.during_with(|| activity.to_owned(), work).await
    }

    /// Like [`Self::during`], but calls `activity` for each update.
    pub(crate) async fn during_with<F: Future>(
        &self,
        activity: impl Fn() -> String,
        mut work: Pin<Box<F>>,
    ) -> F::Output {
        let started = Instant::now();
        loop {
            if let Ok(result) = timeout(Duration::from_secs(1), work.as_mut()).await {
                self.clear();
                return result;
            }
            self.changed(&format!("{} ({} s)", activity(), started.elapsed().as_secs()));
        }
    }

    /// Something happened; only a terminal shows it at once.
    pub(crate) fn changed(&self, line: &str) {
        if matches!(self, Self::Terminal { .. }) {
            self.elapsed(line);
        }
    }

    /// A second went by.
    pub(crate) fn elapsed(&self, line: &str) {
        let line = plain(line);
        match self {
            Self::Hidden => {}
            Self::Lines => write(&format!("{line}\n")),
            Self::Terminal { width } => {
                let line = fit::clip(&line, width - 1);
                IS_SHOWN.store(true, Ordering::Relaxed);
                write(&format!("\r\x1b[K{line}"));
            }
        }
    }

    /// Makes place for what is printed next.
    pub(crate) fn clear(&self) {
        if matches!(self, Self::Terminal { .. }) {
            erase();
        }
    }
}

/// Erases the progress line, if there is one, so that a message starts on an empty line.
pub(crate) fn erase() {
    if IS_SHOWN.swap(false, Ordering::Relaxed) {
        write("\r\x1b[K");
    }
}

fn write(text: &str) {
    // Nobody who closed standard error wants to know.
    let _unread = io::stderr().lock().write_all(text.as_bytes()).is_err();
}
