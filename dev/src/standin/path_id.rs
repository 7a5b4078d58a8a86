//! ID path parameters, rejected with the same messages as in the real Walrus daemons.

use serde::Deserialize;
use wcdn_walrus::{BlobId, ObjectId, QuiltPatchId};

/// A path parameter that parses as an id.
#[derive(Debug, Clone, Copy)]
pub(super) struct IdPathParam<T>(pub(super) T);

/// An ID type with a name for use in parse errors.
pub(super) trait NamedId: std::str::FromStr {
    const NAME: &'static str;
}

impl NamedId for BlobId {
    const NAME: &'static str = "a blob ID";
}

impl NamedId for ObjectId {
    const NAME: &'static str = "an object ID";
}

impl NamedId for QuiltPatchId {
    const NAME: &'static str = "a quilt patch ID";
}

struct IdVisitor<T>(std::marker::PhantomData<T>);

/// axum includes the parameter and its value only in errors raised inside a visitor.
impl<T: NamedId> serde::de::Visitor<'_> for IdVisitor<T> {
    type Value = IdPathParam<T>;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(T::NAME)
    }

    fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<Self::Value, E> {
        text.parse()
            .map(IdPathParam)
            .map_err(|_| E::custom(format_args!("failed to parse {}", T::NAME)))
    }
}

impl<'de, T: NamedId> Deserialize<'de> for IdPathParam<T> {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_str(IdVisitor(std::marker::PhantomData))
    }
}
