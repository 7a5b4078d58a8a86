//! Resampling with a Lanczos filter.

use fast_image_resize::{MulDiv, ResizeOptions, Resizer, images::TypedImage, pixels::U8x4};

use crate::raster::{Channels, Raster, Size};

pub(crate) fn resize(mut source: Raster, size: Size) -> Raster {
    if source.size == size {
        return source;
    }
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
    Resizer::new().resize_typed(&from, &mut to, &options).expect("only cropping can fail");
    if has_alpha {
        alpha.divide_alpha_inplace_typed(&mut to).expect("RGBA has an alpha channel");
    }
    output
}

fn view(raster: &mut Raster) -> TypedImage<'_, U8x4> {
    TypedImage::from_buffer(raster.size.width, raster.size.height, &mut raster.bytes)
        .expect("a raster has four bytes per pixel")
}
