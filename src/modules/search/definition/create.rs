//! Reads the arguments of FT.CREATE and FT.ALTER.

use std::collections::BTreeSet;

use seawall_base::text::parse_f64;
use seawall_search_query::error::{Error, shown};
use seawall_search_query::language::Language;
use seawall_search_query::schema::{Definition, FIELDS_MAX, Field, Kind, Options, Rule, TEXT_FIELDS_MAX};
use seawall_search_query::words::{IndexRules, WordRules, lower_case};

use super::field::parse_field;
use super::names::KEY_TYPES;
use crate::arguments::{Arguments, OUT_OF_BOUNDS, bad, keyword};

/// For [`memory_bytes`].
const DEFINITION_BYTES_MAX: usize = 1 << 20;
/// Each write is compared with all of them.
const PREFIXES_MAX: usize = 1024;
/// More TEXT fields imply MAXTEXTFIELDS.
const NARROW_TEXT_FIELDS_MAX: usize = 32;
/// About a century, which can be added to any reading of a clock.
const TEMPORARY_SECONDS_MAX: u64 = 1 << 32;

/// Reads the words of FT.CREATE, from the name of the index on. Paths and FILTER are not compiled here. Without an option
/// for them, it has version 1 of the rules for words.
pub fn parse_create(words: &[&[u8]]) -> Result<Definition, Error> {
    let Head { mut definition, rules, fields, .. } = Head::parse(words)?;
    definition.set_index_rules(rules.or_version(1));
    add_fields(&mut definition, fields)?;
    Ok(definition)
}

/// The rules that the words of FT.CREATE name, and the other words, which RediSearch knows too.
pub fn split_word_rules<'a>(words: &'a [&'a [u8]]) -> Result<(NamedRules, Vec<&'a [u8]>), Error> {
    Head::parse(words).map(|head| (head.rules, [&head.common_words, head.fields].concat()))
}

/// What FT.CREATE has up to SCHEMA.
struct Head<'a> {
    definition: Definition,
    rules: NamedRules,
    /// All but those for the rules.
    common_words: Vec<&'a [u8]>,
    /// The words that follow.
    fields: &'a [&'a [u8]],
}

impl<'a> Head<'a> {
    fn parse(words: &'a [&'a [u8]]) -> Result<Head<'a>, Error> {
        check_size(words.iter().map(|word| word.len()).sum())?;
        let (mut rest, mut version, mut ignores_accents) = (Arguments::new(words), None, false);
        let mut definition = Definition { name: rest.word("index")?.to_vec(), ..Definition::default() };
        let mut common_words = words[..1].to_vec();
        while !rest.accept("SCHEMA") {
            let (start, word) = (rest.taken(), rest.next().ok_or("No schema found")?);
            match &keyword(word)[..] {
                b"WORDRULES" => version = Some(rest.integer("WORDRULES")?),
                b"IGNOREACCENTS" => ignores_accents = true,
                _ => index_option(&mut definition, word, &mut rest)
                    .map(|()| common_words.extend(&words[start..rest.taken()]))?,
            }
        }
        common_words.push(words[rest.taken() - 1]);
        Ok(Head {
            definition,
            rules: NamedRules::new(version, ignores_accents)?,
            common_words,
            fields: rest.rest(),
        })
    }
}

/// WORDRULES and IGNOREACCENTS, as FT.CREATE has them.
#[derive(Clone, Copy)]
pub struct NamedRules {
    version: Option<usize>,
    ignores_accents: bool,
}

impl NamedRules {
    fn new(version: Option<i64>, ignores_accents: bool) -> Result<NamedRules, Error> {
        match version {
            Some(1) if ignores_accents => Err("IGNOREACCENTS needs WORDRULES 2 or 3".into()),
            None | Some(1..=3) => Ok(NamedRules { version: version.map(|it| it as usize), ignores_accents }),
            _ => Err(bad("WORDRULES", "the versions are 1, 2 and 3")),
        }
    }

    /// Without WORDRULES the version is `default`, but at least 2 with IGNOREACCENTS.
    pub fn or_version(self, default: usize) -> IndexRules {
        let version = self.version.unwrap_or(default);
        let base = match version {
            _ if self.ignores_accents => WordRules::Unaccented,
            1 => WordRules::Ascii,
            _ => WordRules::Unicode,
        };
        IndexRules::new(base, version >= 3)
    }
}

/// Appends the fields that these words declare. After an error the definition must not be used.
pub fn add_fields(definition: &mut Definition, words: &[&[u8]]) -> Result<(), Error> {
    if words.is_empty() {
        return Err("Fields arguments are missing".into());
    }
    check_size(words.iter().map(|word| word.len()).sum())?;
    let mut rest = Arguments::new(words);
    while let Some(identifier) = rest.next() {
        let (field, vamana) = parse_field(definition, identifier, &mut rest)?;
        definition.options.vamana.extend(vamana.map(|it| (definition.fields.len(), it)));
        append(definition, field)?;
    }
    check_size(memory_bytes(definition))
}

fn append(definition: &mut Definition, mut field: Field) -> Result<(), Error> {
    if definition.fields.len() == FIELDS_MAX {
        return Err(format!("Schema is limited to {FIELDS_MAX} fields").into());
    }
    if let Kind::Text(text) = &mut field.kind {
        let number = definition.fields.iter().filter(|it| matches!(it.kind, Kind::Text(_))).count();
        if number == TEXT_FIELDS_MAX {
            return Err(format!("Schema is limited to {TEXT_FIELDS_MAX} TEXT fields").into());
        }
        text.number = number as u8;
        definition.options.max_text_fields |=
            number >= NARROW_TEXT_FIELDS_MAX && !definition.options.no_fields;
    }
    definition.fields.push(field);
    Ok(())
}

