//! What a node keeps of its dealings with an authority, in three files that nobody else may read.
//!
//! ```text
//! <node.state_dir>/acme/<host>-<first 8 digits of the BLAKE3 of the directory's URL>/
//!   account.json      contacts as they were told to the authority, and the account's key
//!   certificate.pem   the certificate's key, then the certificate, then those that lead to its root
//!   tries.json        when the latest order began, and how many failed
//! ```
//!
//! Each is put in the place of the one before, whole or not at all. Authorities do not see each other's:
//! whoever goes from one that is for trying to one that is not begins anew.

use std::{
    fs::{self, DirBuilder, File},
    io::{self, Read as _, Write as _},
    os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _},
    path::{Path, PathBuf},
    process,
    time::SystemTime,
};

use serde::Serialize;
use wcdn_acme::{account::SavedAccount as Account, error::AcmeError, schedule::Tries};

/// The folder of one authority.
#[derive(Debug, Clone)]
pub(super) struct Store {
    dir: PathBuf,
}

const ACCOUNT: &str = "account.json";
const CERTIFICATE: &str = "certificate.pem";
const ISSUED: &str = "issued.pem";
const TRIES: &str = "tries.json";

/// What is longer is not ours.
const MAX_FILE: u64 = 1 << 20;

impl Store {
    /// That of the authority with this directory, below `dir`.
    pub(super) fn new(dir: &Path, directory: &str) -> Self {
        let digest = blake3::hash(directory.as_bytes()).to_hex();
        let uri: Option<http::Uri> = directory.parse().ok();
        let host = uri.as_ref().and_then(http::Uri::host).unwrap_or_default();
        let plain = |c: char| if c.is_ascii_alphanumeric() || ".-".contains(c) { c } else { '_' };
        let host: String = host.chars().take(64).map(plain).collect();
        let digest: String = digest.chars().take(8).collect();
        Self { dir: dir.join(format!("{host}-{digest}")) }
    }

    /// The file of the certificate and its key.
    pub(super) fn certificate(&self) -> PathBuf {
        self.dir.join(CERTIFICATE)
    }

    /// The account, if there is one that can be read.
    pub(super) fn account(&self) -> Option<Account> {
        let account = Account::parse(&self.read(ACCOUNT).ok()??);
        if account.is_none() {
            let path = self.dir.join(ACCOUNT);
            tracing::warn!(path = %path.display(), "the ACME account file is corrupt; creating a new account");
        }
        account
    }

    pub(super) fn keep_account(&self, account: &Account) -> Result<(), AcmeError> {
        self.replace(ACCOUNT, &json(account))
    }

    /// Without it, the next try makes a new one.
    pub(super) fn forget_account(&self) -> Result<(), AcmeError> {
        let path = self.dir.join(ACCOUNT);
        match fs::remove_file(&path) {
            Err(cause) if cause.kind() != io::ErrorKind::NotFound => {
                Err(AcmeError::Disk { path, cause })
            }
            _ => Ok(()),
        }
    }

    /// What is known of tries. What cannot be read counts as one that began now and failed: nobody
    /// knows, and authorities do not forget.
    pub(super) fn tries(&self, now: SystemTime) -> Tries {
        match self.read(TRIES) {
            Ok(None) => Tries::default(),
            Ok(Some(text)) => Tries::parse(&text).unwrap_or_else(|| Tries::default().begun(now)),
            Err(_) => Tries::default().begun(now),
        }
    }

    pub(super) fn keep_tries(&self, tries: Tries) -> Result<(), AcmeError> {
        self.replace(TRIES, &json(&tries))
    }

    /// Writes what was issued beside the certificate, to be looked at.
    pub(super) fn keep_issued(&self, pem: &str) -> Result<PathBuf, AcmeError> {
        self.replace(ISSUED, pem.as_bytes())?;
        Ok(self.dir.join(ISSUED))
    }

