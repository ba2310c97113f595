//! Changes bytes of a saved graph, and corrects its checksums. It must be refused, or give an index that can be searched
//! and changed.
//!
//! The first byte chooses the field. Each further three are a position in the saved parts, and the bits to flip there.
#![no_main]

use libfuzzer_sys::fuzz_target;
use seawall_search::definition::parse_create;
use seawall_search_query::document::DocId;
use seawall_search_query::query::{Reach, VectorQuery};
use seawall_search_query::schema::{Kind, Vector};
use seawall_search_query::work::Work;
use seawall_search_vectors::{Documents, Loading, VectorIndex, VectorSearch};
use xxhash_rust::xxh3::xxh3_64_with_seed;

const DOCUMENTS: DocId = 24;

/// A document's vector is also its key.
struct Vectors(Vec<Vec<u8>>);

impl Documents for Vectors {
    fn key(&self, doc: DocId) -> &[u8] {
        &self.0[doc as usize]
    }

    fn vectors(&mut self, doc: DocId, out: &mut Vec<u8>, _: &mut Work) -> bool {
        out.extend(self.key(doc));
        true
    }
}

impl Vectors {
    fn new(field: Vector) -> Vectors {
        let vector =
            |doc| (0..field.dimensions).map(|at| xxh3_64_with_seed(&[at as u8], doc) as u8).collect();
        Vectors((0..DOCUMENTS.into()).map(vector).collect())
    }

    fn add(&self, docs: std::ops::Range<DocId>, index: &mut VectorIndex) {
        docs.for_each(|doc| index.set(self.key(doc), self.key(doc), Some(doc), &mut Work::slice()));
    }

    fn search(&mut self, index: &VectorIndex) {
        let (vector, reach) = (self.0[0].clone(), Reach::Nearest(2));
        let query =
            VectorQuery { field: 0, vector, reach, ef_runtime: Some(2), epsilon: None, distance_name: None };
        let mut search = VectorSearch::new(index.snapshot(), &query, None);
        while search.step(self, &mut Work::slice()).is_none() {}
    }
}

fn field(form: usize) -> Vector {
    let (dimensions, metric) = ([3, 64][form % 2], ["L2", "IP", "COSINE"][form % 3]);
    let line = format!(
        "i SCHEMA v VECTOR HNSW 10 TYPE INT8 DIM {dimensions} DISTANCE_METRIC {metric} M 2 EF_CONSTRUCTION 4"
    );
    let definition = parse_create(&Vec::from_iter(line.split(' ').map(str::as_bytes))).unwrap();
    let Kind::Vector(field) = definition.fields[0].kind else { unreachable!() };
    field
}

fn settle(index: &mut VectorIndex) {
    while index.differences() > 0 {
        index.settle_one(&mut Work::slice());
    }
}

/// The saved parts, without their checksums.
fn bodies(index: &VectorIndex) -> Vec<Vec<u8>> {
    let mut saving = index.snapshot().save();
    std::iter::from_fn(|| saving.next_part()).map(|part| part[..part.len() - 8].to_vec()).collect()
}

fn load(field: Vector, bodies: Vec<Vec<u8>>) -> Option<VectorIndex> {
    let (mut loading, mut checksum) = (Loading::new(field), 0);
    for body in bodies {
        checksum = xxh3_64_with_seed(&body, checksum);
        loading.add_part(&[&body[..], &checksum.to_le_bytes()].concat());
    }
    loading.finish()
}

fn changed(mut bodies: Vec<Vec<u8>>, changes: &[u8]) -> Vec<Vec<u8>> {
    let mut bytes = Vec::from_iter(bodies.iter_mut().flatten());
    for [high, low, bits] in changes.as_chunks().0 {
        let at = usize::from(u16::from_be_bytes([*high, *low])) % bytes.len();
        *bytes[at] ^= bits;
    }
    bodies
}

fuzz_target!(|data: &[u8]| {
    let [form, changes @ ..] = data else { return };
    let field = field((*form).into());
    let (mut vectors, mut index) = (Vectors::new(field), VectorIndex::new(field));
    vectors.add(0..DOCUMENTS - 4, &mut index);
    settle(&mut index);
    let Some(mut index) = load(field, changed(bodies(&index), changes)) else {
        return assert!(!changes.is_empty());
    };
    vectors.add(4..DOCUMENTS, &mut index);
    vectors.search(&index);
    settle(&mut index);
    vectors.search(&index);
    assert_eq!(index.memory_bytes(), index.recount_bytes());
    assert!(load(field, bodies(&index)).is_some());
});
