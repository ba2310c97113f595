//! From the parameters and their files to rustls's configurations. Errors are texts for the operator.

use std::sync::Arc;

use rustls::client::Resumption;
use rustls::crypto::{CryptoProvider, ring};
use rustls::server::NoServerSessionStorage;
use rustls::sign::SingleCertAndKey;
use rustls::{ALL_VERSIONS, ClientConfig, ServerConfig};
use tracing::warn;

use super::material::{Material, Pair};
use super::sessions::{Clock, Sessions};
use super::trust::Trust;
use super::{choices, key_exchange, server_name};
use seawall_config::{ClientCertificates, TlsSettings};

const NO_AUTHORITY: &str = "Either tls-ca-cert-file or tls-ca-cert-dir must have a certificate when tls-cluster, \
    tls-replication or tls-auth-clients are enabled";

/// What new connections use. Open ones keep the context with which they began.
#[derive(Clone)]
pub struct Context {
    /// For clients.
    pub server: Arc<ServerConfig>,
    /// For the cluster bus. It has no passwords, so a certificate is needed whatever `tls-auth-clients` says.
    pub bus: Arc<ServerConfig>,
    /// For `http-port`. Probes and browsers have no certificate.
    pub http: Arc<ServerConfig>,
    /// For connections to other servers.
    pub client: Arc<ClientConfig>,
}

impl Context {
    /// Decodes and checks certificates and keys. No earlier session can be resumed with the new context.
    pub fn new(material: &Material, clock: Clock) -> Result<Context, String> {
        let settings = &material.settings;
        let cipher_suites = server_name::cipher_suites(&choices::cipher_suites(settings)?);
        let kx_groups = key_exchange::groups(&settings.groups)?;
        #[allow(deprecated, reason = "ring has no post-quantum key exchange, which the manual says")]
        let provider = CryptoProvider { cipher_suites, kx_groups, ..ring::default_provider() };
        let (algorithms, authorities) =
            (provider.signature_verification_algorithms, material.authorities(|why| warn!("{why}"))?);
        let load = |pair: &Pair| pair.load(&authorities, algorithms.all, clock.read());
        let own = load(&material.server)?;
        let as_client = material.client.as_ref().map_or(Ok(own.clone()), load)?;
        if authorities.is_empty() && material.needs_authority {
            return Err(NO_AUTHORITY.to_owned());
        }
        let of_clients = |needed| Arc::new(Trust::of_clients(&authorities, algorithms, needed));
        let builder = Builder { settings, provider: Arc::new(provider), clock };
        Ok(Context {
            server: builder.server(
                of_clients(settings.auth_clients),
                own.clone(),
                settings.session_caching,
            )?,
            http: builder.server(of_clients(ClientCertificates::No), own.clone(), false)?,
            bus: builder.server(of_clients(ClientCertificates::Yes), own, false)?,
            client: builder.client(Arc::new(Trust::of_servers(&authorities, algorithms)), as_client)?,
        })
    }
}

/// What the configurations have in common. rustls uses a version of TLS only if it has cipher suites
/// for it.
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
