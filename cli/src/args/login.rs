//! Arguments of `wcdn login`.

use std::path::PathBuf;

use clap::{Args as ClapArgs, builder::NonEmptyStringValueParser};

#[derive(Debug, ClapArgs)]
pub(crate) struct LoginArgs {
    /// Dashboard URL or gRPC address of the control plane. For failover, separate several addresses with commas
    pub(crate) url: String,
    /// Sign in with the team's identity provider: print a code, and wait until you approve it in the dashboard
    #[arg(long, conflicts_with = "trust_rule")]
    pub(crate) sso: bool,
    /// In a CI job, exchange the job's OpenID Connect token for a session of this trust rule
    ///
    /// The token comes from --token-file, from the WCDN_OIDC_TOKEN environment variable, or from GitHub Actions, with URL as
    /// its audience.
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) trust_rule: Option<String>,
    /// File that contains the job's OpenID Connect token, such as a Kubernetes service account token
    #[arg(long, value_name = "FILE", requires = "trust_rule")]
    pub(crate) token_file: Option<PathBuf>,
}
