//! Split files: their cost, the control plane's memory, and a cold seek.

use tokio::runtime::Runtime;

use super::{mainnet::reads::split::cold_seek, uploads::split};
use crate::figures::Figures;

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let runtime = Runtime::new()?;
    let upload = split::measure(&runtime, if is_quick { 300 } else { 2_048 })?;
    let seek = runtime.block_on(Box::pin(cold_seek(if is_quick { 1 } else { 5 })));
    let seek = seek.unwrap_or_else(|error| Figures::failed("large-files: cold seek", &error));
    Ok(vec![upload, seek])
}
