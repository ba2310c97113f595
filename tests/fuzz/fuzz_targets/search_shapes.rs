//! Reads arbitrary bytes as two shapes in WKT, with a semicolon between them, in both coordinate systems.
//!
//! Each must be refused, or survive being printed and parsed. The relations between the two must agree with each other.
#![no_main]

use libfuzzer_sys::fuzz_target;
use seawall_search_query::work::Work;
use seawall_search_shapes::{Relation, Shape, System};

fn holds(stored: &Shape, relation: Relation, query: &Shape) -> bool {
    query.matches(relation, stored.encoded(), &mut Work::unlimited())
}

fn check(stored: &Shape, query: &Shape, system: System) {
    let intersects = holds(stored, Relation::Intersects, query);
    let within = holds(stored, Relation::Within, query);
    assert_ne!(holds(stored, Relation::Disjoint, query), intersects);
    assert_eq!(holds(query, Relation::Contains, stored), within);
    // On the sphere, these can fail for details that are as small as the tolerance.
    if system == System::Flat {
        assert_eq!(holds(query, Relation::Intersects, stored), intersects);
        assert!(intersects || !within);
        assert_eq!(holds(stored, Relation::Within, stored), stored.to_wkt().starts_with("POLYGON"));
    }
}

fuzz_target!(|data: &[u8]| {
    for system in [System::Flat, System::Spherical] {
        let texts = data.splitn(2, |byte| *byte == b';');
        let shapes = Vec::from_iter(texts.filter_map(|wkt| Shape::parse(wkt, system).ok()));
        for stored in &shapes {
            assert_eq!(Shape::parse(stored.to_wkt().as_bytes(), system).as_ref(), Ok(stored));
            shapes.iter().for_each(|query| check(stored, query, system));
        }
    }
});
