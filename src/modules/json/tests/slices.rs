//! Reads that take many slices.

use serde_json::{Value as Json, json};

use super::server::Server;

/// The reply, which must come in slices and show the document of its start.
fn in_slices(document: &Json, words: &[&str]) -> String {
    let (mut server, mut reply) = (Server::primary(), Vec::new());
    server.ask(&["JSON.SET", "k", "$", &document.to_string()]);
    assert!(server.begin(words, &mut reply), "{:?}", &words[..2]);
    assert_eq!(server.ask(&["JSON.SET", "k", "$", "null"]), "+OK\r\n");
    server.finish_read(&mut reply);
    String::from_utf8(reply).expect("replies are UTF-8")
}

fn bulk(text: impl ToString) -> String {
    format!("${}\r\n{}\r\n", text.to_string().len(), text.to_string())
}

#[test]
fn a_long_search_with_a_short_reply_takes_slices() {
    let (numbers, text) = (Json::from_iter(0..20_000), "ü".repeat(400_000));
    let document = json!([{"a": numbers, "b": numbers, "s": text, "id": 7}]);
    for condition in
        ["@.a==@.b", "19999 in @.a", "@.a[?@>19998]", "@.a.max()==19999", "@.s=~'^ü+$'", "@.s size 400000"]
    {
        assert_eq!(in_slices(&document, &["JSON.GET", "k", &format!("$[?{condition}].id")]), bulk("[7]"));
    }
    assert_eq!(in_slices(&numbers, &["JSON.ARRINDEX", "k", ".", "19998", "1001"]), ":19998\r\n");
    assert_eq!(in_slices(&json!([1, numbers]), &["JSON.ARRINDEX", "k", ".", &numbers.to_string()]), ":1\r\n");
    assert_eq!(in_slices(&document, &["JSON.DEBUG", "FIELDS", "k"]), ":40005\r\n");
    assert_eq!(in_slices(&document, &["JSON.DEBUG", "DEPTH", "k"]), ":3\r\n");
}

#[test]
fn many_results_paths_and_keys_take_slices() {
    let repeated = format!("$[{}0]", "0,".repeat(9999));
    assert_eq!(
        in_slices(&json!([1]), &["JSON.RESP", "k", &repeated]),
        format!("*10000\r\n{}", ":1\r\n".repeat(10_000))
    );
    let keys = [vec!["JSON.MGET"], ["k", "none"].repeat(3000), vec!["$[0]"]].concat();
    assert_eq!(in_slices(&json!([1]), &keys), format!("*6000\r\n{}", "$3\r\n[1]\r\n$-1\r\n".repeat(3000)));
    let paths: Vec<_> = (1000..3000).map(|at| format!("$[{at}]")).collect();
    let words: Vec<_> =
        ["JSON.GET", "k"].into_iter().chain(paths.iter().chain(&paths).map(String::as_str)).collect();
    let expected: Json = paths.iter().zip(1000..).map(|(path, at)| (path.clone(), json!([at]))).collect();
    assert_eq!(in_slices(&Json::from_iter(0..3000), &words), bulk(expected));
}

#[test]
fn indented_and_computed_values_take_slices() {
    let document = json!({"n": Json::from_iter(0..20_000), "s": "a\n".repeat(30_000)});
    let pretty = ["JSON.GET", "k", "INDENT", "  ", "NEWLINE", "\n", "SPACE", " "];
    assert_eq!(in_slices(&document, &pretty), bulk(format!("{document:#}")));
    let computed = in_slices(&document, &["JSON.GET", "k", "$.s.concat($.s).append($.n[5:])"]);
    assert_eq!(computed, bulk(json!(["a\n".repeat(60_000), Json::from_iter(5..20_000)])));
}
