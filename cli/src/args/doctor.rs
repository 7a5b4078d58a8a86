//! Arguments of `wcdn doctor`.

use clap::{Args as ClapArgs, builder::NonEmptyStringValueParser};
use wcdn_proto::{BlobId, Span};

pub(super) const HELP: &str = "\
Checks nodes and their versions, a verified read in each region, range support of each aggregator,
the committee, storage nodes, publishers, public URLs, clock skew, certificate expiry, and whether
edges serve all of Walrus. The checks run on the control plane and the edges, and take up to 25
seconds. They need the nodes:admin scope, and spend no money without --upload.

The exit code is 1 if a check fails, and 0 if there are only warnings. With --quiet, only warnings
and failures are printed.

JSON: {ok, checks: [{name, subject, status, message, nextStep}]}. status is pass, warn or fail.";

#[derive(Debug, ClapArgs)]
pub(crate) struct DoctorArgs {
    /// Blob to read, at most 16 MiB [default: health.known_blob, or the public network's test blob]
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    pub(crate) blob: Option<BlobId>,
    /// Also upload a small test file to this vault and wait until every region has it. This pays
    /// for one epoch of storage, and needs the files:write scope
    #[arg(long, value_name = "VAULT", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) upload: Option<String>,
    /// How long to wait for the test upload
    #[arg(long, value_name = "SPAN", default_value_t = Span::secs(120), requires = "upload")]
    pub(crate) timeout: Span,
}
