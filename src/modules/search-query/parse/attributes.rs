//! `=>{$name: value; …}`

use super::lexer::{Form, Kind};
use super::parser::Parser;
use super::vectors::{Attribute, Setting, configure};
use crate::error::{Error, shown};
use crate::number;
use crate::query::{Node, PHONETIC_PREFIX, Proximity, VectorQuery};

/// The attributes that any node may have. The last value of each counts.
#[derive(Default)]
struct Common {
    weight: Option<f64>,
    slop: Option<u32>,
    in_order: Option<bool>,
    phonetic: Option<bool>,
}

impl Common {
    fn set(&mut self, (name, value): Attribute) -> Result<(), Error> {
        let invalid = || format!("Invalid value ({}) for `{}`", shown(value), shown(name));
        let number = number::parse(value).filter(|it| it.is_finite() && *it >= 0.0);
        match &name.to_ascii_lowercase()[..] {
            b"weight" => self.weight = Some(number.ok_or_else(invalid)?),
            b"slop" if value == b"-1" => self.slop = None,
            b"slop" => self.slop = Some(number.filter(|it| it.fract() == 0.0).ok_or_else(invalid)? as u32),
            b"inorder" => self.in_order = Some(boolean(value).ok_or_else(invalid)?),
            b"phonetic" => self.phonetic = Some(boolean(value).ok_or_else(invalid)?),
            _ => return Err(format!("Invalid attribute {}", shown(name)).into()),
        }
        Ok(())
    }
}

fn boolean(text: &[u8]) -> Option<bool> {
    match &text.to_ascii_lowercase()[..] {
        b"true" | b"1" => Some(true),
        b"false" | b"0" => Some(false),
        _ => None,
    }
}

fn unweighted(node: &mut Node) -> &mut Node {
    match node {
        Node::Weighted(inner, _) => inner,
        node => node,
    }
}

fn proximity_of(node: &mut Node) -> Option<&mut Proximity> {
    match node {
        Node::And(_, proximity) => Some(proximity),
        Node::Split(text) => Some(&mut text.proximity),
        _ => None,
    }
}

impl<'a> Parser<'a> {
    /// Takes the attributes that follow a node, if there are any.
    pub(super) fn apply_attributes(&mut self, node: &mut Node) -> Result<(), Error> {
        if self.peek() != Kind::Attributes {
            return Ok(());
        }
        let range = if let Node::VectorRange(at) = unweighted(node) { Some(*at) } else { None };
        let (common, settings) = self.attributes(range.is_some())?;
        if let Some(at) = range {
            configure(&mut self.ranges[at], self.definition, &settings, false)?;
        }
        self.apply_common(node, &common)
    }

    pub(super) fn knn_with_attributes(&mut self, filter: &mut Node) -> Result<VectorQuery, Error> {
        let (mut query, mut settings) = self.knn()?;
        let (common, further) = self.attributes(true)?;
        settings.extend(further);
        configure(&mut query, self.definition, &settings, *filter != Node::All)?;
        let field = &self.definition.fields[query.field];
        query.distance_name.get_or_insert_with(|| [b"__", &field.name[..], b"_score"].concat());
        self.apply_common(filter, &common)?;
        Ok(query)
    }

    /// Takes all lists that follow. The settings of a vector clause come apart from the others.
    fn attributes(&mut self, is_vector: bool) -> Result<(Common, Vec<Attribute<'a>>), Error> {
        let (mut common, mut settings) = (Common::default(), Vec::new());
        while self.peek() == Kind::Attributes {
            self.take()?;
            while !self.accept(b'}')? {
                match self.attribute()? {
                    it if is_vector && Setting::named(it.0).is_some() => settings.push(it),
                    it => common.set(it)?,
                }
            }
        }
        Ok((common, settings))
    }

    fn attribute(&mut self) -> Result<Attribute<'a>, Error> {
        self.counters.parts.add(1)?;
        let name = self.expect(Kind::Text(Form::Parameter))?.text;
        self.expect_symbol(b':')?;
        let value = self.value()?;
        if self.peek() != Kind::Symbol(b'}') {
            self.expect_symbol(b';')?;
        }
        Ok((name, value))
    }

    fn apply_common(&mut self, node: &mut Node, common: &Common) -> Result<(), Error> {
        // A phrase stays exact.
        if let Some(proximity) = proximity_of(unweighted(node))
            && (*proximity != Proximity::PHRASE || *proximity == self.options.proximity)
        {
            proximity.slop = common.slop.or(proximity.slop);
            proximity.in_order = common.in_order.unwrap_or(proximity.in_order);
        }
        if let Some(is_wanted) = common.phonetic {
            self.set_phonetic(node, is_wanted)?;
        }
        if let Some(weight) = common.weight {
            *node = Node::Weighted(Box::new(std::mem::replace(unweighted(node), Node::Nothing)), weight);
        }
        Ok(())
    }

    /// Each visit counts as a token, because nested attributes walk the same nodes again.
    fn set_phonetic(&mut self, node: &mut Node, is_wanted: bool) -> Result<(), Error> {
        self.counters.tokens.add(1)?;
        match node {
            Node::Word(terms) if !is_wanted => {
                terms.retain(|term| !term.bytes.starts_with(&[PHONETIC_PREFIX]))
            }
            Node::Word(terms) if terms[0].fields & self.sets.phonetic == 0 => {
                return Err("field does not support phonetics".into());
            }
            Node::Split(text) => {
                let mut all = text
                    .groups
                    .iter_mut()
                    .flat_map(|it| it.words.iter_mut().chain(&mut it.synonyms))
                    .chain(&mut text.whole);
                all.try_for_each(|it| self.set_phonetic(it, is_wanted))?
            }
            _ => node.children_mut().iter_mut().try_for_each(|it| self.set_phonetic(it, is_wanted))?,
        }
        Ok(())
    }
}
