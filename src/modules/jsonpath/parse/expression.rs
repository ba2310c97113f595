//! Filters and computed values. From the weakest binding to the strongest: `||`, `&&`, `!`, relations, `+ -`, `* / %`,
//! signs, methods. Parentheses may hold a condition or an operand, so nothing is read twice.

use super::parser::{Parsed, Parser, is_word_byte};
use crate::syntax::{Arithmetic, Call, Comparison, Dialect, Expression, Function, Relation, Segment};

/// A symbol stands before those that it begins with.
const SYMBOLS: [(&str, Relation); 7] = [
    ("==", Relation::Equal),
    ("!=", Relation::NotEqual),
    ("<=", Relation::LessOrEqual),
    (">=", Relation::GreaterOrEqual),
    ("=~", Relation::Matches),
    ("<", Relation::Less),
    (">", Relation::Greater),
];
const SIGNS: &[(u8, Arithmetic)] = &[(b'+', Arithmetic::Add), (b'-', Arithmetic::Subtract)];
const PRODUCTS: &[(u8, Arithmetic)] =
    &[(b'*', Arithmetic::Multiply), (b'/', Arithmetic::Divide), (b'%', Arithmetic::Remainder)];

type Rule<'t> = fn(&mut Parser<'t>) -> Parsed<Expression<'t>>;

