//! Reads the values of search, whose enums got variants for long numbers and for shapes in this version.

use seawall_search_aggregate::Value;
use seawall_search_query::document::{ColumnValue, Shape, Values};
use seawall_search_query::query::{Node, Relation};
use seawall_search_query::schema::{Kind, System};

/// A double cannot hold all its digits.
const LONG_NUMBER: &str = "12345678901234567891";

fn digits_of(value: &Value) -> Option<&[u8]> {
    match value {
        Value::Stored(_, digits) => Some(digits),
        Value::Null | Value::Number(_) | Value::Text(_) | Value::List(_) | Value::Matches(_) => None,
    }
}

fn column_digits(value: ColumnValue<'_>) -> Option<&[u8]> {
    match value {
        ColumnValue::Long(_, digits) => Some(digits),
        ColumnValue::Number(_) | ColumnValue::Text(_) => None,
    }
}

fn shapes_of(values: Values<'_>) -> Vec<Shape> {
    match values {
        Values::Shapes(shapes) => shapes,
        Values::Missing | Values::Texts(_) | Values::Numbers(_) | Values::LongNumbers(_) => Vec::new(),
        Values::Places(_) | Values::Vectors(_) => Vec::new(),
    }
}

fn system_of(kind: &Kind) -> Option<System> {
    match kind {
        Kind::Shape(system) => Some(*system),
        Kind::Text(_) | Kind::Tag(_) | Kind::Numeric | Kind::Geo | Kind::Vector(_) => None,
    }
}

/// The shapes that a query compares with, as text.
fn shapes_in(node: &Node) -> Vec<String> {
    use Node::*;
    match node {
        Shape(_, _, shape) => vec![shape.to_wkt()],
        And(..) | Or(_) | Not(_) | Optional(_) | Weighted(..) => {
            node.children().iter().flat_map(shapes_in).collect()
        }
        Nothing | All | Word(_) | Pattern(..) | Tags(..) | Range(..) | Circle(..) => Vec::new(),
        Missing(_) | VectorRange(_) | Split(_) => Vec::new(),
    }
}

#[test]
fn stored_number_keeps_its_digits() {
    let parsed = Value::parse_stored(LONG_NUMBER.as_bytes()).unwrap();
    assert_eq!(digits_of(&parsed), Some(LONG_NUMBER.as_bytes()));
    let column = ColumnValue::Long(LONG_NUMBER.parse().unwrap(), LONG_NUMBER.as_bytes());
    assert_eq!(digits_of(&Value::of_column(column)), column_digits(column));
    assert_eq!(Value::of_column(column).spelled_number().as_deref(), Some(LONG_NUMBER));
}

#[test]
fn shape_is_found_within_a_query() {
    let point = Shape::parse(b"POINT(1 2)", system_of(&Kind::Shape(System::Flat)).unwrap()).unwrap();
    let shapes = shapes_of(Values::Shapes(vec![point])).into_iter();
    let nodes = shapes.map(|shape| Node::Shape(0, Relation::Within, shape.into()));
    assert_eq!(shapes_in(&Node::Not(Box::new(Node::Or(nodes.collect())))), ["POINT(1 2)"]);
}
