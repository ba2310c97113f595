//! Access control: which user a client is, and whether its requests are allowed.
//!
//! The rules of users stand in the configuration, and with `acl-shared` in the notes of `shared`.
//! [`Engine::refresh_users`](crate::Engine::refresh_users) must follow each change of them.
//!
//! | file | what it does |
//! |---|---|
//! | `names` | the commands and categories that rules may name |
//! | `needs` | the keys, channels and databases of a request |
//! | `account` | a user's permissions for each command |
//! | `decision` | a user's rules applied to the command table; the decision about a request |
//! | `accounts` | all accounts, and how sessions refer to them |
//! | `gate` | the errors and log entries for requests that are denied |
//! | `login` | passwords, certificates, and the limits on clients that have not logged in |
//! | `http` | who may see metrics and the status page |
//! | `changing` | what a change of the rules does to connected clients |
//! | `for_modules` | the users, logins and checks of loaded modules |
//! | `shared` | the users whose changes reach other nodes |

mod account;
mod accounts;
mod changing;
mod decision;
#[doc(hidden)]
pub mod for_modules;
pub(crate) mod gate;
mod http;
mod login;
mod names;
mod needs;
pub(crate) mod shared;

pub use account::Account;
pub use accounts::{AccessFaults, Accounts};
pub use decision::Denial;
pub use http::HttpRefusal;
pub use names::is_absent;
pub use shared::deployment::{Place, Snapshot};
pub use shared::exchange::Partner;
pub use shared::file::has_changes_of_users;
#[doc(hidden)]
pub use shared::state::SharedUsers;
#[doc(hidden)]
pub use shared::{
    applying::{publish_users, update_accounts},
    configured::ConfiguredUsers,
    editing::Peers,
    file::UsersText,
};
