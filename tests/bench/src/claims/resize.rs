//! CPU time and output size of the image worker, compared with libvips on one thread.

mod ssim;

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context, bail, ensure};
use bytes::Bytes;
use tokio::runtime::Builder;
use wcdn_resize::{Fit, Frame, FramedJob, Job, Limits, Outcome, Pool, Target};

use crate::{
    cpu::{self, Stopwatch},
    figures::{Figures, Unit},
    process,
};

/// Debian's `mate-backgrounds`. The README of the benchmarks credits the photographers.
const PHOTO_FOLDER: &str = "/usr/share/backgrounds/mate";

/// The photos with at least four megapixels.
const PHOTOS: [&str; 6] = ["Wood", "Aqua", "Garden", "LadyBird", "TwoWings", "YellowFlower"];

/// The package's only larger picture. It is cropped and saved like a phone's photo: 4000x3000, baseline, 4:2:0.
const LARGE_PICTURE: &str = "abstract/Elephants_5640x3172.jpg";

const WIDTH: u32 = 512;

/// The width and height of a cropped variant.
const AVATAR_SIDE: u32 = 256;

/// The largest of an edge's default widths, which needs the most memory.
const LARGEST_WIDTH: u32 = 2_048;

/// The worker's quality setting, at which libvips is timed too.
const QUALITY: u8 = 80;

/// The size of an output.
#[derive(Clone, Copy)]
enum Shape {
    Width(u32),
    /// A crop about the center, with this width and height.
    Square(u32),
}

/// An output's shape and format, and the options that make libvips write it as the worker does.
struct Output {
    name: &'static str,
    target: Target,
    shape: Shape,
    extension: &'static str,
    options: &'static str,
}

const JPEG: Output = Output {
    name: "JPEG",
    target: Target::Jpeg,
    shape: Shape::Width(WIDTH),
    extension: "jpg",
    options: "strip,optimize_coding",
};

const WEBP: Output =
    Output { name: "WebP", target: Target::Webp, extension: "webp", options: "strip", ..JPEG };

impl Output {
    fn job(&self) -> FramedJob {
        let (width, frame) = match self.shape {
            Shape::Width(width) => (width, None),
            Shape::Square(side) => (side, Some(Frame { height: side, fit: Fit::Cover })),
        };
        FramedJob { job: Job { width, target: self.target }, frame }
    }
}

/// The total size and mean SSIM of the thumbnails of all photos.
#[derive(Clone, Copy, Default)]
struct Score {
    bytes: f64,
    ssim: f64,
}

/// The resources that the worker used.
struct Usage {
    /// CPU time per photo, including the edge's side of the pipes.
    millis: f64,
    /// Peak address space, which is what the memory limit restricts.
    peak_mib: f64,
}

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let rounds = if is_quick { 2 } else { 8 };
    let folder = tempfile::tempdir()?;
    let folder = folder.path();
    prepare(folder)?;
    let title = format!("resize: images to width {WIDTH}, one thread");
    let mut figures = Figures::new(title);
    for (source, photos, extension, cpu_target) in [
        ("4-5 MP JPEG", &PHOTOS[..], "jpg", 1.5),
        ("12 MP JPEG", &["large"][..], "jpg", 1.5),
        ("4-5 MP PNG", &PHOTOS[..], "png", 1.0),
    ] {
        let sources = paths(folder, photos, extension);
        // Every case runs as many jobs, because the CPU time of libvips is counted in ticks.
        let rounds = rounds * PHOTOS.len() / sources.len();
        for output in &[JPEG, WEBP] {
            let case = format!("{source} to {}", output.name);
            let ours = cpu::pinned_to(0, || run_worker(&sources, output, rounds))?;
            let our_score = score(folder, &sources, output)?;
            let theirs = cpu::pinned_to(0, || libvips_millis(folder, &sources, output, rounds))?;
            compare_cpu(&mut figures, &case, [ours.millis, theirs], Some(cpu_target));

            let their_bytes = libvips_bytes_at(our_score.ssim, folder, &sources, output)?;
            let what = format!("{case}: bytes at equal SSIM, relative to libvips");
            figures.at_most(what, our_score.bytes / their_bytes, 1.1, Unit::Times);
            figures.detail(format!("SSIM {:.4}", our_score.ssim));
        }
    }
    Ok(vec![figures, measure_crops(folder, rounds)?, measure_huge_photo(folder, rounds)?])
}

fn measure_crops(folder: &Path, rounds: usize) -> anyhow::Result<Figures> {
    let output = Output { shape: Shape::Square(AVATAR_SIDE), ..JPEG };
    let title = format!("resize: images cropped to {AVATAR_SIDE}x{AVATAR_SIDE}, one thread");
    let mut figures = Figures::new(title);
    for (source, photos) in [("4-5 MP JPEG", &PHOTOS[..]), ("12 MP JPEG", &["large"][..])] {
        let sources = paths(folder, photos, "jpg");
        let rounds = rounds * PHOTOS.len() / sources.len();
        let ours = cpu::pinned_to(0, || run_worker(&sources, &output, rounds))?;
        let theirs = cpu::pinned_to(0, || libvips_millis(folder, &sources, &output, rounds))?;
        compare_cpu(&mut figures, &format!("{source} to JPEG"), [ours.millis, theirs], Some(1.2));
    }
    Ok(figures)
}

