//! The section `search` of INFO.

use seawall_engine::state::Figure;

use crate::catalog::Catalog;
use crate::index::Index;

pub fn of(catalog: &Catalog) -> Vec<Figure> {
    let sum = |of: fn(&Index) -> usize| catalog.indexes.iter().map(of).sum::<usize>();
    let figures = [
        ("search_number_of_indexes", catalog.indexes.iter().len()),
        ("search_number_of_active_indexes_indexing", sum(|it| it.is_indexing().into())),
        ("search_total_num_docs_in_indexes", sum(|it| it.store.len())),
        ("search_used_memory_indexes", sum(Index::memory_bytes)),
        ("search_used_memory_vector_index", sum(Index::vector_bytes)),
        ("search_errors_indexing_failures", sum(|it| it.failures.all.count as usize)),
        ("search_global_total", catalog.cursors.len()),
        ("search_dirty_keys", sum(Index::dirty_len)),
        ("search_graph_differences", sum(Index::differences)),
        ("search_unserved_fields", sum(|it| it.definition().unserved.reasons().count())),
    ];
    figures.map(|(name, value)| Figure { name, value: value as u64 }).into()
}
