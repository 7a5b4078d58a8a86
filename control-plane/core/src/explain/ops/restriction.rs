//! Blocks, pins, suspensions and traffic caps.

use wcdn_proto::{ByteSize, ContentId, RemovalTarget, pb::admin::v1::Limits};
use wcdn_store::{
    now_ms,
    vaults::model::{Vault, VaultScope},
};

use super::{Explainer, report::Report, shell::last_argument};
use crate::{auth::Operation, fleet::urls::UrlRestrictions, refusal::Refusal};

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
        // Under "names", a pin changes nothing, and the edge's message already names the URL to use.
        let needs_pin = UrlRestrictions::of(&self.urls.nodes).pinned_only;
        match content {
            Some(content) if is_blocked => self.explain_block(report, &content).await,
            Some(content) if needs_pin => report.suggest_command(
                "If the edge has content.only = \"pinned\", pin the content",
                format!("wcdn cache pins create --wait {content}"),
            ),
            None if is_blocked => report.suggest_command("Find the block", "wcdn blocks list"),
            _ => {}
        }
    }

    async fn explain_block(&self, report: &mut Report, content: &RemovalTarget) {
        let mut blocked = content.id();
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
            blocked = ContentId::Blob(patch.quilt());
        }
        if self.caller.may(Operation::ListBlocks).is_ok()
            && let Ok(Some(reason)) = self.store.in_time(self.store.block_reason(blocked)).await
        {
            report.note(describe_reason("block", &reason));
        }
        report.suggest_command("If the block no longer applies, remove it", command);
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
        // Reasons and amounts need the same scope as in `wcdn usage`.
        let shows_usage = self.caller.may(Operation::GetUsageSummary).is_ok();
        for Limits { kind, name, reason, .. } in limits.iter().filter(|it| it.suspended_at_ms > 0) {
            report.cause("SUSPENDED", format!("The {kind} {name:?} is suspended."));
            if shows_usage {
                report.note(describe_reason(&format!("{kind}'s suspension"), reason));
            }
            let command = format!("wcdn {kind}s resume --wait {}", last_argument(name));
            report.suggest_command("As an operator, lift the suspension", command);
        }
        for subject in &limits {
            explain_cap(report, subject, "an operator's", subject.operator_cap_bytes, shows_usage);
            explain_cap(report, subject, "the tenant's", subject.tenant_cap_bytes, shows_usage);
        }
        Ok(())
    }
}

fn describe_reason(restriction: &str, reason: &str) -> String {
    match reason {
        "" => format!("No reason was given for the {restriction}."),
        _ => format!("Reason for the {restriction}: {reason:?}."),
    }
}

fn explain_cap(
    report: &mut Report,
    subject: &Limits,
    set_by: &str,
    cap_bytes: u64,
    shows_usage: bool,
) {
    let Limits { kind, name, traffic_bytes, .. } = subject;
    if !(1..=*traffic_bytes).contains(&cap_bytes) {
        return;
    }
    let text = format!("The {kind} {name:?} has reached its monthly traffic cap.");
    report.cause("TRAFFIC_CAP", text);
    if shows_usage {
        let cap = ByteSize::new(cap_bytes);
        let used = ByteSize::new(*traffic_bytes);
        let percent = traffic_bytes.saturating_mul(100) / cap_bytes;
        report.note(format!("The cap is {cap}, and this month's traffic is {used} ({percent} %)."));
    }
    report.suggest_command(
        format!("With {set_by} API key, change the cap. 0 removes the cap; to raise it instead, give a size such as 500GiB"),
        format!("wcdn {kind}s limit --traffic 0 --wait {}", last_argument(name)),
    );
}
