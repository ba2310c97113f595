//! The COMBINE clause.

use seawall_search_query::error::{Error, shown};
use seawall_search_query::number;

use super::similarity::unknown;
use crate::aggregation::Combination;
use crate::arguments::{Arguments, keyword};

const RRF: Combination = Combination::ReciprocalRank { constant: 60.0 };
const LINEAR: Combination = Combination::Linear { weights: [0.3, 0.7] };
const DEFAULT_WINDOW: usize = 20;

#[derive(Debug)]
pub struct Combine<'a> {
    pub combination: Combination,
    /// How many documents each query gives at most.
    pub window: usize,
    pub score_name: Option<&'a [u8]>,
}

impl<'a> Combine<'a> {
    pub const DEFAULT: Combine<'a> = Combine { combination: RRF, window: DEFAULT_WINDOW, score_name: None };

    /// Reads what follows the word COMBINE.
    pub fn parse(rest: &mut Arguments<'a>) -> Result<Combine<'a>, Error> {
        let method = [("RRF", RRF), ("LINEAR", LINEAR)].into_iter().find(|it| rest.accept(it.0));
        let (method, combination) = method.ok_or("COMBINE requires RRF or LINEAR")?;
        let mut clause = Combine { combination, ..Combine::DEFAULT };
        clause.read_options(method, Arguments::new(rest.list(method)?))?;
        if rest.accept("YIELD_SCORE_AS") {
            clause.score_name = Some(rest.word("YIELD_SCORE_AS")?);
        }
        Ok(clause)
    }

    fn read_options(&mut self, method: &str, mut words: Arguments<'a>) -> Result<(), Error> {
        while let Some(word) = words.next() {
            match (&keyword(word)[..], &mut self.combination) {
                (b"CONSTANT", Combination::ReciprocalRank { constant }) => {
                    *constant = finite(&mut words, "CONSTANT", 0.0)?
                }
                (b"ALPHA", Combination::Linear { weights }) => {
                    weights[0] = finite(&mut words, "ALPHA", f64::MIN)?
                }
                (b"BETA", Combination::Linear { weights }) => {
                    weights[1] = finite(&mut words, "BETA", f64::MIN)?
                }
                (b"WINDOW", _) => self.window = words.positive("WINDOW")?,
                (b"YIELD_SCORE_AS", _) => self.score_name = Some(words.word("YIELD_SCORE_AS")?),
                _ => return Err(unknown(word, method)),
            }
        }
        Ok(())
    }
}

fn finite(words: &mut Arguments<'_>, name: &str, least: f64) -> Result<f64, Error> {
    let word = words.word(name)?;
    let number = number::parse(word).filter(|it| (least..=f64::MAX).contains(it));
    number.ok_or_else(|| format!("Invalid {name} value `{}`", shown(word)).into())
}
