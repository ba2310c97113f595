use proptest::prelude::*;

use super::{BYTES_MAX, Filter, Invalid, StepwiseTest, TOKENS_MAX};

fn passes(text: &str, attribute: &str) -> bool {
    let (filter, mut test) = (Filter::new(text.as_bytes()).expect(text), StepwiseTest::default());
    let at_once = filter.matcher().passes(attribute.as_bytes());
    let mut steps = std::iter::repeat_with(|| test.advance(&filter, attribute.as_bytes(), &mut 0)).flatten();
    assert_eq!([steps.next(), steps.next()], [Some(at_once); 2], "in steps: {text} with {attribute}");
    at_once
}

#[test]
fn escapes_in_attributes_are_decoded() {
    assert!(passes(r#".a == "é😀/""#, r#"{"a":"\u00e9\ud83d\ude00\/"}"#));
    assert!(passes(r#"'"' in .a"#, r#"{"b":"\"a\":1,","a":["\""]}"#));
}

#[test]
fn deep_nesting_needs_no_stack() {
    let depth = TOKENS_MAX / 2 - 1;
    let attribute = format!(r#"{{"a":{}{}}}"#, "[".repeat(100_000), "]".repeat(100_000));
    assert!(passes(&format!("{}.a{}", "(".repeat(depth), ")".repeat(depth)), &attribute));
}

#[test]
fn long_expressions_are_refused() {
    assert_eq!(Filter::new(&vec![b' '; BYTES_MAX + 1]).unwrap_err(), Invalid::TooLong);
    assert_eq!(Filter::new(&vec![b'('; TOKENS_MAX + 1]).unwrap_err(), Invalid::TooLong);
}

const VALUE: &str = r#"0|1|null|\[\]|"(0{40})?(1|x|\\u0031|\\")?""#;

proptest! {
    #[test]
    fn nested_values_before_a_field_are_skipped(
        before in r#"\{"a":\{"a":"\}"\}\}|\[\[1\],"\]"\]|\[ \]|1"#,
        damage in r#"(\[|\]|\{|\}|,|"| ){0,2}"#,
    ) {
        let attribute = |damage: &str| format!(r#"{{"b":{before}{damage},"a":[[2],[],3]}}"#);
        let text = "3 in .a and !(2 in .a)";
        prop_assert!(passes(text, &attribute("")));
        passes(text, &attribute(&damage));
    }

    #[test]
    fn a_value_is_in_a_list_if_it_equals_an_item(a in VALUE, b in VALUE, c in VALUE) {
        let attribute = format!(r#"{{"a":{a},"b":{b},"c":{c},"list":[{b},{c}]}}"#);
        prop_assert!(passes("(.a in .list) == (.a == .b or .a == .c)", &attribute));
    }

    #[test]
    fn sums_and_products_are_those_of_rust(a in -9..9, b in -9..9, c in -9..9, d in -9..9) {
        let (attribute, result) = (format!(r#"{{"b":{b},"a":{a}}}"#), a - b * c - (d + a) * b);
        let compared = |with: i32| passes(&format!(".a - .b * {c} - ({d} + .a) * .b == {with}"), &attribute);
        prop_assert!(compared(result) && !compared(result + 1));
    }

    #[test]
    fn an_expression_is_refused_at_an_offset_within_it_or_runs(
        text in r#"(\.a|1|-| in |\*\*|!|==|\(|\)|\[|\]|,|'|"|\\|e){0,7}"#,
        attribute in r#"\{"a":(\[|\]|\{|\}|,|"|\\|\\ud83d|1|-|null| ){0,8}"#,
    ) {
        match Filter::new(text.as_bytes()) {
            Ok(_) => _ = passes(&text, &attribute),
            Err(why) => prop_assert!(matches!(why, Invalid::Syntax(at) if at <= text.len())),
        }
        let in_or_not = passes("1 in .a", &attribute) && passes("!(1 in .a)", &attribute);
        prop_assert!(!in_or_not);
    }
}
