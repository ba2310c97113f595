//! The steps of one round of the wild client. A step returns `None` if it got no answer, which ends the round.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_base::text::parse_u64;
use seawall_data::keyspace::{Value as Stored, View};
use seawall_differential::request;
use seawall_engine::Engine;
use seawall_engine::command::Flag;
use seawall_runtime::Runtime;

use super::catalog::Entry;
use super::values::{KEYS, long_tailed};
use super::{WildClient, batches, modules};
use crate::deployment::{Deployment, Number, address};
use crate::events::Rule;
use crate::features::outbox;
use crate::probe::write_counts;
use crate::runtime::SimRuntime;
use crate::session::{Words, words};

const WOKEN: Rule = Rule::new("woken", "A blocked client is served as soon as its key has elements.");
/// The most requests in a round, besides those of its leading command.
const FOLLOWERS_MAX: usize = 30;
/// The further reads in a round about a module's type.
const MODULE_READS: usize = 2;
/// The first three leave keys without a TTL alone.
const POLICIES: [&str; 6] =
    ["noeviction", "volatile-lru", "volatile-ttl", "allkeys-lru", "allkeys-lfu", "allkeys-random"];

impl WildClient {
    /// Plays one round.
    pub async fn round(&mut self) -> Option<()> {
        let entries = self.choose_entries();
        self.choose_keys(&entries);
        self.play(entries).await?;
        if self.is_of_search() { self.query().await } else { Some(()) }
    }

    fn is_of_search(&self) -> bool {
        self.values.kind == modules::search::KIND
    }

    async fn play(&mut self, entries: Vec<&'static Entry>) -> Option<()> {
        if self.options.read_percent == 100 {
            return self.only_read(entries).await;
        }
        let node = self.prepare(&entries).await?;
        if entries[0].command.has(Flag::Blocking) && self.options.has("blocking") {
            self.block(entries[0], &entries[1..]).await?;
        }
        if self.options.may_evict && self.options.has("eviction") && self.random.percent(6) {
            return self.send_with_eviction(node, &entries).await;
        }
        self.send_all(&entries).await
    }

    async fn only_read(&mut self, mut entries: Vec<&'static Entry>) -> Option<()> {
        entries.retain(|entry| !entry.is_write());
        let mode = self.random.pick(&["READONLY", "READWRITE", "HELLO 3", "RESET", "PING", "PING"]);
        self.send(&[words(&mode.split(' ').collect::<Vec<_>>())]).await?;
        self.send_all(&entries).await
    }

