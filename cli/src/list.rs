//! Lists of ids, read to their end before anything is sent.

use std::{
    fmt,
    io::{self, Read as _},
    path::{Path, PathBuf},
};

use wcdn_proto::{Denylist, DenylistReader, DenylistTooLarge, ListedUrl, VaultUrl};

use crate::{
    files,
    text::{count, named_url, plain},
};

/// Why a list is not sent.
#[derive(Debug, thiserror::Error)]
pub(crate) enum InvalidList {
    #[error("cannot read the list {}", path.display())]
    Unreadable {
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
    #[error("cannot load the list {}", path.display())]
    TooLarge {
        path: PathBuf,
        #[source]
        cause: DenylistTooLarge,
    },
    #[error("{} invalid, so nothing was sent: {told}; use --lenient to skip invalid rows", count(*wrong as u64, "row"))]
    Rows { wrong: usize, told: String },
    #[error("{} contains no IDs; check that it is the right file and that it downloaded completely", path.display())]
    Nothing { path: PathBuf },
    #[error(
        "{} of {} invalid, so nothing was sent: {}; use --lenient to skip invalid lines",
        list.damaged, count(list.lines, "line"), Listed(list)
    )]
    Damaged { list: Box<Denylist> },
}

/// Bytes that are read at once.
const PIECE: usize = 64 << 10;

/// Reads a list that is to be sent as it is.
pub(crate) fn whole(path: &Path, lenient: bool) -> Result<(Denylist, Vec<ListedUrl>), InvalidList> {
    let (list, urls) = read(path)?;
    match list.damaged {
        1.. if !lenient => Err(InvalidList::Damaged { list: list.into() }),
        _ if list.is_none() && urls.is_empty() => {
            Err(InvalidList::Nothing { path: path.to_owned() })
        }
        _ => Ok((list, urls)),
    }
}

/// Reads a list and its URLs, which the control plane resolves. `-` is standard input.
pub(crate) fn read(path: &Path) -> Result<(Denylist, Vec<ListedUrl>), InvalidList> {
    let unreadable = |cause| InvalidList::Unreadable { path: path.to_owned(), cause };
    let too_large = |cause| InvalidList::TooLarge { path: path.to_owned(), cause };
    let mut source = files::open_file_or_stdin(path).map_err(unreadable)?;
    let mut reader = DenylistReader::with_names(named_url);
    let mut piece = vec![0; PIECE];
    loop {
        let read = match source.read(&mut piece) {
            Ok(0) => break,
            Ok(read) => read,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => return Err(unreadable(error)),
        };
        reader.push(piece.get(..read).unwrap_or_default()).map_err(too_large)?;
    }
    reader.end_with_urls().map_err(too_large)
}

/// Returns the first line with the URL that the control plane quotes in `problem`, unless different URLs match.
///
/// Positions cannot identify the line, because the control plane splits some entries before it numbers them.
pub(crate) fn find_quoted_line(urls: &[ListedUrl], problem: &str) -> Option<u64> {
    /// Number of characters of a URL that the control plane quotes.
    const QUOTED: usize = 200;
    let mut matching = urls.iter().filter(|listed| {
        let url = VaultUrl::redact(listed.url.expose());
        let url: String = url.chars().take_while(|c| *c != '#').take(QUOTED).collect();
        problem.starts_with(&format!("is {url:?},"))
    });
    let first = matching.next()?;
    let sent = first.url.expose_with_rest();
    matching.all(|other| other.url.expose_with_rest() == sent).then_some(first.line)
}

/// The damaged lines of a list, as far as they are known.
pub(crate) struct Listed<'a>(pub(crate) &'a Denylist);

impl fmt::Display for Listed<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Denylist { damaged, damaged_lines, .. } = self.0;
        for (n, line) in damaged_lines.iter().enumerate() {
            f.write_str(if n == 0 { "" } else { "; " })?;
            write!(f, "line {}, \"{}\" ({})", line.number, plain(&line.text), line.problem)?;
        }
        match damaged.saturating_sub(damaged_lines.len() as u64) {
            0 => Ok(()),
            more => write!(f, "; and {more} more"),
        }
    }
}
