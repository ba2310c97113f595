//! REGION EXPLAIN KEY \[ELEMENT\]: shows the cells of a key, so that a user can see which write of which region has won.

use seawall_regions::{Amount, Cell, Content, PartKind, Role};

use super::commands::check_enabled;
use super::figures::Figures;
use super::pending::update_key;
use crate::{Call, Failure};

/// These two bound the reply, and with it the time for which a large key holds up other clients.
const CELLS_MAX: usize = 1000;
const TEXT_BYTES_MAX: usize = 256;

/// Answers with a map for each cell of the key, or of one of its elements.
pub fn explain(call: &mut Call<'_>) -> Result<(), Failure> {
    check_enabled(call)?;
    let (key, mut cells) = (call.key_named(call.arg(2)), Vec::new());
    update_key(call.engine, call.db, &key);
    if let Some(store) = Figures::of(call.engine).store() {
        store.explain_parts(
            &call.engine.keyspace,
            (call.db, &key),
            call.request.get(3),
            |kind, element, cell| {
                cells.push(fields(kind, element, store.vector.region_of(cell.dot.writer), cell));
                cells.len() < CELLS_MAX
            },
        );
    }
    // The store ends its present step before it stops.
    cells.truncate(CELLS_MAX);
    call.reply.array(cells.len());
    for fields in &cells {
        call.reply.map(fields.len());
        for (name, value) in fields {
            call.reply.bulk(name.as_bytes());
            call.reply.bulk(value);
        }
    }
    Ok(())
}

/// The names and values of the map for one cell.
fn fields(kind: PartKind, element: &[u8], region: &str, cell: Cell<'_>) -> [(&'static str, Vec<u8>); 7] {
    let (role, value) = shown_content(kind, cell.content);
    // The names of these elements are binary: positions, indexes of chunks, and IDs.
    let is_binary = matches!(kind, PartKind::List | PartKind::Bitmap | PartKind::Sketch | PartKind::Stream);
    let element = if is_binary { hex::encode(excerpt(element)).into() } else { excerpt(element) };
    [
        ("type", kind.name().into()),
        ("element", element),
        ("region", region.into()),
        ("writer", format!("{:016x}", cell.dot.writer).into()),
        ("time", cell.dot.time.to_string().into()),
        ("cell", role.into()),
        ("value", value),
    ]
}

fn excerpt(bytes: &[u8]) -> Vec<u8> {
    bytes[..bytes.len().min(TEXT_BYTES_MAX)].to_vec()
}

/// What a cell is, and its value as text. A TTL is shown as its expiry in Unix milliseconds, or as -1 if there is none.
fn shown_content(kind: PartKind, content: Content<'_>) -> (&'static str, Vec<u8>) {
    match (content, kind) {
        (Content::Sum { total, .. }, _) => ("sum", amount_text(total).into()),
        (Content::Reset { total, .. }, _) => ("reset", amount_text(total).into()),
        (Content::Value(it), PartKind::Ttl) => ("value", it.expiry.unwrap_or(-1).to_string().into()),
        (Content::Value(it), _) if matches!(it.role, Role::Ttl { .. }) => {
            ("ttl", it.expiry.unwrap_or(-1).to_string().into())
        }
        (Content::Value(it), PartKind::SortedSet) => {
            let role = match it.role {
                Role::Highest => "highest",
                Role::Lowest => "lowest",
                _ => "value",
            };
            (role, it.score().unwrap_or_default().to_string().into())
        }
        (Content::Value(it), _) => ("value", excerpt(it.bytes)),
        (Content::Shown, _) => ("value", Vec::new()),
    }
}

fn amount_text(Amount { integer, float }: Amount) -> String {
    if float == 0.0 { integer.to_string() } else { (float + integer as f64).to_string() }
}
