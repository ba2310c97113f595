//! Scripts that take much memory or time.

use crate::process::{Client, Server, ok};

fn error_of(client: &mut Client, script: &str) -> String {
    String::from_utf8_lossy(client.ask(&["EVAL", script, "0"]).as_error().expect(script)).into_owned()
}

#[test]
fn a_script_beyond_the_budget_gets_an_error_and_its_memory_is_freed() {
    let server = Server::ours(&["--request-max-memory", "64mb"]);
    let mut client = server.client();
    let error = error_of(&mut client, "local s = ('x'):rep(1e6) for i = 1, 100 do ARGV[i] = s .. i end");
    assert!(error.contains("'request-max-memory'"), "{error}");
    assert!(client.info("used_memory_lua").parse::<usize>().unwrap() < 1 << 20);
}

#[test]
#[cfg(target_os = "linux")]
fn a_failed_allocation_ends_only_the_script() {
    let server = Server::confined(400_000, "--request-max-memory 8gb --io-threads 1");
    let values = "local s, t = ('x'):rep(1e6), {} for i = 1, 1000 do t[i] = s end";
    let small_blocks = "for i = 1, 1e9 do t = {t, unpack(ARGV, 1, i % 300)} end";
    for body in ["s:rep(1000)", "cmsgpack.pack(t)", "redis.call('echo', unpack(t))", "return t", small_blocks]
    {
        let error = error_of(&mut server.client(), &format!("{values} {body}"));
        assert!(error.contains("than the server can allocate"), "{body}: {error}");
    }
}

#[test]
fn a_script_with_few_slow_steps_can_be_killed() {
    let server = Server::ours(&["--busy-reply-threshold", "1"]);
    let mut client = server.client();
    client.run(&["SETRANGE k 1500 x"]);
    for script in [
        "for i = 1, 10000 do redis.call('lcs', 'k', 'k', 'len') end",
        "local s = ('x'):rep(1e7) for i = 1, 10000 do s:upper() end",
        "string.find(('a'):rep(99), ('a*'):rep(30) .. 'b')",
    ] {
        client.send(&["EVAL", script, "0"]);
        server.wait_until("the script is killed", |other| other.ask(&["SCRIPT", "KILL"]) == ok());
        assert!(client.receive().as_error().unwrap().starts_with(b"ERR Script killed"), "{script}");
    }
}

#[test]
fn flushed_libraries_give_their_memory_back() {
    let server = Server::ours(&[]);
    let mut client = server.client();
    let used_bytes = |client: &mut crate::process::Client| client.info("used_memory").parse::<u64>().unwrap();
    let before = used_bytes(&mut client);
    for number in 0..1000 {
        let library = format!("#!lua name=l{number}\nredis.register_function('f{number}', function() end)");
        assert!(client.ask(&["FUNCTION", "LOAD", &library]).as_error().is_none());
    }
    let loaded = used_bytes(&mut client);
    client.run(&["FUNCTION FLUSH"]);
    assert!(used_bytes(&mut client).saturating_sub(before) < (loaded - before) / 4);
}
