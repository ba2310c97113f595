//! Paths and their results. In a table each line is a path, ` -> `, and its results.

use serde_json::{Value as Json, json};

use super::{answer, parsed};
use crate::{Budget, Dialect, Last, Path, SelectError, Step};

fn document() -> Json {
    json!({
        "items": [
            {"id": 1, "name": "pen", "price": 8, "tags": ["blue", "red"], "sale": false},
            {"id": 2, "name": "ink", "price": 12.5, "tags": [], "note": null},
            {"id": 3, "name": "län", "price": 30, "sale": true}
        ],
        "n": [0, 1, 2, 3, 4, 5], "limit": 10, "big": u64::MAX, "lines": ["a\rb", "a-b", "a\nb"],
        "pairs": [{"a": [1, {"x": 2}], "b": [1.0, {"x": 2}]}, {"a": {"x": 1}, "b": {"y": 1}}, {}],
        "ü": 1, "a-b+#%$^/:`": 2, "a~b": 3, "a~": 4, " x": 5, "x": 6, "7": 7, "$id": 8, "\n\"'\\😀": 9
    })
}

fn check_in(dialect: Dialect, table: &str) {
    let document = document();
    for line in table.trim().lines() {
        let (path, results) = line.trim().split_once(" -> ").expect("a path and its results");
        assert_eq!(
            answer(path, &document, dialect),
            serde_json::from_str::<Json>(results).unwrap(),
            "{path}"
        );
    }
}

fn check(table: &str) {
    check_in(Dialect::Standard, table);
}

#[test]
fn selectors_follow_the_rfc() {
    check(
        r#"
        $.items[-1].id -> [3]
        $.n[6] -> []
        $.n[-7] -> []
        $.n[ 0 , -1,0 ] -> [0,5,0]
        $.n[4,:2,'a',?@>4] -> [4,0,1,5]
        $.n[::-2] -> [5,3,1]
        $.n[1:4:0] -> []
        $.n['0'] -> []
        $[0:2] -> []
        $.limit.* -> []
        $..id -> [1,2,3]
        $.pairs[0].a..* -> [1,{"x":2},2]
        $ .items [0] ["id", 'name'] -> [1,"pen"]
        $.ü -> [1]
        $[" x"] -> [5]
        $["\n\"'\\\uD83D\ude00"] -> [9]
        $['\u000a"\'\\😀'] -> [9]
        "#,
    );
}

#[test]
fn filters_follow_the_rfc() {
    check(
        r#"
        $.items[?@.sale].id -> [1,3]
        $.items[?!@.note].id -> [1,3]
        $.items[?@.price==80e-1].id -> [1]
        $.items[?@.price<$.limit].id -> [1]
        $.items[?@.name<$.items[0].name].id -> [2,3]
        $.items[?@.note==$.none].id -> [1,3]
        $.items[?@.price>=12.5].id -> [2,3]
        $.items[?@.price>'5'].id -> []
        $.items[?@.name>'m'].id -> [1]
        $.items[?@.note!=null].id -> [1,3]
        $.items[?@.id==1||@.id==3&&@.price<9].id -> [1]
        $.items[?!(@.id==1||@.id==3)&&(@.price)].id -> [2]
        $.items[?@.tags[?@==$.items[0].tags[1]]].id -> [1]
        $.pairs[?@.a==@.b].a[0] -> [1]
        $.pairs[?@.a<=@.b].count() -> [2]
        $[?@==18446744073709551615] -> [18446744073709551615]
        $[?@==18446744073709551614] -> []
        $.items[?length(@.name)==3].id -> [1,2,3]
        $.items[?length(@.tags)==@.none].id -> [3]
        $.items[?count(@.tags.*)==2].id -> [1]
        $.items[?value(@..tags)==[]].id -> [2]
        $.items[?match(@.name,'.n')].id -> []
        $.items[?match(@.name,'p..|l..')].id -> [1,3]
        $.items[?match(@.name,'p)|(k')].id -> []
        $.items[?search(@.name,'.n$')].id -> [1,3]
        $.lines[?match(@,'a.b')] -> ["a-b"]
        "#,
    );
}

#[test]
fn redis_has_more_names_and_relations() {
    check(
        r#"
        $.n.[1] -> [1]
        $.a-b+#%$^/:` -> [2]
        $.a~b -> [3]
        $.7 -> [7]
        $.n[99999999999999999999] -> []
        $.items[?@id==2].id -> [2]
        $.items[?@.name=~'(?i)^P'].id -> [1]
        $.items[?@.name=~'('].id -> []
        $.lines[?@=~'a.b'] -> ["a\rb","a-b"]
        $.items[?@.sale>false].id -> [3]
        $.items[?@.tags[*]=='red'].id -> [1]
        $.items[?@.tags[*]!='red'].id -> [2,3]
        $.items[?@.tags==["blue",'red']].id -> [1]
        $.pairs[?@.a=={"x":0,"x":1}].b -> [{"y":1}]
        $.n[?@ in [1,4.0,"2"]] -> [1,4]
        $.n[?@ nin $.items[*].id] -> [0,4,5]
        $.items[?@.tags subsetof ['red','blue',1]].id -> [1,2]
        $.items[?@.tags subsetof ['red']].id -> [2]
        $.items[?@.tags anyof ['red']].id -> [1]
        $.items[?@.tags noneof ['red']].id -> [2,3]
        $.items[?@~ anyof ['note']].id -> [2]
        $.items[?@.tags size 2].id -> [1]
        $.items[?@ sizeof 5].id -> [1,2]
        $.items[?@.keys() sizeof 5].id -> [1,2]
        $.items[?@.tags empty true].id -> [2]
        $.items[?(@.price + 2) * 2 == 20].id -> [1]
        $.items[?@.price / 0 == @.none].id -> []
        $.n[?@ % 2 == 1] -> [1,3,5]
        $.n[?@*2 > 8] -> [5]
        $.n[?false || !!(@ == - 0)] -> [0]
        "#,
    );
}

