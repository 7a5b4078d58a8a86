//! The worker program, driven through its pool.
//!
//! The files in `images` are synthetic. Their quadrants are red and green above, and blue and white below, except in its subfolders.

#[path = "resize/appearance.rs"]
mod appearance;
#[path = "resize/avif_and_jxl.rs"]
mod avif_and_jxl;
#[path = "resize/large.rs"]
mod large;
#[path = "resize/tiff.rs"]
mod tiff;

use std::{fs, io::Cursor, path::Path, time::Duration};

use bytes::Bytes;
use wcdn_resize::{Fit, Format, Frame, FramedJob, Job, Limits, Outcome, Pool, ResizeError, Target};

type Color = [u8; 4];

const PROGRAM: &str = env!("CARGO_BIN_EXE_wcdn-image");
const TESTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests");

const RED: Color = [255, 0, 0, 255];
const GREEN: Color = [0, 255, 0, 255];
const BLUE: Color = [0, 0, 255, 255];
const WHITE: Color = [255; 4];
const BLACK: Color = [0, 0, 0, 255];
const CLEAR: Color = [0; 4];
const UPRIGHT: [Color; 4] = [RED, GREEN, BLUE, WHITE];

const THUMBNAIL: Job = Job { width: 48, target: Target::Png };

fn pool(limits: Limits) -> Pool {
    Pool::new(Some(PROGRAM.into()), limits).at_normal_priority()
}

fn image(name: &str) -> Bytes {
    fs::read(Path::new(TESTS).join("images").join(name)).expect("the image exists").into()
}

/// Returns a JPEG segment with little-endian EXIF data. `rotated.jpg` is big-endian.
fn exif_segment(orientation: u8) -> Vec<u8> {
    let mut bytes = b"\xff\xe1\0\x22Exif\0\0II*\0\x08\0\0\0\x01\0".to_vec();
    bytes.extend([0x12, 1, 3, 0, 1, 0, 0, 0, orientation, 0, 0, 0, 0, 0, 0, 0]);
    bytes
}

fn with_segments(name: &str, segments: &[u8]) -> Bytes {
    let jpeg = image(name);
    [&jpeg[..2], segments, &jpeg[2..]].concat().into()
}

fn with_orientation(value: u8) -> Bytes {
    with_segments("photo.jpg", &exif_segment(value))
}

async fn resize(pool: &Pool, job: impl Into<FramedJob>, source: Bytes) -> (Format, Bytes) {
    match pool.resize(job, &[source.slice(..5), source.slice(5..)]).await {
        Ok(Outcome::Resized { format, bytes }) => (format, bytes),
        other => panic!("{other:?}"),
    }
}

/// Checks the size of a PNG, and returns the color at the center of each quadrant.
#[track_caller]
fn quadrant_colors(file: &[u8], size: [usize; 2]) -> [Color; 4] {
    let mut decoder = png::Decoder::new(Cursor::new(file));
    decoder.set_transformations(png::Transformations::ALPHA);
    let mut reader = decoder.read_info().expect("the output is a PNG");
    assert_eq!([reader.info().width as usize, reader.info().height as usize], size);
    let [width, height] = size;
    let mut pixels = vec![CLEAR; width * height];
    reader.next_frame(pixels.as_flattened_mut()).expect("the PNG is complete");
    [[1, 1], [3, 1], [1, 3], [3, 3]].map(|[x, y]| pixels[height * y / 4 * width + width * x / 4])
}

#[track_caller]
fn assert_looks_like(file: &[u8], size: [usize; 2], quadrants: [Color; 4]) {
    for (found, expected) in quadrant_colors(file, size).into_iter().zip(quadrants) {
        let is_close = found.into_iter().zip(expected).all(|(a, b)| a.abs_diff(b) <= 32);
        let is_invisible = expected == CLEAR && found[3] == 0;
        assert!(is_close || is_invisible, "{found:?} instead of {expected:?}");
    }
}

