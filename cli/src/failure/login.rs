//! Errors of a CI job that needs its OpenID Connect token.

/// The reason that a job has no token.
#[derive(Debug, thiserror::Error)]
pub(crate) enum JobTokenError {
    #[error(
        "this job has no OpenID Connect token; in GitHub Actions, grant the permission `id-token: write`; elsewhere, set \
         WCDN_OIDC_TOKEN or pass --token-file"
    )]
    Missing,
    #[error("cannot get the job's token from GitHub Actions: {problem}")]
    Unavailable { problem: String },
}
