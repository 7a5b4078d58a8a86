//! Lists quilts that mix private files with files of other vaults.

use std::time::Duration;

use tokio::time::timeout;
use wcdn_proto::pb::admin::v1::Check;
use wcdn_store::{
    Store, StoreError,
    publishing::mixed::{CrossVaultQuilt, VaultInQuilt},
};

use super::check::{CheckBuilder, format_name_list};

const CHECK_NAME: &str = "quilts";

/// Time allowed for the search, within the deadline of the whole request.
const TIMEOUT: Duration = Duration::from_secs(20);

/// Stored contents per query.
const PAGE_SIZE: u32 = 20_000;

/// Quilts listed before the search stops.
const MAX_LISTED: usize = 200;

const FULL_SEARCH_HINT: &str =
    "Run the query under \"Finding mixed quilts\" in docs/internals/access.md for the full list.";

/// Returns a warning for each mixed quilt, and one more if the search is incomplete.
pub(super) async fn check(store: &Store) -> Vec<Check> {
    let mut found = Vec::new();
    let searched = timeout(TIMEOUT, find_mixed_quilts(store, &mut found)).await;
    let mut checks: Vec<Check> = found.iter().take(MAX_LISTED).map(mixed_quilt_warning).collect();
    let subject = CheckBuilder::new(CHECK_NAME, "");
    checks.extend(match searched {
        _ if found.len() > MAX_LISTED => Some(subject.warn(
            format!("more than {MAX_LISTED} quilts mix private files with files of another vault"),
            FULL_SEARCH_HINT,
        )),
        Err(_) => Some(subject.warn(
            format!("the search for mixed quilts did not finish within {TIMEOUT:?}"),
            FULL_SEARCH_HINT,
        )),
        Ok(Err(error)) => Some(
            subject.warn(format!("the search for mixed quilts failed: {error}"), FULL_SEARCH_HINT),
        ),
        Ok(Ok(())) => found
            .is_empty()
            .then(|| subject.pass("no quilt mixes private files with files of another vault")),
    });
    checks
}

async fn find_mixed_quilts(
    store: &Store,
    found: &mut Vec<CrossVaultQuilt>,
) -> Result<(), StoreError> {
    let mut cursor = Some(Vec::new());
    while let Some(after) = cursor.filter(|_| found.len() <= MAX_LISTED) {
        let (page, next) = store.find_cross_vault_quilts(&after, PAGE_SIZE).await?;
        found.extend(page);
        cursor = next;
    }
    Ok(())
}

fn mixed_quilt_warning(quilt: &CrossVaultQuilt) -> Check {
    let vault = |VaultInQuilt { name, is_public, files }: &VaultInQuilt| {
        format!("{files} in {name:?} ({})", if *is_public { "public" } else { "not public" })
    };
    CheckBuilder::new(CHECK_NAME, quilt.id).warn(
        format!(
            "the ID of any file in this quilt gives access to all of its files: {}",
            format_name_list(quilt.vaults.iter().map(vault))
        ),
        format!(
            "Treat the private files as disclosed. `wcdn files list --blob={}` lists them; \
             see \"Mixed quilts\" in docs/security.md.",
            quilt.id
        ),
    )
}
