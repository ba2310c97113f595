//! How clients that send without a pause share the server. The tests count turns, and not time.

use seawall::protocol::client::Value;

use crate::process::Server;

const REQUESTS: usize = 40;
/// The loop makes the server slower than its clients, so that their next requests have always arrived.
const SLOW_SCRIPT: &str = "for i = 1, 20000 do end return redis.call('INCR', 'turns')";
/// One read takes about one request with such an argument.
const PADDING_BYTES: usize = 16_200;

/// The turns of another client during ten requests that have an argument of this size. The best ten count, since a
/// busy machine can hold up the sender.
fn turns_during_ten_requests(argument_bytes: usize) -> i64 {
    let server = Server::ours(&["--io-threads", "1"]);
    let (padding, argument) = ("x".repeat(PADDING_BYTES), "x".repeat(argument_bytes));
    let (mut slow, mut writer) = (server.client(), server.client());
    let mut turns = Vec::new();
    std::thread::scope(|threads| {
        threads.spawn(|| slow.send_all(&vec![vec!["EVAL", SLOW_SCRIPT, "0", &padding]; 20 * REQUESTS]));
        server.wait_until("the slow client runs", |client| {
            client.ask(&["EXISTS", "turns"]) == Value::Integer(1)
        });
        writer.send_all(&vec![
            vec!["EVAL", "return redis.call('INCRBY', 'turns', 0)", "0", &argument];
            REQUESTS
        ]);
        for _ in 0..REQUESTS {
            let Value::Integer(turn) = writer.receive() else { panic!("the script returns a number") };
            turns.push(turn);
        }
    });
    turns.array_windows().map(|[first, .., last]: &[i64; 11]| last - first).min().unwrap()
}

#[test]
fn a_request_that_needs_several_reads_takes_one_turn() {
    for argument_bytes in [50_000, 80_000] {
        let turns = turns_during_ten_requests(argument_bytes);
        assert!(turns < 13, "{turns} turns for ten arguments of {argument_bytes} bytes");
    }
}
