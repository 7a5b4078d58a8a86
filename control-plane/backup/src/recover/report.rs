//! The report of a recovery or a drill.

use std::{fmt, path::PathBuf};

use jiff::Timestamp;
use wcdn_store::{
    catalog::{apply::AppliedCatalog, record::NoticeKind},
    keys::holder::TRUST_RULE_KEY_PREFIX,
};

/// The result of a recovery. `Display` formats it for a terminal.
#[derive(Default)]
pub struct Report {
    pub(super) is_dry_run: bool,
    pub(super) lineage: String,
    pub(super) snapshot_at_ms: Option<u64>,
    pub(super) segments: usize,
    /// Why a dry run only verified the segments. It completes the sentence "the database ...".
    pub(super) not_applied_reason: Option<&'static str>,
    pub(super) complete_until_ms: u64,
    pub(super) other_history_ms: Option<u64>,
    /// Its `pending` has only the versions whose bytes are not in the backup.
    pub(super) catalog: AppliedCatalog,
    pub(super) restored_pending: usize,
    pub(super) unwrapped_keys: usize,
    /// Number of key fingerprints that the recovery file was compared with.
    pub(super) compared_keys: usize,
    pub(super) key_files: Vec<PathBuf>,
    pub(super) replaced_keys: Vec<PathBuf>,
    pub(super) replaced: Option<PathBuf>,
    /// The changes that only the existing database has.
    pub(super) differences: Vec<String>,
    /// Faults of the backup or of the recovery file.
    pub(super) problems: Vec<String>,
    pub(super) advice: Vec<String>,
}

impl Report {
    /// Returns whether a part of the backup is missing or cannot be read.
    pub fn has_problems(&self) -> bool {
        !self.problems.is_empty()
    }

    fn write_summary(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(reason) = self.not_applied_reason {
            writeln!(
                f,
                "Verified catalog segments of lineage {}: {}.",
                self.lineage, self.segments
            )?;
            writeln!(
                f,
                "They were not applied and no file key was tested, because the database {reason}."
            )?;
            return writeln!(f, "Recovery file: {}.", self.describe_key_check());
        }
        let verb = if self.is_dry_run { "Would recover" } else { "Recovered" };
        writeln!(f, "{verb} lineage {}, up to {}.", self.lineage, time(self.complete_until_ms))?;
        let mut row = |label: &str, value: &dyn fmt::Display| writeln!(f, "  {label:<17} {value}");
        if let Some(at_ms) = self.snapshot_at_ms {
            row("snapshot", &format!("{}; the integrity check passed", time(at_ms)))?;
            row("pending uploads", &self.restored_pending)?;
        }
        row("catalog segments", &self.segments)?;
        row("vaults", &self.catalog.vaults)?;
        row("files", &self.catalog.files)?;
        match self.catalog.sample_keys.len() {
            0 => row("encryption", &"no file uses the master key")?,
            used => row(
                "encryption",
                &format!("unwrapped a file key for {} of {used} master keys", self.unwrapped_keys),
            )?,
        }
        row("recovery file", &self.describe_key_check())?;
        for path in &self.key_files {
            row(if self.is_dry_run { "key to restore" } else { "restored key" }, &path.display())?;
        }
        for path in self.replaced.iter().chain(&self.replaced_keys) {
            row("set aside", &path.display())?;
        }
        Ok(())
    }

    fn describe_key_check(&self) -> String {
        match self.compared_keys {
            0 => "no key was compared, because the database has no fingerprints of it".to_owned(),
            count => format!("compared with the fingerprints of {count} keys"),
        }
    }

