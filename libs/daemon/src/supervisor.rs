//! Status notifications to systemd, or any other supervisor that sets `NOTIFY_SOCKET`.
//!
//! Sends the ready, watchdog and stopping messages of `sd_notify(3)`. Nothing is sent if the variable is unset.

use std::{
    env,
    ffi::{OsStr, OsString},
    io,
    os::unix::net::SocketAddr,
    process,
    time::Duration,
};

use tokio::{
    net::UnixDatagram,
    time::{MissedTickBehavior, interval},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use crate::{
    drain,
    health::{Health, Readiness},
};

/// A notifier for the process supervisor, if there is one.
#[derive(Debug)]
pub struct Supervisor {
    /// Finishes once the stopping notification has been sent.
    tasks: TaskTracker,
}

/// The supervisor's notification socket.
#[derive(Debug, Clone)]
struct NotifySocket {
    address: SocketAddr,
}

/// Number of heartbeats per watchdog timeout, which allows some to be late.
const HEARTBEATS_PER_TIMEOUT: u32 = 4;

/// Maximum time that an unresponsive supervisor can delay shutdown.
const STOP_NOTIFY_TIMEOUT: Duration = Duration::from_secs(1);

impl Supervisor {
    /// Starts sending status notifications. The process is reported as stopping once `shutdown` is cancelled.
    pub fn start(health: &Health, shutdown: &CancellationToken) -> Self {
        Self::start_with_env(|name| env::var_os(name), health, shutdown)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `start`")]
    pub fn tell(health: &Health, shutdown: &CancellationToken) -> Self {
        Self::start(health, shutdown)
    }

    fn start_with_env(
        variable: impl Fn(&str) -> Option<OsString>,
        health: &Health,
        shutdown: &CancellationToken,
    ) -> Self {
        let tasks = TaskTracker::new();
        let socket = variable("NOTIFY_SOCKET").filter(|name| !name.is_empty());
        match socket.as_deref().map(parse_socket_address).transpose() {
            Ok(None) => {}
            Ok(Some(address)) => {
                let socket = NotifySocket { address };
                if let Some(timeout) = watchdog_timeout(variable) {
                    // This task is detached: it sends heartbeats until the runtime stops or hangs.
                    TaskTracker::new().spawn(
                        socket
                            .clone()
                            .run_watchdog(health.clone(), timeout / HEARTBEATS_PER_TIMEOUT),
                    );
                }
                tasks.spawn(socket.notify_lifecycle(health.clone(), shutdown.clone()));
            }
            Err(error) => {
                tracing::warn!(?socket, %error, "cannot use NOTIFY_SOCKET; systemd will not receive status notifications")
            }
        }
        Self { tasks }
    }

    /// Waits until the stopping notification has been sent.
    pub async fn join(self) {
        drain::finish(&self.tasks, STOP_NOTIFY_TIMEOUT).await;
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `join`")]
    pub async fn told(self) {
        self.join().await
    }
}

impl NotifySocket {
    async fn notify_lifecycle(self, health: Health, shutdown: CancellationToken) {
        if shutdown.run_until_cancelled(health.started()).await == Some(Readiness::Ready) {
            self.notify("READY=1").await;
        }
        shutdown.cancelled().await;
        self.notify("STOPPING=1").await;
    }

    /// Sends watchdog heartbeats while the process is healthy. The supervisor kills the process once they stop.
    async fn run_watchdog(self, health: Health, period: Duration) {
        let (mut ticker, mut last_hang) = (interval(period), None);
        ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticker.tick().await;
            let hang = health.hang();
            match hang {
                None => self.notify("WATCHDOG=1").await,
                Some(hang) if last_hang != Some(hang) => {
                    tracing::error!(%hang, "the process is unresponsive and must be restarted");
                    self.notify(&format!("STATUS=Unresponsive: {hang}")).await;
                }
                Some(_) => {}
            }
            last_hang = hang;
        }
    }

    async fn notify(&self, words: &str) {
        if let Err(error) = self.send(words).await {
            tracing::warn!(words, %error, "cannot send a status notification to systemd");
        }
    }

    /// Sends one message over a new socket, because the supervisor may have recreated its own since the last message.
    async fn send(&self, message: &str) -> io::Result<()> {
        let socket = std::os::unix::net::UnixDatagram::unbound()?;
        socket.set_nonblocking(true)?;
        socket.connect_addr(&self.address)?;
        UnixDatagram::from_std(socket)?.send(message.as_bytes()).await.map(drop)
    }
}

/// Parses a socket path or, on Linux, an abstract name that starts with `@`.
fn parse_socket_address(socket: &OsStr) -> io::Result<SocketAddr> {
    #[cfg(target_os = "linux")]
    {
        use std::os::{linux::net::SocketAddrExt as _, unix::ffi::OsStrExt as _};
        if let Some(name) = socket.as_bytes().strip_prefix(b"@") {
            return SocketAddr::from_abstract_name(name);
        }
    }
    SocketAddr::from_pathname(socket)
}

/// Returns the supervisor's watchdog timeout, if it is enabled for this process.
fn watchdog_timeout(variable: impl Fn(&str) -> Option<OsString>) -> Option<Duration> {
    let number = |name| variable(name)?.to_str()?.parse::<u64>().ok();
    // The variables may be meant for the parent process.
    let is_ours = number("WATCHDOG_PID").is_none_or(|id| id == u64::from(process::id()));
    number("WATCHDOG_USEC").filter(|&time| is_ours && time > 0).map(Duration::from_micros)
}

#[cfg(test)]
mod tests {
    use std::{future::ready, path::Path};

    use tokio::time::sleep;

    use super::*;

    const MINUTE: Duration = Duration::from_secs(60);

    /// What a supervisor sets that wants to hear a beat each minute.
    fn variables(socket: &str) -> impl Fn(&str) -> Option<OsString> {
        let socket = OsString::from(socket);
        move |name| match name {
            "NOTIFY_SOCKET" => Some(socket.clone()),
            "WATCHDOG_USEC" => Some("60000000".into()),
            _ => None,
        }
    }

    async fn heard(socket: &UnixDatagram) -> String {
        let mut words = [0; 256];
        let length = socket.recv(&mut words).await.unwrap();
        String::from_utf8(words[..length].to_vec()).unwrap()
    }

    /// Waits for a word that is no beat.
    async fn news(socket: &UnixDatagram) -> String {
        loop {
            let words = heard(socket).await;
            if words != "WATCHDOG=1" {
                return words;
            }
        }
    }

    #[tokio::test]
    async fn process_lifecycle_is_logged() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("notify");
        let socket = UnixDatagram::bind(&path).unwrap();
        let (health, shutdown) = (Health::new(), CancellationToken::new());
        let supervisor =
            Supervisor::start_with_env(variables(path.to_str().unwrap()), &health, &shutdown);
        assert_eq!(heard(&socket).await, "WATCHDOG=1", "it lives before it is ready");
        health.ready();
        assert_eq!(news(&socket).await, "READY=1");
        shutdown.cancel();
        supervisor.join().await;
        assert_eq!(news(&socket).await, "STOPPING=1");
    }

    #[tokio::test]
    async fn a_process_that_stops_during_its_start_was_never_ready() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("notify");
        let socket = UnixDatagram::bind(&path).unwrap();
        let (health, shutdown) = (Health::new(), CancellationToken::new());
        let supervisor =
            Supervisor::start_with_env(variables(path.to_str().unwrap()), &health, &shutdown);
        shutdown.cancel();
        health.draining();
        supervisor.join().await;
        assert_eq!(news(&socket).await, "STOPPING=1");
    }

    #[tokio::test(start_paused = true)]
    async fn hung_process_reports_the_cause_and_stops_heartbeats() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("notify");
        let socket = UnixDatagram::bind(&path).unwrap();
        let (health, shutdown) = (Health::new(), CancellationToken::new());
        let _supervisor =
            Supervisor::start_with_env(variables(path.to_str().unwrap()), &health, &shutdown);
        for _ in 0..2 * HEARTBEATS_PER_TIMEOUT {
            assert_eq!(heard(&socket).await, "WATCHDOG=1");
        }
        health.needs("the port", ready(())).await;
        assert_eq!(news(&socket).await, "STATUS=Unresponsive: the port stopped unexpectedly");
        sleep(10 * MINUTE).await;
        let silence = socket.try_recv(&mut [0; 256]).unwrap_err();
        assert_eq!(silence.kind(), io::ErrorKind::WouldBlock);
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn a_socket_may_be_in_no_folder() {
        use std::os::linux::net::SocketAddrExt as _;
        let named = parse_socket_address(OsStr::new("@org/wcdn")).unwrap();
        assert_eq!(named.as_abstract_name(), Some(&b"org/wcdn"[..]));
        let in_folder = parse_socket_address(OsStr::new("/run/systemd/notify")).unwrap();
        assert_eq!(in_folder.as_pathname(), Some(Path::new("/run/systemd/notify")));
    }

    #[test]
    fn watchdog_for_another_pid_is_ignored() {
        let of = |id: u32| {
            move |name: &str| match name {
                "WATCHDOG_USEC" => Some(OsString::from("60000000")),
                "WATCHDOG_PID" => Some(id.to_string().into()),
                _ => None,
            }
        };
        assert_eq!(watchdog_timeout(of(process::id())), Some(MINUTE));
        assert_eq!(watchdog_timeout(of(process::id() + 1)), None);
        assert_eq!(watchdog_timeout(|_| None), None);
    }
}
