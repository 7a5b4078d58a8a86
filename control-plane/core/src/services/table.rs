//! The function that implements each operation, for both REST and gRPC.
//!
//! A row passes the named fields of `Services` to the function, followed by the caller and the request. The rows must cover the
//! operation table, or this file does not compile.

use wcdn_proto::pb::admin::v1 as admin;

use crate::{
    alerts, analytics, audit,
    auth::Operation,
    doctor, domains, explain, files, fleet,
    fleet::ops::{pins, preloads, regions},
    follows, imports, keep_warm, keys, log, members, origins,
    origins::ops::health,
    publishing, purge,
    purge::ops::{blocks, hooks, receipts},
    s3::credentials,
    sign_in::ops::{browser, exchange, logins, people, sessions, trust_rules},
    signed_urls, sites,
    sites::ops::{deploys, publish},
    status, tenants, uploads, vaults,
    vaults::ops::reserved_names,
    walrus_sites, webhooks,
};

handlers! {
    // AdminService
    Purge                   => purge::ops::purge(records, urls).await;
    Block                   => purge::ops::block(records, urls, block_matcher).await;
    Unblock                 => purge::ops::unblock(records, urls).await;
    ImportBlocks            => blocks::import(records, urls).await;
    ListBlocks              => blocks::list(records).await;
    Pin                     => purge::ops::pin(records, urls).await;
    Unpin                   => purge::ops::unpin(records, urls).await;
    ListPins                => pins::list(records, nodes).await;
    WatchPins               => pins::watch(records, nodes, streams, urls).await as stream;
    Preload                 => preloads::begin(records, nodes, urls).await;
    WatchPreload            => preloads::watch(nodes, streams) as stream;
    Barrier                 => purge::ops::barrier(records).await;
    GetReceipt              => receipts::get(records, nodes).await;
    WatchReceipt            => receipts::watch(records, nodes, streams).await as stream;
    ListNodes               => fleet::ops::list(records, nodes, cordons, live_traffic);
    CordonNode              => fleet::ops::cordon(records, nodes, cordons, live_traffic).await;
    ForgetNode              => fleet::ops::forget(records, nodes).await;
    GetOrigins              => origins::ops::get(health);
    SetOrigins              => origins::ops::set(records, health).await;
    GetOriginHealth         => health::get(records, health).await;
    ProbeOrigins            => health::probe(records, health, streams) as stream;
    RefreshOrigins          => origins::ops::refresh(health).await;
    TailEvents              => log::ops::tail(records, streams).await as stream;
    Explain                 => fleet::ops::explain(records, nodes, urls).await;
    ExplainUrl              => explain::ops::url(urls, committees, health).await;
    GetStatus               => status::ops::get(records, status_sources, committees, doctor, jobs).await;

    // AlertService
    ListAlerts              => alerts::ops::list(records).await;
    AcknowledgeExpiry       => alerts::ops::acknowledge_expiry(records).await;
    ListRules               => alerts::ops::list_rules(alerting).await;
    SetRule                 => alerts::ops::set_rule(records).await;
    DeleteRule              => alerts::ops::delete_rule(records).await;
    ListChannels            => alerts::ops::list_channels(records, alerting).await;
    SetChannel              => alerts::ops::set_channel(records, alerting).await;
    DeleteChannel           => alerts::ops::delete_channel(records).await;
    TestChannel             => alerts::ops::test_channel(records, alerting).await;
    CreateSilence           => alerts::ops::create_silence(records, alerting).await;
    ListSilences            => alerts::ops::list_silences(records).await;
    DeleteSilence           => alerts::ops::delete_silence(records).await;

    // AnalyticsService
    GetTraffic              => analytics::ops::traffic(records, nodes, retention).await;
    ListTop                 => analytics::ops::tops(records, nodes, retention).await;
    GetUsage                => analytics::ops::query_usage(records, nodes).await;
    WatchTraffic            => analytics::ops::stream_live_traffic(live_traffic, streams) as stream;

    // AuditService
    ListAudit               => audit::ops::list(records).await;
    ExportAudit             => audit::ops::export(records, streams).await as stream;

    // DoctorService
    Diagnose                => doctor::ops::diagnose(doctor, records, nodes, health, committees, planner, jobs, sign_in).await;

    // DomainService
    AddDomain               => domains::ops::add(records, domains, walrus_sites, limits).await;
    ListDomains             => domains::ops::list(records, domains).await;
    CheckDomain             => domains::ops::check(records, domains).await;
    SetDomainCertificate    => domains::ops::set_certificate(records, domains).await;
    RemoveDomain            => domains::ops::remove(records, domains).await;

    // FileService
    GetUpload               => uploads::ops::get(records, intake, publishing, file_view).await;
    GetFile                 => files::ops::get(records, file_view).await;
    ListFiles               => files::ops::list(records, file_view).await;
    ListExposedFiles        => files::ops::exposed::list(records, publishing, file_view).await;
    UpdateFile              => files::ops::update(records, intake, file_view).await;
    ListVersions            => files::ops::list_file_versions(records, file_view).await;
    UseVersion              => files::ops::set_current_version(records, file_view).await;
    DeleteVersion           => files::ops::delete_version(records, file_view).await;
    ExportFileKey           => files::ops::export_key(records).await;
    TrashFiles              => files::ops::trash(records).await;
    RestoreFiles            => files::ops::restore(records).await;
    RetryUploads            => publishing::ops::requeue_retained_uploads(records).await;
    EstimateCost            => publishing::ops::estimate_cost(records, publishing, intake).await;
    ReviewUpload            => uploads::ops::review::review(records, sites, intake).await;
    DeleteFiles             => files::ops::delete(records, file_view).await;
    WatchFile               => files::ops::watch_file_status(records, file_view, streams).await as stream;

    // FollowService
    FollowAddress           => follows::ops::follow(records, importer).await;
    GetFollow               => follows::ops::get(records).await;
    ListSkippedBlobs        => follows::ops::list_skipped(records).await;
    UnfollowAddress         => follows::ops::unfollow(records).await;

    // ImportService
    BeginImport             => imports::ops::begin(records, importer).await;
    GetImport               => imports::ops::get(records).await;
    ListImports             => imports::ops::list(records).await;
    ListImportFiles         => imports::ops::files(records).await;
    StopImport              => imports::ops::stop(records).await;
    ImportFiles             => imports::ops::listed::import(records, importer, limits).await;
    ImportCatalog           => imports::ops::catalog::import(records, importer).await;

    // KeepWarmService
    GetKeepWarm             => keep_warm::ops::get(records, nodes).await;
    SetKeepWarm             => keep_warm::ops::set(records, nodes).await;

    // KeyService
    CreateKey               => keys::ops::create(records, access).await;
    ListKeys                => keys::ops::list(records, access).await;
    GetKey                  => keys::ops::get(records, access).await;
    UpdateKey               => keys::ops::update(records, access).await;
    RotateKey               => keys::ops::rotate(records, access).await;
    RevokeKey               => keys::ops::revoke(records, access).await;
    GetKeyImpact            => keys::ops::get_impact(records).await;
    TransferKey             => keys::ops::transfer_resources(records, access).await;
    GetCaller               => keys::ops::caller(records, access).await;
    GetS3Credentials        => credentials::get(s3, access).await;

    // MemberService
    ListMembers             => members::ops::list(records).await;
    SetMember               => members::ops::set(records).await;
    RemoveMember            => members::ops::remove(records).await;
    CreateInvitation        => members::ops::invite(records).await;
    ListInvitations         => members::ops::list_vault_invitations(records).await;
    DeleteInvitation        => members::ops::delete_invitation(records).await;
    AcceptInvitation        => members::ops::redeem_invitation(records).await;
    ListVaultSecrets        => members::ops::list_secrets(records).await;
    AddVaultSecret          => members::ops::add_secret(records).await;
    SealVaultSecrets        => members::ops::seal_secrets(records).await;

    // HookService
    CreateHook              => hooks::create(records, access).await;
    ListHooks               => hooks::list(records).await;
    DeleteHook              => hooks::delete(records).await;

    // LinkService
    CreateLink              => signed_urls::ops::create(records, access, file_view).await;
    GetLinkSecret           => signed_urls::ops::get_signing_secret(records, access, nodes, file_view).await;
    RotateLinkKey           => signed_urls::ops::rotate_signing_key(records).await;

    // RegionService
    ListRegions             => regions::list(nodes, cordons, region_drains).await;
    DrainRegion             => regions::drain(records, nodes, cordons, region_drains).await;
    ResumeRegion            => regions::resume(records, nodes, cordons, region_drains).await;

    // SignInService
    GetSignInOptions        => browser::options(sign_in);
    StartSignIn             => browser::start(sign_in, access).await;
    FinishSignIn            => browser::finish(records, sign_in, access).await;
    StartLogin              => logins::start(records, sign_in, access).await;
    PollLogin               => logins::poll(records, access).await;
    GetLogin                => logins::get(records, access).await;
    ApproveLogin            => logins::approve(records, access).await;
    ExchangeToken           => exchange::exchange(records, sign_in, access).await;

    // SiteService
    CreateSite              => sites::ops::create(records, sites, domains).await;
    GetSite                 => sites::ops::get(records, sites).await;
    ListSites               => sites::ops::list(records, sites, planner).await;
    UpdateSite              => sites::ops::update(records, sites).await;
    DeleteSite              => sites::ops::delete(records, sites).await;
    CreateDeploy            => deploys::create(records, sites, intake).await;
    ReviewDeploy            => sites::ops::review::review(records, sites, intake).await;
    GetDeploy               => deploys::get(records, sites).await;
    ListDeploys             => deploys::list(records, sites, planner).await;
    ListDeployFiles         => deploys::list_files(records).await;
    PublishDeploy           => publish::publish(records, sites).await;
    RollBackSite            => publish::roll_back(records, sites).await;
    DeleteDeploy            => deploys::delete(records, sites).await;

    // TeamService
    ListSessions            => sessions::list(records).await;
    RevokeSession           => sessions::revoke(records).await;
    ListPeople              => people::list(records).await;
    GetPersonImpact         => people::get_impact(records).await;
    OffboardPerson          => people::offboard(records).await;
    RestorePerson           => people::restore(records).await;
    CreateTrustRule         => trust_rules::create(records, sign_in, access).await;
    ListTrustRules          => trust_rules::list(records, access).await;
    DeleteTrustRule         => trust_rules::delete(records).await;

    // TenantService
    CreateTenant            => tenants::ops::directory::create(records).await;
    ListTenants             => tenants::ops::directory::list(records).await;
    GetTenant               => tenants::ops::directory::get(records).await;
    DeleteTenant            => tenants::ops::directory::delete(records).await;
    Suspend                 => tenants::ops::suspend(urls).await;
    Resume                  => tenants::ops::resume(urls).await;
    SetLimits               => tenants::ops::set_limits(urls, storing).await;
    GetUsageSummary         => tenants::ops::usage::summary(records, committees, planner, storing, intake).await;
    ReserveSiteName         => sites::ops::reserve_name(records).await;

    // UploadUrlService
    CreateUploadUrl         => uploads::ops::urls::create(records, access, intake).await;
    ListUploadUrls          => uploads::ops::urls::list(records, access).await;
    GetUploadUrl            => uploads::ops::urls::get(records, access).await;
    RevokeUploadUrl         => uploads::ops::urls::revoke(records, intake).await;

    // VaultService
    CreateVault             => vaults::ops::create_with_backend(records, tusky, storing, committees).await;
    GetVault                => vaults::ops::get(records).await;
    ListVaults              => vaults::ops::list(records).await;
    UpdateVault             => vaults::ops::update_with_backend(records, tusky, storing, committees).await;
    EmptyVault              => vaults::ops::empty_vault_contents(records).await;
    DeleteVault             => vaults::ops::delete(records).await;
    ExportCatalog           => vaults::ops::export::catalog(records, importer).await;
    ListReservedNames       => reserved_names::list(records).await;
    ReleaseReservedName     => reserved_names::release(records).await;

    // WalrusSiteService
    ListWalrusSites         => walrus_sites::ops::list(records, walrus_sites, nodes).await;
    RefreshWalrusSites      => walrus_sites::ops::refresh(records, walrus_sites, nodes, limits).await;
    PreloadWalrusSite       => walrus_sites::ops::preload(records, walrus_sites, nodes, limits).await;

    // WebhookService
    CreateWebhook           => webhooks::ops::create(records, webhook_sender).await;
    GetWebhook              => webhooks::ops::get(records).await;
    ListWebhooks            => webhooks::ops::list(records).await;
    UpdateWebhook           => webhooks::ops::update(records, webhook_sender).await;
    DeleteWebhook           => webhooks::ops::delete(records).await;
    RotateWebhookSecret     => webhooks::ops::rotate_secret(records, webhook_sender).await;
    TestWebhook             => webhooks::ops::send_test_delivery(records, webhook_sender).await;
    ListDeliveries          => webhooks::ops::list_deliveries(records).await;
    ResendDelivery          => webhooks::ops::resend(records).await;
    SendEvent               => webhooks::ops::send_event(records, webhook_sender).await;
}
