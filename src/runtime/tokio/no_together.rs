//! Only Linux can read or write many sockets with one system call.

use super::network::Socket;

/// It has no effect on this system.
pub fn combine_system_calls() {}

pub(super) fn read(_: &mut [(&Socket, &mut [u8])], _: &mut [usize]) -> bool {
    false
}

pub(super) fn write(_: &[(&Socket, &[u8])], _: &mut [usize]) -> bool {
    false
}
