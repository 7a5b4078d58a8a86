//! The limits that the worker puts on itself before it reads any input.

use std::io;

use rustix::{
    process::{Resource, Rlimit, getrlimit, setrlimit},
    time::{ClockId, clock_gettime},
};
use wcdn_resize::wire::Settings;

/// Limits memory, and forbids new files, sockets, processes and core dumps. The open pipes keep working.
pub(crate) fn enter(settings: Settings) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    {
        use rustix::process::{DumpableBehavior, set_dumpable_behavior};

        // The OOM killer should choose the worker instead of the edge. Some containers have no writable /proc.
        let _is_adjusted = std::fs::write("/proc/self/oom_score_adj", "1000").is_ok();
        // The kernel ignores RLIMIT_CORE if it pipes dumps to a program, and a source may be a decrypted file.
        set_dumpable_behavior(DumpableBehavior::NotDumpable)?;
        restrict(Resource::As, settings.memory_bytes)?;
    }
    for resource in [Resource::Core, Resource::Fsize, Resource::Nofile, Resource::Nproc] {
        restrict(resource, 0)?;
    }
    if settings.has_idle_priority {
        rustix::process::setpriority_process(None, 19)?;
        #[cfg(target_os = "linux")]
        use_idle_scheduling();
    }
    Ok(())
}

/// Makes the kernel stop this process with `SIGXCPU` after at least `seconds` more of CPU time.
pub(crate) fn allow_cpu_time(seconds: u64) -> io::Result<()> {
    let used = clock_gettime(ClockId::ProcessCPUTime).tv_sec.unsigned_abs() + 1;
    let maximum = getrlimit(Resource::Cpu).maximum;
    let current = used.saturating_add(seconds).min(maximum.unwrap_or(u64::MAX));
    Ok(setrlimit(Resource::Cpu, Rlimit { current: Some(current), maximum })?)
}

fn restrict(resource: Resource, limit: u64) -> io::Result<()> {
    let inherited = getrlimit(resource).maximum.unwrap_or(u64::MAX);
    let limit = Some(limit.min(inherited));
    Ok(setrlimit(resource, Rlimit { current: limit, maximum: limit })?)
}

/// Lets a waking edge thread preempt the worker at once. With a nice value alone, a cache hit can wait for a time slice.
///
/// If a container runtime rejects the call, the nice value still applies.
#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "rustix does not wrap `sched_setscheduler`")]
fn use_idle_scheduling() {
    let parameters = libc::sched_param { sched_priority: 0 };
    // SAFETY: The pointer is valid during the call, and the kernel only reads through it.
    unsafe { libc::sched_setscheduler(0, libc::SCHED_IDLE, &raw const parameters) };
}