/// The size of a definition without its synonyms. It exceeds that of its words, and is equal on all machines.
pub fn memory_bytes(definition: &Definition) -> usize {
    const FIXED_BYTES: usize = 1024;
    const FIELD_BYTES: usize = 256;
    const TEXT_BYTES: usize = 32;
    let Definition { name, rule, fields, stop_words, .. } = definition;
    let of_rule = [&rule.filter, &rule.language_field, &rule.score_field, &rule.payload_field];
    let of_fields = fields.iter().flat_map(|field| [&field.name, &field.identifier]);
    let texts = of_fields
        .chain(of_rule.into_iter().flatten())
        .chain(&rule.prefixes)
        .chain(stop_words.iter().flatten());
    FIXED_BYTES
        + name.len()
        + fields.len() * FIELD_BYTES
        + texts.map(|it| TEXT_BYTES + it.len()).sum::<usize>()
}

fn check_size(bytes: usize) -> Result<(), Error> {
    if bytes > DEFINITION_BYTES_MAX {
        return Err(format!("Index definition is limited to {DEFINITION_BYTES_MAX} bytes").into());
    }
    Ok(())
}

fn index_option(definition: &mut Definition, word: &[u8], rest: &mut Arguments<'_>) -> Result<(), Error> {
    let options: &mut Options = &mut definition.options;
    match &keyword(word)[..] {
        b"NOOFFSETS" => (options.no_offsets, options.no_highlights) = (true, true),
        b"NOHL" => options.no_highlights = true,
        b"NOFIELDS" => options.no_fields = true,
        b"NOFREQS" => options.no_frequencies = true,
        b"MAXTEXTFIELDS" => options.max_text_fields = true,
        b"SKIPINITIALSCAN" => options.skip_initial_scan = true,
        b"TEMPORARY" => options.temporary_ms = lifetime_ms(rest.integer("TEMPORARY")?)?,
        b"INDEXALL" => options.index_all = is_enabled(rest.word("INDEXALL")?)?,
        b"STOPWORDS" => definition.stop_words = Some(stop_words(rest.list("STOPWORDS")?)),
        // They have no effect in RediSearch either.
        b"ASYNC" | b"NOSCOREIDX" => {}
        _ => rule_option(&mut definition.rule, word, rest)?,
    }
    Ok(())
}

fn rule_option(rule: &mut Rule, word: &[u8], rest: &mut Arguments<'_>) -> Result<(), Error> {
    match &keyword(word)[..] {
        b"ON" => {
            let name = rest.word("ON")?;
            rule.key_type =
                KEY_TYPES.named(name).ok_or_else(|| format!("Invalid rule type: {}", shown(name)))?;
        }
        b"PREFIX" => rule.prefixes = prefixes(rest.list("PREFIX")?)?,
        b"FILTER" => rule.filter = Some(rest.word("FILTER")?.to_vec()),
        b"LANGUAGE" => rule.language = language(rest.word("LANGUAGE")?)?,
        b"LANGUAGE_FIELD" => rule.language_field = Some(rest.word("LANGUAGE_FIELD")?.to_vec()),
        b"SCORE" => rule.score = score(rest.word("SCORE")?)?,
        b"SCORE_FIELD" => rule.score_field = Some(rest.word("SCORE_FIELD")?.to_vec()),
        b"PAYLOAD_FIELD" => rule.payload_field = Some(rest.word("PAYLOAD_FIELD")?.to_vec()),
        _ => return Err(format!("Unknown argument `{}`", shown(word)).into()),
    }
    Ok(())
}

fn lifetime_ms(seconds: i64) -> Result<Option<u64>, Error> {
    match seconds {
        -1 => Ok(None),
        1.. => Ok(Some(seconds.unsigned_abs().min(TEMPORARY_SECONDS_MAX) * 1000)),
        _ => Err(bad("TEMPORARY", OUT_OF_BOUNDS)),
    }
}

fn is_enabled(word: &[u8]) -> Result<bool, Error> {
    match &keyword(word)[..] {
        b"ENABLE" => Ok(true),
        b"DISABLE" => Ok(false),
        _ => Err("Invalid argument for `INDEXALL`, use ENABLE/DISABLE".into()),
    }
}

fn stop_words(words: &[&[u8]]) -> BTreeSet<Vec<u8>> {
    words.iter().map(|word| lower_case(word).into_owned()).collect()
}

fn prefixes(words: &[&[u8]]) -> Result<Vec<Vec<u8>>, Error> {
    match words.len() {
        0 => Ok(Rule::default().prefixes),
        1..=PREFIXES_MAX => Ok(words.iter().map(|word| word.to_vec()).collect()),
        _ => Err(format!("Index is limited to {PREFIXES_MAX} prefixes").into()),
    }
}

fn language(name: &[u8]) -> Result<Language, Error> {
    Language::named(name).ok_or_else(|| format!("Invalid language `{}` for LANGUAGE", shown(name)).into())
}

fn score(word: &[u8]) -> Result<f64, Error> {
    Ok(parse_f64(word).filter(|score| (0.0..=1.0).contains(score)).ok_or("Invalid score")?)
}
