//! Resolves the names in steps, and finds out what is needed of the documents.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use seawall_search_query::error::{Error, shown};
use seawall_search_query::schema::{Definition, KeyType, Kind};

use crate::expression::{Expression, MATCHED_TERMS};
use crate::grouping::{Grouper, Reducer, Reduction};
use crate::pipeline::{Pipeline, Stage};
use crate::sorter::Sorter;
use crate::step::{Arrangement, Step};

/// The most properties of a row.
pub const PROPERTIES_MAX: usize = 2048;
/// Each GROUPBY can nest lists one level deeper.
const GROUPINGS_MAX: usize = 32;
const DEFAULT_ROWS: usize = 10;

/// Where a value of a document's row comes from.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Source {
    /// A position among the names that [`Plan::new`] was given.
    Given(usize),
    /// `__key`
    Key,
    /// A field or a path, as the key has it.
    Field(Vec<u8>),
    /// A SORTABLE field, as the index has it.
    Column(Vec<u8>),
    /// The [`Value::items`](crate::Value::items) of a JSON field or path, for GROUPBY.
    Items {
        /// The field or path.
        name: Vec<u8>,
        /// Whether it stands for a `Column`, and not for a `Field`.
        is_column: bool,
    },
    /// `LOAD *`: a list of names and values in turns.
    Whole,
    /// A list of the terms of the query that the document has.
    MatchedTerms,
}

/// A value that the caller puts into each document's row.
#[derive(Clone, Debug)]
pub struct Input {
    /// Which one.
    pub source: Source,
    /// Its position in the row.
    pub position: usize,
}

/// Which documents are enough. All of them, in a fixed order, give the same rows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Demand {
    /// All, in any order.
    Unordered,
    /// This many of the fixed order.
    First(usize),
    /// The first ones by a value. Missing values are last, and equal ones have the fixed order.
    Best {
        /// The value.
        by: Source,
        /// The direction.
        ascending: bool,
        /// How many.
        most: usize,
    },
}

/// Steps that are ready to run.
#[derive(Debug)]
pub struct Plan {
    /// What it needs of each document.
    pub inputs: Vec<Input>,
    /// Which documents it needs.
    pub demand: Demand,
    /// The name at each position of a final row. A reply leaves out those without one.
    pub names: Vec<Option<Vec<u8>>>,
    /// Where a final row has [`Source::Whole`].
    pub whole: Option<usize>,
    /// The steps.
    pub pipeline: Pipeline,
}

impl Plan {
    /// `given` names what rows have without LOAD, such as scores and distances. With `counts_all` a LIMIT does not stop the
    /// filters before it, so that the total is exact.
    pub fn new(
        steps: Vec<Step>,
        definition: &Definition,
        given: &[Vec<u8>],
        counts_all: bool,
    ) -> Result<Plan, Error> {
        let (scope, inputs, stages) = Default::default();
        let mut planner =
            Planner { definition, counts_all, scope, inputs, stages, groupings: 0, input_width: 0 };
        for (at, name) in given.iter().enumerate() {
            planner.input(name, Source::Given(at))?;
        }
        steps.into_iter().try_for_each(|step| planner.add(step))?;
        let Scope { names, whole, .. } = planner.close_scope();
        let demand = planner.demand();
        Ok(Plan {
            inputs: planner.inputs,
            demand,
            names,
            whole,
            pipeline: Pipeline::new(planner.stages, planner.input_width),
        })
    }
}

/// The properties of rows, up to the next GROUPBY.
#[derive(Default)]
struct Scope {
    names: Vec<Option<Vec<u8>>>,
    positions: BTreeMap<Vec<u8>, usize>,
    whole: Option<usize>,
    has_filter: bool,
    /// For each position that has an input unchanged, the source of that input.
    sources: BTreeMap<usize, Source>,
    /// The positions that steps read.
    read: BTreeSet<usize>,
}

impl Scope {
    fn find(&self, name: &[u8]) -> Option<usize> {
        self.positions.get(name).copied()
    }

    fn add(&mut self, name: &[u8]) -> Result<usize, Error> {
        if self.names.len() >= PROPERTIES_MAX {
            return Err(format!("A row has more than {PROPERTIES_MAX} properties").into());
        }
        if self.positions.insert(name.to_vec(), self.names.len()).is_some() {
            return Err(about(name, "specified more than once"));
        }
        self.names.push(Some(name.to_vec()));
        Ok(self.names.len() - 1)
    }
}

struct Planner<'a> {
    definition: &'a Definition,
    counts_all: bool,
    scope: Scope,
    inputs: Vec<Input>,
    stages: Vec<Stage>,
    groupings: usize,
    input_width: usize,
}

