//! Stored bulk jobs: their leases, their progress, and the transactions that delete their files.
//!
//! A deletion batch does not lock the log head. It saves the events that it owes the edges in the job's row, in the same
//! transaction, and the log publishes them afterwards. After a crash they are published again, which is harmless.

pub(crate) mod batch;
pub mod model;

use serde_json::json;
use sqlx::AnyConnection;
use wcdn_proto::BlobId;

use self::model::{BulkJob, BulkJobLease, RemainingWork};
use super::receipts::Found;
use crate::{
    Commit, ROWS, Rollback, Store, StoreError, Tx, audit,
    audit::model::{AuditCategory, AuditDraft},
    db::statement::Statement,
    files::{delete, deployed, model::FileId},
    log::{model::CommittedChange, refused::LogRequestRefused},
    number,
};

/// Maximum number of running jobs of one API key.
const MAX_RUNNING_JOBS_PER_API_KEY: i64 = 32;

const CORRUPT_BULK_JOB_ERROR: StoreError = StoreError::Damaged { what: "bulk job" };

/// The database's clock, in Unix milliseconds.
macro_rules! now {
    () => {
        "CAST(unixepoch('subsec') * 1000 AS BIGINT)"
    };
}

/// The end of a lease that starts now.
macro_rules! lease_end {
    () => {
        concat!(now!(), " + 15000")
    };
}

/// ID, holder, state and blobs.
type JobRow = (String, String, String, Vec<u8>);

/// The result of submitting a job.
#[derive(Debug)]
pub enum SubmitJobOutcome {
    /// The caller holds the lease and must run the job.
    Leased(Box<BulkJob>),
    /// The same request is already running under this ID.
    Running(String),
}

