"""An embedding that needs no model: texts are near each other if they share words."""

import re
import zlib

import numpy


def embed(text: str, dimensions: int = 384) -> list[float]:
    """The sum of one fixed random vector for each word, scaled to length 1."""
    words = re.findall(r"\w+", text.lower()) or [""]
    total = sum(numpy.random.RandomState(zlib.crc32(word.encode())).standard_normal(dimensions) for word in words)
    return (total / numpy.linalg.norm(total)).tolist()
