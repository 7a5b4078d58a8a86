//! AVIF and JPEG XL sources, written by `avifenc` and `cjxl`. Their quadrants have the colors in [`TONES`].

use super::{
    appearance::{DISPLAY_P3, LINEAR, PQ, Rgb, TONES, assert_colors},
    *,
};

/// The profile of these files swaps red and blue, and has a gamma of 2.2.
const SWAPPED: [Rgb; 4] = [[129, 129, 129], [36, 57, 201], [90, 161, 35], [24, 24, 24]];

/// Returns a file in which `value` replaces the first bytes of a box's content.
fn with_box(source: &[u8], name: &[u8; 4], value: &[u8]) -> Bytes {
    let start = source.windows(4).position(|it| it == name).expect("the file has the box") + 4;
    let mut file = source.to_vec();
    file[start..start + value.len()].copy_from_slice(value);
    file.into()
}

fn opaque(colors: [Rgb; 4]) -> [Color; 4] {
    colors.map(|[red, green, blue]| [red, green, blue, u8::MAX])
}

#[tokio::test]
async fn every_sample_format_and_color_space_looks_as_in_chromium() {
    let files = [
        ("avif/420-limited.avif", TONES),
        ("avif/422-12-bit.avif", TONES),
        ("avif/lossless.avif", TONES),
        ("avif/limited-identity.avif", TONES),
        ("avif/odd-size.avif", TONES),
        ("avif/gray.avif", [[128; 3], [100; 3], [116; 3], [30; 3]]),
        ("avif/profile.avif", SWAPPED),
        ("avif/animated.avif", TONES),
        ("jxl/animated.jxl", TONES),
        ("jxl/lossy.jxl", TONES),
        ("jxl/bt709.jxl", TONES),
        ("jxl/gray.jxl", [[188; 3], [168; 3], [229; 3], [96; 3]]),
        ("jxl/profile.jxl", SWAPPED),
        ("jxl/pq.jxl", PQ),
    ];
    assert_colors(files.map(|(name, colors)| (name, image(name), colors))).await;

    let signal = |primaries, transfer| {
        with_box(&image("avif/10-bit.avif"), b"nclx", &[0, primaries, 0, transfer])
    };
    assert_colors([
        ("BT.709", signal(1, 1), TONES),
        ("unspecified", signal(2, 2), TONES),
        ("linear", signal(1, 8), LINEAR),
        ("Display P3", signal(12, 13), DISPLAY_P3),
        ("PQ", signal(9, 16), PQ),
    ])
    .await;
}

#[tokio::test]
async fn transparency_tiles_rotation_and_crops_apply() {
    let pool = pool(Limits::default());
    let [a, b, c, d] = opaque(TONES);
    let translucent = [a, [200, 60, 40, 128], CLEAR, d];
    let turned = |turns, axis| {
        with_box(&with_box(&image("avif/rotated.avif"), b"irot", &[turns]), b"imir", &[axis])
    };
    for (source, height, quadrants) in [
        (image("avif/premultiplied.avif"), 36, translucent),
        (image("jxl/premultiplied.jxl"), 36, translucent),
        (image("avif/grid.avif"), 48, translucent),
        (image("jxl/rotated.jxl"), 64, [c, a, d, b]),
        (turned(0, 0), 36, [c, d, a, b]),
        (turned(0, 1), 36, [b, a, d, c]),
        (turned(1, 0), 64, [a, c, b, d]),
        (turned(1, 1), 64, [d, b, c, a]),
        (turned(2, 0), 36, [b, a, d, c]),
        (turned(3, 0), 64, [d, b, c, a]),
        (
            with_box(&image("avif/10-bit.avif"), b"ispe", &[0, 0, 0, 0, 0, 0, 0, 48]),
            48,
            [a, b, c, d],
        ),
        (image("avif/cropped-inside.avif"), 36, [a, b, c, d]),
    ] {
        let (_, png) = resize(&pool, THUMBNAIL, source).await;
        assert_looks_like(&png, [48, height], quadrants);
    }
    let (_, png) = resize(&pool, THUMBNAIL, image("avif/cropped.avif")).await;
    assert_looks_like(&png, [40, 30], [a; 4]);
    let (_, png) = resize(&pool, THUMBNAIL, image("avif/limited-alpha.avif")).await;
    let [opaque, _, clear, _] = quadrant_colors(&png, [48, 36]).map(|color| color[3]);
    assert!(opaque >= 254 && clear <= 1, "{opaque}, {clear}");
}

#[tokio::test]
async fn the_default_output_is_webp_and_the_pixel_limit_applies() {
    let job = Job { target: Target::Source, ..THUMBNAIL };
    for name in ["avif/420-limited.avif", "avif/grid.avif", "jxl/lossy.jxl"] {
        assert_eq!(resize(&pool(Limits::default()), job, image(name)).await.0, Format::Webp);
        let small = pool(Limits { max_pixels: 64 * 48 - 1, ..Limits::default() });
        let result = small.resize(job, &[image(name)]).await;
        assert!(matches!(result, Err(ResizeError::TooLarge(_))), "{name}: {result:?}");
    }
}

#[tokio::test]
async fn a_changed_byte_fails_at_most_its_own_job() {
    let pool = pool(Limits::default());
    for name in ["avif/premultiplied.avif", "jxl/premultiplied.jxl"] {
        let whole = image(name);
        for offset in (0..whole.len()).step_by(3) {
            let mut source = whole.to_vec();
            source[offset] ^= 0x55;
            let result = pool.resize(THUMBNAIL, &[source.into()]).await;
            let is_explained = match &result {
                Ok(_) | Err(ResizeError::Damaged(_)) => true,
                Err(error) => error.to_string().contains("pixels, and the limit is"),
            };
            assert!(is_explained, "{name} at {offset}: {result:?}");
        }
        resize(&pool, THUMBNAIL, whole).await;
    }
}
