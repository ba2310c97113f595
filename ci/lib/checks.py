"""The checks of a case. Each raises `Failed` with what it has found."""

from lib.waiting import Failed


def require(condition: object, failure: str) -> None:
    if not condition:
        raise Failed(failure)


def expect(what: str, seen: object, expected: object) -> None:
    if seen != expected:
        raise Failed(f"{what}: expected {expected!r:.500}, seen {seen!r:.1500}")


def expect_in(what: str, text: str, part: str) -> None:
    if part not in text:
        raise Failed(f"{what} lacks {part!r}:\n{text[-2000:]}")
