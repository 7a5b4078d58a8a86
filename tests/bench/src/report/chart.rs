//! The SVG bar chart of WCDN's ratios to its peers.

use std::fmt::{self, Write as _};

use crate::figures::KeyResult;

/// Layout, in pixels.
const WIDTH: usize = 760;
const ROW_HEIGHT: usize = 20;
const HEADER_HEIGHT: usize = 30;
const FOOTER_HEIGHT: usize = 26;
const PARITY_X: f64 = 510.0;
const PIXELS_PER_DOUBLING: f64 = 70.0;

/// Length of the longest bar. A bar that is cut off still shows its ratio.
const MAX_DOUBLINGS: f64 = 2.5;

/// Blue and orange remain distinct with color blindness.
const BETTER_COLOR: &str = "#1f6fd0";
const WORSE_COLOR: &str = "#d2600a";

/// Draws a bar for each result that has a peer: right of parity if WCDN is better, left if it is worse.
pub(super) fn render(ratio_of: impl Fn(KeyResult) -> Option<f64>) -> Result<String, fmt::Error> {
    let mut results = KeyResult::ALL.to_vec();
    results.retain(|result| result.is_ratio());
    let bottom = HEADER_HEIGHT + results.len() * ROW_HEIGHT;
    let height = bottom + FOOTER_HEIGHT;
    // The background is opaque, because an image cannot rely on knowing the theme of its page.
    let mut svg = format!(
        "<svg xmlns='http://www.w3.org/2000/svg' width='{WIDTH}' height='{height}' \
         viewBox='0 0 {WIDTH} {height}' role='img' font-family='sans-serif' font-size='13' \
         fill='#1f2328'>\n\
         <title>WCDN relative to its peers</title>\n\
         <rect width='100%' height='100%' rx='6' fill='#f6f8fa'/>\n"
    );
    axis(&mut svg, bottom)?;
    for (index, result) in results.into_iter().enumerate() {
        bar(&mut svg, HEADER_HEIGHT + index * ROW_HEIGHT, result, ratio_of(result))?;
    }
    Ok(svg + "</svg>\n")
}

fn axis(svg: &mut String, bottom: usize) -> fmt::Result {
    text(svg, 12.0, 20, "start", "WCDN ÷ peer (logarithmic scale)")?;
    text(svg, PARITY_X - 12.0, 20, "end", "← WCDN is worse")?;
    text(svg, PARITY_X + 12.0, 20, "start", "WCDN is better →")?;
    for (doublings, label) in (-2_i32..).zip(["4x worse", "2x", "equal", "2x", "4x better"]) {
        let x = PARITY_X + f64::from(doublings) * PIXELS_PER_DOUBLING;
        let color = if doublings == 0 { "#59636e" } else { "#dde2e7" };
        writeln!(svg, "<path d='M{x} {HEADER_HEIGHT}V{bottom}' stroke='{color}'/>")?;
        text(svg, x, bottom + 16, "middle", label)?;
    }
    Ok(())
}

fn bar(svg: &mut String, top: usize, result: KeyResult, ratio: Option<f64>) -> fmt::Result {
    let baseline = top + 14;
    text(svg, 12.0, baseline, "start", result.label())?;
    let Some(ratio) = ratio else {
        return text(svg, PARITY_X + 6.0, baseline, "start", "not measured");
    };
    let width = ratio.log2().abs().min(MAX_DOUBLINGS) * PIXELS_PER_DOUBLING;
    let is_better = ratio <= 1.0;
    let x = if is_better { PARITY_X } else { PARITY_X - width };
    let y = top + 3;
    let color = if is_better { BETTER_COLOR } else { WORSE_COLOR };
    writeln!(svg, "<rect y='{y}' height='14' x='{x:.0}' width='{width:.0}' fill='{color}'/>")?;
    let value = format!("{ratio:.2}x");
    if is_better {
        text(svg, x + width + 6.0, baseline, "start", &value)
    } else {
        text(svg, x - 6.0, baseline, "end", &value)
    }
}

fn text(svg: &mut String, x: f64, y: usize, anchor: &str, content: &str) -> fmt::Result {
    writeln!(svg, "<text x='{x:.0}' y='{y}' text-anchor='{anchor}'>{content}</text>")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chart_with(result: KeyResult, ratio: f64) -> String {
        render(|it| (it == result).then_some(ratio)).unwrap()
    }

    #[test]
    fn wins_point_right_and_losses_left() {
        let win = format!("x='510' width='70' fill='{BETTER_COLOR}'");
        let loss = format!("x='440' width='70' fill='{WORSE_COLOR}'");
        assert!(chart_with(KeyResult::SmallHit, 0.5).contains(&win));
        assert!(chart_with(KeyResult::SmallHit, 2.0).contains(&loss));
    }

    #[test]
    fn an_extreme_ratio_stays_inside_the_chart_and_keeps_its_value() {
        let svg = chart_with(KeyResult::SmallHit, 90.0);
        assert!(svg.contains("x='335' width='175'") && svg.contains(">90.00x<"), "{svg}");
        assert!(chart_with(KeyResult::SmallHit, 0.0).contains("x='510' width='175'"));
    }

    #[test]
    fn labels_need_no_escaping() {
        for label in KeyResult::ALL.map(KeyResult::label) {
            assert!(!label.contains(['<', '&', '|']), "{label}");
        }
    }
}
