//! Runs a command a second time, in a bare engine that has copies of its keys. The reply and the keys afterwards must
//! be those of the server. That needs no second implementation of any command.

use seawall_base::protocol::client::Value;
use seawall_data::keyspace::digest::entry_checksum;
use seawall_engine::activity::Activity;
use seawall_engine::command::{Command, Flag};
use seawall_engine::{Call, Engine};

use crate::bare_engine::{BareEngine, decoded, restoring, stored};
use crate::flex::memory_limit;
use crate::probe::decline;
use crate::regions::{is_id_counter, is_in_format_2, may_be_saturated};

/// Commands on more memory than the first are judged now and then, and those on more than the second never.
const BYTES_MAX: [usize; 2] = [2 << 10, 256 << 10];
const LARGE_ONE_IN: u64 = 8;

/// The beginnings of the names of commands that a copy of their keys does not determine, by the reason.
const UNDETERMINED: [(&str, &str); 5] = [
    ("chance", "hrandfield spop srandmember vrandmember zrandmember"),
    (
        "layout",
        "dump hscan json.debug memory object pfdebug phscan sscan vinfo xinfo zscan arinfo bf.info cf.info tdigest.info",
    ),
    ("metadata", "region"),
    ("state of the connection", "himport"),
    ("other keys", "clusterscan copy ft.del ft.get ft.mget migrate move rename sort ts. watch"),
];

#[derive(Default)]
pub(super) struct Reference {
    bare: BareEngine,
    large: u64,
}

/// What a command has to do.
pub(super) struct Expected {
    pub reply: Value,
    /// For each of its keys.
    checksums: Vec<Option<u64>>,
}

impl Reference {
    /// Call it before the handler. The commands within a script are judged one by one.
    pub fn expect(&mut self, command: &Command, call: &Call<'_>) -> Option<Expected> {
        if command.keys.is_empty() || command.has(Flag::RunsScript) || command.has(Flag::PubSub) {
            return None;
        }
        let expected = self.copy_keys(command, call).and_then(|()| self.run(command, call).ok_or("waiting"));
        let keyspace = &mut self.bare.engine.keyspace;
        for (key, _) in command.keys_of(call.request) {
            let key = keyspace.hasher().key(key);
            keyspace.databases[0].remove(&key);
        }
        expected.inspect_err(|reason| decline("reference", reason)).ok()
    }

