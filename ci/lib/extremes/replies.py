"""Checks the framing of replies in RESP2 and RESP3."""


def split(stream: bytes) -> list[bytes]:
    """The replies, without push messages. Raises ValueError if the bytes are not whole replies."""
    replies, start = [], 0
    while start < len(stream):
        end = _end_of_reply(stream, start)
        if not stream.startswith(b">", start):
            replies.append(stream[start:end])
        start = end
    return replies


def _end_of_reply(stream: bytes, at: int) -> int:
    missing = 1
    while missing:
        end = stream.index(b"\r\n", at)
        kind, rest, at = stream[at : at + 1], stream[at + 1 : end], end + 2
        missing -= 1
        if kind in b"*~>%":
            missing += max(0, int(rest)) * (2 if kind == b"%" else 1)
        elif kind in b"$=!":
            at += int(rest) + 2 if int(rest) >= 0 else 0
        if kind not in b"*~>%$=!+-:,_#(" or stream[at - 2 : at] != b"\r\n":
            raise ValueError(f"no value ends at byte {at}")
    return at
