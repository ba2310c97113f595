//! Commands that tell about a set or about one element.

use seawall_base::protocol::reply::Reply;
use seawall_engine::command::{Command, Flag};
use seawall_engine::{Call, Failure};

use super::common::{Answer, READ, answer_in_slices, attribute_or_null, read, write_items};
use crate::hnsw::{Node, Space};
use crate::projection::Projection;
use crate::set::{Contents, VectorSet};
use crate::vectors::{Parts, Quantization};

const FAST: Command = Command { flags: &[Flag::ReadOnly, Flag::Fast], arity: 2, syntax: "key", ..READ };
const OF_ELEMENT: Command =
    Command { arity: 3, complexity: "O(log N) with the size of the set", syntax: "key element", ..FAST };

pub const VCARD: Command = Command {
    name: "vcard",
    summary: "Returns the number of elements of a vector set.",
    handler: vcard,
    ..FAST
};

pub const VDIM: Command = Command {
    name: "vdim",
    summary: "Returns the dimensions that a vector set stores.",
    handler: vdim,
    ..FAST
};

pub const VINFO: Command = Command {
    name: "vinfo",
    summary: "Returns the settings and counts of a vector set.",
    handler: vinfo,
    ..FAST
};

pub const VISMEMBER: Command = Command {
    name: "vismember",
    flags: &[Flag::ReadOnly],
    since: "8.2.0",
    summary: "Tells whether a vector set has an element.",
    handler: vismember,
    ..OF_ELEMENT
};

pub const VGETATTR: Command = Command {
    name: "vgetattr",
    summary: "Returns the attribute of an element of a vector set.",
    handler: vgetattr,
    ..OF_ELEMENT
};

pub const VEMB: Command = Command {
    name: "vemb",
    arity: -3,
    summary: "Returns the vector of an element, as far as the quantisation has kept it.",
    syntax: "key element [RAW]",
    handler: vemb,
    ..OF_ELEMENT
};

pub const VLINKS: Command = Command {
    name: "vlinks",
    arity: -3,
    summary: "Returns the neighbours of an element in each level of the graph, from the highest.",
    syntax: "key element [WITHSCORES]",
    handler: vlinks,
    ..OF_ELEMENT
};

fn vcard(call: &mut Call<'_>) -> Result<(), Failure> {
    let (set, reply) = read(call)?;
    reply.integer(set.map_or(0, |set| set.contents().len() as i64));
    Ok(())
}

fn vdim(call: &mut Call<'_>) -> Result<(), Failure> {
    let (set, reply) = read(call)?;
    reply.integer(
        set.ok_or(Failure::fixed("ERR key does not exist"))?.contents().encoding().dimensions as i64,
    );
    Ok(())
}

fn vinfo(call: &mut Call<'_>) -> Result<(), Failure> {
    match read(call)? {
        (Some(set), reply) => write_info(set.contents(), reply),
        (None, reply) => reply.null_array(),
    }
    Ok(())
}

fn write_info(set: &Contents, reply: &mut Reply<'_>) {
    let numbers = [
        ("hnsw-m", set.graph.m()),
        ("vector-dim", set.encoding().dimensions),
        ("projection-input-dim", set.projection.as_ref().map_or(0, Projection::inputs)),
        ("size", set.len()),
        ("max-level", set.graph.top_level()),
        ("attributes-count", set.elements.attributes()),
        ("vset-uid", 0),
        ("hnsw-max-node-uid", set.last_id as usize),
    ];
    reply.map(1 + numbers.len());
    reply.simple("quant-type");
    reply.simple(quantization_name(set));
    for (name, number) in numbers {
        reply.simple(name);
        reply.integer(number as i64);
    }
}

fn quantization_name(set: &Contents) -> &'static str {
    match set.encoding().quantization {
        Quantization::Floats => "f32",
        Quantization::Bytes => "int8",
        Quantization::Bits => "bin",
    }
}

fn vismember(call: &mut Call<'_>) -> Result<(), Failure> {
    let name = call.arg(2);
    let (set, reply) = read(call)?;
    reply.boolean(set.is_some_and(|set| set.contents().elements.find(name).is_some()));
    Ok(())
}

