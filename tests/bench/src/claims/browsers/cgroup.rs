//! Memory cgroups, which limit a server's processes, page cache and kernel memory together.
//!
//! Every group is a child of the benchmark's own cgroup, so any limit on the benchmark still applies.

use std::{
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
    process,
};

use anyhow::{Context as _, ensure};
use rustix::process::{Pid, Signal, kill_process};

use crate::process::wait_until;

const MIB: f64 = 1_048_576.0;

/// The cgroup interface that has the memory controller.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Version {
    V1,
    V2,
}

impl Version {
    const fn advice(self) -> &'static str {
        match self {
            Self::V1 => "run the benchmark as root, with a writable cgroup file system",
            Self::V2 => {
                "start the benchmark as the only process of a delegated cgroup: \
                 `systemd-run --user --scope -p Delegate=yes target/release/wcdn-bench browsers` \
                 (as root, omit --user)"
            }
        }
    }
}

/// The benchmark's own cgroup, prepared to have children with memory limits.
pub(super) struct OwnCgroup {
    version: Version,
    path: PathBuf,
    _delegation: Option<Delegation>,
}

impl OwnCgroup {
    /// Prepares the cgroup. Call this before starting any process: with cgroup v2, the benchmark must be alone in it.
    pub(super) fn open() -> anyhow::Result<Self> {
        let membership = read(Path::new("/proc/self/cgroup"))?;
        let mounts = read(Path::new("/proc/self/mountinfo"))?;
        let (version, path) = locate(&membership, &mounts).context(
            "cannot limit the servers' memory: this process's memory cgroup is not mounted; \
             mount the cgroup file system, or run the benchmark outside its container",
        )?;
        let delegation = match version {
            Version::V1 => None,
            Version::V2 => Delegation::start(&path).map_err(|error| refused(version, &error))?,
        };
        Ok(Self { version, path, _delegation: delegation })
    }

    /// Creates a group that may use `limit_mib` of memory and no swap.
    pub(super) fn create(&self, name: &str, limit_mib: usize) -> anyhow::Result<MemoryGroup> {
        let create = || {
            let path = create_child(&self.path, name)?;
            let group = MemoryGroup { version: self.version, path, limit_mib };
            group.apply_limit()?;
            anyhow::Ok(group)
        };
        create().map_err(|error| refused(self.version, &error))
    }
}

fn refused(version: Version, error: &anyhow::Error) -> anyhow::Error {
    anyhow::anyhow!("cannot limit the servers' memory: {error:#}; {}", version.advice())
}

/// The memory controller, enabled for the children of a v2 cgroup until this is dropped.
///
/// A cgroup that enables a controller for its children cannot contain processes, so the benchmark moves to a leaf.
struct Delegation {
    parent: PathBuf,
    leaf: PathBuf,
}

impl Delegation {
    /// Returns `None` if the controller is already enabled, which only the root cgroup allows.
    fn start(parent: &Path) -> anyhow::Result<Option<Self>> {
        let lists_memory = |file: &str| {
            anyhow::Ok(read(&parent.join(file))?.split_whitespace().any(|name| name == "memory"))
        };
        if lists_memory("cgroup.subtree_control")? {
            return Ok(None);
        }
        ensure!(lists_memory("cgroup.controllers")?, "{parent:?} has no memory controller");
        let this = process::id().to_string();
        let is_alone = read(&parent.join("cgroup.procs"))?.lines().all(|pid| pid == this);
        ensure!(is_alone, "{parent:?} contains other processes");

        let delegation = Self { parent: parent.to_owned(), leaf: create_child(parent, "client")? };
        write(&delegation.leaf.join("cgroup.procs"), &this)?;
        write(&parent.join("cgroup.subtree_control"), "+memory")?;
        Ok(Some(delegation))
    }

    fn undo(&self) -> anyhow::Result<()> {
        write(&self.parent.join("cgroup.subtree_control"), "-memory")?;
        write(&self.parent.join("cgroup.procs"), &process::id().to_string())?;
        Ok(fs::remove_dir(&self.leaf)?)
    }
}

impl Drop for Delegation {
    fn drop(&mut self) {
        if let Err(error) = self.undo() {
            eprintln!("cannot remove the cgroup {:?}: {error:#}", self.leaf);
        }
    }
}

