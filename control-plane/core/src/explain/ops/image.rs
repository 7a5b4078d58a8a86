//! The effects of a URL's image options.

use std::mem;

use wcdn_store::vaults::model::Vault;

use super::{report::Report, shell::last_argument};

/// Explains the variant that the edge selected, or its error.
pub(super) fn explain(report: &mut Report, vault: &Vault) {
    let notes = mem::take(&mut report.routed.image_notes);
    let has_options = !notes.is_empty();
    report.response.notes.extend(notes);
    let code = report.routed.code.clone();
    let is_image_error = matches!(
        code.as_str(),
        "INVALID_IMAGE_OPTIONS" | "IMAGE_DAMAGED" | "IMAGE_TOO_LARGE" | "IMAGE_NOT_RESIZABLE"
    );
    if is_image_error {
        report.cause_from_edge(&code);
    }
    if (has_options || is_image_error) && !vault.settings.delivery.resizes_images {
        let command = match report.response.site.as_str() {
            "" => {
                format!("wcdn vaults update --resize-images --wait {}", last_argument(&vault.name))
            }
            site => format!("wcdn sites update --resize-images --wait {site}"),
        };
        report.suggest_command("Enable resizing", command);
    }
}
