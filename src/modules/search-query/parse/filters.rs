//! Tags, ranges of numbers, circles, shapes, and `ismissing`.

use std::ops::Bound::{self, Excluded, Included};

use super::lexer::{Form, Kind, Token, unescape};
use super::parser::{Parser, wrong_type};
use super::word::NEEDS_INDEX_EMPTY;
use crate::document::Shape;
use crate::error::{Error, shown};
use crate::query::{Node, Pattern, Relation};
use crate::schema::{self, Field, FieldId};
use crate::words::lower_case;
use crate::{geo, number};

const RELATIONS: [Relation; 4] =
    [Relation::Within, Relation::Contains, Relation::Intersects, Relation::Disjoint];

/// Its keyword in a query.
pub fn relation_name(relation: Relation) -> &'static str {
    match relation {
        Relation::Within => "WITHIN",
        Relation::Contains => "CONTAINS",
        Relation::Intersects => "INTERSECTS",
        Relation::Disjoint => "DISJOINT",
    }
}

impl<'a> Parser<'a> {
    /// The node for a field of the right type, unless the field is NOINDEX.
    fn on_field(
        &self,
        name: Token,
        expected: &str,
        field: Option<(FieldId, &Field)>,
        make: impl FnOnce(FieldId) -> Node,
    ) -> Result<Node, Error> {
        match field {
            Some((_, field)) if field.flags.no_index => Ok(Node::Nothing),
            Some((id, _)) => Ok(make(id)),
            None => self.refuse_type(name, expected).map(|()| Node::Nothing),
        }
    }

    /// What follows `@name:{`.
    pub(super) fn tags(&mut self, name: Token<'a>) -> Result<Node, Error> {
        let field = self.field(name)?.filter(|it| matches!(it.1.kind, schema::Kind::Tag(_)));
        let keeps_case =
            field.is_some_and(|it| matches!(it.1.kind, schema::Kind::Tag(tag) if tag.case_sensitive));
        let mut tags = Vec::from_iter(self.tag(keeps_case)?);
        while self.accept(b'|')? {
            tags.extend(self.tag(keeps_case)?);
        }
        self.expect_symbol(b'}')?;
        if field.is_some_and(|it| !it.1.flags.index_empty) && tags.contains(&Pattern::Exact(Vec::new())) {
            return Err(NEEDS_INDEX_EMPTY.into());
        }
        self.on_field(
            name,
            "TAG",
            field,
            |id| if tags.is_empty() { Node::Nothing } else { Node::Tags(id, tags) },
        )
    }

    /// Several words are one tag, with a space between each two.
    fn tag(&mut self, keeps_case: bool) -> Result<Option<Pattern>, Error> {
        self.counters.tags.add(1)?;
        let normalize = |text: &[u8]| if keeps_case { text.to_vec() } else { lower_case(text).into_owned() };
        if !matches!(self.peek(), Kind::Text(_)) {
            return self.pattern(normalize);
        }
        let mut tag = unescape(self.value()?);
        while let Kind::Text(_) = self.peek() {
            tag.to_mut().push(b' ');
            tag.to_mut().extend_from_slice(&unescape(self.value()?));
        }
        Ok(Some(Pattern::Exact(normalize(&tag))))
    }

    /// What follows `@name:[`.
    pub(super) fn range_or_circle(&mut self, name: Token<'a>) -> Result<Node, Error> {
        let low = self.bound("lower")?;
        let is_single =
            self.peek() == Kind::Symbol(b']') && matches!(low, Included(_)) && !self.is_dialect_1();
        match (low, if is_single { low } else { self.bound("upper")? }) {
            (low, high) if self.accept(b']')? => self.range(name, low, high),
            (Included(longitude), Included(latitude)) => self.circle(name, [longitude, latitude]),
            _ => Err(self.unexpected()),
        }
    }

