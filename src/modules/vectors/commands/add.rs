//! VADD.

use seawall_data::keyspace::Key;
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::{RW, UPDATE};
use seawall_engine::{Call, Failure};

use super::arguments::{
    Arguments, EF_RANGE, INVALID_VECTOR, POSITIVE, check_finite, dimension_mismatch, number, project, within,
};
use super::common::{READ, answer_write};
use crate::hnsw::{NODES_MAX, Node, Space};
use crate::projection::Projection;
use crate::set::{Allowance, Contents, M_DEFAULT, M_RANGE, VectorSet};
use crate::vectors::{Encoding, Quantization};

pub const VADD: Command = Command {
    name: "vadd",
    arity: -5,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::one(1, &[RW, UPDATE])],
    summary: "Adds an element to a vector set, or replaces its vector.",
    complexity: "O(log N) with the size of the set",
    syntax: "key [REDUCE dim] <FP32 | VALUES> vector element [CAS] [NOQUANT | Q8 | BIN] \
             [EF build-exploration-factor] [SETATTR attributes] [M numlinks]",
    handler: vadd,
    ..READ
};

const EF_DEFAULT: usize = 200;
/// The most numbers in the matrix of REDUCE: 64 MB.
const WEIGHTS_MAX: usize = 4096 * 4096;

const OTHER_QUANTIZATION: Failure =
    Failure::fixed("ERR asked quantization mismatch with existing vector set");
const OTHER_M: Failure = Failure::fixed("ERR asked M value mismatch with existing vector set");
const NO_PROJECTION: Failure = Failure::fixed("ERR cannot add projection to existing set without projection");
const LARGE_PROJECTION: Failure =
    Failure::fixed("ERR REDUCE: the product of both dimensions must not exceed 16777216");
const FULL: Failure = Failure::fixed("ERR the vector set has the most elements that it can hold");

fn vadd(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, is_applying) = (call.key(1), call.is_applying());
    let addition = Addition::parse(Arguments::after_key(call.request))?;
    let Some(set) = call.peek_as::<VectorSet>(&key)?.map(VectorSet::contents) else {
        return create(call, &key, &addition);
    };
    addition.check_fits(set)?;
    let (encoded, old) = (addition.encode(set, is_applying)?, set.elements.find(addition.name));
    match old {
        Some(node) if addition.changes_nothing(set, node, &encoded) => {
            call.note_access(&key);
            call.reply.boolean(false);
            Ok(())
        }
        None if set.len() == NODES_MAX => Err(FULL),
        _ => store(call, &key, &addition, old, &encoded),
    }
}

fn create(call: &mut Call<'_>, key: &Key<'_>, addition: &Addition<'_>) -> Result<(), Failure> {
    let mut set = Contents::new(addition.encoding(), addition.m, new_projection(call, addition)?);
    let encoded = addition.encode(&set, call.is_applying())?;
    addition.apply(&mut set, None, &encoded, &Allowance::unlimited());
    call.create(key, VectorSet::new(set));
    call.changed_quietly(key);
    call.reply.boolean(true);
    Ok(())
}

fn new_projection(call: &Call<'_>, addition: &Addition<'_>) -> Result<Option<Projection>, Failure> {
    let (inputs, Some(outputs)) = (addition.vector.len(), addition.reduced) else { return Ok(None) };
    if inputs * outputs > WEIGHTS_MAX && !call.is_applying() {
        return Err(LARGE_PROJECTION);
    }
    if inputs * outputs * size_of::<f32>() > call.room_bytes() {
        return Err(Failure::OOM);
    }
    Ok(Some(Projection::new(inputs, outputs)))
}

fn store(
    call: &mut Call<'_>,
    key: &Key<'_>,
    addition: &Addition<'_>,
    old: Option<Node>,
    encoded: &[u8],
) -> Result<(), Failure> {
    let slices = call.budget_slices();
    let edited = call.edit(key, |set: &mut VectorSet, _| {
        let work_bytes = set.change_within(slices, addition.ef, |set, allowance| {
            addition.apply(set, old, encoded, allowance)
        })?;
        Some(set.ends_turn(work_bytes))
    })?;
    let ends_turn = edited.and_then(|edited| edited.result).ok_or(Failure::OVER_TIME)?;
    call.changed_quietly(key);
    answer_write(call, old.is_none(), ends_turn);
    Ok(())
}

