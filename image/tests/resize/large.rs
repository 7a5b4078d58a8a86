//! The largest photos fit the default limits.

use super::*;

const BASELINE: u8 = 0xc0;
const PROGRESSIVE: u8 = 0xc2;

/// The quadrants of [`UPRIGHT`] as luma and chroma, centered on zero.
const QUADRANTS: [[i32; 3]; 4] = [[-52, -43, 127], [22, -84, -107], [-99, 127, -21], [127, 0, 0]];

/// The entropy-coded data of a JPEG scan.
#[derive(Default)]
struct Scan {
    bytes: Vec<u8>,
    pending: u32,
    pending_bits: u32,
}

impl Scan {
    fn write(&mut self, value: u32, bits: u32) {
        self.pending = (self.pending << bits) | (value & ((1 << bits) - 1));
        self.pending_bits += bits;
        while self.pending_bits >= 8 {
            self.pending_bits -= 8;
            let byte = (self.pending >> self.pending_bits).to_le_bytes()[0];
            self.bytes.push(byte);
            if byte == 0xff {
                self.bytes.push(0);
            }
        }
    }

    /// Writes the difference between the mean values of two blocks.
    fn write_difference(&mut self, difference: i32) {
        let bits = difference.unsigned_abs().bit_width();
        self.write(bits, 4);
        self.write((difference - i32::from(difference < 0)).cast_unsigned(), bits);
    }
}

fn segment(marker: u8, parts: &[&[u8]]) -> Vec<u8> {
    let body = parts.concat();
    let length = u16::try_from(body.len() + 2).expect("the segment is small");
    [&[0xff, marker], &length.to_be_bytes(), &body[..]].concat()
}

/// Builds a JPEG of flat blocks, which is far quicker than encoding pixels. A trailer pads it to a real photo's size.
///
/// `sampling` is 2 for 4:2:0, and 1 for 4:4:4.
fn photo(kind: u8, [width, height]: [u16; 2], sampling: u8, megabytes: usize) -> Vec<u8> {
    let columns = width.div_ceil(8 * u16::from(sampling));
    let rows = height.div_ceil(8 * u16::from(sampling));
    let mut scan = Scan::default();
    let mut previous = [0; 3];
    for row in 0..rows {
        for column in 0..columns {
            let color = QUADRANTS[usize::from(row * 2 / rows * 2 + column * 2 / columns)];
            for (component, blocks) in [sampling * sampling, 1, 1].into_iter().enumerate() {
                for _ in 0..blocks {
                    scan.write_difference(color[component] - previous[component]);
                    previous[component] = color[component];
                    // The end of the block. A progressive file's first scan has none.
                    scan.write(0, u32::from(kind == BASELINE));
                }
            }
        }
    }
    scan.write(u32::MAX, 7);

    let components = [3, 1, sampling * 0x11, 0, 2, 0x11, 0, 3, 0x11, 0];
    let last_coefficient = if kind == BASELINE { 63 } else { 0 };
    let mut file = [
        vec![0xff, 0xd8],
        segment(0xdb, &[&[0], &[8; 64]]),
        segment(kind, &[&[8], &height.to_be_bytes(), &width.to_be_bytes(), &components]),
        segment(0xc4, &[&[0, 0, 0, 0, 9], &[0; 12], &[0, 1, 2, 3, 4, 5, 6, 7, 8]]),
        segment(0xc4, &[&[0x10, 1], &[0; 16]]),
        segment(0xda, &[&[3, 1, 0, 2, 0, 3, 0, 0, last_coefficient, 0]]),
        scan.bytes,
        vec![0xff, 0xd9],
    ]
    .concat();
    file.resize(megabytes * 1_000_000, 0);
    file
}

const LARGEST: Job = Job { width: 2048, target: Target::Png };

#[tokio::test]
async fn a_200_megapixel_photo_is_resized() {
    let pool = pool(Limits::default());
    let source = Bytes::from(photo(BASELINE, [16_320, 12_240], 2, 100));
    let (_, png) = resize(&pool, LARGEST, source.clone()).await;
    assert_looks_like(&png, [2048, 1536], UPRIGHT);
    let (_, png) = resize(&pool, framed(256, 256, Fit::Cover), source.clone()).await;
    assert_looks_like(&png, [256, 256], UPRIGHT);

    let portrait = [&source[..2], &exif_segment(6), &source[2..]].concat();
    let (_, png) = resize(&pool, LARGEST, portrait.into()).await;
    assert_looks_like(&png, [2048, 2731], [BLUE, RED, WHITE, GREEN]);
}

#[tokio::test]
async fn large_progressive_photos_are_resized() {
    let pool = pool(Limits::default());
    for (size, sampling, height) in [([9_504, 6_336], 1, 1365), ([12_000, 9_000], 2, 1536)] {
        let source = photo(PROGRESSIVE, size, sampling, 40);
        let (_, png) = resize(&pool, LARGEST, source.into()).await;
        assert_looks_like(&png, [2048, height], UPRIGHT);
    }
}

#[tokio::test]
async fn a_200_megapixel_progressive_photo_exceeds_the_memory_limit() {
    let source = photo(PROGRESSIVE, [16_320, 12_240], 2, 40).into();
    let result = pool(Limits::default()).resize(LARGEST, &[source]).await;
    assert_eq!(result, Err(ResizeError::out_of_memory()));
}
