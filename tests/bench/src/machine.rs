//! What the figures were measured on.

use std::{fs, thread};

use crate::process;

/// Processor, cores and kernel in one line, and where `kdamond` may run, if there is one: it takes a core for
/// milliseconds without a break.
pub(crate) fn description() -> String {
    let info = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = info.lines().find_map(|line| line.strip_prefix("model name")?.split_once(": "));
    let model = model.map_or("unknown CPU", |(_, name)| name);
    let cores = thread::available_parallelism().map_or(0, usize::from);
    let kernel = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
    let memory = process::kib("/proc/meminfo", "MemTotal:").unwrap_or(0.0) / 1_048_576.0;
    let kdamond = kdamond_cores().map(|cores| format!("; kdamond on CPU {cores}"));
    format!(
        "{model}, {cores} cores, {memory:.0} GiB of RAM, Linux {}; loopback{}",
        kernel.trim(),
        kdamond.unwrap_or_default()
    )
}

/// The processors that the kernel's thread for idle memory may take.
fn kdamond_cores() -> Option<String> {
    fs::read_dir("/proc").ok()?.flatten().find_map(|process| {
        let status = fs::read_to_string(process.path().join("status")).ok()?;
        let field = |name| status.lines().find_map(|line| line.strip_prefix(name));
        field("Name:")?.trim().starts_with("kdamond").then_some(())?;
        Some(field("Cpus_allowed_list:")?.trim().to_owned())
    })
}
