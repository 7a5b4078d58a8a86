//! Streaming reader of lists, which tracks headers and columns across lines.

use std::collections::BTreeMap;

use super::{
    DamagedLine, Denylist, DenylistTooLarge, InvalidLine, ListedUrl, MAX_BYTES, MAX_HEADER,
    MAX_LINE,
    columns::ColumnLayout,
    line::{self, Item, Line},
    names::{self, NameParser},
};
use crate::{MAX_BLOCKS, RemovalTarget, written::Utf8Transcoder};

/// Reads a list as its bytes come; holds what it names, and one line.
#[derive(Debug, Default)]
pub struct DenylistReader {
    list: Denylist,
    decoder: Utf8Transcoder,
    /// What a line above has called them.
    columns: Option<ColumnLayout>,
    /// The line that has begun.
    line: Vec<u8>,
    /// Whether that is longer than it may be: the rest of it is passed over.
    is_too_long: bool,
    /// Whether the line before ended with a return, which a line feed may follow.
    is_after_return: bool,
    /// Bytes so far.
    read: usize,
    header: Header,
    /// The named and signed URLs so far. `None` if the caller cannot resolve them.
    urls: Option<Vec<ListedUrl>>,
    /// Whether every URL with a host is collected.
    keeps_hosts: bool,
    /// The last line that allows an ID, if collected URLs precede it.
    allowed_at: BTreeMap<RemovalTarget, u64>,
    /// Set if lines may have the form `VAULT/NAME`.
    name_parser: Option<NameParser>,
    /// Number of `urls` whose lines are titles if a header follows.
    possible_titles: usize,
}

/// Whether what was read may turn out to be a header.
#[derive(Debug, Default, PartialEq, Eq)]
enum Header {
    /// It may be.
    #[default]
    Possible,
    /// It may be, and says that the format is another one, in this line.
    Strange(DamagedLine),
    /// It has ended.
    Over,
}

impl DenylistReader {
    /// Creates a reader that collects named and signed URLs. The default reader reports them as damaged lines.
    pub fn with_urls() -> Self {
        Self { urls: Some(Vec::new()), ..Self::default() }
    }

    /// Creates a reader that also collects every URL with a host, even if its path has an ID.
    pub fn with_hosts() -> Self {
        Self { keeps_hosts: true, ..Self::with_urls() }
    }

    /// Creates a reader that also accepts `VAULT/NAME`, which `to_url` converts to a named URL.
    pub fn with_names(to_url: fn(&str) -> Option<String>) -> Self {
        Self { name_parser: Some(to_url), ..Self::with_hosts() }
    }

    /// Reads on.
    ///
    /// # Errors
    /// [`DenylistTooLarge`]; then there is no point in reading further.
    pub fn push(&mut self, bytes: &[u8]) -> Result<(), DenylistTooLarge> {
        let mut decoder = std::mem::take(&mut self.decoder);
        let pushed = self.split(&decoder.push(bytes));
        self.decoder = decoder;
        pushed
    }

    /// What the list names, now that all of it was read.
    ///
    /// # Errors
    /// As of [`Self::push`].
    pub fn end(self) -> Result<Denylist, DenylistTooLarge> {
        self.end_with_urls().map(|(list, _)| list)
    }

    /// Returns the list, and the URLs that a reader created by [`Self::with_urls`] collected.
    ///
    /// # Errors
    /// Same as [`Self::push`].
    pub fn end_with_urls(mut self) -> Result<(Denylist, Vec<ListedUrl>), DenylistTooLarge> {
        let rest = self.decoder.flush_remaining();
        self.split(&rest)?;
        if !self.line.is_empty() || self.is_too_long {
            self.end_line()?;
        }
        let mut urls = self.urls.unwrap_or_default();
        urls.retain(|listed| {
            let id = RemovalTarget::named(listed.url.expose()).ok();
            id.and_then(|id| self.allowed_at.get(&id)).is_none_or(|line| *line < listed.line)
        });
        Ok((self.list, urls))
    }

    fn names_nothing(&self) -> bool {
        self.list.names_nothing() && self.urls.as_ref().map_or(0, Vec::len) == self.possible_titles
    }

    /// Discards the titles that were read as names. The list must name nothing else.
    fn discard_titles(&mut self) {
        self.urls.iter_mut().for_each(Vec::clear);
        self.possible_titles = 0;
    }

    fn split(&mut self, mut text: &[u8]) -> Result<(), DenylistTooLarge> {
        while let Some(end) = text.iter().position(|byte| matches!(byte, b'\n' | b'\r')) {
            let (line, rest) = text.split_at(end);
            let is_return = rest.first() == Some(&b'\r');
            text = rest.get(1..).unwrap_or_default();
            self.extend(line, 1)?;
            // The second half of a line end.
            if !(line.is_empty() && !is_return && self.is_after_return) {
                self.end_line()?;
            }
            self.is_after_return = is_return;
        }
        self.is_after_return &= text.is_empty();
        self.extend(text, 0)
    }

    fn extend(&mut self, bytes: &[u8], end: usize) -> Result<(), DenylistTooLarge> {
        self.read = self.read.saturating_add(bytes.len() + end);
        if self.read > MAX_BYTES {
            return Err(DenylistTooLarge::Bytes);
        }
        if self.line.len() + bytes.len() > MAX_LINE {
            self.is_too_long = true;
        } else if !self.is_too_long {
            self.line.extend_from_slice(bytes);
        }
        Ok(())
    }

