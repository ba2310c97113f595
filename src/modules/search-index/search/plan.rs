//! A query as an array of operators, so that a search can stop anywhere in it. Children stand before their parents.

use std::ops::Bound;
use std::sync::Arc;

use seawall_search_query::document::Shape;
use seawall_search_query::geo::EARTH_RADIUS_M;
use seawall_search_query::query::{Circle, Node, Proximity, Relation};
use seawall_search_query::schema::{Definition, FieldId, Kind, TextFields};

use super::scorer::Scorer;
use crate::expansion::Selector;
use crate::segment::column::Bounds;
use crate::segment::dictionary::{TermKind, presence_term};

/// A position in [`Plan::operators`].
pub type OperatorId = usize;

#[derive(Debug)]
pub struct Plan {
    /// The root is the last.
    pub operators: Vec<Operator>,
    pub spread: Option<Spread>,
}

#[derive(Debug)]
pub enum Operator {
    Nothing,
    /// With its weight.
    All(f64),
    Terms(TermSet),
    Values(ValueTest),
    Shapes(ShapeTest),
    /// A position in `Options::ranges`.
    Given(usize),
    /// The rows that were written with this field in the schema.
    KnowsField(FieldId),
    And(Vec<OperatorId>, Option<Nearness>),
    Or(Vec<OperatorId>),
    Not(OperatorId),
    Optional(OperatorId),
    /// Keeps the matches of a child that need not match where its parent does, for scores and positions.
    Remember(OperatorId),
}

#[derive(Debug)]
pub struct ShapeTest {
    pub field: FieldId,
    pub relation: Relation,
    pub shape: Arc<Shape>,
}

#[derive(Debug)]
pub struct TermSet {
    pub selector: Selector,
    /// `None` if any field will do.
    pub fields: Option<TextFields>,
    pub weight: f64,
    pub needs_idf: bool,
}

#[derive(Clone, Copy, Debug)]
pub struct ValueTest {
    pub field: FieldId,
    /// Of the number, or of the latitude.
    pub bounds: Bounds,
    pub circle: Option<Circle>,
    /// `None` if it adds nothing to scores.
    pub weight: Option<f64>,
}

/// What an intersection asks of positions.
#[derive(Debug)]
pub struct Nearness {
    /// At least two, and each has a position in every row that it matches.
    pub children: Vec<OperatorId>,
    /// The greatest distance between the first and the last position.
    pub width: u32,
    pub in_order: bool,
}

/// The children of the root, whose distances divide some scores.
#[derive(Debug)]
pub struct Spread {
    pub children: Vec<OperatorId>,
    /// The divisor of a row without distances.
    pub default: u32,
}

/// What a node takes from its ancestors.
#[derive(Clone, Copy)]
struct Scope {
    weight: f64,
    scorer: Option<Scorer>,
    /// Whether its leaves are visited after matching, for scores or positions.
    is_visited: bool,
}

struct Compiler<'a> {
    definition: &'a Definition,
    all_fields: TextFields,
    operators: Vec<Operator>,
}

impl Plan {
    /// The parser has bounded the size and the depth of the query.
    pub fn new(root: &Node, definition: &Definition, scorer: Option<Scorer>) -> Plan {
        let bit = |kind: &Kind| if let Kind::Text(text) = kind { 1 << text.number } else { 0 };
        let all_fields = definition.fields.iter().fold(0, |all, field| all | bit(&field.kind));
        let mut compiler = Compiler { definition, all_fields, operators: Vec::with_capacity(8) };
        let top = compiler.compile(root, Scope { weight: 1.0, scorer, is_visited: scorer.is_some() });
        let spread =
            scorer.filter(|it| it.uses_spread()).and_then(|_| spread(root, &compiler.operators[top]));
        Plan { operators: compiler.operators, spread }
    }

    pub fn root(&self) -> OperatorId {
        self.operators.len() - 1
    }
}

fn spread(root: &Node, operator: &Operator) -> Option<Spread> {
    match (root, operator) {
        (Node::Weighted(child, _), _) => spread(child, operator),
        (Node::And(..), Operator::And(children, _)) => {
            Some(Spread { children: children.clone(), default: (children.len() as u32 - 1).max(1) })
        }
        (Node::Or(_), Operator::Or(children)) => Some(Spread { children: children.clone(), default: 1 }),
        _ => None,
    }
}

