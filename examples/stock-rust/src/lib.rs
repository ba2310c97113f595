//! `STOCK.TAKE key count` subtracts from a counter unless that would take it below zero.
//! docs/modules/README.md says how to build and load it.

use redis_module::alloc::RedisAlloc;
use redis_module::{
    CallOptionsBuilder, CallResult, Context, KeyType, RedisError, RedisResult, RedisString, RedisValue,
    redis_module,
};

fn take(context: &Context, words: Vec<RedisString>) -> RedisResult {
    let [_, key, count] = &words[..] else { return Err(RedisError::WrongArity) };
    let Ok(wanted @ 1..) = count.parse_integer() else {
        return Err(RedisError::Str("ERR the count is not a positive integer"));
    };
    if read_stock(context, key)? < wanted {
        return Ok(RedisValue::Null);
    }
    // Without `replicate`, neither the replicas nor the AOF would get the write.
    let options = CallOptionsBuilder::new().replicate().errors_as_replies().build();
    let reply: CallResult = context.call_ext("DECRBY", &options, &[key, count]);
    Ok(RedisValue::from(&reply?))
}

/// A missing key counts as 0.
fn read_stock(context: &Context, name: &RedisString) -> RedisResult<i64> {
    let key = context.open_key(name);
    if !matches!(key.key_type(), KeyType::Empty | KeyType::String) {
        return Err(RedisError::WrongType);
    }
    let value = RedisString::create_from_slice(context.ctx, key.read()?.unwrap_or(b"0"));
    value.parse_integer().map_err(|_| RedisError::Str("ERR the stock is not an integer"))
}

redis_module! {
    name: "stock",
    version: 1,
    allocator: (RedisAlloc, RedisAlloc),
    data_types: [],
    // The numbers are the position of the first key, that of the last, and the step between keys.
    commands: [["stock.take", take, "write fast", 1, 1, 1, ""]],
}
