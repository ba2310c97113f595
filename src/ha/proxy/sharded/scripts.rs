//! The scripts that a client has sent. A library that has sent one takes it for known, although only one shard has it.

use std::collections::BTreeMap;

use seawall_base::protocol::client::encode;
use seawall_base::protocol::request::{Batch, Limits, Parser};
use seawall_base::sometimes;

use super::route::ScriptUse;
use crate::proxy::slots::Shard;

/// Beyond this a client gets NOSCRIPT at a second shard, as it does without a proxy.
const KEPT_BYTES_MAX: usize = 4 << 20;

#[derive(Debug, Default)]
pub(super) struct SentScripts {
    /// By SHA-1: the text, and the shards that have got it.
    all: BTreeMap<Vec<u8>, (Vec<u8>, Vec<Shard>)>,
    bytes: usize,
}

impl SentScripts {
    /// Notes a request that goes to a shard. Returns an EVAL in its place, if the shard may lack its script.
    pub fn on_request(&mut self, script: &ScriptUse, request: &[u8], shard: Shard) -> Option<Vec<u8>> {
        match script {
            ScriptUse::Sends(sha) if !self.all.contains_key(sha) => self.keep(sha, request, shard),
            ScriptUse::Sends(_) => {}
            ScriptUse::Flushes => *self = SentScripts::default(),
            ScriptUse::Names(sha) => {
                let (text, shards) = self.all.get_mut(sha).filter(|(_, shards)| !shards.contains(&shard))?;
                sometimes!("proxy: script is sent to another shard");
                shards.push(shard);
                return as_eval(request, text);
            }
        }
        None
    }

    fn keep(&mut self, sha: &[u8], request: &[u8], shard: Shard) {
        let mut words = words(request).into_iter();
        let is_load = words.next().is_some_and(|name| name.eq_ignore_ascii_case(b"script"));
        let text = words.nth(is_load.into()).unwrap_or_default();
        let bytes = sha.len() + text.len() + 2 * size_of::<(Vec<u8>, Vec<u8>, Vec<Shard>)>();
        if self.bytes + bytes <= KEPT_BYTES_MAX {
            self.bytes += bytes;
            self.all.insert(sha.to_vec(), (text, vec![shard]));
        }
    }

    /// Requests were redirected, so a shard may have run none of those that it has got.
    pub fn forget_shards(&mut self) {
        self.all.values_mut().for_each(|(_, shards)| shards.clear());
    }

    pub fn memory_bytes(&self) -> usize {
        self.bytes
    }
}

fn as_eval(request: &[u8], text: &[u8]) -> Option<Vec<u8>> {
    let (mut words, mut eval) = (words(request), Vec::new());
    let name: &[u8] = if words.first()?.eq_ignore_ascii_case(b"evalsha_ro") { b"EVAL_RO" } else { b"EVAL" };
    words.splice(..words.len().min(2), [name.to_vec(), text.to_vec()]);
    encode(&mut eval, &words);
    Some(eval)
}

fn words(request: &[u8]) -> Vec<Vec<u8>> {
    let (limits, mut batch) =
        (Limits { bulk_bytes_max: request.len(), authenticated: true }, Batch::default());
    Parser::default().parse(request, &limits, 1, &mut batch);
    batch.iter(request).flat_map(|request| request.iter()).map(<[u8]>::to_vec).collect()
}
