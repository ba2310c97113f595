//! The time of a run.

use super::{Driver, Outcome};

#[test]
fn a_script_can_be_killed_wherever_it_spends_its_time() {
    let mut driver = Driver::new(3);
    let sparse: String = (0..30).map(|power| format!("[2^{power}] = 1,")).collect();
    for body in [
        "string.find(('a'):rep(99), ('a*'):rep(30) .. 'b')",
        "string.match(('a'):rep(99), ('a?'):rep(99) .. 'b')",
        "string.gsub(('('):rep(1e6), '%b()', '')",
        "string.gfind(('a'):rep(1e6), '.-b')()",
        "table.insert({}, -2^31, 1)",
        "table.remove(sparse, 1)",
        "table.foreachi(sparse, math.randomseed)",
        "table.sort(sparse, rawequal)",
        "table.sort(cjson.decode('[' .. ('1,'):rep(2e4) .. '1]'))",
        "local json = cjson.new() json.encode_sparse_array(false, 0) json.encode(sparse)",
        "local function f() while true do end end while true do xpcall(f, f) end",
        "local function f(n) for i = 1, n do coroutine.wrap(f)(n - 1) end end f(20)",
        "local t = {} for i = 1, 60 do t = {t, t} end return t",
    ] {
        let reply = driver.eval(&format!("local sparse = {{{sparse}}} {body}"));
        assert!(reply.starts_with("ERR Script killed"), "{body}: {reply:.100}");
    }
}

#[test]
fn a_library_times_out_within_a_pattern() {
    let outcome = Driver::new(0).machine.load(b"local s = ('a'):rep(99) s:find(('a*'):rep(30) .. 'b')");
    assert!(matches!(outcome, Outcome::Thrown(thrown) if thrown.text.ends_with(b"timeout")));
}

#[test]
fn the_clock_advances_repeatably_where_the_stopwatch_stands_still() {
    let script = "local start, n = os.clock(), 0 while os.clock() - start < 1e-5 do n = n + 1 end return n";
    let [first, second] = [(); 2].map(|()| Driver::new(100).eval(script));
    assert!(first.starts_with(':') && first == second, "{first} {second}");
}