#[tokio::test]
async fn every_kind_of_source_keeps_its_colors() {
    let pool = pool(Limits::default());
    for (name, quadrants) in [
        ("photo.jpg", UPRIGHT),
        ("progressive.jpg", UPRIGHT),
        ("3x1.jpg", UPRIGHT),
        ("1x3.jpg", UPRIGHT),
        ("arithmetic.jpg", UPRIGHT),
        ("arithmetic-progressive.jpg", UPRIGHT),
        ("cmyk.jpg", UPRIGHT),
        ("gray.jpg", [WHITE, BLACK, BLACK, WHITE]),
        ("16-bit.png", UPRIGHT),
        ("interlaced.png", UPRIGHT),
        ("palette.png", UPRIGHT),
        ("lossy.webp", UPRIGHT),
        ("lossless.webp", UPRIGHT),
        ("still.gif", UPRIGHT),
        // These store red and blue swapped, and their ICC profile swaps them back.
        ("profile.jpg", UPRIGHT),
        ("profile.png", UPRIGHT),
    ] {
        for (width, size) in [(48, [48, 36]), (16, [16, 12])] {
            println!("{name} at width {width}");
            let (_, png) = resize(&pool, Job { width, ..THUMBNAIL }, image(name)).await;
            assert_looks_like(&png, size, quadrants);
        }
    }
}

#[tokio::test]
async fn every_exif_orientation_is_turned_upright() {
    let pool = pool(Limits::default());
    for (source, height, quadrants) in [
        (with_orientation(1), 36, UPRIGHT),
        (with_orientation(2), 36, [GREEN, RED, WHITE, BLUE]),
        (with_orientation(3), 36, [WHITE, BLUE, GREEN, RED]),
        (with_orientation(4), 36, [BLUE, WHITE, RED, GREEN]),
        (with_orientation(5), 64, [RED, BLUE, GREEN, WHITE]),
        (image("rotated.jpg"), 64, [BLUE, RED, WHITE, GREEN]),
        (with_orientation(7), 64, [WHITE, GREEN, BLUE, RED]),
        (with_orientation(8), 64, [GREEN, WHITE, RED, BLUE]),
        (with_orientation(99), 36, UPRIGHT),
    ] {
        let (_, png) = resize(&pool, THUMBNAIL, source).await;
        assert_looks_like(&png, [48, height], quadrants);
    }
}

fn framed(width: u32, height: u32, fit: Fit) -> FramedJob {
    FramedJob { job: Job { width, ..THUMBNAIL }, frame: Some(Frame { height, fit }) }
}

#[tokio::test]
async fn a_frame_bounds_the_upright_image_and_never_enlarges_it() {
    let pool = pool(Limits::default());
    let turned = [BLUE, RED, WHITE, GREEN];
    // The photo is stored at 640x480.
    for (name, job, size, quadrants) in [
        ("photo.jpg", framed(32, 32, Fit::Contain), [32, 24], UPRIGHT),
        ("photo.jpg", framed(64, 12, Fit::Contain), [16, 12], UPRIGHT),
        ("photo.jpg", framed(1024, 1024, Fit::Contain), [640, 480], UPRIGHT),
        ("rotated.jpg", framed(32, 32, Fit::Contain), [24, 32], turned),
        ("photo.jpg", framed(12, 12, Fit::Cover), [12, 12], UPRIGHT),
        ("photo.jpg", framed(37, 13, Fit::Cover), [37, 13], UPRIGHT),
        ("photo.jpg", framed(512, 512, Fit::Cover), [480, 480], UPRIGHT),
        ("photo.jpg", framed(256, 512, Fit::Cover), [240, 480], UPRIGHT),
        ("rotated.jpg", framed(32, 16, Fit::Cover), [32, 16], turned),
        ("rotated.jpg", framed(512, 256, Fit::Cover), [480, 240], turned),
    ] {
        println!("{name}: {job:?}");
        let (_, png) = resize(&pool, job, image(name)).await;
        assert_looks_like(&png, size, quadrants);
    }
}

#[tokio::test]
async fn cover_keeps_only_the_center() {
    let pool = pool(Limits::default());
    let row = [[RED; 32], [GREEN; 32], [BLUE; 32]];
    let mut source = Vec::new();
    let mut encoder = png::Encoder::new(&mut source, 96, 32);
    encoder.set_color(png::ColorType::Rgba);
    let pixels = row.as_flattened().as_flattened().repeat(32);
    encoder.write_header().unwrap().write_image_data(&pixels).unwrap();
    let png = Bytes::from(source);
    let (_, jpeg) = resize(&pool, Job { width: 96, target: Target::Jpeg }, png.clone()).await;
    for source in [png, jpeg] {
        for (side, size) in [(8, [8, 8]), (64, [32, 32])] {
            let (_, output) = resize(&pool, framed(side, side, Fit::Cover), source.clone()).await;
            assert_looks_like(&output, size, [GREEN; 4]);
        }
    }
}

