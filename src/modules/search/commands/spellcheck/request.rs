//! The arguments of FT.SPELLCHECK.

use std::collections::BTreeMap;

use seawall_config::Config;
use seawall_search_query::error::{Error, shown};
use seawall_search_query::parse::limits::PATTERNS_MAX;
use seawall_search_query::query::{Node, Term};
use seawall_search_query::schema::Definition;
use seawall_search_query::words::{Folding, is_stop_word};

use crate::arguments::{Arguments, keyword};
use crate::catalog::Catalog;
use crate::definition::Dictionary;
use crate::matching::QueryOptions;
use crate::vocabulary::DISTANCE_MAX;

#[derive(Debug)]
pub struct Request {
    /// Each once, in the order of the query.
    pub words: Vec<Term>,
    pub edits: u8,
    pub folding: Folding,
    pub dictionaries: Vec<DictionaryUse>,
}

/// TERMS
#[derive(Debug)]
pub struct DictionaryUse {
    pub name: Vec<u8>,
    /// Whether its words are suggested. Otherwise they count as correct.
    pub is_included: bool,
    /// For an index of another database than 0, whose catalog has no dictionaries.
    pub held: Option<Dictionary>,
}

impl Request {
    /// Unknown options are ignored, as in RediSearch.
    pub fn parse(
        text: &[u8],
        options: &[&[u8]],
        definition: &Definition,
        config: &Config,
    ) -> Result<Request, Error> {
        let (mut rest, mut options) = (Arguments::new(options), QueryOptions::new(config));
        let (mut edits, mut dictionaries) = (1, Vec::new());
        while let Some(word) = rest.next() {
            match &keyword(word)[..] {
                b"DISTANCE" => edits = distance(&mut rest)?,
                b"TERMS" => dictionaries.push(DictionaryUse::parse(&mut rest)?),
                name @ (b"DIALECT" | b"PARAMS") => _ = options.accept(name, &mut rest, definition)?,
                _ => {}
            }
        }
        options.parsing.verbatim = true;
        Ok(Request {
            words: distinct_words(&options.query(text, definition)?.root, definition)?,
            edits,
            folding: definition.folding(),
            dictionaries,
        })
    }
}

impl DictionaryUse {
    fn parse(rest: &mut Arguments<'_>) -> Result<DictionaryUse, Error> {
        let [operation, name] = rest.several().ok_or("TERM arg is given but no TERM params comes after")?;
        let is_included = keyword(operation) == b"INCLUDE";
        if !is_included && keyword(operation) != b"EXCLUDE" {
            return Err("bad format, exclude/include operation was not given".into());
        }
        Ok(DictionaryUse { name: name.to_vec(), is_included, held: None })
    }

    /// It is looked up in each slice: while a clone lived, FT.DICTADD would copy all words.
    pub fn find<'a>(&'a self, catalog: &'a Catalog) -> Result<&'a Dictionary, Error> {
        let found = self.held.as_ref().or_else(|| catalog.dictionaries.get(&self.name));
        found.ok_or_else(|| format!("Dict does not exist: {}", shown(&self.name)).into())
    }
}

fn distance(rest: &mut Arguments<'_>) -> Result<u8, Error> {
    match rest.next().ok_or("DISTANCE arg is given but no DISTANCE comes after")? {
        [digit @ b'1'..=b'9'] if digit - b'0' <= DISTANCE_MAX => Ok(digit - b'0'),
        _ => {
            Err(format!("bad distance given, distance must be a natural number between 1 to {DISTANCE_MAX}")
                .into())
        }
    }
}

fn words_of(node: &Node) -> Vec<&Term> {
    match node {
        Node::Word(terms) => terms.first().into_iter().collect(),
        _ => node.children().iter().flat_map(words_of).collect(),
    }
}

/// A repeated word has the fields of all its places.
fn distinct_words(root: &Node, definition: &Definition) -> Result<Vec<Term>, Error> {
    let (mut words, mut positions) = (Vec::new(), BTreeMap::new());
    // A parameter also stands for its whole text, in which nobody has meant to spell one word.
    let is_word = |it: &[u8]| {
        !it.is_empty()
            && !it.contains(&b' ')
            && !is_stop_word(definition, it)
            && definition.word_rules().can_be_misspelt(it)
    };
    for word in words_of(root).into_iter().filter(|it| is_word(&it.bytes)) {
        let at = *positions.entry(&word.bytes).or_insert(words.len());
        words.extend((at == words.len()).then(|| word.clone()));
        words[at].fields |= word.fields;
    }
    if words.len() > PATTERNS_MAX {
        return Err(format!("Query is too large: it has more than {PATTERNS_MAX} words to check").into());
    }
    Ok(words)
}
