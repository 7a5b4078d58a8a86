//! Imports a list of content that is already on Walrus. A row that fails does not affect the others.

use std::{collections::BTreeMap, time::Duration};

use futures_util::{StreamExt as _, future::join_all, stream};
use tokio::time::{Instant, timeout_at};
use wcdn_config::Limits;
use wcdn_proto::{BlobId, ContentId, ObjectId, WalrusRef, pb::admin::v1 as admin};
use wcdn_store::{files::model::FileName, publishing::expiry::ImportExpiry, vaults::model::Vault};

use crate::{
    auth::{Caller, Operation},
    imports::{
        ExistingWalrusContent, Importer, check_vault_renews, ciphertext,
        linking::check_not_encrypted,
        resolving::{ResolvedFile, Row, relative_name, specific_media_type},
    },
    ops::parse,
    purge::ops::note_refused,
    records::Records,
    refusal::Refusal,
    uploads::UploadSpec,
    vaults,
};

/// Maximum rows in a request, and files in a response.
const MAX_FILES: usize = 100;

/// Number of rows or files that are looked up at once, so that a request ends before its timeout.
const CONCURRENT_LOOKUPS: usize = 50;

/// One request's list and destination.
struct ListImport<'a> {
    records: &'a Records,
    importer: &'a Importer,
    caller: &'a Caller,
    vault: Vault,
    request: admin::ImportFilesRequest,
    deadlines: Deadlines,
}

/// The times at which lookups end, so that slow rows leave time to add the others.
#[derive(Debug, Clone, Copy)]
struct Deadlines {
    resolve: Instant,
    check: Instant,
}

/// A position in a list: the index of a row, and of a file among those that the row stands for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Cursor {
    row: usize,
    file: usize,
}

/// The files that one request imports.
#[derive(Default)]
struct Page {
    /// Each file with the index of its row. A row that cannot be resolved has one entry.
    files: Vec<(usize, Result<ResolvedFile, Refusal>)>,
    next: Option<Cursor>,
}

/// A file that is on Walrus, and may be added to the vault.
struct CheckedFile {
    spec: UploadSpec,
    found: ExistingWalrusContent,
    /// `None` if the file is renewed, or nothing is known about its expiry.
    expiry: Option<ImportExpiry>,
}

pub async fn import(
    records: &Records,
    importer: &Importer,
    limits: &Limits,
    caller: &Caller,
    request: admin::ImportFilesRequest,
) -> Result<admin::ImportFilesResponse, Refusal> {
    let deadlines = Deadlines::new(limits.call_timeout.duration(), caller.deadline);
    let vault = vaults::ops::find(records, caller, &request.vault).await?;
    if request.renew {
        importer.0.intake.check_enabled()?;
        check_vault_renews(&vault)?;
    }
    let rows = request.files.len();
    if rows == 0 || rows > MAX_FILES {
        let problem = format!("has {rows} entries; expected 1 to {MAX_FILES}");
        return Err(Refusal::invalid("files", problem));
    }
    let start = Cursor::parse(&request.page_token, rows)?;
    let import = ListImport { records, importer, caller, vault, request, deadlines };
    Box::pin(import.run(start)).await
}

