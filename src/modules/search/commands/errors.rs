//! The errors whose words applications compare, as the server that `search-compatibility` names has them.

use seawall_config::search::Compatibility;
use seawall_engine::{Call, Failure};
use seawall_search_query::error::shown;

use crate::catalog::Catalog;

/// RediSearch 2 has three texts. These commands have the first two, and all others the third.
const QUERIES: [&str; 5] = ["search", "aggregate", "explain", "explaincli", "profile"];
const IN_LOWER_CASE: [&str; 5] = ["info", "alter", "_alterifnx", "synupdate", "syndump"];

fn compatibility(call: &mut Call<'_>) -> Compatibility {
    call.state::<Catalog>().1.config().search().compatibility()
}

pub fn index_not_found(call: &mut Call<'_>, name: &[u8]) -> Failure {
    let (name, command) = (shown(name), call.arg(0).get("ft.".len()..).unwrap_or_default());
    let is_among = |all: &[&str]| all.iter().any(|it| command.eq_ignore_ascii_case(it.as_bytes()));
    Failure::new(match compatibility(call) {
        Compatibility::Redis => format!("SEARCH_INDEX_NOT_FOUND Index not found: {name}"),
        Compatibility::RedisStack if is_among(&QUERIES) => format!("{name}: no such index"),
        Compatibility::RedisStack if is_among(&IN_LOWER_CASE) => "Unknown index name".into(),
        Compatibility::RedisStack => "Unknown Index name".into(),
        Compatibility::Valkey => {
            format!("Index with name '{name}' not found in database {}", call.db_index())
        }
    })
}

pub fn index_exists(call: &mut Call<'_>, name: &[u8]) -> Failure {
    Failure::new(match compatibility(call) {
        Compatibility::Redis => "SEARCH_INDEX_EXISTS Index already exists".into(),
        Compatibility::RedisStack => "Index already exists".into(),
        Compatibility::Valkey => {
            format!("Index {} in database {} already exists.", shown(name), call.db_index())
        }
    })
}