#[test]
fn paths_compute() {
    check(
        r#"
        $.limit - 2 - 3 * 2 -> [2]
        ($.limit + 2) / 4 -> [3.0]
        -$.limit -> [-10]
        2 * $.limit % 7 -> [6]
        $.limit * 9223372036854775807 -> [9.223372036854776e19]
        $.limit * 1e308 -> []
        $.limit % 0 -> []
        $.none + 1 -> []
        $.n[*] + 1 -> []
        ($..id) -> [1,2,3]
        length($.n) -> [6]
        n.length() -> [6]
        $.n.length(1) -> []
        $.n.unknown() -> []
        $.n.sum() -> [15.0]
        $..price.max() -> [30.0]
        $.n.min() + $.n.avg() -> [2.5]
        $.n[1,5].stddev() -> [2.0]
        $.lines.sum() -> []
        $.items[1].tags.sum() -> []
        $.n.first() -> [0]
        $..id.last() -> [3]
        $.n.index(-2.5) -> [4]
        $.n.index(-7) -> []
        $.items[1].price.floor() -> [12]
        ceiling(-$.items[1].price).abs() -> [12]
        $.items[0].name.concat('-', $.items[1].name) -> ["pen-ink"]
        $.items[0].name.concat(1) -> []
        $.pairs[1].*~ -> ["x","y"]
        $.n~ -> []
        $.items[2].keys().count() -> [4]
        $.items[0].tags.append({"a":[1,null]}) -> ["blue","red",{"a":[1,null]}]
        $.limit.append($..id) -> [10,[1,2,3]]
        $.none.append(1) -> [1]
        $.n.append($.none) -> []
        "#,
    );
}

#[test]
fn a_primary_is_understood_by_the_rules_of_redis() {
    check_in(
        Dialect::Redis,
        r#"
        $.n[-7] -> [0]
        $.items[1].tags[-1] -> []
        $.pairs[?@.a==@.b].count() -> [1]
        $.pairs[?@.a<=@.b] -> []
        $.pairs[?@.b==[1,{"x":2}]] -> []
        $[" x"] -> [6]
        $.a~ -> [4]
        $.lines[?match(@,'a.b')] -> ["a\rb","a-b"]
        $.items[?@.tags[?$.id==1]].id -> [1]
        "#,
    );
}

#[test]
fn what_neither_the_rfc_nor_redis_reads_is_refused() {
    let paths = r#"$. $.. $...a $[ $[] $[0,] $[01] $[1.0] $[+1] $[1:2:3:4] $[::-0] $[::-9007199254740992] $['a $["\'"]
        $["\ud800"] $["\udc00"] $["\u12"] $["\x41"] $[@.a] $[?] $[?@==] $[?@==1.] $[?@==01] $[?@==1e] $[?@==1e999]
        $[?@==True] $[?@=1] $[?@<1<2] $[?(@<1)==true] $[?@[0,'a']==1] $[?(@] $.a>1 ($.a>1) $.a~~ $.a~.b $.keys()~
        $.a.length().b $.a.length( a] "a""#;
    for path in paths.split_whitespace().chain(["", "$.\ta", "$.a\n", "$.a b"]) {
        assert!(Path::parse(path.as_bytes(), Dialect::Standard).is_err(), "{path}");
    }
    assert!(Path::parse(b"$['\xff']", Dialect::Redis).is_err());
}

#[test]
fn an_error_has_its_position_in_the_whole_path() {
    let position = |path: &str| Path::parse(path.as_bytes(), Dialect::Standard).unwrap_err().position();
    assert_eq!(["$.n[", ".n[", "n[", "$.n[1", "$[?@.a==]"].map(position), [4, 4, 4, 4, 8]);
}

#[test]
fn a_path_tells_its_kind() {
    let kind = |text| {
        let path = parsed(text);
        let kinds =
            [path.is_legacy(), path.is_root(), path.is_plain(), path.is_portable(), path.is_computed()];
        "LRPOC".chars().zip(kinds).filter_map(|(letter, is)| is.then_some(letter)).collect::<String>()
    };
    assert_eq!(
        ["$", ".", "$.a[-1]", "a.b", "['a'].b", "$['\"']"].map(kind),
        ["RPO", "LRPO", "PO", "LPO", "LPO", "PO"]
    );
    assert_eq!(["$.ü", "$[' a']", "$['\\u0041']", "$[ 0]", "($.a)", "$.a~b"].map(kind), ["P"; 6]);
    assert_eq!(
        ["$id", "..a", "$[0,1]", "$.*", "-$.a", "a + 1", "$~"].map(kind),
        ["LP", "L", "", "", "C", "C", "C"]
    );
}

#[test]
fn a_new_member_has_a_parent_and_a_name() {
    let (document, path) = (document(), parsed("$.items[-1]['new']"));
    let parent = path.locate_parent(&document).unwrap();
    assert_eq!(parent.steps, [Step::Name(b"items".into()), Step::Index(2)]);
    assert_eq!((parent.node, path.last_step()), (&document["items"][2], Some(Last::Name(b"new"))));
    for text in ["$", "$.none.new", "$.*.new"] {
        assert_eq!(parsed(text).locate_parent(&document), None, "{text}");
    }
}

#[test]
fn what_is_computed_has_no_location() {
    assert_eq!(
        parsed("$.n.first()").locate(&document(), &mut Budget::unlimited()),
        Err(SelectError::Computed)
    );
}
