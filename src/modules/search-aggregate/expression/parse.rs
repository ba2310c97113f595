//! Parses an expression by precedence climbing.

use std::collections::BTreeMap;

use seawall_search_query::error::{Error, shown};

use super::functions::{Body, Function};
use super::operator::{MINUS, NOT_PRECEDENCE, Operator, POWER_PRECEDENCE, SIGN_PRECEDENCE};
use super::tokens::{Token, Tokens, unescaped};
use super::tree::{MATCHED_TERMS, Node};
use crate::value::Value;

const DEPTH_MAX: usize = 128;

/// Returns the tree, and the names of its properties.
pub fn parse(text: &[u8]) -> Result<(Node, Vec<Vec<u8>>), Error> {
    let mut parser =
        Parser { tokens: Tokens::new(text), properties: Vec::new(), positions: BTreeMap::new(), depth: 0 };
    let root = parser.expression(0)?;
    if parser.tokens.current != Token::End {
        return Err(parser.tokens.syntax_error());
    }
    Ok((root, parser.properties))
}

struct Parser<'a> {
    tokens: Tokens<'a>,
    properties: Vec<Vec<u8>>,
    positions: BTreeMap<Vec<u8>, usize>,
    depth: usize,
}

impl Parser<'_> {
    fn expression(&mut self, least_precedence: u8) -> Result<Node, Error> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(format!("Expression is nested deeper than {DEPTH_MAX} levels").into());
        }
        let (first, mut rest) = (self.operand()?, Vec::new());
        while let Some((operator, precedence)) = self.operator(least_precedence) {
            // Only `^` groups to the right.
            rest.push((operator, self.expression((precedence + 1).min(POWER_PRECEDENCE))?));
        }
        self.depth -= 1;
        Ok(if rest.is_empty() { first } else { Node::Chain(Box::new(first), rest) })
    }

    fn operator(&mut self, least_precedence: u8) -> Option<(Operator, u8)> {
        let Token::Symbol(symbol) = self.tokens.current else { return None };
        Operator::spelled(symbol).filter(|it| it.1 >= least_precedence).inspect(|_| self.tokens.advance())
    }

    fn operand(&mut self) -> Result<Node, Error> {
        let node = match self.tokens.current {
            Token::Number(digits) => {
                let number = str::from_utf8(digits).ok().and_then(|it| it.parse().ok());
                Node::Literal(Value::Number(number.ok_or_else(|| self.tokens.syntax_error())?))
            }
            Token::Text(text) => Node::Literal(Value::text(&unescaped(text))),
            Token::Property(name) => Node::Property(self.position(unescaped(name))),
            Token::Name(name) => return self.named(name),
            Token::Symbol(_) | Token::End => return self.prefixed(),
        };
        self.tokens.advance();
        Ok(node)
    }

    fn prefixed(&mut self) -> Result<Node, Error> {
        if self.tokens.accept(b"!") {
            Ok(Node::Not(Box::new(self.expression(NOT_PRECEDENCE)?)))
        } else if self.tokens.accept(b"-") {
            let zero = Box::new(Node::Literal(Value::Number(0.0)));
            Ok(Node::Chain(zero, vec![(MINUS, self.expression(SIGN_PRECEDENCE)?)]))
        } else if self.tokens.accept(b"+") {
            self.expression(SIGN_PRECEDENCE)
        } else {
            self.tokens.expect(b"(")?;
            let inner = self.expression(0)?;
            self.tokens.expect(b")").map(|()| inner)
        }
    }

    fn named(&mut self, name: &[u8]) -> Result<Node, Error> {
        self.tokens.advance();
        match name {
            _ if self.tokens.accept(b"(") => self.call(name),
            b"NULL" => Ok(Node::Literal(Value::Null)),
            b"inf" => Ok(Node::Literal(Value::Number(f64::INFINITY))),
            _ => Err(format!("Unknown symbol '{}'", shown(name)).into()),
        }
    }

    fn call(&mut self, name: &[u8]) -> Result<Node, Error> {
        let mut arguments = Vec::new();
        while !self.tokens.accept(b")") {
            if !arguments.is_empty() {
                self.tokens.expect(b",")?;
            }
            arguments.push(self.expression(0)?);
        }
        let function = Function::find(name, arguments.len())?;
        if let Body::MatchedTerms = function.body {
            arguments.insert(0, Node::Optional(self.position(MATCHED_TERMS.to_vec())));
        }
        Ok(Node::Call(function, arguments))
    }

    fn position(&mut self, property: Vec<u8>) -> usize {
        *self.positions.entry(property).or_insert_with_key(|name| {
            self.properties.push(name.clone());
            self.properties.len() - 1
        })
    }
}
