//! Origin traffic with and without a disk cache, when the working set is much larger than memory.

use std::sync::atomic::Ordering::Relaxed;

use super::{CLIENTS, Library, MIB, directory};
use crate::{
    claims::zipf::ranks,
    edge::Edge,
    figures::{Figures, Unit},
    paced,
};

const SIZE: usize = 64 << 10;
const EXPONENT: f64 = 0.8;

pub(super) fn measure(figures: &mut Figures, is_quick: bool) -> anyhow::Result<()> {
    let (memory_mib, requests_per_object) = if is_quick { (16, 1) } else { (32, 5) };
    let objects = 10 * memory_mib * MIB / SIZE;
    let (library, directory) = (Library::new(10, &vec![SIZE; objects])?, directory()?);
    let requests = requests_per_object * objects;
    let trace = ranks(objects as u64, EXPONENT, 2 * requests);
    let trace: Vec<String> = trace.map(|rank| format!("/cdn/{}", library.ids[rank])).collect();
    let (warm_up, measured) = trace.split_at(requests);
    let origin_mib = |edge: Edge| {
        paced::read(edge.port, warm_up, CLIENTS, None)?;
        let before = library.bytes_sent.load(Relaxed);
        paced::read(edge.port, measured, CLIENTS, None)?;
        anyhow::Ok((library.bytes_sent.load(Relaxed) - before) as f64 / MIB as f64)
    };
    let without =
        origin_mib(Edge::start(&library.setup(&library.tables(memory_mib, None), false))?)?;
    let tables = library.tables(memory_mib, Some((directory.path(), 20 * memory_mib)));
    let with = origin_mib(library.edge(&tables, false)?)?;
    figures.context("origin bytes after warm-up, relative to no disk", with / without, Unit::Times);
    figures.detail(format!(
        "{with:.0} MiB and {without:.0} MiB, for {requests} requests to {objects} blobs of 64 KiB"
    ));
    Ok(())
}
