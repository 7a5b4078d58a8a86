//! Performs the actions of a scenario, and the repairs that a recovery report advises.

use std::{collections::BTreeSet, mem};

use super::{
    conditions::{DAY, EPOCH, log},
    deployment::{File, SITE, Shutdown},
    disaster, harm, readable,
    scenario::Action,
    users::Users,
    vaults::{BUCKET, FILLERS},
};

pub(super) struct Player {
    pub(super) users: Users,
    /// The files after the last step.
    pub(super) files: Vec<File>,
    /// The kinds of actions and the situations that have occurred.
    pub(super) cases: BTreeSet<&'static str>,
    pub(super) is_spool_full: bool,
    /// Whether the spool was full during all of the last step.
    pub(super) was_spool_full: bool,
    /// The time of the last step in which a site's files were repacked.
    pub(super) site_repacked_at: Option<u64>,
    /// The time of the last step in which a deploy was deleted.
    deploy_deleted_at: Option<u64>,
    /// The time of the step with the last recovery, or 0.
    recovered_at: u64,
    /// The actions that wait for space in the spool, or for the step after a recovery.
    postponed: Vec<Action>,
}

/// The interruptions of the control plane in one step.
#[derive(Default)]
pub(super) struct Interruptions {
    pub(super) has_restarted: bool,
    pub(super) has_recovered: bool,
}

impl Player {
    pub(super) fn new(users: Users) -> Self {
        Self {
            users,
            files: Vec::new(),
            cases: BTreeSet::new(),
            is_spool_full: false,
            was_spool_full: false,
            site_repacked_at: None,
            deploy_deleted_at: None,
            recovered_at: 0,
            postponed: Vec::new(),
        }
    }

    /// Performs the postponed actions and then the new ones, as far as this step allows.
    pub(super) async fn play(&mut self, time: u64, actions: Vec<Action>) -> Interruptions {
        self.was_spool_full = self.is_spool_full;
        let mut interruptions = Interruptions::default();
        for action in mem::take(&mut self.postponed).into_iter().chain(actions) {
            // The checks must see the recovered state before any user repairs it.
            if interruptions.has_recovered || (self.is_spool_full && action.needs_spool()) {
                self.postponed.push(action);
                continue;
            }
            log(time, &format!("{action:?}"));
            if Box::pin(self.perform(time, action)).await.is_some() {
                self.cases.insert(action.kind());
            }
            interruptions.has_restarted |= matches!(action, Action::Restart(_) | Action::FreeSpool);
            interruptions.has_recovered |= matches!(action, Action::Recover { .. });
        }
        self.was_spool_full &= self.is_spool_full && !interruptions.has_recovered;
        interruptions
    }

    /// Returns `None` if the action had nothing to act on.
    async fn perform(&mut self, time: u64, action: Action) -> Option<()> {
        match action {
            Action::Upload { vault, files } => {
                for _ in 0..files {
                    self.users.upload_new(vault).await;
                }
            }
            Action::Overwrite(number) => {
                let file = self.take_file(number)?;
                self.users.upload(&file.vault, &file.name).await;
            }
            Action::Delete(number) => {
                let file = self.take_file(number)?;
                self.users.delete(&[file], false).await;
            }
            Action::Deploy(number) => {
                let sites = &self.users.expected.sites;
                let name = sites.keys().nth(number % sites.len())?.clone();
                self.users.deploy(&name).await;
            }
            Action::DeleteDeploy(number) => {
                self.users.delete_deploy(number).await.then_some(())?;
                self.deploy_deleted_at = Some(time);
            }
            Action::CreateProtectedSite => {
                // New sites sort last, so that the number of a postponed deploy keeps its meaning.
                let name = format!("wiki-{:03}", self.users.expected.sites.len());
                self.users.create_site(&name).await;
                self.users.protect_site(&name).await;
                self.users.deploy(&name).await;
            }
            Action::ProtectSite => self.users.protect_site(SITE).await,
            Action::MakePrivate(vault) => self.users.make_private(vault).await,
            Action::MoveToBucket(vault) => {
                let files = self.files.iter_mut().filter(|it| it.vault == vault && it.was_stored());
                self.users.move_to_bucket(files.min_by(|a, b| a.name.cmp(&b.name))?).await;
            }
            Action::FillSpool => {
                self.is_spool_full = true;
                self.users.fill_spool().await;
            }
            Action::FreeSpool => {
                self.is_spool_full = false;
                let mut fillers = self.users.deployment.files().await;
                fillers.retain(|file| FILLERS.iter().any(|vault| vault.name == file.vault));
                self.users.delete(&fillers, false).await;
                // The sweep frees the space of deleted files within a minute. A restart does so at once.
                self.users.deployment.restart(Shutdown::Graceful).await;
            }
            Action::Restart(shutdown) => self.users.deployment.restart(shutdown).await,
            Action::Recover { lost_epochs } => Box::pin(self.recover(time, lost_epochs)).await,
        }
        Some(())
    }

    async fn recover(&mut self, time: u64, lost_epochs: u64) {
        let epoch = (time / EPOCH).saturating_sub(lost_epochs);
        // The snapshots from the day of the last recovery stay, so that no earlier database returns.
        let lost_since = (epoch * EPOCH).max(self.recovered_at + DAY);
        self.recovered_at = time;
        let Users { deployment, expected, .. } = &mut self.users;
        let report = disaster::recover(deployment, lost_since).await;
        log(time, &report);
        let losses = harm::check_report(deployment, expected, &report).await;
        // A sync tool may run at once, while the control plane still searches Walrus for the lost objects.
        readable::check_bucket(deployment, expected).await;

        let has_lost_object = expected.reported_files.iter().any(|it| it.starts_with(BUCKET.name));
        let is_recreated = |name: &String| {
            expected.sites[name].is_protected && report.contains(&format!("{name:?} was recreated"))
        };
        let cases = [
            ("recovery loses an S3 object", has_lost_object),
            ("recovery loses a deploy", !losses.sites.is_empty()),
            ("recovery loses a budget", !losses.budgets.is_empty()),
            ("recovery recreates a protected site", losses.sites.iter().any(is_recreated)),
            ("recovery after a site's repack", self.site_repacked_at >= Some(lost_since)),
            ("recovery after a deploy's deletion", self.deploy_deleted_at >= Some(lost_since)),
        ];
        self.cases.extend(cases.into_iter().filter_map(|(case, occurs)| occurs.then_some(case)));

        for site in losses.sites {
            let number = expected.sites.keys().position(|name| *name == site).unwrap();
            self.postponed.push(Action::Deploy(number));
        }
        for owner in losses.budgets {
            self.users.set_budget(owner, self.users.expected.budgets[owner]).await;
        }
    }

    /// Selects a stored file outside the sites, which no other action of this step then selects.
    fn take_file(&mut self, number: usize) -> Option<File> {
        let is_eligible = |file: &&File| {
            file.site().is_none()
                && file.was_stored()
                && self.users.deployment.end_epoch(file).is_some()
        };
        let mut eligible = Vec::from_iter(self.files.iter().filter(is_eligible));
        // File IDs are random, so the order of the API would make the choice differ between runs.
        eligible.sort_by(|a, b| a.name.cmp(&b.name));
        let file = eligible[number.checked_rem(eligible.len())?].clone();
        self.files.retain(|other| other.id != file.id);
        Some(file)
    }
}
