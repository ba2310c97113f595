//! The writes of the mock's modules. Most add an element to a key, and each reaches replicas in its own way.

use seawall_base::protocol::request::OwnedRequest;
use seawall_engine::effects::Audience;
use seawall_engine::host::{self, Caller, Options, Refusal};
use seawall_engine::{Class, Engine, Failure};
use seawall_runtime::Now;

use super::value::Elements;

/// The keyspace event of TYPED.PUSH.
pub(super) const PUSHED: &str = "typed.push";

pub(super) type Done = Result<(), Failure>;
pub(super) type Method = fn(&Write, &mut Engine, Now) -> Done;

pub(super) struct Write {
    pub method: Method,
    pub caller: Caller,
    /// The command, the key and the element.
    pub words: [Vec<u8>; 3],
}

impl Write {
    /// The server cannot refuse a change of a value that exists. It learns of that only when it is replicated.
    pub fn push_to_value(&self, engine: &mut Engine, now: Now) -> Done {
        let (Caller { db, client, .. }, [_, key, element]) = (self.caller, &self.words);
        let found = host::with_keys(engine, self.caller, false, now, |call| {
            call.peek_as::<Elements>(&call.key_named(key)).map(Option::<&Elements>::cloned)
        })?;
        found.map_or_else(|| self.create_value(engine, now), Ok)?.push(element);
        engine.key_changed(db, &engine.keyspace.hasher().key(key), client);
        self.replicate(engine, now);
        host::notify_of_key(engine, (db, key), Class::Generic, PUSHED);
        Ok(())
    }

    fn create_value(&self, engine: &mut Engine, now: Now) -> Result<Elements, Failure> {
        let (key, value) = (&self.words[1][..], Elements::default());
        host::check_write(engine, self.caller, [key].into_iter(), now.mono).map_err(Refusal::failure)?;
        host::with_keys(engine, self.caller, true, now, |call| call.put(&call.key_named(key), value.clone()));
        Ok(value)
    }

    /// A call that is not propagated, and the module's own command in its place.
    pub fn push_to_list(&self, engine: &mut Engine, now: Now) -> Done {
        let [_, key, element] = &self.words;
        call(engine, self.caller, &[b"RPUSH", key, element], Audience::NONE, now)?;
        self.replicate(engine, now);
        Ok(())
    }

    /// A call that is propagated.
    pub fn add_to_set(&self, engine: &mut Engine, now: Now) -> Done {
        let [_, key, element] = &self.words;
        call(engine, self.caller, &[b"SADD", key, element], Audience::ALL, now)
    }

    /// An operation on an open key. A node that repeats the command gets another score.
    pub fn add_with_time(&self, engine: &mut Engine, now: Now) -> Done {
        let ([_, key, element], score) = (&self.words, now.wall.millis().to_string());
        let request = OwnedRequest::from_iter([b"ZADD", &key[..], score.as_bytes(), element]);
        host::edit(engine, self.caller, request.request(), now)?;
        self.replicate(engine, now);
        Ok(())
    }

    /// Sets a string with a TTL of `element` milliseconds, and replicates the command. Each node computes another expiry.
    pub fn lease(&self, engine: &mut Engine, now: Now) -> Done {
        let ([_, key, ttl_ms], audience) = (&self.words, audience_of_rough_write(engine));
        call(engine, self.caller, &[b"SET", key, b"held", b"PX", ttl_ms], audience, now)?;
        if audience == Audience::NONE {
            self.replicate(engine, now);
        }
        Ok(())
    }

    /// Deletes the key if it exists, and creates it otherwise. It replicates nothing.
    pub fn toggle(&self, engine: &mut Engine, now: Now) -> Done {
        let ([_, key, element], audience) = (&self.words, audience_of_rough_write(engine));
        let exists =
            engine.keyspace.databases[self.caller.db].get(&engine.keyspace.hasher().key(key)).is_some();
        let words: &[&[u8]] = if exists { &[b"DEL", key] } else { &[b"RPUSH", key, element] };
        call(engine, self.caller, words, audience, now)
    }

    /// Real modules ignore its result too.
    fn replicate(&self, engine: &mut Engine, now: Now) {
        host::replicate(engine, self.caller, &self.words.each_ref().map(Vec::as_slice), Audience::ALL, now);
    }
}

/// The mock leaves a write to the server only if that is set to propagate it, since the checks expect equal data.
fn audience_of_rough_write(engine: &Engine) -> Audience {
    if engine.config.propagate_module_keys || engine.is_applying() { Audience::NONE } else { Audience::ALL }
}

pub(super) fn call(
    engine: &mut Engine,
    caller: Caller,
    words: &[&[u8]],
    audience: Audience,
    now: Now,
) -> Done {
    let (request, options) = (OwnedRequest::from_iter(words), Options { audience, ..Options::default() });
    let reply = host::call(engine, caller, request.request(), options, now).map_err(Refusal::failure)?;
    reply.strip_prefix(b"-").map_or(Ok(()), |text| Err(Failure::new(text.trim_ascii_end())))
}
