//! The variant that image options select, and its identity in caches.

use std::io::Write as _;

use bytes::Bytes;
use http::{HeaderMap, HeaderValue, header::ACCEPT};
use wcdn_resize::{Fit, Frame, FramedJob, Job, PIPELINE_VERSION, Target};
use wcdn_types::image::{ImageFormat, ImageOptions};

use super::shape::{FRAMES, Shape};
use crate::{config::images::MAX_WIDTHS, content::etag, entry::item::VariantNumber};

/// The output formats. Their indexes appear in the peer protocol, in the disk cache and in `ETag` values.
const TARGETS: [Target; 5] =
    [Target::Source, Target::Jpeg, Target::Png, Target::Webp, Target::JpegOrPng];

const _: () = assert!(FRAMES * TARGETS.len() * MAX_WIDTHS <= VariantNumber::FRAMED_COUNT);

/// Separates the source's `ETag` from the variant's suffix. No content ID contains it.
const ETAG_SEPARATOR: u8 = b'~';

/// A rounded box and a format. It is small, because every request for a vault file has room for one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::edge) struct Variant {
    pub(in crate::edge) width: u16,
    frame: Option<(u16, Fit)>,
    /// The index in [`TARGETS`].
    pub(in crate::edge) format: u8,
    number: VariantNumber,
}

/// The variant that a request selects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::edge) struct SelectedVariant {
    pub(in crate::edge) variant: Variant,
    pub(in crate::edge) varies_by_accept: bool,
}

impl Variant {
    /// Rounds the options' box to the configured `widths`. Returns `None` if the format does not exist.
    pub(in crate::edge) fn new(
        widths: &[u32],
        options: &ImageOptions,
        format: usize,
    ) -> Option<Self> {
        TARGETS.get(format)?;
        let shape = Shape::select(widths, options);
        let number = |group: usize| group * MAX_WIDTHS + shape.size_index;
        let (frame, number) = match shape.frame {
            None => (None, VariantNumber::unframed(u8::try_from(number(format)).ok()?)),
            Some(Frame { height, fit }) => (
                Some((u16::try_from(height).ok()?, fit)),
                VariantNumber::framed(number(shape.frame_index * TARGETS.len() + format))?,
            ),
        };
        let width = u16::try_from(shape.width).ok()?;
        Some(Self { width, frame, format: u8::try_from(format).ok()?, number })
    }

    /// Returns a number that identifies the variant as long as the configured widths stay the same.
    pub(super) fn number(self) -> VariantNumber {
        self.number
    }

    pub(in crate::edge) fn frame(self) -> Option<Frame> {
        self.frame.map(|(height, fit)| Frame { height: height.into(), fit })
    }

    pub(in crate::edge) fn job(self) -> FramedJob {
        let job = Job { width: self.width.into(), target: TARGETS[usize::from(self.format)] };
        FramedJob { job, frame: self.frame() }
    }

    /// Returns a sentence for `wcdn cache explain`.
    pub(in crate::edge) fn describe(self) -> String {
        let width = self.width;
        let size = match self.frame {
            None => format!("at most {width} pixels wide"),
            Some((height, Fit::Contain)) => format!("that fits into {width} by {height} pixels"),
            Some((height, Fit::Cover)) => format!("cropped to at most {width} by {height} pixels"),
        };
        format!("The image options select a variant {size}.")
    }

    /// Returns the variant's `ETag`. It is weak, because encoders can produce different bytes on different CPUs.
    pub(in crate::edge) fn etag(self, source: &HeaderValue) -> HeaderValue {
        let Some(unclosed) = source.as_bytes().strip_suffix(b"\"") else { return etag::NONE };
        let mut text = Vec::with_capacity(unclosed.len() + 28);
        text.extend_from_slice(b"W/");
        text.extend_from_slice(unclosed);
        text.push(ETAG_SEPARATOR);
        let width = self.width;
        match self.frame {
            None => write!(text, "w{width}"),
            Some((height, Fit::Contain)) => write!(text, "w{width}h{height}"),
            Some((height, Fit::Cover)) => write!(text, "w{width}h{height}c"),
        }
        .and_then(|()| write!(text, "f{}v{PIPELINE_VERSION}\"", self.format))
        .expect("the buffer grows");
        HeaderValue::from_maybe_shared(Bytes::from(text)).expect("the suffix is visible ASCII")
    }
}

/// Returns whether [`Variant::etag`] derived `etag` from `source`.
pub(in crate::edge) fn is_derived_etag(etag: &HeaderValue, source: &HeaderValue) -> bool {
    let unclosed = source.as_bytes().strip_suffix(b"\"").unwrap_or_default();
    let suffix = etag.as_bytes().strip_prefix(b"W/").and_then(|it| it.strip_prefix(unclosed));
    suffix.is_some_and(|suffix| suffix.starts_with(&[ETAG_SEPARATOR]))
}

