//! The `Diagnose` operation.

use tokio::time::Instant;
use wcdn_proto::{BlobId, pb::admin::v1 as admin};
use wcdn_store::audit::model::{AuditCategory, AuditDraft};

use super::provider;
use crate::{
    auth::{Caller, Operation},
    committee::CommitteeTracker,
    doctor::{Deployment, Doctor},
    fleet::Nodes,
    jobs::Jobs,
    origins::Monitor,
    records::Records,
    refusal::Refusal,
    renewal::RenewalPlanner,
    sign_in::{SignIn, ops::holder_keys::check_roles},
};

#[allow(
    clippy::too_many_arguments,
    reason = "the operation table passes each component separately"
)]
pub async fn diagnose(
    doctor: &Doctor,
    records: &Records,
    nodes: &Nodes,
    health: &Monitor,
    committees: &CommitteeTracker,
    planner: &RenewalPlanner,
    jobs: &Jobs,
    sign_in: &SignIn,
    caller: &Caller,
    request: admin::DiagnoseRequest,
) -> Result<admin::DiagnoseResponse, Refusal> {
    let blob = Some(request.blob_id).filter(|id| !id.is_empty()).map(|id| id.parse::<BlobId>());
    let blob = blob.transpose().map_err(|error| Refusal::invalid("blob_id", error.to_string()))?;
    let draft = AuditDraft::new_successful(
        AuditCategory::Operation,
        const { Operation::Diagnose.audit_action() },
        caller.author(),
    );
    records.audit.note_often(draft, Instant::now());
    let Records { store, log, master_key, .. } = records;
    let deployment =
        Deployment { store, log, master_key, nodes, health, committees, planner, jobs };
    let roles = Box::pin(check_roles(records, sign_in)).await;
    let (checks, provider) = tokio::join!(
        Box::pin(doctor.run(deployment, blob)),
        Box::pin(provider::check(store, sign_in, roles))
    );
    Ok(admin::DiagnoseResponse { checks: checks?.into_iter().chain(provider).collect() })
}
