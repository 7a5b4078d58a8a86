//! Arguments of `wcdn login`.

use clap::Args as ClapArgs;

#[derive(Debug, ClapArgs)]
pub(crate) struct LoginArgs {
    /// Dashboard URL or gRPC address of the control plane. Separate several with commas for failover
    pub(crate) url: String,
}
