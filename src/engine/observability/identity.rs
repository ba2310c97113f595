//! Facts about this process, and how addresses are written.

use seawall_base::address::Address;
use seawall_base::time::Now;

/// The version of Redis whose commands Seawall has. HELLO and INFO report it, unless `redis-version` sets another.
pub const REDIS_VERSION: &str = seawall_config::REDIS_VERSION;
/// The version of Seawall.
pub const SEAWALL_VERSION: &str = env!("CARGO_PKG_VERSION");

/// Facts that do not change while the process runs, for INFO and the log.
#[derive(Clone, Debug, Default)]
pub struct Identity {
    /// 40 random hexadecimal digits, new at each start.
    pub run_id: String,
    /// The process ID.
    pub process_id: u32,
    /// The path of the program.
    pub executable: String,
    /// The absolute path of the configuration file, or empty.
    pub config_file: String,
    /// The operating system, as `uname` reports it.
    pub os: String,
    /// When the node started.
    pub started: Now,
    /// The memory in use before the first key was created, in bytes.
    pub startup_memory_bytes: usize,
    /// The physical memory of the machine, in bytes.
    pub system_memory_bytes: u64,
    /// What its container or `ulimit -v` allows the process, in bytes.
    pub memory_limit_bytes: Option<u64>,
}

/// An address as CLIENT LIST shows it: `ip:port`, also for IPv6 and without brackets, as in Redis. A Unix
/// socket is `path:0`.
pub fn address_text(address: &Address) -> String {
    match address {
        Address::Ip(address) => format!("{}:{}", address.ip(), address.port()),
        Address::Unix(path) => format!("{}:0", path.display()),
    }
}

/// Whether a client runs on this machine.
pub fn is_local(address: &Address) -> bool {
    match address {
        Address::Ip(address) => address.ip().to_canonical().is_loopback(),
        Address::Unix(_) => true,
    }
}

/// A new id in Redis's format: 40 hexadecimal digits.
pub fn random_id(random: impl Fn() -> u64) -> String {
    let digits: String = (0..3).map(|_| format!("{:016x}", random())).collect();
    digits[..40].to_owned()
}
