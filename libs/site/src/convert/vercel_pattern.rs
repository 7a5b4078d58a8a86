//! Expands the path patterns of `vercel.json` into patterns with only placeholders and `*`.

use std::ops::Range;

/// Limits on the length of a source, and on the patterns that its alternatives expand to.
const MAX_SOURCE_BYTES: usize = 1_000;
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
    /// Whether it also matches paths that the source excludes, such as with a negative lookahead.
    pub(super) ignores_exceptions: bool,
}

/// Returns the alternatives of a source, or `None` if it cannot be expressed.
pub(super) fn expand(source: &str, syntax: Syntax) -> Option<Vec<Pattern>> {
    let mut parser =
        Parser { rest: source.trim().trim_start_matches('^').trim_end_matches('$'), groups: 0 };
    (source.len() <= MAX_SOURCE_BYTES)
        .then(|| parser.alternatives(syntax))?
        .filter(|_| parser.rest.is_empty())
}

impl Pattern {
    fn of(tokens: &[Token]) -> Self {
        Self { tokens: tokens.to_vec(), ..Self::default() }
    }

    fn join(&self, next: &Self) -> Self {
        let shift = |(name, part): &(String, Range<usize>)| {
            (name.clone(), part.start + self.tokens.len()..part.end + self.tokens.len())
        };
        Self {
            tokens: [&self.tokens[..], &next.tokens].concat(),
            captures: self
                .captures
                .iter()
                .cloned()
                .chain(next.captures.iter().map(shift))
                .collect(),
            ignores_exceptions: self.ignores_exceptions || next.ignores_exceptions,
        }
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

    /// Rewrites the references in a destination.
    pub(super) fn target(&self, mut rest: &str) -> Result<String, &'static str> {
        let (mut words, mut target) = (self.words(), String::new());
        if let Some(first) = words.iter_mut().find(|word| *word == "*") {
            ":splat".clone_into(first);
        }
        while let Some(c) = rest.chars().next() {
            let references = self
                .captures
                .iter()
                .filter_map(|(name, part)| Some((rest.strip_prefix(name)?, &words[part.clone()])));
            match references.min_by_key(|(after, _)| after.len()) {
                Some((_, words)) if words.iter().any(|word| word == "*") => {
                    return Err("its destination uses a second wildcard");
                }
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
        Ok(target)
    }
}

struct Parser<'a> {
    rest: &'a str,
    groups: usize,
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
            current = current
                .iter()
                .flat_map(|start| options.iter().map(|next| start.join(next)))
                .collect();
        }
        all.append(&mut current);
        // An omitted optional segment leaves two slashes.
        all.iter().all(|it| !it.tokens.windows(2).any(|pair| pair == [SLASH; 2])).then_some(all)
    }

    fn atom(&mut self, syntax: Syntax) -> Option<Vec<Pattern>> {
        let token = match (syntax, self.next_char()?) {
            (Syntax::Path, ':') => {
                let name = self.name();
                let has_body = self.eat("(");
                return self.group(&name, has_body, syntax);
            }
            (_, '(') if self.eat("?!") => return self.skip_lookahead(),
            (_, '(') if self.eat("?:") => {
                return self.alternatives(Syntax::Regex).filter(|_| self.eat(")"));
            }
            (_, '(') => {
                let name = if self.eat("?<") { self.name() } else { String::new() };
                self.eat(">");
                return self.group(&name, true, syntax);
            }
            (_, '\\') => Token::Literal(self.next_char().filter(|c| !c.is_ascii_alphanumeric())?),
            (Syntax::Regex, '$') => return Some(vec![Pattern::default()]),
            (Syntax::Regex, '.') if ["*?", "*", "+?", "+"].iter().any(|it| self.eat(it)) => {
                Token::Wildcard
            }
            (Syntax::Regex, '[') if self.eat("^/]+") || self.eat("^/]*") => Token::Segment,
            (Syntax::Regex, '[') if self.eat("^.]+") || self.eat("^.]*") => {
                return Some(vec![Pattern {
                    ignores_exceptions: true,
                    ..Pattern::of(&[Token::Wildcard])
                }]);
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

    fn skip_lookahead(&mut self) -> Option<Vec<Pattern>> {
        let mut depth = 1;
        while depth > 0 {
            match self.next_char()? {
                '(' => depth += 1,
                ')' => depth -= 1,
                '\\' => drop(self.next_char()),
                _ => {}
            }
        }
        Some(vec![Pattern { ignores_exceptions: true, ..Pattern::default() }])
    }
}
