//! Operators and brackets. From the strongest to the weakest:
//!
//! - dialect 1: a row of plain words, `|`, `@field:`, other intersections, `-`, `~`
//! - later dialects: `@field:` and `-` and `~`, intersection, `|`

use super::lexer::{Form, Kind, Token};
use super::limits::{NESTING_MAX, too_deep};
use super::parser::Parser;
use crate::error::Error;
use crate::query::{Node, Query};
use crate::schema::{self, TextFields};

/// `None` if there were only stop words: the operator around them is then dropped too.
type Parsed = Result<Option<Node>, Error>;

impl<'a> Parser<'a> {
    pub(super) fn query(mut self) -> Result<Query, Error> {
        let root = match self.peek() {
            Kind::End => None,
            _ if self.is_at_star() => Some(self.star()?),
            _ => self.expression()?,
        };
        let has_knn = self.peek() == Kind::Knn && !self.is_dialect_1();
        let mut root = root.unwrap_or(if has_knn { Node::All } else { Node::Nothing });
        let knn = has_knn.then(|| self.knn_with_attributes(&mut root)).transpose()?;
        self.expect(Kind::End)?;
        if self.has_split_text {
            self.join_texts(&mut root)?;
        }
        Ok(Query { root, knn, ranges: self.ranges })
    }

    fn is_at_star(&self) -> bool {
        let mut ahead = self.lexer.clone();
        while ahead.token.kind == Kind::Symbol(b'(')
            && ahead.token.offset < NESTING_MAX
            && !self.is_dialect_1()
        {
            ahead.advance();
        }
        ahead.token.kind == Kind::Symbol(b'*')
    }

    fn star(&mut self) -> Result<Node, Error> {
        if self.take()?.kind == Kind::Symbol(b'(') {
            self.star()?;
            self.expect_symbol(b')')?;
        }
        Ok(Node::All)
    }

    fn expression(&mut self) -> Parsed {
        if self.is_dialect_1() { self.intersection(b"") } else { self.union() }
    }

    fn union(&mut self) -> Parsed {
        let operand = |it: &mut Self| if it.is_dialect_1() { it.unary() } else { it.intersection(b"") };
        let mut parts = match operand(self)? {
            first if self.peek() != Kind::Symbol(b'|') => return Ok(first),
            Some(Node::Or(parts)) => parts,
            first => Vec::from_iter(first),
        };
        while self.accept(b'|')? {
            parts.extend(operand(self)?);
        }
        Ok(Node::any_of(parts))
    }

    /// Ends before any symbol of `until`. A first part in brackets is continued, which matters for SLOP.
    fn intersection(&mut self, until: &[u8]) -> Parsed {
        let operand = if self.is_dialect_1() { Self::union } else { Self::unary };
        let may_continue = self.peek() != Kind::Field;
        let mut parts = match operand(self)? {
            first if !self.is_at_operand(until) => return Ok(first),
            Some(Node::And(parts, proximity)) if may_continue && proximity == self.options.proximity => parts,
            first => Vec::from_iter(first),
        };
        while self.is_at_operand(until) {
            parts.extend(operand(self)?);
        }
        Ok(Node::all_of(parts, self.options.proximity))
    }

    fn is_at_operand(&self, until: &[u8]) -> bool {
        match self.peek() {
            Kind::Symbol(symbol) => b"(-~%\"".contains(&symbol) && !until.contains(&symbol),
            Kind::End | Kind::Knn | Kind::Attributes | Kind::Comparison => false,
            _ => true,
        }
    }

    /// All recursion passes through here.
    fn unary(&mut self) -> Parsed {
        if self.nesting > NESTING_MAX {
            return Err(too_deep(NESTING_MAX));
        }
        self.nesting += 1;
        let mut node = self.atom()?;
        self.nesting -= 1;
        self.apply_attributes(node.as_mut().unwrap_or(&mut Node::Nothing))?;
        Ok(node)
    }

    fn atom(&mut self) -> Parsed {
        match self.peek() {
            Kind::Symbol(b'-') => self.operator(Node::Not, b"-~\""),
            Kind::Symbol(b'~') => self.operator(Node::Optional, b"~"),
            Kind::Symbol(b'(') => self.group(),
            Kind::Field if self.scope.is_none() || self.is_dialect_1() => self.field_clause(),
            _ if self.is_at_missing() => self.missing().map(Some),
            _ => self.text(),
        }
    }

    fn operator(&mut self, make: fn(Box<Node>) -> Node, until: &[u8]) -> Parsed {
        self.take()?;
        self.counters.parts.add(1)?;
        let operand = if self.is_dialect_1() { self.intersection(until) } else { self.unary() };
        Ok(operand?.map(Box::new).map(make))
    }

    fn group(&mut self) -> Parsed {
        self.take()?;
        let node = self.expression()?;
        self.expect_symbol(b')')?;
        Ok(node)
    }

    fn field_clause(&mut self) -> Parsed {
        let name = self.take()?;
        if self.peek() == Kind::Comparison {
            return self.comparison(name).map(Some);
        }
        let mut others = Vec::new();
        while self.accept(b'|')? {
            others.push(self.expect(Kind::Text(Form::Word))?);
        }
        self.expect_symbol(b':')?;
        match self.peek() {
            Kind::Symbol(b'{' | b'[') if others.is_empty() => self.filter(name).map(Some),
            _ => self.in_fields(name, &others),
        }
    }

    fn filter(&mut self, name: Token<'a>) -> Result<Node, Error> {
        match self.take()?.kind {
            Kind::Symbol(b'{') => self.tags(name),
            _ if self.lexer.token.is_keyword("vector_range") && !self.is_dialect_1() => {
                self.vector_range(name)
            }
            _ if let Some(relation) = self.relation() => self.shape(name, relation),
            _ => self.range_or_circle(name),
        }
    }

    /// A syntax error within is reported before a field of the wrong type.
    fn in_fields(&mut self, first: Token<'a>, others: &[Token<'a>]) -> Parsed {
        let (outer, mut fields, mut misfit) = (self.scope, 0, None);
        for &name in std::iter::once(&first).chain(others) {
            match self.field(name)?.map(|it| &it.1.kind) {
                Some(schema::Kind::Text(text)) => fields |= 1 << text.number,
                _ => misfit = misfit.or(Some(name)),
            }
        }
        self.scope = Some(fields & outer.unwrap_or(TextFields::MAX));
        let node = if self.is_dialect_1() { self.union() } else { self.unary() }?;
        self.scope = outer;
        misfit.map_or(Ok(()), |name| self.refuse_type(name, "TEXT"))?;
        Ok(node)
    }
}
