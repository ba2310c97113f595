"""Serves product pages from a cache, with redis-py and one address. A price that changes removes its page."""

from service import forever, through_url

PRODUCTS = 3
cache = through_url()
prices = dict.fromkeys(range(PRODUCTS), 100)


def page(product: int) -> bytes:
    key = f"cache:page:{product}"
    if (text := cache.get(key)) is None:
        text = f"Product {product} costs {prices[product]}.".encode()
        cache.set(key, text, ex=60)
    return text


def raise_price(product: int) -> None:
    prices[product] += 1
    cache.delete(f"cache:page:{product}")


def serve(number: int) -> None:
    page(number % PRODUCTS)
    if number % 2:
        raise_price(number % PRODUCTS)


forever(cache, 0.2, serve)
