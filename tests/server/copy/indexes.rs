//! The definitions of search. A server that refuses FT._EXPORT is read as Redis is.

use super::future::proxy;
use super::{Copying, EQUAL, copy, follow, server};
use crate::backup::address;
use crate::backup::cluster::cluster;
use crate::indexes::{BOOKS, SHOWN, assert_same, count, define, exported, exported_whole};
use crate::process::Server;

const AS_REDIS: &str = "ACL SETUSER default -ft._export";
const AS_SEAWALL: &str = "ACL SETUSER default +@all";

fn source() -> Server {
    let source = server(&BOOKS);
    define(&source);
    source
}

#[test]
fn definitions_and_their_changes_reach_all_shards_and_come_back() {
    let (source, nodes, back) = (source(), cluster(2), server(&[]));
    let tool = follow(&source, &nodes[1], &[]);
    nodes.iter().for_each(|node| assert_same(&source, node));
    let changes = [
        ["FT.ALTER books SCHEMA ADD author TAG", "FT.CREATE late SCHEMA a TEXT", "FT.ALIASADD last late"],
        ["FT.ALIASUPDATE last books", "FT.DROPINDEX late", "FT.DICTDEL names ahab"],
    ];
    for change in changes {
        source.client().run(&change);
        nodes
            .iter()
            .for_each(|it| it.wait_until("it has the changes", |_| exported(it) == exported(&source)));
    }
    assert!(tool.finish().contains("2 keys and 3 search indexes"));
    copy(&nodes[0], &back, &[]).expect(0, EQUAL);
    assert_same(&source, &back);
}

#[test]
fn another_definition_is_reported_and_only_replaced_on_request() {
    let (source, target) =
        (source(), server(&["FT.CREATE books SCHEMA a TAG", "FT.CREATE own SCHEMA a TAG"]));
    let text = copy(&source, &target, &["--compare"]).expect(1, "the search index 'books' differs");
    assert!(text.contains("'own' is only in the target") && text.contains("'library' is missing"), "{text}");
    assert!(copy(&source, &target, &[]).expect(1, "another version of").contains("Nothing was changed"));
    copy(&source, &target, &["--replace"]).expect(0, "complete");
    assert_eq!((count(&target, "library", "sea"), count(&target, "own", "*")), (2, 2));
    copy(&source, &target, &["--mirror"]).expect(0, EQUAL);
    assert_same(&source, &target);
}

#[test]
fn what_the_source_cannot_show_is_named_and_stays_in_the_target() {
    let (source, target) = (server(&[&SHOWN[..], &BOOKS, &[AS_REDIS]].concat()), server(&[]));
    for (server, option) in [(&source, "NOSTEM"), (&target, "NOSTEM PHONETIC dm:en")] {
        server
            .client()
            .run(&[&format!("FT.CREATE sounds SCHEMA a TEXT {option}"), "FT.ALIASADD noise sounds"]);
    }
    copy(&source, &target, &["--mirror"]).expect(0, "Left out: what FT.INFO does not show");
    source.client().run(&[AS_SEAWALL]);
    copy(&source, &target, &["--compare"]).expect(1, "the search index 'sounds' differs\n1 difference");
}

#[test]
fn a_target_that_cannot_list_its_aliases_gets_them_once() {
    let (source, target) = (source(), server(&[AS_REDIS]));
    copy(&source, &target, &[]).expect(0, EQUAL);
    copy(&source, &target, &["--compare"]).expect(0, "Both sides are equal");
    target.client().run(&[AS_SEAWALL]);
    assert_same(&source, &target);
}

#[test]
fn indexes_are_never_left_out_in_silence() {
    let (source, target) = (source(), server(&["ACL SETUSER default -ft.create"]));
    copy(&source, &target, &[]).expect(1, "--no-indexes leaves");
    copy(&source, &target, &["--no-indexes"]).expect(0, "Left out: search indexes");
    target.client().run(&["ACL SETUSER default -@search"]);
    copy(&source, &target, &[])
        .expect(0, "Left out: the search index 'books', because the target does not allow");
    source.client().run(&["ACL SETUSER default -@search"]);
    copy(&source, &target, &[]).expect(0, "Left out: search indexes, if there are any");
}

#[test]
fn an_index_that_comes_after_its_keys_has_them_despite_skipinitialscan() {
    let source = server(&["FT.CREATE books SKIPINITIALSCAN SCHEMA title TEXT", BOOKS[0]]);
    let target = server(&[BOOKS[0]]);
    copy(&source, &target, &[]).expect(0, EQUAL);
    assert_eq!(count(&target, "books", "sea"), 1);
}

#[test]
fn a_temporary_index_is_left_out_with_its_alias() {
    let source = server(&["FT.CREATE brief TEMPORARY 9000 SCHEMA a TAG", "FT.ALIASADD short brief"]);
    let target = server(&[]);
    copy(&source, &target, &[]).expect(0, "Left out: the search index 'brief' (a TEMPORARY");
    assert!(exported(&target).is_empty());
}

#[test]
fn a_target_without_version_3_of_the_rules_gets_version_2() {
    let (source, target) = (server(&["FT.CREATE books IGNOREACCENTS SCHEMA title TEXT"]), server(&[]));
    let older = proxy(&target, |words| {
        matches!(words, [b"FT._EXPORT", b"WORDRULES"]).then(|| b"-ERR syntax error\r\n".to_vec())
    });
    Copying::of(&[&address(&source), &older], &[]).expect(0, "WORDRULES 3 of the search index 'books'");
    let created = exported_whole(&target).concat();
    assert!(created.contains("WORDRULES 2 IGNOREACCENTS"), "{created}");
}
