//! One line of the records file: kind, group, name, CPU seconds and wall seconds, separated by tabs.

use std::{
    env,
    ffi::{OsStr, OsString},
    fs::File,
    io::{self, Write as _},
    path::Path,
};

/// The cost of one command.
#[derive(Debug)]
pub(crate) struct Record {
    pub(crate) subject: Subject,
    pub(crate) cost: Cost,
}

/// A phase, compilation or test.
#[derive(Debug)]
pub(crate) struct Subject {
    pub(crate) kind: Kind,
    /// The phase, the package of a crate, or the program of a test.
    pub(crate) group: String,
    /// The target or test within the group. It is empty if the command covers the whole group.
    pub(crate) name: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Phase,
    Crate,
    Test,
}

/// The time that a command and its child processes took.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Cost {
    pub(crate) cpu_seconds: f64,
    pub(crate) wall_seconds: f64,
}

impl Kind {
    const ALL: [Self; 3] = [Self::Phase, Self::Crate, Self::Test];

    fn as_str(self) -> &'static str {
        match self {
            Self::Phase => "phase",
            Self::Crate => "crate",
            Self::Test => "test",
        }
    }
}

impl Subject {
    pub(crate) fn phase(name: &OsStr) -> Self {
        Self { kind: Kind::Phase, group: name.display().to_string(), name: String::new() }
    }

    /// Describes a compiler command. Returns `None` if it only queries the compiler.
    pub(crate) fn compilation(command: &[OsString]) -> Option<Self> {
        let group = env::var("CARGO_PKG_NAME").ok()?;
        let target = env::var("CARGO_CRATE_NAME").ok()?;
        let form = match has(command, "--test") {
            true => "tests".into(),
            false => value_of(command, "--crate-type")?.to_string_lossy(),
        };
        Some(Self { kind: Kind::Crate, group, name: format!("{target} ({form})") })
    }

    /// Describes a test command. Returns `None` if it only lists the tests.
    pub(crate) fn test(command: &[OsString]) -> Option<Self> {
        if has(command, "--list") {
            return None;
        }
        let file = Path::new(command.first()?).file_name()?.to_string_lossy();
        // Cargo appends a hash to the name of a test program.
        let program = file.rsplit_once('-').map_or(&*file, |(program, _)| program);
        let package = env::var("CARGO_PKG_NAME").unwrap_or_default();
        let group = match package.replace('-', "_") == program {
            true => package,
            false => format!("{package}::{program}"),
        };
        // nextest runs one test per process. `cargo test` runs a whole program.
        let name = value_of(command, "--exact").unwrap_or_default().display().to_string();
        Some(Self { kind: Kind::Test, group, name })
    }
}

impl Record {
    /// Appends the record with one write, so that concurrent commands do not mix their lines.
    pub(crate) fn append_to(&self, path: &Path) -> io::Result<()> {
        let Subject { kind, group, name } = &self.subject;
        let Cost { cpu_seconds, wall_seconds } = self.cost;
        let kind = kind.as_str();
        let line = format!("{kind}\t{group}\t{name}\t{cpu_seconds:.3}\t{wall_seconds:.3}\n");
        File::options().create(true).append(true).open(path)?.write_all(line.as_bytes())
    }

    pub(crate) fn parse(line: &str) -> Option<Self> {
        let fields: Vec<&str> = line.split('\t').collect();
        let [kind, group, name, cpu_seconds, wall_seconds] = fields[..] else { return None };
        let kind = Kind::ALL.into_iter().find(|known| known.as_str() == kind)?;
        let subject = Subject { kind, group: group.to_owned(), name: name.to_owned() };
        let cost = Cost {
            cpu_seconds: cpu_seconds.parse().ok()?,
            wall_seconds: wall_seconds.parse().ok()?,
        };
        Some(Self { subject, cost })
    }
}

fn has(command: &[OsString], flag: &str) -> bool {
    command.iter().any(|argument| argument == flag)
}

fn value_of<'a>(command: &'a [OsString], flag: &str) -> Option<&'a OsStr> {
    let position = command.iter().position(|argument| argument == flag)?;
    command.get(position + 1).map(OsString::as_os_str)
}
