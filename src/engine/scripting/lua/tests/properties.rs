//! Generated calls. `LUA_TEST_SEED` chooses them, and `LUA_TEST_CASES` says how many each function gets.

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};

use super::{BUDGET_BYTES, Driver, Outcome};

fn setting(given: Option<&str>, default: u64) -> u64 {
    given.map_or(default, |text| text.parse().expect("a number"))
}

/// Random bytes for this many times the number of cases.
fn cases(factor: usize) -> impl Iterator<Item = [u8; 64]> {
    let mut random = ChaCha8Rng::seed_from_u64(setting(option_env!("LUA_TEST_SEED"), 1));
    (0..factor as u64 * setting(option_env!("LUA_TEST_CASES"), 64)).map(move |_| {
        let mut bytes = [0; _];
        random.fill_bytes(&mut bytes);
        bytes
    })
}

fn pick<'a>(all: &[&'a str], choice: u8) -> &'a str {
    all[usize::from(choice) % all.len()]
}

#[test]
fn no_function_harms_the_machine_with_extreme_arguments() {
    let mut driver = Driver::new(60);
    let code = driver.compile(include_str!("extremes.lua"));
    let listed = driver.run(code, &[]);
    let names: Vec<&str> = listed.lines().filter(|line| line.starts_with('.')).collect();
    assert!(names.contains(&".cjson.new") && (100..256).contains(&names.len()), "{listed}");
    let check = driver.compile("return redis.call('ping').ok:lower()");
    for (mut choices, function) in cases(names.len()).zip((0..names.len()).cycle()) {
        choices[0] = function as u8;
        // With a small budget, allocations are refused at many places.
        driver.machine.set_budget(if choices[63] < 64 {
            20_000 << (choices[63] % 4)
        } else {
            BUDGET_BYTES / 8
        });
        driver.run(code, &[&choices]);
        assert_eq!(driver.run(check, &[]), "$2\r\nok\r\n", "{}: {choices:?}", names[function]);
    }
    assert_eq!(driver.run(code, &[]), listed);
    driver.machine.collect();
    assert!(driver.machine.memory_bytes() < BUDGET_BYTES / 16);
}

/// Only libraries can reach `register_function`.
#[test]
fn a_library_registers_its_function_or_fails() {
    let values =
        ["nil", "'f'", "0/0", "2^63", "('f'):rep(1e5)", "redis", "redis.log", "{'no-writes', {}}", "{}"];
    let mut driver = Driver::new(0);
    for choices in cases(8) {
        let [a, b, c, d] = std::array::from_fn(|at| pick(&values, choices[at]));
        for arguments in
            [format!("{a}, {b}"), format!("{{function_name={a}, callback={b}, flags={c}, description={d}}}")]
        {
            match driver.machine.load(format!("redis.register_function({arguments})").as_bytes()) {
                Outcome::Loaded(functions) => assert_eq!((functions.len(), b), (1, "redis.log")),
                other => assert!(matches!(other, Outcome::Thrown(_)), "{arguments}"),
            }
        }
    }
}

/// Shows the results of the functions that we have replaced.
const COMPARED: &str = r"
    local text, pattern, template, n = unpack(ARGV)
    local lines, list = {}, {text:byte(1, -1)}
    local function show(...)
      for at = 1, select('#', ...) do lines[#lines + 1] = type((select(at, ...))) .. tostring((select(at, ...))) end
      lines[#lines + 1] = '|'
    end
    show(pcall(string.find, text, pattern))
    show(pcall(string.find, text, pattern, n, true))
    show(pcall(string.match, text, pattern, n))
    show(pcall(string.gsub, text, pattern, template))
    show(pcall(string.gsub, text, pattern, {a = 1, b = false, ['('] = {}, 'one'}, n))
    show(pcall(string.gsub, text, pattern, function(...) show(...) return (select(-1, ...)) end))
    local following = text:gmatch(pattern)
    for i = 1, 4 do show(pcall(following)) end
    show(text:rep(n), table.remove(list, n))
    table.insert(list, n, 0)
    show(unpack(list, -4, 10))
    return table.concat(lines, ' ')";

fn compared_words(choices: &[u8]) -> [String; 4] {
    let letters: Vec<_> = "a,a,a,b,b,A,1,(,),],-,%,^, ,\x0b,\0,é".split(',').collect();
    let items = "a a b . . * * + - ? ( ) () (.) (a*) (.-) ^ $ % %1 %2 %0 %a %A %c %d %l %p %s %S %u %w %x %z %b() %baa %b \
                 %f[a] %f[%z] %f [ [^ ] [a-b] [^a] []] [%a-] [!-%%] \0";
    let items: Vec<_> = items.split(' ').collect();
    let join = |all: &[&str], from: usize, most: u8| {
        choices[from + 1..][..usize::from(choices[from] % most)]
            .iter()
            .map(|choice| pick(all, *choice))
            .collect()
    };
    let template = join(&["x", "%", "%0", "%1", "%2"], 20, 4);
    [join(&letters, 0, 9), join(&items, 10, 6), template, (i32::from(choices[30] % 12) - 3).to_string()]
}

#[test]
fn replaced_functions_agree_with_those_of_lua() {
    let (mut driver, lua) = (Driver::new(usize::MAX), mlua::Lua::new());
    let (ours, original) = (driver.compile(COMPARED), lua.load(COMPARED).into_function().unwrap());
    for words in cases(100).map(|choices| compared_words(&choices)) {
        lua.globals().set("ARGV", words.clone()).unwrap();
        let expected: mlua::LuaString = original.call(()).unwrap();
        let expected = format!("${}\r\n{}\r\n", expected.as_bytes().len(), expected.to_string_lossy());
        assert_eq!(driver.run(ours, &words.each_ref().map(String::as_bytes)), expected, "{words:?}");
    }
}

/// The transcript checks the replies. Here the sanitizer sees the same scripts.
#[test]
fn scripts_with_known_faults_leave_the_machine_whole() {
    let transcript = include_str!("../../../../../tests/transcripts/scripting/known-faults.txt");
    let mut driver = Driver::new(usize::MAX);
    for script in transcript.lines().filter_map(|line| line.strip_prefix("> EVAL \"")?.strip_suffix("\" 0")) {
        driver.eval(script);
        assert_eq!(driver.eval("collectgarbage() return ('a'):upper()"), "$1\r\nA\r\n", "{script}");
    }
}
