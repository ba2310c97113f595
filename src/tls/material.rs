//! The files of TLS, and the certificates and keys in them. Errors are texts for the operator.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use rustls::sign::{CertifiedKey, SigningKey, SingleCertAndKey};
use tracing::warn;

use super::certificate::{Algorithms, Certificate};
use super::reasons::of_certificate;
use super::signing::{self, Unusable};
use super::{chain, keys};
use seawall_config::{ClientCertificates, Config, KeyFiles, TlsSettings};

const OTHER_KEY: &str = "only RSA keys of 2048, 3072 or 4096 bits, P-256, P-384 and Ed25519 are supported. \
    'openssl pkey -noout -text' shows its kind";
const COMPRESSED: &str = "its public key is a compressed point. Convert the key with \
    'openssl ec -conv_form uncompressed', and have a certificate issued for the result";

/// How files are read.
#[derive(Clone, Copy)]
pub struct Files {
    /// Reads a whole file.
    pub read: fn(&Path) -> io::Result<Vec<u8>>,
    /// The names in a directory.
    pub list: fn(&Path) -> io::Result<Vec<String>>,
}

/// A file with its content.
#[derive(Clone, PartialEq)]
pub(super) struct Text {
    /// What it is for.
    role: &'static str,
    path: PathBuf,
    bytes: Vec<u8>,
}

impl Text {
    pub fn read(role: &'static str, path: PathBuf, files: Files) -> Result<Text, String> {
        let text = Text { role, path, bytes: Vec::new() };
        Ok(Text { bytes: (files.read)(&text.path).map_err(|e| text.refusal(e))?, ..text })
    }

    fn refusal(&self, why: impl std::fmt::Display) -> String {
        format!("Failed to load {} {:?}: {why}", self.role, self.path)
    }

    /// Its certificates with their trust settings, or why one cannot be read.
    pub fn certificates(&self) -> Result<Vec<Result<Certificate, String>>, String> {
        let all = keys::certificates(&self.bytes).map_err(|why| self.refusal(why))?.into_iter();
        let parsed = all.map(|(bytes, uses)| {
            let mut certificate = Certificate::parse(&bytes).map_err(|why| of_certificate(&why))?;
            certificate.uses = uses;
            Ok(certificate)
        });
        Ok(parsed.collect())
    }
}

/// Reads the files that parameters name.
struct Reader<'a> {
    config: &'a Config,
    files: Files,
}

impl Reader<'_> {
    fn text(&self, role: &'static str, path: PathBuf) -> Result<Text, String> {
        Text::read(role, path, self.files)
    }

    fn pair(&self, prefix: &str, names: &KeyFiles) -> Result<Pair, String> {
        let read = |role, parameter, name: &str| match name {
            "" => Err(format!("No {prefix}-{parameter} configured")),
            name => self.text(role, self.config.in_directory(name)),
        };
        let certificate = read("certificate", "cert-file", &names.cert_file)?;
        let key = read("private key", "key-file", &names.key_file)?;
        Ok(Pair { certificate, key, password: names.key_file_pass.0.clone() })
    }

    /// If `openssl rehash` has prepared the directory, only the files that it has named count, as in Redis.
    fn directory(&self, name: &str) -> Result<Vec<Text>, String> {
        if name.is_empty() {
            return Ok(Vec::new());
        }
        let path = self.config.in_directory(name);
        let mut names =
            (self.files.list)(&path).map_err(|e| format!("Failed to read tls-ca-cert-dir {path:?}: {e}"))?;
        if names.iter().any(|name| is_hashed(name)) {
            names.retain(|name| is_hashed(name));
        }
        Ok(names.iter().flat_map(|name| self.text("CA certificates", path.join(name))).collect())
    }
}

fn is_hashed(name: &str) -> bool {
    name.split_once('.')
        .is_some_and(|(hash, n)| hash.len() == 8 && hex::decode(hash).is_ok() && n.parse::<u8>().is_ok())
}

/// The files of a certificate and of its key, and the key's password.
#[derive(Clone, PartialEq)]
pub(super) struct Pair {
    certificate: Text,
    key: Text,
    password: Vec<u8>,
}

impl Pair {
    /// A pair whose key is not encrypted.
    pub fn new(certificate: Text, key: Text) -> Pair {
        Pair { certificate, key, password: Vec::new() }
    }

    /// A certificate that is alone in its file is followed by its issuers among the authorities, as in Redis.
    pub fn load(
        &self,
        authorities: &[Certificate],
        algorithms: Algorithms,
        now: Duration,
    ) -> Result<Arc<SingleCertAndKey>, String> {
        let file = &self.certificate;
        let all = keys::certificates(&file.bytes).map_err(|why| file.refusal(why))?;
        let mut chain: Vec<_> = all.into_iter().map(|(bytes, _)| bytes).collect();
        let leaf = Certificate::parse(&chain[0]).map_err(|why| file.refusal(of_certificate(&why)))?;
        let signing = self.signing_key(&leaf)?;
        if let Err(why) = leaf.check_time(now) {
            warn!("Others will refuse the certificate {:?}: {}", file.path, of_certificate(&why));
        }
        if chain.len() == 1 {
            chain.extend(chain::issuers(&leaf, authorities, algorithms, now));
        }
        Ok(Arc::new(CertifiedKey::new(chain, signing).into()))
    }

