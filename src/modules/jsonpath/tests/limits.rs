//! Large paths and much work.

use serde_json::{Value as Json, json};

use super::{answer, parsed};
use crate::{Budget, Dialect, NESTING_MAX, PATH_MAX_BYTES, PATTERN_MAX_BYTES, ParseError, Path, SelectError};

fn nested(opening: &str, middle: &str, closing: &str, times: usize) -> String {
    format!("{}{middle}{}", opening.repeat(times), closing.repeat(times))
}

fn deep_array(depth: usize) -> Json {
    (0..depth).fold(json!(1), |inner, _| json!([inner]))
}

#[test]
fn only_a_client_has_a_longest_path() {
    let path = format!("$.{}", "a".repeat(PATH_MAX_BYTES - 1));
    let error = |path: &str, dialect| Path::parse(path.as_bytes(), dialect).err();
    assert_eq!(error(&path[..PATH_MAX_BYTES], Dialect::Standard), None);
    assert_eq!(error(&path, Dialect::Standard), Some(ParseError::TooLong { max_bytes: PATH_MAX_BYTES }));
    assert_eq!(error(&path, Dialect::Redis), None);
}

#[test]
fn nesting_has_a_limit() {
    for (opening, closing) in [("(", ")"), ("abs(", ")"), ("[", "]"), ("{'a':", "}"), ("@[?", "]")] {
        let path = |depth: usize| format!("$[?{}]", nested(opening, "1", closing, depth - 1));
        assert_eq!(
            parsed(&path(NESTING_MAX)).select(&deep_array(200), &mut Budget::unlimited()).unwrap().len(),
            1
        );
        let error = Path::parse(path(NESTING_MAX + 1).as_bytes(), Dialect::Redis).err();
        assert_eq!(error, Some(ParseError::TooDeep { max: NESTING_MAX }), "{opening}");
    }
}

#[test]
fn long_chains_and_nested_descents_need_little_stack() {
    let document = deep_array(127);
    for chain in [" + 0", ".abs()", "&&@", "||@"] {
        let path = format!("$..[?{}@==1{}]", "!".repeat(10_000), chain.repeat(15_000));
        assert_eq!(answer(&path, &json!([1]), Dialect::Standard), json!([1]), "{chain}");
    }
    let path = nested("$..[?@==1&&", "@", "]", NESTING_MAX - 1);
    assert_eq!(parsed(&path).first(&document, &mut Budget::unlimited()), Ok(Some(&json!(1))));
}

#[test]
fn work_ends_with_the_budget() {
    let document = json!({"deep": deep_array(40), "n": vec![0; 1000], "text": "a".repeat(10_000)});
    let paths = [
        "$..*..*..*..*..*..*.none".to_owned(),
        format!("$.deep{}", "[0,0]".repeat(30)),
        "$.n[?$.n[?@==1]]".to_owned(),
        "$.n[?1 in $.n]".to_owned(),
        "$.n[?$.n==$.n]".to_owned(),
        "$.n[?$.n.sum()]".to_owned(),
        "$.n[?search($.text,'b')]".to_owned(),
        format!("$.text{}", ".concat($.text)".repeat(20)),
        format!("$.n{}", ".append(1)".repeat(100)),
    ];
    for path in paths {
        let mut budget = Budget::new(100_000);
        assert_eq!(
            parsed(&path).evaluate(&document, &mut budget).err(),
            Some(SelectError::TooMuchWork),
            "{path}"
        );
        assert!(budget.spent() < 101_000, "{path}");
    }
}

#[test]
fn the_first_match_and_a_short_slice_are_found_without_reading_the_rest() {
    let document = json!(vec![0; 10_000]);
    assert!(parsed("$..*").first(&document, &mut Budget::new(10)).is_ok());
    assert_eq!(parsed("$[-2:]").select(&document, &mut Budget::new(100)).unwrap().len(), 2);
}

#[test]
fn an_operand_without_the_current_value_is_evaluated_once_for_each_document() {
    let path = parsed("$[?@ > $.*.avg() + 4990 && @ != $[?@ == 9999] && @ + $[1] != $[2].append(@).sum()]");
    for (length, count) in [(10_000, 9), (9_990, 5)] {
        let document: Json = (0..length).collect();
        assert_eq!(path.select(&document, &mut Budget::new(1_000_000)).unwrap().len(), count);
    }
}

#[test]
fn a_pattern_is_compiled_once() {
    let (document, mut budget) = (json!(vec!["a"; 100]), Budget::unlimited());
    assert_eq!(parsed("$[?match(@,'a')]").select(&document, &mut budget).unwrap().len(), 100);
    assert!(budget.spent() < 5000, "{}", budget.spent());
}

#[test]
fn operands_count_as_memory_until_their_test_ends() {
    let document = json!(vec![vec![0; 100]; 100]);
    let error = |path| parsed(path).evaluate(&document, &mut Budget::unlimited().with_bytes(10_000)).err();
    assert_eq!(error("$[?@.*==1]"), None);
    assert_eq!(error("$[?@==$.*.*]"), Some(SelectError::TooMuchMemory));
}

#[test]
fn a_pattern_pays_for_its_real_work() {
    let error = |pattern: &str, text_bytes: usize| {
        let (path, document) = (format!("$[?@=~'{pattern}']"), json!(vec!["a".repeat(text_bytes); 100]));
        parsed(&path).select(&document, &mut Budget::new(300_000)).err()
    };
    assert_eq!(error(r"^[\\w.]{1,8}@", 100_000), None);
    assert_eq!(error("^.{1,1200}$", 81), None);
    assert_eq!(error("([ab]{100}){100}c", 100_000), Some(SelectError::TooMuchWork));
    assert_eq!(error(&format!("(?i){}", "[a-z]".repeat(300)), 1), None);
    assert_eq!(error(&format!("(?i){}", r"[\\s\\S]".repeat(30)), 1), None);
    assert_eq!(error(&format!("(?si){}", r"[a\\S]".repeat(300)), 1), Some(SelectError::PatternTooLarge));
}

#[test]
fn both_automata_agree_with_the_library() {
    let texts = ["", "a", "ab ü", "üab", "ü ab", "aaab\nb", "€€", "Üb9", "a long text that ends in ü b"];
    let patterns = r"^$ \bab\b \Bb ^a{2,3}b ^(a|ü|€)+$ (?m)^b$ (?i)üB\d (?i)^[\w.]+[^\d]B ^.{2}$ ^(a*)*b? a{3,} (?-u:^...$) \<b\> [^a-z]b ü?a\b";
    // The second alternative is too large for the DFA, and matches no text.
    for (pattern, more) in patterns.split(' ').flat_map(|it| [(it, ""), (it, "|z{20000}")]) {
        let library = regex::bytes::Regex::new(pattern).unwrap();
        let expected: Json = texts.into_iter().filter(|it| library.is_match(it.as_bytes())).collect();
        let path = format!("$[?@=~{}]", json!(format!("{pattern}{more}")));
        assert_eq!(answer(&path, &json!(texts), Dialect::Standard), expected, "{path}");
    }
}

#[test]
fn a_pattern_that_is_too_large_is_an_error_for_a_client() {
    let (document, error) = (json!(["a"]), json!(SelectError::PatternTooLarge.to_string()));
    let long = format!("$[?@=~'(?x)a{}']", " ".repeat(PATTERN_MAX_BYTES));
    assert_eq!(answer(&long, &document, Dialect::Standard), error);
    assert_eq!(answer(&long, &document, Dialect::Redis), document);
    assert_eq!(answer("$[?@=~'(a{1000}){1000}']", &document, Dialect::Standard), error);
}
