//! The source or the target as one keyspace. The requests of a batch go to all its primaries before a reply is read.

use std::collections::{BTreeMap, BTreeSet};

use seawall_base::hash_slot::{SLOT_COUNT, hash_slot};
use seawall_base::protocol::client::Value;

use super::endpoint::Endpoint;
use super::error::{Error, Result, is_unreadable_payload};
use super::link::Link;
use super::plan::{BATCH_BYTES_MAX, Databases, Patterns, key_title};
use super::scan::Scan;
use super::status::Status;
use super::values::{Codec, Key, Stored};
use crate::deployment::history::continues;
use crate::deployment::{Node, in_parallel, owners};
use crate::rate::RateLimit;
use crate::replies::printable;

/// The size that the values of a database are taken to have before one was read.
const VALUE_BYTES: usize = 256 << 10;

/// A key with the state that it is to get.
pub type Update<'a> = (&'a [u8], Option<&'a Stored>);

/// What has become of a batch of updates.
#[derive(Default)]
pub struct Written<'a> {
    pub restored: u64,
    pub deleted: u64,
    /// The keys whose payloads the server cannot read, each with the refusal.
    pub unreadable: Vec<(&'a [u8], String)>,
}

pub struct Side {
    pub endpoint: Endpoint,
    pub links: Vec<Link>,
    /// Scans and reports of changes give only these keys, so the copy neither reads nor writes any other.
    pub patterns: Patterns,
    pub rate: RateLimit,
    /// The index of the link for each slot.
    owners: Vec<usize>,
    /// For each database, the largest of the values that were read lately.
    value_bytes: BTreeMap<u64, usize>,
}

impl Side {
    pub fn new(endpoint: Endpoint, patterns: Patterns, rate: RateLimit) -> Side {
        let (links, value_bytes) = Default::default();
        Side { endpoint, patterns, rate, links, value_bytes, owners: vec![0; SLOT_COUNT.into()] }
    }

    /// Connects to the present primaries. They are used after [`Side::adopt`].
    pub fn open(&mut self) -> Result<Vec<Link>> {
        let nodes = self.find_primaries()?;
        let opened = in_parallel(&nodes, |node| Link::open(&self.endpoint, node));
        let mut links = opened.into_iter().collect::<Result<Vec<Link>>>()?;
        refresh(&mut links).map(|()| links)
    }

    fn find_primaries(&mut self) -> Result<Vec<Node>> {
        self.endpoint.find_primaries(self.links.iter().map(Link::answered_at).min())
    }

    pub fn adopt(&mut self, mut links: Vec<Link>) {
        self.owners.fill(0);
        for (index, link) in links.iter_mut().enumerate() {
            self.links.iter().for_each(|earlier| link.resume(earlier));
            let slots = link.node.myself().into_iter().flat_map(|own| own.slots.iter().cloned().flatten());
            slots.for_each(|slot| self.owners[usize::from(slot)] = index);
        }
        self.links = links;
    }

    /// The address of an earlier node whose writes none of these primaries has in full.
    pub fn discontinued(&self, links: &[Link]) -> Option<&str> {
        let first =
            self.endpoint.first().filter(|_| self.links.is_empty()).into_iter().flat_map(owners::holders);
        let mut earlier =
            first.map(|it| (it, &it.info)).chain(self.links.iter().map(|it| (&it.node, &it.status.0)));
        let now = links.iter().map(|it| &it.status.0).chain(self.endpoint.drained.iter().map(|it| &it.info));
        earlier.find(|(_, then)| !now.clone().any(|now| continues(then, now))).map(|(it, _)| &*it.address)
    }

    /// Asks the whole deployment, since a primary that is cut off does not know that it was replaced.
    pub fn check_same_primaries(&mut self) -> Result<()> {
        let now = self.find_primaries()?;
        match self.links.iter().find(|it| !now.iter().any(|node| node.is_same(&it.node))) {
            Some(link) => Err(Error::Interrupted(format!("{} is no longer the primary.", link.title))),
            None => self.refresh(),
        }
    }