    /// The next write command in turn, and others for the same type.
    fn choose_entries(&mut self) -> Vec<&'static Entry> {
        if self.waiting.is_empty() {
            self.waiting.extend(self.entries.iter().filter(|entry| entry.is_write()));
        }
        let leader = self.waiting.swap_remove(self.random.below(self.waiting.len()));
        self.values.kind = leader.kind().unwrap_or_else(|| self.random.pick::<&str>(&self.values.kinds));
        let followers = (0..=long_tailed(FOLLOWERS_MAX, &mut self.random)).map(|_| self.choose_follower());
        let mut entries: Vec<_> = [leader].into_iter().chain(followers).chain([leader]).collect();
        // Modules have as many reads as writes, and these work on shared pages and in slices.
        for _ in 0..if modules::family(self.values.kind).is_some() { MODULE_READS } else { 0 } {
            let at = 1 + self.random.below(entries.len());
            entries.insert(at, self.choose(Some(self.values.kind), false).expect("each module has reads"));
        }
        entries
    }

    fn choose_follower(&mut self) -> &'static Entry {
        let (kind, is_write) = (
            self.random.percent(80).then_some(self.values.kind),
            !self.random.percent(self.options.read_percent as _),
        );
        // A type may have no command that only reads.
        self.choose(kind, is_write).unwrap_or_else(|| self.choose_follower())
    }

    pub(super) fn choose(&mut self, kind: Option<&str>, is_write: bool) -> Option<&'static Entry> {
        let fits = |entry: &&Entry| entry.kind() == kind && entry.is_write() == is_write;
        let all = self.entries.iter().copied().filter(|entry| entry.has_keys() || entry.kind().is_some());
        let fitting: Vec<_> = all.filter(fits).collect();
        (!fitting.is_empty()).then(|| *self.random.pick(&fitting))
    }

    fn choose_keys(&mut self, entries: &[&Entry]) {
        let (values, random) = (&mut self.values, &mut self.random);
        (values.tag, values.focus) = (*random.pick(self.options.tags), random.below(KEYS));
        values.ids.clear();
        (values.module, values.now_ms) = (modules::Round::default(), SimRuntime::wall_clock().millis());
        if entries[0].name() == "flushdb" && !self.options.is_alone {
            self.db = *random.pick(values.swappable);
        } else if values.kind == modules::search::KIND && random.percent(75) {
            // An index needs many rounds to fill, so most go to one database.
            self.db = 0;
        } else if random.percent(20) {
            self.db = *random.pick(values.databases);
        }
    }

    /// Prepares the keys, and fetches the payloads that the commands need. Returns the server.
    async fn prepare(&mut self, entries: &[&Entry]) -> Option<Number> {
        let mut commands = batches::prepare(&mut self.values, &mut self.random);
        if self.options.has("settings") && self.random.percent(20) {
            let is_region = self.shared.as_ref().is_some_and(|shared| shared.has_regions);
            let setting = batches::setting(&self.values, is_region, &mut self.random);
            self.send(&[setting]).await?;
        }
        commands.push(match entries.iter().find(|entry| entry.name().contains("restore")) {
            Some(entry) if !entry.has_keys() => words(&["FUNCTION", "DUMP"]),
            Some(_) => words(&["DUMP", &self.values.key(0)]),
            None => words(&["TOUCH", &self.values.key(0)]),
        });
        let (node, mut replies) = self.send(&commands).await?;
        if let Some(Value::Bulk(payload)) = replies.pop() {
            self.keep_payload(payload, entries[0].name() == "function|restore");
        }
        self.values.host = address(node).ip().to_string();
        Some(node)
    }

    fn keep_payload(&mut self, payload: Vec<u8>, is_of_functions: bool) {
        if is_of_functions {
            self.values.libraries = payload;
        } else if payload.len() <= self.options.value_bytes_max {
            self.values.payload = payload;
        }
    }

    async fn send(&mut self, commands: &[Words]) -> Option<(Number, Vec<Value>)> {
        let (node, replies) = self.first.send(self.db, &self.values.key(0), commands).await?;
        for (command, reply) in commands.iter().zip(&replies) {
            self.values.learn(reply);
            self.values.module.learn(command, reply, self.values.value_bytes_max);
            if command[0] == b"migrate" && reply.is_ok() {
                write_counts::count("migrate");
            }
        }
        Some((node, replies))
    }

    pub(super) fn request(&mut self, entry: &Entry) -> Words {
        self.values.now_ms = SimRuntime::wall_clock().millis();
        if !entry.templates.is_empty() {
            let template = *self.random.pick(&entry.templates);
            return modules::expand(template, 0, &mut self.values, &mut self.random);
        }
        let mut request = request::make(&entry.form, &mut self.values, &mut self.random);
        if entry.name() == "migrate" {
            adjust_migrate(&mut request);
        } else if entry.name().starts_with("georadius") && entry.is_write() {
            // These exclude STORE, without which nothing is written.
            request.retain(|word| !word.starts_with(b"WITH"));
        }
        request
    }

    /// Sends a request of each command, in batches of random lengths and forms.
    async fn send_all(&mut self, mut entries: &[&'static Entry]) -> Option<()> {
        let mut commands = Vec::new();
        while !entries.is_empty() {
            let (batch, rest) = entries.split_at(long_tailed(entries.len(), &mut self.random));
            commands.extend(self.batch(batch));
            entries = rest;
        }
        self.send(&commands).await.map(drop)
    }

    fn batch(&mut self, entries: &[&'static Entry]) -> Vec<Words> {
        let mut requests: Vec<_> = entries.iter().map(|entry| self.request(entry)).collect();
        if self.is_of_search() && entries.iter().any(|entry| entry.is_write()) {
            requests.extend(
                ["@write", "@question"].map(|it| modules::expand(it, 0, &mut self.values, &mut self.random)),
            );
        }
        let (key, mut requests) = (self.values.key(0), batches::with_fieldsets(requests, &mut self.random));
        if self.options.has("scripts") && self.random.percent(15) {
            requests =
                batches::script(requests, &key, entries.iter().any(|it| it.is_write()), &mut self.random);
        }
        // Alone, each of these would wait for its timeout.
        let may_block = entries.iter().any(|entry| entry.command.has(Flag::Blocking));
        if self.options.has("transactions") && self.random.percent(if may_block { 70 } else { 20 }) {
            if self.options.is_alone && self.random.percent(30) {
                return batches::beside_hidden_key(requests, &self.values.key(self.random.below(2)));
            }
            requests = batches::transaction(requests, &key, &mut self.random);
        } else if self.options.has("transactions") && self.random.percent(15) {
            requests = batches::under_watch(requests, &self.values, &mut self.random);
        }
        requests
    }

    /// Sends the requests while the server has a little less memory than it uses.
    async fn send_with_eviction(&mut self, node: Number, entries: &[&'static Entry]) -> Option<()> {
        let used = |engine: &Engine| engine.used_memory() - engine.memory_not_evictable();
        let used = self.shared.as_ref()?.deployment.inspect(node, used)?;
        let policies = if self.options.is_alone { &POLICIES } else { &POLICIES[..3] };
        let (limit, policy) = (used.saturating_sub(self.random.below(1000)), self.random.pick(policies));
        let lower = words(&["CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", &limit.to_string()]);
        let mut commands = vec![lower];
        commands.extend(outbox::write_above_maxmemory(self.values.tag, limit as u64));
        commands.extend(self.batch(entries));
        commands.push(words(&["CONFIG", "SET", "maxmemory", "0"]));
        let answer = self.send(&commands).await.map(drop);
        self.unlifted_limits.extend(answer.is_none().then_some(limit as u64));
        answer
    }

    /// Lifts the limits of pipelines that were cut off. Their servers would refuse writes for the rest of the run.
    pub(super) async fn lift_limits(&mut self, deployment: &Deployment) {
        let is_limited = |engine: &Engine| self.unlifted_limits.contains(&engine.config.maxmemory_bytes);
        for node in (0..deployment.len()).filter(|node| deployment.inspect(*node, is_limited) == Some(true)) {
            self.first.tell(node, words(&["CONFIG", "SET", "maxmemory", "0"])).await;
        }
    }

    /// Lets a command wait for missing keys, while the second connection writes to them.
    async fn block(&mut self, entry: &'static Entry, others: &[&'static Entry]) -> Option<()> {
        let (key, name) = (self.values.key(0), format!("wild-{}", self.random.word()));
        let request = self.request(entry);
        let waits_for_key =
            request.iter().find(|word| word.starts_with(b"unnoted")) == Some(&key.clone().into());
        // Beside other clients, a slow replica may hold it back.
        let is_judged = waits_for_key && self.options.is_alone;
        let exactly = request.iter().skip_while(|word| *word != b"EXACTLY").nth(1);
        let needed = exactly.and_then(|count| parse_u64(count)).unwrap_or(1) as usize;
        let waiting = [self.emptying(), words(&["CLIENT", "SETNAME", &name]), request];
        let (serving, delay) = (self.serving(others), Duration::from_millis(self.random.below(40) as u64));
        let (db, shared, second) = (self.db, self.shared.as_ref().filter(|_| is_judged), &mut self.second);
        let serve = async {
            SimRuntime::sleep(delay).await;
            let (node, _) = second.send(db, &key, &serving).await?;
            if shared?.deployment.inspect(node, |engine| is_forgotten(engine, &name, db, &key, needed))? {
                let what =
                    format!("{} of a client waits at node {node}, although {key} has elements", entry.name());
                shared?.onlooker.accuse(WOKEN.broken(what).servers([node]).key(&key).into());
            }
            Some(())
        };
        tokio::join!(self.first.send(db, &key, &waiting), serve).0.map(drop)
    }

    /// A command after which a blocking one finds nothing in the first key.
    fn emptying(&self) -> Words {
        match self.values.kind {
            "stream" => words(&["XGROUP", "SETID", &self.values.key(0), "g0", "$"]),
            _ => words(&["DEL", &self.values.key(0)]),
        }
    }

    /// Commands that may create the first key, often by moving another one there.
    fn serving(&mut self, others: &[&'static Entry]) -> Vec<Words> {
        if self.random.percent(40) {
            return batches::fill(0, &mut self.values, &mut self.random);
        }
        self.values.focus += KEYS - 1;
        let mut commands = batches::fill(0, &mut self.values, &mut self.random);
        let others: Vec<_> =
            others.iter().copied().filter(|entry| !entry.command.has(Flag::Blocking)).collect();
        commands.extend(self.batch(&others));
        let template = self.random.pick(&["RENAME K", "COPY K", "TOUCH K"]);
        commands.push(batches::expand(template, &self.values.key(0), &self.values, &mut self.random));
        self.values.focus += 1;
        commands.last_mut().into_iter().for_each(|last| last.push(self.values.key(0).into()));
        commands
    }
}

/// The servers have no passwords, and KEYS needs an empty first key.
fn adjust_migrate(request: &mut Words) {
    let keys_at = request.iter().position(|word| word == b"KEYS");
    if let Some(from) = request.iter().position(|word| word.starts_with(b"AUTH")) {
        request.drain(from..keys_at.unwrap_or(request.len()).max(from));
    }
    if keys_at.is_some() {
        request[3].clear();
    }
}

/// Whether the client of this name is blocked, although the key is a list or sorted set with the elements that it needs.
fn is_forgotten(engine: &Engine, name: &str, db: usize, key: &str, needed: usize) -> bool {
    let stored = crate::bare_engine::stored(engine, db, key.as_bytes());
    let entry = stored.as_ref().map(|it| it.entry());
    let Some(Stored::Object(object)) =
        entry.filter(|entry| entry.expiry().is_none()).map(|entry| entry.value())
    else {
        return false;
    };
    let has_its_type = matches!(
        (object.type_name(), key.trim_end_matches(char::is_numeric).rsplit('}').next()),
        ("list", Some("list")) | ("zset", Some("sorted-set"))
    );
    let may_hold_writes = engine.config.cluster.enabled
        || engine.pause.active(Default::default()).is_some()
        || engine.is_script_suspended();
    let is_blocked = |(_, session): (_, &seawall_engine::session::Session)| {
        session.blocked.is_some() && *session.name == *name.as_bytes()
    };
    has_its_type && object.len() >= needed && !may_hold_writes && engine.sessions.iter().any(is_blocked)
}
