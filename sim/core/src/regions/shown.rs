//! Reads keys, vectors and replies in the form that the model takes.

use seawall_base::protocol::client::Value as Reply;
use seawall_base::protocol::request::Request;
use seawall_base::text::parse_i64;
use seawall_base::text::pattern::{Case, matches};
use seawall_checker::regions::{self as model, Dot, Element, Key, Kind, Shown, StreamPart, Vector};
use seawall_data::keyspace::{EntryRef, ObjectRef, Value, View};
use seawall_data::types::Stream;
use seawall_data::types::list::End;
use seawall_data::types::stream::{Group, StreamId};
use seawall_engine::command::Command;
use seawall_engine::{Engine, regions};

use crate::bare_engine::stored;

/// The batches that a server has. `None` if it has no metadata.
pub fn vector_of(engine: &Engine) -> Option<Vector> {
    Some(regions::Figures::of(engine).vector()?.into_iter().map(dot_of).collect())
}

pub(crate) fn is_in_format_2(engine: &Engine) -> bool {
    let figures = regions::Figures::of(engine);
    figures.vector().is_some() && figures.format() >= 2
}

/// Whether this is an INCR that may skip the numbers of other regions.
pub(crate) fn is_id_counter(engine: &Engine, command: &Command, request: Request<'_>) -> bool {
    let region = &engine.config.region;
    let is_listed = |key| region.id_counters.split(' ').any(|it| matches(it.as_bytes(), key, Case::Matters));
    command.name == "incr" && region.is_enabled() && request.iter().skip(1).any(is_listed)
}

pub(super) fn dot_of(regions::Dot { time, writer }: regions::Dot) -> Dot {
    Dot { time, writer }
}

/// All keys of a server, also those that have expired.
pub(super) fn keys_of(engine: &Engine) -> impl Iterator<Item = Key> {
    engine.keyspace.fingerprints().into_keys()
}

pub(super) fn shown(engine: &Engine, (db, name): &Key) -> Option<Shown> {
    stored(engine, *db, name).map(|it| of_entry(it.entry()))
}

/// Whether a region's key has an integer at a limit of 64 bits. Its true sum may lie beyond, so that an increment leaves
/// another value than on a plain server.
pub fn may_be_saturated(engine: &Engine, key: &Key) -> bool {
    let is_limit = |it: &Element| matches!(parse_i64(&it.value), Some(i64::MIN | i64::MAX));
    regions::Figures::of(engine)
        .vector()
        .and_then(|_| shown(engine, key))
        .is_some_and(|it| it.elements.iter().any(is_limit))
}

fn of_entry(entry: EntryRef<'_>) -> Shown {
    let (kind, elements) = match entry.value() {
        Value::Object(object) => (kind_of(object), elements_of(object)),
        string => {
            let mut whole = Element::default();
            string.write_to(&mut whole.value);
            (Kind::String, vec![whole])
        }
    };
    Shown { kind, elements, expiry: entry.expiry() }
}

fn kind_of(object: ObjectRef<'_>) -> Kind {
    match object.type_name() {
        "list" => Kind::List,
        "set" => Kind::Set,
        "zset" => Kind::SortedSet,
        "hash" => Kind::Hash,
        "stream" => Kind::Stream,
        "ReJSON-RL" => Kind::Json,
        other => panic!("a region has a key of the type {other}, which it must refuse"),
    }
}

fn elements_of(object: ObjectRef<'_>) -> Vec<Element> {
    let mut all = Vec::new();
    let mut add = |name, value, expiry| all.push(Element { name, value, expiry });
    match object {
        ObjectRef::List(list) => {
            list.take(End::Front, 0, list.len(), |item| add(Vec::new(), item.to_vec(), None))
        }
        ObjectRef::Set(set) => set.for_each(|member| add(member.to_vec(), Vec::new(), None)),
        // Adding 0 turns -0 into 0. Only a large sorted set keeps that sign.
        ObjectRef::SortedSet(set) => set
            .elements(0..set.len(), false)
            .for_each(|it| add(it.member.to_vec(), format!("{:?}", it.score + 0.0).into(), None)),
        ObjectRef::Hash(hash) => {
            hash.each(i64::MIN, |it| add(it.name.to_vec(), it.value.to_vec(), it.expiry))
        }
        ObjectRef::Module(module) => add(Vec::new(), format!("#{:x}", module.fingerprint()).into(), None),
        ObjectRef::Stream(stream) => return parts_of(stream),
    }
    all
}

fn parts_of(stream: &Stream) -> Vec<Element> {
    let mut all = vec![StreamPart::LastId.element(id_of(stream.log().figures().last_id).to_string())];
    stream.log().visit(StreamId::MIN..=StreamId::MAX, usize::MAX, |entry| {
        let words = Vec::from_iter(entry.words().map(|word| StreamPart::escaped(&word.to_vec())));
        all.push(StreamPart::Entry(id_of(entry.id)).element(words.join(" ")));
    });
    all.extend(
        stream.groups().iter().flat_map(|(name, group)| parts_of_group(&StreamPart::escaped(name), group)),
    );
    all
}

fn parts_of_group(name: &str, group: &Group) -> Vec<Element> {
    let consumers =
        group.consumers().map(|it| StreamPart::Consumer(name, &StreamPart::escaped(it.name())).element(""));
    let pending = group.pending_from(StreamId::MIN).map(|(id, it)| {
        let consumer = StreamPart::escaped(group.consumer_name(it));
        StreamPart::Pending(name, id_of(id))
            .element(format!("{consumer} {} {}", it.deliveries, it.delivered_ms))
    });
    let position = StreamPart::Group(name).element(id_of(group.last_id).to_string());
    [position].into_iter().chain(consumers).chain(pending).collect()
}

fn id_of(StreamId { ms, seq }: StreamId) -> model::StreamId {
    model::StreamId(ms, seq)
}

/// The strings, numbers and nulls of a reply, each as a text.
pub(super) fn flattened(reply: &Reply) -> Vec<Vec<u8>> {
    match (reply, reply.as_values()) {
        (_, Some(parts)) => parts.iter().flat_map(flattened).collect(),
        (Reply::Map(pairs), _) => {
            pairs.iter().flat_map(|(name, value)| [name, value]).flat_map(flattened).collect()
        }
        (Reply::Integer(integer), _) => vec![integer.to_string().into()],
        (Reply::Double(double), _) => vec![double.to_string().into()],
        _ => vec![reply.as_bytes().unwrap_or_default().to_vec()],
    }
}
