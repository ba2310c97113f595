//! Reads a series in the versions 7 to 9 of its encoding. Every sample is decoded and checked.

use seawall_data::dump::{Reader, TypeLoader, ValueBuilder};
use seawall_data::types::module::Module;

use super::chunk::Chunk;
use super::labels::Labels;
use super::policy::Policy;
use super::rule::{Rule, VERSION_NAN};
use super::samples::Samples;
use super::saving::{OPTION_PLAIN, TYPE, VERSION_IGNORE};
use super::series::{Series, Settings};
use crate::sample::TIME_MAX;
use seawall_config::modules::CHUNK_BYTES;

const VERSION_OLDEST: u16 = 7;

pub const LOADER: TypeLoader = TypeLoader { value_type: &TYPE, begin };

fn begin(version: u16) -> Option<Box<dyn ValueBuilder>> {
    let builder = Builder { version, ..Builder::default() };
    (VERSION_OLDEST..=VERSION_NAN).contains(&version).then(|| Box::new(builder) as _)
}

#[derive(Debug, Default)]
struct Builder {
    version: u16,
    /// The series without labels and rules, and the number of samples that it claims.
    head: Option<(Series, u64)>,
    labels: Vec<(Vec<u8>, Vec<u8>)>,
    rules: Vec<Rule>,
    /// How many labels, rules and chunks are still to come, once their numbers have been read.
    left: [Option<usize>; 3],
}

impl ValueBuilder for Builder {
    fn go_on(&mut self, from: &mut Reader<'_>) -> Option<Module> {
        let (version, [labels, rules, chunks]) = (self.version, &mut self.left);
        let (series, _) = match &mut self.head {
            Some(head) => head,
            none => none.insert(from.whole(|from| head(version, from))?),
        };
        each(labels, from, &mut |from| label(from).map(|label| self.labels.push(label)))?;
        each(rules, from, &mut |from| Rule::load(version, from).map(|rule| self.rules.push(rule)))?;
        each(chunks, from, &mut |from| chunk(&mut series.samples, from))?;
        self.finish()
    }
}

impl Builder {
    fn finish(&mut self) -> Option<Module> {
        let (mut series, samples) = self.head.take()?;
        series.labels = Labels::new(self.labels.iter().map(|(name, value)| (&**name, &**value)));
        self.rules.iter_mut().for_each(|rule| rule.recover(series.as_source()));
        series.edit_rules(|rules| *rules = std::mem::take(&mut self.rules));
        (series.samples.len() as u64 == samples).then(|| Module::new(series))
    }
}

/// Reads a number and that many things, each as a unit.
fn each(
    left: &mut Option<usize>,
    from: &mut Reader<'_>,
    read: &mut dyn FnMut(&mut Reader<'_>) -> Option<()>,
) -> Option<()> {
    let left = match left {
        Some(left) => left,
        none => none.insert(from.whole(Reader::unsigned_count)?),
    };
    while *left > 0 {
        from.whole(|from| read(from))?;
        *left -= 1;
    }
    Some(())
}

fn head(version: u16, from: &mut Reader<'_>) -> Option<(Series, u64)> {
    let (name, retention_ms) = (from.string()?, from.unsigned().filter(|ms| *ms <= TIME_MAX)?);
    let (chunk_bytes, is_compressed) = (chunk_bytes(from.unsigned()?)?, from.unsigned()? & OPTION_PLAIN == 0);
    // The chunks have the last sample too.
    let (_last, samples) = ((from.unsigned()?, from.double()?), from.unsigned()?);
    let policy = match from.unsigned()? {
        0 => None,
        number => Some(Policy::of_number(number)?),
    };
    let source = if from.unsigned()? == 0 { None } else { Some(from.string()?) };
    let (ignore_ms, ignore_difference) = if version >= VERSION_IGNORE { ignore(from)? } else { (0, 0.0) };
    let settings = Settings { retention_ms, chunk_bytes, policy, ignore_ms, ignore_difference };
    let mut series = Series::new(&name, settings, Labels::new(std::iter::empty()), is_compressed);
    series.set_source(source.as_deref().map(Into::into));
    Some((series, samples))
}

/// Early versions of RedisTimeSeries allowed smaller and odd sizes.
fn chunk_bytes(saved: u64) -> Option<u32> {
    let bytes = u32::try_from(saved).ok().filter(|bytes| (1..=*CHUNK_BYTES.end()).contains(bytes))?;
    Some(bytes.next_multiple_of(8).max(*CHUNK_BYTES.start()))
}

fn ignore(from: &mut Reader<'_>) -> Option<(u64, f64)> {
    Some((from.unsigned().filter(|ms| *ms <= TIME_MAX)?, from.double().filter(|it| *it >= 0.0)?))
}

fn label(from: &mut Reader<'_>) -> Option<(Vec<u8>, Vec<u8>)> {
    Some((from.string()?.into_owned(), from.string()?.into_owned()))
}

fn chunk(samples: &mut Samples, from: &mut Reader<'_>) -> Option<()> {
    let chunk = Chunk::load(from, samples.newest().is_compressed())?;
    match samples.last() {
        None => *samples = Samples::new(chunk),
        Some(_) if chunk.is_empty() => {}
        Some(last) if last.time < chunk.first().time => samples.insert_chunk(chunk),
        Some(_) => return None,
    }
    Some(())
}
