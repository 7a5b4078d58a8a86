//! The three forms of an ACL: a canned name, grant headers and an XML document.

use http::HeaderMap;
use wcdn_core::s3::error::{S3Code, S3Error, S3Result};

use crate::{headers, xml};

/// The group that includes anonymous clients.
pub(super) const ALL_USERS: &str = "http://acs.amazonaws.com/groups/global/AllUsers";

/// The meaning of an ACL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Acl {
    Private,
    /// No ACL, or one that only names the bucket's owner. An object then has the access of its bucket.
    Inherited,
    PublicRead,
    /// An unsupported canned ACL to which a public access block also applies.
    OtherPublic,
}

/// The supported grants.
#[derive(PartialEq, Eq)]
enum Grant {
    OwnerFullControl,
    PublicRead,
}

impl Acl {
    /// Parses `x-amz-acl` or `x-amz-grant-*`, if there is such a header.
    pub(crate) fn from_headers(headers: &HeaderMap, owner: &str) -> S3Result<Option<Self>> {
        let mut grants = Vec::new();
        for name in headers.keys() {
            let Some(permission) = name.as_str().strip_prefix("x-amz-grant-") else { continue };
            let permission = permission.to_ascii_uppercase().replace('-', "_");
            let grantees = headers::text(headers, name).unwrap_or_default();
            for grantee in grantees.split_terminator(',') {
                let (kind, id) = grantee.trim().split_once('=').unwrap_or_default();
                grants.push(Grant::parse(kind, id.trim_matches('"'), &permission, owner)?);
            }
        }
        match headers::text(headers, "x-amz-acl").as_deref().unwrap_or_default() {
            "" if grants.is_empty() => Ok(None),
            "" => Self::from_grants(&grants).map(Some),
            _ if !grants.is_empty() => {
                Err(S3Code::InvalidRequest
                    .error("send either x-amz-acl or x-amz-grant-*, not both"))
            }
            "private" => Ok(Some(Self::Private)),
            "bucket-owner-read" | "bucket-owner-full-control" => Ok(Some(Self::Inherited)),
            "public-read" => Ok(Some(Self::PublicRead)),
            "public-read-write" | "authenticated-read" => Ok(Some(Self::OtherPublic)),
            "aws-exec-read" | "log-delivery-write" => Err(unsupported()),
            other => Err(headers::invalid("x-amz-acl", other, "private or public-read")),
        }
    }

    /// Returns whether everyone may read, or `NotImplemented`.
    pub(crate) fn is_public(self) -> S3Result<bool> {
        if self == Self::OtherPublic { Err(unsupported()) } else { Ok(self == Self::PublicRead) }
    }

    /// Parses an `AccessControlPolicy`.
    pub(super) fn from_document(document: &[u8], owner: &str) -> S3Result<Self> {
        let root = xml::parse(document, "AccessControlPolicy")
            .map_err(|error| S3Code::MalformedACLError.error(error.message))?;
        if root.all("Owner").filter_map(|it| it.get("ID")).any(|id| id.trim() != owner) {
            return Err(S3Code::AccessDenied.error("an ACL cannot change the owner of the bucket"));
        }
        let mut grants = Vec::new();
        for grant in root.all("AccessControlList").flat_map(|list| list.all("Grant")) {
            let mut fields = grant.all("Grantee").flat_map(|grantee| &grantee.children);
            let id =
                fields.find(|it| it.name == "ID" || it.name == "URI").ok_or_else(unsupported)?;
            let permission = grant.require("Permission")?.trim();
            grants.push(Grant::parse(&id.name, id.text.trim(), permission, owner)?);
        }
        Self::from_grants(&grants)
    }

    fn from_grants(grants: &[Grant]) -> S3Result<Self> {
        if !grants.contains(&Grant::OwnerFullControl) {
            return Err(unsupported());
        }
        Ok(if grants.contains(&Grant::PublicRead) { Self::PublicRead } else { Self::Private })
    }
}

impl Grant {
    fn parse(kind: &str, id: &str, permission: &str, owner: &str) -> S3Result<Self> {
        match (kind, permission) {
            ("id" | "ID", "FULL_CONTROL") if id == owner => Ok(Self::OwnerFullControl),
            ("uri" | "URI", "READ") if id == ALL_USERS => Ok(Self::PublicRead),
            _ => Err(unsupported()),
        }
    }
}

fn unsupported() -> S3Error {
    S3Code::NotImplemented.error(
        "the only supported ACLs are private (FULL_CONTROL for the owner) and public-read (also READ \
         for AllUsers); use API keys for other access",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn grants_must_equal_a_supported_canned_acl() {
        let (owner, everyone) = (("ID", "ann", "FULL_CONTROL"), ("URI", ALL_USERS, "READ"));
        for (grants, expected) in [
            (vec![owner], Ok(Acl::Private)),
            (vec![everyone, owner], Ok(Acl::PublicRead)),
            (vec![everyone], Err(S3Code::NotImplemented)),
            (vec![owner, ("URI", ALL_USERS, "WRITE")], Err(S3Code::NotImplemented)),
            (vec![owner, ("ID", "ben", "FULL_CONTROL")], Err(S3Code::NotImplemented)),
        ] {
            let mut headers = HeaderMap::new();
            let mut document = xml::XmlWriter::new("AccessControlPolicy");
            document.open("AccessControlList");
            for (kind, id, permission) in grants {
                let name = format!("x-amz-grant-{}", permission.replace('_', "-"));
                let name: http::HeaderName = name.parse().unwrap();
                headers.append(name, format!("{kind}=\"{id}\"").parse().unwrap());
                document.open("Grant").open("Grantee").element(kind, id).close();
                document.element("Permission", permission).close();
            }
            let parsed = Acl::from_document(document.finish().as_bytes(), "ann");
            assert_eq!(Acl::from_headers(&headers, "ann"), parsed.clone().map(Some));
            assert_eq!(parsed.map_err(|error| error.code), expected, "{headers:?}");
        }
    }
}