impl<'t> Parser<'t> {
    pub fn condition(&mut self) -> Parsed<Expression<'t>> {
        self.joined("||", |parser| parser.joined("&&", Self::negation, Expression::All), Expression::Any)
    }

    fn joined(
        &mut self,
        operator: &str,
        part: Rule<'t>,
        join: fn(Vec<Expression<'t>>) -> Expression<'t>,
    ) -> Parsed<Expression<'t>> {
        let mut parts = vec![part(self)?];
        while self.take_after_blanks(operator) {
            parts.push(part(self)?);
        }
        Ok(if parts.len() == 1 { parts.remove(0) } else { join(parts) })
    }

    fn negation(&mut self) -> Parsed<Expression<'t>> {
        let mut is_negated = false;
        while self.take_after_blanks("!") {
            is_negated = !is_negated;
        }
        let inner = self.comparison()?;
        Ok(if is_negated { Expression::Not(Box::new(inner)) } else { inner })
    }

    fn comparison(&mut self) -> Parsed<Expression<'t>> {
        let left = self.factor()?;
        if left.is_logical() {
            return Ok(left);
        }
        let left = self.sum_from(left)?;
        let Some(relation) = self.attempt(Self::relation) else { return Ok(left) };
        let right = self.operand()?;
        self.compared(left, relation, right)
    }

    fn compared(
        &self,
        left: Expression<'t>,
        relation: Relation,
        right: Expression<'t>,
    ) -> Parsed<Expression<'t>> {
        // The RFC compares no lists of matches, and Redis has no such selectors.
        let is_mixed = |side: &Expression<'_>| match side {
            Expression::Query(query) => query.segments.iter().any(Segment::is_mixed),
            _ => false,
        };
        if is_mixed(&left) || is_mixed(&right) {
            return self.expected("selectors of one kind in the brackets of a query that is compared");
        }
        let is_standard =
            self.dialect == Dialect::Standard && left.is_standard_operand() && right.is_standard_operand();
        let is_cached = [&left, &right].map(|side| self.is_cached(side));
        Ok(Expression::Comparison(Box::new(Comparison { left, relation, right, is_standard, is_cached })))
    }

    /// To Redis `$` is not always the document.
    fn is_cached(&self, side: &Expression<'_>) -> bool {
        !self.dialect.is_of_redis() && !matches!(side, Expression::Literal(_)) && side.is_constant()
    }

    /// Moves on also if there is none.
    pub fn relation(&mut self) -> Option<Relation> {
        self.skip_blanks();
        match self.take_while(is_word_byte) {
            b"" => SYMBOLS.iter().find(|(symbol, _)| self.take(symbol)).map(|(_, relation)| *relation),
            b"in" => Some(Relation::In),
            b"nin" => Some(Relation::NotIn),
            b"subsetof" => Some(Relation::SubsetOf),
            b"anyof" => Some(Relation::AnyOf),
            b"noneof" => Some(Relation::NoneOf),
            b"size" | b"sizeof" => Some(Relation::Size),
            b"empty" => Some(Relation::Empty),
            _ => None,
        }
    }

    /// Anything that has a value.
    pub fn operand(&mut self) -> Parsed<Expression<'t>> {
        let first = self.valued_factor()?;
        self.sum_from(first)
    }

    /// The same, after its first term.
    pub fn operand_from(&mut self, term: Expression<'t>) -> Parsed<Expression<'t>> {
        let first = self.methods(term)?;
        self.sum_from(first)
    }

    fn sum_from(&mut self, factor: Expression<'t>) -> Parsed<Expression<'t>> {
        let first = self.calculation(factor, PRODUCTS, Self::valued_factor)?;
        self.calculation(first, SIGNS, Self::product)
    }

    fn product(&mut self) -> Parsed<Expression<'t>> {
        let first = self.valued_factor()?;
        self.calculation(first, PRODUCTS, Self::valued_factor)
    }

    fn calculation(
        &mut self,
        first: Expression<'t>,
        operators: &[(u8, Arithmetic)],
        operand: Rule<'t>,
    ) -> Parsed<Expression<'t>> {
        let mut rest = Vec::new();
        while let Some(operator) = self.operator(operators) {
            rest.push((operator, operand(self)?));
        }
        Ok(if rest.is_empty() { first } else { Expression::Calculation(Box::new(first), rest) })
    }

    fn operator(&mut self, operators: &[(u8, Arithmetic)]) -> Option<Arithmetic> {
        self.attempt(|parser| {
            parser.skip_blanks();
            let (_, operator) = operators.iter().find(|(symbol, _)| parser.peek() == Some(*symbol))?;
            parser.at += 1;
            Some(*operator)
        })
    }

    fn valued_factor(&mut self) -> Parsed<Expression<'t>> {
        let start = self.at;
        let factor = self.factor()?;
        self.with_value(factor, start)
    }

    fn with_value(&self, expression: Expression<'t>, start: usize) -> Parsed<Expression<'t>> {
        if expression.is_logical() {
            self.expected_at(start, "a value, not a condition")
        } else {
            Ok(expression)
        }
    }

    fn factor(&mut self) -> Parsed<Expression<'t>> {
        let sign = self.operator(SIGNS);
        let start = self.at;
        let term = self.term()?;
        let term = if term.is_logical() { term } else { self.methods(term)? };
        match sign {
            Some(sign) => Ok(Expression::Signed(sign, Box::new(self.with_value(term, start)?))),
            None => Ok(term),
        }
    }

    fn term(&mut self) -> Parsed<Expression<'t>> {
        self.skip_blanks();
        if self.take("$") {
            self.query(false).map(Expression::Query)
        } else if self.take("@") {
            self.query(true).map(Expression::Query)
        } else if self.take("(") {
            self.parenthesized()
        } else if let Some(function) = self.attempt(Self::function) {
            self.call(function).map(Expression::Call)
        } else {
            self.literal().map(Expression::Literal)
        }
    }

    fn parenthesized(&mut self) -> Parsed<Expression<'t>> {
        self.is_spelled_portably = false;
        self.enter()?;
        let inner = self.condition()?;
        self.leave(")", "')', an operator").map(|()| inner)
    }

    /// A name and the parenthesis after it. Moves on also if there is none.
    fn function(&mut self) -> Option<Function> {
        let name = self.take_while(is_word_byte);
        self.skip_spaces();
        (self.take("(") && name.first()?.is_ascii_alphabetic()).then(|| Function::named(name))
    }

    /// The same with a dot before it.
    pub fn method(&mut self) -> Option<Function> {
        self.take_after_blanks(".").then(|| self.skip_spaces())?;
        self.function()
    }

    fn call(&mut self, function: Function) -> Parsed<Call<'t>> {
        Ok(Call { function, arguments: self.list(Self::operand, ")", "',', ')'")? })
    }

    /// `~` is short for `.keys()`, but stands alone.
    fn methods(&mut self, receiver: Expression<'t>) -> Parsed<Expression<'t>> {
        let mut calls = Vec::new();
        while let Some(function) = self.attempt(Self::method) {
            calls.push(self.call(function)?);
        }
        if calls.is_empty() && self.take_after_blanks("~") {
            calls.push(Call { function: Function::Keys, arguments: Vec::new() });
        }
        Ok(if calls.is_empty() { receiver } else { Expression::Methods(Box::new(receiver), calls) })
    }
}
