//! Aliases that keep the module paths of version 0.1 working.
#![allow(missing_docs, reason = "they are documented under their present names")]

pub mod media {
    pub use crate::content::media_type::{
        MARKUP, MediaType, SNIFFED, of_file, of_packed_file, sniff,
    };
}

pub mod told {
    pub use crate::content::owner_headers::OwnerHeaders as Told;
}

pub mod validator {
    #[allow(deprecated)]
    pub use crate::content::etag::marked;
    pub use crate::content::etag::{NONE, etag, unchecked_etag};
    pub use crate::edge::conditions::{Match, if_match_holds, if_none_match, if_range_holds};
}
