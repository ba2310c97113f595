//! A parsed query as the text of FT.EXPLAIN.

use std::ops::Bound;

use crate::number;
use crate::parse::relation_name;
use crate::query::{
    Circle, Node, PHONETIC_PREFIX, Pattern, Proximity, Query, Reach, STEM_PREFIX, Term, VectorQuery,
};
use crate::schema::{Definition, FieldId, Kind, TextFields};

/// Each line repeats the names of its fields, so the text can be far longer than the query.
const TEXT_BYTES_MAX: usize = 2 << 20;

/// A line for each node, with its parts indented below it. After 2 MiB the text ends with the line `<truncated>`.
pub fn explain(query: &Query, definition: &Definition) -> Vec<u8> {
    let mut writer = Writer { query, definition, out: Vec::new(), depth: 0 };
    match &query.knn {
        Some(knn) => writer.vector(knn, &query.root),
        None => writer.node(&query.root),
    };
    writer.put("\n");
    if writer.is_full() {
        writer.out.extend_from_slice(b"\n<truncated>\n");
    }
    writer.out
}

/// The fields of a text node, if all its words have the same.
fn common_fields(node: &Node) -> TextFields {
    match node {
        Node::Word(terms) => terms.first().map_or(TextFields::MAX, |term| term.fields),
        Node::Pattern(fields, _) => *fields,
        _ => {
            let same = |one, other| if one == other { one } else { TextFields::MAX };
            node.children().iter().map(common_fields).reduce(same).unwrap_or(TextFields::MAX)
        }
    }
}

struct Writer<'a> {
    query: &'a Query,
    definition: &'a Definition,
    out: Vec<u8>,
    depth: usize,
}

