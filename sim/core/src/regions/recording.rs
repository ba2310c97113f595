//! Gives the model each write of a primary, and judges its dots and its deletions.

use seawall_base::protocol::request::Request;
use seawall_base::text::parse_i64;
use seawall_checker::regions::{self as model, BatchId, Dot, Key, Shown};
use seawall_engine::command::{Command, Flag, key_flags};
use seawall_engine::regions::{Cause, Event};
use seawall_engine::{Call, Engine};

use super::shown::{dot_of, flattened, is_id_counter, is_in_format_2, keys_of, shown, vector_of};
use super::state::{Running, State, VALUE, count, epoch_of, report};
use super::writers::Checked;
use crate::bare_engine::decoded;
use crate::events::{Rule, quoted};

const ONE_WRITE: Rule =
    Rule::new("region-dot", "A dot names one batch, which continues all earlier ones of its writer.")
        .of("P16");
const EXPIRY: Rule =
    Rule::new("region-expiry", "No key expires whose TTL a peer has extended in time.").of("P16");

impl State {
    pub fn before_command(&mut self, command: &'static Command, call: &Call<'_>) {
        if command.has(Flag::Write) {
            let names = written_keys(command, call.request);
            let keys = names.map(|name| (call.db_index(), name.to_vec()));
            let before = keys.filter_map(|key| shown(call.engine, &key).map(|it| (key, it))).collect();
            let set =
                Vec::from_iter(written_keys(command, call.request).filter(|_| command.name == "msetex"));
            let set_twice = (1..set.len())
                .filter(|at| set[..*at].contains(&set[*at]))
                .map(|at| set[at].to_vec())
                .collect();
            let (reply_start, deleted_early) = (call.reply.position(), Vec::new());
            self.running =
                Some(Running { command, before, has_changed: false, reply_start, set_twice, deleted_early });
        }
    }

    /// A read that blocks causes no event. But it has found no entry, and may have created its consumer.
    pub fn after_group_read(&mut self, node: usize, call: &Call<'_>) -> Checked {
        let is_recorded = |it: &&Running| {
            let is_of_feed = it.command.keys_of(call.request).any(|(key, _)| call.is_feed(key));
            it.reply_start == call.reply.position() && call.is_in_region() && !is_of_feed
        };
        let Some(running) = self.running.as_ref().filter(is_recorded) else { return Ok(()) };
        let has_batch = running.has_changed || self.servers[node].batch.is_some();
        self.on_command(node, call.engine, (call.db_index(), call.request), b"", call.now.wall.millis())?;
        self.servers[node].batch.take_if(|_| !has_batch);
        Ok(())
    }

    pub fn on_event(&mut self, node: usize, engine: &Engine, event: Event<'_>) -> Checked {
        match event {
            Event::Ran { db, request, reply, now } => {
                self.on_command(node, engine, (db, request), reply, now.wall.millis())
            }
            Event::Deleted { db, key, cause } => self.on_deleted(node, engine, &(db, key.to_vec()), cause),
            Event::FieldsExpired { db, key, fields } => {
                let batch = self.batch(node, engine);
                self.model.expire_fields(batch, &(db, key.to_vec()), fields);
                Ok(())
            }
            Event::LosersRemoved { db, key } => {
                let batch = self.batch(node, engine);
                self.model.remove_losers(batch, &(db, key.to_vec()));
                Ok(())
            }
            Event::Ended(Some(dot)) => self.on_batch(node, engine, dot_of(dot)),
            Event::Ended(None) => self.on_empty_batch(node),
            Event::Adopted(dot) => self.on_adoption(node, engine, dot_of(dot)),
        }
    }

    fn batch(&mut self, node: usize, engine: &Engine) -> BatchId {
        *self.servers[node]
            .batch
            .get_or_insert_with(|| self.model.batches.begin(vector_of(engine).unwrap_or_default()))
    }

