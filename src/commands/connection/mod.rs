//! Commands about the client's connection: authentication, protocol version, database, and CLIENT.

mod auth;
mod basic;
mod client;

use seawall_engine::command::Command;

/// The connection commands.
pub const COMMANDS: &[Command] = &[
    auth::AUTH,
    client::CLIENT,
    basic::ECHO,
    auth::HELLO,
    basic::PING,
    basic::QUIT,
    basic::RESET,
    basic::SELECT,
];
