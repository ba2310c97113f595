//! Rows of codes, and their distances for a graph.

use std::cell::Cell;

use seawall_search_query::schema::Metric;
use seawall_vectors::hnsw::{Near, Node, Space};
use seawall_vectors::kernels::{Kernels, prefetch};
use seawall_vectors::rows::Rows;

use crate::code::{Bytes, Code, Floats, Precision};
use crate::slab::{Count, Id};

/// How many codes are being fetched while one is compared.
const FETCHED_AHEAD: usize = 3;

#[derive(Clone, Debug)]
pub struct Table {
    pub precision: Precision,
    pub codes: Rows<u8>,
    /// The work of one comparison in a scan. It is about twice as much in a graph.
    pub row_units: usize,
    vectors: Rows<Id>,
}

impl Table {
    pub fn new(precision: Precision, dimensions: usize) -> Table {
        let code_bytes = precision.code_bytes(dimensions);
        Table {
            precision,
            codes: Rows::new(code_bytes),
            row_units: 1 + code_bytes / 150,
            vectors: Rows::new(1),
        }
    }

    pub fn len(&self) -> usize {
        self.codes.len()
    }

    pub fn vector(&self, row: u32) -> Id {
        self.vectors.get(row)[0]
    }

    pub fn push(&mut self, code: &[u8], vector: Id) -> u32 {
        self.codes.push(code);
        self.vectors.push(&[vector]);
        self.len() as u32 - 1
    }

    /// Returns the vector that has moved into the row.
    pub fn swap_remove(&mut self, row: u32) -> Option<Id> {
        self.codes.swap_remove(row);
        self.vectors.swap_remove(row);
        ((row as usize) < self.len()).then(|| self.vector(row))
    }

    pub fn bytes(&self, count: Count) -> usize {
        count.bytes(&self.codes.pages) + count.bytes(&self.vectors.pages)
    }

    pub fn free_step(&mut self, pages: &mut usize) -> bool {
        self.codes.pages.free_step(pages) && self.vectors.pages.free_step(pages)
    }
}

#[derive(Clone, Copy)]
enum Measure {
    SquaredDistance,
    NegativeDot,
    Inverted,
}

/// How far apart two vectors are for the links of IP, from their squared distance and their squared norms.
///
/// The dot product is no metric, and would link all nodes to the few longest. This is the squared distance after each vector
/// is divided by its squared norm, which makes the long vectors, which queries find, neighbours of each other. Among
/// vectors of nearly one direction only the length decides a query, so its difference counts up to 200 times more there.
/// With equal norms the links are those of L2.
#[inline(always)]
fn inverted(squared_distance: f64, a: f64, b: f64) -> f64 {
    let of_lengths = (a - b) * (a - b) / (2.0 * squared_distance + 0.01 * (a + b));
    (squared_distance + of_lengths) / (a * b)
}

/// The codes of a table as the vectors of a graph. It counts the work.
pub struct TableSpace<'a> {
    table: &'a Table,
    measure: Measure,
    kernels: &'static Kernels,
    distances: Cell<usize>,
}

impl<'a> TableSpace<'a> {
    pub fn for_links(table: &'a Table, metric: Metric) -> Self {
        Self::new(table, metric, Measure::Inverted)
    }

    pub fn for_queries(table: &'a Table, metric: Metric) -> Self {
        Self::new(table, metric, Measure::NegativeDot)
    }

    fn new(table: &'a Table, metric: Metric, for_inner_product: Measure) -> Self {
        let measure =
            if metric == Metric::InnerProduct { for_inner_product } else { Measure::SquaredDistance };
        TableSpace { table, measure, kernels: Kernels::best(), distances: Cell::new(0) }
    }

    /// The work since the last call.
    pub fn take_units(&self) -> usize {
        self.distances.take() * (2 * self.table.row_units + 2)
    }

    #[inline(always)]
    fn compare<'c, C: Code<'c>>(&self, a: &C, b: &C) -> f32 {
        self.measured([a, b], || a.dot(b, self.kernels), || a.squared_distance(b, self.kernels))
    }

    #[inline(always)]
    fn measured<'c, C: Code<'c>>(
        &self,
        [a, b]: [&C; 2],
        dot: impl Fn() -> f64,
        squared_distance: impl Fn() -> f64,
    ) -> f32 {
        let distance = match self.measure {
            Measure::SquaredDistance => squared_distance(),
            Measure::NegativeDot => -dot(),
            Measure::Inverted => inverted(squared_distance(), a.squared_norm(), b.squared_norm()),
        } as f32;
        if distance < f32::MAX { distance } else { f32::MAX }
    }

    fn compare_in_fours(&self, from: Bytes<'_>, nodes: &[Node], out: &mut Vec<Near>) {
        let (fours, rest) = nodes.as_chunks::<4>();
        nodes.iter().for_each(|node| prefetch(self.vector(*node)));
        for four in fours {
            let codes = four.map(|node| self.vector(node));
            let products = from.four_products(codes, self.kernels);
            for at in 0..4 {
                let (code, product) = (&Bytes::of(codes[at]), products[at]);
                let distance = self.measured(
                    [&from, code],
                    || from.dot_from(code, product),
                    || from.squared_distance_from(code, product),
                );
                out.push(Near::new(distance, four[at]));
            }
        }
        out.extend(
            rest.iter().map(|&node| Near::new(self.compare(&from, &Bytes::of(self.vector(node))), node)),
        );
    }

    fn compare_all<'c, C: Code<'c>>(&'c self, from: C, nodes: &[Node], out: &mut Vec<Near>) {
        nodes.iter().take(FETCHED_AHEAD).for_each(|node| prefetch(self.vector(*node)));
        out.extend(nodes.iter().enumerate().map(|(at, &node)| {
            if let Some(later) = nodes.get(at + FETCHED_AHEAD) {
                prefetch(self.vector(*later));
            }
            Near::new(self.compare(&from, &C::of(self.vector(node))), node)
        }));
    }
}

impl Space for TableSpace<'_> {
    #[inline]
    fn vector(&self, node: Node) -> &[u8] {
        self.table.codes.get(node)
    }

    fn distance(&self, a: &[u8], b: &[u8]) -> f32 {
        self.distances.update(|it| it + 1);
        match self.table.precision {
            Precision::Floats => self.compare(&Floats::of(a), &Floats::of(b)),
            Precision::Bytes => self.compare(&Bytes::of(a), &Bytes::of(b)),
        }
    }

    fn measure(&self, from: &[u8], nodes: &[Node], out: &mut Vec<Near>) {
        self.distances.update(|it| it + nodes.len());
        match self.table.precision {
            Precision::Floats => self.compare_all(Floats::of(from), nodes, out),
            Precision::Bytes => self.compare_in_fours(Bytes::of(from), nodes, out),
        }
    }
}