impl ListImport<'_> {
    async fn run(&self, start: Cursor) -> Result<admin::ImportFilesResponse, Refusal> {
        let page = self.resolve_page(start).await;
        let mut checks = Vec::with_capacity(page.files.len());
        for (row, file) in page.files {
            checks.push(Box::pin(self.check_entry(row, file)));
        }
        let checked: Vec<_> = stream::iter(checks).buffered(CONCURRENT_LOOKUPS).collect().await;
        let mut results = Vec::with_capacity(checked.len());
        let mut expiries = BTreeMap::<BlobId, ImportExpiry>::new();
        // Files with the same name become its versions, so they are added in the order of the list.
        for (row, name, file) in checked {
            if let Some(expiry) = file.as_ref().ok().and_then(|file| file.expiry) {
                let known = expiries.entry(expiry.blob).or_insert(expiry);
                if known.object.is_none() {
                    *known = expiry;
                }
            }
            let added = match file {
                Ok(file) => Box::pin(self.add(row, file)).await,
                Err(refusal) => Err(refusal),
            };
            let result = added.or_else(|refusal| self.report_failure(refusal))?;
            results.push(admin::ListedResult { name, ..result });
        }
        if !self.request.dry_run && !expiries.is_empty() {
            let expiries = Vec::from_iter(expiries.into_values());
            self.records.store.record_import_expiry(&self.vault.id, &expiries).await?;
        }
        let next_page_token = page.next.map(Cursor::to_token).unwrap_or_default();
        Ok(admin::ImportFilesResponse { results, next_page_token })
    }

    /// Resolves rows from `start` until the page is full. A full page cancels no lookup, so the next page finds its quilts cached.
    async fn resolve_page(&self, start: Cursor) -> Page {
        let rows = self.request.files.len();
        let mut page = Page::default();
        let mut at = start;
        while page.next.is_none() && at.row < rows {
            // The rest of a quilt may fill the page by itself.
            let count = if at.file > 0 { 1 } else { CONCURRENT_LOOKUPS };
            let mut lookups = Vec::with_capacity(count);
            for row in (at.row..rows).take(count) {
                lookups.push(Box::pin(self.resolve_row(row)));
            }
            for files in join_all(lookups).await {
                if page.next.is_none() {
                    page.add_row(at, files, rows);
                    at = Cursor { row: at.row + 1, file: 0 };
                }
            }
        }
        page
    }

    async fn resolve_row(&self, index: usize) -> Result<Vec<ResolvedFile>, Refusal> {
        let row = self.parse_row(index)?;
        finish_by(self.deadlines.resolve, Box::pin(self.importer.resolve_row(&row))).await
    }

    /// Validates a row before any request to Walrus, and once for all of its files.
    fn parse_row(&self, index: usize) -> Result<Row<'_>, Refusal> {
        let row = &self.request.files[index];
        let reference = row.content_id.parse::<WalrusRef>().map_err(|error| {
            let shown: String = row.content_id.chars().take(100).collect();
            Refusal::invalid("content_id", format!("is {shown:?}; {error}"))
        })?;
        let path = relative_name(&row.name).trim_end_matches('/');
        if !path.is_empty() {
            file_name(path)?;
        }
        parse::tags(row.tags.clone())?;
        listed_object(row)?;
        if !row.media_type.is_empty() && !is_media_type(&row.media_type) {
            let problem = "is not a valid media type, such as image/png";
            return Err(Refusal::invalid("media_type", problem));
        }
        check_not_encrypted(&self.vault)?;
        Ok(Row { name: &row.name, reference })
    }

    /// Checks an entry of a page. Returns its row, the name for its result, and the outcome.
    async fn check_entry(
        &self,
        row: usize,
        file: Result<ResolvedFile, Refusal>,
    ) -> (usize, String, Result<CheckedFile, Refusal>) {
        let listed = &self.request.files[row];
        let name = match &file {
            Ok(file) if !file.is_whole_row || listed.name.is_empty() => &file.name,
            Err(_) if listed.name.is_empty() => &listed.content_id,
            _ => &listed.name,
        };
        let name = name.clone();
        match file {
            Ok(file) => {
                let check = Box::pin(self.check_file(listed, file));
                (row, name, finish_by(self.deadlines.check, check).await)
            }
            Err(refusal) => (row, name, Err(refusal)),
        }
    }

    async fn check_file(
        &self,
        row: &admin::ListedFile,
        file: ResolvedFile,
    ) -> Result<CheckedFile, Refusal> {
        let mut spec = UploadSpec {
            vault: self.vault.clone(),
            name: file_name(&file.name)?,
            tags: parse::tags(row.tags.clone())?,
            metadata: BTreeMap::new(),
            epochs: 0,
            max_file: 0,
            media_type: choose_media_type(row, &file),
            size: row.size.filter(|_| file.is_whole_row),
            author: self.caller.author(),
            fence: None,
            headers: Default::default(),
            is_type_final: false,
            remaining_files: None,
        };
        let importer = self.importer;
        let lookup =
            importer.resolve_content(&self.vault, file.content, file.bytes, self.request.renew);
        let object = listed_object(row)?;
        let expiry = async {
            if self.request.renew {
                return None;
            }
            importer.0.look_up_expiry(file.content, object).await
        };
        let (found, expiry) = tokio::join!(Box::pin(lookup), Box::pin(expiry));
        let found = found?;
        self.caller.check_imported_size(found.bytes)?;
        ciphertext::check_listed_size(spec.size, found.bytes)?;
        if importer.is_mislabeled_age_file(&spec.media_type, spec.name.as_str(), found).await {
            ciphertext::AGE_MEDIA_TYPE.clone_into(&mut spec.media_type);
            spec.is_type_final = true;
        }
        Ok(CheckedFile { spec, found, expiry })
    }

    /// Adds a file, unless this is a dry run. The result has no name yet.
    async fn add(&self, row: usize, file: CheckedFile) -> Result<admin::ListedResult, Refusal> {
        let CheckedFile { spec, found, expiry } = file;
        if self.request.files[row].name.is_empty() && matches!(found.content, ContentId::Patch(_)) {
            Box::pin(self.check_name_is_free(&spec.name, found.content)).await?;
        }
        let file = match self.request.dry_run {
            true => String::new(),
            false => Box::pin(self.importer.import_by_reference(&spec, found)).await?.to_string(),
        };
        Ok(admin::ListedResult {
            file,
            size: found.bytes,
            renewal_cost_frost: found.renewal_cost_frost,
            content_id: found.content.to_string(),
            expiry_unknown: !found.renews
                && expiry.is_none_or(|it| it.end_epoch == 0 && it.object.is_none()),
            ..admin::ListedResult::default()
        })
    }

    /// Keeps a name that only a quilt supplied from replacing a file. Unrelated quilts share names, such as `file-0`.
    async fn check_name_is_free(&self, name: &FileName, content: ContentId) -> Result<(), Refusal> {
        let store = &self.records.store;
        let vault = &self.vault.id;
        if store.in_time(store.find_file_by_name(vault.as_str(), name)).await?.is_none() {
            return Ok(());
        }
        let same = store.find_file_by_name_and_content(vault, name, &content);
        if store.in_time(same).await?.is_some() {
            return Ok(());
        }
        let problem = format!(
            "is missing, and the vault has other content under the name that {content} has in its \
             quilt; give the row a name, such as \"folder/\", or \"/\" to replace existing files"
        );
        Err(Refusal::invalid("name", problem))
    }

    /// Audits a file's failure and returns its result. A database failure ends the whole request.
    fn report_failure(&self, refusal: Refusal) -> Result<admin::ListedResult, Refusal> {
        let action = const { Operation::ImportFiles.audit_action() };
        note_refused(self.records, action, self.caller.author(), &refusal);
        if matches!(refusal, Refusal::StoreFailed) {
            return Err(refusal);
        }
        Ok(admin::ListedResult {
            reason: refusal.reason().to_owned(),
            message: refusal.message(),
            ..admin::ListedResult::default()
        })
    }
}

