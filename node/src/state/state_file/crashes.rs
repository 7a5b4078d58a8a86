//! Simulated power failures for tests: records what a directory could contain after a crash at each write and sync.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    fs::{self, File},
    io, mem,
    os::unix::fs::{FileExt as _, MetadataExt as _},
    path::{Path, PathBuf},
    sync::{Arc, Weak},
};

use parking_lot::Mutex;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

/// The files of a directory, by relative path.
pub(crate) type Image = BTreeMap<PathBuf, Vec<u8>>;

static DIRECTORIES: Mutex<Vec<Weak<CrashingDir>>> = Mutex::new(Vec::new());

/// Returns the seeds for a model test, and prints each. `WCDN_MODEL_SEEDS` sets their number.
pub(crate) fn seeds() -> impl Iterator<Item = u64> {
    let count = std::env::var("WCDN_MODEL_SEEDS").map_or(3, |count| count.parse().unwrap());
    (0..count).inspect(|seed| println!("seed {seed}"))
}

/// A temporary directory whose syncs are simulated.
pub(crate) struct CrashingDir {
    dir: tempfile::TempDir,
    state: Mutex<State>,
}

struct State {
    rng: StdRng,
    sync_failure_rate: f64,
    /// Every file that was seen, with its synced content, by inode. The handle prevents reuse of the inode.
    files: HashMap<u64, (File, Vec<u8>)>,
    /// Relative paths of the directory and its subdirectories, by inode.
    folders: HashMap<u64, PathBuf>,
    names: BTreeMap<PathBuf, u64>,
    synced_names: BTreeMap<PathBuf, u64>,
    images: Vec<Image>,
}

impl CrashingDir {
    /// Creates a directory in which `image` is durable.
    pub(crate) fn new(image: &Image, seed: u64) -> Arc<Self> {
        let dir = tempfile::tempdir().unwrap();
        for (name, bytes) in image {
            let path = dir.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, bytes).unwrap();
        }
        let mut state = State {
            rng: StdRng::seed_from_u64(seed),
            sync_failure_rate: 0.0,
            files: HashMap::new(),
            folders: HashMap::new(),
            names: BTreeMap::new(),
            synced_names: BTreeMap::new(),
            images: Vec::new(),
        };
        state.scan(dir.path());
        state.synced_names = state.names.clone();
        state.files.values_mut().for_each(|(file, synced)| *synced = content(file));
        let this = Arc::new(Self { dir, state: Mutex::new(state) });
        let mut directories = DIRECTORIES.lock();
        directories.retain(|other| other.strong_count() > 0);
        directories.push(Arc::downgrade(&this));
        this
    }

    pub(crate) fn path(&self) -> &Path {
        self.dir.path()
    }

    pub(crate) fn set_sync_failure_rate(&self, rate: f64) {
        self.state.lock().sync_failure_rate = rate;
    }

    /// Returns the images of the crashes since the last call, and that of a crash now.
    pub(crate) fn take_images(&self) -> (Vec<Image>, Image) {
        let mut state = self.state.lock();
        state.scan(self.path());
        (mem::take(&mut state.images), state.crash())
    }
}

impl State {
    fn scan(&mut self, dir: &Path) {
        self.names.clear();
        self.scan_folder(dir, Path::new(""));
    }

    fn scan_folder(&mut self, root: &Path, folder: &Path) {
        self.folders.insert(fs::metadata(root.join(folder)).unwrap().ino(), folder.to_owned());
        for entry in fs::read_dir(root.join(folder)).unwrap().flatten() {
            let Ok(file) = File::open(entry.path()) else { continue };
            let name = folder.join(entry.file_name());
            self.names.insert(name.clone(), inode(&file));
            if entry.path().is_dir() {
                self.scan_folder(root, &name);
            } else {
                self.files.entry(inode(&file)).or_insert((file, Vec::new()));
            }
        }
    }

    /// Keeps or loses each unsynced rename, and a part of each unsynced write.
    fn crash(&mut self) -> Image {
        let (mut image, mut lost) = (Image::new(), Vec::<&PathBuf>::new());
        for name in BTreeSet::from_iter(self.names.keys().chain(self.synced_names.keys())) {
            if lost.iter().any(|folder| name.starts_with(folder))
                || name.extension().is_some_and(|it| it == super::TEMPORARY_EXTENSION)
            {
                continue;
            }
            let names = if self.rng.random() { &self.names } else { &self.synced_names };
            lost.extend((!names.contains_key(name)).then_some(name));
            let Some((file, synced)) = names.get(name).and_then(|inode| self.files.get(inode))
            else {
                continue;
            };
            let mut bytes = content(file);
            match self.rng.random_range(0..3) {
                0 => bytes.clone_from(synced),
                1 => bytes
                    .truncate(self.rng.random_range(synced.len().min(bytes.len())..=bytes.len())),
                _ => {}
            }
            image.insert(name.clone(), bytes);
        }
        image
    }
}

/// Records a crash, and returns the simulated directory that is or contains `file`.
pub(super) fn before_write(file: &File) -> Option<Arc<CrashingDir>> {
    let directories: Vec<_> = DIRECTORIES.lock().iter().filter_map(Weak::upgrade).collect();
    directories.into_iter().find(|dir| {
        let mut state = dir.state.lock();
        state.scan(dir.path());
        let is_inside =
            state.files.contains_key(&inode(file)) || state.folders.contains_key(&inode(file));
        if is_inside {
            let image = state.crash();
            state.images.push(image);
        }
        is_inside
    })
}

/// Records a crash, and then syncs or fails. Returns `None` outside a simulated directory.
pub(super) fn simulate_sync(file: &File) -> Option<io::Result<()>> {
    let dir = before_write(file)?;
    let state = &mut *dir.state.lock();
    if state.rng.random_bool(state.sync_failure_rate) {
        return Some(Err(io::Error::other("injected sync failure")));
    }
    if let Some((file, synced)) = state.files.get_mut(&inode(file)) {
        *synced = content(file);
    } else {
        let folder = Some(state.folders[&inode(file)].as_path());
        state.synced_names.retain(|name, _| name.parent() != folder);
        let entries = state.names.iter().filter(|(name, _)| name.parent() == folder);
        state.synced_names.extend(entries.map(|(name, inode)| (name.clone(), *inode)));
    }
    Some(Ok(()))
}

fn inode(file: &File) -> u64 {
    file.metadata().unwrap().ino()
}

fn content(file: &File) -> Vec<u8> {
    let mut bytes = vec![0; file.metadata().unwrap().len().try_into().unwrap()];
    file.read_exact_at(&mut bytes, 0).unwrap();
    bytes
}
