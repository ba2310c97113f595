"""Earlier commits, from which checks build old releases and charts."""

from lib.commands import attempt
from lib.programs import ROOT
from lib.waiting import Failed


def require_commit(commit: str) -> None:
    """Fails with the cause and the cure if this checkout lacks the commit."""
    if attempt("git", "cat-file", "-e", f"{commit}^{{commit}}", cwd=ROOT).returncode == 0:
        return
    answer = attempt("git", "rev-parse", "--is-shallow-repository", cwd=ROOT)
    if answer.returncode:
        reason = f"git cannot read the project's history here. Use a full clone. {answer.stderr.strip()}"
    elif answer.stdout.strip() == "true":
        reason = "this clone is shallow. Run `git fetch --unshallow`, or give actions/checkout `fetch-depth: 0`."
    else:
        reason = "this repository lacks it. Use a full clone of the project."
    raise Failed(f"this check needs the commit {commit}, but {reason}")
