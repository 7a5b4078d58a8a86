//! Alerts, analytics, webhooks and `wcdn cache explain`.

#[path = "monitoring/alerts.rs"]
mod alerts;
#[path = "monitoring/analytics.rs"]
mod analytics;
#[path = "monitoring/explain.rs"]
mod explain;
#[path = "monitoring/jobs.rs"]
mod jobs;
#[path = "monitoring/rankings.rs"]
mod rankings;
#[path = "monitoring/status.rs"]
mod status;
#[path = "monitoring/webhooks.rs"]
mod webhooks;
