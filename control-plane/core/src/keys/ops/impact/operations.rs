//! The access that each operation can leave behind. A new operation does not compile until it is listed here.
//!
//! If it reveals a secret, or creates something that acts for the caller or lets them in, it needs an `ImpactKind`.

use std::collections::BTreeSet;

use wcdn_store::keys::impact::{ImpactKind as Kind, reported_kinds};

use crate::auth::Operation;

#[rustfmt::skip]
fn leaves(operation: Operation) -> &'static [Kind] {
    use Operation::*;
    match operation {
        CreateHook => &[Kind::Hook, Kind::HookSecret],
        SetChannel => &[Kind::AlertChannel],
        CreateKey => &[Kind::ChildKey],
        RotateKey | GetS3Credentials => &[Kind::KeySecret],
        TransferKey => &[Kind::Webhook, Kind::Hook],
        FinishSignIn | PollLogin | ExchangeToken | ApproveLogin => &[Kind::Session],
        CreateTrustRule => &[Kind::TrustRule],
        CreateWebhook => &[Kind::Webhook, Kind::WebhookSecret],
        RotateWebhookSecret | UpdateWebhook => &[Kind::WebhookSecret],
        CreateVault | ListVaultSecrets | AddVaultSecret | SealVaultSecrets => &[Kind::VaultKeys],
        ExportCatalog | ExportFileKey => &[Kind::FileKeys],
        CreateUploadUrl => &[Kind::UploadUrls],
        FollowAddress => &[Kind::Follow],
        UpdateSite => &[Kind::SitePassword, Kind::PreviewPassword],
        CreateDeploy => &[Kind::RulePasswords],
        AddDomain => &[Kind::Domain],
        SetDomainCertificate => &[Kind::Certificate],
        SetMember => &[Kind::Member],
        CreateInvitation => &[Kind::Invitation, Kind::Member],
        AcceptInvitation => &[Kind::Membership],
        CreateLink => &[Kind::SignedUrls, Kind::UnattributedUrls],
        GetLinkSecret => &[Kind::SigningSecret],
        Purge | Explain | ExplainUrl | GetReceipt | WatchReceipt | Barrier | Block | Unblock | ImportBlocks | ListBlocks
        | ListHooks | DeleteHook | Pin | Unpin | ListPins | WatchPins | Preload | WatchPreload | ListNodes | CordonNode
        | ForgetNode | ListRegions | DrainRegion | ResumeRegion | GetStatus | GetOrigins | SetOrigins | GetOriginHealth
        | ProbeOrigins | RefreshOrigins | TailEvents | Diagnose | ListAlerts | AcknowledgeExpiry | ListRules | SetRule |
        DeleteRule | ListChannels | DeleteChannel | TestChannel | CreateSilence | ListSilences | DeleteSilence |
        ListKeys | GetKey | UpdateKey | RevokeKey | GetKeyImpact | GetCaller | GetSignInOptions | StartSignIn |
        StartLogin | GetLogin | ListSessions | RevokeSession | ListPeople | GetPersonImpact | OffboardPerson |
        RestorePerson | ListTrustRules | DeleteTrustRule | GetTraffic | ListTop | GetUsage | WatchTraffic | ListAudit |
        ExportAudit | GetWebhook | ListWebhooks | DeleteWebhook | TestWebhook | ListDeliveries |
        ResendDelivery | SendEvent | GetVault | ListVaults | UpdateVault | EmptyVault | DeleteVault | GetKeepWarm |
        SetKeepWarm | ListReservedNames | ReleaseReservedName | UploadFile | GetUpload | EstimateCost | RetryUploads |
        GetFile | ListFiles | UpdateFile | ListVersions | UseVersion | DeleteVersion | TrashFiles | RestoreFiles |
        GetFollow | ListSkippedBlobs | UnfollowAddress |
        ListExposedFiles | ReviewUpload | ReviewDeploy |
        DeleteFiles | WatchFile | CreateSite | GetSite | ListSites | DeleteSite | GetDeploy | ListDeploys |
        ListDeployFiles | PublishDeploy | RollBackSite | DeleteDeploy | CreateTenant | ListTenants | GetTenant |
        DeleteTenant | Suspend | Resume | SetLimits | GetUsageSummary | ReserveSiteName | ListWalrusSites |
        RefreshWalrusSites | PreloadWalrusSite | ListDomains | CheckDomain | RemoveDomain | BeginImport | GetImport |
        ListImports | ListImportFiles | StopImport | ImportFiles | ImportCatalog | ListMembers | RemoveMember |
        ListInvitations | DeleteInvitation | RotateLinkKey | ListUploadUrls | GetUploadUrl | RevokeUploadUrl => &[],
    }
}

#[test]
fn offboarding_looks_for_everything_that_an_operation_leaves_behind() {
    let left: BTreeSet<Kind> = Operation::ALL.iter().flat_map(|it| leaves(*it)).copied().collect();
    let found_by_core = [Kind::ChildKey, Kind::TrustRule, Kind::AlertChannel];
    assert_eq!(left, reported_kinds().chain(found_by_core).collect());
}
