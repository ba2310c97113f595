"""Asks the book's search what users ask, and looks for the answers in its first hits."""

import html
import json
import re
import tomllib
from dataclasses import dataclass
from pathlib import Path

from lib.commands import run

QUESTIONS = Path(__file__).with_name("questions.toml")
HITS_READ = 3


@dataclass(frozen=True)
class Hit:
    url: str
    # The section, from its heading to the next that the search knows.
    text: str

    def answers(self, patterns: list[str]) -> bool:
        text = " ".join(html.unescape(self.text).split())
        return all(re.search(pattern, text, re.IGNORECASE) for pattern in patterns)


def check_questions(book: Path, file: Path) -> list[str]:
    questions = tomllib.loads(file.read_text())
    problems = unanswered(book, questions)
    print(f"{len(questions) - len(problems)} of {len(questions)} questions are answered by one of the first {HITS_READ} hits", flush=True)
    return problems


def unanswered(book: Path, questions: dict[str, list[str]]) -> list[str]:
    return [
        f'"{question}" is not answered by: {", ".join(hit.url for hit in hits) or "no hit"}'
        for question, hits in search(book, list(questions)).items()
        if not any(hit.answers(questions[question]) for hit in hits)
    ]


def search(book: Path, questions: list[str]) -> dict[str, list[Hit]]:
    found = json.loads(run("node", Path(__file__).with_name("search.mjs"), book, *questions))
    return {question: [Hit(**hit) for hit in hits[:HITS_READ]] for question, hits in zip(questions, found, strict=True)}