    /// Puts what was issued in the place of the certificate.
    pub(super) fn take_issued(&self) -> Result<(), AcmeError> {
        let path = self.certificate();
        fs::rename(self.dir.join(ISSUED), &path)
            .and_then(|()| File::open(&self.dir)?.sync_all())
            .map_err(|cause| AcmeError::Disk { path, cause })
    }

    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        let mut text = Vec::new();
        match File::open(self.dir.join(name)) {
            Ok(file) => file.take(MAX_FILE).read_to_end(&mut text).map(|_| Some(text)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    fn replace(&self, name: &str, bytes: &[u8]) -> Result<(), AcmeError> {
        let written = || {
            DirBuilder::new().recursive(true).mode(0o700).create(&self.dir)?;
            let beside = self.dir.join(format!("{name}.{}.new", process::id()));
            // One that was left may be open to others, and a mode is set for new files only.
            match fs::remove_file(&beside) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
            let mut file =
                File::options().write(true).create_new(true).mode(0o600).open(&beside)?;
            file.write_all(bytes)?;
            file.sync_all()?;
            fs::rename(beside, self.dir.join(name))?;
            File::open(&self.dir)?.sync_all()
        };
        written().map_err(|cause| AcmeError::Disk { path: self.dir.join(name), cause })
    }
}

fn json<T: Serialize>(value: &T) -> Vec<u8> {
    serde_json::to_vec(value).expect("what is kept has text for keys")
}

#[cfg(test)]
mod tests {
    use std::{os::unix::fs::PermissionsExt as _, time::Duration};

    use proptest::prelude::*;
    use tempfile::{TempDir, tempdir};

    use super::*;

    const URL: &str = "https://acme.test:14000/dir";

    fn store() -> (TempDir, Store) {
        let home = tempdir().unwrap();
        let store = Store::new(&home.path().join("acme"), URL);
        (home, store)
    }

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().permissions().mode() & 0o777
    }

    #[test]
    fn what_is_kept_is_read_again_and_closed_to_others() {
        let (_home, store) = store();
        assert!(store.account().is_none());
        assert_eq!(store.tries(SystemTime::now()), Tries::default());
        let credentials = serde_json::json!({"id": "1"});
        let account = Account { contact: vec!["mailto:a@b".into()], credentials };
        store.keep_account(&account).unwrap();
        let kept = store.account().unwrap();
        assert_eq!((kept.contact, kept.credentials), (account.contact, account.credentials));
        let tries = Tries::default().begun(SystemTime::now());
        store.keep_tries(tries).unwrap();
        assert_eq!(store.tries(SystemTime::now()), tries);
        let issued = store.keep_issued("pem").unwrap();
        assert_eq!(mode(&issued), 0o600);
        store.take_issued().unwrap();
        assert_eq!(fs::read(store.certificate()).unwrap(), b"pem");
        for name in [ACCOUNT, CERTIFICATE, TRIES] {
            assert_eq!(mode(&store.dir.join(name)), 0o600, "{name}");
        }
        assert_eq!((mode(&store.dir), fs::read_dir(&store.dir).unwrap().count()), (0o700, 3));
        store.forget_account().unwrap();
        store.forget_account().unwrap();
        assert!(store.account().is_none());
    }

    #[test]
    fn authorities_have_folders_of_their_own() {
        let folder = |url| Store::new(Path::new("/acme"), url).dir.display().to_string();
        assert!(folder(URL).starts_with("/acme/acme.test-"), "{}", folder(URL));
        assert_ne!(folder(URL), folder("https://acme.test:14000/other"));
        assert_eq!(Path::new(&folder("https://[::1]/../..")).components().count(), 3);
    }

    #[test]
    fn a_disk_that_refuses_is_named() {
        let home = tempdir().unwrap();
        fs::write(home.path().join("acme"), "in the way").unwrap();
        let store = Store::new(&home.path().join("acme"), URL);
        let reason = store.keep_tries(Tries::default()).unwrap_err().to_string();
        assert!(reason.contains("tries.json"), "{reason}");
    }

    #[test]
    fn damaged_files_make_a_node_wait_and_register_anew() {
        let (_home, store) = store();
        for name in [TRIES, ACCOUNT] {
            store.replace(name, b"{\"began\": 7").unwrap();
        }
        let (now, retry) = (SystemTime::now(), Duration::from_secs(60));
        assert!(store.account().is_none());
        assert!(store.tries(now).next(retry, retry, now) > now);
    }

    proptest! {
        #[test]
        fn no_bytes_make_the_parsers_panic(junk in any::<Vec<u8>>(), json in "[{}\\[\\]\":,a-z0-9-]{0,60}") {
            for bytes in [junk.as_slice(), json.as_bytes()] {
                let _parsed = (Account::parse(bytes).is_some(), Tries::parse(bytes).is_some());
            }
        }

        #[test]
        fn tries_are_read_as_they_were_written(count in 0..50u32) {
            let now = SystemTime::now();
            let tries = (0..count).fold(Tries::default(), |tries, _| tries.begun(now));
            prop_assert_eq!(Tries::parse(&json(&tries)), Some(tries));
        }
    }
}
