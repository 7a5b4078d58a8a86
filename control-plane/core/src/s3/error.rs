//! S3's error codes, and the code for each refusal of the shared operations.

use std::borrow::Cow;

use http::StatusCode;
use tonic::Code;
use wcdn_store::{StoreError, files::model::InvalidFileName};

use crate::{refusal::Refusal, uploads::spool::SpoolError};

macro_rules! codes {
    ($($status:ident: $($name:ident),+;)+) => {
        /// The `Code` of an S3 error response.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum S3Code { $($($name,)+)+ }

        impl S3Code {
            pub fn name(self) -> &'static str {
                match self { $($(Self::$name => stringify!($name),)+)+ }
            }

            pub fn status(self) -> StatusCode {
                match self { $($(Self::$name)|+ => StatusCode::$status,)+ }
            }
        }
    };
}

codes! {
    TEMPORARY_REDIRECT: TemporaryRedirect;
    BAD_REQUEST: AuthorizationHeaderMalformed, AuthorizationQueryParametersError, BadDigest, BadRequest, EntityTooLarge,
        EntityTooSmall, IncompleteBody, InvalidArgument, InvalidBucketName, InvalidDigest, InvalidPart, InvalidPartOrder,
        InvalidPolicyDocument, InvalidRequest, InvalidTag, InvalidURI, KeyTooLongError, MalformedACLError, MalformedPolicy,
        MalformedPOSTRequest, MalformedTrailerError, MalformedXML, MaxMessageLengthExceeded, MaxPostPreDataLengthExceededError,
        MetadataTooLarge, MissingSecurityHeader, RequestTimeout, UnexpectedContent, XAmzContentSHA256Mismatch;
    FORBIDDEN: AccessDenied, AccessForbidden, InvalidAccessKeyId, InvalidObjectState, QuotaExceeded, RequestTimeTooSkewed,
        SignatureDoesNotMatch;
    NOT_FOUND: ServerSideEncryptionConfigurationNotFoundError,
        NoSuchBucket, NoSuchBucketPolicy, NoSuchCORSConfiguration, NoSuchKey, NoSuchLifecycleConfiguration,
        NoSuchPublicAccessBlockConfiguration, NoSuchUpload;
    METHOD_NOT_ALLOWED: MethodNotAllowed;
    CONFLICT: BucketAlreadyExists, BucketAlreadyOwnedByYou, BucketNotEmpty, ConditionalRequestConflict, OperationAborted;
    LENGTH_REQUIRED: MissingContentLength;
    PRECONDITION_FAILED: PreconditionFailed;
    RANGE_NOT_SATISFIABLE: InvalidRange;
    TOO_MANY_REQUESTS: OwnerTrafficCap, RequestLimitExceeded, SiteTrafficCap, VaultTrafficCap;
    UNAVAILABLE_FOR_LEGAL_REASONS: Blocked, Suspended;
    INTERNAL_SERVER_ERROR: InternalError;
    NOT_IMPLEMENTED: NotImplemented;
    SERVICE_UNAVAILABLE: ServiceUnavailable, SlowDown;
}

/// The failure of an S3 request.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}: {message}", code.name())]
pub struct S3Error {
    pub code: S3Code,
    /// The cause, the value and the next step.
    pub message: Cow<'static, str>,
}

pub type S3Result<T> = Result<T, S3Error>;

/// Length in bytes at which a message is truncated. Messages quote the input of unauthenticated clients.
const MAX_MESSAGE: usize = 1 << 10;

impl S3Code {
    /// Returns an error with this code.
    pub fn error(self, message: impl Into<Cow<'static, str>>) -> S3Error {
        let mut message = message.into();
        if message.len() > MAX_MESSAGE {
            let (start, _) = message.split_at(message.floor_char_boundary(MAX_MESSAGE));
            message = format!("{start}…").into();
        }
        S3Error { code: self, message }
    }
}

impl S3Error {
    /// Returns whether an upload was rejected for lack of spool space. S3 has no code of its own for that.
    pub fn is_spool_full(&self) -> bool {
        self.code == S3Code::SlowDown
            && [Refusal::SpoolFull, Refusal::DiskFull].map(Self::from).contains(self)
    }
}

impl From<Refusal> for S3Error {
    fn from(refusal: Refusal) -> Self {
        let code = match &refusal {
            Refusal::NoVault { .. } => S3Code::NoSuchBucket,
            Refusal::NoFile { .. } => S3Code::NoSuchKey,
            Refusal::VaultNameTaken { .. } | Refusal::VaultNameReserved { .. } => {
                S3Code::BucketAlreadyExists
            }
            Refusal::VaultNotEmpty { .. } => S3Code::BucketNotEmpty,
            Refusal::FileTooLarge { .. } | Refusal::TooLargeToScan { .. } => S3Code::EntityTooLarge,
            Refusal::FileDeployed { .. }
            | Refusal::ContentBlocked
            | Refusal::MarkedPrivate { .. } => S3Code::AccessDenied,
            Refusal::UploadBroken => S3Code::IncompleteBody,
            // Clients retry `SlowDown`, which does not help with these.
            Refusal::VaultFull { .. }
            | Refusal::KeyFull { .. }
            | Refusal::LimitReached { .. }
            | Refusal::TooManyReserved { .. } => S3Code::QuotaExceeded,
            other => match other.code() {
                Code::Unauthenticated => S3Code::InvalidAccessKeyId,
                Code::PermissionDenied => S3Code::AccessDenied,
                Code::ResourceExhausted => S3Code::SlowDown,
                Code::InvalidArgument | Code::OutOfRange => S3Code::InvalidArgument,
                Code::Aborted => S3Code::OperationAborted,
                Code::Unavailable | Code::DeadlineExceeded => S3Code::ServiceUnavailable,
                Code::Internal | Code::Unknown | Code::DataLoss => S3Code::InternalError,
                _ => S3Code::InvalidRequest,
            },
        };
        code.error(refusal.message())
    }
}

impl From<StoreError> for S3Error {
    fn from(error: StoreError) -> Self {
        Refusal::from(error).into()
    }
}

impl From<SpoolError> for S3Error {
    fn from(error: SpoolError) -> Self {
        Refusal::from(error).into()
    }
}

/// Converts the reason why a key cannot be written. Reads of such a key return `NoSuchKey` instead.
impl From<InvalidFileName> for S3Error {
    fn from(invalid: InvalidFileName) -> Self {
        let code = match invalid {
            InvalidFileName::TooLong { .. } | InvalidFileName::SegmentTooLong { .. } => {
                S3Code::KeyTooLongError
            }
            _ => S3Code::InvalidArgument,
        };
        code.error(format!("this key cannot be stored: {invalid}"))
    }
}
