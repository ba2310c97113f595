//! The parameters that should be equal at all members. They are not in the log, so hellos carry them.

use std::fmt;
use std::str::FromStr;

use seawall_config::Config;

/// The name of the digest of all users.
pub(super) const USERS: &str = "users";

/// Only a member that can load triggers has this pair.
pub(super) const TRIGGERS: &str = "triggers";
/// Only a member that can keep a change feed has this pair.
pub(super) const FEED: &str = "feed";
/// Only a member that follows changes of the users of its configuration has this pair.
pub(super) const SHARED_USERS: &str = "shared-users";
pub(super) const REGION: &str = "region";
/// Only a member of a region that can apply the second format of regions has this pair.
pub(super) const REGION_FORMAT_2: &str = "region-format-2";
pub(super) const REGION_FORMAT_3: &str = "region-format-3";
/// Only a member whose region no longer waits for its peers after a start has this pair.
pub(super) const REGION_SERVES: &str = "region-serves";
/// The loaded modules, with `+` between them. A member without any lacks this pair.
pub(super) const MODULES: &str = "modules";

/// Pairs of the form `name:value`, with commas between them.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Parameters(String);

impl Parameters {
    pub fn of(config: &Config, users: u32) -> Parameters {
        Parameters(format!(
            "acl-shared:{},databases:{},{FEED}:1,group-timeout:{},hll-sparse-max-bytes:{},maxmemory:{},maxmemory-policy:{},\
             min-replicas-to-write:{},notify-keyspace-events:{},proto-max-bulk-len:{},{REGION}:{},{TRIGGERS}:1,{USERS}:{users}",
            if config.acl_shared { "yes" } else { "no" },
            config.databases,
            config.group.timeout_ms,
            config.hll_sparse_max_bytes,
            config.maxmemory_bytes,
            config.maxmemory_policy.name(),
            config.min_replicas_to_write,
            config.notify_keyspace_events.letters().escape_ascii(),
            config.proto_max_bulk_len_bytes,
            config.region.name,
        ))
        .with_shared_users(config)
        .with_region_format(config)
    }

    fn with_region_format(mut self, config: &Config) -> Parameters {
        if config.region.is_enabled() {
            self.0 += &format!(",{REGION_FORMAT_2}:1,{REGION_FORMAT_3}:1");
        }
        self
    }

    pub fn with_region_service(mut self, is_serving: bool) -> Parameters {
        if is_serving {
            self.0 += &format!(",{REGION_SERVES}:1");
        }
        self
    }

    fn with_shared_users(mut self, config: &Config) -> Parameters {
        if config.shares_users() {
            self.0 += &format!(",{SHARED_USERS}:1");
        }
        self
    }

    pub fn with_modules(mut self, names: &[&str]) -> Parameters {
        let plain = |name: &&str| name.replace(|it: char| !it.is_ascii_graphic() || ",+".contains(it), "_");
        if !names.is_empty() {
            self.0 += &format!(",{MODULES}:{}", Vec::from_iter(names.iter().map(plain)).join("+"));
        }
        self
    }

    pub fn modules(&self) -> impl Iterator<Item = &str> {
        self.text(MODULES).into_iter().flat_map(|names| names.split('+'))
    }

    fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.split(',').filter_map(|pair| pair.split_once(':'))
    }

    pub fn text(&self, name: &str) -> Option<&str> {
        self.pairs().find(|(other, _)| *other == name).map(|(_, value)| value)
    }

    pub fn number(&self, name: &str) -> Option<u64> {
        self.text(name)?.parse().ok()
    }

    /// The name, the own value and the other's, where both know the parameter.
    pub fn differences<'a>(&'a self, other: &'a Parameters) -> impl Iterator<Item = [&'a str; 3]> {
        let both = self.pairs().filter_map(|(name, own)| Some([name, own, other.text(name)?]));
        both.filter(|[_, own, theirs]| own != theirs)
    }
}

impl fmt::Display for Parameters {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl FromStr for Parameters {
    type Err = ();

    /// The values are shown in log lines.
    fn from_str(text: &str) -> Result<Parameters, ()> {
        text.bytes().all(|byte| byte.is_ascii_graphic()).then(|| Parameters(text.to_owned())).ok_or(())
    }
}
