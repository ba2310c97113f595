//! DUMP and RESTORE: a value as a payload that a client can carry to another server.

use seawall_base::text::number::parse_i64;
use seawall_data::dump::{self, Loaded, footer};
use seawall_data::flex::type_name;
use seawall_data::keyspace::{Access, Entry, Key};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::host;
use seawall_engine::key_flags::{ACCESS, OW, RO, UPDATE};
use seawall_engine::module::Arrival;
use seawall_engine::persistence::insert;
use seawall_engine::{Call, Class, Failure, LookupFlags};

use crate::newer::tell_replicas_if_known;

pub(super) const DUMP: Command = Command {
    name: "dump",
    arity: 2,
    flags: &[Flag::ReadOnly],
    group: Group::Generic,
    categories: &[Category::Keyspace],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    since: "2.6.0",
    summary: "Returns the serialized value of a key, for RESTORE.",
    complexity: "O(N) with the size of the value in bytes",
    syntax: "key",
    tips: &["nondeterministic_output"],
    handler: |call| call.reply_payload(&call.key(1)),
    ..Command::DEFAULT
};

pub(super) const RESTORE: Command = Command {
    name: "restore",
    arity: -4,
    flags: &[Flag::Write, Flag::DenyOom, Flag::Restores],
    group: Group::Generic,
    categories: &[Category::Keyspace, Category::Dangerous],
    keys: &[KeySpec::one(1, &[OW, UPDATE])],
    since: "2.6.0",
    summary: "Creates a key from a value that DUMP has serialized.",
    complexity: "O(N) with the size of the value in bytes, O(N log N) for sorted sets",
    syntax: "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]",
    handler: restore,
    ..Command::DEFAULT
};

pub(super) const RESTORE_ASKING: Command = Command {
    name: "restore-asking",
    flags: &[Flag::Write, Flag::DenyOom, Flag::Restores, Flag::Asking],
    group: Group::Server,
    since: "3.0.0",
    summary: "Restores a key into a hash slot that this node is importing (internal command).",
    ..RESTORE
};

/// The index of the first option of RESTORE. The constants below are indexes of arguments too.
const OPTIONS: usize = 4;
const TTL: usize = 2;
const PAYLOAD: usize = 3;

/// The options of RESTORE.
#[derive(Default)]
struct Options {
    replace: bool,
    /// ABSTTL: the TTL argument is a Unix time in milliseconds, not a distance from now.
    absolute: bool,
    idle_seconds: Option<i64>,
    frequency: Option<u8>,
}

fn restore(call: &mut Call<'_>) -> Result<(), Failure> {
    let restoring = call.take_restoring();
    let options = Options::parse(call)?;
    let key = call.key(1);
    if !options.replace && call.lookup(&key, LookupFlags::NONE).0.is_some() {
        call.note_access(&key);
        return Err(Failure::fixed("BUSYKEY Target key name already exists."));
    }
    let expiry_ms = expiry_ms(call, options.absolute)?;
    let loaded = call.restored_value(restoring)?;
    call.check_type_for_region(&loaded)?;
    let place = (call.db_index(), key.bytes);
    let loaded = host::read(call.engine, place, loaded).map_err(|_| Failure::fixed("ERR Bad data format"))?;
    let (removed, is_blessed) = call.remove_to_replace(&key);
    let old_type = removed.as_ref().map(|old| type_name(old.entry()));
    call.engine.discard(removed);
    if expiry_ms.is_some_and(|at_ms| at_ms <= call.now.wall.millis()) {
        arrived_late(call, &key, old_type.is_some());
    } else {
        store(call, &key, loaded, expiry_ms, &options);
        call.keep_blessing(call.db_index(), &key, is_blessed);
        tell(call, &key, expiry_ms, options.absolute);
        if old_type.is_some() {
            let new_type = call.db().get(&key).map(type_name);
            call.overwritten(call.db_index(), &key, new_type != old_type);
        }
    }
    call.reply.ok();
    Ok(())
}

impl Options {
    fn parse(call: &Call<'_>) -> Result<Options, Failure> {
        let (mut options, mut i) = (Options::default(), OPTIONS);
        while i < call.len() {
            let has_amount = i + 1 < call.len();
            if call.arg_is(i, "replace") {
                options.replace = true;
            } else if call.arg_is(i, "absttl") {
                options.absolute = true;
            } else if call.arg_is(i, "idletime") && has_amount && options.frequency.is_none() {
                i += 1;
                options.idle_seconds = Some(idle_seconds(call.integer(i)?)?);
            } else if call.arg_is(i, "freq") && has_amount && options.idle_seconds.is_none() {
                i += 1;
                options.frequency = Some(frequency(call.integer(i)?)?);
            } else {
                return Err(Failure::SYNTAX);
            }
            i += 1;
        }
        Ok(options)
    }

