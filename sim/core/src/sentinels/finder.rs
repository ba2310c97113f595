//! Finds the primary as client libraries do: by SENTINEL GET-MASTER-ADDR-BY-NAME, and then ROLE at the server.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use seawall_base::protocol::client::Value;

use super::{GROUP, Sentinels, address};
use crate::client::Client;
use crate::deployment::{Number, number_of};

/// The timeout for each step.
const PATIENCE: Duration = Duration::from_millis(500);

/// What a client knows of the sentinels.
#[derive(Clone, Debug)]
pub struct Finder {
    /// The sentinel that has answered last comes first.
    sentinels: Vec<SocketAddr>,
}

impl Finder {
    /// A client that knows the addresses of all sentinels.
    pub fn new(sentinels: &Sentinels) -> Finder {
        Finder { sentinels: (0..sentinels.len()).map(address).collect() }
    }

    /// Asks the sentinels in turn, and connects to the primary that the first answer names. It is an error if
    /// that server says that it is none.
    pub async fn connect(&mut self, patience: Duration) -> io::Result<(Client, Number)> {
        let (host, port) = self.find().await?;
        let number = number_of(&host).ok_or(io::ErrorKind::InvalidData)?;
        let ip = host.parse().map_err(io::Error::other)?;
        let port = port.parse().map_err(io::Error::other)?;
        let mut client = Client::connect(SocketAddr::new(ip, port), patience).await?;
        let role = client.call(&["ROLE"]).await?;
        let role = role.as_values().and_then(|fields| fields.first()).and_then(Value::as_bytes);
        if role != Some(b"master") {
            return Err(io::Error::other("it is a replica"));
        }
        Ok((client, number))
    }

    async fn find(&mut self) -> io::Result<(String, String)> {
        for place in 0..self.sentinels.len() {
            if let Ok(Some(found)) = ask(self.sentinels[place]).await {
                self.sentinels[..=place].rotate_right(1);
                return Ok(found);
            }
        }
        Err(io::Error::other("no sentinel names a primary"))
    }
}

/// The host and port that a sentinel names. `None` if it knows none.
async fn ask(sentinel: SocketAddr) -> io::Result<Option<(String, String)>> {
    let mut client = Client::connect(sentinel, PATIENCE).await?;
    let reply = client.call(&["SENTINEL", "GET-MASTER-ADDR-BY-NAME", GROUP]).await?;
    let text = |value: &Value| Some(String::from_utf8_lossy(value.as_bytes()?).into_owned());
    Ok(match reply.as_values() {
        Some([host, port]) => text(host).zip(text(port)),
        _ => None,
    })
}
