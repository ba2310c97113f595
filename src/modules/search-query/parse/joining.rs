//! Replaces each split text by an intersection of its words.
//!
//! A slop counts the words between the parts of an intersection, and takes each part for one word. So where there is a
//! slop, the words of a text become parts of that intersection themselves.

use super::parser::Parser;
use crate::error::Error;
use crate::query::{Group, Node, Proximity, SplitText};

/// Fewer Chinese characters are probably one word.
const SEVERAL_WORDS_MIN: usize = 4;

fn words_of(groups: Vec<Group>) -> Vec<Node> {
    groups.into_iter().flat_map(|it| it.words).collect()
}

fn size(node: &Node) -> usize {
    match node {
        Node::Split(text) => text
            .groups
            .iter()
            .flat_map(|it| it.words.iter().chain(&it.synonyms))
            .chain(&text.whole)
            .map(size)
            .sum(),
        _ => 1 + node.children().iter().map(size).sum::<usize>(),
    }
}

impl Parser<'_> {
    pub(super) fn join_texts(&mut self, node: &mut Node) -> Result<(), Error> {
        let inherited = self.options.proximity;
        let is_spliced = |part: &Node| matches!(part, Node::Split(text) if text.proximity == inherited);
        match std::mem::replace(node, Node::Nothing) {
            Node::Split(text) => return self.joined(*text).map(|joined| *node = joined),
            Node::And(parts, proximity) if proximity.slop.is_some() && parts.iter().any(is_spliced) => {
                *node = self.spliced(parts, proximity)?
            }
            other => *node = other,
        }
        node.children_mut().iter_mut().try_for_each(|child| self.join_texts(child))
    }

    fn joined(&mut self, SplitText { groups, whole, proximity }: SplitText) -> Result<Node, Error> {
        let parts = match proximity.slop {
            Some(_) => words_of(groups),
            None => groups.into_iter().map(|it| self.joined_group(it)).collect::<Result<_, _>>()?,
        };
        Ok(Node::any_of(whole.into_iter().chain(Node::all_of(parts, proximity))).unwrap_or(Node::Nothing))
    }

    /// The intersection with the words of its texts as parts, or else with each text as one word.
    fn spliced(&mut self, parts: Vec<Node>, proximity: Proximity) -> Result<Node, Error> {
        let (mut of_words, mut of_wholes, mut has_whole) = (Vec::new(), Vec::new(), false);
        for part in parts {
            self.counters.tokens.add(size(&part))?;
            let (words, whole) = match part {
                Node::Split(text) if text.proximity == self.options.proximity => {
                    (words_of(text.groups), text.whole)
                }
                other => (vec![other], None),
            };
            has_whole |= whole.is_some();
            of_wholes.extend(whole.map_or_else(|| words.clone(), |it| vec![it]));
            of_words.extend(words);
        }
        let all = has_whole.then_some(of_wholes).into_iter().chain([of_words]);
        Ok(Node::any_of(all.map(|parts| Node::And(parts, proximity))).unwrap_or(Node::Nothing))
    }

    fn joined_group(&mut self, Group { words, is_ideographic, synonyms }: Group) -> Result<Node, Error> {
        let run = self.run_of(words, is_ideographic)?;
        Ok(Node::any_of(synonyms.into_iter().chain([run])).unwrap_or(Node::Nothing))
    }

    /// Chinese is typed without spaces, also where a document may have other words between two of the query. So each
    /// character has to stand beside one of its neighbours, and a document with all of them in a row ranks higher.
    fn run_of(&mut self, words: Vec<Node>, is_ideographic: bool) -> Result<Node, Error> {
        if !is_ideographic || words.len() < SEVERAL_WORDS_MIN {
            return Ok(Node::all_of(words, Proximity::PHRASE).unwrap_or(Node::Nothing));
        }
        self.counters.parts.add(4 * words.len())?;
        let (pair, last) =
            (|at: usize| Node::And(words[at..at + 2].to_vec(), Proximity::PHRASE), words.len() - 2);
        let inner = (2..last).map(|at| Node::Or(vec![pair(at - 1), pair(at)]));
        let mut parts = Vec::from_iter([pair(0)].into_iter().chain(inner).chain([pair(last)]));
        parts.push(Node::Optional(Box::new(Node::And(words, Proximity::PHRASE))));
        Ok(Node::And(parts, Proximity::default()))
    }
}
