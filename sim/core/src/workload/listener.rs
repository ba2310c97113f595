//! A client that subscribes and tracks keys at any server, and publishes and writes through another connection.
//! [`crate::replies`] judges what it gets.

use std::io;
use std::time::Duration;

use super::replicated::Shared;
use crate::client::Client;
use crate::deployment::address;
use crate::random::Random;
use crate::replies::told;
use crate::session::{Session, Way, Words};

const TIMEOUT: Duration = Duration::from_millis(1500);
const PAUSE_MAX: Duration = Duration::from_millis(300);
const ROUNDS_MAX: u64 = 40;
/// `$c` is a channel, `$k` one of its own keys, and `$n` a new number. `$r` is the key that RANDOMKEY has given.
const OPENINGS: [&str; 5] = [
    "SUBSCRIBE $c $c news;SSUBSCRIBE $c",
    "CONFIG SET notify-keyspace-events KA;PSUBSCRIBE __keyspace@0__:*heard* topic*",
    "HELLO 3;CLIENT TRACKING ON;SUBSCRIBE $c;READONLY",
    "HELLO 3;CLIENT TRACKING ON;SSUBSCRIBE $c $c;READONLY",
    "HELLO 3;CLIENT TRACKING ON BCAST PREFIX unnoted:;READONLY",
];
const REQUESTS: [&str; 16] = [
    "SUBSCRIBE $c $c",
    "SSUBSCRIBE $c",
    "PSUBSCRIBE topic*1 n?ws",
    "UNSUBSCRIBE $c",
    "SUNSUBSCRIBE $c",
    "PUNSUBSCRIBE",
    "GET $k",
    "GET $k",
    "MGET $k $k",
    "EVAL_RO return(redis.call('GET',KEYS[1])) 1 $k",
    "MULTI;GET $k;EXEC",
    "TYPE $r;RANDOMKEY",
    "TYPE $r;RANDOMKEY",
    "TYPE $r;RANDOMKEY",
    "EXISTS $r;RANDOMKEY",
    "EXISTS $r;RANDOMKEY",
];
const WRITES: [&str; 7] = [
    "PUBLISH $c $n;PUBLISH $c $n",
    "SPUBLISH $c $n",
    "SET $k $n;PUBLISH $c $n",
    "SET $k $n PX 200",
    "DEL $k",
    "MULTI;SET $k $n;SPUBLISH $c $n;PUBLISH $c $n;EXEC",
    "EVAL redis.call('SET',KEYS[1],ARGV[2])redis.call('PUBLISH',ARGV[1],ARGV[2]) 1 $k $c $n",
];

#[doc(hidden)]
pub struct Listener {
    shared: Shared,
    /// `None` where data are compared at rest.
    writer: Option<Session>,
    random: Random,
    tag: &'static str,
    last_key: Vec<u8>,
}

impl Listener {
    pub fn new(shared: &Shared, way: Option<Way>, tags: &[&'static str]) -> Listener {
        let mut random = shared.deployment.sim().random("listener", 0);
        let (writer, tag) = (way.map(|way| Session::new(way, TIMEOUT)), random.pick(tags));
        Listener { shared: shared.clone(), writer, random, tag, last_key: Vec::new() }
    }

    pub async fn work(mut self) {
        while self.wait_for_round().await {
            _ = self.listen().await;
        }
    }

    async fn wait_for_round(&mut self) -> bool {
        self.shared.pace.pause(self.random.duration(&(Duration::ZERO..PAUSE_MAX))).await;
        !self.shared.stop.get()
    }

    async fn listen(&mut self) -> io::Result<()> {
        let any = self.random.below(self.shared.deployment.len() as u64) as usize;
        let node = self.random.pick(&[any, self.shared.primary.get()]);
        let mut client = Client::connect(address(node), TIMEOUT).await?;
        self.call(&mut client, &OPENINGS).await?;
        while self.random.below(ROUNDS_MAX) > 0 && self.wait_for_round().await {
            let commands = self.draw(&WRITES);
            if let Some(writer) = &mut self.writer {
                // Output that leaves too early does so while the write waits for its reply.
                let writing = writer.request(self.tag.as_bytes(), &commands);
                tokio::select! { biased; _ = writing => {}, ended = receive_all(&mut client) => return ended }
            }
            self.call(&mut client, &REQUESTS).await?;
        }
        Ok(())
    }

    /// A request may have any number of confirmations, so a PING marks their end.
    async fn call(&mut self, client: &mut Client, templates: &[&str]) -> io::Result<()> {
        client.send(&[self.draw(templates), self.draw(&["PING the-end"])].concat()).await?;
        loop {
            let output = client.receive().await?;
            if told(&output).contains("the-end") {
                return Ok(());
            }
            output
                .as_bytes()
                .filter(|it| it.contains(&b':'))
                .into_iter()
                .for_each(|key| self.last_key = key.into());
        }
    }

    fn draw(&mut self, templates: &[&str]) -> Vec<Words> {
        let commands = self.random.pick(templates).split(';');
        commands.map(|command| command.split(' ').map(|word| self.word(word)).collect()).collect()
    }

    fn word(&mut self, word: &str) -> Vec<u8> {
        match word {
            "$c" => format!("topic{{{}}}{}", self.tag, self.random.below(2)).into(),
            "$k" => format!("unnoted:{{{}}}heard{}", self.tag, self.random.below(2)).into(),
            "$n" => self.random.bits().to_string().into(),
            "$r" => self.last_key.clone(),
            _ => word.into(),
        }
    }
}

async fn receive_all(client: &mut Client) -> io::Result<()> {
    loop {
        client.receive().await?;
    }
}
