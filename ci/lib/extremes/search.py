"""Indexes for FT.*, and requests that fit them. Only database 0 is indexed, so each case makes its own."""

import re
import shlex
from random import Random

from lib.extremes import values
from lib.extremes.requests import Request, Role, Word

INDEX = b"idx"
# A vector of two FLOAT32.
VECTOR = "PARAMS 2 b aaa?bbb? DIALECT 2"
FIELDS = {"t": "TEXT SORTABLE", "g": "TAG INDEXMISSING", "n": "NUMERIC SORTABLE", "p": "GEO"}
DOCUMENTS = b"""for i = 1, ARGV[2] do
  local t, g, p = 'hello world w' .. i .. string.rep(' a running', i == 1 and 20000 or 1), 'red,g' .. i, '14,' .. i % 80
  if ARGV[1] == 'JSON' then redis.call('JSON.SET', i, '$', cjson.encode{t = t, g = {'red', g}, n = i, p = p, v = {i, 1}})
  else redis.call('HSET', i, 't', t, 'g', g, 'n', i, 'p', p, 'v', struct.pack('<ff', i, 1)) end
end"""

QUERIES = ["*", "hello", '"hello world"', "w1* | *or* | w'w?*1'", "%%%w123%%%", "-w1 ~running", "@g:{red | g1*}", "@n:[1 500]"]
QUERIES += ["@p:[14 37 500 km]", "(hello running)=>{$slop:2; $weight:2}", "-ismissing(@g)", "@v:[VECTOR_RANGE 900 $b]"]
QUERIES += ["*=>[KNN 10 @v $b EF_RUNTIME 20]", "@n:[1 500]=>[KNN 10 @v $b]"]
EXPRESSIONS = ["@n ^ 2 % 3", 'format("%s%s", @t, @t)', 'split(@t, " ")', "substr(@t, 1, 5)", "timefmt(@n * 2)", "month(@n * 2)"]
# Words between < and > may be repeated. A number before them that begins with # counts them.
SEARCH_OPTIONS = ["WITHSCORES LIMIT 0 1000", "SORTBY t DESC LIMIT 5 5", "RETURN #1 < t >", "INKEYS #1 < 1 >", "SLOP 1 INORDER"]
SEARCH_OPTIONS += ["HIGHLIGHT TAGS b b", "SUMMARIZE FRAGS 3 LEN 5 SEPARATOR s", "< FILTER n 1 9 >", "SCORER TFIDF TIMEOUT 900"]
STEPS = ["LOAD #1 < @t >", "< APPLY EXPRESSION AS t >", "< FILTER EXPRESSION >", "SORTBY #1 < @n > MAX 9", "LOAD * LIMIT 0 900"]
STEPS += [f"GROUPBY 1 @g < REDUCE {it} AS r >" for it in ("TOLIST 1 @t", "QUANTILE 2 @n 0.5", "RANDOM_SAMPLE 2 @t 5")]
STEPS += ["< GROUPBY 0 REDUCE TOLIST 1 @t AS t >", "LOAD * WITHCURSOR COUNT 5 MAXIDLE 900"]
NEIGHBOURS = ["KNN 2 K 10 COMBINE RRF 4 WINDOW 20 CONSTANT 60", "RANGE 2 RADIUS 900 COMBINE LINEAR 4 ALPHA 0.5 BETA 0.5"]
NEW_FIELDS = ["< f TEXT WEIGHT 2 >", "< t AS f TAG SORTABLE >"]
NEW_FIELDS += ["< v AS f VECTOR HNSW 10 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 M 4 EF_CONSTRUCTION 9 >"]
RULES = ["PREFIX #1 < 1 >", "STOPWORDS #1 < a >", "FILTER EXPRESSION", "TEMPORARY 9 SCORE 0.5"]
USUAL = {
    "ft.search": [f"idx TEXT_QUERY {it} {VECTOR}" for it in SEARCH_OPTIONS],
    "ft.aggregate": [f"idx TEXT_QUERY {it} {VECTOR}" for it in STEPS],
    "ft.hybrid": [f"idx SEARCH TEXT_QUERY VSIM @v $b {it} LOAD #1 < @t > PARAMS 2 b aaa?bbb?" for it in NEIGHBOURS],
    "ft.profile": [f"idx {it} QUERY TEXT_QUERY {VECTOR}" for it in ("SEARCH", "AGGREGATE")],
    "ft.explain": [f"idx TEXT_QUERY {VECTOR}"],
    "ft.explaincli": [f"idx TEXT_QUERY {VECTOR}"],
    "ft.spellcheck": [f"idx {it} DISTANCE 4 < TERMS INCLUDE a >" for it in ("'wx1 helo'", "@t:wx1")],
    "ft.tagvals": ["idx g"],
    "ft._shardterms": ["idx TAGS g"],
    "ft.get": ["idx 1"],
    "ft.mget": ["idx < 1 >"],
    "ft.del": ["idx 1"],
    "ft.create": [f"other {rule} SCHEMA {field}" for rule in RULES for field in NEW_FIELDS],
    "ft.alter": [f"idx SCHEMA ADD {it}" for it in NEW_FIELDS],
}


