//! Variants look like their sources. The expected colors are those that Chromium 156 draws on an sRGB canvas.

use std::io::Write as _;

use jpeg_encoder::ColorType as JpegColors;

use super::*;

pub(super) type Rgb = [u8; 3];
type Chunk = ([u8; 4], Vec<u8>);

/// The stored quadrants of the test images. Color management changes these more than pure colors.
pub(super) const TONES: [Rgb; 4] = [[128, 128, 128], [200, 60, 40], [40, 160, 90], [30, 30, 30]];
const GRAYS: [Rgb; 4] = [[128; 3], [100; 3], [116; 3], [30; 3]];

pub(super) const LINEAR: [Rgb; 4] =
    [[188, 188, 188], [229, 133, 110], [110, 208, 160], [96, 96, 96]];
const LINEAR_GRAYS: [Rgb; 4] = [[188; 3], [168; 3], [180; 3], [96; 3]];
pub(super) const DISPLAY_P3: [Rgb; 4] =
    [[128, 128, 128], [217, 42, 23], [0, 163, 82], [30, 30, 30]];
pub(super) const PQ: [Rgb; 4] = [[132, 132, 132], [255, 0, 0], [0, 225, 0], [4, 4, 4]];

/// Returns the samples of a 64x48 image, with the first `samples` values of each color.
fn quadrants(colors: [Rgb; 4], samples: usize) -> Vec<u8> {
    let quadrant = |index: usize| index / (64 * 24) * 2 + index % 64 / 32;
    (0..64 * 48).flat_map(|index| colors[quadrant(index)].into_iter().take(samples)).collect()
}

fn png_file(colors: [Rgb; 4], color_type: png::ColorType, chunks: &[Chunk]) -> Bytes {
    let mut file = Vec::new();
    let mut encoder = png::Encoder::new(&mut file, 64, 48);
    encoder.set_color(color_type);
    let mut writer = encoder.write_header().expect("the header is valid");
    for (name, data) in chunks {
        writer.write_chunk(png::chunk::ChunkType(*name), data).expect("the buffer grows");
    }
    writer.write_image_data(&quadrants(colors, color_type.samples())).expect("the size is right");
    drop(writer);
    file.into()
}

fn color_png(chunks: &[Chunk]) -> Bytes {
    png_file(TONES, png::ColorType::Rgb, chunks)
}

fn gray_png(chunks: &[Chunk]) -> Bytes {
    png_file(GRAYS, png::ColorType::Grayscale, chunks)
}

fn jpeg_file(samples: &[u8], colors: JpegColors, profile: &[u8]) -> Bytes {
    let mut file = Vec::new();
    let mut encoder = jpeg_encoder::Encoder::new(&mut file, 100);
    encoder.add_icc_profile(profile).expect("the profile is small");
    encoder.encode(samples, 64, 48, colors).expect("the size is right");
    file.into()
}

fn numbers(values: &[u32]) -> Vec<u8> {
    values.iter().flat_map(|value| value.to_be_bytes()).collect()
}

fn gama(value: u32) -> Chunk {
    (*b"gAMA", numbers(&[value]))
}

fn cicp(primaries: u8, transfer: u8) -> Chunk {
    (*b"cICP", vec![primaries, transfer, 0, 1])
}

fn iccp(profile: &[u8]) -> Chunk {
    let mut encoder = flate2::write::ZlibEncoder::new(b"name\0\0".to_vec(), Default::default());
    encoder.write_all(profile).expect("the buffer grows");
    (*b"iCCP", encoder.finish().expect("the buffer grows"))
}

