//! The parameters of a group, checked.

use std::collections::BTreeSet;
use std::time::Duration;

use seawall_config::{Config, GroupRole};

use super::address::{Address, is_name};

/// The distance from a member's port to the one on which it answers as a sentinel.
const SENTINEL_PORT_OFFSET: u16 = 20_000;

/// What the configuration says about a group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Settings {
    /// The name by which clients ask for the primary.
    pub name: String,
    /// The servers that form the group. Later they are only where a server looks for the members.
    pub list: BTreeSet<Address>,
    /// `group-timeout`. All other times are parts of it.
    pub timeout: Duration,
    /// The port on which this member answers as a sentinel.
    pub sentinel_port: u16,
    /// `group-role log`: this member has no data in memory, and never serves.
    pub keeps_only_log: bool,
}

impl Settings {
    /// The error says what is wrong with the configuration, and what to do.
    pub fn of(config: &Config) -> Result<Settings, String> {
        let port = config.port_for(config.tls.replication);
        check(config, port)?;
        let (name, hosts) =
            config.group.words.split_first().filter(|(_, hosts)| !hosts.is_empty()).ok_or(USAGE)?;
        if !is_name(name) || name.parse::<std::net::IpAddr>().is_ok() {
            return Err(format!("'{}' cannot be the name of a group. {USAGE}", name.escape_debug()));
        }
        let list: BTreeSet<Address> =
            hosts.iter().map(|host| Address::parse(host, port)).collect::<Result<_, _>>()?;
        if list.len() < hosts.len() {
            return Err("The parameter 'group' names a server twice.".to_owned());
        }
        let timeout = Duration::from_millis(config.group.timeout_ms);
        let (sentinel_port, keeps_only_log) =
            (sentinel_port(config, port)?, config.group.role == GroupRole::Log);
        Ok(Settings { name: name.clone(), list, timeout, sentinel_port, keeps_only_log })
    }
}

const USAGE: &str = "Write: group NAME HOST[:PORT] HOST[:PORT] HOST[:PORT]";

fn check(config: &Config, port: u16) -> Result<(), &'static str> {
    if config.sentinel.is_some() {
        Err("A member of a group cannot be a sentinel.")
    } else if !config.appendonly {
        Err("A member of a group keeps its log in the AOF. Set 'appendonly yes'.")
    } else if !config.preload_file.is_empty() {
        Err(
            "A member of a group cannot use 'preload-file': it would drop writes that the group has acknowledged. \
             To form a new group from a backup, use 'seawall restore'.",
        )
    } else if port == 0 {
        Err("A member of a group needs a TCP port. If it has only tls-port, set 'tls-replication yes'.")
    } else {
        Ok(())
    }
}

fn sentinel_port(config: &Config, port: u16) -> Result<u16, &'static str> {
    match config.group.sentinel_port {
        0 => port.checked_add(SENTINEL_PORT_OFFSET).ok_or(
            "A member answers as a sentinel on its port + 20000. Use a port of at most 45535, or set \
             group-sentinel-port.",
        ),
        given => Ok(given),
    }
}
