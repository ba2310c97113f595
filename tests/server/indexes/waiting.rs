//! Queries that wait for a backfill.

use seawall::protocol::client::Value;

use crate::process::Server;

#[test]
fn a_query_that_has_only_waited_returns_no_empty_result_at_its_timeout() {
    let server = Server::ours(&["--save", "", "--search-on-timeout", "return"]);
    let mut client = server.client();
    client.run(&["FT.CREATE i SCHEMA t TEXT"]);
    client.ask(&["EVAL", "for i = 1, 60000 do redis.call('HSET', i, 'n', i) end", "0"]);
    let alter = vec!["FT.ALTER", "i", "SCHEMA", "ADD", "n", "NUMERIC"];
    client.send_all(&[alter, vec!["FT.SEARCH", "i", "@n:[1 inf]", "LIMIT", "0", "0", "TIMEOUT", "1"]]);
    let (_, reply) = (client.receive(), client.receive());
    assert!(matches!(reply, Value::Error(_)) || reply.integers() == [60_000], "{reply:?}");
}
