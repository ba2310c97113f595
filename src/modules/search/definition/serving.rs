//! What this server cannot serve of a definition. A client's FT.CREATE fails for it. A definition from a file or a
//! primary is kept whole, so that the rest of the index works, and a way back to Redis loses nothing.

use seawall_search_aggregate::Expression;
use seawall_search_query::error::shown;
use seawall_search_query::schema::{Definition, Field, KeyType, Kind, Unserved};
use seawall_search_vectors::DIMENSIONS_MAX;
use tracing::warn;

use super::vector::too_many_dimensions;
use crate::source::Location;

pub fn unserved(definition: &Definition) -> Unserved {
    let fields = definition.fields.iter().enumerate();
    Unserved {
        filter: definition.rule.filter.as_ref().and_then(|text| Expression::parse(text).err()).map(|it| it.0),
        fields: fields.filter_map(|(id, field)| Some((id, reason(field, definition)?))).collect(),
    }
}

pub fn warn_of_unserved(definition: &Definition) {
    let (Unserved { filter, fields }, index) = (unserved(definition), shown(&definition.name));
    if let Some(reason) = filter {
        warn!(
            "The search index '{index}' is kept, but its FILTER cannot be served, and queries are refused: {reason}"
        );
    }
    for (id, reason) in fields {
        let name = shown(&definition.fields[id].name);
        warn!(
            "The field '{name}' of the search index '{index}' is kept, but clauses on it are refused: {reason}"
        );
    }
}

fn reason(field: &Field, definition: &Definition) -> Option<String> {
    if definition.rule.key_type == KeyType::Json && !Location::new(&field.identifier, KeyType::Json).is_path()
    {
        let [path, name, index] = [&field.identifier, &field.name, &definition.name].map(|it| shown(it));
        return Some(format!("Invalid JSONPath '{path}' in attribute '{name}' in index '{index}'"));
    }
    match &field.kind {
        Kind::Vector(vector) if vector.dimensions > DIMENSIONS_MAX => Some(too_many_dimensions(vector).0),
        _ => None,
    }
}