/// Builds an ICC profile for linear light, in gray or with the primaries of sRGB.
fn linear_profile(space: &[u8; 4], extra_tags: &[Chunk]) -> Vec<u8> {
    let curve = |name: &[u8; 4]| (*name, [b"curv", &[0; 8][..]].concat());
    let primary = |name: &[u8; 4], [x, y, z]: [u32; 3]| {
        (*name, [b"XYZ ", &numbers(&[0, x, y, z])[..]].concat())
    };
    let mut tags = match space {
        b"GRAY" => vec![curve(b"kTRC")],
        _ => vec![
            curve(b"rTRC"),
            curve(b"gTRC"),
            curve(b"bTRC"),
            primary(b"rXYZ", [28_580, 14_582, 911]),
            primary(b"gXYZ", [25_238, 46_983, 6_364]),
            primary(b"bXYZ", [9_378, 3_971, 46_799]),
        ],
    };
    tags.extend_from_slice(extra_tags);
    let length = |bytes: usize| u32::try_from(bytes).expect("the profile is small");
    let mut profile = vec![0; 128];
    profile[8..24]
        .copy_from_slice(&[&[2, 0x10, 0, 0], b"mntr", space, b"XYZ "].map(|it| *it).concat());
    profile[36..40].copy_from_slice(b"acsp");
    profile[68..80].copy_from_slice(&numbers(&[63_190, 65_536, 54_061]));
    profile.extend(numbers(&[length(tags.len())]));
    let mut offset = profile.len() + tags.len() * 12;
    for (name, data) in &tags {
        profile.extend(name);
        profile.extend(numbers(&[length(offset), length(data.len())]));
        offset += data.len();
    }
    profile.extend(tags.into_iter().flat_map(|(_, data)| data));
    profile[..4].copy_from_slice(&numbers(&[length(offset)]));
    profile
}

pub(super) async fn assert_colors(cases: impl IntoIterator<Item = (&str, Bytes, [Rgb; 4])>) {
    let pool = pool(Limits::default());
    for (name, source, expected) in cases {
        let (_, output) = resize(&pool, THUMBNAIL, source).await;
        let found = quadrant_colors(&output, [48, 36]);
        let mut pairs = found.iter().zip(&expected).flat_map(|(a, b)| a.iter().zip(b));
        assert!(pairs.all(|(a, b)| a.abs_diff(*b) <= 3), "{name}: {found:?}, not {expected:?}");
        assert_eq!(chunk_names(&output), ["IHDR", "IDAT", "IEND"], "{name}");
    }
}

fn chunk_names(png: &[u8]) -> Vec<String> {
    let mut names = Vec::new();
    let mut rest = &png[8..];
    while let Some((length, chunk)) = rest.split_first_chunk() {
        names.push(String::from_utf8_lossy(&chunk[..4]).into_owned());
        rest = &chunk[u32::from_be_bytes(*length) as usize + 8..];
    }
    names
}

#[tokio::test]
async fn png_gamma_and_primaries_are_applied() {
    let p3 = (*b"cHRM", numbers(&[31270, 32900, 68000, 32000, 26500, 69000, 15000, 6000]));
    let invalid = (*b"cHRM", vec![0; 32]);
    let srgb = (*b"sRGB", vec![0]);
    let gamma_1_8 = [[146, 146, 146], [210, 77, 53], [53, 176, 109], [40, 40, 40]];
    let p3_gamma_2_2 = [[129, 129, 129], [219, 37, 13], [0, 164, 81], [24, 24, 24]];
    assert_colors([
        ("linear", color_png(&[gama(100_000)]), LINEAR),
        ("linear gray", gray_png(&[gama(100_000)]), LINEAR_GRAYS),
        ("1.8", color_png(&[gama(55_556)]), gamma_1_8),
        ("2.2 means sRGB", color_png(&[gama(45_455)]), TONES),
        ("zero", color_png(&[gama(0)]), TONES),
        ("sRGB chunk", color_png(&[srgb, gama(100_000)]), TONES),
        ("primaries", color_png(&[p3.clone(), gama(45_455)]), p3_gamma_2_2),
        ("primaries alone", color_png(&[p3]), TONES),
        ("invalid primaries", color_png(&[invalid, gama(100_000)]), TONES),
    ])
    .await;
}

