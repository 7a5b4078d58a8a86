//! The part of the FUSE protocol (version 7.31, `linux/fuse.h`) that the disk cache needs.
//!
//! `fuser` depends on `nix`, which enables another feature of `libc`. With it, benchmarks could not share their compiled
//! dependencies with a release build.

use std::{
    ffi::OsStr,
    fs::{self, File},
    io,
    os::unix::{
        ffi::OsStrExt,
        fs::{FileExt, MetadataExt, OpenOptionsExt},
    },
    path::{Path, PathBuf},
};

use bytes::{Buf, BufMut};
use rustix::{fs::FallocateFlags, io::Errno};

/// Size of a buffer that holds any request.
pub(super) const MAX_REQUEST: usize = MAX_WRITE as usize + 4096;

const MAX_WRITE: u32 = 1 << 20;

const LOOKUP: u32 = 1;
const FORGET: u32 = 2;
const GETATTR: u32 = 3;
const SETATTR: u32 = 4;
const MKDIR: u32 = 9;
const UNLINK: u32 = 10;
const OPEN: u32 = 14;
const READ: u32 = 15;
const WRITE: u32 = 16;
const STATFS: u32 = 17;
const RELEASE: u32 = 18;
const FSYNC: u32 = 20;
const FLUSH: u32 = 25;
const INIT: u32 = 26;
const OPENDIR: u32 = 27;
const RELEASEDIR: u32 = 29;
const CREATE: u32 = 35;
const INTERRUPT: u32 = 36;
const BATCH_FORGET: u32 = 42;
const FALLOCATE: u32 = 43;

const FUSE_BIG_WRITES: u32 = 1 << 5;
const FUSE_MAX_PAGES: u32 = 1 << 22;
const FATTR_SIZE: u32 = 1 << 3;
const FOPEN_DIRECT_IO: u32 = 1;

/// A request from the kernel, whose format is trusted.
pub(super) struct Request<'a> {
    opcode: u32,
    unique: u64,
    node: u64,
    body: &'a [u8],
}

/// Applies requests to a backing directory.
pub(super) struct PassThrough {
    /// Backing paths. Node IDs start at 1, which is the root.
    nodes: Vec<PathBuf>,
}

impl<'a> Request<'a> {
    pub(super) fn parse(mut bytes: &'a [u8]) -> Self {
        let _length = bytes.get_u32_ne();
        let (opcode, unique, node) = (bytes.get_u32_ne(), bytes.get_u64_ne(), bytes.get_u64_ne());
        // The caller's user, group and process IDs follow.
        Self { opcode, unique, node, body: &bytes[16..] }
    }

    pub(super) fn expects_reply(&self) -> bool {
        !matches!(self.opcode, FORGET | BATCH_FORGET | INTERRUPT)
    }

    /// Returns whether faults apply to the request. Mounting and closing a file need no disk I/O.
    pub(super) fn reaches_disk(&self) -> bool {
        !matches!(self.opcode, INIT | FLUSH | RELEASE | RELEASEDIR)
    }

    /// Encodes the reply to this request.
    pub(super) fn reply(&self, result: io::Result<Vec<u8>>) -> Vec<u8> {
        let (errno, body) = match result {
            Ok(body) => (0, body),
            Err(error) => (error.raw_os_error().unwrap_or(Errno::IO.raw_os_error()), Vec::new()),
        };
        let mut reply = Vec::with_capacity(16 + body.len());
        reply.put_u32_ne(u32::try_from(16 + body.len()).expect("reads are at most 1 MiB"));
        reply.put_i32_ne(-errno);
        reply.put_u64_ne(self.unique);
        reply.extend(body);
        reply
    }
}

impl PassThrough {
    pub(super) fn new(root: PathBuf) -> Self {
        Self { nodes: vec![root] }
    }

