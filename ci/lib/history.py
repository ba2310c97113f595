"""Earlier commits, from which checks build old releases and charts."""

from lib.commands import attempt, run
from lib.programs import ROOT, TARGET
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


def build_release(release: str) -> str:
    """Builds the server of a commit, unoptimised and only once."""
    home = TARGET / f"released-{release}"
    program = home / "target/debug/seawall"
    if not program.exists():
        require_commit(release)
        home.mkdir(parents=True, exist_ok=True)
        run("git", "archive", f"--output={home}/source.tar", release, cwd=ROOT)
        run("tar", "--extract", "--file=source.tar", cwd=home)
        script = "source ci/common; cargo build --locked --package seawall --bin seawall --target-dir target"
        run("bash", "-c", script, cwd=home)
    return str(program)
