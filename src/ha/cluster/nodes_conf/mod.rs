//! The text of nodes.conf and of CLUSTER NODES. Each node has a line:
//!
//! ```text
//! ID IP:PORT@BUS-PORT[,HOSTNAME[,NAME=VALUE...]] FLAGS PRIMARY PING-SENT PONG-RECEIVED EPOCH LINK [SLOTS...]
//! ```
//!
//! The files of Redis 3 to 8 and of Valkey are read. What is written is read by Redis 7.0 and all later servers.

mod reading;
mod writing;

use super::message::node_flag;

const FLAG_NAMES: [(u16, &str); 8] = [
    (node_flag::MYSELF, "myself"),
    (node_flag::PRIMARY, "master"),
    (node_flag::REPLICA, "slave"),
    (node_flag::SUSPECTED, "fail?"),
    (node_flag::FAILED, "fail"),
    (node_flag::HANDSHAKE, "handshake"),
    (node_flag::NO_ADDRESS, "noaddr"),
    (node_flag::NO_FAILOVER, "nofailover"),
];
