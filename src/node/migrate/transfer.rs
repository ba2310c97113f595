//! One MIGRATE, from the lock on its keys to its reply.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::{begin_argument, encode, encode_argument, encode_count};
use seawall_base::{sometimes, tuned};
use seawall_data::dump::Dumping;
use seawall_engine::activity::Activity;
use seawall_engine::session::SessionHandle;
use seawall_engine::{Cargo, Failure, Migration};
use seawall_runtime::Runtime;

use crate::clock::now;
use crate::gate;
use crate::peer::{Connection, Peer};
use crate::shared::Shared;

/// How often it is checked whether another migration, or a snapshot, still uses a key.
const POLL: Duration = Duration::from_millis(2);
/// Requests are collected up to this size. The timeout applies to each such portion.
const PORTION_BYTES: usize = 64 << 10;
/// How often a key that keeps changing is sent.
const ROUNDS_MAX: usize = 8;

const CONNECTING: Failure = Failure::fixed("IOERR error or timeout connecting to the client");
const WRITING: Failure = Failure::fixed("IOERR error or timeout writing to target instance");
const READING: Failure = Failure::fixed("IOERR error or timeout reading to target instance");
const DEPOSED: Failure = Failure::fixed("READONLY This member is no longer the primary");
const BEING_WRITTEN: Failure = Failure::fixed("TRYAGAIN A module is still writing to a key");
const RESTLESS: Failure =
    Failure::fixed("ERR A key keeps changing, and the target has an outdated copy. Try again with REPLACE");

/// Does a migration.
pub(crate) async fn run<R: Runtime>(
    shared: &Rc<Shared<R>>,
    migration: &Migration,
    client: SessionHandle,
) -> Result<(), Failure> {
    while !shared.engine.borrow_mut().begin_migration(migration, now::<R>()) {
        R::sleep(POLL).await;
        shared.wait_for(Activity::MigrationStart).await;
    }
    let result = move_locked(shared, migration, client).await;
    sometimes!("migrate: fails", result.is_err());
    shared.engine.borrow_mut().end_migration(migration);
    shared.engine.borrow_mut().migrations.cached_sockets = shared.targets.borrow_mut().close_idle(R::now());
    shared.deliver();
    result
}

/// A write that a module's thread commits after its key has left would be lost. The lock keeps new writers away.
async fn move_locked<R: Runtime>(
    shared: &Rc<Shared<R>>,
    migration: &Migration,
    client: SessionHandle,
) -> Result<(), Failure> {
    let begun = R::now();
    while shared.engine.borrow().hosting.is_being_written(migration.db, &migration.keys) {
        if R::now() - begun >= migration.timeout {
            return Err(BEING_WRITTEN);
        }
        R::sleep(POLL).await;
    }
    gate::wait_for_group(shared).await.then_some(()).ok_or(DEPOSED)?;
    connect_and_move(shared, migration, client).await
}

async fn connect_and_move<R: Runtime>(
    shared: &Shared<R>,
    migration: &Migration,
    client: SessionHandle,
) -> Result<(), Failure> {
    let kept = shared.targets.borrow_mut().take(migration).filter(Connection::is_idle);
    if let Some(connection) = kept
        && let Some(result) = Transfer::new(shared, migration, client, connection).try_kept().await
    {
        return result;
    }
    let mut transfer = Transfer::new(shared, migration, client, connect(shared, migration).await?);
    transfer.move_all().await?;
    transfer.end()
}

/// Opens a connection that is authenticated and has the database selected.
pub(crate) async fn connect<R: Runtime>(
    shared: &Shared<R>,
    migration: &Migration,
) -> Result<Connection<R>, Failure> {
    let mut connection = log_in(shared, migration).await?;
    accepted(connection.ask(&["SELECT", &migration.target_db.to_string()]).await)??;
    Ok(connection)
}

/// Opens a connection that is authenticated.
async fn log_in<R: Runtime>(shared: &Shared<R>, migration: &Migration) -> Result<Connection<R>, Failure> {
    let uses_tls = shared.engine.borrow().uses_tls_to_shards();
    log_in_with(shared, migration, uses_tls).await
}

pub(crate) async fn log_in_with<R: Runtime>(
    shared: &Shared<R>,
    migration: &Migration,
    uses_tls: bool,
) -> Result<Connection<R>, Failure> {
    let (host, port) = migration.target.clone();
    let timeout = migration.timeout;
    let source = shared.engine.borrow().config.bind_source_addr.clone();
    let dialler = shared.tls.dialler(uses_tls);
    let peer = Peer { host, port, source, known: None, timeout, dialler };
    let opened = R::timeout(timeout, peer.connect::<R>()).await;
    let mut connection = opened.flatten().map_err(|_| CONNECTING)?;
    authenticate(&mut connection, migration).await?;
    Ok(connection)
}

