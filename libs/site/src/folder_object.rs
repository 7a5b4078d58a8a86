//! S3 objects that have a body and a key that ends in "/", such as the pages of a pip index.
//!
//! No file name ends in a slash, so such an object is stored as a file inside the folder.

use std::borrow::Cow;

/// The last segment of the file's name. The arbitrary suffix keeps it apart from the keys that users choose.
const FOLDER_OBJECT_NAME: &str = ".wcdn-index-k7q2m9x4";

/// Returns the name of the file that stores an S3 key, or that a decoded path in a vault selects.
pub fn file_name_of_key(key: &str) -> Cow<'_, str> {
    if key.ends_with('/') { [key, FOLDER_OBJECT_NAME].concat().into() } else { key.into() }
}
