//! Tables of text, aligned.

use unicode_width::UnicodeWidthStr as _;

use crate::{
    fit,
    text::{NOTHING, plain},
};

/// What a cell says, beyond its text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tone {
    Plain,
    Good,
    Doubtful,
    Bad,
}

#[derive(Debug)]
pub(crate) struct Cell {
    text: String,
    tone: Tone,
}

impl Cell {
    pub(crate) fn toned(text: &str, tone: Tone) -> Self {
        Self { text: plain(text), tone }
    }
}

impl<T: AsRef<str>> From<T> for Cell {
    fn from(text: T) -> Self {
        Self::toned(text.as_ref(), Tone::Plain)
    }
}

/// How a table is to look.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Look {
    pub(crate) has_headings: bool,
    pub(crate) has_colour: bool,
    /// Whether a table that is too wide may omit its secondary columns, and those without values.
    pub(crate) is_compact: bool,
    /// Columns of the terminal, if it is one.
    pub(crate) width: Option<usize>,
}

/// Rows under headings.
///
/// On a narrow terminal, cells wrap at words, and secondary columns are omitted. If that is not enough,
/// each row becomes a record with one field per line.
/// Without headings, each row stays on one line, and its last cell is cut.
#[derive(Debug)]
pub(crate) struct Table<const N: usize> {
    headings: [&'static str; N],
    hidden: &'static [&'static str],
    secondary: &'static [&'static str],
    rows: Vec<[Cell; N]>,
}

/// The layout of a visible column.
#[derive(Debug, Clone)]
struct Column {
    index: usize,
    width: usize,
}

const GAP: usize = 2;

/// Narrowest column of wrapped text that is still easy to read.
const MIN_WRAPPED_WIDTH: usize = 20;

impl<const N: usize> Table<N> {
    pub(crate) fn new(headings: [&'static str; N]) -> Self {
        Self { headings, hidden: &[], secondary: &[], rows: Vec::new() }
    }

    pub(crate) fn row(&mut self, cells: [Cell; N]) {
        self.rows.push(cells);
    }

    /// Omits the columns with these headings.
    pub(crate) fn hide(&mut self, headings: &'static [&'static str]) {
        self.hidden = headings;
    }

