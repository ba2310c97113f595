//! The value of a key, and the places within it.

use std::borrow::Cow;

use seawall_data::keyspace::{HashRef, ObjectRef, Value};
use seawall_data::types::listpack::Item;
use seawall_json::reader::Part;
use seawall_jsonpath::{Budget, Dialect, PATH_MAX_BYTES, Path};
use seawall_search_query::error::{Error, shown};
use seawall_search_query::schema::KeyType;
use self_cell::self_cell;

/// A value that can be a document.
#[derive(Clone, Copy, Debug)]
pub enum Stored<'a> {
    /// With the time in milliseconds by which its fields expire.
    Hash(HashRef<'a>, i64),
    Json(Part<'a>),
}

impl<'a> Stored<'a> {
    /// `None` if the value has another type.
    pub fn of(value: Value<'a>, key_type: KeyType, now_ms: i64) -> Option<Stored<'a>> {
        match (value, key_type) {
            (Value::Object(ObjectRef::Hash(hash)), KeyType::Hash) => Some(Stored::Hash(hash, now_ms)),
            (Value::Object(ObjectRef::Module(value)), KeyType::Json) => {
                Part::root_of(value).map(Stored::Json)
            }
            _ => None,
        }
    }

    /// Whether a field has expired, and is not yet deleted.
    pub fn has_due_field(self) -> bool {
        matches!(self, Stored::Hash(hash, now_ms) if hash.soonest().is_some_and(|at_ms| at_ms < now_ms))
    }

    /// A hash ends with its last field. This is a time until which some field lives, or a past one if none is left.
    /// It looks no further than it must, so the hash may live longer.
    pub fn lives_until_ms(self) -> Option<i64> {
        let Stored::Hash(hash, now_ms) = self else { return None };
        hash.soonest()?;
        let (mut cursor, mut until_ms) = (0, now_ms - 1);
        loop {
            cursor = hash.scan(cursor, now_ms, |it| until_ms = until_ms.max(it.expiry.unwrap_or(i64::MAX)));
            if cursor == 0 || until_ms >= now_ms {
                return (until_ms < i64::MAX).then_some(until_ms);
            }
        }
    }

    /// With the fields that have expired.
    pub fn with_due_fields(self) -> Stored<'a> {
        if let Stored::Hash(hash, _) = self { Stored::Hash(hash, i64::MIN) } else { self }
    }
}

self_cell! {
    struct OwnedPath {
        owner: Vec<u8>,
        #[covariant]
        dependent: Path,
    }
    impl {Debug}
}

/// The name of a hash's field, or a path.
#[derive(Debug)]
pub struct Location {
    pub identifier: Vec<u8>,
    path: Option<OwnedPath>,
}

impl Location {
    pub fn new(identifier: &[u8], key_type: KeyType) -> Location {
        let parse =
            || OwnedPath::try_new(identifier.to_vec(), |text| Path::parse(text, Dialect::Standard)).ok();
        let path = (key_type == KeyType::Json && identifier.len() <= PATH_MAX_BYTES).then(parse).flatten();
        Location {
            identifier: identifier.to_vec(),
            path: path.filter(|it| !it.borrow_dependent().is_computed()),
        }
    }

    pub fn is_path(&self) -> bool {
        self.path.is_some()
    }

    pub fn in_hash<'a>(&self, hash: HashRef<'a>, now_ms: i64) -> Option<Cow<'a, [u8]>> {
        hash.get(&self.identifier, now_ms).map(text_of)
    }

    /// What is no path has no matches.
    pub fn in_json<'a>(&'a self, root: Part<'a>, budget: &mut Budget) -> Result<Vec<Part<'a>>, Error> {
        let Some(path) = &self.path else { return Ok(Vec::new()) };
        let too_dear =
            |_| format!("The path '{}' takes too much work in this document", shown(&self.identifier));
        Ok(root.select(path.borrow_dependent(), budget).map_err(too_dear)?)
    }
}

pub fn text_of(item: Item<'_>) -> Cow<'_, [u8]> {
    if let Item::Bytes(bytes) = item { bytes.into() } else { item.to_vec().into() }
}
