//! Sizes that can be `"auto"`, which derives them from other settings.

use serde::{Deserialize, Deserializer, Serialize as _, Serializer, de::Error as _};
use wcdn_proto::ByteSize;

/// The value of a size that is set to `"auto"`.
pub const AUTO_SIZE: ByteSize = ByteSize::new(u64::MAX);

pub(crate) fn serialize<S: Serializer>(size: &ByteSize, serializer: S) -> Result<S::Ok, S::Error> {
    if *size == AUTO_SIZE { "auto".serialize(serializer) } else { size.serialize(serializer) }
}

pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<ByteSize, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "expected \"auto\" or a size such as \"100 MiB\"")]
    enum Written {
        Text(String),
        Number(f64),
    }
    match Written::deserialize(deserializer)? {
        Written::Text(text) if text == "auto" => Ok(AUTO_SIZE),
        Written::Text(text) => text.parse().map_err(D::Error::custom),
        Written::Number(number) => number.to_string().parse().map_err(D::Error::custom),
    }
}
