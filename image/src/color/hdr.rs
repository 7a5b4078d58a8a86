//! Tone mapping of HDR samples. The curve matches what Chromium shows on an SDR display.
//!
//! Light is measured in multiples of reference white, which is the brightness of paper or a page's background.

use std::array;

use crate::raster::Raster;

/// The gamma of tone-mapped samples. Their primaries do not change.
pub(super) const OUTPUT_GAMMA: f32 = 2.2;

const REFERENCE_WHITE_NITS: f32 = 203.0;

/// The peak of the display that HLG is defined for, and of an image that declares none.
const NOMINAL_PEAK_NITS: f32 = 1_000.0;

/// The position of the highlight curve's control point, between reference white and full brightness.
const HIGHLIGHT_COMPRESSION: f32 = 0.65;

/// The transfer functions of ITU-R BT.2100.
pub(super) enum Transfer {
    Pq,
    Hlg,
}

/// The encoding and the brightness range of an HDR image.
pub(crate) struct HdrSignal {
    transfer: Transfer,
    /// The light of the brightest pixel.
    peak: f32,
    /// The output for reference white. It drops to one half, to leave room for highlights.
    white: f32,
}

impl HdrSignal {
    pub(super) fn new(transfer: Transfer, peak_nits: Option<f32>) -> Self {
        let peak = peak_nits.unwrap_or(NOMINAL_PEAK_NITS) / REFERENCE_WHITE_NITS;
        let headroom = peak.log(NOMINAL_PEAK_NITS / REFERENCE_WHITE_NITS).clamp(0.0, 1.0);
        Self { transfer, peak, white: 1.0 - headroom / 2.0 }
    }

    /// Replaces HDR samples with SDR samples that have [`OUTPUT_GAMMA`].
    pub(super) fn tone_map(&self, raster: &mut Raster) {
        let table: [f32; 256] = array::from_fn(|sample| self.decode(sample as f32 / 255.0));
        for [color @ .., _alpha] in raster.pixels_mut() {
            let light = self.display_light(color.map(|sample| table[usize::from(sample)]));
            // One gain for all three channels keeps the hue.
            let gain = self.gain(light.into_iter().fold(0.0, f32::max));
            *color = light.map(|channel| encode(channel * gain));
        }
    }

    /// Converts a sample to nits for PQ, or to scene light between 0 and 1 for HLG.
    fn decode(&self, sample: f32) -> f32 {
        match self.transfer {
            Transfer::Pq => {
                let root = sample.powf(32.0 / 2523.0);
                let ratio = (root - 107.0 / 128.0).max(0.0) / (2413.0 / 128.0 - 18.6875 * root);
                10_000.0 * ratio.powf(8192.0 / 1305.0)
            }
            Transfer::Hlg if sample <= 0.5 => sample * sample / 3.0,
            Transfer::Hlg => (((sample - 0.559_910_7) / 0.178_832_77).exp() + 0.284_668_92) / 12.0,
        }
    }

    fn display_light(&self, decoded: [f32; 3]) -> [f32; 3] {
        let [red, green, blue] = decoded;
        let nits_per_unit = match self.transfer {
            Transfer::Pq => 1.0,
            // The display applies a gamma of 1.2 to the scene's luminance.
            Transfer::Hlg => {
                NOMINAL_PEAK_NITS * (0.2627 * red + 0.678 * green + 0.0593 * blue).powf(0.2)
            }
        };
        decoded.map(|channel| channel * nits_per_unit / REFERENCE_WHITE_NITS)
    }

    /// Returns the factor for a pixel whose brightest channel is `light`.
    fn gain(&self, light: f32) -> f32 {
        if light <= 1.0 {
            return self.white;
        }
        if light >= self.peak {
            return light.recip();
        }
        // Highlights follow a quadratic Bézier curve from (1, white) to (peak, 1).
        let control_x = 1.0 + HIGHLIGHT_COMPRESSION * (self.white.recip() - 1.0);
        let control_y = control_x * self.white;
        let quadratic = 1.0 - 2.0 * control_x + self.peak;
        let linear = 2.0 * (control_x - 1.0);
        let excess = light - 1.0;
        let t = 2.0 * excess / (linear + (linear * linear + 4.0 * quadratic * excess).sqrt());
        let output = (1.0 - t).powi(2) * self.white + 2.0 * t * (1.0 - t) * control_y + t * t;
        output / light
    }
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it saturates")]
fn encode(light: f32) -> u8 {
    (light.powf(OUTPUT_GAMMA.recip()) * 255.0).round() as u8
}