#[tokio::test]
async fn png_code_points_are_applied() {
    let profile = iccp(&linear_profile(b"RGB ", &[]));
    let limited_range = (*b"cICP", vec![12, 13, 0, 0]);
    let peak = (*b"cLLI", numbers(&[40_000_000, 2_000_000]));
    let bt_709 = [[121, 121, 121], [197, 49, 28], [28, 155, 81], [18, 18, 18]];
    let bt_2020 = [[128, 128, 128], [247, 0, 23], [0, 169, 79], [30, 30, 30]];
    let pq_4000_nits = [[132, 132, 132], [255, 0, 0], [0, 214, 0], [4, 4, 4]];
    let hlg = [[99, 99, 99], [230, 0, 8], [0, 138, 63], [13, 13, 13]];
    assert_colors([
        ("Display P3", color_png(&[cicp(12, 13)]), DISPLAY_P3),
        ("BT.709", color_png(&[cicp(1, 1)]), bt_709),
        ("BT.2020", color_png(&[cicp(9, 13)]), bt_2020),
        ("PQ", color_png(&[cicp(9, 16)]), PQ),
        ("PQ with a peak", color_png(&[cicp(9, 16), peak]), pq_4000_nits),
        ("HLG", color_png(&[cicp(9, 18)]), hlg),
        ("before a profile", color_png(&[cicp(12, 13), profile]), DISPLAY_P3),
        ("unspecified", color_png(&[cicp(2, 2), gama(100_000)]), LINEAR),
        ("limited range", color_png(&[limited_range]), TONES),
    ])
    .await;
}

#[tokio::test]
async fn a_profile_applies_only_to_samples_that_it_describes() {
    let rgb = linear_profile(b"RGB ", &[]);
    let gray = linear_profile(b"GRAY", &[]);
    let hdr = linear_profile(b"RGB ", &[(*b"cicp", b"cicp\0\0\0\0\x09\x10\0\x01".to_vec())]);
    let color_jpeg = |profile| jpeg_file(&quadrants(TONES, 3), JpegColors::Rgb, profile);
    let gray_jpeg = |profile| jpeg_file(&quadrants(GRAYS, 1), JpegColors::Luma, profile);
    assert_colors([
        ("color JPEG, RGB profile", color_jpeg(&rgb), LINEAR),
        ("color JPEG, gray profile", color_jpeg(&gray), TONES),
        ("color JPEG, HDR profile", color_jpeg(&hdr), PQ),
        ("gray JPEG, RGB profile", gray_jpeg(&rgb), LINEAR_GRAYS),
        ("gray JPEG, gray profile", gray_jpeg(&gray), LINEAR_GRAYS),
        ("color PNG, RGB profile", color_png(&[iccp(&rgb), gama(55_556)]), LINEAR),
        ("color PNG, gray profile", color_png(&[iccp(&gray), gama(55_556)]), TONES),
        ("color PNG, invalid profile", color_png(&[iccp(&[b'x'; 200]), gama(100_000)]), LINEAR),
        ("gray PNG, gray profile", gray_png(&[iccp(&gray)]), LINEAR_GRAYS),
    ])
    .await;
}

#[tokio::test]
async fn an_animation_with_one_frame_is_a_still_image() {
    let animation = (*b"acTL", numbers(&[1, 0]));
    let frame = (*b"fcTL", [numbers(&[0, 64, 48, 0, 0]), vec![0, 1, 0, 1, 0, 0]].concat());
    assert_colors([("APNG", color_png(&[animation, frame]), TONES)]).await;
}

