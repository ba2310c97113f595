//! The commands that read t-digests.

use seawall_base::protocol::reply::Reply;
use seawall_data::types::module::ModuleValue;
use seawall_engine::command::{Category, Command};
use seawall_engine::{Call, Failure, LongRead};

use super::common::{READS, double, integer, read, reply_counts, within};
use super::t_digest_writes::{MISSING, TDIGEST};
use crate::t_digest::{Estimates, Reading, TDigest, TrimmedSum};
use crate::work::slices;

/// The rank of any value in an empty digest.
const NO_RANK: i64 = -2;
/// The cost of one estimate with its reply.
const ESTIMATE_UNITS: usize = 40;

const BASE: Command =
    Command { arity: 2, categories: &[TDIGEST, Category::Fast], since: "2.4.0", syntax: "key", ..READS };
const FOR_EACH: Command = Command {
    arity: -3,
    complexity: "O(N*log(C)) for N arguments and the compression C",
    syntax: "key value [value ...]",
    ..BASE
};

pub const MIN: Command = Command {
    name: "tdigest.min",
    summary: "Returns the least number in a t-digest.",
    handler: |call| extreme(call, |(min, _)| min),
    ..BASE
};

pub const MAX: Command = Command {
    name: "tdigest.max",
    summary: "Returns the greatest number in a t-digest.",
    handler: |call| extreme(call, |(_, max)| max),
    ..BASE
};

pub const QUANTILE: Command = Command {
    name: "tdigest.quantile",
    summary: "Estimates for each fraction the number below which that fraction of a t-digest lies.",
    syntax: "key quantile [quantile ...]",
    handler: |call| doubles(call, quantile, |digest, share| digest.quantile(share)),
    ..FOR_EACH
};

pub const CDF: Command = Command {
    name: "tdigest.cdf",
    summary: "Estimates for each number the fraction of a t-digest that lies below it.",
    handler: |call| {
        doubles(
            call,
            |text| double(text, "ERR T-Digest: error parsing cdf"),
            |digest, it| digest.share_below(it),
        )
    },
    ..FOR_EACH
};

pub const RANK: Command = Command {
    name: "tdigest.rank",
    summary: "Estimates for each number how many in a t-digest are less.",
    handler: |call| ranks(call, |digest, value| digest.rank(value)),
    ..FOR_EACH
};

pub const REVRANK: Command = Command {
    name: "tdigest.revrank",
    summary: "Estimates for each number how many in a t-digest are greater.",
    handler: |call| ranks(call, |digest, value| digest.reverse_rank(value)),
    ..FOR_EACH
};

pub const BYRANK: Command = Command {
    name: "tdigest.byrank",
    summary: "Estimates the numbers at ranks of a t-digest, counted from the least.",
    syntax: "key rank [rank ...]",
    handler: |call| doubles(call, rank, |digest, rank| digest.by_rank(rank)),
    ..FOR_EACH
};

pub const BYREVRANK: Command = Command {
    name: "tdigest.byrevrank",
    summary: "Estimates the numbers at ranks of a t-digest, counted from the greatest.",
    handler: |call| doubles(call, rank, |digest, rank| digest.by_reverse_rank(rank)),
    ..BYRANK
};

pub const TRIMMED_MEAN: Command = Command {
    name: "tdigest.trimmed_mean",
    arity: 4,
    categories: &[TDIGEST],
    summary: "Estimates the mean of the numbers between two quantiles of a t-digest.",
    complexity: "O(C) for the compression C",
    syntax: "key low_cut_quantile high_cut_quantile",
    handler: trimmed_mean,
    ..BASE
};

pub const INFO: Command = Command {
    name: "tdigest.info",
    summary: "Returns the compression and the size of a t-digest.",
    tips: &["dont_cache"],
    handler: info,
    ..BASE
};

fn extreme(call: &mut Call<'_>, choose: fn((f64, f64)) -> f64) -> Result<(), Failure> {
    let (digest, reply) = read::<TDigest>(call, MISSING)?;
    reply.double(digest.range().map_or(f64::NAN, choose));
    Ok(())
}

fn quantile(text: &[u8]) -> Result<f64, Failure> {
    let share =
        Some(double(text, "ERR T-Digest: error parsing quantile")?).filter(|it| (0.0..=1.0).contains(it));
    share.ok_or(Failure::fixed("ERR T-Digest: quantile should be in [0,1]"))
}

fn rank(text: &[u8]) -> Result<f64, Failure> {
    let rank = integer(text, "ERR T-Digest: error parsing rank")?;
    Ok(within(rank, 0..=u64::MAX, "ERR T-Digest: rank needs to be non negative")? as f64)
}