/// Lets `write` answer if the element exists. Otherwise the reply is null.
fn about_element(
    call: &mut Call<'_>,
    write: &dyn Fn(&Contents, Node, &mut Reply<'_>),
) -> Result<(), Failure> {
    let name = call.arg(2);
    let (set, reply) = read(call)?;
    match set.map(VectorSet::contents).and_then(|set| Some((set, set.elements.find(name)?))) {
        Some((set, node)) => write(set, node, reply),
        None => reply.null(),
    }
    Ok(())
}

/// [`about_element`] for a reply that may be long.
fn about_element_in_slices<A: Answer>(
    call: &mut Call<'_>,
    begin: impl FnOnce(&Contents, Node) -> A,
) -> Result<(), Failure> {
    let name = call.arg(2);
    match read(call)?.0.and_then(|set| Some((set.contents().elements.find(name)?, set.clone()))) {
        Some((node, set)) => {
            let answer = begin(set.contents(), node);
            answer_in_slices(call, set, answer, false);
        }
        None => call.reply.null(),
    }
    Ok(())
}

fn vgetattr(call: &mut Call<'_>) -> Result<(), Failure> {
    about_element(call, &|set, node, reply| attribute_or_null(reply, set.elements.attribute(node)))
}

fn vemb(call: &mut Call<'_>) -> Result<(), Failure> {
    if !(3..call.len()).all(|at| call.arg_is(at, "raw")) {
        return Err(Failure::fixed("ERR invalid option"));
    }
    if call.len() > 3 {
        return about_element(call, &write_raw);
    }
    about_element_in_slices(call, |set, node| Components {
        vector: set.encoding().decode(set.vectors.vector(node)),
        written: 0,
    })
}

#[derive(Debug)]
struct Components {
    vector: Vec<f32>,
    written: usize,
}

impl Answer for Components {
    fn step(&mut self, _: &Contents, reply: &mut Reply<'_>) -> bool {
        if self.written == 0 {
            reply.array(self.vector.len());
        }
        write_items(reply, |reply| {
            reply.double(f64::from(*self.vector.get(self.written)?));
            self.written += 1;
            Some(0)
        })
    }

    fn held_bytes(&self, _: &Contents) -> usize {
        size_of_val(&*self.vector)
    }
}

fn write_raw(set: &Contents, node: Node, reply: &mut Reply<'_>) {
    let Parts { components, norm, range } = Parts::of(set.vectors.vector(node));
    let has_range = set.encoding().quantization == Quantization::Bytes;
    reply.array(3 + usize::from(has_range));
    reply.simple(quantization_name(set));
    reply.bulk(components);
    reply.double(norm.into());
    if has_range {
        reply.double(range.into());
    }
}

fn vlinks(call: &mut Call<'_>) -> Result<(), Failure> {
    let with_scores = call.len() == 4 && call.arg_is(3, "withscores");
    if call.len() > 3 && !with_scores {
        return Err(Failure::arity(VLINKS.name));
    }
    about_element_in_slices(call, |set, node| Links {
        node,
        with_scores,
        level: set.graph.level_of(node) + 1,
        left: 0..0,
    })
}

#[derive(Debug)]
struct Links {
    node: Node,
    with_scores: bool,
    /// The level that is being written. At first it is above the node's highest.
    level: usize,
    /// The places of its links that are not written yet.
    left: std::ops::Range<usize>,
}

impl Answer for Links {
    fn step(&mut self, set: &Contents, reply: &mut Reply<'_>) -> bool {
        if self.level > set.graph.level_of(self.node) {
            reply.array(self.level);
        }
        write_items(reply, |reply| match self.left.next() {
            Some(at) => Some(self.write_link(set, at, reply)),
            None => self.begin_level(set, reply).map(|()| 0),
        })
    }
}

impl Links {
    /// `None` if no level is left.
    fn begin_level(&mut self, set: &Contents, reply: &mut Reply<'_>) -> Option<()> {
        self.level = self.level.checked_sub(1)?;
        self.left = 0..set.graph.links(self.node, self.level).len();
        if self.with_scores {
            reply.map(self.left.len())
        } else {
            reply.array(self.left.len())
        }
        Some(())
    }

    /// Returns the work of the score.
    fn write_link(&self, set: &Contents, at: usize, reply: &mut Reply<'_>) -> usize {
        let link = set.graph.links(self.node, self.level)[at];
        reply.bulk(set.elements.name(link));
        if self.with_scores {
            reply.double((1.0 - set.vectors.between(self.node, link) / 2.0).into());
        }
        usize::from(self.with_scores) * set.distance_bytes()
    }
}
