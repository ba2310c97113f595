//! The code that sees the whole engine must not grow, be it a method of `Engine` or a function that takes one: each can
//! change all of its state. A new feature is a struct with methods of its own, which get the other fields that they need.
//!
//! Lower the numbers here when they shrink.

use super::source::{Source, sources};

/// For `src/engine/`. Raise it for a function that has to open a batch, tell clients or run a command, and for no other.
const FUNCTIONS_MAX: usize = 1503;
/// A new feature may raise this by one, for the private field that has its struct.
const FIELDS_MAX: usize = 74;

/// The positions of the tokens within the braces that open at `open`, apart from those in further brackets.
fn directly_within(source: &Source, open: usize) -> impl Iterator<Item = usize> {
    let depths = (open..source.tokens.len()).scan(0, |depth, at| {
        match source.text(at) {
            "{" | "(" | "[" => *depth += 1,
            "}" | ")" | "]" => *depth -= 1,
            _ => {}
        }
        (*depth > 0).then_some((at, *depth))
    });
    depths.filter(|(_, depth)| *depth == 1).map(|(at, _)| at)
}

/// The positions of the tokens that stand directly in a block `KEYWORD ... Engine { ... }`.
fn in_blocks(source: &Source, keyword: &str) -> impl Iterator<Item = usize> {
    let all = || 0..source.tokens.len();
    // `impl` also stands within signatures.
    let begins_item = |at: usize| at == 0 || ["{", "}", ";", "]", "pub"].contains(&source.text(at - 1));
    let starts = all().filter(move |at| source.text(*at) == keyword && begins_item(*at));
    let ends =
        starts.filter_map(move |start| all().skip(start).find(|at| ["{", ";"].contains(&source.text(*at))));
    let opens = ends.filter(|at| source.text(at - 1) == "Engine" && source.text(*at) == "{");
    opens.flat_map(|open| directly_within(source, open))
}

/// Those of traits count too, so that an extension trait is no way around the limit. Those of a file's tests do not.
fn methods(source: &Source) -> usize {
    let tests = source.start_of_tests();
    let is_method = |at: &usize| source.text(*at) == "fn" && source.tokens[*at].line < tests;
    // The type `fn(u8)` has no name.
    in_blocks(source, "impl").filter(is_method).filter(|at| source.text(at + 1) != "(").count()
}

/// The functions that have a parameter `&Engine` or `&mut Engine`. Methods of other types count too.
fn takers(source: &Source) -> usize {
    let tests = source.start_of_tests();
    let is_function = |at: &usize| source.text(*at) == "fn" && source.text(at + 1) != "(";
    let functions = (0..source.tokens.len()).filter(|at| source.tokens[*at].line < tests).filter(is_function);
    let parameters = functions.filter_map(|at| (at..source.tokens.len()).find(|at| source.text(*at) == "("));
    parameters.filter(|open| directly_within(source, *open).any(|at| source.text(at) == "Engine")).count()
}

fn functions(source: &Source) -> usize {
    methods(source) + takers(source)
}

fn fields(source: &Source) -> usize {
    in_blocks(source, "struct").filter(|at| source.text(*at) == ":").count()
}

#[test]
fn no_more_code_sees_the_whole_engine() {
    let sources = sources("src/engine");
    for (what, count, max) in [
        ("functions that take it", functions as fn(&Source) -> usize, FUNCTIONS_MAX),
        ("fields", fields, FIELDS_MAX),
    ] {
        let found: usize = sources.iter().map(count).sum();
        assert!(found > 0, "`Engine` seems to have no {what}");
        assert!(
            found <= max,
            "`Engine` has {found} {what}, and may have {max}. Give a feature a struct of its own"
        );
    }
}

#[test]
fn only_what_sees_the_engine_is_counted() {
    let text = "
        pub struct Engine { #[doc(hidden)] pub a: Map<u8, b::C>, pub(crate) clock: fn(now: u8) }
        struct Other { a: u8 }
        impl Engine { fn one(&self, _: impl Fn()) -> &Engine { fn inner() {} } const F: fn(u8) = f; }
        impl<T> Trait<T> for crate::Engine { fn two() {} }
        impl Other { fn no(_: impl Fn()) -> Engine { fn inner() {} } }
        fn free<T>(a: u8, engine: &mut Engine, twin: &Engine) {}
        impl Other { fn of(engine: &Engine) {} fn no(&self, callback: fn(&Engine)) {} }
        mod tests { impl Engine { fn no() {} } fn no(engine: &Engine) {} }";
    let source = Source::new("src/engine/x.rs".into(), text);
    assert_eq!((methods(&source), takers(&source), fields(&source)), (2, 2, 2));
}