/// The arguments of VADD.
struct Addition<'a> {
    reduced: Option<usize>,
    vector: Vec<f32>,
    name: &'a [u8],
    quantization: Quantization,
    ef: usize,
    m: usize,
    attribute: Option<&'a [u8]>,
}

impl<'a> Addition<'a> {
    fn parse(mut rest: Arguments<'a>) -> Result<Addition<'a>, Failure> {
        let reduced =
            rest.option("reduce").map(|it| within(it, POSITIVE).ok_or(INVALID_VECTOR)).transpose()?;
        let vector = rest.vector()?;
        if reduced.is_some_and(|reduced| reduced > vector.len()) {
            return Err(INVALID_VECTOR);
        }
        let name = rest.take().ok_or_else(|| Failure::arity(VADD.name))?;
        let (quantization, ef, m) = (Quantization::Bytes, EF_DEFAULT, M_DEFAULT);
        let mut addition = Addition { reduced, vector, name, quantization, ef, m, attribute: None };
        while !rest.is_at_end() {
            addition.parse_option(&mut rest)?;
        }
        Ok(addition)
    }

    fn parse_option(&mut self, rest: &mut Arguments<'a>) -> Result<(), Failure> {
        let words =
            [("noquant", Quantization::Floats), ("q8", Quantization::Bytes), ("bin", Quantization::Bits)];
        if let Some((_, quantization)) = words.into_iter().find(|(word, _)| rest.word(word)) {
            self.quantization = quantization;
        } else if let Some(ef) = rest.option("ef") {
            self.ef = number(ef, EF_RANGE, "EF")?;
        } else if let Some(m) = rest.option("m") {
            self.m = number(m, M_RANGE, "M")?;
        } else if let Some(attribute) = rest.option("setattr") {
            self.attribute = Some(attribute);
        } else if !rest.word("cas") {
            return Err(Failure::fixed("ERR invalid option after element"));
        }
        Ok(())
    }

    fn encoding(&self) -> Encoding {
        Encoding { quantization: self.quantization, dimensions: self.reduced.unwrap_or(self.vector.len()) }
    }

    /// Each VADD must repeat what the set was created with.
    fn check_fits(&self, set: &Contents) -> Result<(), Failure> {
        let Encoding { quantization, dimensions } = set.encoding();
        let stored = if set.projection.is_some() { self.reduced } else { Some(self.vector.len()) };
        if quantization != self.quantization {
            Err(OTHER_QUANTIZATION)
        } else if set.graph.m() != self.m {
            Err(OTHER_M)
        } else if stored != Some(dimensions) {
            Err(dimension_mismatch(self.vector.len(), dimensions))
        } else if self.reduced.is_some() && set.projection.is_none() {
            Err(NO_PROJECTION)
        } else {
            Ok(())
        }
    }

    fn encode(&self, set: &Contents, is_applying: bool) -> Result<Vec<u8>, Failure> {
        let encoded = set.encoding().encode(match &set.projection {
            Some(projection) => project(projection, &self.vector)?,
            None => self.vector.clone(),
        });
        if !is_applying {
            check_finite(&encoded)?;
        }
        Ok(encoded)
    }

    fn changes_nothing(&self, set: &Contents, node: Node, encoded: &[u8]) -> bool {
        set.vectors.vector(node) == encoded
            && self.attribute.is_none_or(|it| it == set.elements.attribute(node))
    }

    /// Returns the work in bytes.
    fn apply(&self, set: &mut Contents, old: Option<Node>, encoded: &[u8], allowance: &Allowance) -> usize {
        let Some(node) = old else {
            return set.insert(self.name, encoded, self.attribute.unwrap_or_default(), self.ef, allowance);
        };
        if let Some(attribute) = self.attribute {
            set.elements.set_attribute(node, attribute);
        }
        set.replace(node, encoded, self.ef, allowance)
    }
}
