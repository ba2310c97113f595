//! The steps in the arguments of FT.AGGREGATE and FT.HYBRID.

use seawall_config::Config;
use seawall_search_aggregate::{Arrangement, EXPRESSION_MAX_BYTES, Expression, Reducer, Step, without_at};
use seawall_search_query::error::{Error, shown};

use crate::arguments::{Arguments, keyword};

const STEPS_MAX: usize = 1024;
const SORT_KEYS_MAX: usize = 64;
/// Of all names and expressions together. They are parsed without a pause.
const TEXT_MAX_BYTES: usize = EXPRESSION_MAX_BYTES;

#[derive(Debug)]
pub struct Steps {
    pub list: Vec<Step>,
    rows_max: usize,
    text_bytes: usize,
}

impl Steps {
    pub fn new(config: &Config) -> Steps {
        Steps { list: Vec::new(), rows_max: config.search().max_aggregate_results(), text_bytes: 0 }
    }

    /// Reads the step of this name, which is in upper case. False if there is none.
    pub fn accept(&mut self, name: &[u8], rest: &mut Arguments<'_>) -> Result<bool, Error> {
        let step = match name {
            b"LOAD" if rest.accept("*") => Some(Step::LoadAll),
            b"LOAD" => Some(load(self.words(rest, "LOAD")?)?),
            b"APPLY" => Some(self.apply(rest)?),
            b"FILTER" => Some(Step::Filter(Expression::parse(self.counted(rest.word("APPLY/FILTER")?)?)?)),
            b"GROUPBY" => Some(self.group(rest)?),
            b"SORTBY" => self.sort(rest)?,
            b"LIMIT" => self.limit(rest)?,
            _ => return Ok(false),
        };
        self.list.extend(step);
        if self.list.len() > STEPS_MAX {
            Err(format!("Too many steps: the limit is {STEPS_MAX}").into())
        } else {
            Ok(true)
        }
    }

    /// The last SORTBY or LIMIT since GROUPBY. As in RediSearch, the two are one step, where the first of them stands.
    pub fn arrangement(&mut self) -> Option<&mut Arrangement> {
        let mut steps = self.list.iter_mut().rev().take_while(|step| !matches!(step, Step::Group(..)));
        steps.find_map(|step| if let Step::Arrange(arrangement) = step { Some(arrangement) } else { None })
    }

    fn apply(&mut self, rest: &mut Arguments<'_>) -> Result<Step, Error> {
        let text = self.counted(rest.word("APPLY/FILTER")?)?;
        let name =
            if rest.accept("AS") { self.counted(rest.next().ok_or("AS needs argument")?)? } else { text };
        Ok(Step::Apply(Expression::parse(text)?, name.to_vec()))
    }

    fn group(&mut self, rest: &mut Arguments<'_>) -> Result<Step, Error> {
        let properties = self.words(rest, "GROUPBY")?.map(grouped_property).collect::<Result<_, _>>()?;
        let mut reducers = Vec::new();
        while rest.accept("REDUCE") {
            let name = self.counted(rest.word("REDUCE")?)?;
            let mut reducer = Reducer::parse(name, self.words(rest, &shown(name))?.rest())?;
            if rest.accept("AS") {
                reducer.alias = self.counted(rest.word("AS")?)?.to_vec();
            }
            reducers.push(reducer);
        }
        Ok(Step::Group(properties, reducers))
    }

    /// `None` if it has joined an earlier LIMIT.
    fn sort(&mut self, rest: &mut Arguments<'_>) -> Result<Option<Step>, Error> {
        let by = sort_keys(self.words(rest, "SORTBY")?)?;
        let most = rest.accept("MAX").then(|| rest.unsigned("MAX")).transpose()?.filter(|most| *most > 0);
        let Some(earlier) = self.arrangement().filter(|it| it.by.is_empty()) else {
            return Ok(Some(Step::Arrange(Arrangement { by, skip: 0, most })));
        };
        (earlier.by, earlier.most) = (by, most.or(earlier.most));
        Ok(None)
    }

    /// `None` if it has joined an earlier step.
    fn limit(&mut self, rest: &mut Arguments<'_>) -> Result<Option<Step>, Error> {
        rest.rest().get(1).ok_or("LIMIT requires two arguments")?;
        let (skip, most) = (self.row_count(rest, "OFFSET")?, Some(self.row_count(rest, "LIMIT")?));
        if skip > 0 && most == Some(0) {
            return Err("The `offset` of the LIMIT must be 0 when `num` is 0".into());
        }
        let Some(earlier) = self.arrangement() else {
            return Ok(Some(Step::Arrange(Arrangement { by: Vec::new(), skip, most })));
        };
        (earlier.skip, earlier.most) = (skip, most);
        Ok(None)
    }

    fn row_count(&self, rest: &mut Arguments<'_>, name: &str) -> Result<usize, Error> {
        let count = rest.unsigned(name).map_err(|_| "LIMIT needs two numeric arguments")?;
        if count > self.rows_max {
            Err(format!("{name} exceeds maximum of {}", self.rows_max).into())
        } else {
            Ok(count)
        }
    }

    fn words<'a>(&mut self, rest: &mut Arguments<'a>, option: &str) -> Result<Arguments<'a>, Error> {
        let words = rest.list(option)?;
        words.iter().try_for_each(|word| self.counted(word).map(drop)).map(|()| Arguments::new(words))
    }

    /// Counts a name or an expression, before it is copied.
    pub fn counted<'a>(&mut self, word: &'a [u8]) -> Result<&'a [u8], Error> {
        self.text_bytes += word.len() + 1;
        if self.text_bytes > TEXT_MAX_BYTES {
            return Err(format!("The steps are too long: the limit is {TEXT_MAX_BYTES} bytes").into());
        }
        Ok(word)
    }
}

fn load(mut words: Arguments<'_>) -> Result<Step, Error> {
    let mut fields = Vec::new();
    while let Some(field) = words.next().map(without_at) {
        let name = if words.accept("AS") { words.next() } else { Some(field) };
        fields.push((
            field.to_vec(),
            name.ok_or("LOAD path AS name - must be accompanied with NAME")?.to_vec(),
        ));
    }
    Ok(Step::Load(fields))
}

fn grouped_property(word: &[u8]) -> Result<Vec<u8>, Error> {
    let error =
        || format!("Bad arguments for GROUPBY: Unknown property `{0}`. Did you mean `@{0}`?", shown(word));
    Ok(word.strip_prefix(b"@").ok_or_else(error)?.to_vec())
}

fn sort_keys(words: Arguments<'_>) -> Result<Vec<(Vec<u8>, bool)>, Error> {
    let mut keys: Vec<(Vec<u8>, bool)> = Vec::new();
    for word in words {
        match (word, &keyword(word)[..], keys.last_mut()) {
            ([b'@', name @ ..], ..) => keys.push((name.to_vec(), true)),
            (_, direction @ (b"ASC" | b"DESC"), Some(last)) => last.1 = direction == b"ASC",
            _ => return Err(format!("MISSING ASC or DESC after sort field ({})", shown(word)).into()),
        }
    }
    if keys.len() > SORT_KEYS_MAX {
        Err(format!("Cannot sort by more than {SORT_KEYS_MAX} fields").into())
    } else {
        Ok(keys)
    }
}