/// Measures a photo with the dimensions of a 200-megapixel phone camera. It repeats the 12-megapixel photo, and has 65 MB.
fn measure_huge_photo(folder: &Path, rounds: usize) -> anyhow::Result<Figures> {
    let mut tile = tool("vips", folder)?;
    tile.args(["embed", "large.jpg", "huge.jpg[Q=85,subsample_mode=on,strip]"]);
    run(tile.args(["0", "0", "16320", "12240", "--extend=mirror"]))?;
    let sources = [folder.join("huge.jpg")];
    let output = Output { shape: Shape::Width(LARGEST_WIDTH), ..JPEG };
    let ours = cpu::pinned_to(0, || run_worker(&sources, &output, rounds))?;
    let theirs = cpu::pinned_to(0, || libvips_millis(folder, &sources, &output, rounds))?;

    let title = format!("resize: a 200 MP JPEG to width {LARGEST_WIDTH}, one thread");
    let mut figures = Figures::new(title);
    let limits = Limits::default();
    let memory_limit = (limits.memory_bytes >> 20) as f64;
    figures.at_most("peak address space of the worker", ours.peak_mib, memory_limit, Unit::MiB);
    let cpu_limit = limits.cpu_time.as_secs_f64();
    figures.at_most("CPU time", ours.millis / 1000.0, cpu_limit, Unit::Seconds);
    compare_cpu(&mut figures, "200 MP JPEG to JPEG", [ours.millis, theirs], None);
    Ok(figures)
}

fn compare_cpu(figures: &mut Figures, case: &str, [ours, theirs]: [f64; 2], target: Option<f64>) {
    let what = format!("{case}: CPU time, relative to libvips");
    figures.result(what, ours / theirs, target, Unit::Times);
    figures.detail(format!("{ours:.1} ms and {theirs:.1} ms per photo"));
}

fn paths(folder: &Path, photos: &[&str], extension: &str) -> Vec<PathBuf> {
    photos.iter().map(|photo| folder.join(photo).with_extension(extension)).collect()
}

/// Writes each photo as JPEG and PNG, and its reference thumbnail. ffmpeg scales that, so it favors neither contender.
fn prepare(folder: &Path) -> anyhow::Result<()> {
    let scale = format!("scale={WIDTH}:-1:flags=lanczos+accurate_rnd+full_chroma_int");
    for photo in PHOTOS {
        let jpeg = format!("{photo}.jpg");
        fs::copy(Path::new(PHOTO_FOLDER).join("nature").join(&jpeg), folder.join(&jpeg))
            .context("cannot copy the photos of mate-backgrounds; `make bench` installs them")?;
    }
    let mut crop = tool("vips", folder)?;
    crop.arg("crop").arg(Path::new(PHOTO_FOLDER).join(LARGE_PICTURE));
    run(crop.args(["large.jpg[Q=92,subsample_mode=on,strip]", "0", "0", "4000", "3000"]))?;
    for photo in PHOTOS.into_iter().chain(["large"]) {
        let jpeg = format!("{photo}.jpg");
        let png = format!("{photo}.png");
        run(tool("vips", folder)?.arg("copy").arg(jpeg).arg(format!("{png}[strip,filter=all]")))?;
        let mut ffmpeg = tool("ffmpeg", folder)?;
        ffmpeg.arg("-i").arg(png).arg("-vf").arg(&scale);
        run(ffmpeg.args(["-pix_fmt", "rgb24", "-f", "rawvideo"]).arg(format!("{photo}.rgb")))?;
    }
    run(tool("vips", folder)?.args(["black", "tiny.png", "8", "8"]))
}

/// Writes the worker's thumbnails, then measures it.
fn run_worker(sources: &[PathBuf], output: &Output, rounds: usize) -> anyhow::Result<Usage> {
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let pool = Pool::new(Some(process::sibling("wcdn-image")?), Limits::default());
    // At idle priority, a slow job would start again in another process.
    let pool = pool.at_normal_priority();
    let job = output.job();
    let mut inputs = Vec::new();
    for source in sources {
        let input = [Bytes::from(fs::read(source)?)];
        let Outcome::Resized { bytes, .. } = runtime.block_on(pool.resize(job, &input))? else {
            bail!("{} was not resized", source.display());
        };
        fs::write(thumbnail(source, output), bytes)?;
        inputs.push(input);
    }
    let jobs = rounds * inputs.len();
    let stopwatch = Stopwatch::start(std::process::id());
    for input in inputs.iter().cycle().take(jobs) {
        runtime.block_on(pool.resize(job, input))?;
    }
    let millis = stopwatch.seconds()? * 1000.0 / jobs as f64;
    // The first process of the tree is this one. Workers that have exited report no memory.
    let children = cpu::tree(std::process::id()).into_iter().skip(1);
    let peaks = children.filter_map(|(pid, _)| process::resident(pid, "VmPeak:").ok());
    let peak_mib = peaks.reduce(f64::max).context("the worker has exited")?;
    Ok(Usage { millis, peak_mib })
}

