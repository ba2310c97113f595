//! Elements of listpacks whose length written backwards has two forms, of which many servers know only one.

use seawall::dump::{self, Form, Writer};
use seawall::protocol::client::Value;

use super::peers::{Server as _, Theirs, words};
use crate::process::{Client, OURS, Server, TestDir};

/// The lengths of such texts. The third, of 268 MB, is too large for a test.
const LENGTHS: [usize; 2] = [16_378, 2_097_146];
const PROGRAMS: [&str; 6] =
    [OURS, "redis-server", "redis8-server", "redis86-server", "redis88-server", "valkey9-server"];
const RAISED: &str =
    "CONFIG SET list-max-listpack-size -5 hash-max-listpack-value 100000 zset-max-listpack-value 100000";

/// A listpack in which `x` stands for the long text, and all other words are short texts or small numbers.
pub fn listpack(elements: &str, length: usize, is_short: bool) -> Vec<u8> {
    let mut bytes = vec![0, 0, 0, 0, elements.split(' ').count() as u8, 0];
    for element in elements.split(' ') {
        match element.parse::<u8>() {
            Ok(number) => bytes.extend([number, 1]),
            Err(_) if element != "x" => bytes.extend([0x81, element.as_bytes()[0], 2]),
            Err(_) => {
                bytes.extend([&[0xF0], &(length as u32).to_le_bytes()[..], &vec![b'x'; length]].concat());
                bytes.extend(if is_short { &[0x7F][..] } else { &[0, 0xFF] });
                bytes.extend(vec![0xFF; (length + 5).ilog2() as usize / 7]);
            }
        }
    }
    bytes.push(0xFF);
    let total = bytes.len() as u32;
    bytes[..4].copy_from_slice(&total.to_le_bytes());
    bytes
}

fn payload(form: Form, pack: &[u8]) -> Vec<u8> {
    let mut writer = Writer::new(vec![form.code()], false);
    match form {
        Form::ListNodes => writer.raw(&[1, 2]),
        Form::StreamOld => writer.raw(&[&[1, 16][..], &1_u64.to_be_bytes(), &[0; 8]].concat()),
        Form::HashTimedListpack => writer.raw(&[0; 8]),
        _ => {}
    }
    writer.packed(pack);
    if form == Form::StreamOld {
        writer.raw(&[2, 2, 0, 0]);
    }
    dump::sealed(writer, form)
}

#[test]
fn both_forms_are_read_in_both_directions_and_are_written_without_a_listpack_if_possible() {
    let cases = [
        (Form::ListNodes, "a x b", "RPUSH k a x^ b", "LRANGE k 0 -1; LINDEX k -3; RPOP k 3"),
        (Form::SetListpack, "a x", "SADD k a x^", "SORT k ALPHA"),
        (Form::HashListpack, "x 1 a x", "HSET k x^ 1 a x^", "HLEN k; HMGET k x^ a"),
        (Form::HashTimedListpack, "a x 0 b c 0", "HSET k a x^ b c", "HLEN k; HMGET k a b"),
        (Form::SortedSetListpack, "a 1 x 2 b 3", "ZADD k 1 a 2 x^ 3 b", "ZRANGE k 0 -1; ZRANGE k 0 -1 REV"),
        (
            Form::StreamOld,
            "2 0 1 f 0 2 0 0 x 4 2 1 0 b 4",
            "XADD k 1-0 f x^; XADD k 2-0 f b",
            "XRANGE k - +; XREVRANGE k + -",
        ),
    ];
    let [mut made, mut restored] = [OURS; 2].map(Theirs::start);
    for ours in [&mut made, &mut restored] {
        ours.run_all(&format!(
            "{RAISED} set-max-listpack-value 100000 rdb-compatibility redis-7.4 rdbcompression no"
        ));
    }
    for (length, is_short) in LENGTHS.into_iter().flat_map(|length| [(length, true), (length, false)]) {
        for (form, elements, made_by, asked) in cases {
            let [made_by, asked] = [made_by, asked].map(|it| it.replace("x^", &format!("x^{length}")));
            made.run_all(&format!("DEL k; {made_by}"));
            let given = payload(form, &listpack(elements, length, is_short));
            assert!(restored.restore(&given, "PING").is_ok(), "{form:?} {length} {is_short}");
            let head = [&[0xF0], &(length as u32).to_le_bytes()[..]].concat();
            for written in [made.dump(), restored.dump()] {
                assert_eq!(
                    written.windows(5).any(|it| it == head),
                    form == Form::StreamOld,
                    "{form:?} {length}"
                );
            }
            assert!(made.run_all(&asked) == restored.run_all(&asked), "{form:?} {length} {is_short}");
        }
    }
}

