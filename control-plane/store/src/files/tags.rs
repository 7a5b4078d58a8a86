//! Tags of files and vaults. They are stored in the subject's row, and in a lookup table.

use crate::{StoreError, Tx, db::statement::Statement};

/// Encodes tags for a row's `tags` column.
pub(crate) fn encode(tags: &[String]) -> String {
    tags.join("\n")
}

/// Decodes a row's `tags` column.
pub(crate) fn decode(tags: &str) -> Vec<String> {
    tags.lines().map(str::to_owned).collect()
}

/// Replaces a subject's tags in the lookup table.
pub(crate) async fn replace_tags(
    tx: &mut Tx,
    subject: &str,
    tags: &[String],
) -> Result<(), StoreError> {
    sqlx::query("DELETE FROM tagged WHERE subject = $1").bind(subject).execute(&mut **tx).await?;
    if tags.is_empty() {
        return Ok(());
    }
    let mut insert = Statement::new(tx, "INSERT INTO tagged (tag, subject) VALUES ");
    insert.rows(tags, |row, tag| {
        row.bind(tag.clone()).bind(subject.to_owned());
    });
    insert.push(" ON CONFLICT DO NOTHING");
    insert.build().execute(&mut **tx).await?;
    Ok(())
}
