//! Checks a login at a server that has data. Sentinels have users of their own, and often no password.

use std::time::Duration;

use seawall_base::protocol::client::Value;

use super::Client;
use super::view::{Target, View};
use crate::connection::Connection;
use crate::deployment::Role;
use crate::replies::Fields;

const ANY_PASSWORD: &str =
    "This user takes any password, so it cannot log in here. Give it a password at the server.";

impl Client {
    /// Fails if the address or the login of the command line is wrong. A user that may not send INFO passes.
    pub fn check_start(&self) -> Result<(), String> {
        let view = self.view(Duration::ZERO);
        match (&view.found, self.connect_to_data(&view)) {
            (Err(why), Err(_)) => Err(why.clone()),
            (_, connected) => connected.map(drop),
        }
    }

    /// Fails unless the server takes the user's password, and refuses `wrong_password`.
    pub fn check_login(&self, wrong_password: Option<&str>) -> Result<(), String> {
        let mut connection = self.connect_to_data(&self.view(Duration::ZERO))?;
        let Some(wrong_password) = wrong_password else { return Ok(()) };
        match connection.ask(&["AUTH", self.user(), wrong_password]).map_err(|e| e.to_string())? {
            Value::Error(_) => Ok(()),
            _ => Err(ANY_PASSWORD.into()),
        }
    }

    fn connect_to_data(&self, view: &View) -> Result<Connection, String> {
        let owners = view.owners().into_iter().reduce(Result::or);
        let other = view
            .nodes()
            .into_iter()
            .find(|it| matches!(it, Target::Node(node) if node.role() != Role::Sentinel));
        let target = match (owners, other) {
            (Some(Ok(target)), _) | (_, Some(target)) => target,
            (owners, None) => {
                return Err(owners.and_then(Result::err).map_or("No server answers.".into(), |it| it.text));
            }
        };
        let mut connection = self.connect(target, self.settings.node_timeout).map_err(|it| it.text)?;
        match &view.found {
            Err(why) if !serves_data(&mut connection) => Err(why.clone()),
            _ => Ok(connection),
        }
    }
}

/// Each user may send HELLO. A proxy may not know it.
fn serves_data(connection: &mut Connection) -> bool {
    connection.ask(&["HELLO"]).is_ok_and(|reply| match reply.as_error() {
        Some(error) => error.starts_with(b"ERR unknown"),
        None => !Fields::of_pairs(&reply).is("mode", "sentinel"),
    })
}
