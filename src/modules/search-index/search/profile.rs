//! The costs of a search, as a tree of clauses.

use std::ops::Bound;

use seawall_search_query::error::shown;
use seawall_search_query::number;
use seawall_search_query::query::{Circle, Pattern};
use seawall_search_query::schema::{Definition, FieldId};

use super::labels;
use super::meters::{LookupTally, MatchTally};
use super::plan::{Operator, OperatorId, Plan, TermSet, ValueTest};
use crate::expansion::Selector;

/// What a profile needs beside the search.
#[derive(Clone, Default, Debug)]
pub struct Profiling {
    /// Whether it names the terms that fit a pattern, or only counts them.
    pub names_terms: bool,
    /// For each of `Options::ranges` its field, and the units that it has cost.
    pub ranges: Vec<(FieldId, usize)>,
}

/// What a search has cost, in units of `Work`.
#[derive(Clone, Default, Debug)]
pub struct Profile {
    /// The whole query.
    pub root: Clause,
    /// Of the scores.
    pub scoring_units: usize,
    /// Of keeping and sorting the best hits.
    pub ranking_units: usize,
}

/// A part of a query. Its texts are short, and have no control characters.
#[derive(Clone, Default, Debug)]
pub struct Clause {
    /// The name of RediSearch's iterator, such as `INTERSECT` or `TEXT`.
    pub kind: &'static str,
    /// Details, each after its name in a reply: `Query type`, `Field` and `Term`.
    pub labels: Vec<(&'static str, String)>,
    /// How many documents it has matched, of those that it was asked about.
    pub matches: usize,
    /// The postings or values that a leaf may have to read.
    pub size: Option<usize>,
    /// With those of its children.
    pub units: usize,
    /// In the order of the query.
    pub children: Vec<Clause>,
    /// How many terms fit a pattern or a list of tags.
    pub term_count: Option<usize>,
    /// The first of these terms, each with its number of postings.
    pub terms: Vec<(String, usize)>,
}

impl Clause {
    /// One that has cost nothing.
    pub fn new(kind: &'static str, labels: impl IntoIterator<Item = (&'static str, String)>) -> Clause {
        Clause { kind, labels: labels.into_iter().collect(), ..Clause::default() }
    }
}

/// Makes clauses of a plan that has run.
pub struct Describer<'a> {
    pub plan: &'a Plan,
    pub definition: &'a Definition,
    pub profiling: &'a Profiling,
    pub lookups: &'a [LookupTally],
    pub matchings: &'a [MatchTally],
}

impl Describer<'_> {
    pub fn root(&self) -> Clause {
        self.clause(self.plan.root()).0
    }

    /// With the part of its units that was spent before matching.
    fn clause(&self, id: OperatorId) -> (Clause, usize) {
        let operator = &self.plan.operators[id];
        let (mut children, units): (Vec<_>, Vec<_>) =
            children_of(operator).iter().map(|it| self.clause(*it)).unzip();
        let early_units = units.iter().sum::<usize>() + self.early_units(id);
        // The query has no clause for these operators.
        let is_wrapper = matches!(operator, Operator::Remember(_) | Operator::Or(_)) && children.len() == 1;
        let clause = children.pop_if(|_| is_wrapper).unwrap_or_else(|| self.described(id, children));
        let MatchTally { matches, units, .. } = self.matchings[id];
        (Clause { matches, units: units + early_units, ..clause }, early_units)
    }

    fn early_units(&self, id: OperatorId) -> usize {
        let Operator::Given(at) = self.plan.operators[id] else { return self.lookups[id].units };
        self.profiling.ranges.get(at).map_or(0, |it| it.1)
    }

    fn described(&self, id: OperatorId, children: Vec<Clause>) -> Clause {
        let query_type = |name: &str| Some(("Query type", name.to_string()));
        let parent = |kind, label| Clause { children, ..Clause::new(kind, label) };
        let size = Some(self.matchings[id].size);
        match &self.plan.operators[id] {
            Operator::Nothing | Operator::KnowsField(_) | Operator::Remember(_) => Clause::new("EMPTY", None),
            Operator::All(_) => Clause::new("WILDCARD", None),
            Operator::Terms(set) => Clause { size, ..self.terms(set, &self.lookups[id]) },
            Operator::Values(test) => Clause { size, ..self.values(test) },
            Operator::Shapes(test) => Clause::new("GEO-SHAPE", [self.field(test.field)]),
            Operator::Given(at) => Clause::new(
                "METRIC - VECTOR DISTANCE",
                self.profiling.ranges.get(*at).map(|it| self.field(it.0)),
            ),
            Operator::And(all, _) if let Some(id) = self.missing_field(all) => {
                Clause::new("MISSING", [self.field(id)])
            }
            Operator::And(_, nearness) => parent("INTERSECT", nearness.as_ref().and(query_type("PROXIMITY"))),
            Operator::Or(all) if all.is_empty() => Clause::new("EMPTY", None),
            Operator::Or(_) => parent("UNION", query_type("UNION")),
            Operator::Not(_) => parent("NOT", None),
            Operator::Optional(_) => parent("OPTIONAL", None),
        }
    }

    fn missing_field(&self, children: &[OperatorId]) -> Option<FieldId> {
        if let Operator::KnowsField(field) = self.plan.operators[*children.last()?] {
            Some(field)
        } else {
            None
        }
    }

    fn field(&self, id: FieldId) -> (&'static str, String) {
        ("Field", labels::field(self.definition, id))
    }

    fn terms(&self, set: &TermSet, lookup: &LookupTally) -> Clause {
        let field = match set.selector {
            Selector::Fitting(Some(id), _) => Some(self.field(id)),
            _ => set.fields.map(|it| ("Field", labels::text_fields(self.definition, it))),
        };
        let labelled = |kind, name, text| Clause::new(kind, [(name, text)].into_iter().chain(field));
        let name = match &set.selector {
            Selector::One(kind, term) => return labelled("TEXT", "Term", labels::term(*kind, term)),
            Selector::Fitting(Some(_), all) if let [Pattern::Exact(tag)] = &all[..] => {
                return labelled("TAG", "Term", shown(tag));
            }
            Selector::Fitting(Some(_), _) => "TAG".into(),
            Selector::Fitting(None, all) => all.first().map(labels::pattern).unwrap_or_default(),
        };
        let (term_count, terms) = (Some(lookup.term_count), lookup.terms.clone());
        Clause { term_count, terms, ..labelled("UNION", "Query type", name) }
    }

    fn values(&self, test: &ValueTest) -> Clause {
        let (kind, term) = match test.circle {
            Some(Circle { centre: [longitude, latitude], radius_m }) => {
                let [longitude, latitude, radius] = [longitude, latitude, radius_m].map(number::format);
                ("GEO", format!("{longitude},{latitude} - {radius} m"))
            }
            None => {
                ("NUMERIC", format!("{} - {}", bound(test.bounds.0, "-inf"), bound(test.bounds.1, "inf")))
            }
        };
        Clause::new(kind, [("Term", term), self.field(test.field)])
    }
}

fn children_of(operator: &Operator) -> &[OperatorId] {
    match operator {
        Operator::And(children, _) | Operator::Or(children) => children,
        Operator::Not(child) | Operator::Optional(child) | Operator::Remember(child) => {
            std::slice::from_ref(child)
        }
        _ => &[],
    }
}

fn bound(bound: Bound<f64>, open: &str) -> String {
    match bound {
        Bound::Included(it) => number::format_stored(it, &[]),
        Bound::Excluded(it) => format!("({}", number::format_stored(it, &[])),
        Bound::Unbounded => open.into(),
    }
}
