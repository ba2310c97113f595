//! The temporary key in which the target gets a value, so that no client sees a part of it under the real name.

use std::sync::LazyLock;

use seawall_base::hash_slot::{SLOT_COUNT, hash_slot};

use super::reading::PAGE_BYTES;
use super::steps::Step;
use crate::copy::error::{Error, Result};
use crate::copy::link::Link;
use crate::copy::plan::{BATCH_KEYS_MAX, key_title};
use crate::indexes::Words;
use crate::storage::spool::random_name;

/// Each page renews this TTL, so a copy that is killed leaves nothing for long.
const LIFETIME_MS: &str = "3600000";
/// These take the arguments of several steps at once.
const VARIADIC: [&str; 4] = ["HSET", "RPUSH", "SADD", "ZADD"];

/// For each slot, a number that has it as a hash tag. RENAME needs both names in one slot.
static TAGS: LazyLock<Vec<u32>> = LazyLock::new(|| {
    let (mut tags, mut missing) = (vec![0; SLOT_COUNT.into()], SLOT_COUNT);
    for number in 1..u32::MAX {
        let tag = &mut tags[usize::from(hash_slot(number.to_string().as_bytes()))];
        if *tag == 0 {
            (*tag, missing) = (number, missing - 1);
        }
        if missing == 0 {
            break;
        }
    }
    tags
});

pub struct Temporary<'a> {
    pub name: Vec<u8>,
    /// The name that it gets at the end.
    pub key: &'a [u8],
    title: String,
}

impl<'a> Temporary<'a> {
    pub fn new(key: &'a [u8], db: u64, link: &Link) -> Temporary<'a> {
        let tag = link.node.is_in_cluster().then(|| format!("{{{}}}", TAGS[usize::from(hash_slot(key))]));
        Temporary { name: (random_name() + &tag.unwrap_or_default()).into(), key, title: key_title(key, db) }
    }

    /// All replies are read before one of them fails, so that the connection can still remove the key.
    pub fn write(&self, link: &mut Link, page: Vec<Step>) -> Result<()> {
        let expiries = Vec::from_iter(page.iter().filter_map(expiry_step));
        let steps =
            merged(page).into_iter().chain(expiries).chain([Step::new("PEXPIRE", &[LIFETIME_MS.as_bytes()])]);
        let commands = Vec::from_iter(steps.map(|step| self.queue(link, step)));
        link.flush()?;
        let mut refusal = None;
        for command in commands {
            let reply = link.receive_any(|| self.request(command))?;
            refusal = refusal.or_else(|| Some(self.refusal(link, command, reply.as_error()?)));
        }
        refusal.map_or(Ok(()), Err)
    }

    /// Gives the key its TTL, and then its name.
    pub fn publish(&self, link: &mut Link, expiry_ms: Option<i64>) -> Result<()> {
        let timing = match expiry_ms {
            Some(time) => Step::new("PEXPIREAT", &[time.to_string().as_bytes()]),
            None => Step::new("PERSIST", &[]),
        };
        let command = self.queue(link, timing);
        link.flush().and_then(|()| link.receive(|| self.request(command)))?;
        let command = self.queue(link, Step::new("RENAME", &[self.key]));
        let reply = link.flush().and_then(|()| link.receive_any(|| self.request(command)))?;
        match reply.as_error() {
            // The value has expired, by its own TTL or by those of all its members.
            Some(b"ERR no such key") => self.unlink(link, self.key),
            Some(text) => Err(self.refusal(link, command, text)),
            None => Ok(()),
        }
    }

    pub fn remove(&self, link: &mut Link) -> Result<()> {
        self.unlink(link, &self.name)
    }

    fn unlink(&self, link: &mut Link, name: &[u8]) -> Result<()> {
        link.queue_write(&[b"UNLINK", name]);
        link.flush().and_then(|()| link.receive(|| self.request("UNLINK"))).map(drop)
    }

    /// Returns the step's command.
    fn queue(&self, link: &mut Link, step: Step) -> &'static str {
        let mut words: Words = step.command.split(' ').map(Into::into).collect();
        words.push(self.name.clone());
        words.extend(step.arguments);
        words.extend(step.idle_ms.into_iter().flat_map(|it| ["IDLE".into(), it.to_string().into()]));
        link.queue_plain_write(&words);
        step.command
    }

    fn request(&self, command: &str) -> String {
        format!("{command} for {}", self.title)
    }

    /// The reply to an unknown command quotes the arguments, which are data.
    fn refusal(&self, link: &Link, command: &str, text: &[u8]) -> Error {
        let text =
            if text.starts_with(b"ERR unknown command") { b"it does not know that command" } else { text };
        link.refusal(&self.request(command), text)
    }
}

fn expiry_step(step: &Step) -> Option<Step> {
    let (command, keyword) =
        if step.command == "HSET" { ("HPEXPIREAT", "FIELDS") } else { ("SPEXPIREAT", "MEMBERS") };
    Some(Step::new(
        command,
        &[step.expiry_ms?.to_string().as_bytes(), keyword.as_bytes(), b"1", step.member()?],
    ))
}

/// A scan of a small encoding gives all members at once, so a page may become several commands.
fn merged(page: Vec<Step>) -> Vec<Step> {
    let (mut all, mut bytes) = (Vec::<Step>::new(), 0);
    for step in page {
        bytes += step.bytes();
        let takes_more = |last: &&mut Step| {
            last.command == step.command && last.arguments.len() < 2 * BATCH_KEYS_MAX && bytes <= PAGE_BYTES
        };
        match all.last_mut().filter(takes_more).filter(|last| VARIADIC.contains(&last.command)) {
            Some(last) => last.arguments.extend(step.arguments),
            None => {
                bytes = step.bytes();
                all.push(step);
            }
        }
    }
    all
}
