//! CPU, memory and disk usage of the node, as reported by Linux and within container limits.

use std::{
    fs,
    path::{Path, PathBuf},
    thread::available_parallelism,
    time::Duration,
};

use parking_lot::Mutex;
use rustix::time::{ClockId, clock_gettime};
use tokio::time::Instant;

/// A sampler of the host's resource usage.
#[derive(Debug)]
pub(crate) struct ResourceSampler {
    started_at: Instant,
    /// A directory on the file system to monitor.
    dir: Option<PathBuf>,
    latest: Mutex<UsageSample>,
}

/// The latest sample and its time.
#[derive(Debug)]
struct UsageSample {
    at: Instant,
    /// CPU time since the process started.
    cpu_time: Duration,
    usage: ResourceUsage,
}

/// Resource usage and limits of a node. Unknown values are 0.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct ResourceUsage {
    /// CPU usage in thousandths of all CPUs.
    pub(crate) cpu_thousandths: u32,
    pub(crate) memory_bytes: u64,
    pub(crate) memory_limit_bytes: u64,
    /// Total and free bytes of the file system.
    pub(crate) disk_bytes: u64,
    pub(crate) disk_free_bytes: u64,
}

impl ResourceSampler {
    /// Creates a sampler for this process, whose data directory is `dir`.
    pub(crate) fn new(dir: Option<PathBuf>) -> Self {
        let started_at = Instant::now();
        let latest = UsageSample {
            at: started_at,
            cpu_time: process_cpu_time(),
            usage: ResourceUsage::default(),
        };
        Self { started_at, dir, latest: Mutex::new(latest) }
    }

    /// Returns the time since the node started.
    pub(crate) fn uptime(&self) -> Duration {
        self.started_at.elapsed()
    }

    /// Returns the latest sample.
    pub(crate) fn latest_usage(&self) -> ResourceUsage {
        self.latest.lock().usage
    }

    /// Takes a new sample. May block on disk I/O.
    pub(crate) fn sample(&self) {
        let (at, cpu_time) = (Instant::now(), process_cpu_time());
        let disk = self.dir.as_ref().and_then(|dir| rustix::fs::statvfs(dir).ok());
        let disk = disk.map(|disk| [disk.f_blocks, disk.f_bavail].map(|it| it * disk.f_frsize));
        let [disk_bytes, disk_free_bytes] = disk.unwrap_or_default();
        let (memory_bytes, memory_limit_bytes) = (resident_bytes(), memory_limit());
        let mut latest = self.latest.lock();
        let cpu_thousandths =
            cpu_permille(cpu_time.saturating_sub(latest.cpu_time), at - latest.at);
        let usage = ResourceUsage {
            cpu_thousandths,
            memory_bytes,
            memory_limit_bytes,
            disk_bytes,
            disk_free_bytes,
        };
        *latest = UsageSample { at, cpu_time, usage };
    }
}

/// Returns CPU usage in thousandths of all CPUs.
fn cpu_permille(cpu_time: Duration, elapsed: Duration) -> u32 {
    let cpus = available_parallelism().map_or(1, usize::from) as u128;
    let available_ns = elapsed.as_nanos().max(1) * cpus;
    u32::try_from(cpu_time.as_nanos() * 1_000 / available_ns).unwrap_or(u32::MAX)
}

fn process_cpu_time() -> Duration {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    let seconds = u64::try_from(time.tv_sec).unwrap_or_default();
    Duration::new(seconds, u32::try_from(time.tv_nsec).unwrap_or_default())
}

fn resident_bytes() -> u64 {
    fs::read_to_string("/proc/self/status")
        .ok()
        .and_then(|it| parse_kb_field(&it, "VmRSS:"))
        .unwrap_or(0)
}

/// Returns the smaller of the host's memory and the lowest enclosing cgroup limit.
fn memory_limit() -> u64 {
    let host_bytes =
        fs::read_to_string("/proc/meminfo").ok().and_then(|it| parse_kb_field(&it, "MemTotal:"));
    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    // A cgroup without a limit contains "max".
    let read = |file: PathBuf| fs::read_to_string(file).ok()?.trim().parse::<u64>().ok();
    cgroup_limit_files(&groups).filter_map(read).chain(host_bytes).min().unwrap_or(0)
}

/// Parses a field given in kB, and returns bytes.
fn parse_kb_field(text: &str, name: &str) -> Option<u64> {
    let value = text.lines().find_map(|line| line.strip_prefix(name))?;
    value.trim().strip_suffix(" kB")?.parse::<u64>().ok()?.checked_mul(1_024)
}

/// Returns the memory limit files of the process's cgroup and its ancestors, given `/proc/self/cgroup`. In a container
/// only the root one may exist, and it is the container's own.
fn cgroup_limit_files(groups: &str) -> impl Iterator<Item = PathBuf> {
    groups.lines().filter_map(|line| line.split_once(':')?.1.split_once(':')).flat_map(
        |(controllers, group)| {
            let (root, file) = match controllers {
                "" => ("/sys/fs/cgroup", Some("memory.max")),
                _ if controllers.split(',').any(|it| it == "memory") => {
                    ("/sys/fs/cgroup/memory", Some("memory.limit_in_bytes"))
                }
                _ => ("", None),
            };
            let groups = Path::new(group.trim_start_matches('/')).ancestors();
            groups.filter_map(move |group| Some(Path::new(root).join(group).join(file?)))
        },
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sampler_reports_memory_and_disk_usage() {
        let home = tempfile::tempdir().unwrap();
        let machine = ResourceSampler::new(Some(home.path().to_owned()));
        assert_eq!(machine.latest_usage(), ResourceUsage::default());
        machine.sample();
        let load = machine.latest_usage();
        assert!(load.memory_bytes > 0 && load.memory_limit_bytes > load.memory_bytes, "{load:?}");
        assert!(load.disk_bytes >= load.disk_free_bytes && load.disk_bytes > 0, "{load:?}");
    }

    #[test]
    fn cpu_usage_is_relative_to_all_cores() {
        let second = Duration::from_secs(1);
        let all = u32::try_from(available_parallelism().unwrap().get()).unwrap();
        assert_eq!(cpu_permille(all * second, second), 1_000);
        assert_eq!(cpu_permille(Duration::ZERO, second), 0);
        assert_eq!(cpu_permille(Duration::ZERO, Duration::ZERO), 0);
    }

    #[test]
    fn memory_limit_files_cover_the_cgroup_and_its_ancestors() {
        let files = |groups| -> Vec<String> {
            cgroup_limit_files(groups).map(|file| file.display().to_string()).collect()
        };
        assert_eq!(
            files("0::/system.slice/wcdn.service\n"),
            [
                "/sys/fs/cgroup/system.slice/wcdn.service/memory.max",
                "/sys/fs/cgroup/system.slice/memory.max",
                "/sys/fs/cgroup/memory.max",
            ]
        );
        assert_eq!(
            files("5:cpu,cpuacct:/\n4:memory:/docker\n0::/\nwhatever"),
            [
                "/sys/fs/cgroup/memory/docker/memory.limit_in_bytes",
                "/sys/fs/cgroup/memory/memory.limit_in_bytes",
                "/sys/fs/cgroup/memory.max",
            ]
        );
    }

    #[test]
    fn fields_are_in_kilobytes() {
        assert_eq!(parse_kb_field("VmPeak:\t 9 kB\nVmRSS:\t  12 kB\n", "VmRSS:"), Some(12 * 1_024));
        assert_eq!(parse_kb_field("VmRSS:\tmany", "VmRSS:"), None);
    }
}
