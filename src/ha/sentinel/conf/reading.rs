//! Applies the directives of sentinel.conf to the state.

use std::fmt::Display;
use std::net::Ipv4Addr;
use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_config::sentinel::{Scope, directive};
use tracing::warn;

use super::UNKNOWN;
use crate::sentinel::Sentinel;
use crate::sentinel::address::Address;
use crate::sentinel::context::{Context, Peer};
use crate::sentinel::group::{Group, Member, Options, Vote};
use crate::sentinel::hello::ID_DIGITS;

const UNRESOLVED: &str =
    "Can't resolve instance hostname. Use an IP address, or set 'sentinel resolve-hostnames yes'";

impl Sentinel {
    /// `failed_over` has the groups whose primary a failover has named. It may have been announced by its host name.
    pub(super) fn apply_directive(
        &mut self,
        words: &[Vec<u8>],
        failed_over: &[&[u8]],
        now: Monotonic,
    ) -> Result<(), String> {
        let (name, scope) = words.first().and_then(|name| directive(name)).ok_or(UNKNOWN)?;
        let args: Vec<&[u8]> = words[1..].iter().map(Vec::as_slice).collect();
        match (scope, args.as_slice()) {
            (Scope::Sentinel, [value]) => self.context.set(name, value),
            (Scope::Monitor, [group, host, port, quorum]) => {
                let quorum = text(quorum)?.parse().ok().filter(|quorum| *quorum > 0);
                let options =
                    Options::new(&self.context.periods, quorum.ok_or("Quorum must be 1 or greater.")?);
                let primary = if failed_over.contains(group) {
                    address_of(host, port)
                } else {
                    self.context.place(host, port)
                }?;
                let group = Group::new(&mut self.context, text(group)?, primary, options, now);
                self.groups.insert(group.name.clone(), group);
                Ok(())
            }
            (Scope::Group, [group, values @ ..]) => {
                let group = self.groups.get_mut(text(group)?);
                let group = group.ok_or("No such master with specified name.")?;
                group.set(&mut self.context, name, values, now)
            }
            _ => Err(UNKNOWN.to_owned()),
        }
    }
}

impl Context {
    fn set(&mut self, name: &str, value: &[u8]) -> Result<(), String> {
        let settings = &mut self.settings;
        match name {
            "myid" if value.len() != ID_DIGITS => {
                return Err("Malformed Sentinel id in myid option.".to_owned());
            }
            "myid" => text(value)?.clone_into(&mut self.id),
            "current-epoch" => self.raise_epoch(epoch(value)?),
            "announce-ip" => text(value)?.clone_into(&mut settings.announce_ip),
            "announce-port" if value.is_empty() || value == b"-1" => {
                settings.announce_port = read_as(value, 0)
            }
            "announce-port" => settings.announce_port = port(value)?,
            "sentinel-user" => text(value)?.clone_into(&mut settings.sentinel_user),
            "sentinel-pass" => settings.sentinel_pass = value.to_vec(),
            "resolve-hostnames" => settings.resolve_hostnames = flag(name, value)?,
            "announce-hostnames" => settings.announce_hostnames = flag(name, value)?,
            "deny-scripts-reconfig" => settings.deny_scripts_reconfig = flag(name, value)?,
            "state-config-file" => text(value)?.clone_into(&mut settings.state_file),
            _ => return Err(UNKNOWN.to_owned()),
        }
        Ok(())
    }

    /// The address of a primary in a file. It may have a host name only with `resolve-hostnames`. Whether the name
    /// can be looked up shows later: a sentinel must start even while that fails.
    fn place(&self, host: &[u8], port_given: &[u8]) -> Result<Address, String> {
        let address = address_of(host, port_given)?;
        if address.is_numeric() || self.settings.resolve_hostnames {
            Ok(address)
        } else {
            Err(UNRESOLVED.to_owned())
        }
    }
}

/// Replicas and other sentinels may announce host names whatever `resolve-hostnames` says, and are saved with them.
fn address_of(host: &[u8], port_given: &[u8]) -> Result<Address, String> {
    if host.is_empty() {
        return Err(UNRESOLVED.to_owned());
    }
    let full = short_ipv4(text(host)?).map(|ip| read_as(host, ip).to_string());
    Ok(Address::new(full.as_deref().unwrap_or(text(host)?), port(port_given)?))
}

