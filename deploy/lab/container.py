"""Container isolation: a root file system with volumes, a hostname and an unprivileged user.

The host's libraries are mounted in place of an image's.
"""

import os
import shutil
from dataclasses import dataclass, field
from pathlib import Path
from typing import Optional

from machine import become, call

CLONE_NEWNS, CLONE_NEWUTS, CLONE_NEWPID = 0x0002_0000, 0x0400_0000, 0x2000_0000
MS_RDONLY, MS_REMOUNT, MS_BIND, MS_REC, MS_PRIVATE = 0x1, 0x20, 0x1000, 0x4000, 0x4_0000
MNT_DETACH = 2
PR_SET_NO_NEW_PRIVS = 38

# Host paths that the binaries need at run time.
HOST_PATHS = ["usr", "bin", "sbin", "lib", "lib64", "proc", "dev"]
HOST_PATHS += ["etc/ld.so.cache", "etc/nsswitch.conf", "etc/passwd", "etc/group", "etc/ssl"]

# The directory where images install their binaries.
BIN_DIR = "usr/local/bin"


@dataclass
class Volume:
    """A volume mount: either files with their contents, or a host directory."""

    path: str
    files: dict[str, bytes] = field(default_factory=dict)
    mode: int = 0o644
    folder: Optional[Path] = None


@dataclass
class Container:
    """A container's settings. `programs` maps binary names in the image to files on the host."""

    name: str
    programs: dict[str, Path]
    volumes: list[Volume]
    resolv_conf: str
    user: int
    group: int
    is_read_only: bool

    def enter(self, root: Path) -> None:
        """Moves this process into the container, before it executes the container's program.

        `root` can be any directory, because the mounts are private to the new namespace.
        """
        call("unshare", CLONE_NEWNS | CLONE_NEWUTS)
        call("sethostname", self.name.encode(), len(self.name))
        mount(None, Path("/"), MS_REC | MS_PRIVATE)
        mount_tmpfs(root)
        self._mount_host_paths(root)
        for volume in self.volumes:
            self._mount(root / volume.path.lstrip("/"), volume)
        (root / "etc/resolv.conf").write_text(self.resolv_conf)
        (root / "etc/hosts").write_text("127.0.0.1 localhost\n")
        (root / "tmp").mkdir(exist_ok=True)
        if self.is_read_only:
            mount(None, root, MS_REMOUNT | MS_BIND | MS_RDONLY)
        # Stack the old root on the new one, then unmount it. See pivot_root(2).
        os.chdir(root)
        call("pivot_root", b".", b".")
        call("umount2", b".", MNT_DETACH)
        os.chdir("/")
        drop_privileges(self.user, self.group)

    def open_pidfd(self, pid: int) -> int:
        """Returns a file descriptor for a container process, to pass to `join`."""
        return os.pidfd_open(pid)

    def _mount_host_paths(self, root: Path) -> None:
        for name in HOST_PATHS:
            source, target = Path("/", name), root / name
            target.parent.mkdir(exist_ok=True)
            if source.is_symlink() and not name.startswith("etc"):
                target.symlink_to(os.readlink(source))
            elif source.exists():
                bind(source, target)
        # Hide the host's own binaries in this directory.
        mount_tmpfs(root / BIN_DIR)
        for name, file in self.programs.items():
            bind(file, root / BIN_DIR / name)

    def _mount(self, target: Path, volume: Volume) -> None:
        if volume.folder:
            self._set_permissions(volume.folder, 0o2770)
            bind(volume.folder, target)
            return
        target.mkdir(parents=True, exist_ok=True)
        for name, content in volume.files.items():
            (target / name).write_bytes(content)
            # The kubelet adds these permissions when the pod has an fsGroup.
            self._set_permissions(target / name, volume.mode | 0o440)

    def _set_permissions(self, path: Path, mode: int) -> None:
        if os.geteuid() == 0:
            shutil.chown(path, group=self.group)
        path.chmod(mode)


def join(pidfd: int, user: int, group: int) -> None:
    """Enters a running container's namespaces and switches to its user."""
    call("setns", pidfd, CLONE_NEWNS | CLONE_NEWUTS)
    drop_privileges(user, group)


def drop_privileges(user: int, group: int) -> None:
    call("prctl", PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
    # In rootless mode, there is no other user to switch to.
    if os.geteuid() == 0:
        become(user, group, group)


def mount_tmpfs(target: Path) -> None:
    call("mount", b"tmpfs", bytes(target), b"tmpfs", 0, b"mode=755")


def mount(source: Optional[Path], target: Path, flags: int) -> None:
    call("mount", source and bytes(source), os.fsencode(target), None, flags, None)


def bind(source: Path, target: Path) -> None:
    """Bind-mounts a file or a directory."""
    if source.is_dir():
        target.mkdir(parents=True, exist_ok=True)
    else:
        target.touch()
    mount(source, target, MS_BIND | MS_REC)
