//! The directive `user`, as written by CONFIG REWRITE of Redis 6 and later, in ACL files, and by users.
use seawall::config::Config;
use seawall::config::arguments::COMMAND_LINE;

use super::support::{load, loaded};

/// The SHA-256 of "secret".
const SECRET: &str = "2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b";

#[test]
fn a_default_user_with_all_rights_is_accepted() {
    for rules in [
        "on nopass ~* &* +@all",
        "on nopass sanitize-payload ~* &* +@all",
        "on nopass ~* +@all",
        "on nopass allkeys allchannels allcommands",
        "on nopass skip-sanitize-payload %RW~* &* -@all +@all",
        "ON NoPass ~* &* +@all -debug +debug (+get ~a) (~b +set)",
        "reset on >x resetpass nopass ~a ~* &* +get +@all",
    ] {
        let config = loaded(&format!("user default {rules}"));
        assert!(config.is_open(), "{rules}");
        let root = &config.user(b"default").unwrap().root;
        assert!(
            root.commands.is_all() && root.keys.allows_pattern(b"*") && root.channels.is_all(),
            "{rules}"
        );
    }
}

/// As in Redis 8.8 and Valkey 9.1.
#[test]
fn a_line_of_the_default_user_replaces_requirepass() {
    let text = format!("requirepass other\nuser default on >third #{SECRET} ~* &* +@all");
    let mut config = Config::default();
    let warnings = load(&mut config, text.as_bytes()).unwrap();
    assert!(warnings[0].to_string().contains("lacks the password of 'requirepass'"), "{warnings:?}");
    assert!(!config.is_open());
    for (password, holds) in
        [("secret", true), ("other", false), ("third", true), ("", false), ("Secret", false), (SECRET, false)]
    {
        assert_eq!(config.has_password(password.as_bytes()), holds, "{password}");
    }
}

#[test]
fn only_the_passwords_of_the_last_line_are_valid() {
    for main in ["requirepass old\naclfile other", "user default on >old ~* &* +@all\naclfile other"] {
        for (rules, has_new) in [(">new", true), ("resetpass", false), ("", false)] {
            let file = format!("user default on {rules} ~* &* +@all");
            let mut reloaded = started(main.as_bytes(), "");
            reloaded.load_users(file.as_bytes(), &|_| Ok(())).unwrap();
            for config in [started(main.as_bytes(), &file), reloaded] {
                assert!(!config.has_password(b"old") && !config.is_open(), "{main}, {file}");
                assert_eq!(config.has_password(b"new"), has_new, "{main}, {file}");
            }
        }
    }
}

#[test]
fn a_rewrite_overrides_a_requirepass_that_it_cannot_change() {
    for (main, arguments) in [
        ("", "requirepass old"),
        ("aclfile empty", "requirepass old"),
        ("requirepass first\ninclude other", ""),
    ] {
        let start = |main: &[u8]| {
            let mut read = |path: &str| {
                let text = if path.ends_with("other") { "requirepass old" } else { "" };
                Ok(vec![(path.to_owned(), text.as_bytes().to_vec())])
            };
            let mut config = Config::default();
            config
                .load_all(&[("redis.conf", main), (COMMAND_LINE, arguments.as_bytes())], &mut read)
                .unwrap();
            config
        };
        let mut config = start(main.as_bytes());
        assert!(config.has_password(b"old"));
        config.set(&[(b"requirepass", b"new")], true).unwrap();
        let config = start(&config.rewrite(main.as_bytes()));
        assert!(config.has_password(b"new") && !config.has_password(b"old"), "{main}");
    }
}

/// In Redis all clients could log in: a line that a rewrite has left takes precedence over a password that
/// was added later. Seawall keeps the password.
#[test]
fn nopass_does_not_lift_a_password() {
    for text in [
        "requirepass secret\nuser default on nopass ~* &* +@all",
        "user default on nopass ~* &* +@all\nrequirepass secret",
        "user default on >secret ~* &* +@all\nuser default on nopass ~* &* +@all",
    ] {
        let mut config = Config::default();
        let warnings = load(&mut config, text.as_bytes()).unwrap();
        assert!(config.has_password(b"secret") && !config.is_open(), "{text}");
        let warning = warnings.first().expect("there is a warning").to_string();
        assert!(
            warning.contains("'user (hidden)' says 'nopass', but another line sets a password"),
            "{warning}"
        );
    }
}

#[test]
fn a_wrong_line_is_named_without_its_passwords() {
    for (line, reason) in [
        ("user default on #abc ~* &* +@all", "The password hash must be exactly 64 characters"),
        ("user app on >my secret", "rule 3 of the user declaration: Syntax error"),
        ("user app <secret", "The password you are trying to remove"),
        ("user app (+get >secret", "Unmatched parenthesis"),
        ("user app on\nuser app >secret", "Duplicate user 'app' found, also in line 1"),
        ("user default off\nuser default on nopass ~* &* +@all", "Duplicate user"),
        ("user app >secret\naclfile users.acl", "Move this line to that file"),
    ] {
        let error = load(&mut Config::default(), line.as_bytes()).expect_err(line);
        assert!(error.reason.contains(reason), "{line}: {}", error.reason);
        assert!(!error.to_string().contains("secret"), "{error}");
    }
}