impl Store {
    /// Stores a job. A repeated purge joins the running job. A repeated deletion takes it over and restarts its scan, so that it
    /// also covers files added in between.
    pub async fn submit_job(
        &self,
        job: BulkJob,
    ) -> Result<Result<SubmitJobOutcome, LogRequestRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            let (mut job, subject) = (job.clone(), job.deduplication_key());
            let (state, blobs) = encode_job(&job);
            // The no-op update locks and returns the row of a running job.
            let row: JobRow = sqlx::query_as(concat!(
                "INSERT INTO bulk_jobs (id, asked_by, subject, state, blobs, holder, until_ms) \
                 VALUES ($1, $2, $3, $4, $5, $6, ",
                lease_end!(),
                ") ON CONFLICT (asked_by, subject) DO UPDATE SET holder = bulk_jobs.holder \
                 RETURNING id, holder, state, blobs"
            ))
            .bind(&job.lease.job)
            .bind(&job.by.name)
            .bind(subject)
            .bind(state)
            .bind(blobs)
            .bind(&job.lease.holder)
            .fetch_one(&mut *tx)
            .await?;
            if let RemainingWork::Delete { deletion, trashed_in: None, .. } = &job.task
                && let Err(refused) = deployed::check_deletion(&mut tx, deletion, &job.by).await?
            {
                return Ok(Rollback(Err(LogRequestRefused::File(refused))));
            }
            if row.0 == job.lease.job {
                let count =
                    sqlx::query_scalar("SELECT COUNT(*) FROM bulk_jobs WHERE asked_by = $1");
                let count: i64 = count.bind(&job.by.name).fetch_one(&mut *tx).await?;
                if count > MAX_RUNNING_JOBS_PER_API_KEY {
                    return Ok(Rollback(Err(LogRequestRefused::TooManyJobs)));
                }
            } else {
                let running = decode_job(row)?;
                if !job.summary.is_deletion {
                    return Ok(Rollback(match running.summary.digest == job.summary.digest {
                        true => Ok(SubmitJobOutcome::Running(running.lease.job)),
                        false => Err(LogRequestRefused::TokenReused { change: running.lease.job }),
                    }));
                }
                (job.lease.job, job.summary.ids) = (running.lease.job, running.summary.ids);
                (job.names, job.blobs) = (running.names, running.blobs);
                job.removes = job.removes.or(running.removes);
                let takeover = sqlx::query("UPDATE bulk_jobs SET holder = $1 WHERE id = $2");
                takeover.bind(&job.lease.holder).bind(&job.lease.job).execute(&mut *tx).await?;
                write_job(&mut tx, &job).await?;
            }
            Ok(Commit(tx, Ok(SubmitJobOutcome::Leased(job.into()))))
        })
        .await
    }

    /// Takes over the jobs whose lease has expired, or all jobs if `all` is set.
    pub async fn claim_jobs(&self, all: bool) -> Result<Vec<BulkJob>, StoreError> {
        let any = sqlx::query_scalar::<_, String>("SELECT id FROM bulk_jobs LIMIT 1");
        if any.fetch_optional(&self.readers).await?.is_none() {
            return Ok(Vec::new());
        }
        let rows = self.transaction(None, |mut tx| async {
            let rows: Vec<JobRow> = sqlx::query_as(concat!(
                "UPDATE bulk_jobs SET holder = $1, until_ms = ",
                lease_end!(),
                " WHERE $2 = 1 OR until_ms < ",
                now!(),
                " RETURNING id, holder, state, blobs"
            ))
            .bind(BulkJobLease::new(String::new()).holder)
            .bind(i64::from(all))
            .fetch_all(&mut *tx)
            .await?;
            Ok(Commit(tx, rows))
        });
        let readable = |row| {
            decode_job(row).inspect_err(|_| tracing::error!("skipping an unreadable bulk job")).ok()
        };
        Ok(rows.await?.into_iter().filter_map(readable).collect())
    }

    /// Saves a job's progress and renews its lease. Returns false if the job was taken over.
    pub async fn save_job(&self, job: &BulkJob) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            let is_held = write_job(&mut tx, job).await?;
            Ok(Commit(tx, is_held))
        })
        .await
    }

    /// Renews those of these leases that were not taken over.
    pub async fn renew_leases(&self, leases: &[BulkJobLease]) -> Result<(), StoreError> {
        for leases in leases.chunks(ROWS) {
            self.transaction(None, |mut tx| async {
                let mut renew = Statement::new(&tx, "UPDATE bulk_jobs SET until_ms = ");
                renew.push(lease_end!()).push(" WHERE (id, holder) IN (VALUES ");
                renew.rows(leases, |row, lease| {
                    row.bind(lease.job.clone()).bind(lease.holder.clone());
                });
                renew.push(")");
                renew.build().execute(&mut *tx).await?;
                Ok(Commit(tx, ()))
            })
            .await?;
        }
        Ok(())
    }

    /// Whether a running job is going to delete this file.
    pub async fn is_being_deleted(&self, file: &FileId) -> Result<bool, StoreError> {
        is_being_deleted(&mut *self.readers.acquire().await?, file).await
    }

    /// Returns a job that has not finished.
    pub async fn running_job(&self, id: &str) -> Result<Option<BulkJob>, StoreError> {
        if id.contains('\0') {
            return Ok(None);
        }
        let row: Option<(String, String)> =
            sqlx::query_as("SELECT id, state FROM bulk_jobs WHERE id = $1")
                .bind(id)
                .fetch_optional(&self.readers)
                .await?;
        row.map(|(id, state)| decode_job((id, String::new(), state, Vec::new()))).transpose()
    }

    /// Returns the change that `by` committed under an idempotency token, and the digest of its request.
    pub async fn find_change_by_idempotency_token(
        &self,
        by: &str,
        token: &str,
    ) -> Result<Option<(CommittedChange, [u8; 32])>, StoreError> {
        let found = Found::by_token(&mut self.read_at_once().await?, by, token).await?;
        Ok(found.map(|found| (found.change, found.digest)))
    }

    /// Deletes a job's next batch of files and adds their events to the job. Returns false if the job was taken over.
    ///
    /// After false or an error, `job` may differ from the store and must be dropped.
    pub async fn delete_batch(&self, job: &mut BulkJob) -> Result<bool, StoreError> {
        let next = self.transaction(None, |mut tx| async {
            let hold =
                sqlx::query("UPDATE bulk_jobs SET holder = holder WHERE id = $1 AND holder = $2");
            let held = hold.bind(&job.lease.job).bind(&job.lease.holder).execute(&mut *tx).await?;
            if held.rows_affected() == 0 {
                return Ok(Rollback(None));
            }
            // A retry must start from the same position.
            let mut job = job.clone();
            let deleted = delete::delete_next_batch(&mut tx, &mut job.task).await?;
            job.deleted += deleted.files.len() as u64;
            job.names.extend(deleted.names);
            job.blobs.extend(deleted.blobs);
            job.summary.ids += deleted.released as u64;
            write_job(&mut tx, &job).await?;
            if !deleted.files.is_empty() {
                let mut detail = job.summary.detail.clone();
                detail["change"] = json!(job.lease.job);
                detail["deleted"] = json!(deleted.files.len());
                let draft = AuditDraft::new_successful(
                    AuditCategory::Operation,
                    job.summary.audit_action(),
                    job.by.clone(),
                );
                let draft = AuditDraft {
                    target: job.lease.job.clone(),
                    detail,
                    files: deleted.files,
                    ..draft
                };
                audit::append(&mut tx, &[draft]).await?;
            }
            Ok(Commit(tx, Some(job)))
        });
        let Some(next) = next.await? else { return Ok(false) };
        *job = next;
        Ok(true)
    }
}

