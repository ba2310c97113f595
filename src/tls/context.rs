//! From the parameters and their files to rustls's configurations. Errors are texts for the operator.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::client::Resumption;
use rustls::crypto::{CryptoProvider, ring};
use rustls::server::NoServerSessionStorage;
use rustls::sign::{CertifiedKey, SigningKey, SingleCertAndKey};
use rustls::{ALL_VERSIONS, ClientConfig, ServerConfig};
use tracing::warn;

use super::certificate::Certificate;
use super::sessions::{Clock, Sessions};
use super::trust::Trust;
use super::{choices, keys};
use crate::config::{ClientCertificates, Config, KeyFiles, TlsSettings};

const NO_AUTHORITY: &str = "Either tls-ca-cert-file or tls-ca-cert-dir must have a certificate when tls-cluster, \
    tls-replication or tls-auth-clients are enabled";
const OTHER_KEY: &str = "only RSA keys of 2048, 3072 or 4096 bits, P-256, P-384 and Ed25519 are supported";

/// How files are read.
#[derive(Clone, Copy)]
pub struct Files {
    /// Reads a whole file.
    pub read: fn(&Path) -> io::Result<Vec<u8>>,
    /// The names in a directory.
    pub list: fn(&Path) -> io::Result<Vec<String>>,
}

/// A file with its content.
#[derive(PartialEq)]
struct Text {
    /// What it is for.
    role: &'static str,
    path: PathBuf,
    bytes: Vec<u8>,
}

impl Text {
    fn read(role: &'static str, path: PathBuf, files: Files) -> Result<Text, String> {
        let text = Text { role, path, bytes: Vec::new() };
        Ok(Text { bytes: (files.read)(&text.path).map_err(|e| text.refusal(e))?, ..text })
    }

    fn refusal(&self, why: impl std::fmt::Display) -> String {
        format!("Failed to load {} {:?}: {why}", self.role, self.path)
    }
}

/// The files of a certificate and of its key, and the key's password.
#[derive(PartialEq)]
struct Pair {
    certificate: Text,
    key: Text,
    password: Vec<u8>,
}

impl Pair {
    fn read(prefix: &str, names: &KeyFiles, config: &Config, files: Files) -> Result<Pair, String> {
        let read = |role, parameter, name: &str| match name {
            "" => Err(format!("No {prefix}-{parameter} configured")),
            name => Text::read(role, config.in_directory(name), files),
        };
        let certificate = read("certificate", "cert-file", &names.cert_file)?;
        let key = read("private key", "key-file", &names.key_file)?;
        Ok(Pair { certificate, key, password: names.key_file_pass.0.clone() })
    }

    fn load(&self, clock: Clock) -> Result<Arc<SingleCertAndKey>, String> {
        let Pair { certificate, key, .. } = self;
        let chain = keys::certificates(&certificate.bytes).map_err(|why| certificate.refusal(why))?;
        let leaf = Certificate::parse(&chain[0]).map_err(|why| certificate.refusal(why))?;
        let signing = self.signing_key().map_err(|why| key.refusal(why))?;
        if signing.public_key().is_some_and(|public| public != leaf.public_key) {
            return Err(
                key.refusal(format!("it does not belong to the first certificate in {:?}", certificate.path))
            );
        }
        if let Err(why) = leaf.check_time(clock.read()) {
            warn!("Others will refuse the certificate {:?}: {why}", certificate.path);
        }
        Ok(Arc::new(CertifiedKey::new(chain, signing).into()))
    }

    fn signing_key(&self) -> Result<Arc<dyn SigningKey>, String> {
        let key = keys::private_key(&self.key.bytes, &self.password)?;
        ring::sign::any_supported_type(&key).map_err(|_| OTHER_KEY.to_owned())
    }
}

/// All that a [`Context`] is made from. It shows whether a file has changed.
#[derive(PartialEq)]
pub struct Material {
    settings: TlsSettings,
    needs_authority: bool,
    server: Pair,
    client: Option<Pair>,
    authorities: Option<Text>,
    /// The files of `tls-ca-cert-dir`. Not all of them need be certificates.
    directory: Vec<Vec<u8>>,
}

impl Material {
    /// Reads the files that the parameters name. `None` if TLS is not used.
    pub fn read(config: &Config, files: Files) -> Result<Option<Material>, String> {
        let (tls, connects) = (&config.tls, config.tls.replication || config.cluster.tls);
        if tls.port == 0 && !connects {
            return Ok(None);
        }
        let client = || Pair::read("tls-client", &tls.client, config, files);
        let authorities = || Text::read("CA certificates", config.in_directory(&tls.ca_cert_file), files);
        Ok(Some(Material {
            settings: tls.clone(),
            needs_authority: connects || tls.auth_clients != ClientCertificates::No,
            server: Pair::read("tls", &tls.server, config, files)?,
            client: (!tls.client.cert_file.is_empty() && !tls.client.key_file.is_empty())
                .then(client)
                .transpose()?,
            authorities: (!tls.ca_cert_file.is_empty()).then(authorities).transpose()?,
            directory: read_directory(config, files)?,
        }))
    }

