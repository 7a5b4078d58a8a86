//! Arguments of `wcdn login`.

use clap::Args as ClapArgs;

#[derive(Debug, ClapArgs)]
pub(crate) struct LoginArgs {
    /// Dashboard URL or gRPC address of the control plane. For failover, separate several addresses with commas
    pub(crate) url: String,
}
