//! Makes random requests for any command that a server describes in COMMAND DOCS. The program of this package sends
//! them to two servers, and the simulator's wild client to nodes under faults.

pub mod grammar;
pub mod random;
pub mod request;
