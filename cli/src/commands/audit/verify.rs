//! Checking an exported audit log, away from any control plane.

use std::{
    fs::File,
    io::{self, BufRead, BufReader},
    path::Path,
};

use aws_lc_rs::signature::{ED25519, UnparsedPublicKey};
use data_encoding::HEXLOWER_PERMISSIVE;
use serde::Serialize;
use wcdn_proto::{
    Span,
    audit::{AuditChain, AuditHash, AuditHead, AuditLine, AuditLink},
};

use crate::{
    failure::{AuditVerifyError, Failure},
    outcome::CommandOutcome,
    output::Output,
    text::{self, Moment, NOTHING},
};

/// Bytes of a line: an entry has some kilobytes at most.
const MAX_LINE: u64 = 1 << 20;

/// What a file must be besides whole.
#[derive(Debug, Default)]
pub(in crate::commands) struct Expected {
    /// Signed by this one.
    pub(in crate::commands) issuer_key: Option<String>,
    /// The same log as one that had this entry.
    pub(in crate::commands) after: Option<AuditLink>,
    /// Signed since then.
    pub(in crate::commands) max_age: Option<Span>,
}

/// What was found.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Document {
    first: u64,
    last: u64,
    hash: AuditHash,
    signed_at: Option<String>,
    /// The last entry that was forgotten; none if the head does not say.
    forgotten: Option<u64>,
    issuer_key: String,
    is_key_given: bool,
}

/// Checks a file; "-" is standard input.
pub(in crate::commands) fn run(
    output: &Output,
    file: &Path,
    expected: &Expected,
) -> Result<CommandOutcome, Failure> {
    let name = file.display().to_string();
    let now = Moment::now();
    let found = match name.as_str() {
        "-" => verify("standard input", io::stdin().lock(), expected, now),
        _ => match File::open(file) {
            Ok(opened) => verify(&name, BufReader::new(opened), expected, now),
            Err(cause) => Err(AuditVerifyError::Read { file: name, cause }),
        },
    };
    let (head, first) = found?;
    let document = Document {
        first,
        last: head.seq,
        hash: head.hash,
        signed_at: text::time(head.at_ms),
        forgotten: head.floor.map(|floor| floor.seq),
        issuer_key: head.issuer,
        is_key_given: expected.issuer_key.is_some(),
    };
    match output.is_json() {
        true => output.document(&document)?,
        false => tell(output, &document)?,
    }
    Ok(CommandOutcome::Done)
}

fn tell(output: &Output, document: &Document) -> io::Result<()> {
    let Document { first, last, hash, signed_at, forgotten, issuer_key, is_key_given } = document;
    let [verified, end] = output.wording(["verified", "last entry"], ["whole", "the end"]);
    output
        .line(&format!("{verified}: entries {first} to {last}, none changed, removed or moved"))?;
    output.line(&format!("{end}: {last}:{hash}"))?;
    let signed_at = signed_at.as_deref().unwrap_or(NOTHING);
    output.line(&format!("signed at: {signed_at}"))?;
    if !is_key_given {
        output.remark(&format!(
            "the log is signed with key {issuer_key}; compare that key with the output of `wcdn-control-plane \
             issuer-key`, or pass the expected key with --issuer-key"
        ))?;
    }
    if forgotten.is_none() {
        output.remark(
            "an older version exported this log without recording its first entry, so entries missing from \
             the start cannot be detected",
        )?;
    }
    if *first > 1 {
        output.remark(&format!("entries before entry {first} are not in this file"))?;
    }
    Ok(())
}

/// The head of a whole log, and its first entry.
fn verify(
    file: &str,
    lines: impl BufRead,
    expected: &Expected,
    now: Moment,
) -> Result<(AuditHead, u64), AuditVerifyError> {
    let name = || file.to_owned();
    let mut chain = expected.after.map_or_else(AuditChain::default, AuditChain::after);
    let mut head = None;
    let mut lines = lines;
    for line in 1.. {
        let Some(text) = next(&mut lines, file, line)? else { break };
        if head.is_some() {
            return Err(AuditVerifyError::AfterSignature { file: name(), line });
        }
        let broken = |broken| AuditVerifyError::BrokenChain { file: name(), line, broken };
        let parsed = AuditLine::parse(&text);
        let parsed = parsed.map_err(|cause| AuditVerifyError::InvalidLine {
            file: name(),
            line,
            cause: Some(cause),
        })?;
        match parsed {
            AuditLine::Entry(entry) => chain.follow(&entry).map_err(broken)?,
            AuditLine::Head { head: last } => {
                chain.reaches(&last).map_err(broken)?;
                head = Some(last);
            }
        }
    }
    let head = head.ok_or_else(|| AuditVerifyError::MissingSignature { file: name() })?;
    signed(file, &head, expected.issuer_key.as_deref())?;
    if let Some(most) = expected.max_age
        && now.unix_ms().saturating_sub(head.at_ms) > text::millis(most.duration())
    {
        let at = text::time(head.at_ms).unwrap_or_else(|| NOTHING.to_owned());
        return Err(AuditVerifyError::TooOld { file: name(), at, most });
    }
    let first = chain.first().unwrap_or(0);
    Ok((head, first))
}

/// Makes sure of who signed the head.
fn signed(file: &str, head: &AuditHead, issuer_key: Option<&str>) -> Result<(), AuditVerifyError> {
    let key = issuer_key.unwrap_or(&head.issuer);
    let public = bytes(key).filter(|it| it.len() == 32);
    let public = public
        .ok_or_else(|| AuditVerifyError::InvalidKey { key: key.chars().take(80).collect() })?;
    let signature = bytes(&head.signature).unwrap_or_default();
    let public = UnparsedPublicKey::new(&ED25519, public);
    let wrong = |_| AuditVerifyError::Signature { file: file.to_owned(), key: key.to_owned() };
    public.verify(&head.message(), &signature).map_err(wrong)
}

/// The next line, without its end.
fn next(
    lines: &mut impl BufRead,
    file: &str,
    line: u64,
) -> Result<Option<String>, AuditVerifyError> {
    let mut text = Vec::new();
    let mut part = io::Read::take(&mut *lines, MAX_LINE);
    let read = part.read_until(b'\n', &mut text);
    let read = read.map_err(|cause| AuditVerifyError::Read { file: file.to_owned(), cause })?;
    if read == 0 {
        return Ok(None);
    }
    let is_whole = text.last() == Some(&b'\n') || (read as u64) < MAX_LINE;
    let text = String::from_utf8(text).ok().filter(|_| is_whole);
    let wrong = || AuditVerifyError::InvalidLine { file: file.to_owned(), line, cause: None };
    text.map(|text| Some(text.trim_end().to_owned())).ok_or_else(wrong)
}

/// Hexadecimal digits as bytes.
fn bytes(digits: &str) -> Option<Vec<u8>> {
    HEXLOWER_PERMISSIVE.decode(digits.as_bytes()).ok()
}

#[cfg(test)]
mod tests;
