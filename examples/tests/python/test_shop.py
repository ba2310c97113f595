import shop
from seawall_sim import Server


def test_code_expires(seawall_server: Server) -> None:
    code = shop.issue_code("user-1")
    assert shop.is_valid("user-1", code)
    seawall_server.advance(61)
    assert not shop.is_valid("user-1", code)


def test_each_order_gets_one_invoice() -> None:
    orders = [f"order-{number}" for number in range(20)]
    for order in orders:
        shop.place_order(order)
    assert shop.open_invoices() == orders


def test_new_shop_has_no_invoices() -> None:
    assert shop.open_invoices() == []
