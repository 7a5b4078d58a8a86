//! TIFF sources, written by Pillow and libtiff.

use super::*;

#[tokio::test]
async fn each_compression_and_color_type_keeps_its_colors() {
    let pool = pool(Limits::default());
    for (name, height, quadrants) in [
        ("lzw.tif", 36, UPRIGHT),
        ("jpeg.tif", 36, UPRIGHT),
        ("cmyk.tif", 36, UPRIGHT),
        ("profile.tif", 36, UPRIGHT),
        ("two-pages.tif", 36, UPRIGHT),
        ("alpha.tif", 36, [RED, GREEN, BLUE, CLEAR]),
        ("gray-16-bit.tif", 36, [WHITE, BLACK, BLACK, WHITE]),
        ("fax.tif", 36, [WHITE, BLACK, BLACK, WHITE]),
        ("rotated.tif", 64, [BLUE, RED, WHITE, GREEN]),
    ] {
        println!("{name}");
        let (_, png) = resize(&pool, THUMBNAIL, image(&format!("tiff/{name}"))).await;
        assert_looks_like(&png, [48, height], quadrants);
    }
}

#[tokio::test]
async fn a_tiff_becomes_a_format_that_browsers_show() {
    let pool = pool(Limits::default());
    let job = Job { target: Target::Source, ..THUMBNAIL };
    assert_eq!(resize(&pool, job, image("tiff/lzw.tif")).await.0, Format::Jpeg);
    assert_eq!(resize(&pool, job, image("tiff/alpha.tif")).await.0, Format::Png);
}

#[tokio::test]
async fn a_truncated_or_oversized_tiff_is_rejected() {
    let source = image("tiff/lzw.tif");
    let cut = pool(Limits::default()).resize(THUMBNAIL, &[source.slice(..100)]).await;
    assert!(matches!(&cut, Err(ResizeError::Damaged(why)) if why.contains("truncated")), "{cut:?}");
    let limited = pool(Limits { max_pixels: 1_000, ..Limits::default() });
    let large = limited.resize(THUMBNAIL, &[source]).await;
    assert!(matches!(large, Err(ResizeError::TooLarge(_))), "{large:?}");
}
