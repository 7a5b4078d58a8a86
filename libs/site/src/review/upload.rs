//! The review of a folder upload to a vault.

use super::{
    Acceptance, Review, Risk, RiskKind, base_name,
    exclusions::is_litter,
    private,
    sensitive::{self, MAX_SECRET_BYTES},
};
use crate::{
    HEADERS, MAX_FILE, REDIRECTS, Rules, Severity, checks::HOST_CONFIG_FILES,
    merge::vault_problems, passwords::first_rule_line,
};

/// The settings of a vault that decide the risks of an upload.
#[derive(Debug, Clone, Copy)]
pub struct Destination {
    /// Whether anyone can read its files at their URLs.
    pub is_public: bool,
    /// Whether its files are stored encrypted. Otherwise anyone can read them on Walrus.
    pub is_encrypted: bool,
    /// Whether edges apply its `_redirects` and `_headers`.
    pub is_website: bool,
}

/// A file to upload.
#[derive(Debug, Clone, Copy)]
pub struct UploadedFile<'a> {
    /// The name in the vault, in NFC.
    pub name: &'a str,
    /// The size in bytes, if it is known.
    pub size: Option<u64>,
    /// The content of `_redirects` or `_headers`. It is ignored for other files.
    pub content: &'a [u8],
}

/// The reason why a website vault rejects a `_headers` file. Nothing overrides it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum UnsafeHeaders {
    /// The file has a `Basic-Auth` rule in this line.
    #[error(
        "_headers line {0} has a Basic-Auth rule, which a website vault cannot enforce, and its \
         password would be stored on Walrus; deploy the folder as a site with `wcdn deploy`, or \
         remove the rule and use a private vault"
    )]
    Password(usize),
    /// The file is too large to be checked or applied.
    #[error(
        "_headers has more than {MAX_FILE} bytes, so edges could apply none of its rules; \
         shorten the file"
    )]
    TooLarge,
}

/// Checks the `_headers` file of a website vault. Of a larger file, [`MAX_FILE`] bytes and one more are enough.
pub fn check_headers(content: &[u8]) -> Result<(), UnsafeHeaders> {
    if content.len() > MAX_FILE {
        return Err(UnsafeHeaders::TooLarge);
    }
    first_rule_line(content).map_or(Ok(()), |line| Err(UnsafeHeaders::Password(line)))
}

impl Destination {
    /// Reviews a folder upload. In a vault that exposes its files, litter is listed as skipped.
    ///
    /// Once `has_time` returns false, the remaining files are not reviewed, and the caller must discard the result.
    pub fn review(
        self,
        files: &[UploadedFile<'_>],
        acceptance: &Acceptance,
        has_time: &dyn Fn() -> bool,
    ) -> Result<Review, UnsafeHeaders> {
        let mut review = Review { is_encrypted: self.is_encrypted, ..Review::default() };
        let redirects = files.iter().find(|file| self.is_website && file.name == REDIRECTS);
        let rules = Rules::parse(redirects.map(|file| file.content).unwrap_or_default(), b"");
        let mut skipped = Vec::new();
        for file in files.iter().take_while(|_| has_time()) {
            let name = file.name;
            if self.is_exposed() && is_litter(name) {
                skipped.push(name.to_owned());
                continue;
            }
            self.review_file(file, acceptance, &mut review)?;
            if !self.is_encrypted && !is_rule_file(name) && private::is_hidden(&rules, name) {
                review.add(private::hidden_file_risk(name), acceptance);
            }
        }
        review.set_skipped(skipped);
        Ok(review)
    }

    /// Adds the risks and warnings of one file to a review.
    pub fn review_file(
        self,
        file: &UploadedFile<'_>,
        acceptance: &Acceptance,
        review: &mut Review,
    ) -> Result<(), UnsafeHeaders> {
        let name = file.name;
        if self.is_exposed()
            && let Some((subject, reason)) = sensitive::detect(name, file.size)
        {
            let risk = Risk::of_path(RiskKind::SensitiveFile, subject, reason);
            review.insert(risk, acceptance.paths.contains(name));
        }
        if !self.is_website || !holds_rules(name) {
            return Ok(());
        }
        if !is_rule_file(name) {
            let message = format!(
                "{name}: ignored: a vault applies only {REDIRECTS} and {HEADERS} at its top level, \
                 and serves this file with any passwords in it"
            );
            if self.is_exposed() {
                let subject = name.to_owned();
                review.add(Risk { kind: RiskKind::PrivateFile, subject, message }, acceptance);
            } else {
                review.warnings.push(message);
            }
        } else if name == HEADERS {
            check_headers(file.content)?;
        }
        for problem in vault_problems(name, file.content, file.size.unwrap_or(0)) {
            let message = format!("{}: {}", problem.place, problem.message);
            let (kind, subject) = match problem.severity {
                // Accepting a proxy rule must not also publish the pages that an access rule protected.
                Severity::RestrictsAccess => (RiskKind::PrivateFile, name.to_owned()),
                _ => (RiskKind::UnsupportedRule, problem.place),
            };
            if self.is_exposed() && problem.severity != Severity::Warning {
                review.add(Risk { kind, subject, message }, acceptance);
            } else {
                review.warnings.push(message);
            }
        }
        Ok(())
    }

    /// Returns how many bytes of a stream its review needs: the content of a rule file, or enough to tell a small file from a
    /// large one. Returns `None` if no file with this name has a risk.
    pub fn bytes_to_review(self, name: &str) -> Option<usize> {
        if !self.is_exposed() {
            None
        } else if self.is_website && holds_rules(name) {
            Some(MAX_FILE + 1)
        } else {
            sensitive::detect(name, None).and(usize::try_from(MAX_SECRET_BYTES + 1).ok())
        }
    }

    /// Returns whether anyone can read the files, at their URLs or on Walrus.
    pub fn is_exposed(self) -> bool {
        self.is_public || !self.is_encrypted
    }
}

/// Returns whether a file of a website vault holds rules, whether or not edges read them.
fn holds_rules(name: &str) -> bool {
    HOST_CONFIG_FILES.contains(&name) || is_rule_file(base_name(name))
}

fn is_rule_file(name: &str) -> bool {
    [REDIRECTS, HEADERS].contains(&name)
}
