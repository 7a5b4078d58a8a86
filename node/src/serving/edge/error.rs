//! Every failure a viewer can be told, with its status, code and words; nowhere else.

mod protection;
mod sites;

use std::{fmt::Write as _, sync::Arc, time::Duration};

use bytes::Bytes;
use http::{HeaderValue, StatusCode};
use wcdn_transport::ParseError;

use super::path::{Family, PathError};
use crate::{
    cache::fill::error::{Exhaustion, FillError},
    content::UnavailableReason,
    event_log::guard::ContentBlocked,
    names::LookupUnavailable,
    quilt::QuiltServeError,
};

/// A failure as viewers see it: what goes wrong inside is in the log, not here.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServeError {
    code: Code,
    status: StatusCode,
    message: String,
    retry_after: Option<u64>,
    /// Bytes of the body, where a range lies outside it.
    length: Option<u64>,
}

macro_rules! codes {
    ($($(#[$doc:meta])* $name:ident = $status:ident, $code:literal, $aip:literal;)*) => {
        /// The stable codes of errors; `docs/reference/errors.md` lists them for viewers.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Code {
            $($(#[$doc])* $name,)*
        }

        impl Code {
            /// Every code.
            pub const ALL: &[Self] = &[$(Self::$name,)*];

            /// The HTTP status it comes with.
            pub const fn status(self) -> StatusCode {
                match self { $(Self::$name => StatusCode::$status,)* }
            }

            /// The word viewers match on.
            pub const fn as_str(self) -> &'static str {
                match self { $(Self::$name => $code,)* }
            }

            /// The canonical status of AIP-193, which aggregators speak.
            const fn aip_status(self) -> &'static str {
                match self { $(Self::$name => $aip,)* }
            }
        }
    };
}

codes! {
    /// The path names no resource.
    UnknownPath = NOT_FOUND, "UNKNOWN_PATH", "NOT_FOUND";
    /// The head of the request is not HTTP, or could be read in two ways.
    MalformedRequest = BAD_REQUEST, "MALFORMED_REQUEST", "INVALID_ARGUMENT";
    /// The head of the request has too many bytes or fields.
    HeadTooLarge = REQUEST_HEADER_FIELDS_TOO_LARGE, "HEAD_TOO_LARGE", "INVALID_ARGUMENT";
    /// The request does not name one host.
    InvalidHost = BAD_REQUEST, "INVALID_HOST", "INVALID_ARGUMENT";
    /// An id in the path is malformed.
    InvalidId = BAD_REQUEST, "INVALID_ID", "INVALID_ARGUMENT";
    /// A file name in the path is malformed.
    InvalidIdentifier = BAD_REQUEST, "INVALID_IDENTIFIER", "INVALID_ARGUMENT";
    /// `start` or `length` of a byte range request are wrong.
    InvalidByteRange = BAD_REQUEST, "INVALID_BYTE_RANGE", "INVALID_ARGUMENT";
    /// No such blob.
    BlobNotFound = NOT_FOUND, "BLOB_NOT_FOUND", "NOT_FOUND";
    /// The quilt has no such file.
    PatchNotFound = NOT_FOUND, "QUILT_PATCH_NOT_FOUND", "NOT_FOUND";
    /// The blob is not a quilt.
    NotAQuilt = NOT_FOUND, "NOT_A_QUILT", "NOT_FOUND";
    /// No such vault, or no such file in it.
    NameNotFound = NOT_FOUND, "NAME_NOT_FOUND", "NOT_FOUND";
    /// No site has this host name, or the site has no live deploy.
    SiteNotFound = NOT_FOUND, "SITE_NOT_FOUND", "NOT_FOUND";
    /// The TLS connection's certificate does not cover the site's host name.
    Misdirected = MISDIRECTED_REQUEST, "MISDIRECTED_REQUEST", "FAILED_PRECONDITION";
    /// The vault is not for everybody, and nothing is shown that could admit.
    Unauthenticated = UNAUTHORIZED, "UNAUTHENTICATED", "UNAUTHENTICATED";
    /// What is shown does not admit to the vault.
    AccessDenied = FORBIDDEN, "ACCESS_DENIED", "PERMISSION_DENIED";
    /// No gateway has content of IPFS, or a folder has no such entry.
    IpfsNotFound = NOT_FOUND, "IPFS_NOT_FOUND", "NOT_FOUND";
    /// Content of IPFS is not to be had in this form.
    NotAcceptable = NOT_ACCEPTABLE, "NOT_ACCEPTABLE", "INVALID_ARGUMENT";
    /// A service worker would see what others publish.
    ServiceWorker = BAD_REQUEST, "SERVICE_WORKER", "FAILED_PRECONDITION";
    /// Only GET, HEAD and OPTIONS are served.
    MethodNotAllowed = METHOD_NOT_ALLOWED, "METHOD_NOT_ALLOWED", "UNIMPLEMENTED";
    /// `If-Match` names another body.
    PreconditionFailed = PRECONDITION_FAILED, "PRECONDITION_FAILED", "FAILED_PRECONDITION";
    /// The range lies outside the body.
    RangeNotSatisfiable = RANGE_NOT_SATISFIABLE, "RANGE_NOT_SATISFIABLE", "OUT_OF_RANGE";
    /// Not the operator's own, and nothing else is served.
    NotServedHere = FORBIDDEN, "NOT_SERVED_HERE", "PERMISSION_DENIED";
    /// Withheld for legal reasons.
    Blocked = UNAVAILABLE_FOR_LEGAL_REASONS, "FORBIDDEN_BLOB", "UNAVAILABLE_FOR_LEGAL_REASONS";
    /// A route of the aggregator that the edge does not have.
    NotOffered = NOT_IMPLEMENTED, "NOT_OFFERED", "UNIMPLEMENTED";
    /// The site's rule for the path is one that edges cannot apply.
    UnsupportedRule = NOT_IMPLEMENTED, "UNSUPPORTED_RULE", "UNIMPLEMENTED";
    /// The client does too much.
    RateLimited = TOO_MANY_REQUESTS, "RATE_LIMITED", "RESOURCE_EXHAUSTED";
    /// The edge has no room now.
    Overloaded = SERVICE_UNAVAILABLE, "OVERLOADED", "UNAVAILABLE";
    /// What was removed or is withheld is not known for certain.
    Unconfirmed = SERVICE_UNAVAILABLE, "UNCONFIRMED", "UNAVAILABLE";
    /// Nobody tells what a name leads to.
    NameUnresolved = SERVICE_UNAVAILABLE, "NAME_UNRESOLVED", "UNAVAILABLE";
    /// The origins have no room now.
    OriginsBusy = SERVICE_UNAVAILABLE, "ORIGINS_BUSY", "UNAVAILABLE";
    /// No origin answered in time.
    OriginsTimedOut = GATEWAY_TIMEOUT, "ORIGINS_TIMED_OUT", "DEADLINE_EXCEEDED";
    /// No origin served the blob.
    OriginsFailed = BAD_GATEWAY, "ORIGINS_FAILED", "UNAVAILABLE";
    /// The blob is too large to be verified, and nothing else is served.
    Unverifiable = BAD_GATEWAY, "UNVERIFIABLE", "FAILED_PRECONDITION";
    /// An operator has suspended the site, the vault or its owner.
    Suspended = UNAVAILABLE_FOR_LEGAL_REASONS, "SUSPENDED", "UNAVAILABLE_FOR_LEGAL_REASONS";
    /// The site has reached its monthly traffic cap.
    SiteTrafficCap = TOO_MANY_REQUESTS, "SITE_TRAFFIC_CAP", "RESOURCE_EXHAUSTED";
    /// The vault has reached its monthly traffic cap.
    VaultTrafficCap = TOO_MANY_REQUESTS, "VAULT_TRAFFIC_CAP", "RESOURCE_EXHAUSTED";
    /// The owner has reached its monthly traffic cap.
    OwnerTrafficCap = TOO_MANY_REQUESTS, "OWNER_TRAFFIC_CAP", "RESOURCE_EXHAUSTED";
    /// The file is encrypted, and the control plane's master key is missing or wrong.
    MasterKeyUnavailable = SERVICE_UNAVAILABLE, "MASTER_KEY_UNAVAILABLE", "UNAVAILABLE";
    /// The page is protected, and the password is missing or incorrect.
    PasswordRequired = UNAUTHORIZED, "PASSWORD_REQUIRED", "UNAUTHENTICATED";
    /// An image option in the query is invalid.
    InvalidImageOptions = BAD_REQUEST, "INVALID_IMAGE_OPTIONS", "INVALID_ARGUMENT";
    /// The image cannot be decoded.
    ImageDamaged = UNPROCESSABLE_ENTITY, "IMAGE_DAMAGED", "FAILED_PRECONDITION";
    /// The image exceeds a limit of resizing.
    ImageTooLarge = UNPROCESSABLE_ENTITY, "IMAGE_TOO_LARGE", "FAILED_PRECONDITION";
    /// Only verified images are resized, and verification is disabled.
    ImageUnverified = UNPROCESSABLE_ENTITY, "IMAGE_UNVERIFIED", "FAILED_PRECONDITION";
    /// The image worker cannot run, or the image is not verified.
    ResizeUnavailable = SERVICE_UNAVAILABLE, "RESIZE_UNAVAILABLE", "UNAVAILABLE";
    /// The file has no variants, and the vault or the signed URL forbids sending the original.
    ImageNotResizable = UNPROCESSABLE_ENTITY, "IMAGE_NOT_RESIZABLE", "FAILED_PRECONDITION";
}

/// After how many seconds an overloaded edge asks to be tried again.
const RETRY_AFTER: u64 = 1;

impl ServeError {
    /// A failure with its message.
    pub fn new(code: Code, message: impl Into<String>) -> Self {
        let busy = code.status() == StatusCode::SERVICE_UNAVAILABLE;
        Self {
            code,
            status: code.status(),
            message: message.into(),
            retry_after: busy.then_some(RETRY_AFTER),
            length: None,
        }
    }

    /// A range outside a body of `length` bytes.
    pub fn unsatisfiable(length: u64) -> Self {
        let message =
            format!("the requested range is outside the file, which is {length} bytes long");
        Self { length: Some(length), ..Self::new(Code::RangeNotSatisfiable, message) }
    }

    /// The control plane withholds it.
    pub fn withheld() -> Self {
        Self::new(Code::Blocked, "this content is blocked by the CDN operator")
    }

    /// The edge serves what its operator has pinned, and this is not.
    pub fn not_ours() -> Self {
        let message = "this edge serves only content that its operator has pinned; fetch other blobs from a Walrus aggregator";
        Self::new(Code::NotServedHere, message)
    }

    /// The edge serves what names lead to, and this was asked for by its id.
    pub fn not_named() -> Self {
        let message = "this edge serves files only by name, not by ID; use the file's named URL (/cdn/n/VAULT/NAME) or a \
            Walrus aggregator";
        Self::new(Code::NotServedHere, message)
    }

    /// There is no such vault, or no such file in it.
    pub fn nameless() -> Self {
        Self::new(Code::NameNotFound, "the vault or file does not exist")
    }

    /// There is nobody who could tell what names lead to.
    pub fn untold() -> Self {
        let message = "this edge has no control plane, so it cannot resolve file names; use the blob URL (/cdn/ID)";
        Self::new(Code::NameNotFound, message)
    }

    /// Nobody tells what the name leads to, or it is another thing each time.
    pub fn unresolved() -> Self {
        let message = "the edge cannot resolve this file name because its control plane is not responding; try again later";
        Self::new(Code::NameUnresolved, message)
    }

    /// Nobody has told yet what the operator has pinned.
    pub fn unheard() -> Self {
        let message = "the edge has not yet received the list of pinned content from its control plane; try again later";
        Self::new(Code::Unconfirmed, message)
    }

    /// Too little is known of what was removed or is withheld.
    pub fn unconfirmed() -> Self {
        let message = "the edge cannot confirm that it has received the latest purges and blocks from the control plane; \
            try again later";
        Self::new(Code::Unconfirmed, message)
    }

    /// Too much of one client, which may try again after `wait`.
    pub fn limited(message: impl Into<String>, wait: Duration) -> Self {
        let seconds = wait.as_secs() + u64::from(wait.subsec_nanos() > 0);
        let retry_after = Some(seconds.max(RETRY_AFTER));
        Self { retry_after, ..Self::new(Code::RateLimited, message) }
    }

    /// Bytes of the body that a range lies outside of.
    pub fn length(&self) -> Option<u64> {
        self.length
    }

    /// What kind of failure it is.
    pub fn code(&self) -> Code {
        self.code
    }

    /// Whether it says that there is nothing, or nothing that may be had.
    pub(super) fn is_absence(&self) -> bool {
        let status = self.code.status();
        [StatusCode::NOT_FOUND, StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS].contains(&status)
    }

    /// Replaces a message that quotes origins. They may mention the blob, quilt or patch ID, which gives anyone access
    /// to a private file and to its neighbours in a quilt.
    pub(super) fn without_origin_details(self) -> Self {
        let message = match self.code {
            Code::OriginsBusy => "the origins are busy; try again later",
            Code::OriginsTimedOut => "no origin responded in time",
            Code::OriginsFailed => "no origin served the file",
            Code::NotAQuilt => "the stored file is not readable",
            _ => return self,
        };
        Self { message: message.to_owned(), ..self }
    }

    /// Seconds after which to try again, as a header.
    pub fn retry_after(&self) -> Option<HeaderValue> {
        self.retry_after.map(HeaderValue::from)
    }

    /// The body, in the shape that clients of this family of paths expect.
    pub fn body(&self, family: Family, request_id: &str) -> Bytes {
        let Self { code, message, .. } = self;
        let json = match family {
            Family::Cdn => serde_json::json!({"error": {
                "code": code.as_str(), "message": message, "requestId": request_id,
            }}),
            Family::Aggregator => serde_json::json!({"error": {
                "status": code.aip_status(),
                "code": code.status().as_u16(),
                "message": message,
                "details": [{
                    "@type": "ErrorInfo",
                    "reason": code.as_str(),
                    "domain": "wcdn",
                    "metadata": {"requestId": request_id},
                }],
            }}),
        };
        let mut text = json.to_string();
        text.push('\n');
        text.into()
    }
}

impl From<&FillError> for ServeError {
    fn from(error: &FillError) -> Self {
        // What was tried names origins and their failures: origins are public, and the person who
        // reads this wants to know whom to ask.
        let message = error.to_string();
        match error {
            FillError::NotFound => Self::from(UnavailableReason::NotFound),
            FillError::Blocked => Self::from(UnavailableReason::Blocked),
            FillError::Withheld => Self::withheld(),
            FillError::Shed(_) | FillError::Abandoned | FillError::Overtaken => {
                Self::new(Code::Overloaded, "the edge is overloaded; try again later")
            }
            FillError::Throttled { retry_after } => Self::limited(message, *retry_after),
            FillError::Exhausted { kind: Exhaustion::Busy(after), .. } => {
                let mut error = Self::new(Code::OriginsBusy, message);
                error.retry_after = Some(after.map_or(RETRY_AFTER, |after| after.as_secs().max(1)));
                error
            }
            FillError::Exhausted { kind: Exhaustion::TimedOut, .. } | FillError::Slow { .. } => {
                Self::new(Code::OriginsTimedOut, message)
            }
            FillError::Exhausted { kind: Exhaustion::Broken, .. } | FillError::Corrupt { .. } => {
                Self::new(Code::OriginsFailed, message)
            }
            FillError::Verifying => Self::new(Code::Overloaded, message),
            FillError::Unverifiable { .. } => Self::new(Code::Unverifiable, message),
        }
    }
}

impl From<Arc<FillError>> for ServeError {
    fn from(error: Arc<FillError>) -> Self {
        Self::from(&*error)
    }
}

impl From<UnavailableReason> for ServeError {
    fn from(absence: UnavailableReason) -> Self {
        match absence {
            UnavailableReason::NotFound => Self::new(
                Code::BlobNotFound,
                "the blob was not found on Walrus; its storage may have expired, or it was stored only seconds ago",
            ),
            UnavailableReason::Blocked => {
                Self::new(Code::Blocked, "this content is blocked for legal reasons")
            }
        }
    }
}

impl From<ContentBlocked> for ServeError {
    fn from(_: ContentBlocked) -> Self {
        Self::withheld()
    }
}

impl From<LookupUnavailable> for ServeError {
    fn from(_: LookupUnavailable) -> Self {
        Self::unresolved()
    }
}

impl From<ParseError> for ServeError {
    fn from(error: ParseError) -> Self {
        match error {
            ParseError::Malformed => Self::new(
                Code::MalformedRequest,
                "the HTTP/1.1 request line or headers are malformed or ambiguous",
            ),
            ParseError::TooLarge => Self::new(
                Code::HeadTooLarge,
                "the request has too many headers, or its headers are too large",
            ),
        }
    }
}

impl From<QuiltServeError> for ServeError {
    fn from(error: QuiltServeError) -> Self {
        match error {
            QuiltServeError::Fill(error) => Self::from(&*error),
            QuiltServeError::NoSuchPatch => Self::new(
                Code::PatchNotFound,
                "the file was not found in the quilt (a Walrus bundle of small files)",
            ),
            QuiltServeError::NotAQuilt(cause) => {
                let mut message = "the blob is not a quilt (Walrus file bundle)".to_owned();
                write!(message, ": {cause}").expect("writing to a string succeeds");
                Self::new(Code::NotAQuilt, message)
            }
            QuiltServeError::NoRoom => Self::new(
                Code::Overloaded,
                "the edge does not have enough free memory for this file; try again later",
            ),
        }
    }
}

impl From<PathError> for ServeError {
    fn from(error: PathError) -> Self {
        let message = error.to_string();
        match error {
            PathError::Unknown => Self::new(Code::UnknownPath, message),
            PathError::NotOffered => Self::new(Code::NotOffered, message),
            PathError::Identifier(_) => Self::new(Code::InvalidIdentifier, message),
            _ => Self::new(Code::InvalidId, message),
        }
    }
}

#[cfg(test)]
mod tests;
