//! Aliases that keep the module paths of version 0.1 working.
#![allow(missing_docs, reason = "they are documented under their present names")]

pub mod http1 {
    /// Wraps the transport's parser, because aliases cannot rename fields, variants or methods.
    pub mod request {
        use bytes::BytesMut;
        use http::request::Parts;
        use wcdn_transport::http1::request::{KeepAlive, RequestParser};
        pub use wcdn_transport::{MAX_HEADERS as MAX_FIELDS, ParseError as Refusal};

        #[derive(Debug)]
        pub struct Request {
            pub head: Parts,
            pub has_body: bool,
            pub stays: Stays,
        }

        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Stays {
            No,
            Yes,
            Told,
        }

        #[derive(Debug)]
        pub struct Heads(RequestParser);

        impl Heads {
            pub fn new(max_bytes: usize, max_fields: usize) -> Self {
                Self(RequestParser::new(max_bytes, max_fields))
            }

            pub fn take(&mut self, bytes: &mut BytesMut) -> Result<Option<Request>, Refusal> {
                let Some(request) = self.0.parse(bytes)? else { return Ok(None) };
                let stays = match request.keep_alive {
                    KeepAlive::Close => Stays::No,
                    KeepAlive::Implicit => Stays::Yes,
                    KeepAlive::Explicit => Stays::Told,
                };
                Ok(Some(Request { head: request.head, has_body: request.has_body, stays }))
            }
        }
    }
}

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
    pub use crate::content::etag::{NONE, etag};
    pub use crate::edge::conditions::{Match, if_match_holds, if_none_match, if_range_holds};
}