    /// Sets the columns that a narrow terminal may omit, least important first.
    pub(crate) fn set_secondary(&mut self, headings: &'static [&'static str]) {
        self.secondary = headings;
    }

    /// Returns the table as text, which is empty if there are no rows.
    pub(crate) fn render(&self, look: Look) -> String {
        if self.rows.is_empty() {
            return String::new();
        }
        let all = self.columns(look.has_headings);
        let Some(width) = look.width.filter(|_| look.has_headings) else {
            return self.grid(&all, look);
        };
        let secondary = if look.is_compact { self.secondary } else { &[] };
        for count in 0..=secondary.len() {
            let mut columns = all.clone();
            columns.retain(|column| !secondary[..count].contains(&self.headings[column.index]));
            if self.shrink(&mut columns, width, look) {
                let hint = if count > 0 { "(--verbose shows more columns)\n" } else { "" };
                return self.grid(&columns, look) + hint;
            }
        }
        self.records(&all, width, look)
    }

    fn grid(&self, columns: &[Column], look: Look) -> String {
        let headings = look.has_headings.then(|| self.headings.map(Cell::from));
        headings.iter().chain(&self.rows).map(|row| render_row(row, columns, look)).collect()
    }

    fn texts(&self, index: usize) -> impl Iterator<Item = &str> {
        self.rows.iter().map(move |row| row[index].text.as_str())
    }

    fn columns(&self, has_headings: bool) -> Vec<Column> {
        let column = |index: usize| {
            let heading = if has_headings { self.headings[index].len() } else { 0 };
            let width = self.texts(index).map(|text| text.width()).fold(heading, usize::max);
            Column { index, width }
        };
        (0..N).filter(|index| !self.hidden.contains(&self.headings[*index])).map(column).collect()
    }

    /// Drops empty columns and narrows the others from the right, if needed. Returns whether the table then fits.
    fn shrink(&self, columns: &mut Vec<Column>, width: usize, look: Look) -> bool {
        let excess_of = |columns: &[Column]| {
            columns.iter().map(|it| it.width + GAP).sum::<usize>().saturating_sub(width + GAP)
        };
        if excess_of(columns) == 0 {
            return true;
        }
        let is_blank = |text: &str| text.is_empty() || look.is_compact && text == NOTHING;
        columns.retain(|column| !self.texts(column.index).all(is_blank));
        let mut excess = excess_of(columns);
        for column in columns.iter_mut().rev() {
            let least =
                self.texts(column.index).map(fit::min_width).fold(MIN_WRAPPED_WIDTH, usize::max);
            let removed = column.width.saturating_sub(least).min(excess);
            column.width -= removed;
            excess -= removed;
        }
        excess == 0
    }

    /// Renders each row as `HEADING  value` lines, with an empty line between rows.
    fn records(&self, columns: &[Column], width: usize, look: Look) -> String {
        let used = columns.iter().filter(|it| !self.texts(it.index).all(str::is_empty));
        let indent = used.map(|it| self.headings[it.index].len()).max().unwrap_or(0) + GAP;
        let mut lines = Vec::new();
        for row in &self.rows {
            for column in columns.iter().filter(|it| !row[it.index].text.is_empty()) {
                let (heading, cell) = (self.headings[column.index], &row[column.index]);
                let field = format!("{heading:<indent$}{}", cell.text);
                let field = fit::wrap(&field, width, indent).join("\n");
                let value = field.strip_prefix(heading).unwrap_or(&field).trim_start();
                let label = field.strip_suffix(value).unwrap_or_default();
                lines.push(format!("{label}{}", coloured(value, cell.tone, look)));
            }
            lines.push(String::new());
        }
        lines.join("\n")
    }
}

fn render_row(row: &[Cell], columns: &[Column], look: Look) -> String {
    let mut cells: Vec<Vec<String>> = Vec::new();
    let mut used = 0;
    for column in columns {
        let (text, is_last) = (&row[column.index].text, cells.len() + 1 == columns.len());
        cells.push(match look.width {
            Some(width) if is_last && !look.has_headings => vec![cut(text, width, used)],
            _ if text.width() > column.width => fit::wrap(text, column.width, 0),
            _ => vec![text.clone()],
        });
        used += column.width + GAP;
    }
    let mut text = String::new();
    for number in 0..cells.iter().map(Vec::len).max().unwrap_or(0) {
        let mut line = String::new();
        for (column, parts) in columns.iter().zip(&cells) {
            let mut padding = column.width;
            if let Some(part) = parts.get(number) {
                line.push_str(&coloured(part, row[column.index].tone, look));
                padding = padding.saturating_sub(part.width());
            }
            line.push_str(&" ".repeat(padding + GAP));
        }
        text.push_str(line.trim_end());
        text.push('\n');
    }
    text
}

fn cut(text: &str, width: usize, used: usize) -> String {
    // A terminal that narrow is left to wrap.
    const LEAST: usize = 8;
    // Half an id or half a URL is of no use: those wrap.
    if !text.contains(' ') {
        return text.to_owned();
    }
    fit::clip(text, width.saturating_sub(used).max(LEAST))
}

