//! Error messages that summarize a list.

use wcdn_proto::pb::admin::v1::Risk;
use wcdn_store::fleet::pins::Spared;

use super::Violation;

/// Bytes of the risks that a message quotes.
const MAX_QUOTED_RISK_BYTES: usize = 600;

/// Explains a rejected purge of everything, with one of the vaults that it would have put at risk.
pub(super) fn last_copy_message(vault: &str) -> String {
    format!(
        "nothing was purged, because files of the renewing vault {vault:?} have expired on Walrus and \
         edges may hold their last copy; purge by ID, URL or vault, which skips such files, or try \
         again after they have been renewed, uploaded again or deleted"
    )
}

pub(super) fn pinned_blobs_message(Spared { some, count }: &Spared) -> String {
    let mut named: Vec<String> = some.iter().map(ToString::to_string).collect();
    let others = count.saturating_sub(named.len() as u64);
    if others > 0 && !some.is_empty() {
        named.push(format!("and {others} more"));
    }
    let colon = if some.is_empty() { "" } else { ": " };
    format!(
        "nothing was purged, because {count} of the blobs are pinned{colon}{}; unpin them, or purge with the \
         force option (the blobs stay pinned, and the edges fetch them again)",
        named.join(", ")
    )
}

/// Describes the first few risks, each with the field and the value that accept it.
pub(super) fn summarize_risks(risks: &[Risk]) -> String {
    let quoted = first_risks(risks, MAX_QUOTED_RISK_BYTES);
    let describe = |Risk { message, field, value, .. }: &Risk| {
        format!("{message}; to accept this, add {value:?} to `{field}`")
    };
    let mut messages: Vec<String> = quoted.iter().map(describe).collect();
    if risks.len() > quoted.len() {
        messages.push(format!("and {} more", risks.len() - quoted.len()));
    }
    format!("the review stopped the request: {}", messages.join("; "))
}

/// Returns the first risk, and as many others as fit into `max_bytes` with it.
pub(super) fn first_risks(risks: &[Risk], max_bytes: usize) -> &[Risk] {
    let mut bytes = 0;
    let fitting = risks.iter().take_while(|risk| {
        bytes += risk.kind.len() + risk.subject.len() + risk.message.len();
        bytes <= max_bytes
    });
    risks.get(..fitting.count().max(1)).unwrap_or_default()
}

/// Summarizes the first few violations. The error details list all of them.
pub(super) fn summarize_violations(violations: &[Violation]) -> String {
    let mut messages: Vec<String> = violations
        .iter()
        .take(3)
        .map(|Violation { field, problem }| format!("{field} {problem}"))
        .collect();
    if violations.len() > 3 {
        messages.push(format!("and {} more", violations.len() - 3));
    }
    messages.join("; ")
}