def needs_index(name: str) -> bool:
    return name.startswith("ft.") and not name.startswith("ft.sug")


def setup(random: Random) -> list[Request]:
    """The last request waits until all documents are indexed."""
    key_type, root = random.choice([("HASH", ""), ("HASH", ""), ("JSON", "$.")])
    fields = FIELDS | {"v": f"VECTOR {random.choice(['FLAT', 'HNSW'])} 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"}
    schema = " ".join(f"{root}{name} AS {name} {kind}" for name, kind in fields.items())
    lines = [f"FT.CREATE idx ON {key_type} SCHEMA {schema}", "FT.DICTADD a hello wx2", "FT.ALIASADD a idx", "FT.SEARCH idx w0"]
    documents = Request([b"EVAL", DOCUMENTS, b"0", key_type.encode(), random.choice([b"5", b"5", b"1500"])])
    return [documents, *(Request(it.encode().split()) for it in lines)]


def usual(random: Random, name: str) -> list[Word]:
    words: list[Word] = []
    start = 0
    for text in shlex.split(random.choice(USUAL[name])):
        if text == "<":
            start = len(words)
        elif text == ">":
            words[start] = Word(words[start].text, words[start].role, len(words) - start)
        else:
            words.append(_word(random, text))
    return words


def _word(random: Random, text: str) -> Word:
    if text in ("TEXT_QUERY", "EXPRESSION"):
        return Word(random.choice(QUERIES if text == "TEXT_QUERY" else EXPRESSIONS).encode())
    if text.startswith("#"):
        return Word(text[1:].encode(), Role.COUNT)
    return Word(text.encode(), Role.TOKEN if text.isupper() or text.encode() == INDEX else Role.VALUE)


def is_query_or_expression(text: bytes) -> bool:
    return text.decode("latin-1") in QUERIES + EXPRESSIONS


def extreme(random: Random, text: bytes, limit_bytes: int) -> bytes:
    """A query or an expression with an extreme number, or with many or deep parts."""
    numbers = list(re.finditer(rb"\b\d+\b", text))
    if numbers and random.random() < 0.5:
        number = random.choice(numbers)
        return text[: number.start()] + values.extreme(random, number[0], "ft", limit_bytes) + text[number.end() :]
    frames = [(text + b" ", b""), (text + b"|", b""), (b"-(", b")"), (b"(" + text + b"|~", b")")]
    if text.decode() in EXPRESSIONS:
        frames = [(text + b"+", b""), (b"2^", b""), (b"!", b""), (b"upper(", b")"), (b'format("%s%s",@t,', b")")]
    before, after = random.choice(frames)
    count = values.times(random, limit_bytes // len(before + after))
    return before * count + text + after * count