    fn on_command(
        &mut self,
        node: usize,
        engine: &Engine,
        (db, request): (usize, Request<'_>),
        reply: &[u8],
        now_ms: i64,
    ) -> Checked {
        let Some(Running { command, before, has_changed, deleted_early, .. }) = self.running.take() else {
            return Ok(());
        };
        check_early_deletions(node, (command, request), &deleted_early)?;
        let is_hidden = |it: &Shown| it.expiry.is_some_and(|at_ms| at_ms < now_ms);
        let reply = decoded(reply).as_ref().map(flattened).unwrap_or_default();
        let step = is_id_counter(engine, command, request)
            .then(|| step_of(before.values().find(|it| !is_hidden(it)), &reply[0]));
        let words = Vec::from_iter(request.iter().chain(step.as_deref()));
        let (name, is_format_2) =
            (if step.is_some() { "incrby" } else { command.name }, is_in_format_2(engine));
        let is_format_3 = seawall_engine::regions::Figures::of(engine).format() >= 3;
        let ran =
            model::Command { name, words: &words, reply: &reply, has_changed, is_format_2, is_format_3 };
        let batch = self.batch(node, engine);
        self.writes += u64::from(has_changed);
        ran.keys(db, written_keys(command, request)).iter().try_for_each(|key| {
            let after = shown(engine, key);
            if before.get(key).is_some_and(is_hidden) && before.get(key) == after.as_ref() {
                // The command has not seen this key, so the model must still have it as it was.
                return report(node, key, self.model.check_within(batch, key, after.as_ref()));
            }
            let recorded = self.model.run(batch, ran, key, [before.get(key), after.as_ref()]);
            report(node, key, recorded.and_then(|()| self.model.check_within(batch, key, after.as_ref())))
        })
    }

    fn on_deleted(&mut self, node: usize, engine: &Engine, key: &Key, cause: Cause) -> Checked {
        let batch = self.batch(node, engine);
        if let (Some(running), Cause::ExpiredEarly) = (&mut self.running, cause) {
            running.deleted_early.push(key.1.clone());
        }
        match cause {
            _ if self.running.as_ref().is_some_and(|it| it.set_twice.contains(&key.1)) => {}
            Cause::Expired => self.check_expiry(node, batch, key, &self.model.extensions(batch, key))?,
            Cause::ExpiredEarly => self.check_expiry(node, batch, key, &[])?,
            Cause::OnlyTtl => report(node, key, self.model.check_within(batch, key, None))?,
            Cause::Evicted | Cause::Flushed | Cause::Index => {}
        }
        count(&format!("region deletes a key ({cause:?})"));
        self.model.delete(batch, key, &format!("{cause:?}"));
        Ok(())
    }

    fn check_expiry(&self, node: usize, batch: BatchId, key: &Key, extensions: &[Dot]) -> Checked {
        let Some(expiry_ms) = self.model.expiry(batch, key) else { return Ok(()) };
        let why = match extensions.iter().find(|dot| self.writers.is_in_time(node, **dot, expiry_ms)) {
            _ if expiry_ms > self.writers.clock_max_ms(node).max(self.wall_ms(node)) => {
                "its time has not come".to_owned()
            }
            Some(dot) => format!("the batch {dot} of a peer has extended it in time"),
            None => return Ok(()),
        };
        let text = format!("node {node} lets {} expire at {expiry_ms}, although {why}", quoted(&key.1));
        Err(EXPIRY.broken(text).key(&key.1).into())
    }

    /// A batch without events may collect tombstones.
    fn on_batch(&mut self, node: usize, engine: &Engine, dot: Dot) -> Checked {
        let seen =
            self.servers[node].batch.is_none().then(|| vector_of(engine)).flatten().unwrap_or_default();
        let batch = self.batch(node, engine);
        let ended =
            seen.dots().filter(|it| it.writer != dot.writer && self.writers.may_have_ended(node, *it));
        ended.for_each(|it| self.model.batches.give_up(batch, it.writer));
        self.end(node, engine, batch, dot)
    }

    fn on_empty_batch(&mut self, node: usize) -> Checked {
        let written =
            self.servers[node].batch.take().and_then(|batch| self.model.batches.keys(batch).first());
        let text =
            |name| format!("node {node} has written {}, and makes no batch for its peers", quoted(name));
        written.map_or(Ok(()), |(_, name)| Err(VALUE.broken(text(name)).key(name).into()))
    }

    fn on_adoption(&mut self, node: usize, engine: &Engine, dot: Dot) -> Checked {
        let batch = self.model.batches.begin(model::Vector::default());
        for key in keys_of(engine) {
            shown(engine, &key).into_iter().for_each(|it| self.model.adopt(batch, &key, &it));
        }
        self.adoptions.push(dot);
        self.imports.extend(self.importer.take_if(|it| *it == node).map(|node| (dot, node)));
        self.end(node, engine, batch, dot)
    }

    fn end(&mut self, node: usize, engine: &Engine, batch: BatchId, dot: Dot) -> Checked {
        (self.servers[node].batch, self.servers[node].writer) = (None, Some(dot.writer));
        self.order_messages(node, dot);
        self.writers.on_clock(node, self.wall_ms(node));
        self.writers.on_batch(node, dot, epoch_of(engine));
        Ok(self
            .model
            .batches
            .end(batch, dot)
            .map_err(|why| ONE_WRITE.broken(format!("at node {node}, {why}")))?)
    }
}

/// What INCR has added to a counter of IDs, as an argument of INCRBY.
fn step_of(before: Option<&Shown>, reply: &[u8]) -> Vec<u8> {
    let number = |text: &[u8]| i128::from(parse_i64(text).unwrap_or(0));
    (number(reply) - before.map_or(0, |it| number(&it.elements[0].value))).to_string().into()
}

/// A command may delete a hidden key only if it writes that key.
fn check_early_deletions(
    node: usize,
    (command, request): (&Command, Request<'_>),
    deleted: &[Vec<u8>],
) -> Checked {
    let is_written = |name: &&Vec<u8>| written_keys(command, request).any(|it| it == name.as_slice());
    let Some(name) = deleted.iter().find(|name| !is_written(name)) else { return Ok(()) };
    let text = format!(
        "node {node} deletes the hidden key {} for {}, which only reads it",
        quoted(name),
        command.name
    );
    Err(EXPIRY.broken(text).key(name).into())
}

fn written_keys<'a>(command: &Command, request: Request<'a>) -> impl Iterator<Item = &'a [u8]> + use<'a> {
    // XREADGROUP changes its group, although its key specification says that it only reads.
    let writes_all = command.name == "xreadgroup";
    command
        .keys_of(request)
        .filter(move |(_, flags)| writes_all || !flags.contains(key_flags::RO))
        .map(|(key, _)| key)
}