    fn restrictions(&self) -> Vec<String> {
        let vaults = self.catalog.restricted_vaults.iter().map(|name| {
            format!(
                "Vault {name:?} was created or opened later. \
                 Open it with `wcdn vaults update VAULT --access MODE`, and check its allowed \
                 referrers and whether it hides old versions."
            )
        });
        let sites = self.catalog.restricted_sites.iter().map(|name| {
            format!(
                "Site {name:?} keeps a password that was removed later. \
                 Check its live deploy before you remove it."
            )
        });
        let offline = self.catalog.offline_sites.iter().map(|name| {
            format!(
                "Site {name:?} serves nothing, because its live deploy was deleted later. \
                 Deploy it again."
            )
        });
        vaults.chain(sites).chain(offline).collect()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write_summary(f)?;
        let mut lost = Vec::new();
        let mut dropped = Vec::new();
        for (kind, name) in &self.catalog.unrestored {
            match kind {
                NoticeKind::Deployed => lost.push(format!(
                    "The last deploy or rollback of site {name:?}. Deploy it again; \
                     an earlier deploy may lack deleted files."
                )),
                NoticeKind::DomainAdded => lost.push(format!("Domain {name:?}. Add it again.")),
                NoticeKind::DomainRemoved => {
                    dropped.push(format!("Domain {name:?} was removed, and may be served again."))
                }
                NoticeKind::KeyCreated => {
                    lost.push(format!("{}. Create it again.", key_label(name)))
                }
                NoticeKind::DeployedPasswords => dropped
                    .push(format!("The Basic-Auth rules of the last deploy of site {name:?}.")),
                NoticeKind::KeyChanged => dropped
                    .push(format!("API key {name:?} has its earlier secret and permissions.")),
                NoticeKind::KeyRevoked => dropped
                    .push(format!("{} was revoked, and may be valid again.", key_label(name))),
                NoticeKind::Offboarded => {
                    dropped.push(format!("Person {name:?} was offboarded, and may sign in again."))
                }
                NoticeKind::HookDeleted => {
                    dropped.push(format!("Purge hook {name:?} was deleted, and may work again."))
                }
                NoticeKind::TenantChanged => lost.push(format!(
                    "The creation or deletion of tenant {name:?}; \
                     check it with `wcdn tenants list`."
                )),
                NoticeKind::Suspended => dropped.push(format!("The suspension of {name:?}.")),
                // The recovery repeats these deletions.
                NoticeKind::DeployDeleted => {}
                NoticeKind::KeptFilePurged => dropped.push(format!(
                    "Site {name:?} may serve purged files of its earlier deploys again. \
                     Purge their URLs again."
                )),
                NoticeKind::HookChanged => dropped
                    .push(format!("Purge hook {name:?} has its earlier owner and permissions.")),
                NoticeKind::LimitsChanged => dropped.push(format!(
                    "The last change to the budget, traffic caps or keep-warm allowance \
                     of {name:?}."
                )),
                NoticeKind::WebhookChanged => dropped.push(format!(
                    "Webhook {name:?} was deleted, disabled or changed, \
                     and may receive events as before."
                )),
                NoticeKind::ChannelChanged => dropped.push(format!(
                    "Alert channel {name:?} was deleted or changed, \
                     and may receive alerts as before."
                )),
                NoticeKind::HttpsForced => dropped
                    .push(format!("Site {name:?} required HTTPS, and may accept HTTP again.")),
                NoticeKind::Cordoned => dropped
                    .push(format!("Edge {name:?} was cordoned, and may receive traffic again.")),
                NoticeKind::DrainChanged => dropped.push(format!(
                    "Region {name:?} was drained or resumed; check it with `wcdn regions list`."
                )),
                NoticeKind::FollowChanged => dropped.push(format!(
                    "Vault {name:?} changed which wallet or senders it follows; check it with \
                     `wcdn vaults follow`."
                )),
                NoticeKind::ImportStopped => {
                    dropped.push(format!("The import from {name:?} was stopped, and may resume."))
                }
            }
        }
        let pending = Vec::from_iter(
            self.catalog.pending.iter().map(|version| format!("{:?}", version.path)),
        );
        let mut advice = self.advice.clone();
        advice.extend(self.catalog.recreated_sites.iter().map(|name| {
            format!(
                "Site {name:?} was recreated with its vault and any password. \
                 Check its other settings, and deploy it again."
            )
        }));
        advice.extend(self.other_history_ms.map(|at_ms| {
            format!(
                "Another copy of this database wrote backups until {}. They were not used; \
                 --at selects an earlier state.",
                time(at_ms)
            )
        }));
        let comparison = match self.is_dry_run {
            true => "Compared with the existing database, the result would be",
            false => "Compared with the existing database",
        };
        for (title, lines) in [
            ("Problems with the backup", &self.problems),
            ("Dropped protections", &dropped),
            ("Lost", &lost),
            (
                "Pending uploads that are lost, unless the control plane finds them on Walrus",
                &pending,
            ),
            ("More restricted than before", &self.restrictions()),
            (comparison, &self.differences),
            ("Notes", &advice),
        ] {
            if !lines.is_empty() {
                writeln!(f, "\n{title}:\n  {}", lines.join("\n  "))?;
            }
        }
        let copy = if self.snapshot_at_ms.is_some() { "snapshot" } else { "dump" };
        writeln!(f, "\nAny change after {} is not in the backup.", time(self.complete_until_ms))?;
        writeln!(
            f,
            "Deploys, API keys, trust rules, S3 folder markers, webhooks, alerts, analytics and the audit log come from the {copy}. \
             All sessions end."
        )?;
        f.write_str(match self.is_dry_run {
            true => "This was a dry run; nothing was changed.",
            false => {
                "Next, start the control plane and run `wcdn doctor`. \
                 If your files are back but edges reject the event log, run `adopt-edges`."
            }
        })
    }
}

/// Names a key for the start of a sentence.
fn key_label(name: &str) -> String {
    match name.starts_with(TRUST_RULE_KEY_PREFIX) {
        true => format!("The trust rule with the key {name:?}"),
        false => format!("API key {name:?}"),
    }
}

/// Formats Unix milliseconds as RFC 3339, in whole seconds.
pub(super) fn time(unix_ms: u64) -> String {
    let second = i64::try_from(unix_ms / 1_000).unwrap_or(i64::MAX);
    Timestamp::from_second(second).unwrap_or(Timestamp::MAX).to_string()
}
