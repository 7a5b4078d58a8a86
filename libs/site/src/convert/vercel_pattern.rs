//! Expands the path patterns of `vercel.json` into patterns with only placeholders and `*`.

use std::ops::Range;

use super::budget::Budget;

/// Limits on the length of a source or a destination, on its parentheses and parameters, and on the patterns that its
/// alternatives expand to. The second also limits the depth of recursion.
const MAX_SOURCE_BYTES: usize = 1_000;
const MAX_GROUPS: usize = 32;
const MAX_PATTERNS: usize = 200;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Syntax {
    /// That of the path-to-regexp library: `/blog/:slug`, `/docs/:path*`, `/(.*)`.
    Path,
    Regex,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Token {
    Literal(char),
    /// Any text without a slash.
    Segment,
    /// Any text.
    Wildcard,
}

const SLASH: Token = Token::Literal('/');

/// One alternative of a source.
#[derive(Debug, Clone, Default)]
pub(super) struct Pattern {
    tokens: Vec<Token>,
    /// The references that a target can use, such as `$1` and `:slug`, with the tokens that they capture.
    captures: Vec<(String, Range<usize>)>,
    /// What the rest of the path must not be, after this many tokens. A negative lookahead adds such exceptions.
    exceptions: Vec<(usize, Vec<Token>)>,
    /// Whether it has a `$`.
    is_anchored: bool,
}

/// Returns the alternatives of a source, or `None` if it cannot be expressed.
pub(super) fn expand(source: &str, syntax: Syntax, budget: &mut Budget) -> Option<Vec<Pattern>> {
    if source.len() > MAX_SOURCE_BYTES {
        return None;
    }
    let mut parser = Parser { rest: without_anchors(source), groups: 0, openings: 0, budget };
    let patterns = parser.alternatives(syntax).filter(|_| parser.rest.is_empty())?;
    // After a wildcard, the position of an exception is ambiguous.
    let is_ambiguous = |pattern: &Pattern| {
        pattern.exceptions.iter().any(|(at, _)| pattern.tokens[..*at].contains(&Token::Wildcard))
    };
    (!patterns.iter().any(is_ambiguous)).then_some(patterns)
}

/// Returns a path with one `*` that matches every path of a source that cannot be expressed.
pub(super) fn covering_path(source: &str, syntax: Syntax) -> String {
    let is_special = |c: char| "():[]{}*+?\\|".contains(c) || c == '.' && syntax == Syntax::Regex;
    let source = without_anchors(source);
    let (start, rest) = source.split_at(source.find(is_special).unwrap_or(source.len()));
    let mut start = start.to_owned();
    // A quantifier can make the character before it optional.
    if rest.starts_with(['?', '*', '{']) {
        start.pop();
    }
    let end = rest.rsplit_once(')').map(|(_, end)| end).filter(|end| !end.contains(is_special));
    format!("{start}*{}", end.unwrap_or_default())
}

fn without_anchors(source: &str) -> &str {
    source.trim().trim_start_matches('^').trim_end_matches('$')
}

impl Pattern {
    fn of(tokens: &[Token]) -> Self {
        Self { tokens: tokens.to_vec(), ..Self::default() }
    }

    fn append(&mut self, next: &Self) {
        let offset = self.tokens.len();
        self.tokens.extend(&next.tokens);
        for (name, part) in &next.captures {
            self.captures.push((name.clone(), part.start + offset..part.end + offset));
        }
        for (at, tokens) in &next.exceptions {
            self.exceptions.push((at + offset, tokens.clone()));
        }
        self.is_anchored |= next.is_anchored;
    }

    /// Estimates the cost of copying the pattern.
    fn cost(&self) -> usize {
        let names = self.captures.iter().map(|(name, _)| 1 + name.len());
        let exceptions = self.exceptions.iter().map(|(at, tokens)| 1 + *at + tokens.len());
        1 + self.tokens.len() + names.chain(exceptions).sum::<usize>()
    }

    pub(super) fn has_exceptions(&self) -> bool {
        !self.exceptions.is_empty()
    }

    /// Returns the patterns of the paths that the source excludes.
    pub(super) fn exception_paths(&self) -> impl Iterator<Item = String> {
        self.exceptions.iter().map(|(at, rest)| {
            let mut tokens = [&self.tokens[..*at], &rest[..]].concat();
            // `/api/*` would also match `/api`.
            if let [folder @ .., SLASH, Token::Wildcard] = &tokens[..]
                && !folder.is_empty()
                && !folder.contains(&Token::Wildcard)
            {
                tokens.pop();
                tokens.extend([Token::Segment, SLASH, Token::Wildcard]);
            }
            Self::of(&tokens).path()
        })
    }

    /// Returns the text of each token. A placeholder must start a segment and precede every `*`.
    fn words(&self) -> Vec<String> {
        let mut words: Vec<String> = Vec::new();
        for (at, token) in self.tokens.iter().enumerate() {
            let last = words.last().map_or("", String::as_str);
            words.push(match token {
                Token::Literal(c)
                    if c.is_ascii()
                        && ("*:".contains(*c) || *c != '/' && last.starts_with(':')) =>
                {
                    format!("%{:02X}", u32::from(*c))
                }
                Token::Literal(c) => c.to_string(),
                Token::Segment if last == "/" && !words.iter().any(|word| word == "*") => {
                    format!(":p{at}")
                }
                _ => "*".to_owned(),
            });
        }
        words
    }

    /// Returns whether a parameter that matches no slash became `*`.
    pub(super) fn widens_parameter(&self) -> bool {
        self.tokens
            .iter()
            .zip(self.words())
            .any(|(token, word)| *token == Token::Segment && word == "*")
    }

    pub(super) fn path(&self) -> String {
        self.words().concat()
    }

    /// Rewrites the references in a destination. Returns `None` if it is too long, or uses a wildcard other than the first.
    pub(super) fn target(&self, mut rest: &str, budget: &mut Budget) -> Option<String> {
        if rest.len() > MAX_SOURCE_BYTES || !budget.spend(rest.len() * (1 + self.captures.len())) {
            return None;
        }
        let mut words = self.words();
        let mut target = String::new();
        if let Some(first) = words.iter_mut().find(|word| *word == "*") {
            ":splat".clone_into(first);
        }
        while let Some(c) = rest.chars().next() {
            let references = self
                .captures
                .iter()
                .filter_map(|(name, part)| Some((rest.strip_prefix(name)?, &words[part.clone()])));
            match references.min_by_key(|(after, _)| after.len()) {
                Some((_, words)) if words.iter().any(|word| word == "*") => return None,
                _ if target.len() > MAX_SOURCE_BYTES => return None,
                Some((after, words)) => {
                    target += &words.concat();
                    rest = after.strip_prefix(['*', '+']).unwrap_or(if after == "?" {
                        ""
                    } else {
                        after
                    });
                }
                None => {
                    target.push(c);
                    rest = rest.split_at(c.len_utf8()).1;
                }
            }
        }
        Some(target)
    }
}

struct Parser<'a> {
    rest: &'a str,
    /// Number of capturing groups so far.
    groups: usize,
    /// Number of parentheses and parameters so far.
    openings: usize,
    budget: &'a mut Budget,
}

