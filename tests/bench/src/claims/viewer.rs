//! Page loads and transfers over emulated viewer links, which the Python program in `viewer` measures.

use std::path::Path;

use anyhow::Context as _;
use wcdn_tests::tools::tool;

use super::lab;
use crate::{figures::Figures, report::FILMSTRIP_FILE};

/// Runs the scenario. The filmstrip is saved in `page_folder`, next to the benchmark page.
pub(crate) fn measure(
    baseline_edge: Option<&Path>,
    page_folder: Option<&Path>,
    is_quick: bool,
) -> anyhow::Result<Vec<Figures>> {
    let browser = tool("browser");
    let tools = browser.parent().context("the browser driver has no parent directory")?;
    let mut command = lab::command("viewer/run_viewer.py")?;
    command.arg("--tools").arg(tools);
    if let Some(edge) = baseline_edge {
        command.arg("--baseline-edge").arg(edge);
    }
    if let Some(folder) = page_folder {
        command.arg("--filmstrip").arg(folder.join(FILMSTRIP_FILE));
    }
    if is_quick {
        command.args(["--rounds", "1"]);
    }
    lab::tables("viewer", command)
}