/// Answers with a double for each argument.
fn doubles(
    call: &mut Call<'_>,
    parse: fn(&[u8]) -> Result<f64, Failure>,
    estimate: fn(Estimates<'_>, f64) -> f64,
) -> Result<(), Failure> {
    estimate_each(call, parse, Answer::Double(estimate))
}

fn ranks(call: &mut Call<'_>, estimate: fn(Estimates<'_>, f64) -> i64) -> Result<(), Failure> {
    estimate_each(call, |text| double(text, "ERR T-Digest: error parsing value"), Answer::Rank(estimate))
}

fn estimate_each(
    call: &mut Call<'_>,
    parse: fn(&[u8]) -> Result<f64, Failure>,
    answer: Answer,
) -> Result<(), Failure> {
    let digest = Reading::of(read(call, MISSING)?.0);
    let numbers = call.request.iter_from(2).map(parse).collect::<Result<_, _>>()?;
    call.read_in_slices(Estimating { digest, numbers, answered: 0, answer });
    Ok(())
}

#[derive(Clone, Copy, Debug)]
enum Answer {
    Double(fn(Estimates<'_>, f64) -> f64),
    Rank(fn(Estimates<'_>, f64) -> i64),
}

impl Answer {
    fn write(self, estimates: Option<Estimates<'_>>, number: f64, reply: &mut Reply<'_>) {
        match self {
            Answer::Double(estimate) => reply.double(estimates.map_or(f64::NAN, |it| estimate(it, number))),
            Answer::Rank(estimate) => reply.integer(estimates.map_or(NO_RANK, |it| estimate(it, number))),
        }
    }
}

#[derive(Debug)]
struct Estimating {
    digest: Reading,
    /// At least one.
    numbers: Vec<f64>,
    answered: usize,
    answer: Answer,
}

impl LongRead for Estimating {
    fn step(&mut self, reply: &mut Reply<'_>) -> bool {
        let mut work = slices(1);
        let Some(estimates) = self.digest.estimates(&mut work) else { return false };
        while let Some(number) = work.begin_step(ESTIMATE_UNITS).and(self.numbers.get(self.answered)) {
            if self.answered == 0 {
                reply.array(self.numbers.len());
            }
            self.answer.write(estimates, *number, reply);
            self.answered += 1;
        }
        self.answered == self.numbers.len()
    }

    fn held_bytes(&self) -> usize {
        self.digest.held_bytes() + self.numbers.capacity() * size_of::<f64>()
    }
}

fn trimmed_mean(call: &mut Call<'_>) -> Result<(), Failure> {
    let digest = Reading::of(read(call, MISSING)?.0);
    call.read_in_slices(Trimming { digest, cuts: cuts(call)?, so_far: TrimmedSum::default() });
    Ok(())
}

#[derive(Debug)]
struct Trimming {
    digest: Reading,
    cuts: (f64, f64),
    so_far: TrimmedSum,
}

impl LongRead for Trimming {
    fn step(&mut self, reply: &mut Reply<'_>) -> bool {
        let mut work = slices(1);
        let Some(estimates) = self.digest.estimates(&mut work) else { return false };
        let mean = estimates.map_or(Some(f64::NAN), |it| it.trim(self.cuts, &mut self.so_far, &mut work));
        mean.map(|mean| reply.double(mean)).is_some()
    }

    fn held_bytes(&self) -> usize {
        self.digest.held_bytes()
    }
}

fn cuts(call: &Call<'_>) -> Result<(f64, f64), Failure> {
    let low = double(call.arg(2), "ERR T-Digest: error parsing low_cut_percentile")?;
    let high = double(call.arg(3), "ERR T-Digest: error parsing high_cut_percentile")?;
    if ![low, high].iter().all(|cut| (0.0..=1.0).contains(cut)) {
        return Err(Failure::fixed(
            "ERR T-Digest: low_cut_percentile and high_cut_percentile should be in [0,1]",
        ));
    }
    let reversed =
        Failure::fixed("ERR T-Digest: low_cut_percentile should be lower than high_cut_percentile");
    if low < high { Ok((low, high)) } else { Err(reversed) }
}

fn info(call: &mut Call<'_>) -> Result<(), Failure> {
    let (digest, reply) = read::<TDigest>(call, MISSING)?;
    let [(merged, merged_weight), (unmerged, unmerged_weight)] = digest.merged_and_unmerged();
    let fields = [
        ("Compression", digest.compression),
        ("Capacity", digest.capacity()),
        ("Merged nodes", merged),
        ("Unmerged nodes", unmerged),
        ("Merged weight", merged_weight),
        ("Unmerged weight", unmerged_weight),
        ("Observations", digest.observations()),
        ("Total compressions", digest.merges),
        ("Memory usage", (size_of::<TDigest>() + digest.memory_bytes()) as u64),
    ];
    reply_counts(reply, &fields);
    Ok(())
}