impl Parser<'_> {
    fn eat(&mut self, prefix: &str) -> bool {
        self.rest.strip_prefix(prefix).inspect(|rest| self.rest = rest).is_some()
    }

    fn next_char(&mut self) -> Option<char> {
        self.rest.chars().next().inspect(|c| self.rest = self.rest.split_at(c.len_utf8()).1)
    }

    fn name(&mut self) -> String {
        let name: String =
            self.rest.chars().take_while(|c| c.is_ascii_alphanumeric() || *c == '_').collect();
        self.eat(&name);
        name
    }

    /// Parses up to the end of the text or of the current group.
    fn alternatives(&mut self, syntax: Syntax) -> Option<Vec<Pattern>> {
        let (mut all, mut current) = (Vec::new(), vec![Pattern::default()]);
        while !self.rest.is_empty() && !self.rest.starts_with(')') {
            if syntax == Syntax::Regex && self.eat("|") {
                all.append(&mut current);
                current.push(Pattern::default());
                continue;
            }
            let mut options = self.atom(syntax)?;
            if self.eat("?") {
                let captures =
                    options[0].captures.iter().map(|(name, _)| (name.clone(), 0..0)).collect();
                options.push(Pattern { captures, ..Pattern::default() });
            }
            if all.len() + current.len() * options.len() > MAX_PATTERNS {
                return None;
            }
            current = self.combine(current, &options)?;
        }
        all.append(&mut current);
        // An omitted optional segment leaves two slashes.
        all.iter().all(|it| !it.tokens.windows(2).any(|pair| pair == [SLASH; 2])).then_some(all)
    }

    /// Returns each start followed by each option.
    fn combine(&mut self, starts: Vec<Pattern>, options: &[Pattern]) -> Option<Vec<Pattern>> {
        let (last, others) = options.split_last()?;
        let mut combined = Vec::new();
        for mut start in starts {
            for option in others {
                let mut copy = start.clone();
                copy.append(option);
                self.budget.spend(copy.cost()).then_some(())?;
                combined.push(copy);
            }
            start.append(last);
            self.budget.spend(last.cost()).then_some(())?;
            combined.push(start);
        }
        Some(combined)
    }

    fn atom(&mut self, syntax: Syntax) -> Option<Vec<Pattern>> {
        self.openings += usize::from(self.rest.starts_with(['(', ':']));
        if self.openings > MAX_GROUPS {
            return None;
        }
        let token = match (syntax, self.next_char()?) {
            (Syntax::Path, ':') => {
                let name = self.name();
                let has_body = self.eat("(");
                return self.group(&name, has_body, syntax);
            }
            (_, '(') if self.eat("?!") => return self.lookahead(),
            (_, '(') if self.eat("?:") => {
                return self.alternatives(Syntax::Regex).filter(|_| self.eat(")"));
            }
            (_, '(') => {
                let name = if self.eat("?<") { self.name() } else { String::new() };
                self.eat(">");
                return self.group(&name, true, syntax);
            }
            (_, '\\') => Token::Literal(self.next_char().filter(|c| !c.is_ascii_alphanumeric())?),
            (Syntax::Regex, '$') => {
                return Some(vec![Pattern { is_anchored: true, ..Pattern::default() }]);
            }
            (Syntax::Regex, '.') if ["*?", "*", "+?", "+"].iter().any(|it| self.eat(it)) => {
                Token::Wildcard
            }
            (Syntax::Regex, '[') if self.eat("^/]+") || self.eat("^/]*") => Token::Segment,
            (Syntax::Regex, '[') if self.eat("^.]+") || self.eat("^.]*") => {
                // The exception covers the rest of the path, so nothing may follow.
                let is_last = self.rest.trim_start_matches([')', '$']).is_empty();
                let exceptions =
                    vec![(0, vec![Token::Wildcard, Token::Literal('.'), Token::Wildcard])];
                let pattern = Pattern { exceptions, ..Pattern::of(&[Token::Wildcard]) };
                return is_last.then(|| vec![pattern]);
            }
            (_, '*' | '+' | '?' | '{') | (Syntax::Regex, '[' | '^') => return None,
            (_, c) => Token::Literal(c),
        };
        Some(vec![Pattern::of(&[token])])
    }

    fn group(&mut self, name: &str, has_body: bool, syntax: Syntax) -> Option<Vec<Pattern>> {
        self.groups += 1;
        let mut references = vec![format!("${}", self.groups)];
        references.extend(
            [":", "$"].iter().filter(|_| !name.is_empty()).map(|sigil| format!("{sigil}{name}")),
        );
        let mut options = if has_body && self.rest != ".+)" {
            let body = self.alternatives(Syntax::Regex).filter(|_| self.eat(")"))?;
            if syntax == Syntax::Path && body.iter().all(|it| it.tokens == [Token::Wildcard]) {
                self.eat("*");
            }
            body
        } else if self.eat(".+)") || self.rest == "+" && self.eat("+") {
            // Unlike `*`, this does not match the folder itself.
            vec![
                Pattern::of(&[Token::Segment]),
                Pattern::of(&[Token::Segment, SLASH, Token::Wildcard]),
            ]
        } else {
            vec![Pattern::of(&[if self.eat("*") || self.eat("+") {
                Token::Wildcard
            } else {
                Token::Segment
            }])]
        };
        for option in &mut options {
            option
                .captures
                .extend(references.iter().map(|name| (name.clone(), 0..option.tokens.len())));
        }
        Some(options)
    }

    /// Parses a negative lookahead after its opening.
    fn lookahead(&mut self) -> Option<Vec<Pattern>> {
        let options = self.alternatives(Syntax::Regex).filter(|_| self.eat(")"))?;
        let mut exceptions = Vec::new();
        for Pattern { mut tokens, exceptions: nested, is_anchored, .. } in options {
            if !nested.is_empty() {
                return None;
            }
            if !is_anchored && tokens.last() != Some(&Token::Wildcard) {
                tokens.push(Token::Wildcard);
            }
            exceptions.push((0, tokens));
        }
        Some(vec![Pattern { exceptions, ..Pattern::default() }])
    }
}