async fn authenticate<R: Runtime>(
    connection: &mut Connection<R>,
    migration: &Migration,
) -> Result<(), Failure> {
    if migration.credentials.is_empty() {
        return Ok(());
    }
    accepted(connection.ask(&[&[b"AUTH".to_vec()], &migration.credentials[..]].concat()).await)?
}

/// The outer error is that of the connection, the inner one that of the target.
fn accepted(reply: io::Result<Vec<u8>>) -> Result<Result<(), Failure>, Failure> {
    match reply.map_err(|_| READING)?.split_first() {
        Some((b'+' | b':', _)) => Ok(Ok(())),
        Some((b'-', error)) => {
            Ok(Err(Failure::new([b"ERR Target instance replied with error: ", error].concat())))
        }
        _ => Err(READING),
    }
}

struct Transfer<'a, R: Runtime> {
    shared: &'a Shared<R>,
    migration: &'a Migration,
    client: SessionHandle,
    connection: Connection<R>,
    unsent: Vec<u8>,
    /// The first error about one key. The other keys are moved all the same.
    refusal: Option<Failure>,
    /// Whether the target has replied to any key.
    has_reply: bool,
}

/// A key whose replies have yet to be read.
struct Sent<'a> {
    key: &'a [u8],
    requests: usize,
}

/// The value of a key, for RESTORE.
struct Payload {
    pieces: Vec<Vec<u8>>,
    expiry_ms: Option<i64>,
}

enum Dumped {
    Payload(Payload),
    Missing,
    OverBudget,
}

impl<'a, R: Runtime> Transfer<'a, R> {
    fn new(
        shared: &'a Shared<R>,
        migration: &'a Migration,
        client: SessionHandle,
        connection: Connection<R>,
    ) -> Self {
        Transfer {
            shared,
            migration,
            client,
            connection,
            unsent: Vec::new(),
            refusal: None,
            has_reply: false,
        }
    }

    /// Uses the connection of an earlier migration. `None` if that turns out to be dead, as after a power loss of the
    /// target. As in Redis, a new connection is tried then, but not after a timeout.
    async fn try_kept(mut self) -> Option<Result<(), Failure>> {
        let began = R::now();
        // The password may have changed since.
        let moved = async {
            authenticate(&mut self.connection, self.migration).await?;
            self.move_all().await
        };
        let Err(failure) = moved.await else { return Some(self.end()) };
        let is_dead =
            failure.code() == "IOERR" && !self.has_reply && R::now() - began < self.migration.timeout;
        sometimes!("migrate: kept connection is dead", is_dead);
        (!is_dead).then_some(Err(failure))
    }

    /// Keeps the connection for the next migration.
    fn end(self) -> Result<(), Failure> {
        self.shared.targets.borrow_mut().keep(self.migration, self.connection);
        self.refusal.map_or(Ok(()), Err)
    }

    async fn move_all(&mut self) -> Result<(), Failure> {
        let mut keys: Vec<&[u8]> = self.migration.keys.iter().map(Vec::as_slice).collect();
        for round in 0..ROUNDS_MAX {
            let sent = self.send_all(keys, round > 0).await?;
            sometimes!("migrate: keys are sent");
            keys = self.read_replies(sent).await?;
            if keys.is_empty() {
                return Ok(());
            }
        }
        Err(RESTLESS)
    }

