//! The vault that an ID belongs to, and the reason that edges refuse the ID.

use wcdn_proto::{ContentId, RemovalTarget, pb::admin::v1::VersionState};
use wcdn_store::{
    files::{FileQuery, model::File},
    vaults::model::{Vault, VaultAccessPolicy},
};

use super::{Explainer, file, image, report::Report, vault::suggest_file};
use crate::{fleet::urls::UrlRestrictions, refusal::Refusal};

/// A version that has the requested ID, in a vault that the caller can access.
struct Found {
    file: File,
    number: u32,
    /// Whether the version was replaced before it was ever public.
    is_hidden: bool,
}

impl Explainer<'_> {
    /// Reports the caller's file with the ID in the routed URL. Without such a file, the report names no vault.
    pub(super) async fn explain_vault_of_id(&self, report: &mut Report) -> Result<(), Refusal> {
        let Some(id) = requested_id(report) else { return Ok(()) };
        let restrictions = UrlRestrictions::of(&self.urls.nodes);
        let is_refused = report.routed.code == "NOT_SERVED_HERE";
        // The settings "names" and "pinned" refuse an ID whatever its vault allows.
        let lacks_vault = is_refused
            && !restrictions.names_only
            && !restrictions.needs_pin(&self.urls.records.log, Some(id));
        let Some(Found { file, number, is_hidden }) = self.find_id(id, &report.routed.file).await?
        else {
            if lacks_vault && self.is_operator() {
                self.explain_id_without_file(report, id).await?;
            }
            return Ok(());
        };
        let Some(vault) = self.find_vault(file.vault.as_str()).await? else { return Ok(()) };
        report.response.vault.clone_from(&vault.name);
        report.response.file = file.name.as_str().to_owned();
        report.response.version = number;

        let version = self.find_version(&file, number).await?;
        let is_trashed = file.trashed_at_ms > 0;
        if is_refused && !is_trashed {
            if lacks_vault {
                let state = version.as_ref().map(|version| version.stored.state);
                explain_refusal(report, &vault, state, is_hidden);
            }
            suggest_file(report, "Request the file by name", &vault, file.name.as_str());
        }
        if !(lacks_vault && is_trashed) {
            self.explain_content_policy(report).await;
        }
        self.explain_limits(report, &vault).await?;
        if report.routed.file == file.id.as_str() || !report.is_served() {
            image::explain(report, &vault);
            report.note_referrers(&vault.settings.delivery.allowed_referrers);
        } else {
            report.note(
                "The edge does not serve the ID through this vault, so the vault's settings do not apply, and it is not billed.",
            );
        }
        // An overwrite may have pruned the version.
        if let Some(version) = version.as_ref().or(is_trashed.then_some(&file.current)) {
            file::explain_state(report, &file, version);
        }
        Ok(())
    }

    /// Returns a version with this ID. If several files have it, the one that the edge selected goes first.
    async fn find_id(&self, id: ContentId, selected: &str) -> Result<Option<Found>, Refusal> {
        let store = self.store;
        let indexed = store.in_time(store.find_version_with_id(&id, &self.scope, selected)).await?;
        if let Some(indexed) = indexed
            && let Some(file) = store.in_time(store.file(&indexed.file)).await?
        {
            return Ok(Some(Found { file, number: indexed.number, is_hidden: !indexed.is_served }));
        }
        // The index lacks uploads that are not on Walrus yet.
        let content = Some(id);
        let mut files = self.search_files(&FileQuery { content, ..self.all_files() }).await?;
        files.retain(|file| file.current.stored.content == content);
        // One copy on Walrus serves the ID, whatever became of the others.
        let file = files.into_iter().max_by_key(|file| file.current.stored.end_epoch);
        Ok(file.map(|file| Found { number: file.current.number, file, is_hidden: false }))
    }

    async fn explain_id_without_file(
        &self,
        report: &mut Report,
        id: ContentId,
    ) -> Result<(), Refusal> {
        let blob = id.blob();
        if self.store.in_time(self.store.is_first_stored(&blob)).await? {
            let text = "This deployment first stored the content, and its file was deleted. A whole quilt is refused as soon \
                        as one of its files is not public.";
            report.cause("ID_WITHDRAWN", text);
        } else {
            report.cause(
                "NOT_SERVED_HERE",
                "No vault has this ID, and the edge serves only its own content.",
            );
            report.note("To serve it, import it into a public vault with `wcdn vaults import blobs`, or pin it.");
        }
        Ok(())
    }
}

/// Returns the ID in the URL's path, or else the one that the edge resolved the URL to.
fn requested_id(report: &Report) -> Option<ContentId> {
    let path = report.url.path().trim_end_matches("/byte-range").trim_end_matches("/patches");
    // Only where the ID is the whole rest is it certain that the edge routes by it.
    let prefixes = ["/cdn/", "/ipfs/", "/v1/blobs/", "/v1/blobs/by-quilt-patch-id/", "/v1/quilts/"];
    let in_path = prefixes.into_iter().find_map(|prefix| {
        let text = path.strip_prefix(prefix)?;
        ContentId::parse_any(text)
            .ok()
            .or_else(|| Some(RemovalTarget::Ipfs(text.parse().ok()?).id()))
    });
    in_path.or_else(|| ContentId::try_from(&report.routed.contents.first()?[..]).ok())
}

/// Explains why a vault does not serve an ID of a file outside the trash.
fn explain_refusal(
    report: &mut Report,
    vault: &Vault,
    state: Option<VersionState>,
    is_hidden: bool,
) {
    if matches!(state, Some(VersionState::Received | VersionState::Storing)) {
        report.cause("UPLOAD_PENDING", "The ID is served once the upload is on Walrus.");
    } else if vault.settings.access != VaultAccessPolicy::Public {
        report.cause("VAULT_NOT_PUBLIC", "The ID belongs to a file in a vault that is not public.");
    } else if is_hidden {
        let text = "The ID belongs to a version that was replaced before the vault became public.";
        report.cause("VERSION_HIDDEN", text);
    }
}
