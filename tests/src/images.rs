//! The images, built by `buildah`, which needs no engine, from the programs that are here.

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use tempfile::TempDir;

use crate::{deploy, program::program};

/// What `distroless/cc` has to link with, where Debian has it.
const LIBRARIES: [&str; 3] = ["libc.so.6", "libm.so.6", "libgcc_s.so.1"];

const LOADER: &str = "lib64/ld-linux-x86-64.so.2";

/// The image that ours begin with, which lies in a registry.
const BASE: &str = "gcr.io/distroless/cc-debian13:nonroot";

/// Where images are built, gone with this value.
#[derive(Debug)]
pub struct Workshop {
    home: TempDir,
}

impl Workshop {
    /// An empty one.
    ///
    /// # Panics
    /// When there is no room.
    pub fn new() -> Self {
        Self { home: tempfile::tempdir().expect("a temporary folder") }
    }

    /// What a build is given of the repository, in a folder.
    pub fn context(&self) -> PathBuf {
        let everything = self.write("everything", "FROM scratch\nCOPY . .\n");
        let ignore = deploy::file("Dockerfile.dockerignore");
        let mut build = self.build(&everything, "context");
        self.run(build.arg("--ignorefile").arg(ignore).arg(deploy::file("..")));
        self.home.path().join("context")
    }

    /// The files of an image of the Dockerfile, in a folder. The programs are those that tests have, and the
    /// libraries those of this machine. `names` lists the programs that the target copies.
    pub fn image(&self, target: &str, names: &[&str]) -> PathBuf {
        self.lay_base();
        let programs = self.home.path().join("build");
        for folder in ["out/state/wcdn", "out/doc"] {
            fs::create_dir_all(programs.join(folder)).expect("a folder");
        }
        for name in names {
            let stripped = programs.join("out").join(name);
            if !stripped.exists() {
                // Symbols are about a third of a debug binary, and buildah copies and hashes each file several times.
                self.run(Command::new("strip").arg("-o").arg(stripped).arg(program(name)));
            }
        }
        let mut build = self.build(&deploy::file("Dockerfile"), target);
        build
            .args(["--target", target, "--build-context"])
            .arg(format!("build={}", programs.display()));
        build.args(["--build-context", &format!("{BASE}=docker-image://localhost/base")]);
        self.run(
            build
                .arg("--ignorefile")
                .arg(deploy::file("Dockerfile.dockerignore"))
                .arg(deploy::file("..")),
        );
        let image = self.home.path().join(target);
        fs::set_permissions(&image, fs::Permissions::from_mode(0o755)).expect("it is ours");
        image
    }

    /// What stands in for the image that ours begin with, as an archive.
    pub fn base(&self) -> PathBuf {
        self.lay_base();
        let archive = self.home.path().join("base.tar");
        let mut push = self.buildah();
        push.args(["push", "--quiet", "localhost/base"]);
        self.run(push.arg(format!("oci-archive:{}", archive.display())));
        archive
    }

    fn lay_base(&self) {
        let base = self.home.path().join("base");
        let system = Path::new("lib/x86_64-linux-gnu");
        for name in LIBRARIES.map(|name| system.join(name)).into_iter().chain([LOADER.into()]) {
            let to = base.join(&name);
            fs::create_dir_all(to.parent().expect("it is in a folder")).expect("a folder");
            fs::copy(Path::new("/").join(&name), to).expect("Debian has it");
        }
        let file = self.write("base.file", "FROM scratch\nCOPY . .\nUSER 65532\n");
        let mut build = self.buildah();
        build.args(["build", "--isolation", "chroot", "--tag", "localhost/base", "--file"]);
        self.run(build.arg(file).arg(base));
    }

    fn write(&self, name: &str, text: &str) -> PathBuf {
        let file = self.home.path().join(name);
        fs::write(&file, text).expect("there is room");
        file
    }

    fn buildah(&self) -> Command {
        let mut buildah = Command::new("buildah");
        let home = self.home.path();
        buildah.arg("--root").arg(home.join("store")).arg("--runroot").arg(home.join("run"));
        buildah.args(["--storage-driver", "vfs"]);
        buildah
    }

    fn build(&self, file: &Path, output: &str) -> Command {
        let mut build = self.buildah();
        build.args(["build", "--isolation", "chroot", "--file"]).arg(file);
        build.arg("--output").arg(self.home.path().join(output));
        build
    }

    fn run(&self, command: &mut Command) {
        let output =
            command.stdin(Stdio::null()).output().expect("buildah and strip are installed");
        assert_eq!(deploy::told(output), "");
    }
}

impl Default for Workshop {
    fn default() -> Self {
        Self::new()
    }
}

/// A program, started as the user of the image with nothing around it but the image.
pub fn inside(image: &Path, program: &str) -> Command {
    let mut unshare = Command::new("unshare");
    unshare.arg("--map-root-user").arg("--root").arg(image);
    unshare.arg(Path::new("/usr/local/bin").join(program));
    unshare
}
