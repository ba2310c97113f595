//! Whole replies of another node.

use seawall_base::protocol::client::{Decoder, Value, encode};
use seawall_runtime::Runtime;

use crate::peer::Connection;

/// Sends one request, and returns its reply.
pub(super) async fn ask<R: Runtime>(
    connection: &mut Connection<R>,
    words: &[impl AsRef<[u8]>],
) -> Result<Value, String> {
    let mut request = Vec::new();
    encode(&mut request, words);
    connection.send(&request).await.map_err(|e| e.to_string())?;
    next_value(connection, &mut Decoder::default()).await
}

/// Bytes that follow the value stay in the decoder.
pub(super) async fn next_value<R: Runtime>(
    connection: &mut Connection<R>,
    decoder: &mut Decoder,
) -> Result<Value, String> {
    loop {
        decoder.feed(connection.bytes());
        connection.pass(connection.bytes().len());
        if let Some(value) = decoder.next().map_err(|e| e.to_string())? {
            return Ok(value);
        }
        connection.fill().await.map_err(|e| e.to_string())?;
    }
}

pub(super) fn unless_error(reply: Value) -> Result<Value, String> {
    reply.as_error().map(|text| String::from_utf8_lossy(text).into_owned()).map_or(Ok(reply), Err)
}

/// A text in a reply of names and values.
pub(super) fn field<'a>(pairs: &'a Value, name: &[u8]) -> Option<&'a [u8]> {
    pairs.as_values()?.as_chunks().0.iter().find(|[key, _]| key.as_bytes() == Some(name))?[1].as_bytes()
}