    fn end_line(&mut self) -> Result<(), DenylistTooLarge> {
        self.list.lines += 1;
        let mut line = std::mem::take(&mut self.line);
        let text = match std::str::from_utf8(&line) {
            _ if std::mem::take(&mut self.is_too_long) => Err(InvalidLine::TooLong),
            Ok(text) => Ok(text),
            Err(_) => Err(InvalidLine::NotUtf8),
        };
        match text {
            Ok(text) => self.take(text)?,
            Err(problem) => drop(self.list.damage(&String::from_utf8_lossy(&line), problem)),
        }
        line.clear();
        self.line = line;
        Ok(())
    }

    /// Parses a line as IDs or URLs, or else as `VAULT/NAME`.
    fn parse(&mut self, text: &str) -> Result<Line, InvalidLine> {
        let layout = self.columns.as_ref();
        let mut line = match line::parse(text, layout, self.names_nothing(), self.keeps_hosts) {
            Ok(line) => line,
            Err(InvalidLine::Column) => return Err(InvalidLine::Column),
            Err(problem) => {
                let named = self.name_parser.and_then(|to_url| names::parse(text, layout, to_url));
                let item = named.unwrap_or(Err(problem))?;
                self.possible_titles += usize::from(layout.is_none() && names::may_be_title(text));
                return Ok(Line::Items(vec![item]));
            }
        };
        if let Line::Items(items) = &mut line
            && let [Item::DenyUrl(url, _)] = items.as_mut_slice()
        {
            names::keep_rest_of_line(url, text, layout, self.name_parser.is_some());
        }
        Ok(line)
    }

    fn take(&mut self, text: &str) -> Result<(), DenylistTooLarge> {
        match self.parse(text) {
            Ok(Line::Nothing) => {}
            Ok(Line::Remark) => self.list.remarks += 1,
            Ok(Line::Mark) => self.end_header(),
            Ok(Line::Columns(columns)) => self.begin_table(columns),
            Ok(Line::Items(items)) => {
                for item in items {
                    match (item, &mut self.urls) {
                        (Item::DenyUrl(url, reason), Some(urls)) if urls.len() < MAX_BLOCKS => {
                            urls.push(ListedUrl { line: self.list.lines, url, reason });
                        }
                        (Item::DenyUrl(..), Some(_)) => return Err(DenylistTooLarge::Ids),
                        (Item::Allow(id), Some(urls)) if !urls.is_empty() => {
                            self.allowed_at.insert(id.clone(), self.list.lines);
                            self.list.say(Item::Allow(id), text)?;
                        }
                        (item, _) => self.list.say(item, text)?,
                    }
                }
            }
            Err(problem) => {
                let damaged = self.list.damage(text, problem);
                if line::names_another_version(text) && self.header == Header::Possible {
                    let problem = InvalidLine::Version;
                    self.header = Header::Strange(DamagedLine { problem, ..damaged });
                }
            }
        }
        Ok(())
    }

    /// What stands above is a title, unless somebody meant to name something there.
    fn begin_table(&mut self, columns: ColumnLayout) {
        let names_nothing = |line: &DamagedLine| {
            line.problem != InvalidLine::AmbiguousName
                && RemovalTarget::within(&line.text).next().is_none()
        };
        if self.names_nothing() && self.list.damaged_lines.iter().all(names_nothing) {
            self.list.begin_anew([]);
            self.discard_titles();
            // Columns without rows are what a failed export leaves.
            self.list.remarks = 0;
        }
        self.columns = Some(columns).filter(ColumnLayout::is_table);
    }

    /// Nothing above it is of the list, unless it names something: that is not thrown away.
    fn end_header(&mut self) {
        let is_header = self.names_nothing() && self.read <= MAX_HEADER;
        if is_header {
            self.discard_titles();
        }
        match std::mem::replace(&mut self.header, Header::Over) {
            Header::Possible if is_header => self.list.begin_anew([]),
            Header::Strange(line) if is_header => self.list.begin_anew([line]),
            _ => drop(self.list.damage("---", InvalidLine::Mark)),
        }
        self.columns = self.columns.take().filter(|_| !is_header);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::denylist::tests::{blob, blocks};

    #[test]
    fn a_line_without_end_costs_no_memory_and_the_next_one_is_read() {
        let mut reader = DenylistReader::default();
        for _ in 0..5 {
            reader.push(&vec![b'x'; 1 << 20]).unwrap();
        }
        assert!(reader.line.capacity() <= 2 * MAX_LINE);
        reader.push(format!("\n{}", blob(1)).as_bytes()).unwrap();
        let list = reader.end().unwrap();
        assert_eq!((list.damaged, blocks(&list)), (1, vec![(blob(1), "")]));
        assert_eq!(list.damaged_lines[0].problem, InvalidLine::TooLong);
    }

    #[test]
    fn a_list_that_does_not_end_is_refused() {
        let remark = format!("#{}\n", "x".repeat(1 << 20));
        let mut reader =
            DenylistReader { read: MAX_BYTES - 2 * remark.len(), ..Default::default() };
        let pushed = [(); 3].map(|()| reader.push(remark.as_bytes()));
        assert_eq!(pushed, [Ok(()), Ok(()), Err(DenylistTooLarge::Bytes)]);
    }
}