/// Whether a running job is going to delete this file.
pub(crate) async fn is_being_deleted(
    connection: &mut AnyConnection,
    file: &FileId,
) -> Result<bool, StoreError> {
    // The text match only avoids fetching and parsing unrelated jobs.
    let jobs: Vec<(String, String, i64)> = sqlx::query_as(
        "SELECT j.state, f.vault, f.created_at_ms FROM files f CROSS JOIN bulk_jobs j \
         WHERE f.id = $1 AND (j.state LIKE '%' || f.id || '%' \
         OR j.state LIKE '%' || f.vault || '%')",
    )
    .bind(file.as_str())
    .fetch_all(connection)
    .await?;
    Ok(jobs.iter().any(|(state, vault, created_at_ms)| {
        serde_json::from_str::<BulkJob>(state)
            .is_ok_and(|job| job.task.will_delete_file(file, vault, number(*created_at_ms)))
    }))
}

/// Deletes a finished job. Returns false if it was taken over.
pub(crate) async fn complete_job(tx: &mut Tx, lease: &BulkJobLease) -> Result<bool, StoreError> {
    let delete = sqlx::query("DELETE FROM bulk_jobs WHERE id = $1 AND holder = $2");
    let deleted = delete.bind(&lease.job).bind(&lease.holder).execute(&mut **tx).await?;
    Ok(deleted.rows_affected() == 1)
}

async fn write_job(tx: &mut Tx, job: &BulkJob) -> Result<bool, StoreError> {
    let (state, blobs) = encode_job(job);
    let saved = sqlx::query(concat!(
        "UPDATE bulk_jobs SET state = $1, blobs = $2, until_ms = ",
        lease_end!(),
        " WHERE id = $3 AND holder = $4"
    ))
    .bind(state)
    .bind(blobs)
    .bind(&job.lease.job)
    .bind(&job.lease.holder)
    .execute(&mut **tx)
    .await?;
    Ok(saved.rows_affected() == 1)
}

fn encode_job(job: &BulkJob) -> (String, Vec<u8>) {
    (json!(job).to_string(), job.blobs.iter().flat_map(|id| *id.as_bytes()).collect())
}

fn decode_job((id, holder, state, blobs): JobRow) -> Result<BulkJob, StoreError> {
    let job: BulkJob = serde_json::from_str(&state).map_err(|_| CORRUPT_BULK_JOB_ERROR)?;
    let blobs = blobs.chunks(32).map(|id| BlobId::try_from(id).map_err(|_| CORRUPT_BULK_JOB_ERROR));
    Ok(BulkJob {
        lease: BulkJobLease { job: id, holder },
        blobs: blobs.collect::<Result<_, _>>()?,
        ..job
    })
}