impl SelectedVariant {
    /// Selects the variant for a request with these headers.
    pub(in crate::edge) fn new(
        options: &ImageOptions,
        headers: &HeaderMap,
        widths: &[u32],
    ) -> Self {
        let target = match options.format {
            None => Target::Source,
            Some(ImageFormat::Auto) if accepts_webp(headers) => Target::Webp,
            Some(ImageFormat::Auto) => Target::JpegOrPng,
            Some(ImageFormat::Jpeg) => Target::Jpeg,
            Some(ImageFormat::Png) => Target::Png,
            Some(ImageFormat::Webp) => Target::Webp,
        };
        let format = TARGETS.iter().position(|it| *it == target);
        let variant = format.and_then(|format| Variant::new(widths, options, format));
        Self {
            variant: variant.expect("every target is listed, and the widths are validated"),
            varies_by_accept: options.format == Some(ImageFormat::Auto),
        }
    }
}

/// Returns whether `Accept` lists WebP. Wildcards do not count, because clients without a decoder send them too.
fn accepts_webp(headers: &HeaderMap) -> bool {
    let lines = headers.get_all(ACCEPT).iter();
    lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b',')).any(|range| {
        let mut fields = range.split(|byte| *byte == b';').map(<[u8]>::trim_ascii);
        fields.next().is_some_and(|media| media.eq_ignore_ascii_case(b"image/webp"))
            && !fields.any(is_zero_weight)
    })
}

fn is_zero_weight(parameter: &[u8]) -> bool {
    let decimals = parameter.strip_prefix(b"q=0");
    decimals.is_some_and(|decimals| decimals.iter().all(|byte| b".0".contains(byte)))
}

#[cfg(test)]
mod tests {
    use std::{
        collections::{HashMap, HashSet},
        num::NonZeroU32,
    };

    use wcdn_types::{
        BlobId, ContentId, QuiltPatchId,
        image::{ImageFit, ImageQuery},
    };

    use super::*;
    use crate::{cache::disk::Object, config::Images};

    fn select(query: &str, accept: &'static str) -> Variant {
        let headers = HeaderMap::from_iter([(ACCEPT, HeaderValue::from_static(accept))]);
        let options = ImageQuery::parse(query).unwrap().options;
        SelectedVariant::new(&options, &headers, &[64, 256]).variant
    }

    /// Returns the variants for a grid of boxes that is fine enough to reach all of them.
    fn all_variants(widths: &[u32]) -> HashMap<VariantNumber, Variant> {
        let sides = std::iter::successors(Some(4_u32), |side| Some(side + 1 + side / 25));
        let sides: Vec<_> = sides.take_while(|side| *side < 5_000).map(NonZeroU32::new).collect();
        let mut variants = HashMap::new();
        for (&width, &height) in sides.iter().flat_map(|a| sides.iter().map(move |b| (a, b))) {
            for fit in [ImageFit::Contain, ImageFit::Cover] {
                let options = ImageOptions { width, height, fit, format: None };
                for format in 0..TARGETS.len() {
                    let variant = Variant::new(widths, &options, format).unwrap();
                    assert_eq!(*variants.entry(variant.number).or_insert(variant), variant);
                }
            }
        }
        variants
    }

    #[test]
    fn widths_round_up_and_auto_follows_accept() {
        for (query, accept, width, target) in [
            ("width=64", "image/webp", 64, Target::Source),
            ("width=64.0&format=JPEG", "", 64, Target::Jpeg),
            ("width=64.25&format=", "", 256, Target::Source),
            ("width=", "", 256, Target::Source),
            ("v=2&width=65&format=png", "", 256, Target::Png),
            ("width=9000&format=auto", "image/*", 256, Target::JpegOrPng),
            ("format=auto", "image/avif, image/webp;q=0.5", 256, Target::Webp),
            ("format=auto", "image/webp; q=0.0", 256, Target::JpegOrPng),
        ] {
            let expected = FramedJob::from(Job { width, target });
            assert_eq!(select(query, accept).job(), expected, "{query} {accept}");
        }
    }

    #[test]
    fn an_etag_belongs_to_exactly_one_source() {
        let derived = select("width=64", "").etag(&etag::etag(&"id.1"));
        assert!(is_derived_etag(&derived, &etag::etag(&"id.1")));
        assert!(!is_derived_etag(&derived, &etag::etag(&"id")));
    }

    #[test]
    fn a_file_has_the_documented_number_of_variants() {
        assert_eq!(all_variants(&Images::default().widths).len(), 1_760);
    }

    #[test]
    fn variants_share_no_etag_and_no_disk_object() {
        let widths: Vec<u32> = (1..=16).map(|step| step * step * 8 + 100).collect();
        let variants = all_variants(&widths);
        let source = etag::etag(&"id");
        let etags: HashSet<_> = variants.values().map(|variant| variant.etag(&source)).collect();
        assert_eq!(etags.len(), variants.len());

        let id = BlobId::from_bytes([1; 32]);
        let patch = |column| ContentId::Patch(QuiltPatchId::new(id, column, column + 1).unwrap());
        let sources = [ContentId::Blob(id), patch(1), patch(666), patch(1_022)];
        let mut objects = HashSet::new();
        for source in &sources {
            objects.extend(variants.keys().map(|number| Object::resized(source, *number).unwrap()));
        }
        assert_eq!(objects.len(), sources.len() * variants.len());
    }
}
