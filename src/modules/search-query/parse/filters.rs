//! Tags, ranges of numbers, circles, and `ismissing`.

use std::ops::Bound::{self, Excluded, Included};

use super::lexer::{Form, Kind, Token, unescape};
use super::parser::{Parser, error_at};
use super::text::NEEDS_INDEX_EMPTY;
use crate::error::{Error, shown};
use crate::query::{Node, Pattern};
use crate::schema::{self, Field, FieldId};
use crate::words::lower_case;
use crate::{geo, number};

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
        if ["within", "contains", "intersects", "disjoint"].iter().any(|it| self.lexer.token.is_keyword(it)) {
            return Err(error_at("GEOSHAPE queries are not supported", self.lexer.token));
        }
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
