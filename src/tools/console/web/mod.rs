//! The browser's side of the console. Only `socket` does I/O of its own.

pub mod files;
pub mod http;
pub mod known_logins;
pub mod login_delays;
pub mod sessions;
pub mod site;
pub mod socket;
pub mod token;
