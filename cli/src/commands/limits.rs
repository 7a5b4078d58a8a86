//! The `suspend`, `resume` and `limit` subcommands of `wcdn sites`, `wcdn vaults` and `wcdn tenants`.

use wcdn_json::tenants::ChangedLimits;
use wcdn_proto::{
    ByteSize,
    pb::admin::v1::{
        Change, LimitSubject, Limits, ResumeRequest, SetLimitsRequest, SuspendRequest,
    },
};

use super::{propagation, usage};
use crate::{
    args::{
        WaitArgs,
        keep_warm::WarmAllowance,
        tenants::{CapArgs, OwnerLimitArgs, SuspendArgs},
    },
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain},
    text,
};

const LABEL: &str = "the limits";

/// The kind of subject that a command names.
#[derive(Debug, Clone, Copy)]
pub(super) enum Kind {
    Site,
    Vault,
    Owner,
}

impl Kind {
    fn subject(self, name: String) -> Option<LimitSubject> {
        let none = LimitSubject::default();
        Some(match self {
            Self::Site => LimitSubject { site: name, ..none },
            Self::Vault => LimitSubject { vault: name, ..none },
            Self::Owner => LimitSubject { owner: name, ..none },
        })
    }
}

pub(super) async fn suspend(
    client: &mut Client,
    output: &Output,
    kind: Kind,
    name: String,
    SuspendArgs { wait, reason }: SuspendArgs,
) -> Result<CommandOutcome, Failure> {
    let request = SuspendRequest { subject: kind.subject(name), reason };
    let rpc = async |admin: &mut Admin, request| admin.tenants.suspend(request).await;
    let response = client.call(LABEL, request, rpc).await?;
    if !output.is_quiet() {
        complain(
            "note: the blob URLs of imported content, and of content that another vault has, can keep working",
        );
    }
    report(client, output, response.limits, response.change, &wait).await
}

pub(super) async fn resume(
    client: &mut Client,
    output: &Output,
    kind: Kind,
    name: String,
    wait: WaitArgs,
) -> Result<CommandOutcome, Failure> {
    let request = ResumeRequest { subject: kind.subject(name) };
    let rpc = async |admin: &mut Admin, request| admin.tenants.resume(request).await;
    let response = client.call(LABEL, request, rpc).await?;
    report(client, output, response.limits, response.change, &wait).await
}

pub(super) async fn limit(
    client: &mut Client,
    output: &Output,
    kind: Kind,
    name: String,
    CapArgs { wait, traffic }: CapArgs,
    owner: Option<OwnerLimitArgs>,
) -> Result<CommandOutcome, Failure> {
    let OwnerLimitArgs { budget, warm_allowance } = owner.unwrap_or_default();
    let warm_allowance_bytes = warm_allowance.and_then(WarmAllowance::bytes);
    let request = SetLimitsRequest {
        subject: kind.subject(name),
        traffic_cap_bytes: traffic.map(ByteSize::bytes),
        max_frost_per_day: budget,
        warm_allowance_bytes,
        default_warm_allowance: warm_allowance == Some(WarmAllowance::Default),
        revisions: Vec::new(),
    };
    let rpc = async |admin: &mut Admin, request| admin.tenants.set_limits(request).await;
    let response = client.call(LABEL, request, rpc).await?;
    let stored = response.limits.as_ref().and_then(|limits| limits.warm_allowance_bytes);
    if warm_allowance_bytes.is_some() && stored.is_none() {
        let told = "the control plane ignored --warm-allowance; upgrade it";
        return Err(Failure::Declined { told: told.to_owned() });
    }
    report(client, output, response.limits, response.change, &wait).await
}

async fn report(
    client: &mut Client,
    output: &Output,
    limits: Option<Limits>,
    change: Option<Change>,
    wait: &WaitArgs,
) -> Result<CommandOutcome, Failure> {
    let (limits, change) = client.present(LABEL, limits.zip(change), "no change")?;
    let show = |_: Option<&Change>| match () {
        () if output.is_json() => {
            let change = change.clone().into();
            output.document(&ChangedLimits { limits: limits.into(), change })
        }
        () if output.is_quiet() => output.line(&text::plain(&change.id)),
        () => output.table(&usage::limits_table(&[limits])),
    };
    propagation::report_change(client, output, Some(change.clone()), wait, show).await
}