/// The cgroup of one server. Dropping it kills any process that is left in it.
pub(super) struct MemoryGroup {
    version: Version,
    path: PathBuf,
    limit_mib: usize,
}

/// The memory that is charged to a group.
#[derive(Debug, Clone, Copy)]
pub(super) struct Usage {
    pub(super) total_mib: f64,
    pub(super) page_cache_mib: f64,
}

impl MemoryGroup {
    fn apply_limit(&self) -> anyhow::Result<()> {
        let (limit, swap) = match self.version {
            Version::V1 => ("memory.limit_in_bytes", "memory.swappiness"),
            Version::V2 => ("memory.max", "memory.swap.max"),
        };
        write(&self.path.join(limit), &format!("{}M", self.limit_mib))?;
        let swap = self.path.join(swap);
        // A kernel without swap support lacks the file.
        if swap.exists() {
            write(&swap, "0")?;
        }
        Ok(())
    }

    /// Returns a command prefix that runs a program in the group.
    ///
    /// Pages stay charged to the group that first used them, so the process must join before the program starts.
    pub(super) fn wrapper(&self) -> [OsString; 4] {
        let script = r#"echo $$ > "$0" && exec "$@""#;
        ["sh".into(), "-c".into(), script.into(), self.path.join("cgroup.procs").into()]
    }

    /// Returns the IDs of the group's processes.
    pub(super) fn pids(&self) -> anyhow::Result<Vec<i32>> {
        let text = read(&self.path.join("cgroup.procs"))?;
        Ok(text.lines().map(str::parse).collect::<Result<_, _>>()?)
    }

    pub(super) fn usage(&self) -> anyhow::Result<Usage> {
        let (total, page_cache) = match self.version {
            Version::V1 => ("memory.usage_in_bytes", "cache"),
            Version::V2 => ("memory.current", "file"),
        };
        Ok(Usage {
            total_mib: read(&self.path.join(total))?.trim().parse::<f64>()? / MIB,
            page_cache_mib: self.field("memory.stat", page_cache)? / MIB,
        })
    }

    pub(super) fn minor_faults(&self) -> anyhow::Result<f64> {
        Ok(self.field("memory.stat", "pgfault")? - self.field("memory.stat", "pgmajfault")?)
    }

    /// Fails if the kernel has killed a process of the group for lack of memory.
    pub(super) fn ensure_no_oom_kill(&self) -> anyhow::Result<()> {
        let events = match self.version {
            Version::V1 => "memory.oom_control",
            Version::V2 => "memory.events",
        };
        ensure!(
            self.field(events, "oom_kill")? == 0.0,
            "the kernel killed it for lack of memory, with a limit of {} MiB; \
             lower its cache's share in tests/bench/src/claims/browsers/servers.rs",
            self.limit_mib
        );
        Ok(())
    }

    /// Returns a number from a file of `name value` lines.
    fn field(&self, file: &str, name: &str) -> anyhow::Result<f64> {
        let path = self.path.join(file);
        let text = read(&path)?;
        let value = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        Ok(value.with_context(|| format!("{path:?} has no {name}"))?.parse()?)
    }
}

impl Drop for MemoryGroup {
    fn drop(&mut self) {
        // nginx's workers outlive a master that was killed.
        for pid in self.pids().unwrap_or_default().into_iter().filter_map(Pid::from_raw) {
            let _has_exited = kill_process(pid, Signal::KILL).is_err();
        }
        let goal = format!("the cgroup {:?} can be removed", self.path);
        if let Err(error) = wait_until(&goal, || fs::remove_dir(&self.path).is_ok()) {
            eprintln!("{error}");
        }
    }
}

