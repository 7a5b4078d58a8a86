//! A file that is made while it is sent, and the memory that the control plane takes for it.

use std::{
    io::{Read as _, Write as _},
    net::TcpStream,
};

use anyhow::{Context as _, ensure};
use tokio::{runtime::Runtime, time::Instant};
use wcdn_tests::bytes;

use super::{
    MIB, PATIENCE, form,
    plane::{KEY, Plane, VAULT},
};
use crate::figures::{Figures, Unit};

/// What was promised of the memory, in MiB.
const MEMORY: f64 = 100.0;

/// What a form has behind its last file.
const END: &str = "\r\n--frontier--\r\n";

/// The measurements of one upload.
pub(crate) struct Upload {
    /// Time until the response.
    pub(crate) seconds: f64,
    /// Memory growth until the last byte was sent.
    receiving_mib: f64,
    /// Memory growth until the response.
    pub(crate) peak_mib: f64,
}

pub(super) fn measure(runtime: &Runtime, mib: usize) -> anyhow::Result<Figures> {
    let upload = send(runtime, mib, false)?;
    let mut figures =
        Figures::new(format!("uploads: one {mib} MiB file, generated while it is sent"));
    figures.note("memory growth while receiving the file", upload.receiving_mib, Unit::MiB);
    figures.at_most(
        "memory growth including blob ID computation",
        upload.peak_mib,
        MEMORY,
        Unit::MiB,
    );
    figures.note("time until the response", upload.seconds, Unit::Seconds);
    Ok(figures)
}

/// Uploads a file of `mib` MiB to a new control plane.
pub(crate) fn send(runtime: &Runtime, mib: usize, is_encrypted: bool) -> anyhow::Result<Upload> {
    send_to(&Plane::start_with(runtime, is_encrypted)?, mib)
}

/// Uploads a file of `mib` MiB under the name `huge`.
pub(super) fn send_to(plane: &Plane, mib: usize) -> anyhow::Result<Upload> {
    let form = form(VAULT, "huge", &[]);
    let (begin, end) = form.split_at(form.len() - END.len());
    let head = format!(
        "POST /api/v1/files HTTP/1.1\r\nhost: a\r\nx-api-key: {KEY}\r\n\
         content-type: multipart/form-data; boundary=frontier\r\ncontent-length: {}\r\n\r\n",
        form.len() + mib * MIB
    );
    plane.process.forget_peak()?;
    let (before, began) = (plane.process.resident("VmRSS:")?, Instant::now());
    let mut line = TcpStream::connect(("127.0.0.1", plane.port))?;
    line.set_read_timeout(Some(PATIENCE))?;
    line.write_all(head.as_bytes())?;
    line.write_all(begin)?;
    for n in 0..mib {
        line.write_all(&bytes(100_000 + n as u64, MIB))
            .with_context(|| format!("the upload failed at {n} MiB"))?;
    }
    line.write_all(end)?;
    let sent = plane.process.resident("VmHWM:")?;
    let mut answer = [0; 12];
    line.read_exact(&mut answer).context("no response to the upload")?;
    let took = began.elapsed().as_secs_f64();
    let most = plane.process.resident("VmHWM:")?;
    ensure!(answer == *b"HTTP/1.1 201", "{}", String::from_utf8_lossy(&answer));
    Ok(Upload { seconds: took, receiving_mib: sent - before, peak_mib: most - before })
}
