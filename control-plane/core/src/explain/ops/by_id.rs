//! URLs that no vault or deploy routes: those with a content ID, those of Walrus Sites, and unknown paths.

use wcdn_proto::{BlobId, ContentId, pb::edge::v1::DryRunResult};
use wcdn_walrus::BlobStatus;

use super::{Explainer, report::Report, vault::suggest_file};
use crate::{purge::ops::urls::address, refusal::Refusal};

/// The edge's error codes that follow from the path alone, and so reveal no content.
const PATH_ERRORS: [&str; 5] =
    ["UNKNOWN_PATH", "INVALID_ID", "INVALID_IDENTIFIER", "MALFORMED_REQUEST", "NOT_OFFERED"];

/// Number of leading path segments that may be the vault or the ID of a URL with a wrong prefix.
const MAX_PREFIX_SEGMENTS: usize = 4;

impl Explainer<'_> {
    pub(super) async fn explain_by_id(&self, report: &mut Report) -> Result<(), Refusal> {
        self.route_by_path(report, String::new()).await;
        if PATH_ERRORS.contains(&report.routed.code.as_str()) {
            return Box::pin(self.explain_wrong_path(report)).await;
        }
        Box::pin(self.explain_vault_of_id(report)).await?;
        if !report.response.vault.is_empty() {
            return Ok(());
        }
        if self.is_operator() {
            self.explain_content_policy(report).await;
            self.explain_missing_blob(report).await;
        } else {
            report.routed = DryRunResult::default();
            report.cause("FILE_NOT_FOUND", "No file that this API key can access has this ID.");
        }
        Ok(())
    }

    pub(super) async fn explain_walrus_site(&self, report: &mut Report) -> Result<(), Refusal> {
        self.route_by_host(report).await;
        self.explain_content_policy(report).await;
        self.explain_missing_blob(report).await;
        report
            .note("The host serves a Walrus Site, whose owner manages its files and rules on Sui.");
        if report.routed.status >= 400 {
            report.suggest_command("Check the site's state and expiry", "wcdn sites walrus list");
        }
        Ok(())
    }

    /// Queries storage nodes for a blob that the edge would have to fetch.
    async fn explain_missing_blob(&self, report: &mut Report) {
        if report.routed.needs_fetch
            && let Ok(blob) = report.routed.blob.parse::<BlobId>()
            && let Some(BlobStatus::Nonexistent | BlobStatus::Invalid) =
                Box::pin(self.committees.blob_status(&blob)).await
        {
            report.set_missing_on_walrus();
        }
        if report.routed.code == "BLOB_NOT_FOUND" {
            report.cause(
                "BLOB_NOT_FOUND",
                "Walrus does not have the blob. Its ID is mistyped, its storage has expired, or it is on another \
                 Walrus network.",
            );
        }
    }

    async fn explain_wrong_path(&self, report: &mut Report) -> Result<(), Refusal> {
        let host = address::host(&report.url);
        let is_edge_host = report.url.domain().is_none_or(|domain| domain == "localhost")
            || self.urls.domains.own_hosts().contains(host);
        let may_be_site = !is_edge_host && report.routed.code == "UNKNOWN_PATH";
        if may_be_site && !self.is_operator() {
            // The host may serve another tenant's site.
            report.routed = DryRunResult::default();
        }
        let is_claimed = may_be_site && self.find_unverified_domain(host).await?.is_some();
        if !is_claimed && Box::pin(self.suggest_prefix(report)).await? {
            let text =
                "The path has the wrong form. Edges serve /cdn/n/VAULT/NAME and /cdn/BLOB_ID.";
            report.cause("WRONG_PREFIX", text);
        } else if may_be_site {
            Box::pin(self.explain_unknown_host(report)).await?;
        } else {
            report.cause_from_edge("INVALID_PATH");
            report.suggest_command("Look up the file's name and ID", "wcdn files list");
        }
        Ok(())
    }

    /// Suggests the right URL if the path contains an ID, or a vault and one of its files.
    async fn suggest_prefix(&self, report: &mut Report) -> Result<bool, Refusal> {
        let path = address::decoded_path(&report.url).unwrap_or_default();
        let mut rest = path.as_str();
        for _ in 0..MAX_PREFIX_SEGMENTS {
            let (segment, name) = rest.split_once('/').unwrap_or((rest, ""));
            // An extension or punctuation often follows a pasted ID.
            let id = segment.split(['.', ',', ')', '=', ' ']).next().unwrap_or_default();
            if let Ok(content) = ContentId::parse_any(id) {
                let url = report.with_path(&format!("cdn/{content}"));
                report.suggest_url("Use the blob URL", url);
                return Ok(true);
            }
            if let Some(vault) = self.find_vault(segment).await?
                && (vault.settings.is_site || self.find_file(&vault, name).await?.is_some())
            {
                suggest_file(report, "Request the file by name", &vault, name);
                return Ok(true);
            }
            rest = name;
        }
        Ok(false)
    }
}