impl Writer<'_> {
    fn is_full(&self) -> bool {
        self.out.len() >= TEXT_BYTES_MAX
    }

    fn put(&mut self, text: impl AsRef<[u8]>) -> &mut Self {
        let text = text.as_ref();
        self.out.extend_from_slice(&text[..text.len().min(TEXT_BYTES_MAX - self.out.len())]);
        self
    }

    fn name(&mut self, field: FieldId) -> &mut Self {
        self.put(&self.definition.fields[field].name)
    }

    fn new_line(&mut self) -> &mut Self {
        let indent = "  ".repeat(self.depth);
        self.put("\n").put(indent)
    }

    fn block<T>(
        &mut self,
        items: impl IntoIterator<Item = T>,
        write: impl Fn(&mut Self, T) -> &mut Self,
    ) -> &mut Self {
        self.put("{").depth += 1;
        for item in items {
            if !self.is_full() {
                write(self.new_line(), item);
            }
        }
        self.depth -= 1;
        self.new_line().put("}")
    }

    fn fields(&mut self, fields: TextFields) -> &mut Self {
        if fields == TextFields::MAX {
            return self;
        }
        let all = self.definition.fields.iter();
        let chosen =
            all.filter(|field| matches!(field.kind, Kind::Text(text) if fields >> text.number & 1 == 1));
        for (at, field) in chosen.enumerate() {
            self.put(if at == 0 { "@" } else { "|" }).put(&field.name);
        }
        self.put(if fields == 0 { "@NULL:" } else { ":" })
    }

    fn node(&mut self, node: &Node) -> &mut Self {
        self.fields(common_fields(node)).body(node);
        let attributes = attributes(node);
        if attributes.is_empty() { self } else { self.put(" => {").put(attributes).put(" }") }
    }

    fn body(&mut self, node: &Node) -> &mut Self {
        match node {
            Node::Nothing | Node::Split(_) => self.put("<empty>"),
            Node::All => self.put("<WILDCARD>"),
            Node::Word(terms) => self.word(terms),
            Node::Pattern(_, pattern) => self.pattern(pattern),
            Node::And(parts, Proximity::PHRASE) => self.put("EXACT ").block(parts, Self::node),
            Node::And(parts, _) => self.put("INTERSECT ").block(parts, Self::node),
            Node::Or(parts) => self.put("UNION ").block(parts, Self::node),
            Node::Not(_) => self.put("NOT").block(node.children(), Self::node),
            Node::Optional(_) => self.put("OPTIONAL").block(node.children(), Self::node),
            Node::Weighted(inner, _) => self.body(inner),
            Node::Tags(field, tags) => self.put("TAG:@").name(*field).put(" ").block(tags, Self::pattern),
            Node::Range(field, low, high) => self.range(*field, *low, *high),
            Node::Circle(field, Circle { centre: [longitude, latitude], radius_m }) => {
                let [longitude, latitude, radius_m] = [*longitude, *latitude, *radius_m].map(decimal);
                self.put("GEO ").name(*field).put(format!(":{{{longitude},{latitude} --> {radius_m} m}}"))
            }
            Node::Shape(_, relation, shape) => {
                self.put(format!("GEOSHAPE{{{} {}}}", relation_name(*relation), shape.to_wkt()))
            }
            Node::Missing(field) => self.put("ISMISSING{").name(*field).put("}"),
            Node::VectorRange(at) => self.vector(&self.query.ranges[*at], &Node::All),
        }
    }

    fn word(&mut self, terms: &[Term]) -> &mut Self {
        if let [term] = terms {
            return self.term(term);
        }
        self.put("UNION ").block(terms.iter().enumerate(), |it, (at, term)| {
            it.fields(terms[0].fields).term(term).put(if at == 0 { "" } else { "(expanded)" })
        })
    }

    fn term(&mut self, term: &Term) -> &mut Self {
        match &term.bytes[..] {
            [] => self.put("\"\""),
            [STEM_PREFIX, stem @ ..] => self.put("+").put(stem),
            [PHONETIC_PREFIX, code @ ..] => self.put("<").put(code),
            word => self.put(word),
        }
    }

    fn pattern(&mut self, pattern: &Pattern) -> &mut Self {
        let (before, text, after) = match pattern {
            Pattern::Exact(text) if text.is_empty() => ("\"", text, "\""),
            Pattern::Exact(text) => ("", text, ""),
            Pattern::Prefix(text) => ("PREFIX{", text, "*}"),
            Pattern::Suffix(text) => ("SUFFIX{*", text, "}"),
            Pattern::Infix(text) => ("INFIX{*", text, "*}"),
            Pattern::Wildcard(text) => ("WILDCARD{", text, "}"),
            Pattern::Fuzzy(text, _) => ("FUZZY{", text, "}"),
        };
        self.put(before).put(text).put(after)
    }

    fn range(&mut self, field: FieldId, low: Bound<f64>, high: Bound<f64>) -> &mut Self {
        let parts = |bound, open| match bound {
            Bound::Included(number) => (decimal(number), "<="),
            Bound::Excluded(number) => (decimal(number), "<"),
            Bound::Unbounded => (decimal(open), "<="),
        };
        let ((low, from), (high, to)) = (parts(low, f64::NEG_INFINITY), parts(high, f64::INFINITY));
        self.put(format!("NUMERIC {{{low} {from} @")).name(field).put(format!(" {to} {high}}}"))
    }

    fn vector(&mut self, query: &VectorQuery, filter: &Node) -> &mut Self {
        self.put("VECTOR ");
        if *filter != Node::All {
            self.block([filter], Self::node).put(" => ");
        }
        self.put(match query.reach {
            Reach::Nearest(count) => format!("{{K={count} nearest vectors"),
            Reach::Within(radius) => {
                format!("{{Vectors that are within {} distance radius", number::format(radius))
            }
        });
        self.put(" in vector index associated with field @").name(query.field).vector_settings(query).put("}")
    }

    fn vector_settings(&mut self, query: &VectorQuery) -> &mut Self {
        if let Some(ef_runtime) = query.ef_runtime {
            self.put(format!(", EF_RUNTIME = {ef_runtime}"));
        }
        if let Some(epsilon) = query.epsilon {
            self.put(", EPSILON = ").put(number::format(epsilon));
        }
        if let Some(name) = &query.distance_name {
            self.put(", yields distance as `").put(name).put("`");
        }
        self
    }
}

/// Six decimals. A huge number gets an exponent, because its hundreds of digits are slow to compute.
fn decimal(number: f64) -> String {
    if number.abs() < 1e20 { format!("{number:.6}") } else { number::format(number) }
}

fn attributes(node: &Node) -> String {
    match node {
        Node::Weighted(inner, weight) => {
            format!(" $weight: {};{}", number::format(*weight), attributes(inner))
        }
        Node::And(_, it) if *it != Proximity::PHRASE && *it != Proximity::default() => {
            let slop = it.slop.map(|slop| format!(" $slop: {slop};")).unwrap_or_default();
            format!("{slop} $inorder: {};", it.in_order)
        }
        _ => String::new(),
    }
}
