//! Pages of files.

use wcdn_proto::ContentId;

use super::{Row, select};
use crate::{
    model::{
        file::{File, FileId},
        vault::{Reach, VaultId},
    },
    store::{
        Store, StoreError,
        statement::Statement,
        uploaded::behind,
        vaults::{containing, within},
    },
};

/// Which files are listed.
#[derive(Debug, Clone)]
pub(crate) struct FileQuery {
    /// All vaults that the caller may touch, or this one.
    pub(crate) vault: Option<VaultId>,
    pub(crate) reach: Reach,
    /// What names begin with.
    pub(crate) prefix: String,
    /// What names have in them, in lower case.
    pub(crate) text: String,
    pub(crate) tag: String,
    /// What one of their versions is; of a quilt, what is in it.
    pub(crate) content: Option<ContentId>,
    /// Those in the trash instead.
    pub(crate) trashed: bool,
    /// Only these files, unless it is empty.
    pub(crate) ids: Vec<FileId>,
}

/// The last file of a page: its vault, its name and its id.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Last {
    pub(crate) vault: String,
    pub(crate) name: Vec<u8>,
    pub(crate) id: String,
}

impl Last {
    /// As a page's token has it.
    pub(crate) fn encode(file: &File) -> Vec<u8> {
        [
            file.vault.as_str().as_bytes(),
            b"\n",
            file.id.as_str().as_bytes(),
            b"\n",
            file.name.as_str().as_bytes(),
        ]
        .concat()
    }

    /// The other way round; nothing comes before all.
    pub(crate) fn decode(token: &[u8]) -> Option<Self> {
        if token.is_empty() {
            return Some(Self::default());
        }
        let mut parts = token.splitn(3, |byte| *byte == b'\n');
        let mut text = || String::from_utf8(parts.next()?.to_vec()).ok();
        let (vault, id) = (text()?, text()?);
        Some(Self { vault, id, name: parts.next()?.to_vec() })
    }
}

/// What follows all that begins with these bytes; none if nothing does.
pub(in crate::store) fn end_of(prefix: &[u8]) -> Option<Vec<u8>> {
    let last = prefix.iter().rposition(|byte| *byte < u8::MAX)?;
    let mut end = prefix[..=last].to_vec();
    end[last] += 1;
    Some(end)
}

impl Store {
    /// Files in the order of vaults and names, after this one.
    pub(crate) async fn list_files(
        &self,
        query: &FileQuery,
        after: &Last,
        most: u32,
    ) -> Result<Vec<File>, StoreError> {
        let mut readers = self.readers.acquire().await?;
        // The page is found first, by one index, and the rest looked up for its files alone: who joins all of it
        // goes through a million.
        let mut list = Statement::new(
            &readers,
            select!(
                "AND r.number = f.current JOIN blobs b ON b.id = r.blob \
                 WHERE f.id IN (SELECT f.id FROM files f WHERE "
            ),
        );
        narrow(&mut list, query, after);
        let order = order(query);
        list.push(order).push(" LIMIT ").bind(i64::from(most)).push(")").push(order);
        let rows: Vec<Row> = list.build_as().fetch_all(&mut *readers).await?;
        rows.into_iter().map(Row::file).collect()
    }
}

/// In one vault, names are in the order of an index; in the trash there may be several of one.
fn order(query: &FileQuery) -> &'static str {
    match (&query.vault, query.trashed) {
        (Some(_), false) => " ORDER BY f.name",
        (Some(_), true) => " ORDER BY f.name, f.id",
        (None, false) => " ORDER BY f.vault, f.name",
        (None, true) => " ORDER BY f.vault, f.name, f.id",
    }
}

