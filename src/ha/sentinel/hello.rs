//! Hello messages: how sentinels discover each other, and agree on the primary of a group.

use super::address::Address;

/// The channel of hello messages.
#[deprecated(note = "use `HELLO_CHANNEL`")]
pub const CHANNEL: &[u8] = HELLO_CHANNEL;

/// The channel on which servers pass hello messages on.
pub const HELLO_CHANNEL: &[u8] = b"__sentinel__:hello";

/// What a primary publishes there while it waits for a failover, before it shuts down.
pub const SHUTDOWN: &[u8] = b"shutdown";
/// What a replica publishes there when it begins to refuse its primary.
pub const REFUSAL: &[u8] = b"refusal";
/// The library name by which a server knows a sentinel that acts on a refusal.
pub const LIBRARY_NAME: &[u8] = b"seawall-sentinel";
/// The length of a sentinel's id.
pub const ID_DIGITS: usize = 40;
/// The longest name in the DNS.
const HOST_BYTES_MAX: usize = 255;

/// What a sentinel says of itself and of a group.
#[derive(Clone, Debug)]
pub struct Hello {
    /// The address of the sentinel.
    pub address: Address,
    /// The sentinel's id.
    pub id: String,
    /// The sentinel's current epoch.
    pub epoch: u64,
    /// The name of the group.
    pub group: String,
    /// The primary of the group.
    pub primary: Address,
    /// The epoch of the group's configuration.
    pub config_epoch: u64,
}

impl Hello {
    /// Reads a message. `None` if it is malformed.
    pub fn parse(message: &[u8]) -> Option<Hello> {
        let text = std::str::from_utf8(message).ok()?;
        let fields: Vec<&str> = text.split(',').collect();
        let [host, port, id, epoch, group, primary_host, primary_port, config_epoch] = fields[..] else {
            return None;
        };
        let address = |host: &str, port: &str| {
            let port = port.parse().ok().filter(|port| *port != 0)?;
            let is_host = (1..=HOST_BYTES_MAX).contains(&host.len()) && is_word(host);
            is_host.then(|| Address::new(host, port))
        };
        // Requests for votes have it as a signed number.
        let number = |text: &str| u64::try_from(text.parse::<i64>().ok()?).ok();
        Some(Hello {
            address: address(host, port)?,
            id: Some(id).filter(|id| id.len() == ID_DIGITS && is_word(id))?.to_owned(),
            epoch: number(epoch)?,
            group: group.to_owned(),
            primary: address(primary_host, primary_port)?,
            config_epoch: number(config_epoch)?,
        })
    }

    /// The message, with host names if `by_name` is set.
    pub fn text(&self, by_name: bool) -> String {
        let Hello { address, id, epoch, group, primary, config_epoch } = self;
        let host = address.shown(by_name);
        let port = address.port;
        format!(
            "{host},{port},{id},{epoch},{group},{},{},{config_epoch}",
            primary.shown(by_name),
            primary.port
        )
    }
}

fn is_word(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_graphic())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_comes_back_and_a_malformed_one_is_refused() {
        let text = "10.0.0.9,26379,0123456789abcdef0123456789abcdef01234567,3,main,10.0.0.1,6379,2";
        assert_eq!(Hello::parse(text.as_bytes()).unwrap().text(false), text);
        for (from, to) in
            [(",3,", ",-3,"), (",3,", ",x,"), ("main,", ""), ("26379", "0"), ("6379,2", "99999,2")]
        {
            assert!(Hello::parse(text.replace(from, to).as_bytes()).is_none(), "{from} -> {to}");
        }
    }
}