    /// The access clock that IDLETIME or FREQ asks for. `None` if the option for the current eviction policy
    /// is missing.
    fn clock(&self, access: Access, now_ms: i64) -> Option<u32> {
        match access {
            Access::Lru => {
                let idle = self.idle_seconds?.min(i64::from(IDLE_SECONDS_MAX));
                Some(access.clock_restored(idle as u32, 0, now_ms))
            }
            Access::Lfu { .. } => Some(access.clock_restored(0, self.frequency?, now_ms)),
        }
    }
}

/// The longest idle time that an access clock can hold: it has 24 bits.
const IDLE_SECONDS_MAX: u32 = 0xFF_FFFF;

fn idle_seconds(amount: i64) -> Result<i64, Failure> {
    let wrong = Failure::fixed("ERR Invalid IDLETIME value, must be >= 0");
    if amount < 0 { Err(wrong) } else { Ok(amount) }
}

fn frequency(amount: i64) -> Result<u8, Failure> {
    u8::try_from(amount).map_err(|_| Failure::fixed("ERR Invalid FREQ value, must be >= 0 and <= 255"))
}

/// Parses the expiry, in Unix milliseconds. `None` (0 in the request) means that the key does not expire.
fn expiry_ms(call: &Call<'_>, absolute: bool) -> Result<Option<i64>, Failure> {
    let ttl = parse_i64(call.arg(TTL)).ok_or(Failure::NOT_INTEGER)?;
    let wrong = || Failure::fixed("ERR Invalid TTL value, must be >= 0");
    match ttl {
        0 => Ok(None),
        ..0 => Err(wrong()),
        at_ms if absolute => Ok(Some(at_ms)),
        distance => distance.checked_add(call.stamp_ms()).ok_or_else(wrong).map(Some),
    }
}

/// Reports a RESTORE whose expiry is already in the past. It creates nothing, but the old key, if there was
/// one, is gone.
fn arrived_late(call: &mut Call<'_>, key: &Key<'_>, existed: bool) {
    if existed {
        call.changed(Class::Generic, "del", key);
        let verb: &[u8] = if call.engine.config.lazyfree_lazy_server_del { b"UNLINK" } else { b"DEL" };
        call.propagate(&[verb, key.bytes]);
    }
}

fn store(call: &mut Call<'_>, key: &Key<'_>, loaded: Loaded<'_>, expiry_ms: Option<i64>, options: &Options) {
    let (access, now_ms) = (call.engine.access(), call.stamp_ms());
    let clock = options.clock(access, now_ms).unwrap_or_else(|| call.new_clock());
    // The key is always vacant here, because RESTORE has removed the old value.
    if let Entry::Vacant(vacant) = call.entry(key) {
        insert(vacant, loaded, expiry_ms, clock);
    }
    call.db().note_fields(key);
    call.arrived(call.db_index(), key, Arrival::Restored);
}

/// Reports the change. The propagated RESTORE has an absolute expiry.
fn tell(call: &mut Call<'_>, key: &Key<'_>, expiry_ms: Option<i64>, absolute: bool) {
    // The old key was removed before, so the key always counts as new.
    call.written(true, Class::Generic, "restore", key);
    // Replicas have a staged payload, too.
    let is_for_all = call.arg(PAYLOAD).is_empty()
        || !call.has_replication_stream()
        || footer::is_for_all(call.arg(PAYLOAD)) && !may_be_ambiguous(call, key);
    if is_for_all && (absolute || expiry_ms.is_none()) {
        return;
    }
    let mut digits = itoa::Buffer::new();
    let mut words: Vec<&[u8]> = (0..call.len()).map(|i| call.arg(i)).collect();
    words[0] = call.original_name();
    words[TTL] = digits.format(expiry_ms.unwrap_or(0)).as_bytes();
    words.push(b"ABSTTL");
    if is_for_all {
        call.propagate(&words);
    } else {
        call.propagate_to_log(&words);
        tell_replicas(call, key, &words);
    }
}

/// Whether servers may disagree on the bytes of the restored payload, whatever its version is.
fn may_be_ambiguous(call: &Call<'_>, key: &Key<'_>) -> bool {
    dump::has_listpacks(call.arg(PAYLOAD))
        && call.database().get(key).is_some_and(|entry| dump::has_ambiguous(entry.value()))
}

/// Propagates a RESTORE to the replicas with a payload that all of them can read. A replica older than the
/// server that made the given payload would refuse that payload, and would then lack the key.
///
/// What only newer replicas can store follows in separate commands, which older replicas ignore.
fn tell_replicas(call: &mut Call<'_>, key: &Key<'_>, restore: &[&[u8]]) {
    let compress = call.engine.config.rdbcompression;
    let Some(entry) = call.db().get(key) else { return };
    let (readable, newer) = dump::payloads(entry.value(), compress);
    let mut words = [restore, &[b"REPLACE"]].concat();
    words[PAYLOAD] = &readable;
    call.propagate_to_replicas(&words);
    for payload in &newer {
        words[PAYLOAD] = payload;
        tell_replicas_if_known(call, key, &words);
    }
}
