"""Follows docs/modules/graphs.md, with the files that its installation would leave."""

import shlex

from lib.cases import Setup
from lib.checks import expect_in
from lib.manual.examples import read_examples
from lib.manual.main import run_and_compare
from lib.manual.shell import Shell, adopt_daemons, kill_children
from lib.modules.catalog import HOME


def follow(setup: Setup) -> str:
    page = setup.manual / "modules/graphs.md"
    expect_in("the page", page.read_text(), "==" + (HOME / "falkordb-4.22/installed").read_text())
    for link, target in {"wheel": str(HOME / "falkordb-4.22"), "bin/seawall": setup.ours}.items():
        (setup.home / link).parent.mkdir(exist_ok=True)
        (setup.home / link).symlink_to(target)
    adopt_daemons()
    setup.stack.callback(kill_children)
    shell, examples = Shell(setup.home), read_examples(page)
    shell.run(shlex.join(["source", str(HOME / "falkordb-client/bin/activate")]))
    for example in examples:
        run_and_compare(shell, example.command, example.output)
    return f"{len(examples)} commands print what the page says"
