//! Whose content is served.

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;

use super::Control;

/// Whose content is served.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Content {
    /// Nothing but this; everything that Walrus has, if not given.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub only: Option<Only>,
}

/// What makes content the operator's own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Only {
    /// That it is pinned, or a file of a quilt that is.
    Pinned,
    /// That a name in a vault leads to it: nothing is served by ids.
    Names,
    /// Sites, names, pinned content, and the IDs of the public files in vaults.
    Own,
}

impl Content {
    pub(super) fn check(&self, control: &Control, problems: &mut Problems) {
        let unknown = match self.only.filter(|_| !control.is_given()) {
            None => return,
            Some(Only::Pinned) => "the list of pinned blobs",
            Some(Only::Names) => "file names",
            Some(Only::Own) => "file names and IDs",
        };
        let problem =
            format!("requires a control plane to provide {unknown}; set control.endpoints");
        problems.push("content.only", problem);
    }
}
