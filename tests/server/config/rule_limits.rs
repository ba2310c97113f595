//! Limits on what the rules of users can make a node hold or do.
use seawall::config::Config;
use seawall::protocol::client::Value;

use super::support::load;
use crate::process::{OURS, Server, TestDir, ok};

fn numbered(start: &str, count: usize) -> Vec<String> {
    (0..count).map(|n| format!("{start}{n}")).collect()
}

fn refusal(reply: Value) -> String {
    let Value::Error(text) = reply else { panic!("not refused: {reply:?}") };
    String::from_utf8(text).unwrap()
}

#[test]
fn rules_beyond_a_limit_are_refused_and_change_nothing() {
    let test_dir = TestDir::new("rule-limits");
    let server = Server::start(OURS, &test_dir.0, &[]);
    let mut client = server.client();
    let mut set = |name: &str, rules: Vec<String>| {
        client.ask_words(&[vec!["ACL".to_owned(), "SETUSER".to_owned(), name.to_owned()], rules].concat())
    };
    for (rules, reason) in [
        (numbered("~", 100_001), "100000 rules"),
        (vec![format!("({})", numbered("&", 100_001).join(" "))], "100000 rules"),
        (vec![format!("~{}", "a".repeat(4 << 20))], "4 MB"),
        (vec!["()".to_owned(); 1025], "1024 selectors"),
        (numbered(">", 4097), "4096 passwords"),
        (numbered("+select|", 2049), "2048 rules for commands"),
        (vec![format!("({})", numbered("+select|", 20).join(" ")); 501], "10000 rules for commands"),
    ] {
        assert!(refusal(set("u", rules)).ends_with(reason), "{reason}");
    }
    assert!(refusal(set(&"u".repeat(20_000), Vec::new())).ends_with("16 KB"));
    assert_eq!(set("large", numbered("~a", 60_000)), ok());
    assert!(refusal(set("large", numbered("~b", 60_000))).ends_with("100000 rules"));
    assert_eq!(client.ask(&["ACL", "DELUSER", "u"]), Value::Integer(0));
}

#[test]
fn all_users_together_have_a_limit() {
    let line = |name: String| format!("user {name}{}\n", " ()".repeat(1000));
    let text: String = numbered("u", 200).into_iter().map(line).collect();
    let mut config = Config::default();
    assert!(load(&mut config, text.as_bytes()).unwrap_err().reason.ends_with("256 MB"));
    let user = config.user(b"u0").unwrap();
    assert!(config.check_room(b"new", &user).is_err() && config.check_room(b"u0", &user).is_ok());
    assert!(config.remove_user(b"u0") && config.check_room(b"new", &user).is_ok());
}

#[test]
fn a_request_whose_keys_cost_too_much_to_match_is_denied() {
    let test_dir = TestDir::new("rule-cost");
    let server = Server::start(OURS, &test_dir.0, &[]);
    let mut client = server.client();
    client.run(&[&format!("ACL SETUSER u on >p +exists ~*[{}]", "z".repeat(1000)), "AUTH u p"]);
    let key = format!("{}z", "a".repeat(2000));
    assert_eq!(client.ask(&["EXISTS", &key]), Value::Integer(0));
    assert!(refusal(client.ask(&[vec!["EXISTS"], vec![&key; 30]].concat())).starts_with("NOPERM"));
}
