//! What the file, or SENTINEL CONFIG SET, sets for the whole sentinel.

/// The settings of a sentinel that concern no single group.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Settings {
    /// `announce-ip`: the address under which others reach this sentinel. Empty for that of the connection.
    pub announce_ip: String,
    /// `announce-port`; 0 for the port on which it listens.
    pub announce_port: u16,
    /// `sentinel-user`: the name with which it logs in to other sentinels.
    pub sentinel_user: String,
    /// `sentinel-pass`: its password at other sentinels. Empty for its own `requirepass`.
    pub sentinel_pass: Vec<u8>,
    /// `resolve-hostnames`: whether hosts may be names.
    pub resolve_hostnames: bool,
    /// `announce-hostnames`: whether others get names instead of IP addresses.
    pub announce_hostnames: bool,
    /// `deny-scripts-reconfig`: whether clients may not choose scripts.
    pub deny_scripts_reconfig: bool,
    /// `state-config-file`: the file that holds the state, if the user's file is not to be written.
    pub state_file: String,
    /// The port on which this sentinel listens.
    pub port: u16,
    /// The password that its own clients need (`requirepass`).
    pub password: Vec<u8>,
}