#[tokio::test]
async fn extreme_frames_give_an_image() {
    let pool = pool(Limits::default());
    let lengths = [0, 1, 47, 49, u32::MAX];
    for fit in [Fit::Contain, Fit::Cover] {
        for width in lengths {
            for height in lengths {
                let (_, png) = resize(&pool, framed(width, height, fit), image("gray.jpg")).await;
                let reader = png::Decoder::new(Cursor::new(&png[..])).read_info().unwrap();
                assert!(reader.info().width <= width.clamp(1, 64), "{width}x{height} {fit:?}");
                assert!(reader.info().height <= height.clamp(1, 48), "{width}x{height} {fit:?}");
            }
        }
    }
}

#[tokio::test]
async fn damaged_exif_data_does_not_fail_a_job() {
    let pool = pool(Limits::default());
    // These bytes are the TIFF header and its directory.
    for offset in 12..38 {
        let mut source = with_orientation(6).to_vec();
        source[offset] = 0xff;
        resize(&pool, THUMBNAIL, source.into()).await;
    }
}

#[tokio::test]
async fn irregular_metadata_is_ignored() {
    let pool = pool(Limits::default());
    // The flags announce EXIF and XMP chunks that a tool has removed.
    let simple = image("lossless.webp");
    let chunks = [b"VP8X\x0a\0\0\0\x0c\0\0\0\x3f\0\0\x2f\0\0", &simple[12..]].concat();
    let length = u32::try_from(chunks.len() + 4).unwrap().to_le_bytes();
    let webp = [b"RIFF", &length[..], b"WEBP", &chunks].concat();

    // An extension with an unknown label follows the palette.
    let mut gif = image("still.gif").to_vec();
    let palette_end = 13 + (6 << (gif[10] & 7));
    gif.splice(palette_end..palette_end, *b"\x21\x99\x02ab\0");
    for source in [webp, gif] {
        let (_, png) = resize(&pool, THUMBNAIL, source.into()).await;
        assert_looks_like(&png, [48, 36], UPRIGHT);
    }
}

#[tokio::test]
async fn transparency_is_kept_except_in_jpeg() {
    let pool = pool(Limits::default());
    for (target, expected, corner) in [
        (Target::Source, Format::Png, CLEAR),
        (Target::JpegOrPng, Format::Png, CLEAR),
        (Target::Webp, Format::Webp, CLEAR),
        (Target::Jpeg, Format::Jpeg, WHITE),
    ] {
        let (format, output) = resize(&pool, Job { width: 64, target }, image("alpha.png")).await;
        assert_eq!(format, expected);
        let (_, png) = resize(&pool, THUMBNAIL, output).await;
        assert_looks_like(&png, [48, 36], [RED, corner, BLUE, WHITE]);
    }
}

#[tokio::test]
async fn small_images_lose_their_metadata_and_are_not_enlarged() {
    let pool = pool(Limits::default());
    let job = Job { width: 2048, target: Target::JpegOrPng };
    let source = image("profile.jpg");
    let (format, jpeg) = resize(&pool, job, source.clone()).await;
    assert_eq!(format, Format::Jpeg);
    for marker in ["Exif", "ICC_PROFILE"] {
        assert!(String::from_utf8_lossy(&source).contains(marker));
        assert!(!String::from_utf8_lossy(&jpeg).contains(marker));
    }
    let (_, png) = resize(&pool, Job { target: Target::Png, ..job }, jpeg).await;
    assert_looks_like(&png, [64, 48], UPRIGHT);
}

#[tokio::test]
async fn an_animation_gives_its_first_frame() {
    let pool = pool(Limits::default());
    for name in ["animated.gif", "animated.png", "animated.webp"] {
        let (_, png) = resize(&pool, THUMBNAIL, image(name)).await;
        assert_looks_like(&png, [48, 18], [RED, GREEN, RED, GREEN]);
    }
}

#[tokio::test]
async fn other_formats_pass_through() {
    let pool = pool(Limits::default());
    let others = [
        "<svg/>",
        "BMW,Audi,Mercedes-Benz,Opel",
        "\0\0\x01\0ftypheic",
        "\0\0\0\x0cftypheicavif",
        "",
    ]
    .map(Bytes::from);
    for source in others.into_iter().chain([image("tiff/palette.tif")]) {
        assert_eq!(pool.resize(THUMBNAIL, &[source]).await, Ok(Outcome::PassThrough));
    }
}

