//! `Engine` must not grow: each of its methods can change all of its state. A new feature is a struct with methods of
//! its own.
//!
//! Lower the numbers here when `Engine` shrinks.

use super::source::{Source, sources};

const METHODS_MAX: usize = 1012;
/// A new feature may raise this by one, for the private field that has its struct.
const FIELDS_MAX: usize = 72;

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

fn fields(source: &Source) -> usize {
    in_blocks(source, "struct").filter(|at| source.text(*at) == ":").count()
}

#[test]
fn engine_gains_no_methods_and_no_fields() {
    let sources = sources("src");
    for (what, count, max) in
        [("methods", methods as fn(&Source) -> usize, METHODS_MAX), ("fields", fields, FIELDS_MAX)]
    {
        let found: usize = sources.iter().map(count).sum();
        assert!(found > 0, "the {what} of `Engine` are not found");
        assert!(
            found <= max,
            "`Engine` has {found} {what}, and may have {max}. Give a feature a struct of its own"
        );
    }
}

#[test]
fn only_members_of_engine_are_counted() {
    let text = "
        pub struct Engine { #[doc(hidden)] pub a: Map<u8, b::C>, pub(crate) clock: fn(now: u8) }
        struct Other { a: u8 }
        impl Engine { fn one(&self, _: impl Fn()) -> &Engine { fn inner() {} } const F: fn(u8) = f; }
        impl<T> Trait<T> for crate::Engine { fn two() {} }
        impl Other { fn no(_: impl Fn()) -> Engine { fn inner() {} } }
        mod tests { impl Engine { fn no() {} } }";
    let source = Source::new("src/engine/x.rs".into(), text);
    assert_eq!((methods(&source), fields(&source)), (2, 2));
}