    async fn send_all(&mut self, keys: Vec<&'a [u8]>, is_again: bool) -> Result<Vec<Sent<'a>>, Failure> {
        let mut sent = Vec::new();
        for key in keys {
            let requests = match self.dump(key).await? {
                Dumped::Payload(payload) => self.send_restore(key, payload, is_again).await.map(|()| 1)?,
                // This takes back a key that was deleted here after it had been sent.
                Dumped::Missing if is_again => self.send_asking(&[b"DEL", key]),
                Dumped::Missing => continue,
                Dumped::OverBudget => {
                    self.refusal.get_or_insert(Failure::OVER_BUDGET);
                    continue;
                }
            };
            sent.push(Sent { key, requests });
        }
        self.flush().await.map(|()| sent)
    }

    /// Returns the keys that have changed meanwhile.
    async fn read_replies(&mut self, sent: Vec<Sent<'a>>) -> Result<Vec<&'a [u8]>, Failure> {
        let (mut changed, mut blessed) = (Vec::new(), Vec::new());
        for Sent { key, requests } in sent {
            let mut reply = Ok(());
            for _ in 0..requests {
                reply = accepted(self.connection.line().await)?;
                self.has_reply = true;
            }
            match reply {
                Err(refusal) => _ = self.refusal.get_or_insert(refusal),
                Ok(()) if self.is_blessed(key) => blessed.push(key),
                Ok(()) if self.complete(key).await? => {}
                Ok(()) => changed.push(key),
            }
        }
        self.bless(&blessed).await?;
        for key in blessed {
            changed.extend((!self.complete(key).await?).then_some(key));
        }
        Ok(changed)
    }

    fn is_blessed(&self, key: &[u8]) -> bool {
        self.shared.engine.borrow().keyspace.databases[self.migration.db].is_blessed(key)
    }

    /// Protects keys from eviction that the target has accepted, since no payload says so. It may lack BLESS, so its errors
    /// are ignored.
    async fn bless(&mut self, keys: &[&[u8]]) -> Result<(), Failure> {
        let requests: usize =
            keys.iter().map(|key| self.send_asking(&[b"BLESS", b"SET", key, b"NO-EVICT"])).sum();
        self.flush().await?;
        for _ in 0..requests {
            _ = accepted(self.connection.line().await)?;
        }
        Ok(())
    }

    /// Deletes a key that the target has, unless it is only copied. False if it has changed, and must be sent again.
    async fn complete(&self, key: &[u8]) -> Result<bool, Failure> {
        if self.migration.copies {
            return Ok(true);
        }
        self.wait_for_turn().await?;
        Ok(self.shared.engine.borrow_mut().note_migrated(self.client, self.migration.db, key, now::<R>()))
    }

    async fn wait_for_turn(&self) -> Result<(), Failure> {
        let step = self.shared.engine.borrow().migration_step();
        self.shared.wait_for(step).await;
        self.shared.engine.borrow().check_migration()
    }

    async fn dump(&self, key: &[u8]) -> Result<Dumped, Failure> {
        let (engine, deadline) = (&self.shared.engine, R::now() + self.migration.timeout);
        let (key, bytes_max) = ((self.migration.db, key), engine.borrow().payload_bytes_max());
        loop {
            self.wait_for_turn().await?;
            if !engine.borrow_mut().has_value_of(self.client, key.0, key.1) {
                self.shared.pause_for_disk(self.client).await;
                continue;
            }
            let cargo = engine.borrow_mut().cargo_within(key, R::now() < deadline, bytes_max, now::<R>());
            match cargo {
                None => return Ok(Dumped::OverBudget),
                Some(Cargo::Missing) => return Ok(Dumped::Missing),
                Some(Cargo::Busy) => R::sleep(POLL).await,
                Some(Cargo::Whole(payload, expiry_ms)) => {
                    return Ok(Dumped::Payload(Payload { pieces: vec![payload], expiry_ms }));
                }
                Some(Cargo::Large(dumping, expiry_ms)) => {
                    sometimes!("migrate: value is dumped in slices");
                    return Ok(finish::<R>(*dumping, expiry_ms, bytes_max).await);
                }
            }
        }
    }

    async fn send_restore(
        &mut self,
        key: &[u8],
        Payload { pieces, expiry_ms }: Payload,
        is_again: bool,
    ) -> Result<(), Failure> {
        let replaces = self.migration.replaces || is_again;
        let name: &[u8] = if self.is_in_cluster() { b"RESTORE-ASKING" } else { b"RESTORE" };
        let ttl_ms = expiry_ms.map_or(0, |at_ms| (at_ms - R::wall_clock().millis()).max(1)).to_string();
        encode_count(&mut self.unsent, 4 + usize::from(replaces));
        [name, key, ttl_ms.as_bytes()].iter().for_each(|word| encode_argument(&mut self.unsent, word));
        self.send_argument(pieces).await?;
        if replaces {
            encode_argument(&mut self.unsent, b"REPLACE");
        }
        Ok(())
    }

    async fn send_argument(&mut self, pieces: Vec<Vec<u8>>) -> Result<(), Failure> {
        begin_argument(&mut self.unsent, pieces.iter().map(Vec::len).sum());
        for piece in pieces {
            for portion in piece.chunks(PORTION_BYTES) {
                self.unsent.extend_from_slice(portion);
                if self.unsent.len() >= tuned!(PORTION_BYTES, 1..=512) {
                    self.flush().await?;
                    R::yield_now().await;
                }
            }
        }
        self.unsent.extend_from_slice(b"\r\n");
        Ok(())
    }

    /// Sends a command for a key whose slot the target may still be importing. Returns the number of requests.
    fn send_asking(&mut self, command: &[&[u8]]) -> usize {
        if self.is_in_cluster() {
            encode(&mut self.unsent, &[b"ASKING"]);
        }
        encode(&mut self.unsent, command);
        1 + usize::from(self.is_in_cluster())
    }

    async fn flush(&mut self) -> Result<(), Failure> {
        for portion in self.unsent.chunks(PORTION_BYTES) {
            self.connection.send(portion).await.map_err(|_| WRITING)?;
        }
        self.unsent.clear();
        Ok(())
    }

    fn is_in_cluster(&self) -> bool {
        self.shared.engine.borrow().cluster.is_some()
    }
}

async fn finish<R: Runtime>(mut dumping: Dumping, expiry_ms: Option<i64>, bytes_max: usize) -> Dumped {
    loop {
        match dumping.step() {
            _ if dumping.payload_bytes() > bytes_max => return Dumped::OverBudget,
            Some(pieces) => return Dumped::Payload(Payload { pieces, expiry_ms }),
            None => R::yield_between_slices().await,
        }
    }
}
