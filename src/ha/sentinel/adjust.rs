//! Options that operators change while a sentinel runs: those of a group (SENTINEL SET), of the whole
//! sentinel (SENTINEL CONFIG SET), and its periods (SENTINEL DEBUG).
//!
//! Either all options of a request are set, or none.

use std::path::Path;
use std::time::Duration;

use seawall_base::text::number::parse_i64;
use seawall_base::time::Monotonic;

use super::Sentinel;
use super::context::Context;
use super::events::Level;
use super::group::{Group, Options, Subject};
use super::periods::Periods;
use super::saves::Change;
use super::settings::Settings;

/// Why an option is refused, in Redis's words and without an error code.
pub type Refusal = String;

/// Whether a text contains what would end a line of the configuration file.
pub fn has_control_characters(text: &[u8]) -> bool {
    text.iter().any(u8::is_ascii_control)
}

impl Sentinel {
    /// Sets options of a group. `None` if there is no such group.
    pub fn set(&mut self, name: &str, words: &[&[u8]], now: Monotonic) -> Option<Result<Change, Refusal>> {
        let now = self.time(now);
        let group = self.groups.get_mut(name)?;
        Some(group.adjust(&mut self.context, words, now))
    }

    /// Sets options of the whole sentinel.
    pub fn configure(&mut self, pairs: &[(&[u8], &[u8])], now: Monotonic) -> Result<Change, Refusal> {
        let now = self.time(now);
        let mut settings = self.context.settings.clone();
        for (name, value) in pairs {
            settings.set(name, value)?;
        }
        let login = |settings: &Settings| (settings.sentinel_user.clone(), settings.sentinel_pass.clone());
        if login(&settings) != login(&self.context.settings) {
            let Context { peers, out, .. } = &mut self.context;
            peers.values_mut().for_each(|peer| peer.contact.restart(out, now));
        }
        self.context.settings = settings;
        self.context.wake(now);
        Ok(self.context.changed())
    }

    /// Sets periods.
    pub fn adjust_periods(&mut self, words: &[&[u8]]) -> Result<(), Refusal> {
        let mut periods = self.context.periods.clone();
        for pair in words.chunks(2) {
            periods.set(pair)?;
        }
        self.context.periods = periods;
        Ok(())
    }
}

impl Group {
    fn adjust(&mut self, context: &mut Context, words: &[&[u8]], now: Monotonic) -> Result<Change, Refusal> {
        let mut options = self.options.clone();
        let mut rest = words;
        let mut events = Vec::new();
        while let Some((option, more)) = rest.split_first() {
            let name = option.to_ascii_lowercase();
            let count = if name == b"rename-command" { 2 } else { 1 };
            let Some((values, after)) = more.split_at_checked(count) else { return Err(unknown(option)) };
            check_script(context, &name, values[0])?;
            options.adjust(option, values)?;
            let shown = if name == b"auth-pass" { "******".into() } else { text(&values.join(&b' ')) };
            events.push(format!("{} {shown}", text(option)));
            rest = after;
        }
        let login = |options: &Options| {
            (options.auth_user.clone(), options.auth_pass.clone(), options.renames.clone())
        };
        if login(&options) != login(&self.options) {
            for server in self.servers.values_mut() {
                server.contact.restart(&mut context.out, now);
                server.hellos.restart(&mut context.out);
            }
        }
        self.options = options;
        for event in events {
            self.tell(context, Level::Warning, "+set", Subject::Primary, &event);
        }
        context.wake(now);
        Ok(context.changed())
    }
}

const SCRIPTS_DENIED: &str = "Reconfiguration of scripts path is denied for security reasons. Check the deny-scripts-reconfig \
                              configuration directive in your Sentinel configuration";

