//! A selection that has been checked against a definition.

use std::rc::Rc;

use seawall_search_index::Statistics;
use seawall_search_query::error::{Error, shown};
use seawall_search_query::query::{Node, Query};
use seawall_search_query::schema::{Definition, Field, FieldId, Kind, TextFields};

use super::matches::vector_queries;
use super::ordering::Direction;
use super::selection::{Order, Selection, Wanted};

/// The most fields that a request may load, and the bytes of all their names.
const LOADED_FIELDS_MAX: usize = 2048;
const LOADED_NAMES_BYTES_MAX: usize = 128 << 10;

#[derive(Debug)]
pub struct Plan {
    pub selection: Selection,
    pub query: Rc<Query>,
    pub definition: Rc<Definition>,
    /// The most memory of one row.
    pub row_bytes_max: usize,
    /// Those of all shards.
    pub statistics: Option<Rc<Statistics>>,
}

impl Plan {
    /// `query` is that of the selection's text and options.
    pub fn new(
        selection: Selection,
        query: Query,
        definition: Rc<Definition>,
        row_bytes_max: usize,
    ) -> Result<Plan, Error> {
        let plan = Plan { selection, query: Rc::new(query), definition, row_bytes_max, statistics: None };
        plan.check_fields().and(plan.check_order()).map(|()| plan)
    }

    fn check_fields(&self) -> Result<(), Error> {
        let fields = &self.selection.fields;
        if fields.len() > LOADED_FIELDS_MAX
            || fields.iter().map(|it| it.name.len()).sum::<usize>() > LOADED_NAMES_BYTES_MAX
        {
            return Err(format!("Too many fields to load: the limit is {LOADED_FIELDS_MAX}, with {LOADED_NAMES_BYTES_MAX} bytes of names").into());
        }
        let taken = distance_names(&self.query).find(|name| self.definition.field(name).is_some());
        taken
            .map_or(Ok(()), |name| Err(format!("Property `{}` already exists in schema", shown(name)).into()))
    }

    fn check_order(&self) -> Result<(), Error> {
        let Order::By { name, .. } = &self.selection.order else { return Ok(()) };
        if let Some((id, _)) = self.definition.field(name) {
            return self.definition.check_served(id);
        }
        if distance_names(&self.query).any(|it| it == name) {
            return Ok(());
        }
        Err(format!("Property `{}` not loaded nor in schema", shown(name)).into())
    }

    /// Whether the matches, their order or their columns depend on a field with this or a higher number.
    pub fn uses_field_from(&self, first: FieldId) -> bool {
        let later = self.definition.fields.get(first..).unwrap_or_default();
        let bit = |field: &Field| if let Kind::Text(text) = field.kind { 1 << text.number } else { 0 };
        let is_order =
            |field: &Field| matches!(&self.selection.order, Order::By { name, .. } if *name == field.name);
        let is_loaded = |field: &Field| {
            self.selection.fields.iter().any(|it| it.is_column_enough && it.name == field.name)
        };
        uses_field(&self.query.root, first, later.iter().map(bit).sum())
            || self.query.knn.iter().chain(&self.query.ranges).any(|it| it.field >= first)
            || later.iter().any(|field| is_order(field) || is_loaded(field))
    }

    /// The value that decides the order beside the score.
    pub fn sort_key(&self) -> Option<Wanted> {
        match &self.selection.order {
            Order::By { name, .. } => Some(Wanted::sort_key(name)),
            Order::Score => self.knn_distance(),
            Order::Key | Order::Any => None,
        }
    }

    pub fn knn_distance(&self) -> Option<Wanted> {
        self.query.knn.as_ref()?.distance_name.as_deref().map(Wanted::sort_key)
    }

    pub fn direction(&self) -> Direction {
        let order = &self.selection.order;
        Direction {
            is_by_score: *order == Order::Score,
            is_ascending: !matches!(order, Order::By { is_ascending: false, .. }),
        }
    }
}

/// The fields that a query adds to its rows.
pub fn distance_names(query: &Query) -> impl Iterator<Item = &[u8]> {
    vector_queries(query).filter_map(|it| it.distance_name.as_deref())
}

fn uses_field(node: &Node, first: FieldId, texts: TextFields) -> bool {
    match node {
        Node::Word(terms) => terms.iter().any(|term| term.fields & texts != 0),
        Node::Pattern(fields, _) => fields & texts != 0,
        Node::Tags(field, _)
        | Node::Range(field, ..)
        | Node::Circle(field, _)
        | Node::Shape(field, ..)
        | Node::Missing(field) => *field >= first,
        _ => node.children().iter().any(|child| uses_field(child, first, texts)),
    }
}
