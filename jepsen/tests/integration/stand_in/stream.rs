//! Streams of the stand-in. Each has one group from the start.

use seawall_base::protocol::reply::Reply;

#[derive(Clone, Debug, Default)]
pub struct Stream {
    /// Entries by their number. The first one has the ID 1-0, the next one 2-0.
    entries: Vec<(u64, Vec<u8>)>,
    last: u64,
    delivered: u64,
    pending: Vec<u64>,
}

impl Stream {
    pub fn carry_out(&mut self, words: &[Vec<u8>], reply: &mut Reply) {
        match &words[0][..] {
            b"XADD" => {
                self.last += 1;
                self.entries.push((self.last, words[4].clone()));
                reply.bulk(&name(self.last));
            }
            b"XREADGROUP" => self.deliver(&words[7], reply),
            b"XACK" => {
                let before = self.pending.len();
                self.pending.retain(|id| name(*id) != words[3]);
                reply.integer((before - self.pending.len()) as i64);
            }
            b"XRANGE" => {
                reply.array(self.entries.len());
                self.entries.iter().for_each(|entry| show(entry, reply));
            }
            b"XPENDING" => {
                reply.array(self.pending.len());
                for id in &self.pending {
                    reply.array(1);
                    reply.bulk(&name(*id));
                }
            }
            _ => {
                reply.array(1);
                reply.array(2);
                reply.bulk(b"last-delivered-id");
                reply.bulk(&name(self.delivered));
            }
        }
    }

    fn deliver(&mut self, key: &[u8], reply: &mut Reply) {
        let Some(entry) = self.entries.iter().find(|(id, _)| *id > self.delivered) else {
            return reply.null_array();
        };
        self.delivered = entry.0;
        self.pending.push(entry.0);
        reply.array(1);
        reply.array(2);
        reply.bulk(key);
        reply.array(1);
        show(entry, reply);
    }
}

fn show((id, text): &(u64, Vec<u8>), reply: &mut Reply) {
    reply.array(2);
    reply.bulk(&name(*id));
    reply.array(2);
    reply.bulk(b"n");
    reply.bulk(text);
}

fn name(id: u64) -> Vec<u8> {
    format!("{id}-0").into_bytes()
}
