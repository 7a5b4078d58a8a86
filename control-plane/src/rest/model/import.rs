//! What came of a denylist.

use serde::Serialize;
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use super::change::Change;

/// A list with one ID per line, each optionally followed by a reason.
#[derive(Debug, ToSchema)]
#[schema(value_type = String,
    example = "# legal takedowns\nAGWKSVxMdoyCHdYpfXRyCPHoE2zdwqTE5-_h4FxKKlc court order 2026/117\n")]
#[expect(dead_code, reason = "it is read line by line; this describes it")]
pub(in crate::rest) struct Denylist(String);

/// The result of a denylist import.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(in crate::rest) struct Imported {
    /// The changes that the import created. Empty if nothing changed. The last change's receipt covers all of them.
    changes: Vec<Change>,
    /// Number of lines in the list.
    lines: u64,
    /// Number of IDs that the import blocked, or would block in a dry run.
    blocked: u64,
    /// Number of IDs that were already blocked.
    already: u64,
    /// Number of allow rules: lines that exclude an ID from the list.
    allowed: u64,
    /// Counts of lines that refer to content that edges do not serve.
    not_served: NotServed,
    /// Number of invalid lines that were skipped.
    damaged: u64,
    /// Up to 100 of the invalid lines.
    damaged_lines: Vec<DamagedLine>,
}

/// Counts of denylist lines that refer to content that edges do not serve, by type.
#[derive(Debug, Serialize, ToSchema)]
struct NotServed {
    /// Number of lines with a path inside an IPFS directory. The control plane cannot resolve these paths.
    ipfs: u64,
    ipns: u64,
    /// Number of lines with a hashed IPFS path.
    hashed: u64,
}

/// An invalid line in a denylist.
#[derive(Debug, Serialize, ToSchema)]
struct DamagedLine {
    /// Line number, starting at 1.
    number: u64,
    /// The beginning of the line.
    text: String,
    /// Reason why the line is invalid.
    problem: String,
}

impl From<admin::ImportBlocksResponse> for Imported {
    fn from(imported: admin::ImportBlocksResponse) -> Self {
        let line = |line: admin::DamagedLine| DamagedLine {
            number: line.number,
            text: line.text,
            problem: line.problem,
        };
        let admin::NotServedLines { ipfs, ipns, hashed } = imported.not_served.unwrap_or_default();
        Self {
            changes: imported.changes.into_iter().map(Change::from).collect(),
            lines: imported.lines,
            blocked: imported.blocked,
            already: imported.already,
            allowed: imported.allowed,
            not_served: NotServed { ipfs, ipns, hashed },
            damaged: imported.damaged,
            damaged_lines: imported.damaged_lines.into_iter().map(line).collect(),
        }
    }
}