/// Finds the directory of a process's memory cgroup, from its `cgroup` and `mountinfo` files in `/proc`.
fn locate(membership: &str, mounts: &str) -> Option<(Version, PathBuf)> {
    let has_memory = |list: &str| list.split(',').any(|name| name == "memory");
    let v1 = membership.lines().find_map(|line| {
        let (controllers, cgroup) = line.split_once(':')?.1.split_once(':')?;
        has_memory(controllers).then_some((Version::V1, cgroup))
    });
    let v2 = membership.lines().find_map(|line| Some((Version::V2, line.strip_prefix("0::")?)));
    // A host can mount both versions. A controller that v1 has is then absent from v2.
    let (version, cgroup) = v1.or(v2)?;

    mounts.lines().find_map(|line| {
        let (mount, file_system) = line.split_once(" - ")?;
        let file_system: Vec<&str> = file_system.split(' ').collect();
        let is_match = match (version, &file_system[..]) {
            (Version::V1, ["cgroup", _, options]) => has_memory(options),
            (Version::V2, ["cgroup2", ..]) => true,
            _ => false,
        };
        // A container may mount only a subtree.
        let mut fields = mount.split(' ').skip(3);
        let subtree = fields.next()?;
        let mount_point = fields.next()?;
        let relative = Path::new(cgroup).strip_prefix(subtree).ok()?;
        // The path of a cgroup outside the process's cgroup namespace starts with `..`.
        let is_visible = !relative.starts_with("..");
        (is_match && is_visible).then(|| (version, Path::new(mount_point).join(relative)))
    })
}

fn create_child(parent: &Path, name: &str) -> anyhow::Result<PathBuf> {
    let path = parent.join(format!("wcdn-bench-{}-{name}", process::id()));
    fs::create_dir(&path).with_context(|| format!("cannot create {path:?}"))?;
    Ok(path)
}

fn read(file: &Path) -> anyhow::Result<String> {
    fs::read_to_string(file).with_context(|| format!("cannot read {file:?}"))
}

fn write(file: &Path, value: &str) -> anyhow::Result<()> {
    fs::write(file, value).with_context(|| format!("cannot write {value} to {file:?}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const V1_MOUNTS: &str = "37 36 0:33 / /cg/cpu rw - cgroup cgroup rw,cpu\n\
                             40 36 0:36 / /cg/memory rw shared:9 - cgroup cgroup rw,memory\n";
    const V2_MOUNT: &str = "46 36 0:42 / /cg/unified rw - cgroup2 cgroup2 rw,nsdelegate\n";

    #[test]
    fn cgroup_is_found_in_the_hierarchy_with_the_memory_controller() {
        let mounts = format!("{V2_MOUNT}{V1_MOUNTS}");
        let hybrid = locate("4:memory:/a/b\n1:cpu:/c\n0::/d\n", &mounts);
        assert_eq!(hybrid, Some((Version::V1, "/cg/memory/a/b".into())));
        let unified = locate("0::/user.slice/run.scope\n", V2_MOUNT);
        assert_eq!(unified, Some((Version::V2, "/cg/unified/user.slice/run.scope".into())));
    }

    #[test]
    fn cgroup_is_found_in_a_mounted_subtree() {
        let mounts = "40 36 0:36 /docker/1 /cg/memory rw - cgroup cgroup rw,memory\n";
        let found = locate("4:memory:/docker/1/job\n", mounts);
        assert_eq!(found, Some((Version::V1, "/cg/memory/job".into())));
        assert_eq!(locate("4:memory:/docker/12\n", mounts), None);
    }

    #[test]
    fn no_other_cgroup_replaces_one_that_is_not_mounted() {
        assert_eq!(locate("4:memory:/a\n0::/\n", V2_MOUNT), None);
        assert_eq!(locate("0::/../other\n", V2_MOUNT), None);
    }

    #[test]
    fn shared_v2_cgroup_is_rejected_and_left_unchanged() {
        let cgroup = tempfile::tempdir().unwrap();
        let file = |name: &str| cgroup.path().join(name);
        fs::write(file("cgroup.controllers"), "cpu memory\n").unwrap();
        fs::write(file("cgroup.subtree_control"), "").unwrap();
        fs::write(file("cgroup.procs"), format!("0\n{}\n", process::id())).unwrap();

        let error = Delegation::start(cgroup.path()).err().unwrap();
        assert!(error.to_string().contains("contains other processes"), "{error}");
        assert_eq!(fs::read_dir(cgroup.path()).unwrap().count(), 3);
        assert_eq!(read(&file("cgroup.subtree_control")).unwrap(), "");
    }
}
