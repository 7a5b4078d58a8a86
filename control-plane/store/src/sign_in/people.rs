//! The people who have signed in.

use serde_json::json;

use crate::{
    Commit, Store, StoreError, Tx,
    audit::{
        self,
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    db::row::from_row,
    now_ms, number, sql,
    vaults::model::id,
};

id! {
    /// The ID of a person.
    PersonId, "per"
}

/// Someone who has signed in. The issuer and the subject identify them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Person {
    pub id: String,
    pub issuer: String,
    pub subject: String,
    /// For display. It is neither unique nor stable.
    pub name: String,
    pub signed_in_at_ms: u64,
    /// 0 if the person may sign in.
    pub offboarded_at_ms: u64,
}

/// The claim that a person's name was read from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NameSource {
    /// `sso.name_claim`, by which the operator identifies people.
    Configured,
    /// Another claim, such as a display name, which different people often share.
    Fallback,
}

from_row! {
    struct Row {
        id: String,
        issuer: String,
        subject: String,
        name: String,
        signed_in_at_ms: i64,
        offboarded_at_ms: i64,
    }
}

macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT id, issuer, subject, name, signed_in_at_ms, offboarded_at_ms FROM people ",
            $rest
        )
    };
}

impl From<Row> for Person {
    fn from(row: Row) -> Self {
        Self {
            id: row.id,
            issuer: row.issuer,
            subject: row.subject,
            name: row.name,
            signed_in_at_ms: number(row.signed_in_at_ms),
            offboarded_at_ms: number(row.offboarded_at_ms),
        }
    }
}

impl Store {
    /// Adds a person, or records their new name and sign-in. An offboarded person is returned unchanged.
    ///
    /// A new person whose configured name is that of an offboarded one starts as offboarded, because a new issuer or
    /// registration gives the same people new subjects.
    pub async fn save_person(
        &self,
        issuer: &str,
        subject: &str,
        name: &str,
        source: NameSource,
    ) -> Result<Person, StoreError> {
        self.transaction(None, |mut tx| async {
            let now = now_ms();
            let new_id = PersonId::new(now);
            let namesake = match source {
                NameSource::Configured => offboarded_namesake(&mut tx, name).await?,
                NameSource::Fallback => None,
            };
            sqlx::query(
                "INSERT INTO people (id, issuer, subject, name, signed_in_at_ms, \
                 offboarded_at_ms) VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (issuer, subject) \
                 DO UPDATE SET name = $4, signed_in_at_ms = $5 WHERE people.offboarded_at_ms = 0",
            )
            .bind(new_id.as_str())
            .bind(issuer)
            .bind(subject)
            .bind(name)
            .bind(sql(now))
            .bind(if namesake.is_some() { sql(now) } else { 0 })
            .execute(&mut *tx)
            .await?;
            let select = sqlx::query_as(select!("WHERE issuer = $1 AND subject = $2"));
            let row: Row = select.bind(issuer).bind(subject).fetch_one(&mut *tx).await?;
            if let Some(namesake) = namesake.filter(|_| row.id == new_id.as_str()) {
                let reason = format!("has the name of the offboarded person {namesake}");
                let detail = json!({"name": name, "reason": reason});
                let entry =
                    AuditDraft::system(AuditAction::PERSON_OFFBOARD, row.id.clone(), detail);
                audit::append(&mut tx, &[entry]).await?;
            }
            Ok(Commit(tx, row.into()))
        })
        .await
    }

    /// Finds people by ID, or else by name in any case.
    pub async fn find_people(&self, id_or_name: &str) -> Result<Vec<Person>, StoreError> {
        // A person could choose another one's ID as their name.
        let select = match id_or_name.parse::<PersonId>() {
            Ok(_) => select!("WHERE id = $1"),
            Err(()) => select!("WHERE LOWER(name) = LOWER($1) ORDER BY id"),
        };
        let rows: Vec<Row> =
            sqlx::query_as(select).bind(id_or_name).fetch_all(&self.readers).await?;
        Ok(rows.into_iter().map(Person::from).collect())
    }

    /// Lists the people whose IDs sort after `after`.
    pub async fn list_people(&self, after: &str, limit: u32) -> Result<Vec<Person>, StoreError> {
        let select = sqlx::query_as(select!("WHERE id > $1 ORDER BY id LIMIT $2"));
        let rows: Vec<Row> =
            select.bind(after).bind(i64::from(limit)).fetch_all(&self.readers).await?;
        Ok(rows.into_iter().map(Person::from).collect())
    }

    /// Rejects a person's sign-ins from `at_ms` on, or accepts them again if it is 0. The caller revokes their keys.
    pub async fn set_offboarded(
        &self,
        person: &Person,
        at_ms: u64,
        reason: &str,
        author: &Author,
    ) -> Result<(), StoreError> {
        self.transaction(None, |mut tx| async {
            let update = sqlx::query("UPDATE people SET offboarded_at_ms = $1 WHERE id = $2");
            update.bind(sql(at_ms)).bind(&person.id).execute(&mut *tx).await?;
            let action = match at_ms {
                0 => AuditAction::PERSON_RESTORE,
                _ => AuditAction::PERSON_OFFBOARD,
            };
            let entry = AuditDraft {
                target: person.id.clone(),
                detail: json!({"name": person.name, "reason": reason}),
                ..AuditDraft::new_successful(AuditCategory::Operation, action, author.clone())
            };
            audit::append(&mut tx, &[entry]).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }
}

/// Returns the ID of an offboarded person who has this name in any case.
async fn offboarded_namesake(tx: &mut Tx, name: &str) -> Result<Option<String>, StoreError> {
    let select = sqlx::query_scalar(
        "SELECT id FROM people WHERE offboarded_at_ms > 0 AND LOWER(name) = LOWER($1) \
         ORDER BY id LIMIT 1",
    );
    Ok(select.bind(name).fetch_optional(&mut **tx).await?)
}
