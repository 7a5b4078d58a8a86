//! Structural similarity (SSIM) of two images.

const WINDOW: usize = 8;
const STEP: usize = 4;

/// The standard stabilizing constants for 8-bit samples.
const C1: f64 = 2.55 * 2.55;
const C2: f64 = 7.65 * 7.65;

/// Returns the mean SSIM of the luma of two RGB images with equal dimensions, over overlapping windows.
pub(super) fn ssim(first: &[u8], second: &[u8], width: usize) -> f64 {
    let first = luma(first);
    let second = luma(second);
    let mut scores = Vec::new();
    for top in (0..=first.len() / width - WINDOW).step_by(STEP) {
        for left in (0..=width - WINDOW).step_by(STEP) {
            let pairs: [(f64, f64); WINDOW * WINDOW] = std::array::from_fn(|index| {
                let offset = (top + index / WINDOW) * width + left + index % WINDOW;
                (first[offset], second[offset])
            });
            scores.push(window_score(&pairs));
        }
    }
    scores.iter().sum::<f64>() / scores.len() as f64
}

fn window_score(pairs: &[(f64, f64)]) -> f64 {
    let mean_x = mean(pairs, |x, _| x);
    let mean_y = mean(pairs, |_, y| y);
    let squared_means = mean_x.powi(2) + mean_y.powi(2);
    let variances = mean(pairs, |x, y| x * x + y * y) - squared_means;
    let covariance = mean(pairs, |x, y| x * y) - mean_x * mean_y;
    (2.0 * mean_x * mean_y + C1) / (squared_means + C1) * (2.0 * covariance + C2) / (variances + C2)
}

fn mean(pairs: &[(f64, f64)], value: impl Fn(f64, f64) -> f64) -> f64 {
    pairs.iter().map(|&(x, y)| value(x, y)).sum::<f64>() / pairs.len() as f64
}

fn luma(rgb: &[u8]) -> Vec<f64> {
    let pixels = rgb.as_chunks::<3>().0.iter().map(|pixel| pixel.map(f64::from));
    pixels.map(|[red, green, blue]| 0.299 * red + 0.587 * green + 0.114 * blue).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_images_score_one_and_lost_detail_scores_near_zero() {
        let stripes = [0, 0, 0, 255, 255, 255].repeat(128);
        assert!((ssim(&stripes, &stripes, 16) - 1.0).abs() < 1e-9);
        assert!(ssim(&stripes, &[128; 768], 16) < 0.01);
    }
}
