//! API operations and their properties. The rows are in `operation/table.rs`.

use wcdn_proto::{Scope, Scopes};
use wcdn_store::{audit::model::AuditAction, members::model::Role};

/// Generates the [`Operation`] enum and its rows from the table.
macro_rules! operations {
    (@optional $type:ident -) => { None };
    (@optional $type:ident $value:ident) => { Some($type::$value) };
    ($(
        $name:ident [$($scope:ident),*] $role:tt $audit:tt
        [$($id:ident $(($($status:literal),+))? $(+ $option:ident)?),*];
    )*) => {
        /// An API operation, named after its method in `wcdn.admin.v1`.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
        pub enum Operation { $($name,)* }

        impl Operation {
            /// All operations.
            pub const ALL: &[Self] = &[$(Self::$name,)*];

            /// Returns the operation for a gRPC method name.
            pub fn of_method(name: &str) -> Option<Self> {
                match name { $(stringify!($name) => Some(Self::$name),)* _ => None }
            }

            pub(super) const fn row(self) -> &'static Row {
                const ROWS: &[Row] = &[$(Row {
                    name: stringify!($name),
                    scopes: &[$(Scope::$scope),*],
                    vault_role: operations!(@optional Role $role),
                    audit_action: operations!(@optional AuditAction $audit),
                    rest_endpoints: &[$(
                        RestEndpoint::new(stringify!($id), &[$($($status),+)?])$(.$option())?
                    ),*],
                },)*];
                &ROWS[self as usize]
            }
        }
    };
}

mod table;

pub use self::table::Operation;

/// One row of the operation table, whose documentation explains the columns.
struct Row {
    name: &'static str,
    scopes: &'static [Scope],
    vault_role: Option<Role>,
    audit_action: Option<AuditAction>,
    rest_endpoints: &'static [RestEndpoint],
}

/// A REST endpoint that performs an operation.
#[derive(Debug)]
pub struct RestEndpoint {
    /// The OpenAPI operation ID.
    pub id: &'static str,
    /// HTTP statuses that the endpoint returns in addition to the common ones.
    pub extra_statuses: &'static [u16],
    /// Whether the endpoint accepts an `Idempotency-Key` header.
    pub accepts_idempotency_key: bool,
}

impl RestEndpoint {
    const fn new(id: &'static str, extra_statuses: &'static [u16]) -> Self {
        Self { id, extra_statuses, accepts_idempotency_key: false }
    }

    const fn idempotent(self) -> Self {
        Self { accepts_idempotency_key: true, ..self }
    }
}

impl Operation {
    /// Returns the gRPC method name.
    pub fn name(self) -> &'static str {
        self.row().name
    }

    /// Returns the scopes of which a key needs at least one. Empty if every key is accepted.
    pub fn scopes(self) -> &'static [Scope] {
        self.row().scopes
    }

    /// Returns the REST endpoints that perform the operation.
    pub fn rest_endpoints(self) -> &'static [RestEndpoint] {
        self.row().rest_endpoints
    }

    /// Returns whether `scopes` permit the operation.
    pub fn admits(self, scopes: Scopes) -> bool {
        let needed = self.scopes();
        needed.is_empty() || needed.iter().any(|scope| scopes.has(*scope))
    }

    /// Returns whether the operation needs no authentication. These are the steps that lead to a session.
    pub fn is_public(self) -> bool {
        matches!(
            self,
            Self::GetSignInOptions
                | Self::StartSignIn
                | Self::FinishSignIn
                | Self::StartLogin
                | Self::PollLogin
                | Self::ExchangeToken
        )
    }

    /// Returns whether a key that is restricted to vaults or owners may request the operation. The operation itself
    /// then checks the vaults that it touches.
    pub(crate) fn is_within_vaults(self) -> bool {
        self.row().vault_role.is_some()
    }

    /// Returns whether tenants may call the operation and it only reads the database. It then runs in the caller's turn.
    pub(crate) fn is_tenant_read(self) -> bool {
        let is_read = ["Get", "List"].iter().any(|verb| self.name().starts_with(verb));
        // `GetUpload` may have to finish the upload, and the others read single rows.
        let exempt =
            [Self::GetUpload, Self::GetReceipt, Self::GetCaller, Self::GetFile, Self::GetVault];
        is_read && self.is_within_vaults() && !exempt.contains(&self)
    }

    /// Returns the role that a member needs to perform the operation in a shared vault.
    pub(crate) fn role(self) -> Role {
        self.row().vault_role.unwrap_or(Role::Owner)
    }

    /// Returns the audit action that records the operation.
    ///
    /// # Panics
    /// If the row has no audit action. Call this in a `const` context to make that a compile error.
    pub(crate) const fn audit_action(self) -> AuditAction {
        self.row().audit_action.expect("the operation's row has no audit action")
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use prost::Message as _;

    use super::*;

    #[test]
    fn grpc_methods_and_operations_map_one_to_one() {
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
    fn all_scopes_allow_every_operation_and_none_allow_only_self_lookup() {
        for operation in Operation::ALL {
            assert!(operation.admits(Scopes::ALL));
            let is_about_caller = matches!(
                operation,
                Operation::GetCaller
                    | Operation::GetS3Credentials
                    | Operation::GetLogin
                    | Operation::ApproveLogin
                    | Operation::ListSessions
                    | Operation::RevokeSession
            );
            assert_eq!(operation.admits(Scopes::NONE), is_about_caller || operation.is_public());
        }
    }

    #[test]
    fn upload_scope_allows_only_upload_operations() {
        let scopes: Scopes = [Scope::FilesUpload].into_iter().collect();
        let admitted =
            Operation::ALL.iter().filter(|it| it.admits(scopes) && !it.admits(Scopes::NONE));
        let admitted: Vec<&str> = admitted.map(|it| it.name()).collect();
        assert_eq!(
            admitted,
            [
                "UploadFile",
                "GetUpload",
                "ReviewUpload",
                "CreateUploadUrl",
                "ListUploadUrls",
                "GetUploadUrl",
                "RevokeUploadUrl",
                "EstimateCost",
                "ListVaultSecrets"
            ]
        );
    }
}
