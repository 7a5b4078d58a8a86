//! The operation table: one row for each method of `wcdn.admin.v1`. Every column is required.
//!
//! - **Scopes.** The API key needs any one of them. With `[]`, every valid key is accepted, or every caller if the
//!   operation [is public](Operation::is_public).
//! - **Vault role.** With `-`, keys that are restricted to vaults or owners are rejected. Otherwise they are accepted,
//!   and need at least this [`Role`] in a vault that is shared with them.
//! - **Audit action.** The [`AuditAction`] that records the operation, or `-` if it has none. Code in this crate reads
//!   it from the row. The store cannot, so an entry that is written inside a transaction names the same constant.
//! - **REST endpoints.** Their OpenAPI operation IDs, each with the statuses that it returns in addition to the common
//!   ones. `+ idempotent` documents the `Idempotency-Key` header. With `[]`, the operation is gRPC only.

use wcdn_proto::Scope;
use wcdn_store::{audit::model::AuditAction, members::model::Role};

use super::{RestEndpoint, Row};

operations! {
    // Operation        Scopes                       Vault role  Audit action         REST endpoints

    // Purge
    Purge               [CachePurge]                 Contributor PURGE                [purge(404, 409) + idempotent,
                                                                                       purgeOne(409) + idempotent];
    Explain             [CacheRead]                  -           -                    [explain, getBlob];
    ExplainUrl          [FilesRead]                  Viewer      -                    [explainUrl];
    GetReceipt          [CacheRead, CachePurge,
                         BlocksWrite, PinsWrite,
                         OriginsWrite, FilesWrite,
                         KeysAdmin, NodesAdmin,
                         SitesPreview]               Owner       -                    [getReceipt(404), getPurge(404)];
    WatchReceipt        [CacheRead, CachePurge,
                         BlocksWrite, PinsWrite,
                         OriginsWrite, FilesWrite,
                         KeysAdmin, NodesAdmin,
                         SitesPreview]               Owner       -                    [];
    Barrier             [NodesAdmin]                 -           BARRIER              [barrier];
    Block               [BlocksWrite]                -           BLOCK                [block(409) + idempotent];
    Unblock             [BlocksWrite]                -           UNBLOCK              [unblock(409) + idempotent];
    ImportBlocks        [BlocksWrite]                -           BLOCK                [importBlocks(409)];
    ListBlocks          [BlocksRead]                 -           -                    [listBlocks];
    CreateHook          [HooksAdmin]                 -           HOOK_CREATE          [createHook(409)];
    ListHooks           [HooksAdmin]                 -           -                    [listHooks];
    DeleteHook          [HooksAdmin]                 -           HOOK_DELETE          [deleteHook(404)];

    // Fleet
    Pin                 [PinsWrite]                  -           PIN                  [pin(409) + idempotent];
    Unpin               [PinsWrite]                  -           UNPIN                [unpin(409) + idempotent];
    ListPins            [PinsRead]                   -           -                    [listPins, getPin(404)];
    WatchPins           [PinsRead]                   -           -                    [];
    Preload             [CachePreload]               -           PRELOAD              [preload(409)];
    WatchPreload        [CachePreload, CacheRead]    -           -                    [getPreload(404)];
    ListNodes           [NodesRead]                  -           -                    [listNodes];
    // Uncordoning is the same operation, and is recorded as `NODE_UNCORDON`.
    CordonNode          [NodesAdmin]                 -           NODE_CORDON          [cordonNode(404), uncordonNode(404)];
    ForgetNode          [NodesAdmin]                 -           NODE_FORGET          [forgetNode(404, 409)];
    ListRegions         [NodesRead]                  -           -                    [listRegions];
    DrainRegion         [NodesAdmin]                 -           REGION_DRAIN         [drainRegion(404, 409)];
    ResumeRegion        [NodesAdmin]                 -           REGION_RESUME        [resumeRegion(404)];
    GetStatus           [NodesRead]                  -           -                    [getStatus];

    // Origins
    GetOrigins          [OriginsRead]                -           -                    [getOrigins(304)];
    SetOrigins          [OriginsWrite]               -           ORIGINS              [setOrigins(412, 428)];
    GetOriginHealth     [OriginsRead]                -           -                    [getOriginHealth];
    ProbeOrigins        [OriginsWrite]               -           ORIGINS_PROBE        [probeOrigins];
    RefreshOrigins      [OriginsWrite]               -           ORIGINS              [refreshOrigins(409, 412)];

    // Log
    TailEvents          [EventsRead]                 -           -                    [listEvents(410),
                                                                                       liveEvents(410),
                                                                                       socketEvents(410, 426)];

    // Doctor
    Diagnose            [NodesAdmin]                 -           DOCTOR_RUN           [diagnose];

    // Alerts
    ListAlerts          [AnalyticsRead]              -           -                    [listAlerts];
    AcknowledgeExpiry   [NodesAdmin]                 -           ALERT_ACKNOWLEDGE    [acknowledgeExpiry];
    ListRules           [AnalyticsRead]              -           -                    [listRules];
    SetRule             [NodesAdmin]                 -           ALERT_RULE_SET       [createRule(409),
                                                                                       updateRule(404, 409, 412, 428)];
    DeleteRule          [NodesAdmin]                 -           ALERT_RULE_DELETE    [deleteRule(404)];
    ListChannels        [AnalyticsRead]              -           -                    [listChannels];
    SetChannel          [NodesAdmin]                 -           ALERT_CHANNEL_SET    [createChannel(409),
                                                                                       updateChannel(404, 412, 428)];
    DeleteChannel       [NodesAdmin]                 -           ALERT_CHANNEL_DELETE [deleteChannel(404, 409)];
    TestChannel         [NodesAdmin]                 -           -                    [testChannel(404)];
    CreateSilence       [NodesAdmin]                 -           SILENCE_CREATE       [createSilence(404, 409)];
    ListSilences        [AnalyticsRead]              -           -                    [listSilences];
    DeleteSilence       [NodesAdmin]                 -           SILENCE_DELETE       [deleteSilence(404)];

    // Keys
    CreateKey           [KeysAdmin]                  -           KEY_CREATE           [createKey(409)];
    ListKeys            [KeysAdmin]                  -           -                    [listKeys];
    GetKey              [KeysAdmin]                  -           -                    [getKey(304, 404)];
    UpdateKey           [KeysAdmin]                  -           KEY_UPDATE           [updateKey(404, 409, 412, 428)];
    RotateKey           [KeysAdmin]                  -           KEY_ROTATE           [rotateKey(404, 409, 412) + idempotent];
    RevokeKey           [KeysAdmin]                  -           KEY_REVOKE           [revokeKey(404, 409, 412)];
    GetKeyImpact        [KeysAdmin]                  -           -                    [getKeyImpact(404)];
    TransferKey         [KeysAdmin]                  -           KEY_TRANSFER         [transferKey(404, 409)];
    GetCaller           []                           Owner       -                    [getCaller, signIn];
    // Every key may read its own credentials. The operation checks access to those of other keys.
    GetS3Credentials    []                           Owner       KEY_S3_CREDENTIALS   [getS3Credentials(404, 409)];

    // Sign-in
    GetSignInOptions    []                           -           -                    [getSignInOptions];
    StartSignIn         []                           -           -                    [startSignIn(409)];
    FinishSignIn        []                           -           SESSION_CREATE       [finishSignIn(409)];
    StartLogin          []                           -           -                    [startLogin(409)];
    PollLogin           []                           -           SESSION_CREATE       [pollLogin(404, 409)];
    ExchangeToken       []                           -           SESSION_CREATE       [exchangeToken(404, 409)];
    GetLogin            []                           Owner       -                    [getLogin(404)];
    ApproveLogin        []                           Owner       LOGIN_APPROVE        [approveLogin(404)];

    // Team
    // Everybody may manage their own sessions. The operations check access to those of others.
    ListSessions        []                           Owner       -                    [listSessions];
    RevokeSession       []                           Owner       SESSION_REVOKE       [revokeSession(404, 409)];
    ListPeople          [KeysAdmin]                  -           -                    [listPeople];
    GetPersonImpact     [KeysAdmin]                  -           -                    [getPersonImpact(404)];
    OffboardPerson      [KeysAdmin]                  -           PERSON_OFFBOARD      [offboardPerson(404)];
    RestorePerson       [KeysAdmin]                  -           PERSON_RESTORE       [restorePerson(404)];
    CreateTrustRule     [KeysAdmin]                  -           KEY_CREATE           [createTrustRule(409)];
    ListTrustRules      [KeysAdmin]                  -           -                    [listTrustRules];
    DeleteTrustRule     [KeysAdmin]                  -           KEY_REVOKE           [deleteTrustRule(404, 409)];

    // Analytics
    GetTraffic          [AnalyticsRead]              Owner       -                    [getTraffic(404), getDailyReport];
    ListTop             [AnalyticsRead]              Owner       -                    [listTop(404)];
    GetUsage            [AnalyticsRead]              Owner       -                    [getUsage];
    WatchTraffic        [AnalyticsRead]              -           -                    [watchTraffic];

    // Audit
    ListAudit           [AuditRead]                  -           -                    [listAudit];
    ExportAudit         [AuditRead]                  -           AUDIT_EXPORT         [exportAudit];

    // Webhooks
    // A member who can read files may subscribe to their events.
    CreateWebhook       [HooksAdmin]                 Viewer      WEBHOOK_CREATE       [createWebhook(404, 409)];
    GetWebhook          [HooksAdmin]                 Owner       -                    [getWebhook(404)];
    ListWebhooks        [HooksAdmin]                 Owner       -                    [listWebhooks];
    UpdateWebhook       [HooksAdmin]                 Viewer      WEBHOOK_UPDATE       [updateWebhook(404, 409, 412)];
    DeleteWebhook       [HooksAdmin]                 Owner       WEBHOOK_DELETE       [deleteWebhook(404)];
    RotateWebhookSecret [HooksAdmin]                 Owner       WEBHOOK_ROTATE       [rotateWebhookSecret(404)];
    TestWebhook         [HooksAdmin]                 Owner       -                    [testWebhook(404)];
    ListDeliveries      [HooksAdmin]                 Owner       -                    [listDeliveries(404)];
    ResendDelivery      [HooksAdmin]                 Owner       -                    [resendDelivery(404)];
    SendEvent           [HooksAdmin]                 Contributor EVENT_SEND           [sendEvent(404)];

    // Vaults
    CreateVault         [FilesWrite]                 Owner       VAULT_CREATE         [createVault(409)];
    GetVault            [FilesRead]                  Viewer      -                    [getVault(404)];
    ListVaults          [FilesRead]                  Viewer      -                    [listVaults];
    UpdateVault         [FilesWrite]                 Owner       VAULT_UPDATE         [updateVault(404, 409, 412, 428)];
    EmptyVault          [FilesWrite]                 Owner       FILE_DELETE          [emptyVault(404, 409)];
    DeleteVault         [FilesWrite]                 Owner       VAULT_DELETE         [deleteVault(404, 409, 412)];
    ExportCatalog       [FilesWrite]                 Owner       VAULT_EXPORT         [exportCatalog(404)];
    GetKeepWarm         [FilesRead]                  Viewer      -                    [getKeepWarm(404)];
    SetKeepWarm         [FilesWrite]                 Owner       VAULT_UPDATE         [setKeepWarm(404, 412)];
    ListReservedNames   [FilesRead]                  -           -                    [listReservedNames];
    ReleaseReservedName [FilesWrite]                 -           VAULT_RELEASE_NAME   [releaseReservedName(404)];

    // Uploads
    UploadFile          [FilesUpload, SitesPreview]  Contributor FILE_UPLOAD          [uploadFiles(404, 409, 422, 507)];
    GetUpload           [FilesUpload, SitesPreview]  Contributor -                    [getUpload(404, 409, 410, 422, 423)];
    ReviewUpload        [FilesUpload]                Contributor -                    [reviewUpload(404, 409)];
    CreateUploadUrl     [FilesUpload]                Contributor UPLOAD_URL_CREATE    [createUploadUrl(404)];
    // Every key may manage its own URLs. The operations check access to those of other keys.
    ListUploadUrls      [FilesUpload]                Contributor -                    [listUploadUrls(404)];
    GetUploadUrl        [FilesUpload]                Contributor -                    [getUploadUrl(404)];
    RevokeUploadUrl     [FilesUpload]                Contributor UPLOAD_URL_REVOKE    [revokeUploadUrl(404, 409)];

    // Publishing
    EstimateCost        [FilesUpload, SitesPreview]  Contributor -                    [estimateCost(404)];
    RetryUploads        [FilesWrite]                 Contributor FILE_RETRY           [retryUploads(404),
                                                                                       retryFile(404, 409)];

    // Files
    GetFile             [FilesRead]                  Viewer      -                    [getFile(404)];
    ListFiles           [FilesRead]                  Viewer      -                    [listFiles(404)];
    ListExposedFiles    [FilesRead]                  Viewer      -                    [listExposedFiles(404)];
    UpdateFile          [FilesWrite]                 Contributor FILE_UPDATE          [updateFile(404, 409, 412, 428)];
    ListVersions        [FilesRead]                  Viewer      -                    [listVersions(404)];
    UseVersion          [FilesWrite]                 Contributor FILE_USE             [useVersion(404, 409)];
    DeleteVersion       [FilesWrite]                 Owner       FILE_DELETE_VERSION  [deleteVersion(404, 409)];
    ExportFileKey       [FilesWrite]                 Owner       FILE_EXPORT_KEY      [exportFileKey(404)];
    TrashFiles          [FilesWrite]                 Contributor FILE_TRASH           [trashFiles, trashFile(404, 409)];
    RestoreFiles        [FilesWrite]                 Contributor FILE_RESTORE         [restoreFiles, restoreFile(404, 409)];
    DeleteFiles         [FilesWrite]                 Owner       FILE_DELETE          [deleteFiles(409), deleteFile(404, 409, 412)];
    WatchFile           [FilesRead]                  Viewer      -                    [];

    // Sites
    CreateSite          [FilesWrite]                 Owner       SITE_CREATE          [createSite(409)];
    GetSite             [FilesRead, SitesPreview]    Viewer      -                    [getSite(404)];
    ListSites           [FilesRead, SitesPreview]    Viewer      -                    [listSites];
    UpdateSite          [FilesWrite]                 Owner       SITE_UPDATE          [updateSite(404, 412)];
    DeleteSite          [FilesWrite]                 Owner       SITE_DELETE          [deleteSite(404, 409)];
    CreateDeploy        [FilesWrite, SitesPreview]   Contributor -                    [createDeploy(404, 409)];
    ReviewDeploy        [FilesWrite, SitesPreview]   Contributor -                    [reviewDeploy(404)];
    GetDeploy           [FilesRead, SitesPreview]    Viewer      -                    [getDeploy(404)];
    ListDeploys         [FilesRead, SitesPreview]    Viewer      -                    [listDeploys(404)];
    ListDeployFiles     [FilesRead, SitesDeploy]     Viewer      -                    [listDeployFiles(404)];
    // A preview is recorded as `SITE_PREVIEW`.
    PublishDeploy       [FilesWrite, SitesPreview]   Contributor SITE_DEPLOY          [publishDeploy(404, 409)];
    RollBackSite        [FilesWrite, SitesDeploy]    Contributor SITE_ROLLBACK        [rollBackSite(404, 409)];
    DeleteDeploy        [FilesWrite]                 Owner       SITE_DEPLOY_DELETE   [deleteDeploy(404, 409)];

    // Tenants
    CreateTenant        [FilesWrite, KeysAdmin]      -           TENANT_CREATE        [createTenant(409)];
    ListTenants         [FilesRead, KeysAdmin]       Viewer      -                    [listTenants];
    GetTenant           [FilesRead, KeysAdmin]       Viewer      -                    [getTenant(404)];
    DeleteTenant        [KeysAdmin]                  -           TENANT_DELETE        [deleteTenant(404, 409)];
    Suspend             [BlocksWrite]                -           TENANT_SUSPEND       [suspend(404)];
    Resume              [BlocksWrite]                -           TENANT_RESUME        [resume(404)];
    SetLimits           [FilesWrite]                 Owner       TENANT_LIMIT         [setLimits(404, 412)];
    GetUsageSummary     [AnalyticsRead]              Owner       -                    [getUsageSummary(404)];
    ReserveSiteName     [FilesWrite]                 -           SITE_RESERVE_NAME    [reserveName(409)];

    // Walrus Sites
    ListWalrusSites     [FilesRead]                  -           -                    [listWalrusSites];
    RefreshWalrusSites  [CachePurge]                 -           WALRUS_SITE_REFRESH  [refreshWalrusSites(404, 409)];
    PreloadWalrusSite   [CachePreload]               -           PRELOAD              [preloadWalrusSite(404, 409)];

    // Domains
    AddDomain           [FilesWrite]                 Owner       DOMAIN_ADD           [addDomain(404, 409), addVaultDomain(404, 409)];
    ListDomains         [FilesRead]                  Viewer      -                    [listDomains(404)];
    CheckDomain         [FilesWrite]                 Owner       -                    [checkDomain(404, 409), checkVaultDomain(404, 409)];
    SetDomainCertificate [FilesWrite]                 Owner       DOMAIN_CERTIFICATE   [setDomainCertificate(404, 409),
                                                                                       deleteDomainCertificate(404, 409),
                                                                                       setVaultDomainCertificate(404, 409),
                                                                                       deleteVaultDomainCertificate(404, 409)];
    RemoveDomain        [FilesWrite]                 Owner       DOMAIN_REMOVE        [removeDomain(404), removeVaultDomain(404)];

    // Following
    FollowAddress       [FilesWrite]                 Owner       VAULT_FOLLOW         [followAddress(404, 409)];
    GetFollow           [FilesRead]                  Viewer      -                    [getFollow(404)];
    ListSkippedBlobs    [FilesRead]                  Viewer      -                    [listSkippedBlobs(404)];
    UnfollowAddress     [FilesWrite]                 Owner       VAULT_UNFOLLOW       [unfollowAddress(404)];

    // Imports
    BeginImport         [FilesWrite]                 -           IMPORT_BEGIN         [beginImport];
    GetImport           [FilesRead]                  -           -                    [getImport(404)];
    ListImports         [FilesRead]                  -           -                    [listImports];
    ListImportFiles     [FilesRead]                  -           -                    [listImportFiles(404)];
    StopImport          [FilesWrite]                 -           IMPORT_END           [stopImport(404)];
    ImportFiles         [FilesWrite]                 Contributor FILE_IMPORT          [importFiles(404)];
    ImportCatalog       [FilesWrite]                 Contributor FILE_IMPORT          [importCatalog(404, 409)];

    // Members
    ListMembers         [FilesWrite]                 Owner       -                    [listMembers(404)];
    SetMember           [FilesWrite]                 Owner       MEMBER_SET           [setMember(404, 409)];
    RemoveMember        [FilesWrite, FilesRead]      Owner       MEMBER_REMOVE        [removeMember(404)];
    CreateInvitation    [FilesWrite]                 Owner       INVITATION_CREATE    [createInvitation(404, 409)];
    ListInvitations     [FilesWrite]                 Owner       -                    [listInvitations(404)];
    DeleteInvitation    [FilesWrite]                 Owner       INVITATION_DELETE    [deleteInvitation(404)];
    AcceptInvitation    [FilesRead]                  Owner       INVITATION_ACCEPT    [acceptInvitation(404, 409)];
    ListVaultSecrets    [FilesRead, FilesUpload]     Viewer      -                    [listVaultSecrets(404)];
    AddVaultSecret      [FilesWrite]                 Owner       VAULT_ROTATE         [addVaultSecret(404, 409)];
    SealVaultSecrets    [FilesRead]                  Viewer      VAULT_SEAL           [sealVaultSecrets(404, 409)];

    // Signed URLs
    CreateLink          [FilesRead]                  Viewer      LINK_CREATE          [createLink(404)];
    GetLinkSecret       [FilesWrite]                 Owner       LINK_SECRET          [getLinkSecret(404)];
    RotateLinkKey       [FilesWrite]                 Owner       LINK_ROTATE          [rotateLinkKey(404)];
}
