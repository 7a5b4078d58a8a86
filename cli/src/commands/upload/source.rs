//! What is sent of a file: its own bytes, or an encrypted file that is made of them as they go.

use std::{
    fmt,
    io::{self, Read},
    path::{Path, PathBuf},
    sync::Arc,
};

use blake3::{Hash, Hasher};
use tokio::task::spawn_blocking;

use super::{found::Found, pool::Pool};
use crate::{
    args::UploadArgs,
    client::Client,
    failure::{Failure, SecrecyError, UploadError},
    secrecy::{Identity, Recipients, Sealer, Seed, target},
};

/// What files are sealed to.
pub(super) struct Target {
    to: Recipients,
    /// What seeds follow from.
    root: [u8; 32],
}

/// A file, and how it is sent.
#[derive(Debug)]
pub(super) struct Source<'a> {
    pub(super) found: &'a Found,
    /// Under which it goes on after it broke off; empty if it begins anew.
    pub(super) token: String,
    sealing: Option<Sealing>,
}

/// How a file is sealed.
#[derive(Debug)]
struct Sealing {
    sealer: Arc<Sealer>,
    /// What the seed follows from; none of what comes through a pipe.
    content: Option<Hash>,
}

/// The bytes of a file as they are sealed. They must be those that its seed follows from to the last: what is written through shared
/// memory changes neither the length of a file nor its time.
struct Checked {
    file: Box<dyn Read + Send>,
    path: PathBuf,
    /// Of all that was read, and what it must be in the end.
    check: Option<(Hasher, Hash)>,
}

impl Target {
    /// None if the vault takes files as they are.
    ///
    /// # Errors
    /// [`SecrecyError::NotEncrypted`], if they must not be sent so.
    pub(super) async fn of(
        client: &mut Client,
        args: &UploadArgs,
    ) -> Result<Option<Self>, Failure> {
        match Self::recipients(client, args).await? {
            Some(to) => Ok(Some(Self { to, root: Identity::open()?.uploads() })),
            None => Ok(None),
        }
    }

    /// Returns the vault's public keys, with the errors of [`Self::of`]. It does not create an identity.
    pub(super) async fn recipients(
        client: &mut Client,
        args: &UploadArgs,
    ) -> Result<Option<Recipients>, Failure> {
        let to = match target(client, &args.vault).await {
            // The upload tells of it, and sends nothing then.
            Err(failure) if failure.is_unknown() && !args.encrypt && !args.dry_run => None,
            to => to?,
        };
        match to {
            None if args.encrypt => {
                Err(SecrecyError::NotEncrypted { vault: args.vault.clone() }.into())
            }
            to => Ok(to),
        }
    }

    /// The same with the keys that the vault has by now: somebody may have been taken away who has those of before.
    ///
    /// # Errors
    /// [`SecrecyError::NotEncrypted`], if the control plane that is asked now is of a version before there were such vaults.
    async fn again(&self, client: &mut Client, vault: &str) -> Result<Self, Failure> {
        let to = target(client, vault).await?;
        let to = to.ok_or_else(|| SecrecyError::NotEncrypted { vault: vault.to_owned() })?;
        Ok(Self { to, root: self.root })
    }
}

impl fmt::Debug for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Target({})", self.to.vault)
    }
}

impl<'a> Source<'a> {
    /// One that is to be sealed is read to its end first: what stands for all that is random follows from its content.
    pub(super) async fn new(
        client: &mut Client,
        found: &'a Found,
        pool: &Pool<'_>,
    ) -> Result<Self, Failure> {
        let Pool { target, args, needs_tokens, .. } = *pool;
        let is_small = found.is_small() && (!needs_tokens || found.stamp.is_none());
        let Some(target) = target else {
            let token = if is_small { String::new() } else { found.token(args) };
            return Ok(Self { found, token, sealing: None });
        };
        let Target { to, root } = target.again(client, &args.vault).await?;
        let content = match found.stamp {
            Some(_) => Some(found.hash().await?),
            None => None,
        };
        let seed = match &content {
            Some(content) => Seed::of(&root, &to, &found.name, content),
            None => Seed::random(),
        };
        let token = if is_small { String::new() } else { found.token_of(args, &[&seed.name()]) };
        let sealer = Sealer::new(&to, seed).map(Arc::new);
        let sealer = sealer.ok_or_else(|| SecrecyError::Unusable { vault: args.vault.clone() })?;
        Ok(Self { found, token, sealing: Some(Sealing { sealer, content }) })
    }

    /// Of all that is sent; none of what comes through a pipe.
    pub(super) fn size(&self) -> Option<u64> {
        let plain = self.found.stamp?.size;
        Some(if self.sealing.is_some() { Sealer::length(plain) } else { plain })
    }

    /// What is sent, from one of its bytes on. Of a file that is sealed, all before that is read again.
    pub(super) async fn open(&self, from: u64) -> Result<Box<dyn Read + Send>, UploadError> {
        let Some(Sealing { sealer, content }) = &self.sealing else { return self.found.open(from) };
        let (found, sealer, content) = (self.found.clone(), Arc::clone(sealer), *content);
        let opening = spawn_blocking(move || {
            sealer.read(from, |at| {
                let checked = Checked::new(found.open(0)?, &found.path, at, content);
                checked.map_err(|cause| found.unreadable(cause))
            })
        });
        let sealed = opening.await.expect("reading a file does not panic, and is not aborted")?;
        Ok(Box::new(sealed))
    }

    /// Looks at the file after a piece of it was read, before that is sent. Of a plain one the last piece is soon enough; what is
    /// sealed under one seed must never be of two contents.
    ///
    /// # Errors
    /// [`UploadError::Changed`].
    pub(super) fn may_send(&self, is_last: bool) -> Result<(), UploadError> {
        if is_last || self.sealing.is_some() { self.found.unchanged() } else { Ok(()) }
    }
}

impl Checked {
    /// A file from one of its bytes on; it is given from its first.
    fn new(
        mut file: Box<dyn Read + Send>,
        path: &Path,
        at: u64,
        content: Option<Hash>,
    ) -> io::Result<Self> {
        let mut check = content.map(|content| (Hasher::new(), content));
        if let Some((hasher, _)) = &mut check {
            hasher.update_reader(file.by_ref().take(at))?;
        }
        Ok(Self { file, path: path.to_owned(), check })
    }
}

impl Read for Checked {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let read = self.file.read(into)?;
        let Some((hasher, content)) = &mut self.check else { return Ok(read) };
        hasher.update(&into[..read]);
        match read == 0 && !into.is_empty() && hasher.finalize() != *content {
            true => Err(io::Error::other(UploadError::Changed { path: self.path.clone() })),
            false => Ok(read),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_changed_unseen_is_not_read_to_its_end() {
        let read = |file: &'static str| {
            let (path, content) = (Path::new("film"), blake3::hash(b"the same words"));
            let file = Box::new(file.as_bytes());
            let mut checked = Checked::new(file, path, 9, Some(content)).unwrap();
            let mut text = String::new();
            checked.read_to_string(&mut text).map(|_length| text)
        };
        assert_eq!(read("the same words").unwrap(), "words");
        for changed in ["THE same words", "the same WORDS", "the same word"] {
            let error = read(changed).unwrap_err().downcast::<UploadError>().unwrap();
            assert!(matches!(error, UploadError::Changed { .. }), "{error}");
        }
    }
}
