//! DEBUG subcommands about keys: how values are stored, digests of the data, and sample keys.

use seawall_base::text;
use seawall_data::keyspace::digest::value_digest;
use seawall_data::keyspace::{Entry, NewValue, Value};
use seawall_engine::{Call, Failure, LookupFlags};

fn hexadecimal(sum: &[u8]) -> String {
    sum.iter().map(|byte| format!("{byte:02x}")).collect()
}

pub(super) fn digest(call: &mut Call<'_>) -> Result<(), Failure> {
    let sum = call.engine.keyspace.digest();
    call.reply.simple(&hexadecimal(&sum));
    Ok(())
}

pub(super) fn digest_value(call: &mut Call<'_>) -> Result<(), Failure> {
    call.reply.array(call.len() - 2);
    for at in 2..call.len() {
        let key = call.key(at);
        let (entry, reply) = call.lookup(&key, LookupFlags::NONE);
        let sum = entry.map_or([0; 20], value_digest);
        reply.simple(&hexadecimal(&sum));
    }
    Ok(())
}

/// DEBUG OBJECT. The address is always 0: a real one would make simulated runs unrepeatable.
pub(super) fn object(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(2);
    let (access, now_ms) = (call.engine.access(), call.now.wall.millis());
    let (entry, reply) = call.lookup(&key, LookupFlags::NONE);
    let entry = entry.ok_or(Failure::NO_SUCH_KEY)?;
    let (clock, encoding) = (entry.clock(), entry.encoding());
    let (length, idle) = (serialized_bytes(&entry.value()), access.idle_seconds(clock, now_ms));
    reply.simple(&format!(
        "Value at:0x0 refcount:1 encoding:{encoding} serializedlength:{length} lru:{clock} lru_seconds_idle:{idle}"
    ));
    Ok(())
}

/// Logs some figures about a value's structure, which Redis prints to its standard output.
pub(super) fn structure(call: &mut Call<'_>, wanted: &str) -> Result<(), Failure> {
    let key = call.key(2);
    let (entry, reply) = call.lookup(&key, LookupFlags::NONE);
    let entry = entry.ok_or(Failure::NO_SUCH_KEY)?;
    if entry.encoding() != wanted {
        return Err(Failure::new(format!("ERR Not a {wanted} encoded object.")));
    }
    let (elements, bytes) = (entry.value().len(), entry.plain_memory_bytes());
    tracing::info!("{wanted} of {elements} elements, {bytes} bytes with its key");
    let (first, rest) = wanted.split_at(1);
    reply.simple(&format!("{}{rest} structure printed on stdout", first.to_uppercase()));
    Ok(())
}

pub(super) fn packed_threshold(call: &mut Call<'_>) -> Result<(), Failure> {
    const WRONG: Failure =
        Failure::fixed("ERR argument must be a memory value bigger than 1 and smaller than 4gb");
    let size = text::size::parse_size(call.arg(2)).ok_or(WRONG)?;
    if size >= 4 << 30 {
        return Err(WRONG);
    }
    call.reply.ok();
    Ok(())
}

/// The length of a value in an RDB file without compression. Integers of up to 32 bits have short forms.
/// Other strings have a length prefix of 1, 2, 5 or 9 bytes.
fn serialized_bytes(value: &Value<'_>) -> usize {
    match value {
        Value::Int(n) if i8::try_from(*n).is_ok() => 2,
        Value::Int(n) if i16::try_from(*n).is_ok() => 3,
        Value::Int(n) if i32::try_from(*n).is_ok() => 5,
        value => match value.len() {
            length @ ..0x40 => length + 1,
            length @ ..0x4000 => length + 2,
            length @ ..0x1_0000_0000 => length + 5,
            length => length + 9,
        },
    }
}

pub(super) fn populate(call: &mut Call<'_>) -> Result<(), Failure> {
    const NOT_POSITIVE: Failure = Failure::fixed("ERR value is out of range, must be positive");
    let natural = |at: usize| {
        let number = call.integer(at).ok().and_then(|number| usize::try_from(number).ok());
        number.ok_or(NOT_POSITIVE)
    };
    let count = natural(2)?;
    let prefix = if call.len() > 3 { call.arg(3) } else { b"key" };
    let size = if call.len() > 4 { natural(4)? } else { 0 };
    if size as u64 > call.engine.config.proto_max_bulk_len_bytes {
        return Err(Failure::STRING_TOO_LONG);
    }
    if Vec::<u8>::new().try_reserve_exact(size).is_err() {
        return Err(Failure::NO_MEMORY);
    }
    call.engine.lose_exactness();
    call.engine.fail_export("DEBUG has changed the data");
    call.engine.note_unlogged_change();
    for number in 0..count {
        add_sample(call, prefix, number, size);
    }
    call.reply.ok();
    Ok(())
}

fn add_sample(call: &mut Call<'_>, prefix: &[u8], number: usize, size: usize) {
    let name = [prefix, b":", number.to_string().as_bytes()].concat();
    let mut value = format!("value:{number}").into_bytes();
    if size != 0 {
        value.resize(size, 0);
    }
    let key = call.engine.keyspace.hasher().key(&name);
    let clock = call.new_clock();
    if let Entry::Vacant(vacant) = call.entry(&key) {
        vacant.insert(NewValue::Bytes(&value), None, clock);
    }
}
