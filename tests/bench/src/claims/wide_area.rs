//! Transfers between regions. The Python package `wide_area` measures them, because it builds on
//! the lab's packet-level links.

use super::{disk, lab};
use crate::figures::Figures;

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let mut command = lab::command("wide_area")?;
    if is_quick {
        command.args(["--quick", "--rounds", "1"]);
    }
    let disk_index = disk::index::bytes_per_object(if is_quick { 100_000 } else { 1_000_000 });
    if let Ok(bytes) = &disk_index {
        command.arg(format!("--disk-index-bytes={bytes}"));
    }
    let mut tables = lab::tables("wide-area", command)?;
    if let Err(error) = &disk_index {
        tables.push(Figures::failed("wide-area: total memory for warm files", error));
    }
    Ok(tables)
}