impl Planner<'_> {
    fn add(&mut self, step: Step) -> Result<(), Error> {
        match step {
            Step::Load(_) | Step::LoadAll if self.groupings > 0 => {
                Err("LOAD cannot be applied after projectors or reducers".into())
            }
            Step::Load(fields) => fields.into_iter().try_for_each(|(field, name)| self.load(field, &name)),
            Step::LoadAll => {
                self.scope.whole = self.scope.whole.or_else(|| Some(self.hidden_input(Source::Whole)));
                Ok(())
            }
            Step::Apply(expression, name) => self.apply(expression, &name),
            Step::Filter(expression) => self.filter(expression),
            Step::Group(properties, reducers) => self.group(&properties, &reducers),
            Step::Arrange(arrangement) => self.arrange(&arrangement),
        }
    }

    /// A name that is taken keeps its value, unless that is only the column of the same field.
    fn load(&mut self, field: Vec<u8>, name: &[u8]) -> Result<(), Error> {
        let Some(position) = self.scope.find(name) else {
            return self
                .input(name, if field == b"__key" { Source::Key } else { Source::Field(field) })
                .map(drop);
        };
        let input = self.inputs.binary_search_by_key(&position, |it| it.position).map(|at| &self.inputs[at]);
        let is_overwritten =
            |stage: &Stage| matches!(stage, Stage::Apply { target, .. } if *target == position);
        if input.is_ok_and(|it| it.source == Source::Column(field.clone()))
            && !self.stages.iter().any(is_overwritten)
        {
            self.scope.names[position] = None;
            self.scope.positions.remove(name);
            self.input(name, Source::Field(field))?;
        }
        Ok(())
    }

    fn apply(&mut self, expression: Expression, name: &[u8]) -> Result<(), Error> {
        let positions = self.operands(&expression)?;
        let target = self.scope.find(name).map_or_else(|| self.scope.add(name), Ok)?;
        let passed = expression.bare_property().and_then(|it| self.scope.sources.get(&self.scope.find(it)?));
        match passed.cloned() {
            Some(source) => self.scope.sources.insert(target, source),
            None => self.scope.sources.remove(&target),
        };
        self.stages.push(Stage::Apply { expression, positions, target });
        Ok(())
    }

    fn filter(&mut self, expression: Expression) -> Result<(), Error> {
        let positions = self.operands(&expression)?;
        self.stages.push(Stage::Filter { expression, positions, dropped: 0 });
        self.scope.has_filter = true;
        Ok(())
    }

    fn operands(&mut self, expression: &Expression) -> Result<Vec<usize>, Error> {
        let mut operand = |name: &[u8]| {
            if name == MATCHED_TERMS && self.scope.find(name).is_none() {
                let position = self.hidden_input(Source::MatchedTerms);
                self.scope.positions.insert(name.to_vec(), position);
            }
            self.resolve(name, self.scope.whole.is_some())?
                .ok_or_else(|| about(name, "not loaded nor in pipeline"))
        };
        expression.properties().iter().map(|name| operand(name)).collect()
    }

    fn group(&mut self, properties: &[Vec<u8>], reducers: &[Reducer]) -> Result<(), Error> {
        if self.groupings == GROUPINGS_MAX {
            return Err(format!("A request has more than {GROUPINGS_MAX} GROUPBY steps").into());
        }
        let positions = properties.iter().map(|name| self.group_key(name)).collect::<Result<_, _>>()?;
        let reductions = reducers.iter().map(|it| self.reduction(it)).collect::<Result<_, _>>()?;
        self.drop_unread_arrays();
        self.close_scope();
        self.stages.push(Stage::Group { grouper: Grouper::new(positions, reductions), width: 0 });
        self.groupings += 1;
        properties
            .iter()
            .chain(reducers.iter().map(|it| &it.alias))
            .try_for_each(|name| self.scope.add(name).map(drop))
    }

    /// Other steps see the first value of a JSON field, so its items are an input of their own.
    fn group_key(&mut self, name: &[u8]) -> Result<usize, Error> {
        let position =
            self.locate(name, true)?.ok_or_else(|| format!("No such property `{}`", shown(name)))?;
        if let Some(items) = self.scope.sources.get(&position).and_then(|it| items_of(it, self.definition)) {
            return Ok(self.hidden_input(items));
        }
        self.scope.read.insert(position);
        Ok(position)
    }

    /// GROUPBY ends the rows of documents. A JSON field that only gave it items need not be read a second time.
    fn drop_unread_arrays(&mut self) {
        let (read, definition) = (&self.scope.read, self.definition);
        if self.groupings == 0 {
            self.inputs
                .retain(|it| read.contains(&it.position) || items_of(&it.source, definition).is_none());
        }
    }

    fn reduction(&mut self, reducer: &Reducer) -> Result<Reduction, Error> {
        let mut positions = reducer.properties.iter().map(|name| {
            self.resolve(name, true)?.ok_or_else(|| about(name, "not present in document or pipeline"))
        });
        Ok(Reduction {
            kind: reducer.kind,
            value: positions.next().transpose()?,
            by: positions.next().transpose()?,
        })
    }

    fn arrange(&mut self, arrangement: &Arrangement) -> Result<(), Error> {
        let mut by = Vec::new();
        for (name, ascending) in &arrangement.by {
            by.push((
                self.resolve(name, true)?.ok_or_else(|| about(name, "not loaded nor in schema"))?,
                *ascending,
            ));
        }
        let (skip, left) = (arrangement.skip, arrangement.most.unwrap_or(DEFAULT_ROWS));
        if !by.is_empty() && left > 0 {
            self.stages.push(Stage::Sort(Sorter::new(by, skip.saturating_add(left))));
        }
        let must_count = self.scope.has_filter && (self.counts_all || left == 0);
        self.stages.push(Stage::Limit { skip, left, ends_early: !must_count });
        Ok(())
    }

    /// The position of a property that a step reads.
    fn resolve(&mut self, name: &[u8], may_load: bool) -> Result<Option<usize>, Error> {
        self.locate(name, may_load).inspect(|position| self.scope.read.extend(*position))
    }

    /// The position of a property. Before any GROUPBY it may be a field of the schema that no step has loaded.
    fn locate(&mut self, name: &[u8], may_load: bool) -> Result<Option<usize>, Error> {
        let known = self.scope.find(name);
        if known.is_some() || self.groupings > 0 {
            return Ok(known);
        }
        let source = match self.definition.field(name) {
            Some((_, field)) if field.flags.sortable && self.scope.whole.is_none() => {
                Source::Column(name.to_vec())
            }
            Some(_) if may_load => Source::Field(name.to_vec()),
            _ => return Ok(None),
        };
        self.input(name, source).map(Some)
    }

    fn input(&mut self, name: &[u8], source: Source) -> Result<usize, Error> {
        let position = self.scope.add(name)?;
        self.scope.sources.insert(position, source.clone());
        self.inputs.push(Input { source, position });
        Ok(position)
    }

    /// After a GROUPBY there is no document, and the value stays missing.
    fn hidden_input(&mut self, source: Source) -> usize {
        let position = self.scope.names.len();
        self.scope.names.push(None);
        self.inputs.extend((self.groupings == 0).then_some(Input { source, position }));
        position
    }

    /// Tells the origin of the current rows how wide they have become.
    fn close_scope(&mut self) -> Scope {
        let mut stages = self.stages.iter_mut().rev();
        let width =
            stages.find_map(|stage| if let Stage::Group { width, .. } = stage { Some(width) } else { None });
        *width.unwrap_or(&mut self.input_width) = self.scope.names.len();
        mem::take(&mut self.scope)
    }

    /// An expression before GROUPBY or SORTBY needs the fixed order, because the first row that fails decides the error.
    fn demand(&self) -> Demand {
        match self.stages.first() {
            Some(Stage::Group { grouper, .. }) if !grouper.depends_on_order() => return Demand::Unordered,
            Some(Stage::Sort(sorter)) => {
                if let [(position, ascending)] = sorter.by[..]
                    && let Some(input) = self.inputs.iter().find(|it| it.position == position)
                {
                    return Demand::Best { by: input.source.clone(), ascending, most: sorter.most };
                }
            }
            _ => {}
        }
        match self.stages.iter().find(|stage| !matches!(stage, Stage::Apply { .. })) {
            Some(Stage::Limit { skip, left, .. }) => Demand::First(skip.saturating_add(*left)),
            _ => Demand::First(usize::MAX),
        }
    }
}

/// `None` if the source has one value at most. The elements of a vector are no values.
fn items_of(source: &Source, definition: &Definition) -> Option<Source> {
    let (Source::Field(name) | Source::Column(name)) = source else { return None };
    let is_vector = definition.field(name).is_some_and(|it| matches!(it.1.kind, Kind::Vector(_)));
    (definition.rule.key_type == KeyType::Json && !is_vector)
        .then(|| Source::Items { name: name.clone(), is_column: matches!(source, Source::Column(_)) })
}

fn about(property: &[u8], problem: &str) -> Error {
    format!("Property `{}` {problem}", shown(property)).into()
}