impl Deadlines {
    fn new(call_timeout: Duration, client_deadline: Option<Instant>) -> Self {
        let now = Instant::now();
        let remaining = client_deadline.map_or(Duration::MAX, |deadline| deadline - now);
        let available = call_timeout.min(remaining);
        Self { resolve: now + available / 2, check: now + available / 5 * 4 }
    }
}

impl Cursor {
    fn parse(token: &str, rows: usize) -> Result<Self, Refusal> {
        if token.is_empty() {
            return Ok(Self::default());
        }
        let cursor = token.split_once('.').and_then(|(row, file)| {
            Some(Self { row: row.parse().ok()?, file: file.parse().ok()? })
        });
        cursor.filter(|cursor| cursor.row < rows).ok_or_else(|| {
            let problem = "is invalid; send the same list with the value of the previous response";
            Refusal::invalid("page_token", problem)
        })
    }

    fn to_token(self) -> String {
        format!("{}.{}", self.row, self.file)
    }
}

impl Page {
    /// Adds as many files from `at` on as fit, and sets `next` if the page is full before the end of the list's `rows`.
    fn add_row(&mut self, at: Cursor, files: Result<Vec<ResolvedFile>, Refusal>, rows: usize) {
        match files {
            Ok(files) => {
                let room = MAX_FILES - self.files.len();
                if files.len().saturating_sub(at.file) > room {
                    self.next = Some(Cursor { row: at.row, file: at.file + room });
                }
                let files = files.into_iter().skip(at.file).take(room);
                self.files.extend(files.map(|file| (at.row, Ok(file))));
            }
            Err(refusal) => self.files.push((at.row, Err(refusal))),
        }
        if self.next.is_none() && self.files.len() == MAX_FILES && at.row + 1 < rows {
            self.next = Some(Cursor { row: at.row + 1, file: 0 });
        }
    }
}