#[tokio::test]
async fn truncated_images_are_rejected_and_trailing_data_is_ignored() {
    let pool = pool(Limits::default());
    for name in [
        "photo.jpg",
        "alpha.png",
        "lossy.webp",
        "still.gif",
        "palette.bmp",
        "bitmap.ico",
        "avif/grid.avif",
        "jxl/lossy.jxl",
    ] {
        let source = image(name);
        let result = pool.resize(THUMBNAIL, &[source.slice(..source.len() / 3)]).await;
        assert!(matches!(result, Err(ResizeError::Damaged(_))), "{name}: {result:?}");
        let result = pool.resize(THUMBNAIL, &[source, Bytes::from("a motion photo's video")]).await;
        assert!(matches!(result, Ok(Outcome::Resized { .. })), "{name}: {result:?}");
    }
}

#[tokio::test]
async fn a_jpeg_that_lacks_pixels_is_rejected_wherever_it_is_cut() {
    let pool = pool(Limits::default());
    for name in ["photo.jpg", "restarts.jpg", "3x1.jpg", "arithmetic.jpg"] {
        let whole = image(name);
        // The last bytes may only repeat a color.
        for missing in 10..75 {
            let result = pool.resize(THUMBNAIL, &[whole.slice(..whole.len() - missing)]).await;
            assert!(
                matches!(result, Err(ResizeError::Damaged(_))),
                "{name} - {missing}: {result:?}"
            );
        }
    }
    let photo = image("photo.jpg");
    let error = pool.resize(THUMBNAIL, &[photo.slice(..photo.len() - 60)]).await.unwrap_err();
    assert!(error.to_string().contains("truncated"), "{error}");
}

#[tokio::test]
async fn pixel_and_memory_limits_fail_only_their_job() {
    let error = pool(Limits::default()).resize(THUMBNAIL, &[image("huge.png")]).await.unwrap_err();
    assert!(error.to_string().contains("20000x20000"), "{error}");

    let pool = pool(Limits { max_pixels: u64::MAX, ..Limits::default() });
    // Allocating either canvas aborts the process.
    let mut gif = image("still.gif").to_vec();
    gif[6..10].fill(0x40);
    for source in [image("huge.png"), gif.into()] {
        assert_eq!(pool.resize(THUMBNAIL, &[source]).await, Err(ResizeError::out_of_memory()));
        resize(&pool, THUMBNAIL, image("photo.jpg")).await;
    }
}

#[tokio::test]
async fn a_stalled_worker_fails_at_the_deadline() {
    let limits = Limits { deadline: Duration::from_millis(20), ..Limits::default() };
    let pool = Pool::new(Some(Path::new(TESTS).join("stalled-worker")), limits);
    assert_eq!(pool.resize(THUMBNAIL, &[image("photo.jpg")]).await, Err(ResizeError::Deadline));
}

#[tokio::test]
async fn a_job_that_starves_at_idle_priority_runs_at_normal_priority() {
    let pool = Pool::new(Some(Path::new(TESTS).join("starved-worker")), Limits::default());
    assert_eq!(pool.resize(THUMBNAIL, &[image("photo.jpg")]).await, Ok(Outcome::PassThrough));
}

#[tokio::test]
async fn a_missing_program_is_reported() {
    let pool = Pool::new(Some(Path::new(TESTS).join("missing")), Limits::default());
    let error = pool.resize(THUMBNAIL, &[]).await.unwrap_err();
    assert!(error.to_string().contains("wcdn-image is missing"), "{error}");
}

#[cfg(target_os = "linux")]
#[test]
fn the_worker_limits_itself_and_exits_when_its_input_closes() {
    use std::{
        io::{Read, Write},
        process::{Command, Stdio},
    };

    let mut command = Command::new(PROGRAM);
    // An edge with version 1 of the protocol can still use the worker.
    command.args(["1", "1", "500000000", "7", "false"]);
    let mut worker = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    // The response to an empty job shows that startup is complete.
    worker.stdin.as_mut().unwrap().write_all(&[0; 13]).unwrap();
    worker.stdout.as_mut().unwrap().read_exact(&mut [0; 9]).unwrap();
    let limits = fs::read_to_string(format!("/proc/{}/limits", worker.id())).unwrap();
    drop(worker.stdin.take());
    assert!(worker.wait().unwrap().success());

    let limits = limits.split_whitespace().collect::<Vec<_>>().join(" ");
    for limit in ["cpu time 8 ", "open files 0 0", "processes 0 0", "address space 500000000"] {
        assert!(limits.contains(limit), "{limit}: {limits}");
    }
}
