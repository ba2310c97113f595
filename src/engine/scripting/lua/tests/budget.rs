//! The memory of a run.

use super::{BUDGET_BYTES, Driver, Outcome};

const OVER_BUDGET: &str = "ERR The request needs more memory than 'request-max-memory' allows";
/// `s` has 100 KB, `list` has it 1000 times, and `shared` has it 2^15 times.
const VALUES: &str = "local s, list = ('x'):rep(1e5), {} for i = 1, 1000 do list[i] = s end \
                      local shared = s for i = 1, 15 do shared = {shared, shared} end";

#[test]
fn every_way_beyond_the_budget_ends_the_script_and_frees_its_memory() {
    let mut driver = Driver::new(usize::MAX);
    driver.reply = [b"*100000\r\n".to_vec(), b"+a\r\n".repeat(100_000)].concat();
    for body in [
        "return s:rep(2^31 - 1)",
        "while true do s = s .. s end",
        "for i = 1, 1e9 do ARGV[i] = {} end",
        "for i = 1, 60 do list[i] = s .. i end",
        "local function f(...) return 1 + f(1, ...) end f()",
        "while true do pcall(string.rep, s, 1000) end",
        "while true do xpcall(function() s:rep(1000) end, error) end",
        "while true do coroutine.resume(coroutine.create(function() s:rep(1000) end)) end",
        "while true do loadstring(('f(function() end)'):rep(1e5)) end",
        "load(function() return s end)",
        "table.concat(list)",
        "s:gsub('.+', ('%0'):rep(1000))",
        "cjson.encode(shared)",
        "cjson.decode('[' .. ('{},'):rep(1e5) .. '1]')",
        "for i = 1, 1e9 do list[i] = cjson.new() end",
        "cmsgpack.pack(shared)",
        "struct.pack(('s'):rep(1000), unpack(list))",
        "redis.pcall('rpush', unpack(list))",
        "redis.acl_check_cmd('rpush', unpack(list))",
        "redis.pcall('many')",
        "return shared",
        "local t = {err = ''} for i = 1, 60 do t = {t, t} end return t",
    ] {
        assert_eq!(driver.eval(&format!("{VALUES} {body}")), OVER_BUDGET, "{body}");
        assert!(driver.machine.memory_bytes() < BUDGET_BYTES / 16, "{body}");
    }
}

#[test]
fn garbage_does_not_count() {
    let mut driver = Driver::new(usize::MAX);
    let churn = "local function churn() for i = 1, 300 do list[i % 30] = s .. i end end";
    for body in [
        "churn()",
        "collectgarbage('stop') churn()",
        "coroutine.wrap(churn)()",
        "for i = 1, 20 do table.concat(list, i, 1, 12) end",
        "for i = 1, 20 do redis.call(unpack(list, 1, 30)) end",
    ] {
        assert_eq!(driver.eval(&format!("{VALUES} {churn} {body} return 1")), ":1\r\n", "{body}");
        driver.machine.collect();
    }
}

#[test]
fn arguments_do_not_count() {
    let mut driver = Driver::new(usize::MAX);
    let code = driver.compile("return #ARGV[1]");
    assert_eq!(driver.run(code, &[&vec![0; 3 * BUDGET_BYTES]]), format!(":{}\r\n", 3 * BUDGET_BYTES));
}

#[test]
fn no_string_is_too_long_for_the_lexer_whatever_the_budget() {
    let mut driver = Driver::new(usize::MAX);
    driver.machine.set_budget(usize::MAX);
    assert!(
        driver.eval("return loadstring('return [' .. ('=='):rep(2^30))").ends_with("the server can allocate")
    );
}

#[test]
fn a_library_has_the_budget_too() {
    let mut driver = Driver::new(usize::MAX);
    let library = "local s = ('x'):rep(1e5) for i = 1, 1000 do \
                   redis.register_function{function_name = 'f' .. i, description = s, callback = function() end} end";
    let outcome = driver.machine.load(library.as_bytes());
    assert!(matches!(outcome, Outcome::Thrown(thrown) if thrown.text == OVER_BUDGET.as_bytes()));
    let outcome = driver.machine.load(b"redis.register_function('f1', function() end)");
    assert!(matches!(outcome, Outcome::Loaded(functions) if functions.len() == 1));
}