    pub fn refresh(&mut self) -> Result<()> {
        refresh(&mut self.links)
    }

    pub fn refresh_owners<'a>(&mut self, keys: impl Iterator<Item = &'a [u8]>) -> Result<()> {
        let owners: BTreeSet<usize> = keys.map(|key| self.owner(key)).collect();
        owners.iter().try_for_each(|index| self.links[*index].request_status())?;
        owners.iter().try_for_each(|index| self.links[*index].check_status())
    }

    pub fn statuses(&self) -> Vec<Status> {
        self.links.iter().map(|link| link.status.clone()).collect()
    }

    /// The earliest time of its primaries.
    pub fn now_ms(&self) -> i64 {
        self.links.iter().map(Link::now_ms).min().unwrap_or(0)
    }

    pub fn databases(&self) -> Databases {
        let with_keys = self.links.iter().flat_map(|link| link.status.databases().into_keys()).collect();
        Databases { named: self.endpoint.database, with_keys }
    }

    /// The keys in these databases, by the last INFO.
    pub fn key_count(&self, databases: impl Iterator<Item = u64>) -> u64 {
        let wanted = BTreeSet::from_iter(databases);
        let each =
            self.links.iter().flat_map(|link| link.status.databases()).filter(|(db, _)| wanted.contains(db));
        each.map(|(_, count)| count.all).sum()
    }

    /// The index of the link that has a key.
    pub fn owner(&self, key: &[u8]) -> usize {
        if self.links.len() == 1 { 0 } else { self.owners[usize::from(hash_slot(key))] }
    }

    pub fn link_of(&mut self, key: &[u8]) -> &mut Link {
        let owner = self.owner(key);
        &mut self.links[owner]
    }

    /// Returns whether the deployment has this database.
    fn select(&mut self, db: u64) -> Result<bool> {
        self.links.iter_mut().try_fold(true, |all, link| Ok(link.select(db)? && all))
    }

    pub fn require_database(&mut self, db: u64) -> Result<()> {
        let why = |name| {
            format!(
                "The {name} has no database {db}. To copy one database into another, name both in URLs, as in \
             redis://SOURCE/1 redis://TARGET/0."
            )
        };
        if self.select(db)? { Ok(()) } else { Err(Error::Fatal(why(self.endpoint.name))) }
    }

    pub fn flush(&mut self) -> Result<()> {
        self.links.iter_mut().try_for_each(Link::flush)
    }

    /// The next keys, or `None` at the end. Leftovers in a slot of another node are left out: no client can read them.
    pub fn scan(&mut self, db: u64, scan: &mut Scan) -> Result<Option<Vec<Key>>> {
        if scan.link == self.links.len() || !self.select(db)? {
            return Ok(None);
        }
        let index = scan.link;
        let mut keys = scan.next(&self.endpoint, &mut self.links[index], db)?;
        scan.page_keys = keys.len();
        self.rate.pace(keys.iter().map(Vec::len).sum());
        keys.retain(|key| self.owner(key) == index && self.patterns.select(key));
        Ok(Some(keys))
    }

    /// Counts the selected keys, until there are `enough`. Asks SCAN, since the INFO of a proxy may count only some.
    pub fn scan_count(&mut self, databases: impl Iterator<Item = u64>, enough: u64) -> Result<u64> {
        let mut count = 0;
        for db in databases {
            let mut scan = Scan::default();
            while count < enough
                && let Some(keys) = self.scan(db, &mut scan)?
            {
                count += keys.len() as u64;
            }
        }
        Ok(count)
    }

    /// How many values can be read at once without evictions.
    pub fn fitting_keys(&self, db: u64) -> usize {
        let bytes = self.value_bytes.get(&db).copied().unwrap_or(VALUE_BYTES);
        let holders = self.links.iter().filter(|it| it.status.0.key_count(db).all > 0);
        holders.map(|it| it.status.fitting_replies(bytes)).min().unwrap_or(usize::MAX)
    }

    pub fn evicted_keys(&self) -> u64 {
        self.links.iter().map(|it| it.evicted_keys).sum()
    }

    /// The state of the first keys: of at least one, and of no more than fit into a batch.
    pub fn read<K: AsRef<[u8]>>(&mut self, db: u64, keys: &[K]) -> Result<Vec<Option<Stored>>> {
        if !self.select(db)? {
            return Ok(vec![None; keys.len()]);
        }
        let keys = &keys[..keys.len().min(self.fitting_keys(db))];
        keys.iter().map(K::as_ref).for_each(|key| self.link_of(key).queue_read(key));
        self.flush()?;
        let (mut all, mut bytes) = (Vec::with_capacity(keys.len()), 0);
        for key in keys.iter().map(K::as_ref) {
            let stored = self.link_of(key).receive_stored(|| key_title(key, db))?;
            if bytes < BATCH_BYTES_MAX {
                bytes += stored.as_ref().map_or(0, |it| it.payload.len());
                all.push(stored);
            }
        }
        if let Some(largest) = all.iter().flatten().map(|it| it.payload.len()).max() {
            let lately = self.value_bytes.entry(db).or_insert(VALUE_BYTES);
            *lately = largest.max(*lately / 4 * 3);
        }
        Ok(all)
    }

    pub fn read_one(&mut self, db: u64, key: &[u8]) -> Result<Option<Stored>> {
        Ok(self.read(db, &[key])?.pop().flatten())
    }

    /// What TYPE says of the keys that a scan of this database has just given.
    pub fn types(&mut self, db: u64, keys: &[Key]) -> Result<Vec<String>> {
        keys.iter().for_each(|key| self.link_of(key).queue(&[b"TYPE", &key[..]]));
        self.flush()?;
        let replies =
            keys.iter().map(|key| self.link_of(key).receive(|| format!("TYPE of {}", key_title(key, db))));
        replies.map(|reply| Ok(printable(reply?.as_bytes().unwrap_or_default()))).collect()
    }

    /// Those of the keys that do not exist.
    pub fn absent(&mut self, db: u64, keys: Vec<Key>) -> Result<Vec<Key>> {
        if !self.select(db)? {
            return Ok(keys);
        }
        keys.iter().for_each(|key| self.link_of(key).queue_expiry(key));
        self.flush()?;
        let mut absent = Vec::new();
        for key in keys {
            if self.link_of(&key).receive_expiry(|| key_title(&key, db))?.is_none() {
                absent.push(key);
            }
        }
        Ok(absent)
    }

    pub fn write<'a>(&mut self, db: u64, updates: &[Update<'a>], codec: &Codec) -> Result<Written<'a>> {
        self.require_database(db)?;
        updates.iter().for_each(|update| self.queue_update(*update, codec));
        self.flush()?;
        let mut written = Written::default();
        for (key, stored) in updates {
            let (link, command) = (self.link_of(key), if stored.is_some() { "RESTORE" } else { "UNLINK" });
            let request = || format!("{command} of {}", key_title(key, db));
            match link.receive_any(request)? {
                Value::Error(text) => match link.refusal(&request(), &text) {
                    Error::Fatal(why) if is_unreadable_payload(&text) => written.unreadable.push((key, why)),
                    error => return Err(error),
                },
                Value::Integer(count) => written.deleted += u64::from(count == 1),
                reply => written.restored += u64::from(reply.is_ok()),
            }
        }
        Ok(written)
    }

    fn queue_update(&mut self, (key, stored): Update<'_>, codec: &Codec) {
        let link = self.link_of(key);
        let Some(stored) = stored else { return link.queue_write(&[b"UNLINK", key]) };
        let (expiry, payload) =
            (stored.expiry_ms.unwrap_or(0).to_string(), codec.payload_for(stored, link.format));
        link.queue_write(&[b"RESTORE", key, expiry.as_bytes(), &payload, b"REPLACE", b"ABSTTL"]);
    }
}

fn refresh(links: &mut [Link]) -> Result<()> {
    links.iter_mut().try_for_each(Link::request_status)?;
    links.iter_mut().try_for_each(Link::check_status)
}
