"""What a container has for itself, as a process sees it: a root with files where manifests put them, the
number 1 among processes, a name, and a user without privileges.

Under that root lie the libraries of this machine, in the place of an image's own.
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

# What programs are linked to and look into, of this machine.
LENT = ["usr", "bin", "sbin", "lib", "lib64", "proc", "dev"]
LENT += ["etc/ld.so.cache", "etc/nsswitch.conf", "etc/passwd", "etc/group", "etc/ssl"]

# Where images have their programs.
PROGRAMS = "usr/local/bin"


@dataclass
class Volume:
    """What is mounted at a path: files with their texts, or a folder of this machine."""

    path: str
    files: dict[str, bytes] = field(default_factory=dict)
    mode: int = 0o644
    folder: Optional[Path] = None


@dataclass
class Container:
    """`programs` are files of this machine by the names that the image gives them."""

    name: str
    programs: dict[str, Path]
    volumes: list[Volume]
    resolver: str
    user: int
    group: int
    is_read_only: bool

    def enter(self, place: Path) -> None:
        """Makes all of it around this process, which then becomes its program. `place` is any folder:
        nobody else sees what is mounted there."""
        call("unshare", CLONE_NEWNS | CLONE_NEWUTS)
        call("sethostname", self.name.encode(), len(self.name))
        mount(None, Path("/"), MS_REC | MS_PRIVATE)
        mount_memory(place)
        self._lend(place)
        for volume in self.volumes:
            self._mount(place / volume.path.lstrip("/"), volume)
        (place / "etc/resolv.conf").write_text(self.resolver)
        (place / "etc/hosts").write_text("127.0.0.1 localhost\n")
        (place / "tmp").mkdir(exist_ok=True)
        if self.is_read_only:
            mount(None, place, MS_REMOUNT | MS_BIND | MS_RDONLY)
        # The old root comes to lie upon the new one, and is taken away there: pivot_root(2).
        os.chdir(place)
        call("pivot_root", b".", b".")
        call("umount2", b".", MNT_DETACH)
        os.chdir("/")
        drop_privileges(self.user, self.group)

    def view(self, process: int) -> int:
        """What a process of it has for itself, as a file for `join`."""
        return os.pidfd_open(process)

    def _lend(self, place: Path) -> None:
        for name in LENT:
            ours, theirs = Path("/", name), place / name
            theirs.parent.mkdir(exist_ok=True)
            if ours.is_symlink() and not name.startswith("etc"):
                theirs.symlink_to(os.readlink(ours))
            elif ours.exists():
                bind(ours, theirs)
        # What this machine has there is none of the image's.
        mount_memory(place / PROGRAMS)
        for name, file in self.programs.items():
            bind(file, place / PROGRAMS / name)

    def _mount(self, there: Path, volume: Volume) -> None:
        if volume.folder:
            self._own(volume.folder, 0o2770)
            bind(volume.folder, there)
            return
        there.mkdir(parents=True, exist_ok=True)
        for name, text in volume.files.items():
            (there / name).write_bytes(text)
            # As the kubelet does where there is an fsGroup.
            self._own(there / name, volume.mode | 0o440)

    def _own(self, path: Path, mode: int) -> None:
        if os.geteuid() == 0:
            shutil.chown(path, group=self.group)
        path.chmod(mode)


def join(view: int, user: int, group: int) -> None:
    """Sees from here on what a container sees, and may do what that may."""
    call("setns", view, CLONE_NEWNS | CLONE_NEWUTS)
    drop_privileges(user, group)


def drop_privileges(user: int, group: int) -> None:
    call("prctl", PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
    # Who was not root to begin with is the only user there is.
    if os.geteuid() == 0:
        become(user, group, group)


def mount_memory(target: Path) -> None:
    call("mount", b"tmpfs", bytes(target), b"tmpfs", 0, b"mode=755")


def mount(source: Optional[Path], target: Path, flags: int) -> None:
    call("mount", source and bytes(source), os.fsencode(target), None, flags, None)


def bind(source: Path, target: Path) -> None:
    """Has a file or a folder appear at another place as well."""
    if source.is_dir():
        target.mkdir(parents=True, exist_ok=True)
    else:
        target.touch()
    mount(source, target, MS_BIND | MS_REC)
