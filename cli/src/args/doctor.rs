//! Arguments of `wcdn doctor`.

use clap::{Args as ClapArgs, builder::NonEmptyStringValueParser};
use wcdn_proto::{BlobId, Span};

#[derive(Debug, ClapArgs)]
pub(crate) struct DoctorArgs {
    /// Blob to use for the read test, at most 16 MiB [default: the control plane's health.known_blob setting, or the
    /// public Walrus network's test blob]
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    pub(crate) blob: Option<BlobId>,
    /// Also upload a small test file to this vault and wait until every region has it. The test upload pays for one
    /// Walrus epoch of storage, and needs the files:write scope
    #[arg(long, value_name = "VAULT", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) upload: Option<String>,
    /// How long to wait for the test upload
    #[arg(long, value_name = "DURATION", default_value_t = Span::secs(120), requires = "upload")]
    pub(crate) timeout: Span,
}
