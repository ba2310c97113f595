//! What is left of a command's syntax after the arguments that have been typed.
//!
//! `[ ]` encloses what is optional, `< >` groups, `|` separates alternatives, and `...` repeats its group. Options
//! that begin with a keyword may come in any order. Counts such as `numkeys` are not evaluated.

const MARKS: [char; 5] = ['[', ']', '<', '>', '|'];
const REPEAT: &str = "...";

/// `None` if the arguments do not fit the syntax.
pub fn remaining(syntax: &str, arguments: &[String]) -> Option<String> {
    let left = arguments.iter().try_fold(parts(syntax), |left, word| {
        let is_that_keyword = |part: &str| is_keyword(part) && part.eq_ignore_ascii_case(word);
        advance(&left, &is_that_keyword).or_else(|| advance(&left, &|part| !is_keyword(part)))
    });
    left.map(|parts| parts.join(" "))
}

fn is_keyword(part: &str) -> bool {
    !part.contains(char::is_lowercase)
}

fn is_optional(part: &str) -> bool {
    part.starts_with('[')
}

fn is_option(part: &str) -> bool {
    is_optional(part) && part.trim_start_matches(MARKS).starts_with(char::is_uppercase)
}

/// The words and the groups of a sequence.
fn parts(syntax: &str) -> Vec<&str> {
    split_outside_groups(syntax, ' ').filter(|part| !["", REPEAT].contains(part)).collect()
}

fn split_outside_groups(syntax: &str, separator: char) -> impl Iterator<Item = &str> {
    let mut depth = 0;
    syntax.split(move |letter| {
        depth += i32::from(matches!(letter, '[' | '<')) - i32::from(matches!(letter, ']' | '>'));
        depth == 0 && letter == separator
    })
}

/// What follows the first word that fits, of those that can come next.
fn advance<'a>(sequence: &[&'a str], fits: &dyn Fn(&str) -> bool) -> Option<Vec<&'a str>> {
    let optional = sequence.iter().take_while(|part| is_optional(part)).count();
    sequence.iter().take(optional + 1).enumerate().find_map(|(at, part)| {
        let mut left = advance_in(part, fits)?;
        left.extend(sequence[..at].iter().filter(|skipped| is_option(part) && is_option(skipped)));
        left.extend(&sequence[at + 1..]);
        Some(left)
    })
}

fn advance_in<'a>(part: &'a str, fits: &dyn Fn(&str) -> bool) -> Option<Vec<&'a str>> {
    let Some(inner) = part.strip_prefix(['[', '<']).and_then(|it| it.strip_suffix([']', '>'])) else {
        return fits(part).then(Vec::new);
    };
    let mut left = split_outside_groups(inner, '|').find_map(|choice| advance(&parts(choice), fits))?;
    left.extend(inner.ends_with(REPEAT).then_some(part));
    Some(left)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typed_arguments_leave_the_hint() {
        let set = "key value [NX | XX] [GET] [EX seconds | KEEPTTL]";
        let add = "key [<MAXLEN | MINID> [= | ~] threshold] <* | id> field value [field value ...]";
        for (syntax, typed, left) in [
            (set, "nx", Some("value [NX | XX] [GET] [EX seconds | KEEPTTL]")),
            (set, "k v ex", Some("seconds [NX | XX] [GET]")),
            (set, "k v ex 1 xx get", Some("")),
            (set, "k v nx xx", None),
            (add, "k maxlen 5", Some("<* | id> field value [field value ...]")),
            (add, "k * a 1 b", Some("value [field value ...]")),
        ] {
            let words = Vec::from_iter(typed.split(' ').map(String::from));
            assert_eq!(remaining(syntax, &words).as_deref(), left, "{typed}");
        }
    }
}
