//! The writes of the mock's modules. Each adds an element to a key, and reaches replicas in its own way.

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

    /// Real modules ignore its result too.
    fn replicate(&self, engine: &mut Engine, now: Now) {
        host::replicate(engine, self.caller, &self.words.each_ref().map(Vec::as_slice), Audience::ALL, now);
    }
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
