"""LangGraph's store: memories in namespaces, found by key, by filter and by a vector."""

from deployment import connect, expect, lose_primary
from embedding import embed
from langgraph.store.redis import RedisStore

ANN, BOB = ("memories", "ann"), ("memories", "bob-2")

index = {"dims": 384, "embed": lambda texts: [embed(text) for text in texts], "fields": ["text"]}
store = RedisStore(connect(), index=index, ttl={"default_ttl": 60})
store.setup()
store.put(ANN, "food", {"text": "likes pizza with olives", "kind": "taste"})
store.put(ANN, "home-town", {"text": "lives in Lisbon", "kind": "fact"})
store.put(BOB, "food", {"text": "likes pizza", "kind": "taste"})

lose_primary()

expect(store.get(ANN, "home-town").value["text"], "lives in Lisbon")
expect([it.value["text"] for it in store.search(ANN, query="likes pizza", limit=1)], ["likes pizza with olives"])
expect([it.key for it in store.search(ANN, filter={"kind": "fact"})], ["home-town"])
expect(len(store.search(("memories",))), 3)
expect(sorted(store.list_namespaces()), [ANN, BOB])
store.put(ANN, "food", {"text": "prefers soup", "kind": "taste"})
expect(sorted(it.value["text"] for it in store.search(ANN)), ["lives in Lisbon", "prefers soup"])
store.delete(ANN, "food")
expect(store.get(ANN, "food"), None)
expect(store.get(BOB, "food").value["text"], "likes pizza")
