//! The end of a link at which a peer reads from this server. It sends batches and merges, and gets acknowledgements.

use seawall_base::time::Now;
use seawall_regions::links::{ACK_BYTES_MAX, Ended, Message, Sender};

use super::holding::retry_readers;
use super::links::{Link, NO_PRIMARY, Turn, local};
use super::state::{RegionState, Unfinished};
use crate::Engine;
use crate::clients::client::SessionHandle;

/// A link on which a peer reads. Its connection stays a client, so CLIENT KILL and ACL DELUSER end it.
pub struct Outgoing {
    sender: Sender,
    writer: u64,
    client: SessionHandle,
}

impl Outgoing {
    /// The link that a client has just asked for. `None` unless its last request was REGION SYNC, and an error if this
    /// server has lost its role since.
    pub fn take(engine: &mut Engine, client: SessionHandle) -> Option<Result<Outgoing, Ended>> {
        let commands = engine.sessions[client].commands;
        let Unfinished::Sync { peer, is_extended } =
            engine.regions.as_mut()?.take_unfinished(client, commands)?
        else {
            return None;
        };
        // A merge compares cells by their hashes. With a secret seed, no client can make two of them collide.
        let seed = engine.secret_random();
        Some(match &mut RegionState::of(engine).peers {
            Some(peers) => {
                let sender = Sender::new(&peer, peers, seed);
                Ok(Outgoing {
                    writer: peers.writer,
                    sender: if is_extended { sender.extended() } else { sender },
                    client,
                })
            }
            None => Err(NO_PRIMARY.into()),
        })
    }
}

impl Link for Outgoing {
    const SENDS_BATCHES: bool = true;

    fn turn(
        &mut self,
        engine: &mut Engine,
        input: &[u8],
        (out, has_room): (&mut Vec<u8>, bool),
        now: Now,
    ) -> Result<Turn, Ended> {
        let session = &mut engine.sessions[self.client];
        if session.closing.is_some() {
            return Err("its client was closed".into());
        }
        // The peer sends no more requests, and `timeout` would close it as idle.
        session.active = now;
        engine.background.compression.close_if_many(&mut engine.keyspace);
        let (local, mut used_bytes) = (&mut local(engine, self.writer, false, now)?, 0);
        while let Some((message, length)) = Message::parse(&input[used_bytes..], ACK_BYTES_MAX)? {
            self.sender.on_message(message, local, out)?;
            used_bytes += length;
        }
        let has_more = has_room && self.sender.step(local, out)?;
        wake_confirmed(engine);
        retry_readers(engine, false, now);
        Ok(Turn {
            used_bytes,
            has_more,
            is_paused: false,
            waits_for_news: false,
            is_merging: !self.sender.is_streaming(),
        })
    }

    fn id(&self) -> (u64, u64) {
        (self.writer, self.sender.link)
    }
}

impl RegionState {
    /// Has the peers asked for their acknowledgements.
    pub(super) fn want_acks(&mut self) {
        self.peers.iter_mut().for_each(|peers| peers.want_acks());
        self.has_news = true;
    }

    /// The clients whose REGION WAIT has its answer: enough peers have acknowledged their writes.
    fn confirmed_clients(&self) -> Vec<SessionHandle> {
        let Some(all) = &self.peers else { return Vec::new() };
        let is_confirmed = |request: &Unfinished| match request {
            Unfinished::Wait { vector, peers, .. } => all.count_having(vector) >= *peers,
            Unfinished::Flush { .. } | Unfinished::Sync { .. } => false,
        };
        self.requests.iter().filter(|(_, (_, it))| is_confirmed(it)).map(|(client, _)| *client).collect()
    }
}

pub(super) fn wake_confirmed(engine: &mut Engine) {
    for client in RegionState::of(engine).confirmed_clients() {
        if engine.sessions[client].waiting {
            engine.wake(client);
        }
    }
}
