//! The arguments of FT.SEARCH.

use seawall_config::Config;
use seawall_search_query::error::{Error, shown};
use seawall_search_query::schema::Definition;

use super::marking::Marks;
use crate::arguments::{Arguments, keyword};
use crate::matching::{Order, QueryOptions, Selection};

const DEFAULT_LIMIT: usize = 10;
const RETURNED_MAX: usize = 1024;

#[derive(Debug)]
pub struct Request<'a> {
    /// Still without fields.
    pub selection: Selection,
    /// RETURN: each field with its name in the reply.
    pub returned: Option<Vec<[&'a [u8]; 2]>>,
    pub has_content: bool,
    pub has_payloads: bool,
    pub has_sort_keys: bool,
    pub marks: Marks,
}

impl<'a> Request<'a> {
    pub fn parse(
        text: &[u8],
        options: &'a [&'a [u8]],
        definition: &Definition,
        config: &Config,
    ) -> Result<Request<'a>, Error> {
        let (mut request, mut rest) = (Request::plain(text, config), Arguments::new(options));
        while let Some(word) = rest.next() {
            if !request.accept(&keyword(word), &mut rest, definition, config)? {
                return Err(format!(
                    "Unknown argument `{}` at position {} for <main>",
                    shown(word),
                    rest.taken()
                )
                .into());
            }
        }
        if request.selection.explains && !request.selection.wants_scores {
            return Err("EXPLAINSCORE must be accompanied with WITHSCORES".into());
        }
        Ok(request)
    }

    fn plain(text: &[u8], config: &Config) -> Request<'a> {
        let most = DEFAULT_LIMIT.min(config.search().max_search_results());
        let selection =
            Selection { order: Order::Score, most, ..Selection::new(text, QueryOptions::new(config)) };
        Request {
            selection,
            returned: None,
            has_content: true,
            has_payloads: false,
            has_sort_keys: false,
            marks: Marks::default(),
        }
    }

    fn accept(
        &mut self,
        name: &[u8],
        rest: &mut Arguments<'a>,
        definition: &Definition,
        config: &Config,
    ) -> Result<bool, Error> {
        match name {
            b"NOCONTENT" => self.has_content = false,
            b"WITHSCORES" => self.selection.wants_scores = true,
            b"WITHPAYLOADS" => self.has_payloads = true,
            b"WITHSORTKEYS" => self.has_sort_keys = true,
            b"RETURN" => self.read_returned(Arguments::new(rest.list("RETURN")?))?,
            b"SORTBY" => self.read_order(rest)?,
            b"LIMIT" => self.read_limit(rest, config.search().max_search_results())?,
            b"FILTER" => self
                .selection
                .options
                .add_filter(&rest.several::<3>().ok_or("FILTER requires 3 arguments")?)?,
            b"GEOFILTER" => self
                .selection
                .options
                .add_filter(&rest.several::<5>().ok_or("GEOFILTER requires 5 arguments")?)?,
            b"HIGHLIGHT" => self.marks.read_highlight(rest, definition)?,
            b"SUMMARIZE" => self.marks.read_summarize(rest, definition)?,
            b"EXPLAINSCORE" => self.selection.explains = true,
            b"PAYLOAD" => return Err("PAYLOAD is not supported".into()),
            _ => return self.selection.options.accept(name, rest, definition),
        }
        Ok(true)
    }

    fn read_returned(&mut self, mut words: Arguments<'a>) -> Result<(), Error> {
        self.has_content &= !words.rest().is_empty();
        let returned = self.returned.insert(Vec::new());
        while let Some(field) = words.next() {
            let name = if words.accept("AS") { words.next() } else { Some(field) };
            returned.push([field, name.ok_or("RETURN path AS name - must be accompanied with NAME")?]);
        }
        if returned.len() > RETURNED_MAX {
            Err(format!("RETURN exceeds maximum of {RETURNED_MAX}").into())
        } else {
            Ok(())
        }
    }

    fn read_order(&mut self, rest: &mut Arguments<'_>) -> Result<(), Error> {
        if self.selection.order != Order::Score {
            return Err("Multiple SORTBY steps are not allowed".into());
        }
        let name = rest.next().ok_or("Bad SORTBY arguments")?.to_vec();
        self.selection.order = Order::By { name, is_ascending: rest.accept("ASC") || !rest.accept("DESC") };
        Ok(())
    }

    fn read_limit(&mut self, rest: &mut Arguments<'_>, max: usize) -> Result<(), Error> {
        rest.rest().get(1).ok_or("LIMIT requires two arguments")?;
        for (name, target) in [("OFFSET", &mut self.selection.skip), ("LIMIT", &mut self.selection.most)] {
            *target = rest.unsigned(name).map_err(|_| "LIMIT needs two numeric arguments")?;
            if *target > max {
                return Err(format!("{name} exceeds maximum of {max}").into());
            }
        }
        Ok(())
    }
}
