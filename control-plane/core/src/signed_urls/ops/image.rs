//! The image variant that a signed URL fixes.

use std::{num::NonZeroU32, str::FromStr};

use wcdn_proto::{
    image::{ImageOptions, InvalidImageOption},
    pb::admin::v1 as admin,
};
use wcdn_store::vaults::model::Vault;

use crate::refusal::Refusal;

/// Validates the options, and that edges can compute the variant.
pub(super) fn parse(vault: &Vault, image: admin::LinkImage) -> Result<ImageOptions, Refusal> {
    if vault.settings.is_encrypted {
        let problem = "cannot be set, because edges cannot resize end-to-end encrypted files";
        return Err(Refusal::invalid("image", problem));
    }
    if !vault.settings.delivery.resizes_images {
        let problem = format!(
            "cannot be set, because vault {:?} does not resize images; enable that with \
             `wcdn vaults update VAULT --resize-images`",
            vault.name
        );
        return Err(Refusal::invalid("image", problem));
    }
    let options = ImageOptions {
        width: parse_pixels("image.width", image.width)?,
        height: parse_pixels("image.height", image.height)?,
        fit: parse_word("image.fit", image.fit)?.unwrap_or_default(),
        format: parse_word("image.format", image.format)?,
    };
    let no_side =
        |_| Refusal::invalid("image.fit", "is \"cover\", which needs a width and a height");
    options.check_fit().map_err(no_side)?;
    Ok(options)
}

pub(super) fn to_wire(image: ImageOptions) -> admin::LinkImage {
    admin::LinkImage {
        width: image.width.map(NonZeroU32::get),
        height: image.height.map(NonZeroU32::get),
        fit: Some(image.fit.as_str().to_owned()),
        format: image.format.map(|format| format.as_str().to_owned()),
    }
}

fn parse_pixels(field: &str, pixels: Option<u32>) -> Result<Option<NonZeroU32>, Refusal> {
    let zero = || Refusal::invalid(field, "is 0; use a positive number of pixels, or omit it");
    pixels.map(|pixels| NonZeroU32::new(pixels).ok_or_else(zero)).transpose()
}

fn parse_word<T: FromStr<Err = InvalidImageOption>>(
    field: &str,
    text: Option<String>,
) -> Result<Option<T>, Refusal> {
    let invalid = |InvalidImageOption { parameter, value }| {
        Refusal::invalid(field, format!("is {value:?}; use {}", parameter.expected()))
    };
    text.map(|text| text.parse().map_err(invalid)).transpose()
}