impl Group {
    fn set(
        &mut self,
        context: &mut Context,
        name: &str,
        values: &[&[u8]],
        now: Monotonic,
    ) -> Result<(), String> {
        match (name, values) {
            ("config-epoch", [value]) => self.config_epoch = context.learn_epoch(epoch(value)?),
            ("leader-epoch", [value]) => {
                self.vote = Vote { epoch: context.learn_epoch(epoch(value)?), leader: None };
            }
            ("known-replica", [host, port]) => {
                let address = address_of(host, port)?;
                // Redis and Valkey can write a line twice, or one for the primary.
                if self.find(&address).is_none() {
                    self.add(context, address, now);
                }
            }
            // Sentinels before 2.8.4 had no ids in the file. The sentinel will be heard of again.
            ("known-sentinel", [_, _]) => {}
            ("known-sentinel", [host, port, id]) if *id != context.id.as_bytes() => {
                context.peers.insert(text(id)?.to_owned(), Peer::new(address_of(host, port)?, now));
                self.members.insert(text(id)?.to_owned(), Member::new(now));
            }
            ("known-sentinel", [_, _, _]) => {
                warn!("A known-sentinel line has this sentinel's own id, and is ignored")
            }
            ("rename-command", [command, other]) => {
                self.options.renames.insert(text(command)?.to_ascii_lowercase(), other.to_vec());
            }
            (name, [value]) => return self.options.set(name, value),
            _ => return Err(UNKNOWN.to_owned()),
        }
        Ok(())
    }
}

impl Context {
    /// Notes an epoch of a group. The sentinel's own epoch is never below it, even if the file was edited by
    /// hand.
    fn learn_epoch(&mut self, epoch: u64) -> u64 {
        self.raise_epoch(epoch);
        epoch
    }
}

impl Options {
    fn set(&mut self, name: &str, value: &[u8]) -> Result<(), String> {
        match name {
            "down-after-milliseconds" => self.down_after = millis(value)?,
            "failover-timeout" => self.failover_timeout = millis(value)?,
            "parallel-syncs" if value == b"-1" => self.parallel_syncs = read_as(value, 0),
            "parallel-syncs" => {
                let number = text(value)?.parse();
                self.parallel_syncs = number.map_err(|_| "argument couldn't be parsed into an integer")?;
            }
            "master-reboot-down-after-period" => {
                let number = milliseconds(value).ok_or("negative time parameter.")?;
                self.reboot_down_after = Duration::from_millis(number);
            }
            "auth-user" => text(value)?.clone_into(&mut self.auth_user),
            "auth-pass" => self.auth_pass = value.to_vec(),
            "notification-script" => text(value)?.clone_into(&mut self.notification_script),
            "client-reconfig-script" => text(value)?.clone_into(&mut self.reconfig_script),
            "fence" => self.fence = flag(name, value)?,
            "promote-stale" => self.promote_stale = flag(name, value)?,
            _ => return Err(UNKNOWN.to_owned()),
        }
        Ok(())
    }
}

fn text(word: &[u8]) -> Result<&str, &'static str> {
    std::str::from_utf8(word).map_err(|_| "argument must be valid UTF-8. Save the file as UTF-8")
}

fn flag(name: &str, value: &[u8]) -> Result<bool, String> {
    match value.to_ascii_lowercase().as_slice() {
        b"yes" => Ok(true),
        b"no" => Ok(false),
        // The last letter differs in Redis, too.
        _ if name == "deny-scripts-reconfig" => {
            Err(format!("Please specify yes or no for the {name} options."))
        }
        _ => Err(format!("Please specify yes or no for the {name} option.")),
    }
}

fn port(value: &[u8]) -> Result<u16, &'static str> {
    text(value)?.parse().map_err(|_| "Invalid port number.")
}

fn epoch(value: &[u8]) -> Result<u64, &'static str> {
    text(value)?.parse().map_err(|_| "Invalid epoch")
}

fn millis(value: &[u8]) -> Result<Duration, &'static str> {
    match milliseconds(value) {
        Some(0) => Err("negative or zero time parameter."),
        Some(number) => Ok(Duration::from_millis(number)),
        None => Err("negative or zero time parameter. Write it in milliseconds, as a plain number"),
    }
}

/// Redis ignores what follows the digits. That is what was meant for `5000ms` and `5000.0`, but not for `5s`.
fn milliseconds(value: &[u8]) -> Option<u64> {
    let written = text(value).ok()?.to_ascii_lowercase();
    let digits = ["ms", ".0", ";", ","].iter().find_map(|end| written.strip_suffix(end));
    digits.map_or_else(|| written.parse().ok(), |digits| Some(read_as(value, digits.parse().ok()?)))
}

/// An IPv4 address whose last number fills two or three bytes, such as `127.1`.
fn short_ipv4(host: &str) -> Option<Ipv4Addr> {
    // A leading zero would mean an octal number.
    let number = |part: &str| part.parse::<u32>().ok().filter(|number| number.to_string() == part);
    match host.split('.').map(number).collect::<Option<Vec<u32>>>()?[..] {
        [a @ ..256, rest @ ..0x100_0000] => Some((a << 24 | rest).into()),
        [a @ ..256, b @ ..256, rest @ ..0x1_0000] => Some((a << 24 | b << 16 | rest).into()),
        _ => None,
    }
}

/// Logs how an unusual spelling was understood.
fn read_as<T: Display>(written: &[u8], meant: T) -> T {
    warn!("In the sentinel's configuration, {:?} is read as {meant}", String::from_utf8_lossy(written));
    meant
}