#[tokio::test]
async fn only_the_orientation_that_chromium_reads_is_applied() {
    let pool = pool(Limits::default());
    let turned = exif_segment(6);
    let mut software_name = exif_segment(0);
    software_name[20] = 0x31;
    let mut long_value = exif_segment(6);
    long_value[22] = 4;
    for name in ["photo.jpg", "3x1.jpg"] {
        for (segments, height, quadrants) in [
            ([&turned, &software_name], 64, [BLUE, RED, WHITE, GREEN]),
            ([&software_name, &turned], 36, UPRIGHT),
            ([&long_value, &software_name], 36, UPRIGHT),
        ] {
            let source = with_segments(name, &segments.map(Vec::as_slice).concat());
            let (_, png) = resize(&pool, THUMBNAIL, source).await;
            assert_looks_like(&png, [48, height], quadrants);
        }
    }

    // An extended WebP file with the EXIF flag, and a canvas of 64x48.
    let header = b"WEBPVP8X\x0a\0\0\0\x08\0\0\0\x3f\0\0\x2f\0\0";
    let body = [header, &image("lossless.webp")[12..], b"EXIF\x1a\0\0\0", &turned[10..]].concat();
    let length = u32::try_from(body.len()).unwrap().to_le_bytes();
    let (_, png) = resize(&pool, THUMBNAIL, [b"RIFF", &length, &body[..]].concat().into()).await;
    assert_looks_like(&png, [48, 36], UPRIGHT);
}

#[tokio::test]
async fn a_file_with_all_of_its_pixels_needs_no_ending() {
    const PLAIN_TRAILER: &[u8] = b"\0\0\x01\0vendor trailer";
    const TRAILER_WITH_MARKERS: &[u8] = b"\0\xff\xe1\x70\0abc\xff\xc4\xff\xff";
    let pool = pool(Limits::default());
    for (name, missing_bytes) in [
        ("photo.jpg", 1..=2),
        ("progressive.jpg", 1..=40),
        ("cmyk.jpg", 1..=2),
        ("gray.jpg", 1..=2),
        ("restarts.jpg", 1..=2),
        ("3x1.jpg", 1..=2),
        ("arithmetic.jpg", 1..=2),
        // IEND, and the two checksums before it.
        ("palette.png", 1..=20),
        ("interlaced.png", 1..=20),
        ("still.gif", 1..=2),
    ] {
        let whole = image(name);
        let (_, expected) = resize(&pool, THUMBNAIL, whole.clone()).await;
        let expected = quadrant_colors(&expected, [48, 36]);
        let cut = missing_bytes.map(|missing| whole.slice(..whole.len() - missing));
        let trailers: &[&[u8]] = match name {
            // Its decoder reads the markers in a trailer.
            "3x1.jpg" => &[PLAIN_TRAILER],
            _ if name.ends_with(".jpg") => &[PLAIN_TRAILER, TRAILER_WITH_MARKERS],
            _ => &[],
        };
        let with_trailer =
            trailers.iter().map(|it| [&whole[..whole.len() - 2], it].concat().into());
        for source in cut.chain(with_trailer) {
            println!("{name} with {} of {} bytes", source.len(), whole.len());
            let (_, png) = resize(&pool, THUMBNAIL, source).await;
            assert_looks_like(&png, [48, 36], expected);
        }
    }
}

#[tokio::test]
async fn png_checksums_are_ignored() {
    let mut source = color_png(&[]).to_vec();
    let end = source.len() - 12;
    source[end - 8..end].fill(0);
    assert_colors([("wrong checksums", source.into(), TONES)]).await;
}

#[tokio::test]
async fn bitmaps_and_the_largest_image_of_an_icon_become_png() {
    let pool = pool(Limits::default());
    // Each icon also has a smaller black image. In the bitmap icon, it has more bits per pixel.
    for (name, size) in [("palette.bmp", [32, 24]), ("bitmap.ico", [16, 16]), ("png.ico", [16, 16])]
    {
        let job = Job { target: Target::Source, ..THUMBNAIL };
        let (format, png) = resize(&pool, job, image(name)).await;
        assert_eq!(format, Format::Png);
        assert_looks_like(&png, size, UPRIGHT);
    }
}