fn start(program: &str, directory: &TestDir) -> Server {
    Server::start(program, &directory.0, &["--repl-diskless-sync-delay", "0"])
}

fn run(client: &mut Client, lines: &str) -> Vec<Value> {
    lines.split(';').map(|line| client.ask_words(&words(line))).collect()
}

fn fill(server: &Server) {
    let lines = "RPUSH list a x^16378 b; HSET hash a x^16378 b c; ZADD scores 1 x^16378 2 b; \
        XADD stream 1-0 f x^16378; XADD stream 2-0 f b; XADD stream 3-0 f x^2097146";
    assert!(
        run(&mut server.client(), &format!("{RAISED}; {lines}")).iter().all(|it| it.as_error().is_none())
    );
}

fn contents(server: &Server) -> Vec<Value> {
    let lines = "LRANGE list 0 -1; LINDEX list -3; HMGET hash a b; ZRANGE scores 0 -1 REV; XRANGE stream - +; XREVRANGE stream + -";
    run(&mut server.client(), lines)
}

fn assert_follows(from: &str, to: &str) {
    let directories = [from, to].map(|_| TestDir::new("lengths"));
    let (primary, replica) = (start(from, &directories[0]), start(to, &directories[1]));
    fill(&primary);
    replica.client().run(&[&format!("REPLICAOF 127.0.0.1 {}", primary.port)]);
    replica.wait_until("the link is up", |it| it.info("master_link_status") == "up");
    assert!(contents(&primary) == contents(&replica), "{from} to {to}");
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn each_server_is_a_replica_and_a_primary() {
    PROGRAMS.into_iter().for_each(|program| assert_follows(OURS, program));
    PROGRAMS[1..].iter().for_each(|program| assert_follows(program, OURS));
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn files_and_payloads_are_written_for_the_named_server() {
    for (program, name) in
        [("redis-server", "redis-7.0"), ("redis88-server", "redis-8.8"), ("valkey9-server", "valkey-9.1")]
    {
        let directory = TestDir::new("lengths");
        let ours = start(OURS, &directory);
        fill(&ours);
        ours.client().run(&[&format!("CONFIG SET rdb-compatibility {name}"), "SAVE"]);
        assert!(contents(&ours) == contents(&start(program, &directory)), "{program}");
        let (payload, asked) = (ours.client().ask(&["DUMP", "stream"]), "XRANGE k - +; XREVRANGE k + -");
        let replies = Theirs::start(program).restore(payload.as_bytes().unwrap(), asked);
        assert!(replies.is_ok_and(|it| it == contents(&ours)[4..]), "{program}");
    }
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn a_restored_stream_reaches_each_redis_in_its_own_form() {
    let directories = [(); 3].map(|()| TestDir::new("lengths"));
    let primary = start(OURS, &directories[0]);
    let replicas = [start("redis86-server", &directories[1]), start("redis88-server", &directories[2])];
    for replica in &replicas {
        replica.client().run(&[&format!("REPLICAOF 127.0.0.1 {}", primary.port)]);
        replica.wait_until("the link is up", |it| it.info("master_link_status") == "up");
    }
    for is_short in [true, false] {
        let given =
            payload(Form::StreamOld, &listpack("2 0 1 f 0 2 0 0 x 4 2 1 0 b 4", LENGTHS[0], is_short));
        let mut client = primary.client();
        assert!(client.ask_words(&[b"RESTORE", &b"stream"[..], b"0", &given, b"REPLACE"]).is_ok());
        assert_eq!(client.ask(&["WAIT", "2", "0"]), Value::Integer(2));
        assert!(replicas.iter().all(|replica| contents(replica) == contents(&primary)));
    }
}