#[test]
fn config_set_replaces_all_passwords() {
    let mut config = loaded(&format!("user default on #{SECRET} ~* &* +@all"));
    let changes = config.set(&[(b"requirepass", b"new")], true).unwrap();
    assert!(config.has_password(b"new") && !config.has_password(b"secret"));
    config.undo(changes);
    assert!(config.has_password(b"secret") && !config.has_password(b"new"));
    config.set(&[(b"requirepass", b"")], true).unwrap();
    assert!(config.is_open());
}

#[test]
fn rewriting_keeps_passwords() {
    let rewritten = |config: &Config, old: &str| String::from_utf8(config.rewrite(old.as_bytes())).unwrap();
    let line = format!("user default on #{SECRET} ~* &* +@all\n");
    let old = "# mine\nuser default on >secret ~* &* +@all\ntimeout 5\n";
    let mut config = loaded(old);
    assert_eq!(rewritten(&config, old), format!("# mine\n{line}timeout 5\n"));
    // The line came from another source: an included file or the command line.
    assert_eq!(
        rewritten(&config, "timeout 5"),
        format!("timeout 5\n\n# Generated by CONFIG REWRITE\n{line}")
    );
    config.set(&[(b"requirepass", b"secret")], true).unwrap();
    assert_eq!(
        rewritten(&config, "requirepass x"),
        "requirepass \"secret\"\n\n# Generated by CONFIG REWRITE\ntimeout 5\n"
    );
    let old = "user default on nopass sanitize-payload ~* &* +@all\n";
    assert_eq!(rewritten(&Config::default(), old), "user default on nopass ~* &* +@all\n");
}

#[test]
fn an_acl_file_is_read_like_lines_of_redis_conf() {
    let load = |text: &'static str| {
        let mut config = Config::default();
        let mut read = |path: &str| match path {
            "/data/users.acl" => Ok(vec![(path.to_owned(), text.as_bytes().to_vec())]),
            _ => Err(format!("there is no {path}")),
        };
        let loaded = config.load("redis.conf", b"dir /data\naclfile users.acl", &mut read);
        loaded.map(|_| config).map_err(|error| (error.place.line, error.reason))
    };
    let config = load("# users\nuser default on ~* &* +@all >secret").unwrap();
    assert!(config.has_password(b"secret") && !config.is_open());
    assert_eq!(config.rewrite(b""), b"# Generated by CONFIG REWRITE\ndir \"/data\"\naclfile \"users.acl\"\n");
    assert_eq!(load("\nuser bob wrong").unwrap_err().0, 2);
    assert!(load("user default on >it's\"so\r\n").unwrap().has_password(b"it's\"so"));
    assert!(load("user default on \">two words\"").unwrap().has_password(b"two words"));
    assert!(
        load("user default on >\"so\"").is_ok_and(|c| c.has_password(b"so") && c.has_password(b"\"so\""))
    );
    assert!(load("port 1").unwrap_err().1.contains("must start with the user keyword"));
}

#[test]
fn the_default_for_channels_may_follow_the_users() {
    let config = loaded("user app on\nacl-pubsub-default allchannels");
    assert_eq!(config.user_lines()[0], b"user app on &* -@all");
}

#[test]
fn a_password_that_was_taken_away_does_not_come_back_after_a_rewrite() {
    let mut config = loaded("requirepass old");
    let user = (*config.user(b"default").unwrap()).clone();
    config.set_user(b"default", user.with(&[b"<old", b">new"], config.grammar(&|_| Ok(()))).unwrap());
    let config = loaded(str::from_utf8(&config.rewrite(b"requirepass old")).unwrap());
    assert!(config.has_password(b"new") && !config.has_password(b"old"));
}

/// In Redis the default user would lose its password.
#[test]
fn loading_a_file_without_the_default_user_does_not_open_the_server() {
    let mut config = loaded("user default on >secret ~* &* +@all");
    config.load_users(b"user app on", &|_| Ok(())).unwrap();
    assert!(config.has_password(b"secret") && !config.is_open());
}

/// The configuration after a start with this redis.conf and one other file.
fn started(main: &[u8], other: &str) -> Config {
    let mut config = Config::default();
    config.load("redis.conf", main, &mut |_| Ok(vec![("other".into(), other.into())])).unwrap();
    config
}

#[test]
fn a_rewrite_has_only_the_changes_to_included_users() {
    let included = "user default on >old ~* &* +@all\nuser app on nopass";
    let mut config = started(b"include other", included);
    assert_eq!(config.rewrite(b"include other"), b"include other\n");
    config.remove_user(b"app");
    config.set(&[(b"requirepass", b"new")], true).unwrap();
    let config = started(&config.rewrite(b"include other"), included);
    assert!(
        !config.user(b"app").unwrap().is_on && config.has_password(b"new") && !config.has_password(b"old")
    );
}

#[test]
fn loading_an_unchanged_acl_file_changes_nothing() {
    let file = "user default on nopass ~* &* +@all";
    let mut config = started(b"user default on >secret ~* &* +@all\naclfile other", file);
    config.load_users(file.as_bytes(), &|_| Ok(())).unwrap();
    assert!(config.has_password(b"secret") && !config.is_open());
}