fn coloured(text: &str, tone: Tone, look: Look) -> String {
    let code = match tone {
        _ if !look.has_colour => return text.to_owned(),
        Tone::Plain => return text.to_owned(),
        Tone::Good => 32,
        Tone::Doubtful => 33,
        Tone::Bad => 31,
    };
    format!("\x1b[{code}m{text}\x1b[0m")
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAIN: Look =
        Look { has_headings: true, has_colour: false, is_compact: true, width: None };

    fn table() -> Table<3> {
        let mut table = Table::new(["EDGE", "STATE", "WHY"]);
        table.row(["a".into(), Cell::toned("applied", Tone::Good), "".into()]);
        table.row(["eu-west-1".into(), Cell::toned("lost", Tone::Bad), "it is gone now".into()]);
        table
    }

    #[test]
    fn columns_are_aligned_and_lines_end_where_their_text_does() {
        let text =
            "EDGE       STATE    WHY\na          applied\neu-west-1  lost     it is gone now\n";
        assert_eq!(table().render(PLAIN), text);
    }

    #[test]
    fn the_last_column_is_cut_where_the_terminal_ends() {
        let text = table().render(Look { width: Some(30), has_headings: false, ..PLAIN });
        assert_eq!(text, "a          applied\neu-west-1  lost     it is gon…\n");
        assert!(text.lines().all(|line| line.chars().count() <= 30));
    }

    #[test]
    fn columns_are_measured_in_terminal_cells() {
        let mut table = Table::new(["NAME", "NOTE"]);
        table.row(["写真集".into(), "東京 の写真と動画".into()]);
        table.row(["cafe\u{301}".into(), "ok".into()]);
        let text = table.render(Look { width: Some(17), has_headings: false, ..PLAIN });
        assert_eq!(text, "写真集  東京 の…\ncafe\u{301}    ok\n");
    }

    #[test]
    fn a_narrow_terminal_gets_wrapped_cells_and_then_records() {
        let mut table = Table::new(["ID", "NOTE", "BY", "ERROR"]);
        table.row(["fil_1".into(), "a note that needs two lines".into(), "ci".into(), "".into()]);
        table.row(["fil_2".into(), "".into(), "ci".into(), "".into()]);
        let render = |width| table.render(Look { width: Some(width), ..PLAIN });
        let wrapped = "\
ID     NOTE                  BY
fil_1  a note that needs     ci
       two lines
fil_2                        ci
";
        assert_eq!(render(31), wrapped);
        let records = "\
ID    fil_1
NOTE  a note that needs two
      lines
BY    ci

ID    fil_2
BY    ci
";
        assert_eq!(render(30), records);
    }

    #[test]
    fn blank_and_then_secondary_columns_are_omitted_as_needed() {
        let mut table = Table::new(["ID", "BY", "URL", "CPU"]);
        table.set_secondary(&["URL", "BY"]);
        table.row(["a", "ci", "http://a.test/", "-"].map(Cell::from));
        let render =
            |width, is_compact| table.render(Look { width: Some(width), is_compact, ..PLAIN });
        assert_eq!(render(22, true), "ID  BY  URL\na   ci  http://a.test/\n");
        assert_eq!(render(8, true), "ID  BY\na   ci\n(--verbose shows more columns)\n");
        assert_eq!(render(22, false), "ID   a\nBY   ci\nURL  http://a.test/\nCPU  -\n");
    }

    #[test]
    fn what_is_copied_is_never_cut() {
        let mut table = Table::new(["AT", "TARGET"]);
        table.row(["now".into(), "chg_06h1aksz9tz7fb5ajc4t1p9p".into()]);
        let text = table.render(Look { width: Some(20), has_headings: false, ..PLAIN });
        assert_eq!(text, "now  chg_06h1aksz9tz7fb5ajc4t1p9p\n");
    }

    #[test]
    fn colour_does_not_disturb_alignment() {
        let text = table().render(Look { has_colour: true, ..PLAIN });
        assert!(text.contains("eu-west-1  \x1b[31mlost\x1b[0m     it is"), "{text:?}");
    }

    #[test]
    fn what_would_command_the_terminal_is_left_out() {
        let mut table = Table::new(["WHY"]);
        table.row(["\x1b[2Jgone\nnow".into()]);
        assert_eq!(table.render(PLAIN), "WHY\n [2Jgone now\n");
    }

    #[test]
    fn a_table_without_rows_has_no_headings() {
        assert_eq!(Table::new(["EDGE"]).render(PLAIN), "");
    }
}