    fn copy_keys(&mut self, command: &Command, call: &Call<'_>) -> Result<(), &'static str> {
        if command.keys_of(call.request).any(|(key, _)| call.is_feed(key)) {
            return Err("the change feed");
        }
        // Some commands of modules ask whether their value would fit.
        let limits = [memory_limit(call.engine), call.engine.config.modules.json_document_bytes_max];
        if command.module.is_some() && limits != [0, 0] {
            return Err("limit of memory");
        }
        let is_listed = |names: &str| names.split(' ').any(|name| command.name.starts_with(name));
        UNDETERMINED.iter().find(|(_, names)| is_listed(names)).map_or(Ok(()), |(reason, _)| Err(*reason))?;
        // With scores that differ, the result of a range by names is not specified.
        if command.name.contains("lex") && command.name != "delex"
            || call.request.iter().any(|it| it.eq_ignore_ascii_case(b"bylex"))
        {
            return Err("layout");
        }
        if is_listed("incr decr hincr")
            && may_be_saturated(call.engine, &(call.db_index(), call.arg(1).to_vec()))
        {
            return Err("saturated sum");
        }
        if differs_in_regions(command, call) {
            return Err("rule of regions");
        }
        self.take_role(call);
        let entries =
            || command.keys_of(call.request).filter_map(|(key, _)| stored(call.engine, call.db_index(), key));
        let bytes: usize = entries().map(|entry| entry.entry().memory_bytes()).sum();
        self.large += u64::from(bytes > BYTES_MAX[0]);
        if bytes > BYTES_MAX[usize::from(self.large.is_multiple_of(LARGE_ONE_IN))] {
            return Err("size");
        }
        let (own, theirs) = (&mut self.bare.engine.config, &call.engine.config);
        own.modules.clone_from(&theirs.modules);
        own.bitmap_default_roaring = theirs.bitmap_default_roaring;
        own.proto_max_bulk_len_bytes = theirs.proto_max_bulk_len_bytes;
        (own.stream_idmp_duration_s, own.stream_idmp_max_ids) =
            (theirs.stream_idmp_duration_s, theirs.stream_idmp_max_ids);
        (own.stream_node_max_entries, own.stream_node_max_bytes) =
            (theirs.stream_node_max_entries, theirs.stream_node_max_bytes);
        entries()
            .try_for_each(|entry| self.bare.apply(restoring(call.engine, entry.entry()).request()))
            .map_err(|_| "copy")?;
        let (bare, database) =
            (&mut self.bare.engine.keyspace, &call.engine.keyspace.databases[call.db_index()]);
        for (key, _) in command.keys_of(call.request).filter(|(key, _)| database.is_blessed(key)) {
            let key = bare.hasher().key(key);
            bare.databases[0].set_blessed(&key, true);
        }
        Ok(())
    }

    /// At a replica and during a pause, a hash stays when its last field expires, as in Redis. The bare engine then
    /// is a replica that takes writes.
    fn take_role(&mut self, call: &Call<'_>) {
        let (bare, Call { engine, now, .. }) = (&mut self.bare.engine, call);
        bare.config.replica_read_only = false;
        let keeps_fields = engine.replication.is_replica() || !engine.may_run(Activity::LazyExpiry, now.mono);
        if keeps_fields && engine.keyspace.databases[call.db_index()].fields_may_be_due(now.wall.millis()) {
            bare.follow("primary", 1, *now);
        } else if bare.replication.is_replica() {
            bare.promote(*now);
        }
    }

    fn run(&mut self, command: &Command, call: &Call<'_>) -> Option<Expected> {
        self.bare.engine.sessions[self.bare.client].version = call.reply.version();
        let reply = decoded(&self.bare.run(call.request, call.now)?)?;
        // Fields that have expired may be deleted now or later.
        let has_due_fields =
            call.engine.keyspace.databases[call.db_index()].fields_may_be_due(call.now.wall.millis());
        // A region chooses the encoding of a HyperLogLog by its registers alone.
        let is_sketch = matches!(command.name, "pfadd" | "pfmerge") && is_in_format_2(call.engine);
        Some(Expected {
            reply,
            checksums: if has_due_fields || is_sketch {
                Vec::new()
            } else {
                checksums(&self.bare.engine, 0, command, call)
            },
        })
    }
}

impl Expected {
    /// Call it after the handler, if that has changed something. Returns a key that it has left in another state.
    pub fn wrong_key<'a>(&self, command: &Command, call: &Call<'a>) -> Option<&'a [u8]> {
        let found = checksums(call.engine, call.db_index(), command, call);
        let index = found.iter().zip(&self.checksums).position(|(found, expected)| found != expected)?;
        command.keys_of(call.request).nth(index).map(|(key, _)| key)
    }
}

/// A region holds new entries back from XREAD.
/// It makes IDs that no peer makes, and its groups also deliver entries that have arrived late, and refer to them.
fn differs_in_regions(command: &Command, call: &Call<'_>) -> bool {
    let has_word =
        |is_meant: fn(&[u8]) -> bool| call.request.iter().any(is_meant) && is_in_format_2(call.engine);
    match command.name {
        "xadd" | "xtrim" | "xdelex" | "xackdel" if has_word(|word| word.eq_ignore_ascii_case(b"acked")) => {
            true
        }
        "xadd" => has_word(|word| word.ends_with(b"*")),
        "xread" => is_in_format_2(call.engine),
        "xreadgroup" => has_word(|word| word == b">"),
        _ => is_id_counter(call.engine, command, call.request),
    }
}

fn checksums(engine: &Engine, db: usize, command: &Command, call: &Call<'_>) -> Vec<Option<u64>> {
    let living = |key| {
        stored(engine, db, key).filter(|it| it.entry().expiry().is_none_or(|at| at >= call.now.wall.millis()))
    };
    let keys = command.keys_of(call.request).filter(|_| command.has(Flag::Write));
    keys.map(|(key, _)| living(key).map(|entry| entry_checksum(entry.entry(), false))).collect()
}