/// With a script that does not exist, the sentinel could not start again.
fn check_script(context: &Context, option: &[u8], path: &[u8]) -> Result<(), Refusal> {
    let kind = match option {
        b"notification-script" => "Notification",
        b"client-reconfig-script" => "Client reconfiguration",
        _ => return Ok(()),
    };
    if context.settings.deny_scripts_reconfig {
        Err(SCRIPTS_DENIED.to_owned())
    } else if !path.is_empty() && !(context.is_executable)(Path::new(&text(path))) {
        Err(format!("{kind} script seems non existing or non executable"))
    } else {
        Ok(())
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn unknown(option: &[u8]) -> Refusal {
    format!("Unknown option or number of arguments for SENTINEL SET '{}'", text(option))
}

fn positive(value: &[u8]) -> Option<u64> {
    parse_i64(value).filter(|number| *number > 0).map(|number| number as u64)
}

impl Options {
    /// Sets an option that has the right number of values.
    fn adjust(&mut self, option: &[u8], values: &[&[u8]]) -> Result<(), Refusal> {
        let value = values[0];
        let invalid = || format!("Invalid argument '{}' for SENTINEL SET '{}'", text(value), text(option));
        let number = || positive(value).ok_or_else(invalid);
        let small = || number().map(|number| u32::try_from(number).unwrap_or(u32::MAX));
        let name = option.to_ascii_lowercase();
        if !name.starts_with(b"auth-") && values.iter().any(|value| has_control_characters(value)) {
            return Err(format!("The value of '{}' must not contain control characters", text(option)));
        }
        match name.as_slice() {
            b"down-after-milliseconds" => self.down_after = Duration::from_millis(number()?),
            b"failover-timeout" => self.failover_timeout = Duration::from_millis(number()?),
            b"parallel-syncs" => self.parallel_syncs = small()?,
            b"quorum" => self.quorum = small()?,
            b"master-reboot-down-after-period" | b"primary-reboot-down-after-period" => {
                let period = parse_i64(value).and_then(|ms| u64::try_from(ms).ok()).ok_or_else(invalid)?;
                self.reboot_down_after = Duration::from_millis(period);
            }
            b"auth-user" => self.auth_user = text(value),
            b"auth-pass" => self.auth_pass = value.to_vec(),
            b"notification-script" => self.notification_script = text(value),
            b"client-reconfig-script" => self.reconfig_script = text(value),
            b"fence" => self.fence = yes_or_no(value).ok_or_else(invalid)?,
            b"promote-stale" => self.promote_stale = yes_or_no(value).ok_or_else(invalid)?,
            b"rename-command" => return self.rename(values),
            _ => return Err(unknown(option)),
        }
        Ok(())
    }

    /// `rename-command`: a command that is renamed to itself has its usual name again.
    fn rename(&mut self, names: &[&[u8]]) -> Result<(), Refusal> {
        let [usual, other] = names else { return Err(unknown(b"rename-command")) };
        if usual.is_empty() || other.is_empty() {
            return Err("Invalid argument '' for SENTINEL SET 'rename-command'".to_owned());
        }
        let command = text(usual).to_ascii_lowercase();
        if usual.eq_ignore_ascii_case(other) {
            self.renames.remove(&command);
        } else {
            self.renames.insert(command, other.to_vec());
        }
        Ok(())
    }
}

fn yes_or_no(value: &[u8]) -> Option<bool> {
    match value.to_ascii_lowercase().as_slice() {
        b"yes" => Some(true),
        b"no" => Some(false),
        _ => None,
    }
}

impl Settings {
    /// The options of SENTINEL CONFIG GET with their values.
    pub fn all(&self) -> [(&'static str, Vec<u8>); 6] {
        let flag = |is_set| if is_set { b"yes".to_vec() } else { b"no".to_vec() };
        [
            ("resolve-hostnames", flag(self.resolve_hostnames)),
            ("announce-hostnames", flag(self.announce_hostnames)),
            ("announce-ip", self.announce_ip.clone().into()),
            ("announce-port", self.announce_port.to_string().into()),
            ("sentinel-user", self.sentinel_user.clone().into()),
            ("sentinel-pass", self.sentinel_pass.clone()),
        ]
    }

    fn set(&mut self, name: &[u8], value: &[u8]) -> Result<(), Refusal> {
        let invalid = || format!("Invalid value '{}' to SENTINEL CONFIG SET '{}'", text(value), text(name));
        let flag = || yes_or_no(value).ok_or_else(invalid);
        match name.to_ascii_lowercase().as_slice() {
            b"resolve-hostnames" => self.resolve_hostnames = flag()?,
            b"announce-hostnames" => self.announce_hostnames = flag()?,
            b"announce-ip" if has_control_characters(value) => {
                return Err("The value of 'announce-ip' must not contain control characters".to_owned());
            }
            b"announce-ip" => self.announce_ip = text(value),
            b"announce-port" => {
                let port = parse_i64(value).and_then(|port| u16::try_from(port).ok());
                self.announce_port = port.ok_or_else(invalid)?;
            }
            b"sentinel-user" => self.sentinel_user = text(value),
            b"sentinel-pass" => self.sentinel_pass = value.to_vec(),
            _ => return Err(format!("Invalid argument '{}' to SENTINEL CONFIG SET", text(name))),
        }
        Ok(())
    }
}

impl Periods {
    fn set(&mut self, pair: &[&[u8]]) -> Result<(), Refusal> {
        let name = text(pair[0]);
        let unknown = || format!("Unknown option or number of arguments for SENTINEL DEBUG '{name}'");
        let [_, value] = pair else { return Err(unknown()) };
        let period = self.named(&name).ok_or_else(unknown)?;
        let invalid = || format!("Invalid argument '{}' for SENTINEL DEBUG '{name}'", text(value));
        *period = Duration::from_millis(positive(value).ok_or_else(invalid)?);
        Ok(())
    }
}
