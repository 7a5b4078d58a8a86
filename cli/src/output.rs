//! Standard output: people's tables or programs' JSON.

mod escape;

use std::{
    env,
    io::{self, IsTerminal as _, Write as _},
};

use serde::Serialize;
use wcdn_proto::{ByteSize, written::visible_json};

use crate::{
    args::OutputArgs,
    fit, progress,
    table::{Look, Table},
    text::{self, plain},
};

/// Tells on standard error what went wrong.
pub(crate) fn complain(line: &str) {
    const PREFIX: &str = "wcdn: ";
    let mut line = format!("{PREFIX}{}", plain(line));
    if let Some(width) = fit::terminal_width(io::stderr()) {
        line = fit::wrap(&line, width, PREFIX.len()).join("\n");
    }
    progress::erase();
    // Nobody who closed standard error wants to know.
    let _unread = writeln!(io::stderr().lock(), "{line}").is_err();
}

/// Prints a warning from the control plane, unless it is empty.
pub(crate) fn print_warning(warning: &str) {
    if !warning.is_empty() {
        complain(&format!("warning: {warning}"));
    }
}

/// Returns standard output for data such as CSV. A terminal gets control characters escaped; a file or pipe gets the exact bytes.
pub(crate) fn data() -> Box<dyn io::Write + Send> {
    let stdout = io::stdout();
    if stdout.is_terminal() {
        Box::new(escape::EscapingWriter::new(stdout))
    } else {
        Box::new(stdout)
    }
}

/// Where results go, and how they are to look.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Output {
    args: OutputArgs,
    look: Look,
    is_terminal: bool,
}

impl Output {
    pub(crate) fn new(args: OutputArgs) -> Self {
        let is_terminal = io::stdout().is_terminal();
        let is_monochrome = env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
        let look = Look {
            has_headings: !args.quiet,
            has_colour: is_terminal && !is_monochrome,
            is_compact: !args.verbose,
            width: fit::terminal_width(io::stdout()),
        };
        Self { args, look, is_terminal }
    }

    pub(crate) fn is_json(&self) -> bool {
        self.args.json
    }

    pub(crate) fn is_quiet(&self) -> bool {
        self.args.quiet
    }

    pub(crate) fn is_verbose(&self) -> bool {
        self.args.verbose
    }

    /// Whether a person reads the output on a terminal, so that it may be rounded and shortened.
    pub(crate) fn is_interactive(&self) -> bool {
        self.is_terminal && !self.args.quiet && !self.args.json
    }

    /// Whether to print log positions, identifiers and per-edge rows. Scripts depend on them with `--quiet`.
    pub(crate) fn shows_details(&self) -> bool {
        self.args.verbose || self.args.quiet
    }

    /// Returns the number of columns to fit text into; `None` for scripts.
    pub(crate) fn width(&self) -> Option<usize> {
        self.look.width.filter(|_| self.is_interactive())
    }

    /// Formats a size: rounded for a person, and exact for scripts.
    pub(crate) fn size(&self, bytes: u64) -> String {
        if self.is_interactive() { text::bytes(bytes) } else { ByteSize::new(bytes).to_string() }
    }

    /// Formats a Unix time in milliseconds, where 0 means none: to the minute for a person, and exact for scripts.
    pub(crate) fn time(&self, unix_ms: u64) -> String {
        let time =
            text::time(unix_ms).filter(|_| unix_ms > 0).unwrap_or_else(|| text::NOTHING.to_owned());
        match time.rsplit_once(':').filter(|_| self.is_interactive() && !self.is_verbose()) {
            Some((minute, _)) => format!("{}Z", minute.replace('T', " ")),
            None => time,
        }
    }

    /// Returns `text`, or with `--quiet` the fixed wording that scripts depend on.
    pub(crate) fn wording<T>(&self, text: T, quiet: T) -> T {
        if self.args.quiet { quiet } else { text }
    }

    /// One JSON document on one line, which a terminal shows as it is.
    pub(crate) fn document(&self, document: &impl Serialize) -> io::Result<()> {
        self.write(&format!("{}\n", visible_json(serde_json::to_string(document)?)))
    }

    pub(crate) fn table<const N: usize>(&self, table: &Table<N>) -> io::Result<()> {
        self.write(&table.render(self.look))
    }

    /// Returns the number of lines that [`Self::table`] would print.
    pub(crate) fn table_height<const N: usize>(&self, table: &Table<N>) -> usize {
        table.render(self.look).lines().count()
    }

    /// Prints a table whose last column is not cut even with `--quiet`.
    pub(crate) fn uncut_table<const N: usize>(&self, table: &Table<N>) -> io::Result<()> {
        self.write(&table.render(Look { width: self.width(), ..self.look }))
    }

    /// A line that explains, which nobody wants who asked for quiet.
    pub(crate) fn remark(&self, line: &str) -> io::Result<()> {
        if self.args.quiet { Ok(()) } else { self.line(&plain(line)) }
    }

    /// Prints a line, wrapped at words if a person reads it on a terminal.
    pub(crate) fn line(&self, line: &str) -> io::Result<()> {
        let Some(width) = self.width() else { return self.write(&format!("{line}\n")) };
        let wrap = |line: &str| fit::wrap(line, width, fit::value_column(line).min(width / 2));
        let lines: Vec<String> = line.split('\n').flat_map(wrap).collect();
        self.write(&format!("{}\n", lines.join("\n")))
    }

    /// # Errors
    /// `BrokenPipe` once the reader has gone.
    pub(crate) fn write(&self, text: &str) -> io::Result<()> {
        let mut stdout = io::stdout().lock();
        stdout.write_all(text.as_bytes())?;
        stdout.flush()
    }
}