impl Compiler<'_> {
    fn push(&mut self, operator: Operator) -> OperatorId {
        self.operators.push(operator);
        self.operators.len() - 1
    }

    fn compile(&mut self, node: &Node, scope: Scope) -> OperatorId {
        let operator = match node {
            Node::Weighted(child, by) => {
                return self.compile(child, Scope { weight: scope.weight * by, ..scope });
            }
            Node::And(nodes, proximity) if !nodes.is_empty() => self.intersection(nodes, *proximity, scope),
            Node::Or(nodes) => Operator::Or(nodes.iter().map(|it| self.alternative(it, scope)).collect()),
            Node::Not(child) => {
                Operator::Not(self.compile(child, Scope { scorer: None, is_visited: false, ..scope }))
            }
            Node::Optional(child) if scope.is_visited => Operator::Optional(self.alternative(child, scope)),
            _ => self.leaf(node, scope),
        };
        self.push(operator)
    }

    fn leaf(&mut self, node: &Node, scope: Scope) -> Operator {
        match node {
            Node::All | Node::Optional(_) => Operator::All(scope.weight),
            Node::Word(terms) => self.any_of(
                terms.iter().map(|it| (Selector::One(TermKind::Text, it.bytes.clone()), it.fields)),
                scope,
            ),
            Node::Pattern(fields, it) => {
                self.any_of([(Selector::Fitting(None, vec![it.clone()]), *fields)], scope)
            }
            Node::Tags(field, all) => {
                self.any_of([(Selector::Fitting(Some(*field), all.clone()), !0)], scope)
            }
            Node::Range(field, low, high) => self.values(*field, (*low, *high), None, scope),
            Node::Circle(field, circle) => self.values(*field, latitudes(circle), Some(*circle), scope),
            Node::Shape(field, relation, shape) => {
                Operator::Shapes(ShapeTest { field: *field, relation: *relation, shape: shape.clone() })
            }
            Node::Missing(field)
                if self.definition.fields.get(*field).is_some_and(|it| it.flags.index_missing) =>
            {
                self.missing(*field, scope)
            }
            Node::VectorRange(at) => Operator::Given(*at),
            _ => Operator::Nothing,
        }
    }

    fn alternative(&mut self, node: &Node, scope: Scope) -> OperatorId {
        let child = self.compile(node, scope);
        match self.operators[child] {
            Operator::And(..) | Operator::Values(ValueTest { weight: Some(_), .. }) if scope.is_visited => {
                self.push(Operator::Remember(child))
            }
            _ => child,
        }
    }

    fn intersection(&mut self, nodes: &[Node], proximity: Proximity, scope: Scope) -> Operator {
        let is_bound = proximity != Proximity::default() && !self.definition.options.no_offsets;
        let scope = Scope { is_visited: scope.is_visited || is_bound, ..scope };
        let all: Vec<_> = nodes.iter().map(|node| self.compile(node, scope)).collect();
        let bound = all.iter().zip(nodes).filter(|(_, node)| is_bound && has_positions(node));
        let children: Vec<_> = bound.map(|(child, _)| *child).collect();
        let nearness = (children.len() >= 2).then(|| {
            let width = proximity.slop.unwrap_or(u32::MAX).saturating_add(children.len() as u32 - 1);
            Nearness { children, width, in_order: proximity.in_order }
        });
        Operator::And(all, nearness)
    }

    fn any_of(&mut self, sets: impl IntoIterator<Item = (Selector, TextFields)>, scope: Scope) -> Operator {
        let needs_idf = scope.scorer.is_some_and(Scorer::uses_idf);
        let children = sets.into_iter().filter(|(_, fields)| *fields != 0).map(|(selector, fields)| {
            let fields =
                (self.all_fields & !fields != 0 && !self.definition.options.no_fields).then_some(fields);
            self.push(Operator::Terms(TermSet { selector, fields, weight: scope.weight, needs_idf }))
        });
        Operator::Or(children.collect())
    }

    fn values(&self, field: FieldId, bounds: Bounds, circle: Option<Circle>, scope: Scope) -> Operator {
        let kind = if circle.is_some() { Kind::Geo } else { Kind::Numeric };
        if self.definition.fields.get(field).is_none_or(|it| it.kind != kind || it.flags.no_index) {
            return Operator::Nothing;
        }
        let weight = scope.scorer.is_some_and(Scorer::counts_values).then_some(scope.weight);
        Operator::Values(ValueTest { field, bounds, circle, weight })
    }

    fn missing(&mut self, field: FieldId, scope: Scope) -> Operator {
        let selector = Selector::One(TermKind::Tag, presence_term(field).to_vec());
        let set = TermSet { selector, fields: None, weight: scope.weight, needs_idf: false };
        let present = self.push(Operator::Terms(set));
        Operator::And(vec![self.push(Operator::Not(present)), self.push(Operator::KnowsField(field))], None)
    }
}

/// Whether the node has a position in every document that it matches.
fn has_positions(node: &Node) -> bool {
    match node {
        Node::Nothing | Node::Word(_) | Node::Pattern(..) => true,
        Node::Weighted(child, _) => has_positions(child),
        Node::And(children, _) => children.iter().any(has_positions),
        Node::Or(children) => children.iter().all(has_positions),
        _ => false,
    }
}

/// Bounds for the places of a circle, with a margin for rounding.
fn latitudes(circle: &Circle) -> Bounds {
    let reach = (circle.radius_m / EARTH_RADIUS_M).to_degrees() + 1e-5;
    (Bound::Included(circle.centre[1] - reach), Bound::Included(circle.centre[1] + reach))
}
