//! The names of audit actions. They are stored in the audit log and used in filters, so they must not change.

/// The action that an audit entry records, such as "purge" or "key.rotate".
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct AuditAction(&'static str);

impl AuditAction {
    /// Wraps an arbitrary name, for tests. Everything else uses the constants.
    pub const fn from_name_for_tests(name: &'static str) -> Self {
        Self(name)
    }

    /// Returns the name that is stored in the audit log.
    pub const fn as_str(self) -> &'static str {
        self.0
    }
}

macro_rules! audit_actions {
    ($($constant:ident = $name:literal,)*) => {
        impl AuditAction {
            $(pub const $constant: Self = Self($name);)*

            /// All known actions. Entries written by a later version may have others.
            pub const ALL: &[Self] = &[$(Self::$constant,)*];
        }
    };
}

audit_actions! {
    ALERT_ACKNOWLEDGE = "alert.acknowledge",
    ALERT_BEGIN = "alert.begin",
    ALERT_END = "alert.end",
    ALERT_CHANNEL_DELETE = "alert_channel.delete",
    ALERT_CHANNEL_FAIL = "alert_channel.fail",
    ALERT_CHANNEL_SET = "alert_channel.set",
    ALERT_RULE_DELETE = "alert_rule.delete",
    ALERT_RULE_SET = "alert_rule.set",
    AUDIT_EXPORT = "audit.export",
    AUDIT_LOST = "audit.lost",
    AUDIT_PRUNED = "audit.pruned",
    BARRIER = "barrier",
    BLOCK = "block",
    CERTIFY = "certify",
    CONTROL_PLANE_START = "control_plane.start",
    CONTROL_PLANE_STOP = "control_plane.stop",
    DOCTOR_RUN = "doctor.run",
    DOMAIN_ADD = "domain.add",
    DOMAIN_CERTIFICATE = "domain.certificate",
    DOMAIN_FAIL = "domain.fail",
    DOMAIN_RECOVER = "domain.recover",
    DOMAIN_REMOVE = "domain.remove",
    DOMAIN_VERIFY = "domain.verify",
    EVENT_SEND = "event.send",
    FILE_DELAY = "file.delay",
    FILE_DELETE = "file.delete",
    FILE_DELETE_VERSION = "file.delete_version",
    FILE_EXPIRE = "file.expire",
    FILE_EXPORT_KEY = "file.export_key",
    FILE_FAIL = "file.fail",
    FILE_IMPORT = "file.import",
    FILE_REPACK = "file.repack",
    FILE_RESTORE = "file.restore",
    FILE_RETRY = "file.retry",
    FILE_SERVE = "file.serve",
    FILE_STORE = "file.store",
    FILE_TRASH = "file.trash",
    FILE_UPDATE = "file.update",
    FILE_UPLOAD = "file.upload",
    FILE_USE = "file.use",
    HOOK_CALL = "hook.call",
    HOOK_CREATE = "hook.create",
    HOOK_DELETE = "hook.delete",
    IMPORT_BEGIN = "import.begin",
    IMPORT_END = "import.end",
    INVITATION_ACCEPT = "invitation.accept",
    INVITATION_CREATE = "invitation.create",
    INVITATION_DELETE = "invitation.delete",
    KEY_CHANGE = "key.change",
    KEY_CREATE = "key.create",
    KEY_EXPIRING = "key.expiring",
    KEY_REFUSED = "key.refused",
    KEY_REVOKE = "key.revoke",
    KEY_ROTATE = "key.rotate",
    KEY_S3_CREDENTIALS = "key.s3_credentials",
    KEY_SIGN_IN = "key.sign_in",
    KEY_TRANSFER = "key.transfer",
    KEY_UPDATE = "key.update",
    KEY_USED = "key.used",
    LINK_CREATE = "link.create",
    LINK_ROTATE = "link.rotate",
    LINK_SECRET = "link.secret",
    LOG_BEGUN_ANEW = "log.begun_anew",
    LOGIN_APPROVE = "login.approve",
    MEMBER_REMOVE = "member.remove",
    MEMBER_SET = "member.set",
    NODE_CORDON = "node.cordon",
    NODE_FORGET = "node.forget",
    NODE_LOST = "node.lost",
    NODE_REGISTERED = "node.registered",
    NODE_STOPPED = "node.stopped",
    NODE_UNCORDON = "node.uncordon",
    NODE_WARM = "node.warm",
    ORIGINS = "origins",
    ORIGINS_PROBE = "origins.probe",
    PERSON_OFFBOARD = "person.offboard",
    PERSON_RESTORE = "person.restore",
    PIN = "pin",
    PRELOAD = "preload",
    PUBLISHER_FAILING = "publisher.failing",
    PURGE = "purge",
    REGION_DRAIN = "region.drain",
    REGION_RESUME = "region.resume",
    REGION_SCALE = "region.scale",
    REPORT_DAILY = "report.daily",
    SESSION_CREATE = "session.create",
    SESSION_REVOKE = "session.revoke",
    SILENCE_CREATE = "silence.create",
    SILENCE_DELETE = "silence.delete",
    SITE_CREATE = "site.create",
    SITE_DELETE = "site.delete",
    SITE_DEPLOY = "site.deploy",
    SITE_DEPLOY_DELETE = "site.deploy_delete",
    SITE_PREVIEW = "site.preview",
    SITE_RELEASE_NAME = "site.release_name",
    SITE_RESERVE_NAME = "site.reserve_name",
    SITE_ROLLBACK = "site.rollback",
    SITE_UPDATE = "site.update",
    TENANT_CAP_REACHED = "tenant.cap_reached",
    TENANT_CAP_WARNING = "tenant.cap_warning",
    TENANT_CREATE = "tenant.create",
    TENANT_DELETE = "tenant.delete",
    TENANT_LIMIT = "tenant.limit",
    TENANT_RESUME = "tenant.resume",
    TENANT_SUSPEND = "tenant.suspend",
    TUSKY_WRITE = "tusky.write",
    UNBLOCK = "unblock",
    UNPIN = "unpin",
    UPLOAD_URL_CREATE = "upload_url.create",
    UPLOAD_URL_REVOKE = "upload_url.revoke",
    VAULT_CREATE = "vault.create",
    VAULT_DELETE = "vault.delete",
    VAULT_EXPIRING = "vault.expiring",
    VAULT_EXPORT = "vault.export",
    VAULT_FOLLOW = "vault.follow",
    VAULT_RELEASE_NAME = "vault.release_name",
    VAULT_ROTATE = "vault.rotate",
    VAULT_SEAL = "vault.seal",
    VAULT_UNFOLLOW = "vault.unfollow",
    VAULT_UPDATE = "vault.update",
    WALRUS_SITE_REFRESH = "walrus_site.refresh",
    WEBHOOK_CREATE = "webhook.create",
    WEBHOOK_DELETE = "webhook.delete",
    WEBHOOK_DISABLE = "webhook.disable",
    WEBHOOK_ROTATE = "webhook.rotate",
    WEBHOOK_UPDATE = "webhook.update",
}
