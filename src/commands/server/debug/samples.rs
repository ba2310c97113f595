//! DEBUG PROTOCOL: a sample reply of each RESP3 type.

use seawall_base::protocol::reply::Version;
use seawall_engine::{Call, Failure};

/// The sample that Redis returns. It is not meant to be π, which the lint would suggest.
#[expect(clippy::approx_constant)]
const SAMPLE_DOUBLE: f64 = 3.141;

const TYPES: &str = "string|integer|double|bignum|null|array|set|map|attrib|push|verbatim|true|false";

pub(super) fn protocol(call: &mut Call<'_>) -> Result<(), Failure> {
    let resp3 = call.reply.version() == Version::Resp3;
    let reply = &mut call.reply;
    match call.request.arg(2).to_ascii_lowercase().as_slice() {
        b"string" => reply.bulk(b"Hello World"),
        b"integer" => reply.integer(12345),
        b"double" => reply.double(SAMPLE_DOUBLE),
        b"bignum" => reply.big_number("1234567999999999999999999999999999999"),
        b"null" => reply.null(),
        b"array" => {
            reply.array(3);
            (0..3).for_each(|i| reply.integer(i));
        }
        b"set" => {
            reply.set(3);
            (0..3).for_each(|i| reply.integer(i));
        }
        b"map" => {
            reply.map(3);
            for i in 0..3 {
                reply.integer(i);
                reply.boolean(i == 1);
            }
        }
        b"attrib" => {
            if reply.attribute(1) {
                reply.bulk(b"key-popularity");
                reply.array(2);
                reply.bulk(b"key:123");
                reply.integer(90);
            }
            reply.bulk(b"Some real reply following the attribute");
        }
        b"push" if !resp3 => return Err(Failure::fixed("ERR RESP2 is not supported by this command")),
        b"push" => {
            reply.push(2);
            reply.bulk(b"server-cpu-usage");
            reply.integer(42);
            reply.bulk(b"Some real reply following the push reply");
        }
        b"verbatim" => reply.verbatim("txt", b"This is a verbatim\nstring"),
        b"true" => reply.boolean(true),
        b"false" => reply.boolean(false),
        _ => {
            let text = format!("ERR Wrong protocol type name. Please use one of the following: {TYPES}");
            return Err(Failure::new(text));
        }
    }
    Ok(())
}
