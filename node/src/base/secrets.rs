//! What the configuration keeps in files of its own: keys, passwords, certificates.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use rustls::RootCertStore;
use wcdn_acme::http::load_roots;
use wcdn_daemon::{
    config::Problems,
    secret::{Key, Secret},
    tls::{Certificates, authorities},
};

use crate::{acme, config::Config};

/// Everything read, once. `Debug` shows none of it.
#[derive(Debug)]
pub struct Secrets {
    /// What nodes vouch to each other by.
    pub(crate) cluster_key: Option<Key>,
    /// Another key of the cluster that is believed as well.
    pub(crate) previous_key: Option<Key>,
    /// The password of the region's Redis.
    pub(crate) redis_password: Option<Secret>,
    /// PEM of the authorities that sign its certificates.
    pub(crate) redis_ca: Option<Vec<u8>>,
    /// PEM of the authorities that sign the control plane's certificate.
    pub(crate) control_ca: Option<Vec<u8>>,
    /// PEM of the certificate that the control plane is shown, and of its key.
    pub(crate) control_identity: Option<(Vec<u8>, Secret)>,
    /// The authorities that sign the certificate of the one which issues ours, if not those of the web.
    pub(crate) acme_roots: Option<Arc<RootCertStore>>,
    /// What viewers are shown over TLS; awaited, if this node orders it.
    pub(crate) certificates: Option<Certificates>,
    /// The wildcard certificate for the sites domain.
    pub(crate) sites_certificates: Option<Certificates>,
}

impl Secrets {
    /// Reads the files that the configuration names.
    ///
    /// # Errors
    /// [`Problems`] names each key and file, and the remedy.
    pub fn read(config: &Config) -> Result<Self, Problems> {
        let mut problems = Problems::default();
        let cluster_key =
            each(&mut problems, "cluster.key_file", &config.cluster.key_file, Key::read);
        let previous_key = cluster_key.as_ref().and_then(|key| {
            let path = &config.cluster.previous_key_file;
            each(&mut problems, "cluster.previous_key_file", path, |it| Key::read_other(it, key))
        });
        let password = &config.redis.password_file;
        let redis_password = each(&mut problems, "redis.password_file", password, Secret::read);
        let redis_ca = each(&mut problems, "redis.ca_file", &config.redis.ca_file, authorities);
        let control_ca =
            each(&mut problems, "control.ca_file", &config.control.ca_file, authorities);
        let shown =
            each(&mut problems, "control.certificate", &config.control.certificate, authorities);
        let key = each(&mut problems, "control.key", &config.control.key, Secret::read_text);
        let control_identity = shown.zip(key);
        let key = &config.tls.key;
        let certificates =
            each(&mut problems, "tls.certificate", &config.tls.certificate, |path| {
                key.as_deref().map(|key| Certificates::load(path, key)).transpose()
            });
        let ordered = each(&mut problems, "tls.acme", &acme::certificate_file(config), |path| {
            Certificates::awaited(path, path)
        });
        let certificates = certificates.flatten().or(ordered);
        let key = &config.tls.sites_key;
        let sites_certificates =
            each(&mut problems, "tls.sites_certificate", &config.tls.sites_certificate, |path| {
                key.as_deref().map(|key| Certificates::load(path, key)).transpose()
            })
            .flatten();
        let ca = config.tls.acme.as_ref().and_then(|acme| acme.ca_file.clone());
        let acme_roots = each(&mut problems, "tls.acme.ca_file", &ca, load_roots).map(Arc::new);
        problems.into_result()?;
        Ok(Self {
            cluster_key,
            previous_key,
            redis_password,
            redis_ca,
            control_ca,
            control_identity,
            acme_roots,
            certificates,
            sites_certificates,
        })
    }
}

/// Reads one file, if it is named; notes what is wrong with it.
fn each<T, E: std::error::Error>(
    problems: &mut Problems,
    key: &str,
    path: &Option<PathBuf>,
    read: impl FnOnce(&Path) -> Result<T, E>,
) -> Option<T> {
    match read(path.as_deref()?) {
        Ok(value) => Some(value),
        Err(error) => {
            let cause = error.source().map(|cause| format!(": {cause}")).unwrap_or_default();
            problems.push(key, format!("is unusable: {error}{cause}"));
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{fs, os::unix::fs::PermissionsExt as _};

    use super::*;

    #[test]
    fn another_key_of_the_cluster_is_read_or_refused_by_name() {
        let home = tempfile::tempdir().unwrap();
        let file = |name: &str, text: &str| {
            let path = home.path().join(name);
            fs::write(&path, text).unwrap();
            fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
            path
        };
        let mut config = Config::default();
        config.cluster.key_file = Some(file("cluster.key", &"0f".repeat(32)));
        config.cluster.previous_key_file = Some(file("other.key", &"f0".repeat(32)));
        let secrets = Secrets::read(&config).unwrap();
        assert_eq!(secrets.previous_key.unwrap().expose(), &[0xf0; 32]);
        for (text, words) in [
            ("0f".repeat(32), "the current key"),
            ("0f".to_owned(), "does not contain a valid key"),
        ] {
            file("other.key", &text);
            let told = Secrets::read(&config).unwrap_err().to_string();
            assert!(told.starts_with("cluster.previous_key_file is unusable: "), "{told}");
            assert!(told.contains(words) && !told.contains(&text), "{told}");
        }
    }
}
