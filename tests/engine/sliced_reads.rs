//! Costly reads of arrays and vector sets let other clients run, also within one element. Steps are counted, not timed.

use seawall::config::Config;

use crate::test_engine::TestEngine;

fn engine_after(writes: impl IntoIterator<Item = String>) -> TestEngine {
    let mut server = TestEngine::new(Config::default());
    writes.into_iter().for_each(|line| drop(answer(&mut server, &line)));
    server
}

/// The reply, and the number of steps before the last.
fn answer(server: &mut TestEngine, line: &str) -> (String, usize) {
    let (mut reply, mut steps) = (server.ask(line).into_bytes(), 0);
    while !server.engine.step_long_read(server.client, &mut reply) {
        steps += 1;
    }
    (String::from_utf8(reply).unwrap(), steps)
}

fn check(server: &mut TestEngine, line: &str, expected: &str) {
    let (reply, steps) = answer(server, line);
    assert!(reply == expected, "{line:.60}: {reply:.60}");
    assert!(steps >= 4, "{line:.60} took {steps} steps");
}

#[test]
fn a_long_element_is_written_in_steps() {
    let text = "abcdefg".repeat(300_000);
    let bulk = format!("${}\r\n{text}\r\n", text.len());
    let server = &mut engine_after([format!("ARRING a 2 old {text} x")]);
    check(server, "ARGET a 1", &bulk);
    check(server, "ARMGET a 1 5 1", &format!("*3\r\n{bulk}$-1\r\n{bulk}"));
    check(server, "ARGETRANGE a 1 2", &format!("*2\r\n{bulk}$-1\r\n"));
    check(server, "ARLASTITEMS a 2", &format!("*2\r\n{bulk}$1\r\nx\r\n"));
    check(server, "ARSCAN a 1 9", &format!("*1\r\n*2\r\n:1\r\n{bulk}"));
    check(server, "ARGREP a - + GLOB a* WITHVALUES", &format!("*1\r\n*2\r\n:1\r\n{bulk}"));
}

#[test]
fn one_element_is_searched_in_steps() {
    let server = &mut engine_after([format!("ARSET a 0 {}b {}b", "a".repeat(2 << 20), "a".repeat(2000))]);
    check(server, "ARGREP a 0 0 MATCH ab", "*1\r\n:0\r\n");
    check(server, "ARGREP a 1 1 RE (a{1,100}){10}b", "*1\r\n:1\r\n");
    check(server, &format!("ARGREP a + - GLOB *{}b LIMIT 1", "a".repeat(1000)), "*1\r\n:1\r\n");
}

#[test]
fn many_long_expressions_are_compiled_in_steps() {
    let line = format!("ARGREP a - +{} RE (", format!(" RE {}", "a".repeat(2048)).repeat(9));
    check(&mut engine_after([]), &line, "-ERR invalid regular expression: Missing ')'\r\n");
}

#[test]
fn one_attribute_is_filtered_in_steps() {
    let server =
        &mut engine_after([format!(r#"VADD v VALUES 1 1 e SETATTR {{"a":"{}y"}}"#, "x".repeat(1 << 20))]);
    check(server, &format!("VSIM v ELE e FILTER {}'y'in.a", "'z'in.a||".repeat(9)), "*1\r\n$1\r\ne\r\n");
}

#[test]
fn one_long_array_of_an_attribute_is_read_in_steps() {
    let server = &mut engine_after([format!(
        r#"VADD v VALUES 1 1 e SETATTR {{"a":[{}2],"b":1}}"#,
        "1000000,".repeat(150_000)
    )]);
    check(server, "VSIM v ELE e FILTER 2in.a", "*1\r\n$1\r\ne\r\n");
    check(server, "VSIM v ELE e FILTER .b>1", "*0\r\n");
}

#[test]
fn numbers_with_large_exponents_are_read_in_steps() {
    check(
        &mut engine_after([format!("ARSET a 0 1{}", " 1e-4900".repeat(9))]),
        "AROP a 0 9 MAX",
        "$1\r\n1\r\n",
    );
}

#[test]
fn long_vectors_and_lists_of_links_are_written_in_steps() {
    let server = &mut engine_after([format!("VADD v VALUES 30000 {}e BIN", "1 ".repeat(30_000))]);
    check(server, "VEMB v e", &format!("*30000\r\n{}", "$1\r\n1\r\n".repeat(30_000)));
    let server =
        &mut engine_after((0..9).map(|at| format!("VADD v VALUES 2 1 {at} e{}", "x".repeat(at * 100_000))));
    let (reply, steps) = answer(server, "VLINKS v e");
    assert!(steps >= 4 && reply.matches("\nex").count() >= 8);
}