    fn trust(&self, provider: &CryptoProvider, of_clients: ClientCertificates) -> Result<Arc<Trust>, String> {
        let mut all: Vec<_> =
            self.directory.iter().flat_map(|file| keys::certificates(file)).flatten().collect();
        if let Some(file) = &self.authorities {
            all.extend(keys::certificates(&file.bytes).map_err(|why| file.refusal(why))?);
        }
        let trust = Trust::new(&all, provider.signature_verification_algorithms, of_clients);
        if trust.is_empty() && self.needs_authority {
            Err(NO_AUTHORITY.to_owned())
        } else {
            Ok(Arc::new(trust))
        }
    }
}

/// If `openssl rehash` has prepared the directory, only the files that it has named count, as in Redis.
fn read_directory(config: &Config, files: Files) -> Result<Vec<Vec<u8>>, String> {
    if config.tls.ca_cert_dir.is_empty() {
        return Ok(Vec::new());
    }
    let path = config.in_directory(&config.tls.ca_cert_dir);
    let mut names =
        (files.list)(&path).map_err(|e| format!("Failed to read tls-ca-cert-dir {path:?}: {e}"))?;
    if names.iter().any(|name| is_hashed(name)) {
        names.retain(|name| is_hashed(name));
    }
    Ok(names.iter().flat_map(|name| (files.read)(&path.join(name))).collect())
}

fn is_hashed(name: &str) -> bool {
    name.split_once('.')
        .is_some_and(|(hash, n)| hash.len() == 8 && hex::decode(hash).is_ok() && n.parse::<u8>().is_ok())
}

/// What new connections use. Open ones keep the context with which they began.
#[derive(Clone)]
pub struct Context {
    /// For clients.
    pub server: Arc<ServerConfig>,
    /// For the cluster bus. It has no passwords, so a certificate is needed whatever `tls-auth-clients` says.
    pub bus: Arc<ServerConfig>,
    /// For connections to other servers.
    pub client: Arc<ClientConfig>,
}

impl Context {
    /// Decodes and checks certificates and keys. No earlier session can be resumed with the new context.
    pub fn new(material: &Material, clock: Clock) -> Result<Context, String> {
        let settings = &material.settings;
        #[allow(deprecated, reason = "ring has no post-quantum key exchange, which the manual says")]
        let provider =
            CryptoProvider { cipher_suites: choices::cipher_suites(settings)?, ..ring::default_provider() };
        let own = material.server.load(clock)?;
        let as_client = material.client.as_ref().map_or(Ok(own.clone()), |pair| pair.load(clock))?;
        let of_clients = material.trust(&provider, settings.auth_clients)?;
        let of_nodes = material.trust(&provider, ClientCertificates::Yes)?;
        let builder = Builder { settings, provider: Arc::new(provider), clock };
        Ok(Context {
            server: builder.server(of_clients, own.clone(), settings.session_caching)?,
            bus: builder.server(of_nodes.clone(), own, false)?,
            client: builder.client(of_nodes, as_client)?,
        })
    }
}

/// What the three configurations have in common. rustls uses a version of TLS only if it has cipher suites for it.
struct Builder<'a> {
    settings: &'a TlsSettings,
    provider: Arc<CryptoProvider>,
    clock: Clock,
}

impl Builder<'_> {
    fn server(
        &self,
        trust: Arc<Trust>,
        own: Arc<SingleCertAndKey>,
        resumes: bool,
    ) -> Result<Arc<ServerConfig>, String> {
        let builder = ServerConfig::builder_with_details(self.provider.clone(), Arc::new(self.clock));
        let builder = builder.with_protocol_versions(ALL_VERSIONS).map_err(|e| e.to_string())?;
        let mut config = builder.with_client_cert_verifier(trust).with_cert_resolver(own);
        config.ignore_client_order = self.settings.prefer_server_ciphers;
        config.send_tls13_tickets = resumes.into();
        config.session_storage = match resumes {
            true => Arc::new(Sessions::new(self.settings, self.clock)),
            false => Arc::new(NoServerSessionStorage {}),
        };
        Ok(Arc::new(config))
    }

    fn client(&self, trust: Arc<Trust>, own: Arc<SingleCertAndKey>) -> Result<Arc<ClientConfig>, String> {
        let builder = ClientConfig::builder_with_details(self.provider.clone(), Arc::new(self.clock));
        let builder = builder.with_protocol_versions(ALL_VERSIONS).map_err(|e| e.to_string())?;
        let mut config =
            builder.dangerous().with_custom_certificate_verifier(trust).with_client_cert_resolver(own);
        config.resumption = Resumption::disabled();
        Ok(Arc::new(config))
    }
}
