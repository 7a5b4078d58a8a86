//! The jobs that probe origins, record their health and keep the pool current.

use std::{collections::HashMap, sync::Arc};

use futures_util::FutureExt as _;
use tokio::sync::Mutex;
use wcdn_config as config;
use wcdn_store::origins::model::record::Rules;

use super::{
    Monitor, inspector::Inspector, recorder::Recorder, refresh::refresh_backoff, rounds::Rounds,
};
use crate::jobs::{Job, Jobs, on_change};

impl Monitor {
    /// Adds the jobs. Every control plane records the probes that operators request; one at a time does the rest.
    pub fn add_jobs(&self, config: &config::Health, jobs: &Jobs) {
        let recorder = Recorder {
            store: self.store.clone(),
            pools: self.pools.clone(),
            answers: Arc::clone(&self.queued_answers),
            traffic: Arc::clone(&self.traffic),
            metrics: Arc::clone(&self.metrics),
            interval: self.interval,
            rules: Rules { eject_after: config.eject_after, return_after: config.return_after },
            ejects: config.eject,
        };
        let record = Job::new("record-origin-health", recorder, |it| it.record_next().boxed());
        jobs.add(record.continuous());

        let monitor = self.clone();
        let config = config.clone();
        // The evidence outlasts a lease. Edges report to all control planes, so the others can drop their claims.
        let inspector = Arc::new(Mutex::new(Inspector::new(self.clone())));
        jobs.add_singleton("health", move |fence, leased| {
            let rounds = Rounds::new(monitor.clone(), fence);
            leased.add(Job::new("probe-origins", rounds, |rounds| rounds.run().boxed()));

            // A manual ejection is recorded like any other change of state.
            let state = (monitor.clone(), monitor.pools.watch());
            let follow = Job::new("probe-origins", state, |(it, _)| it.take(HashMap::new()));
            leased.add(follow.delayed().woken_by(|(_, pools)| on_change(pools)));

            let inspect = Job::new("check-corruption-reports", Arc::clone(&inspector), |it| {
                async { it.lock().await.inspect_next().await }.boxed()
            });
            leased.add(inspect.continuous());

            if !config.operators.is_empty() {
                let interval = config.operators_interval.duration();
                let state = (monitor.clone(), config.operators.clone());
                let refresh = Job::new("refresh-origin-pool", state, |(monitor, list)| {
                    monitor.refresh(list).boxed()
                });
                leased.add(refresh.every(interval).retry(refresh_backoff(interval)));
            }
        });
    }
}