    /// Runs a request and returns the body of its reply.
    pub(super) fn handle(&mut self, request: &Request<'_>) -> io::Result<Vec<u8>> {
        let (mut body, mut reply) = (request.body, Vec::new());
        if request.opcode == INIT {
            return Ok(init_reply());
        }
        let index = usize::try_from(request.node.wrapping_sub(1)).ok();
        let path = index.and_then(|index| self.nodes.get(index)).ok_or(Errno::NOENT)?.clone();
        let open = || File::options().read(true).write(true).open(&path);
        match request.opcode {
            LOOKUP => self.put_entry(&mut reply, child(&path, body))?,
            MKDIR => {
                let directory = child(&path, &body[8..]);
                fs::create_dir(&directory)?;
                self.put_entry(&mut reply, directory)?;
            }
            CREATE => {
                let (file, mode) = (child(&path, &body[16..]), (&body[4..]).get_u32_ne());
                File::options().append(true).create(true).mode(mode).open(&file)?;
                self.put_entry(&mut reply, file)?;
                put_handle(&mut reply, FOPEN_DIRECT_IO);
            }
            UNLINK => fs::remove_file(child(&path, body))?,
            GETATTR | SETATTR => {
                if request.opcode == SETATTR && body.get_u32_ne() & FATTR_SIZE != 0 {
                    open()?.set_len((&body[12..]).get_u64_ne())?;
                }
                // The kernel may not cache the attributes.
                reply.put_bytes(0, 16);
                put_attributes(&mut reply, request.node, &path)?;
            }
            // Direct I/O keeps the page cache from hiding a fault.
            OPEN => put_handle(&mut reply, FOPEN_DIRECT_IO),
            OPENDIR => put_handle(&mut reply, 0),
            READ => {
                let (_handle, offset) = (body.get_u64_ne(), body.get_u64_ne());
                reply.resize(body.get_u32_ne() as usize, 0);
                let length = open()?.read_at(&mut reply, offset)?;
                reply.truncate(length);
            }
            WRITE => {
                let (_handle, offset) = (body.get_u64_ne(), body.get_u64_ne());
                open()?.write_all_at(&request.body[40..], offset)?;
                reply.put_u32_ne(body.get_u32_ne());
                reply.put_u32_ne(0);
            }
            FALLOCATE => {
                let [_handle, offset, length] = [(); 3].map(|()| body.get_u64_ne());
                let mode = FallocateFlags::from_bits_retain(body.get_u32_ne());
                rustix::fs::fallocate(open()?, mode, offset, length)?;
            }
            STATFS => put_usage(&mut reply, &path)?,
            FSYNC => open()?.sync_data()?,
            RELEASE | RELEASEDIR => {}
            _ => return Err(Errno::NOSYS.into()),
        }
        Ok(reply)
    }

    /// Appends a `fuse_entry_out` that the kernel may not cache.
    fn put_entry(&mut self, reply: &mut Vec<u8>, path: PathBuf) -> io::Result<()> {
        let index = self.nodes.iter().position(|known| *known == path).unwrap_or_else(|| {
            self.nodes.push(path.clone());
            self.nodes.len() - 1
        });
        let node = index as u64 + 1;
        reply.put_u64_ne(node);
        reply.put_bytes(0, 32);
        put_attributes(reply, node, &path)
    }
}

/// Joins a directory and a NUL-terminated name.
fn child(directory: &Path, name: &[u8]) -> PathBuf {
    directory.join(OsStr::from_bytes(name.split(|byte| *byte == 0).next().unwrap_or_default()))
}

/// Returns a `fuse_init_out`.
fn init_reply() -> Vec<u8> {
    let (major, minor, max_readahead, background_limits, time_granularity) = (7, 31, 0, 0, 1);
    let flags = FUSE_BIG_WRITES | FUSE_MAX_PAGES;
    let fields =
        [major, minor, max_readahead, flags, background_limits, MAX_WRITE, time_granularity];
    let mut reply: Vec<u8> = fields.into_iter().flat_map(u32::to_ne_bytes).collect();
    // Pages per request.
    reply.put_u16_ne(256);
    reply.resize(64, 0);
    reply
}

/// Appends a `fuse_open_out`. Handles are unused, because each request opens the backing file.
fn put_handle(reply: &mut Vec<u8>, flags: u32) {
    reply.put_u64_ne(0);
    reply.put_u32_ne(flags);
    reply.put_u32_ne(0);
}

/// Appends a `fuse_attr` without timestamps.
fn put_attributes(reply: &mut Vec<u8>, node: u64, path: &Path) -> io::Result<()> {
    let file = fs::metadata(path)?;
    reply.extend([node, file.len(), file.blocks()].into_iter().flat_map(u64::to_ne_bytes));
    reply.put_bytes(0, 36);
    let (links, device, block_size, flags) = (1, 0, 4096, 0);
    let fields = [file.mode(), links, file.uid(), file.gid(), device, block_size, flags];
    reply.extend(fields.into_iter().flat_map(u32::to_ne_bytes));
    Ok(())
}

/// Appends a `fuse_statfs_out`.
fn put_usage(reply: &mut Vec<u8>, path: &Path) -> io::Result<()> {
    let usage = rustix::fs::statvfs(path)?;
    let counts = [usage.f_blocks, usage.f_bfree, usage.f_bavail, usage.f_files, usage.f_ffree];
    reply.extend(counts.into_iter().flat_map(u64::to_ne_bytes));
    for size in [usage.f_bsize, usage.f_namemax, usage.f_frsize] {
        reply.put_u32_ne(u32::try_from(size).map_err(io::Error::other)?);
    }
    reply.put_bytes(0, 28);
    Ok(())
}
