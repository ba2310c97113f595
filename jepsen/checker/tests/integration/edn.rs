//! Tests histories in the format of Jepsen's own checkers. That other programs can read the transactions is a
//! property in `isolation.rs`.

use seawall_checker::{edn, notation, transactions};

#[test]
fn transactions_are_written_for_elle() {
    let text = "10 20 c1 append 7 1 ; read name [ ] -> ok\n\
                15 30 c2 read 7 [ 1 ] -> ok\n\
                25 40 c1 read 7 -> unknown\n\
                50 60 c1 append 7 2 -> failed\n\
                55 - c2 append 7 3 -> unknown\n";
    let log = transactions::notation::read(text).expect("it is in the notation");
    let expected = r#"
{:type :invoke, :f :txn, :value [[:append 7 1] [:r "name" nil]], :process 0, :time 10, :index 0}
{:type :invoke, :f :txn, :value [[:r 7 nil]], :process 1, :time 15, :index 1}
{:type :ok, :f :txn, :value [[:append 7 1] [:r "name" []]], :process 0, :time 20, :index 2}
{:type :invoke, :f :txn, :value [[:r 7 nil]], :process 0, :time 25, :index 3}
{:type :ok, :f :txn, :value [[:r 7 [1]]], :process 1, :time 30, :index 4}
{:type :info, :f :txn, :value [[:r 7 nil]], :process 0, :time 40, :index 5}
{:type :invoke, :f :txn, :value [[:append 7 2]], :process 2, :time 50, :index 6}
{:type :invoke, :f :txn, :value [[:append 7 3]], :process 1, :time 55, :index 7}
{:type :fail, :f :txn, :value [[:append 7 2]], :process 2, :time 60, :index 8}
{:type :info, :f :txn, :value [[:append 7 3]], :process 1, :time 60, :index 9}
"#;
    assert_eq!(edn::transactions(&log), expected.trim_start());
}

#[test]
fn a_register_is_written_for_knossos() {
    let text = "10 20 c1 x SET 1 -> OK\n\
                11 21 c2 x GET -> nil\n\
                12 13 c9 y INCR -> 1\n\
                30 40 c1 x CAS 1 2 -> 1\n\
                50 60 c1 x CAS 1 3 -> 0\n\
                52 62 c2 x GET -> \"2\"\n\
                70 80 wipe\n\
                75 76 c2 x SET 5 -> unknown\n";
    let history = notation::read(text).expect("it is in the notation");
    let expected = "
{:type :invoke, :f :write, :value :absent, :process 0, :time 0, :index 0}
{:type :ok, :f :write, :value :absent, :process 0, :time 0, :index 1}
{:type :invoke, :f :write, :value 1, :process 1, :time 10, :index 2}
{:type :invoke, :f :read, :value nil, :process 2, :time 11, :index 3}
{:type :ok, :f :write, :value 1, :process 1, :time 20, :index 4}
{:type :ok, :f :read, :value :absent, :process 2, :time 21, :index 5}
{:type :invoke, :f :cas, :value [1 2], :process 1, :time 30, :index 6}
{:type :ok, :f :cas, :value [1 2], :process 1, :time 40, :index 7}
{:type :invoke, :f :cas, :value [1 3], :process 1, :time 50, :index 8}
{:type :invoke, :f :read, :value nil, :process 2, :time 52, :index 9}
{:type :fail, :f :cas, :value [1 3], :process 1, :time 60, :index 10}
{:type :ok, :f :read, :value 2, :process 2, :time 62, :index 11}
{:type :invoke, :f :write, :value :absent, :process 0, :time 70, :index 12}
{:type :invoke, :f :write, :value 5, :process 2, :time 75, :index 13}
{:type :info, :f :write, :value 5, :process 2, :time 76, :index 14}
{:type :ok, :f :write, :value :absent, :process 0, :time 80, :index 15}
";
    assert_eq!(edn::register(&history, b"x").as_deref(), Ok(expected.trim_start()));
    let error = edn::register(&history, b"y").expect_err("a counter is no register");
    assert!(error.to_string().contains("INCRBY"), "{error}");
}