/// Cancels a lookup at `deadline`, and fails its row with [`Refusal::Deadline`].
async fn finish_by<T>(
    deadline: Instant,
    lookup: impl Future<Output = Result<T, Refusal>>,
) -> Result<T, Refusal> {
    timeout_at(deadline, lookup).await.unwrap_or(Err(Refusal::Deadline))
}

/// Returns the Sui object that a row imports, or lists beside its content.
fn listed_object(row: &admin::ListedFile) -> Result<Option<ObjectId>, Refusal> {
    if let Ok(WalrusRef::Object(object)) = row.content_id.parse::<WalrusRef>() {
        return Ok(Some(object));
    }
    let object = (!row.sui_object.is_empty()).then(|| row.sui_object.parse::<ObjectId>());
    object
        .transpose()
        .map_err(|error| Refusal::invalid("sui_object", format!("is invalid: {error}")))
}

fn file_name(text: &str) -> Result<FileName, Refusal> {
    parse::portable_path(text).map_err(|problem| Refusal::invalid("name", problem))
}

/// Returns the row's media type, or else a specific one that Walrus records. Empty if there is neither.
fn choose_media_type(row: &admin::ListedFile, file: &ResolvedFile) -> String {
    if file.is_whole_row && !row.media_type.is_empty() {
        return row.media_type.clone();
    }
    specific_media_type(&file.recorded_type)
}

fn is_media_type(text: &str) -> bool {
    text.len() <= 100 && text.contains('/') && text.bytes().all(|byte| matches!(byte, b' '..=b'~'))
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use proptest::prelude::*;

    use super::*;

    /// Resolves a row to `count` files, which are named by their index. A row of 0 files fails.
    fn resolve(count: usize) -> Result<Vec<ResolvedFile>, Refusal> {
        let file = |index: usize| ResolvedFile {
            name: index.to_string(),
            content: ContentId::Blob(BlobId::from_bytes([1; 32])),
            bytes: None,
            recorded_type: String::new(),
            is_whole_row: false,
        };
        if count == 0 { Err(Refusal::NoCopy) } else { Ok((0..count).map(file).collect()) }
    }

    #[tokio::test(start_paused = true)]
    async fn slow_lookups_fail_before_the_request_does() {
        for (client_timeout_s, expected_s) in [(None, [15, 24]), (Some(10), [5, 8])] {
            let start = Instant::now();
            let client = client_timeout_s.map(|seconds| start + Duration::from_secs(seconds));
            let Deadlines { resolve, check } = Deadlines::new(Duration::from_secs(30), client);
            for (deadline, expected_s) in [resolve, check].into_iter().zip(expected_s) {
                let result = finish_by::<()>(deadline, pending()).await;
                assert!(matches!(result, Err(Refusal::Deadline)));
                assert_eq!(start.elapsed().as_secs(), expected_s);
            }
        }
    }

    proptest! {
        #[test]
        fn pages_cover_every_file_once(
            counts in prop::collection::vec(prop_oneof![0..3_usize, 98..102_usize, 200..250_usize], 1..8),
        ) {
            let mut seen = Vec::new();
            let mut token = Some(String::new());
            while let Some(text) = token {
                let mut at = Cursor::parse(&text, counts.len()).unwrap();
                let mut page = Page::default();
                while page.next.is_none() && at.row < counts.len() {
                    page.add_row(at, resolve(counts[at.row]), counts.len());
                    at = Cursor { row: at.row + 1, file: 0 };
                }
                prop_assert!((1..=MAX_FILES).contains(&page.files.len()));
                token = page.next.map(Cursor::to_token);
                let names = page.files.into_iter().map(|(row, file)| (row, file.ok().map(|it| it.name)));
                seen.extend(names);
            }
            let mut expected = Vec::new();
            for (row, count) in counts.into_iter().enumerate() {
                if count == 0 {
                    expected.push((row, None));
                }
                expected.extend((0..count).map(|index| (row, Some(index.to_string()))));
            }
            prop_assert_eq!(seen, expected);
        }

        #[test]
        fn a_cursor_never_points_beyond_the_list(token in "[0-9.+a-]{0,24}") {
            if let Ok(cursor) = Cursor::parse(&token, 3) {
                prop_assert!(cursor.row < 3);
            }
        }
    }
}
