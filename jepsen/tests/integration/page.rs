//! Tests the page with charts in a real browser.
#![allow(clippy::disallowed_methods, reason = "a test with files and a browser")]

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use seawall_jepsen::namespaces::find;
use seawall_jepsen::page::{self, About};
use seawall_jepsen::verdict::{Verdict, promises};

use crate::example::{HOSTILE, outcomes};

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
#[ignore = "needs Chromium: ci/test harnesses"]
fn a_browser_shows_verdict_faults_and_nodes_without_complaint() {
    let browser = find("chromium").expect("chromium is on the PATH");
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