/// Returns the CPU time of libvips per photo, without the startup of its process.
fn libvips_millis(
    folder: &Path,
    sources: &[PathBuf],
    output: &Output,
    rounds: usize,
) -> anyhow::Result<f64> {
    let seconds = |sources: &[PathBuf]| -> anyhow::Result<f64> {
        let (_, before) = cpu::of_this_and_ended()?;
        for _ in 0..rounds {
            run_libvips(folder, sources, output, QUALITY)?;
        }
        let (_, after) = cpu::of_this_and_ended()?;
        Ok(after - before)
    };
    let startup = seconds(&[folder.join("tiny.png")])?;
    Ok((seconds(sources)? - startup) * 1000.0 / (rounds * sources.len()) as f64)
}

/// Returns the bytes that libvips needs for an SSIM, interpolated between the two nearest qualities.
fn libvips_bytes_at(
    ssim: f64,
    folder: &Path,
    sources: &[PathBuf],
    output: &Output,
) -> anyhow::Result<f64> {
    let score_at = |quality: u8| {
        run_libvips(folder, sources, output, quality)?;
        score(folder, sources, output)
    };
    let mut quality = QUALITY;
    let mut previous = score_at(quality)?;
    let needs_more = previous.ssim < ssim;
    while (10..=97).contains(&quality) {
        quality = if needs_more { quality + 3 } else { quality - 3 };
        let next = score_at(quality)?;
        if (next.ssim >= ssim) == needs_more {
            let share = (ssim - previous.ssim) / (next.ssim - previous.ssim);
            return Ok(previous.bytes + share * (next.bytes - previous.bytes));
        }
        previous = next;
    }
    bail!("no libvips quality gives an SSIM of {ssim}")
}

fn run_libvips(
    folder: &Path,
    sources: &[PathBuf],
    output: &Output,
    quality: u8,
) -> anyhow::Result<()> {
    let pattern = thumbnail(&folder.join("%s"), output);
    let mut command = tool("vipsthumbnail", folder)?;
    command.arg("--vips-concurrency=1");
    match output.shape {
        Shape::Width(width) => command.arg(format!("--size={width}x>")),
        Shape::Square(side) => {
            command.arg(format!("--size={side}x{side}>")).arg("--smartcrop=centre")
        }
    };
    command.arg("-o").arg(format!("{}[Q={quality},{}]", pattern.display(), output.options));
    run(command.args(sources))
}

/// Scores the thumbnails that either contender wrote last.
fn score(folder: &Path, sources: &[PathBuf], output: &Output) -> anyhow::Result<Score> {
    let mut total = Score::default();
    for source in sources {
        let file = thumbnail(source, output);
        run(tool("vips", folder)?.arg("rawsave").arg(&file).arg("decoded.rgb"))?;
        let decoded = fs::read(folder.join("decoded.rgb"))?;
        let reference = fs::read(source.with_extension("rgb"))?;
        ensure!(decoded.len() == reference.len(), "{} has the wrong size", file.display());
        total.bytes += size_without_metadata(&fs::read(&file)?) as f64;
        total.ssim += ssim::ssim(&reference, &decoded, WIDTH as usize) / sources.len() as f64;
    }
    Ok(total)
}

/// Returns a file's size, counting only the picture of a WebP. libvips 8.14 writes EXIF there despite `strip`.
fn size_without_metadata(file: &[u8]) -> usize {
    const FILE_HEADER: usize = 12;
    const CHUNK_HEADER: usize = 8;
    if !file.starts_with(b"RIFF") {
        return file.len();
    }
    let mut offset = FILE_HEADER;
    while let Some([name @ .., a, b, c, d]) = file.get(offset..offset + CHUNK_HEADER) {
        let length = u32::from_le_bytes([*a, *b, *c, *d]) as usize;
        let chunk = CHUNK_HEADER + length.next_multiple_of(2);
        if name == b"VP8 " {
            return FILE_HEADER + chunk;
        }
        offset += chunk;
    }
    file.len()
}

fn thumbnail(source: &Path, output: &Output) -> PathBuf {
    source.with_extension(format!("small.{}", output.extension))
}

fn tool(name: &str, folder: &Path) -> anyhow::Result<Command> {
    let mut command = Command::new(process::program(name)?);
    command.current_dir(folder);
    Ok(command)
}

fn run(command: &mut Command) -> anyhow::Result<()> {
    let output = command.output()?;
    ensure!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}
