//! Messages through proxies. Each is the number of its entry in the list of all that were published.

use std::collections::BTreeSet;
use std::time::Duration;

use seawall_base::protocol::client::Value;

use super::connection::{Connection, Ended};
use crate::events::Rule;
use crate::random::Random;
use crate::replies::told;
use crate::session::words;

const EACH_MESSAGE: Rule =
    Rule::new("each-message", "A subscriber at a proxy gets each message once and in order.").of("P22");

const CHANNEL: &str = "proxied";
const PAUSE_MAX: Duration = Duration::from_millis(400);

/// When a PUBLISH was sent, and when it was answered.
#[derive(Clone, Copy)]
pub(super) struct Published {
    sent: Duration,
    answered: Option<Duration>,
}

impl Published {
    fn precedes(self, time: Duration) -> bool {
        self.answered.is_some_and(|answered| answered < time)
    }
}

/// Publishes the next message.
pub(super) async fn publish(connection: &mut Connection<'_>) -> Result<(), Ended> {
    let (load, number) = (connection.load, connection.load.published.borrow().len());
    load.published.borrow_mut().push(Published { sent: load.run.now(), answered: None });
    connection.call(&["PUBLISH", CHANNEL, &number.to_string()]).await?;
    load.published.borrow_mut()[number].answered = Some(load.run.now());
    Ok(())
}

/// Subscribes, and checks its messages until the connection ends.
pub(super) async fn listen(mut connection: Connection<'_>, random: &mut Random) -> Result<(), Ended> {
    connection.call(&["HELLO", random.pick(&["2", "3"])]).await?;
    connection.call(&random.pick(&[["SUBSCRIBE", CHANNEL], ["PSUBSCRIBE", "prox*"]])).await?;
    let first_due = connection.load.published.borrow().len();
    let mut subscriber = Subscriber { connection, first_due, received: BTreeSet::new() };
    loop {
        subscriber.connection.load.pause(random, PAUSE_MAX).await?;
        subscriber.catch_up().await?;
    }
}

struct Subscriber<'a> {
    connection: Connection<'a>,
    /// The first message that was published after its subscription had been confirmed.
    first_due: usize,
    received: BTreeSet<usize>,
}

impl Subscriber<'_> {
    /// The reply to PING follows all messages whose PUBLISH was answered before it was sent.
    async fn catch_up(&mut self) -> Result<(), Ended> {
        let (load, sent) = (self.connection.load, self.connection.load.run.now());
        self.connection.send(&[words(&["PING"])]).await?;
        while let Some(message) = text_of(&self.connection.receive().await?) {
            self.on_message(message).map_err(|text| load.accuse(EACH_MESSAGE.broken(text)))?;
        }
        self.connection.on_reply();
        let published = load.published.borrow();
        let is_missed = |number: &usize| published[*number].precedes(sent) && !self.received.contains(number);
        let broken = |number| EACH_MESSAGE.broken(format!("a subscriber does not get message {number}"));
        (self.first_due..published.len())
            .find(is_missed)
            .map_or(Ok(()), |number| Err(load.accuse(broken(number))))
    }

    fn on_message(&mut self, text: String) -> Result<(), String> {
        let published = self.connection.load.published.borrow();
        let number = text.parse().ok().filter(|number| *number < published.len());
        let number = number.ok_or(format!("a subscriber gets {text}, which nobody has published"))?;
        match self.received.last().copied() {
            _ if !self.received.insert(number) => Err(format!("a subscriber gets message {number} twice")),
            Some(later) if published[number].precedes(published[later].sent) => {
                Err(format!("a subscriber gets message {number} after message {later}"))
            }
            _ => Ok(()),
        }
    }
}

/// `None` if the output is no message.
fn text_of(output: &Value) -> Option<String> {
    let parts = output
        .as_values()
        .filter(|parts| parts.first().is_some_and(|kind| told(kind).contains("message")))?;
    Some(String::from_utf8_lossy(parts.last()?.as_bytes()?).into_owned())
}