    fn signing_key(&self, leaf: &Certificate) -> Result<Arc<dyn SigningKey>, String> {
        let Pair { certificate, key, password } = self;
        let secret = keys::private_key(&key.bytes, password).map_err(|why| key.refusal(why))?;
        signing::key_for(leaf, &secret).map_err(|why| match why {
            Unusable::Unsupported => key.refusal(OTHER_KEY),
            Unusable::CompressedPoint => certificate.refusal(COMPRESSED),
            Unusable::OfOtherCertificate => {
                key.refusal(format!("it does not belong to the first certificate in {:?}", certificate.path))
            }
        })
    }

    fn leaf(&self) -> Option<Certificate> {
        self.certificate.certificates().ok()?.into_iter().next()?.ok()
    }
}

/// All that a [`Context`](super::Context) is made from. It shows whether a file has changed.
#[derive(Clone, PartialEq)]
pub struct Material {
    pub(super) settings: TlsSettings,
    pub(super) needs_authority: bool,
    pub(super) server: Pair,
    pub(super) client: Option<Pair>,
    authorities: Option<Text>,
    /// The files of `tls-ca-cert-dir`. Not all of them need be certificates.
    directory: Vec<Text>,
}

impl Material {
    /// Reads the files that the parameters name. `None` if TLS is not used.
    pub fn read(config: &Config, files: Files) -> Result<Option<Material>, String> {
        let (reader, tls) = (Reader { config, files }, &config.tls);
        if !config.has_tls_port() && !connects(config) && !serves_https(config) {
            return Ok(None);
        }
        let has_client = !tls.client.cert_file.is_empty() && !tls.client.key_file.is_empty();
        Ok(Some(Material {
            settings: tls.clone(),
            needs_authority: needs_authority(config),
            server: reader.pair("tls", &tls.server)?,
            client: has_client.then(|| reader.pair("tls-client", &tls.client)).transpose()?,
            authorities: (!tls.ca_cert_file.is_empty())
                .then(|| reader.text("CA certificates", config.in_directory(&tls.ca_cert_file)))
                .transpose()?,
            directory: reader.directory(&tls.ca_cert_dir)?,
        }))
    }

    /// The same files with other parameters, which must name the same files.
    pub fn with_settings(&self, config: &Config) -> Material {
        Material { settings: config.tls.clone(), needs_authority: needs_authority(config), ..self.clone() }
    }

    /// The certificates of `tls-ca-cert-file` and `tls-ca-cert-dir`. Collections of a system have some that
    /// cannot be used: `left_out` gets a sentence about each.
    pub(super) fn authorities(&self, mut left_out: impl FnMut(String)) -> Result<Vec<Certificate>, String> {
        let named = self.authorities.iter().map(|file| Ok((file, file.certificates()?)));
        let mut files = named.collect::<Result<Vec<_>, String>>()?;
        for file in &self.directory {
            match file.certificates() {
                Ok(all) => files.push((file, all)),
                Err(why) if file.bytes.windows(16).any(|it| it == b"CERTIFICATE-----") => left_out(why),
                Err(_) => {}
            }
        }
        for (file, all) in &files {
            let faults = (1..).zip(all).filter_map(|(number, one)| Some((number, fault_of(one)?)));
            faults.for_each(|(number, why)| {
                left_out(format!("Certificate {number} of {:?} is left out: {why}", file.path))
            });
        }
        Ok(files.into_iter().flat_map(|(_, all)| all).flatten().collect())
    }

    /// The certificate for clients, that for other servers if it differs, and the authority that expires
    /// first.
    pub fn certificates(&self) -> [Option<Certificate>; 3] {
        let authority = self.authorities(drop).into_iter().flatten().min_by_key(Certificate::expiry);
        [self.server.leaf(), self.client.as_ref().and_then(Pair::leaf), authority]
    }
}

/// Why an authority counts for no chain.
fn fault_of(authority: &Result<Certificate, String>) -> Option<String> {
    match authority {
        Ok(one) if one.has_unknown_limit() => {
            Some(format!("{:?} has an unknown critical extension", one.fields.subject().to_string()))
        }
        other => other.as_ref().err().cloned(),
    }
}

fn connects(config: &Config) -> bool {
    config.tls.replication || config.cluster.tls
}

fn needs_authority(config: &Config) -> bool {
    connects(config) || config.has_tls_port() && config.tls.auth_clients != ClientCertificates::No
}

fn serves_https(config: &Config) -> bool {
    config.http.tls && config.http.port != 0
}
