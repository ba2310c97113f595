//! The fieldsets of HIMPORT: lists of field names that a connection has prepared under a name.
//!
//! A script has fieldsets of its own, which end with its run. It does not see those of its connection.

use std::collections::BTreeMap;
use std::rc::Rc;

use seawall_base::protocol::request::{OwnedRequest, Request};

use crate::command::failure::Failure;

/// What a fieldset takes beside its name and fields: its entry in the map, and its allocations.
const FIELDSET_OVERHEAD_BYTES: usize = 256;
/// What a field takes beside its name: where that stands, and the position of its value.
const FIELD_OVERHEAD_BYTES: usize = 3 * size_of::<usize>();

/// Distinct field names. As in Redis, they are sorted by length and then by their bytes.
#[derive(Debug)]
pub struct Fieldset {
    names: OwnedRequest,
    /// Where each name stood among the prepared ones.
    positions: Vec<usize>,
    memory_bytes: usize,
}

impl Fieldset {
    /// The names, each with the position of its value among those of HIMPORT SET.
    pub fn fields(&self) -> impl ExactSizeIterator<Item = (&[u8], usize)> {
        self.names.words().zip(self.positions.iter().copied())
    }

    /// The length of all names together.
    pub fn name_bytes(&self) -> usize {
        self.names.buffer().len()
    }

    /// From a request whose argument `at` names the fieldset. The fields follow it.
    fn new(request: Request<'_>, at: usize, bytes_max: usize) -> Result<Fieldset, Failure> {
        let (count, bytes) = (request.len() - at - 1, request.iter_from(at + 1).map(<[u8]>::len).sum());
        let memory_bytes =
            FIELDSET_OVERHEAD_BYTES + request.arg(at).len() + count * FIELD_OVERHEAD_BYTES + bytes;
        if memory_bytes > bytes_max {
            return Err(Failure::OVER_BUDGET);
        }
        let name = |position: usize| request.arg(at + 1 + position);
        let (positions, mut names) =
            (sorted_positions(count, name)?, OwnedRequest::with_capacity(count, bytes));
        positions.iter().for_each(|position| names.push(name(*position)));
        Ok(Fieldset { names, positions, memory_bytes })
    }
}

fn sorted_positions<'a>(count: usize, name: impl Fn(usize) -> &'a [u8]) -> Result<Vec<usize>, Failure> {
    let mut positions: Vec<usize> = (0..count).collect();
    positions.sort_unstable_by_key(|position| (name(*position).len(), name(*position)));
    if positions.windows(2).any(|pair| name(pair[0]) == name(pair[1])) {
        return Err(Failure::fixed("ERR duplicate field name in fieldset"));
    }
    Ok(positions)
}

/// Fieldsets by their names.
#[derive(Debug, Default)]
pub struct Fieldsets {
    by_name: BTreeMap<Box<[u8]>, Rc<Fieldset>>,
    memory_bytes: usize,
}

impl Fieldsets {
    /// Adds or replaces the fieldset that argument `at` names. All together may take `bytes_max`.
    pub fn prepare(&mut self, request: Request<'_>, at: usize, bytes_max: usize) -> Result<(), Failure> {
        let name = request.arg(at);
        let other_bytes = self.memory_bytes - self.by_name.get(name).map_or(0, |old| old.memory_bytes);
        let fieldset = Fieldset::new(request, at, bytes_max.saturating_sub(other_bytes))?;
        self.memory_bytes = other_bytes + fieldset.memory_bytes;
        self.by_name.insert(name.into(), Rc::new(fieldset));
        Ok(())
    }

    /// The fieldset of this name.
    pub fn get(&self, name: &[u8]) -> Option<Rc<Fieldset>> {
        self.by_name.get(name).cloned()
    }

    /// True if there was such a fieldset.
    pub fn discard(&mut self, name: &[u8]) -> bool {
        self.by_name.remove(name).inspect(|old| self.memory_bytes -= old.memory_bytes).is_some()
    }

    /// Returns how many there were.
    pub fn discard_all(&mut self) -> usize {
        std::mem::take(self).by_name.len()
    }
}

/// The fieldsets of a session. Most have none, and pay one word.
#[derive(Debug, Default)]
pub(crate) struct SessionFieldsets(Option<Box<Scopes>>);

#[derive(Debug, Default)]
struct Scopes {
    connection: Fieldsets,
    script: Fieldsets,
}

impl SessionFieldsets {
    pub fn in_scope(&mut self, is_in_script: bool) -> &mut Fieldsets {
        let scopes = self.0.get_or_insert_default();
        if is_in_script { &mut scopes.script } else { &mut scopes.connection }
    }

    pub fn end_script(&mut self) {
        if let Some(scopes) = &mut self.0 {
            scopes.script.discard_all();
        }
    }

    #[inline]
    pub fn memory_bytes(&self) -> usize {
        self.0.as_ref().map_or(0, |scopes| scopes.connection.memory_bytes + scopes.script.memory_bytes)
    }
}
