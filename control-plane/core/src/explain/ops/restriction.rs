//! Blocks, pins, suspensions and traffic caps.

use wcdn_proto::{ContentId, RemovalTarget, pb::admin::v1::Limits};
use wcdn_store::{
    now_ms,
    vaults::model::{Vault, VaultScope},
};

use super::{Explainer, report::Report, shell::last_argument};
use crate::refusal::Refusal;

impl Explainer<'_> {
    /// Explains a block or a missing pin, if the edge reported one.
    pub(super) async fn explain_content_policy(&self, report: &mut Report) {
        let is_blocked = report.routed.code == "FORBIDDEN_BLOB";
        if !is_blocked && report.routed.code != "NOT_SERVED_HERE" {
            return;
        }
        report.cause_from_edge(if is_blocked { "BLOCKED" } else { "NOT_SERVED_HERE" });
        if !self.is_operator() {
            report.note("Only the CDN's operator can change this.");
            return;
        }
        let resolved = Box::pin(self.urls.resolve_one(self.caller, report.url.as_str())).await;
        let content = resolved.ok().and_then(|(text, _)| RemovalTarget::named(&text).ok());
        match content {
            Some(content) if is_blocked => self.suggest_unblock(report, &content),
            Some(content) => report.suggest_command(
                "If the edge has content.only = \"pinned\", pin the content",
                format!("wcdn cache pins create --wait {content}"),
            ),
            None if is_blocked => report.suggest_command("Find the block", "wcdn blocks list"),
            None => {}
        }
    }

    fn suggest_unblock(&self, report: &mut Report, content: &RemovalTarget) {
        let mut command = format!("wcdn blocks delete --wait {content}");
        if let ContentId::Patch(patch) = content.id()
            && self
                .urls
                .records
                .log
                .state()
                .read()
                .blocks()
                .contains(&ContentId::Blob(patch.quilt()))
        {
            report.note("The block covers the whole batch that stores the file.");
            command = format!("{command} {}", patch.quilt());
        }
        let text =
            "Read the reason in `wcdn blocks list`. If it no longer applies, remove the block";
        report.suggest_command(text, command);
    }

    /// Explains a suspension or a traffic cap, if the edge reported one. Several can apply at once.
    pub(super) async fn explain_limits(
        &self,
        report: &mut Report,
        vault: &Vault,
    ) -> Result<(), Refusal> {
        if report.routed.code != "SUSPENDED" && !report.routed.code.ends_with("_TRAFFIC_CAP") {
            return Ok(());
        }
        let store = self.store;
        let owner = &vault.settings.owner;
        let mut limits = store.in_time(store.list_limits(&self.scope, owner, now_ms())).await?;
        limits.retain(|it| it.kind == "owner" && it.name == *owner);
        let scope = VaultScope::Only { owners: Vec::new(), vaults: vec![vault.id.clone()] };
        limits.extend(store.in_time(store.list_limits(&scope, owner, now_ms())).await?);
        for Limits { kind, name, .. } in limits.iter().filter(|it| it.suspended_at_ms > 0) {
            let text = format!("The {kind} {name:?} is suspended. `wcdn usage` shows the reason.");
            report.cause("SUSPENDED", text);
            let command = format!("wcdn {kind}s resume --wait {}", last_argument(name));
            report.suggest_command("As an operator, lift the suspension", command);
        }
        for subject in &limits {
            explain_cap(report, subject, "an operator's", subject.operator_cap_bytes);
            explain_cap(report, subject, "the tenant's", subject.tenant_cap_bytes);
        }
        Ok(())
    }
}

fn explain_cap(report: &mut Report, subject: &Limits, set_by: &str, cap_bytes: u64) {
    let Limits { kind, name, traffic_bytes, .. } = subject;
    if !(1..=*traffic_bytes).contains(&cap_bytes) {
        return;
    }
    let text =
        format!("The {kind} {name:?} has reached its monthly traffic cap. See `wcdn usage`.");
    report.cause("TRAFFIC_CAP", text);
    report.suggest_command(
        format!("With {set_by} API key, remove the cap, or replace 0 with a higher one"),
        format!("wcdn {kind}s limit --traffic 0 --wait {}", last_argument(name)),
    );
}
