//! The parameters of search as typed values, and as *options*: the names of FT.CONFIG and of `loadmodule`.

use seawall_base::text::number::parse_i64;

use crate::kinds::Kind;
use crate::row::Row;
use crate::rows::search::ROWS;
use crate::store::Config;

/// The parameters of search that have an effect.
#[derive(Clone, Copy)]
pub struct SearchSettings<'a>(&'a Config);

/// The values of `search-compatibility`.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Compatibility {
    Redis,
    RedisStack,
    Valkey,
}

impl Config {
    /// The parameters of search that have an effect.
    #[doc(hidden)]
    pub fn search(&self) -> SearchSettings<'_> {
        SearchSettings(self)
    }
}

impl<'a> SearchSettings<'a> {
    /// The dialect of a query without DIALECT, from 1 to 4.
    pub fn default_dialect(self) -> u8 {
        let lowest = if self.compatibility() == Compatibility::Valkey { 2 } else { 1 };
        self.number::<u8>("search-default-dialect").max(lowest)
    }

    /// The server whose applications have to run unchanged.
    #[doc(hidden)]
    pub fn compatibility(self) -> Compatibility {
        match self.text("search-compatibility") {
            b"redis-stack" => Compatibility::RedisStack,
            b"valkey" => Compatibility::Valkey,
            _ => Compatibility::Redis,
        }
    }

    /// The scorer of a query without SCORER, in upper case.
    pub fn default_scorer(self) -> &'a [u8] {
        self.text("search-default-scorer")
    }

    /// The time limit of a query without TIMEOUT; 0 for none.
    pub fn timeout_ms(self) -> u64 {
        self.number("search-timeout")
    }

    /// Whether a query that has reached its time limit gives an error.
    pub fn fails_on_timeout(self) -> bool {
        self.text("search-on-timeout") == b"fail"
    }

    /// The limit for LIMIT of FT.SEARCH.
    pub fn max_search_results(self) -> usize {
        self.number("search-max-search-results")
    }

    /// The limit for LIMIT of FT.AGGREGATE.
    pub fn max_aggregate_results(self) -> usize {
        self.number("search-max-aggregate-results")
    }

    /// The fewest characters of a prefix in a query.
    pub fn min_prefix(self) -> usize {
        self.number("search-min-prefix")
    }

    /// The longest time for which an unused cursor is kept.
    pub fn cursor_max_idle_ms(self) -> u64 {
        self.number("search-cursor-max-idle")
    }

    /// The most cursors of one index.
    pub fn index_cursor_limit(self) -> usize {
        self.number("search-index-cursor-limit")
    }

    /// The value of one of [`options`], as FT.CONFIG shows it.
    pub fn option_value(self, row: &Row) -> Option<&'a [u8]> {
        match (row.kind, self.0.stored_text(row)) {
            (_, b"") => None,
            (Kind::Bool, b"yes") => Some(b"true"),
            (Kind::Bool, _) => Some(b"false"),
            (Kind::Rewritten(_), b"2147483648") => Some(b"unlimited"),
            (_, text) => Some(text),
        }
    }

    fn text(self, name: &str) -> &'a [u8] {
        ROWS.iter().find(|row| row.name == name).map_or(&[], |row| self.0.stored_text(row))
    }

    /// The row has checked the range.
    fn number<T: TryFrom<i64> + Default>(self, name: &str) -> T {
        parse_i64(self.text(name)).and_then(|number| number.try_into().ok()).unwrap_or_default()
    }
}

/// Options whose names do not follow from those of their parameters.
const IRREGULAR: [(&str, &str); 14] = [
    ("EXTLOAD", "ext-load"),
    ("FORKGC_SLEEP_BEFORE_EXIT", "fork-gc-sleep-before-exit"),
    ("FRISOINI", "friso-ini"),
    ("GCSCANSIZE", "gc-scan-size"),
    ("MAXAGGREGATERESULTS", "max-aggregate-results"),
    ("MAXDOCTABLESIZE", "max-doctablesize"),
    ("MAXEXPANSIONS", "max-prefix-expansions"),
    ("MAXPREFIXEXPANSIONS", "max-prefix-expansions"),
    ("MAXSEARCHRESULTS", "max-search-results"),
    ("MINPREFIX", "min-prefix"),
    ("MINSTEMLEN", "min-stem-len"),
    ("NOGC", "no-gc"),
    ("SEARCH_IO_THREADS", "io-threads"),
    ("SEARCH_THREADS", "threads"),
];

fn option_names(row: &Row) -> Vec<String> {
    let name = row.name.trim_start_matches("search-");
    let names: Vec<String> = IRREGULAR.iter().filter(|it| it.1 == name).map(|it| it.0.to_owned()).collect();
    if names.is_empty() { vec![name.to_ascii_uppercase().replace('-', "_")] } else { names }
}

/// All options, each with its parameter.
pub fn options() -> impl Iterator<Item = (String, &'static Row)> {
    ROWS.iter()
        .filter(|row| row.own.is_none())
        .flat_map(|row| option_names(row).into_iter().map(move |name| (name, row)))
}

/// The parameter for an option, in any case.
pub fn option(name: &[u8]) -> Option<&'static Row> {
    options().find(|(known, _)| known.as_bytes().eq_ignore_ascii_case(name)).map(|(_, row)| row)
}

/// The value of an option, as its parameter takes it.
pub fn parameter_value<'a>(row: &Row, value: &'a [u8]) -> &'a [u8] {
    match row.kind {
        Kind::Bool if value == b"1" || value.eq_ignore_ascii_case(b"true") => b"yes",
        Kind::Bool if value == b"0" || value.eq_ignore_ascii_case(b"false") => b"no",
        _ => value,
    }
}