/// Leaves those files of a query that come behind the last page.
fn narrow(list: &mut Statement, query: &FileQuery, after: &Last) {
    list.push(if query.trashed { "f.trashed_at_ms > 0" } else { "f.trashed_at_ms = 0" });
    if let Some(vault) = &query.vault {
        // Few files are a blob, and a vault may have a million: SQLite would go through all of those for their order.
        let is_few = query.content.is_some() || !query.ids.is_empty();
        list.push(if is_few { " AND f.vault || '' = " } else { " AND f.vault = " });
        list.bind(vault.to_string());
    }
    if !after.id.is_empty() {
        list.push(match (&query.vault, query.trashed) {
            (Some(_), false) => " AND (f.name) > (",
            (Some(_), true) => " AND (f.name, f.id) > (",
            (None, false) => " AND (f.vault, f.name) > (",
            (None, true) => " AND (f.vault, f.name, f.id) > (",
        });
        if query.vault.is_none() {
            list.bind(after.vault.clone()).push(", ");
        }
        list.bind(after.name.clone());
        if query.trashed {
            list.push(", ").bind(after.id.clone());
        }
        list.push(")");
    }
    if query.reach != Reach::All {
        list.push(" AND f.vault IN (SELECT v.id FROM vaults v WHERE 1 = 1");
        within(list, &query.reach);
        list.push(")");
    }
    if let Some((first, others)) = query.ids.split_first() {
        list.push(" AND f.id IN (").bind(first.to_string());
        for id in others {
            list.push(", ").bind(id.to_string());
        }
        list.push(")");
    }
    if !query.prefix.is_empty() {
        list.push(" AND f.name >= ").bind(query.prefix.as_bytes().to_vec());
        if let Some(end) = end_of(query.prefix.as_bytes()) {
            list.push(" AND f.name < ").bind(end);
        }
    }
    if !query.text.is_empty() {
        list.push(" AND f.folded LIKE ").bind(containing(&query.text)).push(" ESCAPE '\\'");
    }
    if !query.tag.is_empty() {
        list.push(" AND EXISTS (SELECT 1 FROM tagged t WHERE t.subject = f.id AND t.tag = ");
        list.bind(query.tag.clone()).push(")");
    }
    if let Some(content) = &query.content {
        list.push(
            " AND f.id IN (SELECT r.file FROM blobs b JOIN versions r ON r.blob = b.id WHERE b.content ",
        );
        match content {
            ContentId::Patch(_) => list.push("= ").bind(content.to_vec()),
            ContentId::Blob(blob) => {
                list.push(">= ").bind(content.to_vec()).push(" AND b.content < ").bind(behind(blob))
            }
        };
        list.push(")");
    }
}

#[cfg(test)]
mod tests {
    use sqlx::Row as _;
    use wcdn_proto::BlobId;

    use super::*;
    use crate::store::testing::Backend;

    #[test]
    fn whatever_begins_so_lies_before_its_end() {
        assert_eq!(end_of(b"ab"), Some(b"ac".to_vec()));
        assert_eq!(end_of(&[7, 255, 255]), Some(vec![8]));
        assert_eq!(end_of(&[255]), None);
    }

    /// However many files there are.
    #[tokio::test]
    async fn what_is_a_blob_is_found_without_looking_through_files() {
        let (_fresh, store) = Backend::Sqlite.store().await;
        let mut readers = store.readers.acquire().await.unwrap();
        for vault in [None, Some(VaultId::new(1))] {
            let (prefix, text, tag, trashed, ids) = Default::default();
            let content = Some(ContentId::Blob(BlobId::from_bytes([7; 32])));
            let query =
                FileQuery { vault, reach: Reach::All, prefix, text, tag, content, trashed, ids };
            let mut list = Statement::new(&readers, "SELECT f.id FROM files f WHERE ");
            narrow(&mut list, &query, &Last::default());
            list.push(order(&query));
            let steps = list.explained("EXPLAIN QUERY PLAN ").build();
            let steps = steps.fetch_all(&mut *readers).await.unwrap();
            let steps: Vec<String> = steps.iter().map(|step| step.get("detail")).collect();
            assert!(steps.iter().any(|step| step.contains("INDEX blobs_content")), "{steps:#?}");
            let is_by_id =
                |step: &String| step.starts_with("SEARCH f ") && step.ends_with("(id=?)");
            assert!(steps.iter().any(is_by_id), "{steps:#?}");
            assert!(!steps.iter().any(|step| step.starts_with("SCAN ")), "{steps:#?}");
        }
    }
}
