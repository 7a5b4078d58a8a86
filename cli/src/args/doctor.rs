//! Arguments of `wcdn doctor`.

use clap::{Args as ClapArgs, builder::NonEmptyStringValueParser};
use wcdn_proto::{BlobId, Span};

#[derive(Debug, ClapArgs)]
pub(crate) struct DoctorArgs {
    /// ID of a Walrus blob that each region downloads as a test, at most 16 MiB. By default, the test uses the blob in
    /// the control plane's health.known_blob setting, or else a public test blob
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    pub(crate) blob: Option<BlobId>,
    /// Also upload a small test file to this vault and wait until every region has it. The test upload costs money: it
    /// buys the shortest storage period that Walrus offers. Your API key needs the files:write scope to upload the test
    /// file
    #[arg(long, value_name = "VAULT", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) upload: Option<String>,
    /// How long to wait for the test upload
    #[arg(long, value_name = "DURATION", default_value_t = Span::secs(120), requires = "upload")]
    pub(crate) timeout: Span,
}
