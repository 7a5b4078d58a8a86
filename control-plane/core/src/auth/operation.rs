//! What may be asked for, and what scopes admit to it.

use wcdn_proto::{Scope, Scopes};
use wcdn_store::members::model::Role;

macro_rules! operations {
    ($($name:ident $(: $($scope:ident)|+)?,)*) => {
        /// A call, by the name that it has in `wcdn.admin.v1`.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
        pub enum Operation { $($name,)* }

        impl Operation {
            /// Each.
            pub const ALL: &[Self] = &[$(Self::$name,)*];

            /// The one of this name.
            pub fn of_method(name: &str) -> Option<Self> {
                match name { $(stringify!($name) => Some(Self::$name),)* _ => None }
            }

            /// Its name.
            pub fn name(self) -> &'static str {
                match self { $(Self::$name => stringify!($name),)* }
            }

            /// Any of these admits to it; none if every key does.
            pub fn scopes(self) -> &'static [Scope] {
                match self { $(Self::$name => &[$($(Scope::$scope),+)?],)* }
            }
        }
    };
}

operations! {
    Purge: CachePurge,
    Block: BlocksWrite,
    Unblock: BlocksWrite,
    ImportBlocks: BlocksWrite,
    ListBlocks: BlocksRead,
    Pin: PinsWrite,
    Unpin: PinsWrite,
    ListPins: PinsRead,
    WatchPins: PinsRead,
    Preload: CachePreload,
    WatchPreload: CachePreload | CacheRead,
    Barrier: NodesAdmin,
    GetReceipt: CacheRead | CachePurge | BlocksWrite | PinsWrite | OriginsWrite | FilesWrite | KeysAdmin | NodesAdmin,
    WatchReceipt: CacheRead | CachePurge | BlocksWrite | PinsWrite | OriginsWrite | FilesWrite | KeysAdmin | NodesAdmin,
    ListNodes: NodesRead,
    CordonNode: NodesAdmin,
    ForgetNode: NodesAdmin,
    ListAlerts: AnalyticsRead,
    ListRules: AnalyticsRead,
    SetRule: NodesAdmin,
    DeleteRule: NodesAdmin,
    ListChannels: AnalyticsRead,
    SetChannel: NodesAdmin,
    DeleteChannel: NodesAdmin,
    TestChannel: NodesAdmin,
    CreateSilence: NodesAdmin,
    ListSilences: AnalyticsRead,
    DeleteSilence: NodesAdmin,
    GetOrigins: OriginsRead,
    SetOrigins: OriginsWrite,
    GetOriginHealth: OriginsRead,
    ProbeOrigins: OriginsWrite,
    RefreshOrigins: OriginsWrite,
    TailEvents: EventsRead,
    Explain: CacheRead,
    GetStatus: NodesRead,
    Diagnose: NodesAdmin,
    CreateKey: KeysAdmin,
    ListKeys: KeysAdmin,
    GetKey: KeysAdmin,
    UpdateKey: KeysAdmin,
    RotateKey: KeysAdmin,
    RevokeKey: KeysAdmin,
    GetCaller,
    GetTraffic: AnalyticsRead,
    ListTop: AnalyticsRead,
    GetUsage: AnalyticsRead,
    WatchTraffic: AnalyticsRead,
    ListAudit: AuditRead,
    ExportAudit: AuditRead,
    CreateHook: HooksAdmin,
    ListHooks: HooksAdmin,
    DeleteHook: HooksAdmin,
    CreateWebhook: HooksAdmin,
    GetWebhook: HooksAdmin,
    ListWebhooks: HooksAdmin,
    UpdateWebhook: HooksAdmin,
    DeleteWebhook: HooksAdmin,
    RotateWebhookSecret: HooksAdmin,
    TestWebhook: HooksAdmin,
    ListDeliveries: HooksAdmin,
    ResendDelivery: HooksAdmin,
    SendEvent: HooksAdmin,
    CreateVault: FilesWrite,
    GetVault: FilesRead,
    ListVaults: FilesRead,
    UpdateVault: FilesWrite,
    EmptyVault: FilesWrite,
    DeleteVault: FilesWrite,
    ListReservedNames: FilesRead,
    ReleaseReservedName: FilesWrite,
    UploadFile: FilesUpload,
    GetUpload: FilesUpload,
    GetFile: FilesRead,
    ListFiles: FilesRead,
    UpdateFile: FilesWrite,
    ListVersions: FilesRead,
    UseVersion: FilesWrite,
    TrashFiles: FilesWrite,
    RestoreFiles: FilesWrite,
    RetryUploads: FilesWrite,
    DeleteFiles: FilesWrite,
    WatchFile: FilesRead,
    BeginImport: FilesWrite,
    GetImport: FilesRead,
    ListImports: FilesRead,
    ListImportFiles: FilesRead,
    StopImport: FilesWrite,
    ImportFiles: FilesWrite,
    ListMembers: FilesWrite,
    SetMember: FilesWrite,
    RemoveMember: FilesWrite | FilesRead,
    CreateInvitation: FilesWrite,
    ListInvitations: FilesWrite,
    DeleteInvitation: FilesWrite,
    AcceptInvitation: FilesRead,
    ListVaultSecrets: FilesRead | FilesUpload,
    AddVaultSecret: FilesWrite,
    SealVaultSecrets: FilesRead,
    CreateLink: FilesRead,
    GetLinkSecret: FilesWrite,
    RotateLinkKey: FilesWrite,
}

