//! Cropping, and resampling with a Lanczos filter.

use fast_image_resize::{MulDiv, ResizeOptions, Resizer, images::TypedImage, pixels::U8x4};

use crate::{
    layout::Layout,
    raster::{Channels, Raster},
};

pub(crate) fn resize(mut source: Raster, layout: Layout) -> Raster {
    let size = layout.output;
    let crop = layout.crop_in(source.size);
    if source.size == size && crop == size {
        return source;
    }
    // Whole offsets keep a crop sharp if it needs no scaling.
    let left = (source.size.width - crop.width) / 2;
    let top = (source.size.height - crop.height) / 2;
    let has_alpha = source.channels == Channels::Transparent;
    let mut output = Raster { size, channels: source.channels, bytes: vec![0; size.pixels() * 4] };
    let mut from = view(&mut source);
    let mut to = view(&mut output);

    // Premultiplying keeps the color of invisible pixels out of their neighbors. The resizer would do it in a copy.
    let alpha = MulDiv::default();
    if has_alpha {
        alpha.multiply_alpha_inplace_typed(&mut from).expect("RGBA has an alpha channel");
    }
    let options = ResizeOptions::new().use_alpha(false);
    let options = options.crop(left.into(), top.into(), crop.width.into(), crop.height.into());
    Resizer::new().resize_typed(&from, &mut to, &options).expect("the crop is inside the source");
    if has_alpha {
        alpha.divide_alpha_inplace_typed(&mut to).expect("RGBA has an alpha channel");
    }
    output
}

fn view(raster: &mut Raster) -> TypedImage<'_, U8x4> {
    TypedImage::from_buffer(raster.size.width, raster.size.height, &mut raster.bytes)
        .expect("a raster has four bytes per pixel")
}