    fn bound(&mut self, which: &str) -> Result<Bound<f64>, Error> {
        let (is_excluded, sign) = (self.accept(b'(')?, self.sign()?);
        let bound = if self.peek() == Kind::Text(Form::Parameter) {
            let value = self.value()?;
            number::bound(value).ok_or_else(|| format!("Bad {which} range: {}", shown(value)))?
        } else {
            self.numeric(number::bound)?
        };
        Ok(match bound.map(|number| sign * number) {
            Included(number) if is_excluded => Excluded(number),
            bound => bound,
        })
    }

    fn range(&mut self, name: Token<'a>, low: Bound<f64>, high: Bound<f64>) -> Result<Node, Error> {
        let field = self.field(name)?.filter(|it| it.1.kind == schema::Kind::Numeric);
        self.on_field(name, "NUMERIC", field, |id| Node::Range(id, low, high))
    }

    pub(super) fn comparison(&mut self, name: Token<'a>) -> Result<Node, Error> {
        let (operator, number) = (self.take()?.text, self.number()?);
        let bound = if operator.ends_with(b"=") { Included(number) } else { Excluded(number) };
        match operator[0] {
            b'<' => self.range(name, Included(f64::NEG_INFINITY), bound),
            b'>' => self.range(name, bound, Included(f64::INFINITY)),
            b'=' => self.range(name, bound, bound),
            _ => Ok(Node::Not(Box::new(self.range(name, bound, bound)?))),
        }
    }

    fn circle(&mut self, name: Token<'a>, centre: [f64; 2]) -> Result<Node, Error> {
        let (radius, unit) = (self.number()?, self.value()?);
        self.expect_symbol(b']')?;
        let circle =
            geo::checked_circle(centre, radius * geo::unit_m(unit).ok_or("Invalid GeoFilter unit")?)?;
        let field = self.field(name)?.filter(|it| it.1.kind == schema::Kind::Geo);
        self.on_field(name, "GEO", field, |id| Node::Circle(id, circle))
    }

    /// The relation that the next token names.
    pub(super) fn relation(&self) -> Option<Relation> {
        RELATIONS.into_iter().find(|it| self.lexer.token.is_keyword(relation_name(*it)))
    }

    /// What follows `@name:[`: the relation, and a parameter.
    pub(super) fn shape(&mut self, name: Token<'a>, relation: Relation) -> Result<Node, Error> {
        self.take()?;
        let parameter = self.expect(Kind::Text(Form::Parameter))?;
        let text = self.resolve(parameter, Form::Parameter)?;
        self.expect_symbol(b']')?;
        self.counters.shape_bytes.add(text.len())?;
        let field = self.field(name)?;
        let Some(&schema::Kind::Shape(system)) = field.map(|it| &it.1.kind) else {
            return Err(wrong_type(name, "GEOSHAPE"));
        };
        let shape = Shape::parse(text, system)
            .map_err(|why| format!("Invalid shape in parameter `{}`: {why}", shown(parameter.text)))?;
        self.on_field(name, "GEOSHAPE", field, |id| Node::Shape(id, relation, shape.into()))
    }

    /// Without a bracket after it, `ismissing` is a word.
    pub(super) fn is_at_missing(&self) -> bool {
        if self.is_dialect_1() || !self.lexer.token.is_keyword("ismissing") {
            return false;
        }
        let mut ahead = self.lexer.clone();
        ahead.advance();
        ahead.token.kind == Kind::Symbol(b'(')
    }

    pub(super) fn missing(&mut self) -> Result<Node, Error> {
        self.take()?;
        self.expect_symbol(b'(')?;
        let name = self.expect(Kind::Field)?;
        self.expect_symbol(b')')?;
        match self.field(name)? {
            Some((id, field)) if field.flags.index_missing => Ok(Node::Missing(id)),
            _ => Err(format!(
                "'ismissing' requires field '{}' to be defined with 'INDEXMISSING'",
                shown(name.text)
            )
            .into()),
        }
    }
}