impl Operation {
    /// Whether scopes admit to it.
    pub fn admits(self, scopes: Scopes) -> bool {
        let needed = self.scopes();
        needed.is_empty() || needed.iter().any(|scope| scopes.has(*scope))
    }

    /// Whether a key that is bound to vaults or owners may ask for it. What it touches then is looked at by
    /// the call itself.
    pub(crate) fn is_within_vaults(self) -> bool {
        matches!(
            self,
            Self::GetCaller
                | Self::GetTraffic
                | Self::ListTop
                | Self::GetUsage
                | Self::Purge
                | Self::GetReceipt
                | Self::WatchReceipt
                | Self::CreateVault
                | Self::GetVault
                | Self::ListVaults
                | Self::UpdateVault
                | Self::EmptyVault
                | Self::DeleteVault
                | Self::UploadFile
                | Self::GetUpload
                | Self::GetFile
                | Self::ListFiles
                | Self::UpdateFile
                | Self::ListVersions
                | Self::UseVersion
                | Self::TrashFiles
                | Self::RestoreFiles
                | Self::RetryUploads
                | Self::DeleteFiles
                | Self::WatchFile
                | Self::ImportFiles
                | Self::ListMembers
                | Self::SetMember
                | Self::RemoveMember
                | Self::CreateInvitation
                | Self::ListInvitations
                | Self::DeleteInvitation
                | Self::AcceptInvitation
                | Self::ListVaultSecrets
                | Self::AddVaultSecret
                | Self::SealVaultSecrets
                | Self::CreateLink
                | Self::GetLinkSecret
                | Self::RotateLinkKey
                | Self::CreateWebhook
                | Self::GetWebhook
                | Self::ListWebhooks
                | Self::UpdateWebhook
                | Self::DeleteWebhook
                | Self::RotateWebhookSecret
                | Self::TestWebhook
                | Self::ListDeliveries
                | Self::ResendDelivery
                | Self::SendEvent
        )
    }

    /// What a member of a vault has to be, to ask for it there. Whatever is not named here is an owner's.
    pub(crate) fn role(self) -> Role {
        match self {
            Self::GetVault
            | Self::ListVaults
            | Self::GetFile
            | Self::ListFiles
            | Self::ListVersions
            | Self::WatchFile
            | Self::ListVaultSecrets
            | Self::SealVaultSecrets
            | Self::CreateLink
            // Whoever sees files may hear of them.
            | Self::CreateWebhook
            | Self::UpdateWebhook => Role::Viewer,
            Self::Purge
            | Self::UploadFile
            | Self::ImportFiles
            | Self::GetUpload
            | Self::UpdateFile
            | Self::UseVersion
            | Self::TrashFiles
            | Self::RestoreFiles
            | Self::RetryUploads
            | Self::SendEvent => Role::Contributor,
            _ => Role::Owner,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use prost::Message as _;

    use super::*;

    #[test]
    fn every_call_has_an_operation_and_every_operation_a_call() {
        let files = prost_types::FileDescriptorSet::decode(wcdn_proto::pb::DESCRIPTORS).unwrap();
        let admin = files.file.iter().filter(|file| file.package() == "wcdn.admin.v1");
        let calls = admin.flat_map(|file| &file.service).flat_map(|service| &service.method);
        let calls: BTreeSet<&str> = calls.map(|method| method.name()).collect();
        let operations: BTreeSet<&str> = Operation::ALL.iter().map(|it| it.name()).collect();
        assert_eq!(calls, operations);
        for operation in Operation::ALL {
            assert_eq!(Operation::of_method(operation.name()), Some(*operation));
        }
    }

    #[test]
    fn all_scopes_admit_to_everything_and_none_to_nothing_but_oneself() {
        for operation in Operation::ALL {
            assert!(operation.admits(Scopes::ALL));
            assert_eq!(operation.admits(Scopes::NONE), *operation == Operation::GetCaller);
        }
    }

    #[test]
    fn a_key_for_web_pages_admits_to_uploads_alone() {
        let scopes: Scopes = [Scope::FilesUpload].into_iter().collect();
        let admitted = Operation::ALL.iter().filter(|it| it.admits(scopes));
        let admitted: Vec<&str> = admitted.map(|it| it.name()).collect();
        assert_eq!(admitted, ["GetCaller", "UploadFile", "GetUpload", "ListVaultSecrets"]);
    }
}
