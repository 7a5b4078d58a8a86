//! The flags for image resizing and hotlink protection, which vaults and sites share.

use clap::Args as ClapArgs;

#[derive(Debug, ClapArgs)]
pub(crate) struct DeliveryArgs {
    /// Resize images for the `width`, `height`, `fit` and `format` query parameters [default for a new vault or site: false]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) resize_images: Option<bool>,
    /// With --resize-images, return an error instead of the original, with its GPS position, if edges cannot resize a raster image
    /// [default for a new vault or site, and when you turn on --resize-images: true]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) strict_images: Option<bool>,
    /// Hosts whose pages may embed the files, separated by commas, such as `example.com,*.example.com`. The list replaces
    /// the existing one. The default, `any`, turns hotlink protection off
    #[arg(long, value_name = "HOSTS", value_delimiter = ',')]
    allowed_referrers: Option<Vec<String>>,
}

impl DeliveryArgs {
    /// Returns whether any flag is given.
    pub(crate) fn has_changes(&self) -> bool {
        let Self { resize_images, strict_images, allowed_referrers } = self;
        resize_images.is_some() || strict_images.is_some() || allowed_referrers.is_some()
    }

    /// Returns the new list of referrers, which is empty for `any`.
    pub(crate) fn referrers(&self) -> Option<Vec<String>> {
        let hosts = self.allowed_referrers.clone()?;
        Some(if hosts == ["any"] { Vec::new() } else { hosts })
    }
}
