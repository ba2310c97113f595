//! Reads a pattern. The library does that in one go, so a client's pattern is refused if its classes would take too long.

use std::ops::Range;

use regex_syntax::ast::{
    self, Ast, ClassPerlKind, ClassSet, ClassSetBinaryOp, ClassSetItem, ClassUnicode, ClassUnicodeKind, Flag,
    Visitor,
};
use regex_syntax::hir::translate::TranslatorBuilder;
use regex_syntax::hir::{Hir, Look};

use crate::error::SelectError;
use crate::limits::{Budget, PATTERN_MAX_BYTES};
use crate::syntax::Dialect;

const STEPS_PER_SOURCE_BYTE: usize = 16;
const STEPS_PER_PATTERN: usize = 500;
/// To copy a table of Unicode, or to add to a class of that size.
const TABLE_STEPS: usize = 400;
/// To ignore case, the library goes through the characters of a class: the letters, or a million.
const LETTERS_STEPS: usize = 16_000;
const ALL_CHARACTERS_STEPS: usize = 500_000;
const CHARACTERS_PER_STEP: usize = 4;
const CLASSES_STEPS_MAX: usize = 1_100_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Usage {
    /// `match()`: the whole text.
    Match,
    /// `search()`: a part of it.
    Search,
    /// `=~`: a part of the text, always by Redis's rules.
    Operator,
}

/// `None` for a faulty pattern.
pub(super) fn parse(
    source: &[u8],
    usage: Usage,
    dialect: Dialect,
    budget: &mut Budget,
) -> Result<Option<Hir>, SelectError> {
    let is_clients = dialect == Dialect::Standard;
    let admit = |fits: bool| (fits || !is_clients).then_some(()).ok_or(SelectError::PatternTooLarge);
    admit(source.len() <= PATTERN_MAX_BYTES)?;
    budget.spend_at_once(STEPS_PER_PATTERN + source.len() * STEPS_PER_SOURCE_BYTE);
    let source = String::from_utf8_lossy(source).into_owned();
    let Some((source, syntax, steps)) = read(source) else { return Ok(None) };
    admit(steps <= CLASSES_STEPS_MAX).map(|()| budget.spend_at_once(steps))?;
    // By RFC 9485 a dot matches neither a line feed nor a carriage return.
    let mut translator =
        TranslatorBuilder::new().utf8(false).crlf(is_clients && usage != Usage::Operator).build();
    let whole = |tree| Hir::concat(vec![Hir::look(Look::Start), tree, Hir::look(Look::End)]);
    Ok(translator
        .translate(&source, &syntax)
        .ok()
        .map(|tree| if usage == Usage::Match { whole(tree) } else { tree }))
}

/// The syntax of a pattern, and the steps for its classes. Those that have both cases anyway, such as `[\s\S]`, are
/// exempted from `(?i)` in the source.
fn read(mut source: String) -> Option<(String, Ast, usize)> {
    let syntax = ast::parse::Parser::new().parse(&source).ok()?;
    let Classes { steps, caseless, .. } = ast::visit(&syntax, Classes::default()).ok()?;
    for class in caseless.iter().rev() {
        source.insert(class.end, ')');
        source.insert_str(class.start, "(?-i:");
    }
    let syntax = if caseless.is_empty() { syntax } else { ast::parse::Parser::new().parse(&source).ok()? };
    Some((source, syntax, steps))
}

fn is_caseless(item: &ClassSetItem) -> bool {
    match item {
        ClassSetItem::Literal(it) => it.c.is_ascii() && !it.c.is_ascii_alphabetic(),
        ClassSetItem::Union(it) => it.items.iter().all(is_caseless),
        _ => matches!(item, ClassSetItem::Perl(_)),
    }
}

/// Estimates the work for the classes of a pattern.
#[derive(Default)]
struct Classes {
    steps: usize,
    may_ignore_case: bool,
    /// Where the classes stand that need no folding.
    caseless: Vec<Range<usize>>,
    is_in_caseless: bool,
}

impl Classes {
    fn add(&mut self, (steps, folding_steps): (usize, usize)) -> Result<(), ()> {
        self.steps += steps + if self.may_ignore_case && !self.is_in_caseless { folding_steps } else { 0 };
        Ok(())
    }
}

fn steps_of_property(class: &ClassUnicode) -> (usize, usize) {
    // The library ignores case and separators in a name.
    let is_any = |name: &str| {
        name.to_ascii_lowercase().replace(|it: char| !it.is_ascii_alphabetic(), "").ends_with("any")
    };
    let (steps, is_any) = match &class.kind {
        ClassUnicodeKind::NamedValue { value, .. } => (2 * LETTERS_STEPS, is_any(value)),
        ClassUnicodeKind::Named(name) => (4 * TABLE_STEPS, is_any(name)),
        ClassUnicodeKind::OneLetter(_) => (4 * TABLE_STEPS, false),
    };
    (steps, if is_any || class.is_negated() { ALL_CHARACTERS_STEPS } else { 2 * LETTERS_STEPS })
}

impl Visitor for Classes {
    type Output = Self;
    type Err = ();

    fn finish(self) -> Result<Self, ()> {
        Ok(self)
    }

    fn visit_pre(&mut self, syntax: &Ast) -> Result<(), ()> {
        self.is_in_caseless = matches!(syntax, Ast::ClassBracketed(it) if matches!(&it.kind, ClassSet::Item(item) if is_caseless(item)));
        if self.is_in_caseless && self.may_ignore_case {
            self.caseless.push(syntax.span().start.offset..syntax.span().end.offset);
        }
        let flags = match syntax {
            Ast::ClassPerl(it) if it.kind == ClassPerlKind::Word => return self.add((4 * TABLE_STEPS, 0)),
            Ast::ClassPerl(_) => return self.add((TABLE_STEPS, 0)),
            Ast::ClassUnicode(class) => return self.add(steps_of_property(class)),
            Ast::Flags(it) => Some(&it.flags),
            Ast::Group(group) => group.flags(),
            _ => None,
        };
        self.may_ignore_case |= flags.and_then(|it| it.flag_state(Flag::CaseInsensitive)) == Some(true);
        Ok(())
    }

    fn visit_class_set_item_pre(&mut self, item: &ClassSetItem) -> Result<(), ()> {
        self.add(match item {
            ClassSetItem::Unicode(class) => steps_of_property(class),
            ClassSetItem::Perl(it) if it.negated => (4 * TABLE_STEPS, ALL_CHARACTERS_STEPS),
            ClassSetItem::Perl(it) if it.kind == ClassPerlKind::Word => (4 * TABLE_STEPS, LETTERS_STEPS),
            ClassSetItem::Range(it) => {
                (TABLE_STEPS, (it.end.c as usize).abs_diff(it.start.c as usize) / CHARACTERS_PER_STEP)
            }
            ClassSetItem::Ascii(ast::ClassAscii { negated: true, .. }) | ClassSetItem::Bracketed(_) => {
                (TABLE_STEPS, ALL_CHARACTERS_STEPS)
            }
            ClassSetItem::Union(_) => (0, 0),
            _ => (TABLE_STEPS, 0),
        })
    }

    fn visit_class_set_binary_op_pre(&mut self, _: &ClassSetBinaryOp) -> Result<(), ()> {
        self.add((TABLE_STEPS, ALL_CHARACTERS_STEPS))
    }
}
