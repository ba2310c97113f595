//! The options of `seawall copy`.

use std::path::PathBuf;
use std::time::Duration;

use super::endpoint::{Endpoint, password_variable};
use super::plan::Existing;
use crate::address::{MAP_HELP, mapping};
use crate::deployment::Search;

const SECONDS_MAX: u64 = 86_400;

#[derive(clap::Args, Clone, Copy)]
pub struct Behaviour {
    /// Keep copying changes until Ctrl-C or SIGTERM, and compare then
    #[arg(long)]
    follow: bool,
    /// Keep copying changes until the source has had no write for this long, and compare then
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..=SECONDS_MAX))]
    until_quiet: Option<u64>,
    /// Make a target that has keys equal to the source: overwrite keys, and delete those that the source lacks
    #[arg(long, conflicts_with = "replace")]
    mirror: bool,
    /// Copy into a target that has keys or clients: overwrite keys of the same name, and keep the others
    #[arg(long)]
    replace: bool,
    /// Only compare, and change nothing. The status is 1 if the sides differ
    #[arg(long, conflicts_with_all = ["follow", "until_quiet", "mirror", "replace"])]
    pub compare: bool,
    /// Leave out function libraries
    #[arg(long)]
    pub no_functions: bool,
    /// Leave out the function libraries that have triggers, which only Seawall can load
    #[arg(long)]
    pub no_triggers: bool,
    /// Also copy and compare the shared users. Both sides need acl-shared yes
    #[arg(long)]
    pub users: bool,
    /// Leave out search indexes, with their aliases and dictionaries
    #[arg(long)]
    pub no_indexes: bool,
    /// The longest wait for a reply, and for the end of a failover or a slot migration
    #[arg(long, value_name = "SECONDS", default_value_t = 60, value_parser = clap::value_parser!(u64).range(1..=SECONDS_MAX))]
    timeout: u64,
}

impl Behaviour {
    pub fn follows(self) -> bool {
        self.follow || self.until_quiet.is_some()
    }

    pub fn quiet(self) -> Option<Duration> {
        self.until_quiet.map(Duration::from_secs)
    }

    pub fn timeout(self) -> Duration {
        Duration::from_secs(self.timeout)
    }

    pub fn existing(self) -> Existing {
        match (self.mirror, self.replace) {
            (true, _) => Existing::Mirror,
            (_, true) => Existing::Replace,
            _ => Existing::Refuse,
        }
    }
}

/// The options of [`Search`] with a prefix, which clap cannot add when it flattens a struct.
macro_rules! login_options {
    ($name:ident, $side:literal) => {
        login_options! { $name, $side,
            user: Option<String>, "user", "USER", "The user to log in as";
            password: Option<String>, "password", "PASSWORD", "The password. Other users of the machine can see it here";
            cacert: Option<PathBuf>, "cacert", "FILE", "The trusted authorities, in place of the system's";
            cert: Option<PathBuf>, "cert", "FILE", "The certificate to show to servers";
            key: Option<PathBuf>, "key", "FILE", "The private key of that certificate, not encrypted";
            sni: Option<String>, "sni", "HOST", "The server name to ask for, instead of the host";
            sentinel_user: Option<String>, "sentinel-user", "USER", "The user at sentinels";
            sentinel_password: Option<String>, "sentinel-password", "PASSWORD", "The password of sentinels, if it is not that of the servers";
            primary_name: Option<String>, "primary-name", "NAME", "Of the primaries that a sentinel monitors, the one with this name";
        }
    };
    ($name:ident, $side:literal, $($field:ident: Option<$kind:ident>, $long:literal, $value:literal, $help:literal;)*) => {
        #[derive(clap::Args)]
        #[group(skip)]
        #[command(next_help_heading = concat!("Login at the ", $side))]
        pub struct $name {
            $(
                #[arg(id = concat!($side, "-", $long), long = concat!($side, "-", $long), help = $help)]
                #[arg(value_name = $value, allow_hyphen_values = $value == "PASSWORD")]
                $field: Option<$kind>,
            )*
            /// Connect with TLS. A URL with rediss:// and the other options of TLS imply it
            #[arg(id = concat!($side, "-tls"), long = concat!($side, "-tls"))]
            tls: bool,
            /// Accept any certificate of a server
            #[arg(id = concat!($side, "-insecure"), long = concat!($side, "-insecure"))]
            insecure: bool,
            #[arg(id = concat!($side, "-address-map"), long = concat!($side, "-address-map"), help = MAP_HELP)]
            #[arg(value_name = "FROM=TO", value_delimiter = ',', value_parser = mapping)]
            address_map: Vec<(String, String)>,
        }

        impl $name {
            pub fn endpoint(self, address: &str, timeout: Duration) -> Result<Endpoint, String> {
                let $name { sentinel_user, sentinel_password, primary_name, .. } = self;
                let mut search = Search { sentinel_user, sentinel_password, primary_name, ..Search::default() };
                (search.login.user, search.login.password) = (self.user, self.password);
                search.login.address_map.pairs = self.address_map;
                let tls = &mut search.login.tls;
                (tls.cacert, tls.cert, tls.key, tls.sni) = (self.cacert, self.cert, self.key, self.sni);
                (tls.is_on, tls.insecure) = (self.tls, self.insecure);
                endpoint($side, address, search, timeout)
            }
        }
    };
}

login_options!(SourceLogin, "source");
login_options!(TargetLogin, "target");

fn endpoint(
    name: &'static str,
    text: &str,
    mut search: Search,
    timeout: Duration,
) -> Result<Endpoint, String> {
    let (named, login) =
        (crate::address::parse(text).map_err(|why| format!("The {name}: {why}"))?, &mut search.login);
    named.apply(login);
    let of_variable = std::env::var(password_variable(name)).ok().filter(|it| !it.is_empty());
    login.password = login.password.take().or(of_variable);
    let tls = &mut login.tls;
    tls.is_on |= tls.insecure || tls.cacert.is_some() || tls.cert.is_some() || tls.sni.is_some();
    if tls.cert.is_some() != tls.key.is_some() {
        return Err(format!("Give both --{name}-cert and --{name}-key."));
    }
    let database = named.database.map(u64::from);
    Ok(Endpoint { name, address: named.address, database, search, timeout, ..Endpoint::default() })
}
