//! A graph in parts, for snapshots. Numbers are little-endian.
//!
//! | what | its contents |
//! |---|---|
//! | each part | a body; its XXH3 in 8 bytes, seeded with that of the part before |
//! | the first body | [`signature`]; the number of nodes (4); the fingerprint (8); the axes as `f64` |
//! | each further body | whole nodes |
//! | a node | the hash of its vector (12); its code; the number of levels (1); for each the number of links (1) and the links |
//!
//! A link has as many bytes as the number of nodes needs. Codes are saved because the data may no longer have the vector
//! of a node. Keys are not: a key finds its node by the hash of its vector.

use std::rc::Rc;

use seawall_base::tuned;
use seawall_search_query::schema::{Element, Metric, Vector};
use seawall_vectors::hnsw::{Node, Restoring};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::basis::Basis;
use crate::contents::Contents;
use crate::elements::numbers;
use crate::index::{VectorIndex, VectorSnapshot};
use crate::order::Hash;

const VERSION: u8 = 1;
const PART_BYTES: usize = 64 * 1024;

/// The version, and the options without which the graph means something else.
fn signature(contents: &Contents) -> Vec<u8> {
    let element = match contents.field.element {
        Element::Float32 => 0,
        Element::Float64 => 1,
        Element::BFloat16 => 2,
        Element::Float16 => 3,
        Element::Int8 => 4,
        Element::Uint8 => 5,
    };
    let metric = match contents.field.metric {
        Metric::L2 => 0,
        Metric::InnerProduct => 1,
        Metric::Cosine => 2,
    };
    [[VERSION, element, metric, contents.graph.m() as u8], (contents.field.dimensions as u32).to_le_bytes()]
        .concat()
}

fn link_bytes(nodes: usize) -> usize {
    nodes.max(1).ilog2() as usize / 8 + 1
}

/// A graph that is being saved.
#[derive(Clone, Debug)]
pub struct Saving {
    contents: Rc<Contents>,
    /// `None` before the first part.
    next_node: Option<usize>,
    checksum: u64,
}

impl VectorSnapshot {
    /// Begins to save the graph. FLAT and an empty graph have no parts.
    pub fn save(&self) -> Saving {
        Saving { contents: Rc::clone(&self.0), next_node: None, checksum: 0 }
    }
}

impl Saving {
    /// About 64 KB. `None` after the last part.
    pub fn next_part(&mut self) -> Option<Vec<u8>> {
        let nodes = self.contents.graph.len();
        let mut node = Some(self.next_node.unwrap_or(0)).filter(|node| *node < nodes)?;
        let mut part = if self.next_node.is_none() { self.head() } else { Vec::new() };
        while self.next_node.is_some() && node < nodes && part.len() < tuned!(PART_BYTES, 1..=500) {
            self.write_node(node as Node, &mut part);
            node += 1;
        }
        (self.next_node, self.checksum) = (Some(node), xxh3_64_with_seed(&part, self.checksum));
        part.extend(self.checksum.to_le_bytes());
        Some(part)
    }

    fn head(&self) -> Vec<u8> {
        let mut head = signature(&self.contents);
        head.extend((self.contents.graph.len() as u32).to_le_bytes());
        head.extend(self.contents.fingerprint.to_le_bytes());
        head.extend(self.contents.basis.axes().iter().flatten().flat_map(|it| it.to_le_bytes()));
        head
    }

    fn write_node(&self, node: Node, out: &mut Vec<u8>) {
        let Contents { graph, vectors, settled, .. } = &*self.contents;
        let (levels, link_bytes) = (graph.level_of(node) + 1, link_bytes(graph.len()));
        out.extend(vectors[settled.vector(node)].hash.to_bytes());
        out.extend(settled.codes.get(node));
        out.push(levels as u8);
        for links in (0..levels).map(|level| graph.links(node, level)) {
            out.push(links.len() as u8);
            links.iter().for_each(|link| out.extend(&link.to_le_bytes()[..link_bytes]));
        }
    }
}

/// A graph that is being loaded.
#[derive(Debug)]
pub struct Loading {
    index: VectorIndex,
    graph: Restoring,
    /// As the first part announces it.
    nodes: Option<usize>,
    checksum: u64,
    is_damaged: bool,
}

impl Loading {
    /// Begins to load the graph of a field.
    pub fn new(field: Vector) -> Loading {
        let mut index = VectorIndex::new(field);
        let graph = Restoring::new(index.contents_mut().graph.m());
        Loading { index, graph, nodes: None, checksum: 0, is_damaged: false }
    }

    /// Reads the next part.
    pub fn add_part(&mut self, part: &[u8]) {
        self.is_damaged = self.is_damaged || self.read_part(part).is_none();
    }

    /// An index with the graph and without data. `None` if parts were damaged, missing, or of another version or field.
    pub fn finish(mut self) -> Option<VectorIndex> {
        let graph =
            self.graph.finish().filter(|it| !self.is_damaged && it.len() == self.nodes.unwrap_or(0))?;
        self.index.contents_mut().graph = graph;
        Some(self.index)
    }

    fn read_part(&mut self, part: &[u8]) -> Option<()> {
        let (mut body, checksum) = part.split_last_chunk()?;
        self.checksum = xxh3_64_with_seed(body, self.checksum);
        (self.checksum == u64::from_le_bytes(*checksum)).then_some(())?;
        let Some(nodes) = self.nodes else { return self.read_head(body) };
        while !body.is_empty() {
            let node = self.read_vector(&mut body)?;
            self.read_links(node, link_bytes(nodes), &mut body)?;
        }
        Some(())
    }

    fn read_head(&mut self, body: &[u8]) -> Option<()> {
        let contents = self.index.contents_mut();
        let mut body = contents.field.hnsw.and(body.strip_prefix(&*signature(contents)))?;
        self.nodes = Some(take_number(&mut body, 4)? as usize);
        contents.fingerprint = take_number(&mut body, 8)?;
        let axes = body.chunks_exact(contents.field.dimensions * size_of::<f64>());
        axes.remainder().is_empty().then_some(())?;
        contents.basis = Rc::new(Basis::of_axes(axes.map(|axis| numbers(Element::Float64, axis)))?);
        Some(())
    }

    /// Returns the number of its node.
    fn read_vector(&mut self, body: &mut &[u8]) -> Option<u64> {
        let Contents { settled, field, .. } = self.index.contents_mut();
        let (node, precision) = (settled.len() as u64, settled.precision);
        let hash =
            Hash([take_number(body, 4)?, take_number(body, 4)?, take_number(body, 4)?].map(|it| it as u32));
        let code = body.split_off(..precision.code_bytes(field.dimensions))?;
        (precision.accepts(code) && self.index.add_outdated(hash, code)).then_some(node)
    }

    fn read_links(&mut self, node: u64, link_bytes: usize, body: &mut &[u8]) -> Option<()> {
        let mut levels: Vec<Vec<u64>> = Vec::new();
        for _ in 0..take_number(body, 1)? {
            let count = take_number(body, 1)? as usize;
            levels.push(body.split_off(..count * link_bytes)?.chunks(link_bytes).map(number).collect());
        }
        self.graph.add(node, &levels.iter().map(Vec::as_slice).collect::<Vec<_>>())
    }
}

fn take_number(body: &mut &[u8], size_bytes: usize) -> Option<u64> {
    body.split_off(..size_bytes).map(number)
}

fn number(bytes: &[u8]) -> u64 {
    bytes.iter().rfold(0, |number, byte| number << 8 | u64::from(*byte))
}
