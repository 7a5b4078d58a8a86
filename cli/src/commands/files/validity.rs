//! The time until which an exported Walrus ID is certain to work.
//!
//! A renewal can repack a file under a new ID. The exported ID then stops working when its own storage expires.

use std::fmt;

use serde::Serialize;
use wcdn_proto::pb::admin::v1::Version;

use crate::text;

#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(in crate::commands) struct Validity {
    /// The Walrus epoch at whose start the storage expires.
    end_epoch: Option<u32>,
    /// The estimated start of that epoch, in RFC 3339.
    valid_until: Option<String>,
}

impl Validity {
    /// Describes storage that ends with `end_epoch`, or at an unknown time for 0. Any version with the same end provides the date.
    pub(in crate::commands) fn new(end_epoch: u32, versions: &[Version]) -> Self {
        let dated = versions.iter().find(|it| it.end_epoch == end_epoch && it.ends_at_ms > 0);
        Self {
            end_epoch: Some(end_epoch).filter(|epoch| *epoch > 0),
            valid_until: dated.and_then(|version| text::time(version.ends_at_ms)),
        }
    }
}

impl fmt::Display for Validity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let date = self.valid_until.as_deref().and_then(|time| time.split_once('T'));
        match (date, self.end_epoch) {
            (Some((date, _)), Some(epoch)) => {
                write!(f, "valid until about {date} (Walrus epoch {epoch})")
            }
            (None, Some(epoch)) => write!(f, "valid until Walrus epoch {epoch} starts"),
            (_, None) => f.write_str("valid until an unknown date"),
        }
    }
}
