//! The `--wait` options that several commands share.

use clap::Args as ClapArgs;
use wcdn_proto::Span;

/// Options for waiting until edges have applied a change.
#[derive(Debug, ClapArgs)]
pub(crate) struct WaitArgs {
    /// Wait until every edge has applied the change or is considered unreachable, then print the result
    #[arg(long)]
    pub(crate) wait: bool,
    /// Maximum time to wait with --wait
    #[arg(long, value_name = "DURATION", default_value_t = Span::secs(30))]
    pub(crate) timeout: Span,
}
