//! JSON types for denylist imports.

use serde::Serialize;
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use super::Change;

/// A plain-text list of content to block: one ID per line, optionally followed by a reason.
#[derive(Debug, ToSchema)]
#[schema(value_type = String,
    example = "# legal takedowns\nAGWKSVxMdoyCHdYpfXRyCPHoE2zdwqTE5-_h4FxKKlc court order 2026/117\n")]
#[expect(dead_code, reason = "it is read line by line; this describes it")]
pub struct Denylist(String);

/// The result of a denylist import.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Imported {
    /// The changes that the import sent to the edges. Empty if nothing changed. To confirm that edges have applied the
    /// whole import, pass the last change's ID to `GET /changes/{id}`.
    changes: Vec<Change>,
    /// Number of lines in the imported denylist.
    lines: u64,
    /// Number of IDs that the import blocked, or would block in a dry run.
    blocked: u64,
    /// Number of IDs that were already blocked.
    already: u64,
    /// Number of allow rules in the denylist, which are lines that exempt an ID from blocking.
    allowed: u64,
    /// Number of denylist lines that were skipped because edges do not serve that type of content.
    not_served: NotServed,
    /// Number of invalid lines that were skipped.
    damaged: u64,
    /// The invalid lines of the denylist, limited to 100.
    damaged_lines: Vec<DamagedLine>,
}

/// Counts of skipped denylist lines, for each type of content that edges do not serve.
#[derive(Debug, Serialize, ToSchema)]
pub struct NotServed {
    /// Number of denylist lines that name a path inside an IPFS directory. Lines with an IPFS directory path are
    /// skipped, because the control plane cannot look up the path's content ID.
    pub ipfs: u64,
    pub ipns: u64,
    /// Number of denylist lines that were skipped because they give a hash of an IPFS path instead of the path itself.
    pub hashed: u64,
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
