//! Tests the page with charts in a real browser. Skipped if there is no `chromium` on the PATH.
#![allow(clippy::disallowed_methods, reason = "a test with files and a browser")]

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::loss::{Cause, Durability, Kept, Report, Tally};
use seawall_jepsen::client::{Answer, Outcome};
use seawall_jepsen::deployment::{Belief, Change, Role, Turn};
use seawall_jepsen::namespaces::find;
use seawall_jepsen::nemesis::Window;
use seawall_jepsen::network::at;
use seawall_jepsen::page::{self, About};
use seawall_jepsen::record::{Kind, Operation, Record};
use seawall_jepsen::run::Outcomes;
use seawall_jepsen::verdict::{Verdict, promises};
use seawall_jepsen::workload::account::{Account, Loss, Place};

const S: Duration = Duration::from_secs(1);
/// Markup that a page must not execute.
const HOSTILE: &str = "<script>console.error('carried out')</script>";
/// A script that reports layout errors: texts that are cut off or overlap, and a page wider than the screen.
const PROBE: &str = "<script>
const box = text => text.getBoundingClientRect();
const texts = [...document.querySelectorAll('.plot text')].filter(text => box(text).width > 0);
const outside = text => {
    const a = box(text), b = box(text.closest('.plot'));
    return a.left < b.left - 1 || a.right > b.right + 1;
};
const meet = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom - 3 && b.top < a.bottom - 3;
const flaws = texts.filter(outside).map(text => 'cut off: ' + text.textContent);
texts.forEach((one, n) => texts.slice(n + 1).filter(other => meet(box(one), box(other)))
    .forEach(other => flaws.push('overlap: ' + one.textContent + ' / ' + other.textContent)));
if (document.documentElement.scrollWidth > innerWidth) flaws.push('wider than the screen');
document.body.insertAdjacentHTML('beforeend', '<output>' + innerWidth + ' px, flaws: ' + flaws.join('; ') + '.</output>');
</script>";

fn operations() -> Vec<Operation> {
    let outcome = |number: u64| match number % 50 {
        7 => Outcome::Refused("READONLY".into()),
        9 => Outcome::Unknown(HOSTILE.into()),
        _ => Outcome::Done(Value::Integer(1)),
    };
    let operation = |number: u64| {
        let from = Duration::from_millis(20 * number);
        let answer = Answer { outcome: outcome(number), server: Some(at(0, 6379)) };
        Operation {
            client: 0,
            number,
            kind: if number.is_multiple_of(3) { Kind::Read } else { Kind::Write },
            from,
            until: from + Duration::from_micros(300 + number % 97 * 50),
            answer,
            durability: Durability::Async,
        }
    };
    (0..2000).map(operation).collect()
}

/// A report with the longest numbers that occur.
fn meter() -> Report {
    let tally =
        Tally { acknowledged: 1_234_567, survived: 1_000_000, recovered: 0, open: 12_345, lost: 222_222 };
    let durability = Durability::WaitAof { local: 1, replicas: 2 };
    Report { tallies: [(Durability::Async, tally), (durability, tally)].into(), ..Report::default() }
}

/// Three nodes. The first one is cut off and loses what it acknowledges.
fn outcomes() -> Outcomes {
    let fault = |kind, name: &str, from: u32, until: u32, effect| Window {
        name: name.into(),
        kind,
        nodes: vec![0],
        from: from * S,
        until: until * S,
        effect,
    };
    let change = |node, at: u32, role| Change { node, after: at * S, at: at * S, role };
    let turn = |node, at: u32, epoch, primary| Turn {
        node,
        at: at * S,
        belief: Belief { epoch, primary: Some(primary) },
    };
    let place = Place { node: 0, faults: vec!["partition 1".into()], cause: Some(Cause::Deposed) };
    let record = Record {
        nodes: 3,
        has_one_primary: true,
        kept: Kept::All,
        operations: operations(),
        faults: vec![
            fault("partition", "partition 1 (n1 | n2 n3)", 5, 40, Ok("9 packets stopped".into())),
            fault("kill", "kill n3", 10, 11, Err(HOSTILE.into())),
        ],
        roles: vec![
            change(0, 0, Role::Primary),
            change(1, 0, Role::Replica(Some(0))),
            change(2, 0, Role::Silent),
            change(1, 12, Role::Primary),
        ],
        choices: Vec::new(),
    };
    let account = Account {
        attempted: 2000,
        acknowledged: 1920,
        survived: 1000,
        lost: 920,
        lost_at: (0..920).map(|number| 12 * S + Duration::from_millis(30 * number)).collect(),
        losses: [(place, Loss { count: 920, first: 12 * S, last: 39 * S })].into(),
        broken: vec![HOSTILE.into()],
        meter: Some(meter()),
        ..Account::default()
    };
    let beliefs = vec![turn(0, 0, 0, 0), turn(1, 0, 0, 0), turn(1, 12, 1, 1), turn(1, 13, 2, 1)];
    Outcomes {
        record,
        beliefs,
        account,
        worked: 40 * S,
        stalled: Duration::ZERO,
        healed: S,
        primaries: vec![1],
    }
}

/// Renders a page in the browser at this screen width. Returns its document and its console output.
fn look(browser: &Path, page: &str, width: u32) -> (String, String) {
    let home =
        PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("page-{}-{width}", std::process::id()));
    std::fs::create_dir_all(&home).expect("a folder");
    let file = home.join("report.html");
    std::fs::write(&file, page).expect("a file");
    let output = Command::new(browser)
        .args(["--headless", "--no-sandbox", "--disable-gpu", "--no-first-run", "--disable-sync"])
        .args(["--disable-background-networking", "--disable-component-update", "--enable-logging=stderr"])
        .arg(format!("--user-data-dir={}", home.join("profile").display()))
        .arg(format!("--window-size={width},2000"))
        .arg("--dump-dom")
        .arg(format!("file://{}", file.display()))
        .output()
        .expect("a browser that starts");
    let _ = std::fs::remove_dir_all(&home);
    let said = String::from_utf8_lossy(&output.stderr);
    let console = said.lines().filter(|line| line.contains("CONSOLE")).collect();
    (String::from_utf8_lossy(&output.stdout).into_owned(), console)
}

#[test]
fn a_browser_shows_verdict_faults_and_nodes_without_complaint() {
    let Some(browser) = find("chromium") else {
        eprintln!("left out: there is no chromium on the PATH");
        return;
    };
    // The console must show executed scripts, or an empty one would prove nothing.
    assert!(look(&browser, HOSTILE, 800).1.contains("carried out"));
    let (outcomes, promise) = (outcomes(), promises::REPLICATION);
    let verdict = Verdict::of(&promise, &outcomes.account, &outcomes.record.faults, Duration::ZERO);
    let about = About { command: vec![HOSTILE.into()], ..About::default() };
    let page = page::page(&about, &[page::section(1, &promise, &outcomes, &verdict)]);
    assert!(page.len() < 100_000, "{} bytes", page.len());
    for width in [1200, 500] {
        let (document, console) = look(&browser, &(page.clone() + PROBE), width);
        assert_eq!(console, "");
        assert!(document.contains("✗ broken") && document.contains("920</strong> of 1,920"));
        assert_eq!(document.matches("class=\"fault\"").count(), 1);
        assert_eq!(document.matches("class=\"plot node\"").count(), 3);
        assert!(document.contains("flaws: .</output>"), "{}", &document[document.len() - 1000..]);
    }
}
