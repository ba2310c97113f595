//! A query whose fields and parameters are resolved, and whose words are expanded to terms.

use std::ops::Bound;
use std::sync::Arc;

pub use seawall_search_shapes::Relation;

use crate::document::Shape;
use crate::schema::{FieldId, TextFields};

/// A parsed query.
#[derive(Clone, PartialEq, Debug)]
pub struct Query {
    /// Which documents match. With KNN it is the filter.
    pub root: Node,
    /// The KNN clause.
    pub knn: Option<VectorQuery>,
    /// What [`Node::VectorRange`] refers to.
    pub ranges: Vec<VectorQuery>,
}

/// A part of a query. Scores are added in the order of the parts.
#[derive(Clone, PartialEq, Debug)]
pub enum Node {
    /// Matches no document.
    Nothing,
    /// `*`
    All,
    /// A word: any of its terms, which differ. The first is the word itself.
    Word(Vec<Term>),
    /// Any word in these fields that fits. Stems and phonetic codes are no words.
    Pattern(TextFields, Pattern),
    /// All parts. A phrase has a slop of 0 and is in order.
    And(Vec<Node>, Proximity),
    /// Any part.
    Or(Vec<Node>),
    /// `-`
    Not(Box<Node>),
    /// `~`
    Optional(Box<Node>),
    /// `$weight`
    Weighted(Box<Node>, f64),
    /// Any tag of the field that fits one of the patterns.
    Tags(FieldId, Vec<Pattern>),
    /// Any number of the field between the bounds.
    Range(FieldId, Bound<f64>, Bound<f64>),
    /// Any place of the field within the circle.
    Circle(FieldId, Circle),
    /// Any shape of the field that has this relation to the query's.
    Shape(FieldId, Relation, Arc<Shape>),
    /// `ismissing`
    Missing(FieldId),
    /// A position in [`Query::ranges`].
    VectorRange(usize),
    /// No parsed query has it: the parser replaces it when it knows all attributes around it.
    Split(Box<SplitText>),
}

/// A parameter or a word of a query, in which the rules of the index find several words.
#[derive(Clone, PartialEq, Debug)]
pub struct SplitText {
    /// Each group stands in the text without spaces, such as `covid-19`.
    pub(crate) groups: Vec<Group>,
    /// Matches instead of the words: the text as one word, which a document has if it has escapes, or a synonym.
    pub(crate) whole: Option<Node>,
    pub(crate) proximity: Proximity,
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Group {
    pub(crate) words: Vec<Node>,
    /// Whether all are Chinese characters, among which the ends of words cannot be seen.
    pub(crate) is_ideographic: bool,
    /// Matches instead of the words, unless there is a slop.
    pub(crate) synonyms: Option<Node>,
}

impl Node {
    /// The nodes directly below it.
    pub fn children(&self) -> &[Node] {
        match self {
            Node::And(parts, _) | Node::Or(parts) => parts,
            Node::Not(inner) | Node::Optional(inner) | Node::Weighted(inner, _) => {
                std::slice::from_ref(inner)
            }
            _ => &[],
        }
    }

    pub(crate) fn children_mut(&mut self) -> &mut [Node] {
        match self {
            Node::And(parts, _) | Node::Or(parts) => parts,
            Node::Not(inner) | Node::Optional(inner) | Node::Weighted(inner, _) => {
                std::slice::from_mut(inner)
            }
            _ => &mut [],
        }
    }

    /// The union of several parts, or the only one.
    pub(crate) fn any_of(parts: impl IntoIterator<Item = Node>) -> Option<Node> {
        let mut parts = Vec::from_iter(parts);
        if parts.len() > 1 { Some(Node::Or(parts)) } else { parts.pop() }
    }

    /// The intersection of several parts, or the only one.
    pub(crate) fn all_of(mut parts: Vec<Node>, proximity: Proximity) -> Option<Node> {
        if parts.len() > 1 { Some(Node::And(parts, proximity)) } else { parts.pop() }
    }
}

/// A term of the index, in any of these fields.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Term {
    /// A word, or [`STEM_PREFIX`] and a stem, or [`PHONETIC_PREFIX`] and a code. Empty for INDEXEMPTY.
    pub bytes: Vec<u8>,
    /// Where it counts.
    pub fields: TextFields,
}

/// The first byte of a term that is a stem. No word begins with it.
pub const STEM_PREFIX: u8 = 1;
/// The first byte of a term that is a phonetic code. No word begins with it.
pub const PHONETIC_PREFIX: u8 = 2;

/// A set of words or tags. Its text has the case that the index has.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Pattern {
    /// Just this one.
    Exact(Vec<u8>),
    /// `pre*`
    Prefix(Vec<u8>),
    /// `*suffix`
    Suffix(Vec<u8>),
    /// `*infix*`
    Infix(Vec<u8>),
    /// `w'pat?ern*'`, with its backslashes.
    Wildcard(Vec<u8>),
    /// Within this many edits.
    Fuzzy(Vec<u8>, u8),
}

/// How the words of an intersection must stand. The default asks nothing.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Proximity {
    /// The most other words between them, in sum.
    pub slop: Option<u32>,
    /// INORDER
    pub in_order: bool,
}

impl Proximity {
    /// One word right after the other.
    pub const PHRASE: Proximity = Proximity { slop: Some(0), in_order: true };
}

/// The places near a centre.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Circle {
    /// Longitude and latitude.
    pub centre: [f64; 2],
    /// The greatest distance.
    pub radius_m: f64,
}

/// KNN or VECTOR_RANGE.
#[derive(Clone, PartialEq, Debug)]
pub struct VectorQuery {
    /// A VECTOR field.
    pub field: FieldId,
    /// One vector of the field's size.
    pub vector: Vec<u8>,
    /// Which neighbours are wanted.
    pub reach: Reach,
    /// EF_RUNTIME
    pub ef_runtime: Option<usize>,
    /// EPSILON
    pub epsilon: Option<f64>,
    /// The name of the distance in the reply. KNN always has one.
    pub distance_name: Option<Vec<u8>>,
}

/// Which neighbours of a vector are wanted.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Reach {
    /// This many.
    Nearest(usize),
    /// All up to this distance.
    Within(f64),
}
