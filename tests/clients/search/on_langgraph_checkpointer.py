"""LangGraph's checkpointer: a graph stops for an approval, and resumes from its checkpoint."""

import operator
from typing import Annotated, TypedDict

from deployment import connect, expect, lose_primary
from langgraph.checkpoint.redis import RedisSaver
from langgraph.graph import START, StateGraph
from langgraph.types import Command, interrupt

THREADS = [f"7b0c1f6e-52a4-4c0e-9d55-00000000000{number}" for number in range(2)]
FIRST, SECOND = ({"configurable": {"thread_id": thread}} for thread in THREADS)


class Order(TypedDict):
    steps: Annotated[list[str], operator.add]


def draft(_: Order) -> Order:
    return {"steps": ["drafted"]}


def approve(_: Order) -> Order:
    return {"steps": [interrupt("Approve?")]}


saver = RedisSaver(redis_client=connect(), ttl={"default_ttl": 60, "refresh_on_read": True})
saver.setup()
graph = StateGraph(Order).add_sequence([draft, approve]).add_edge(START, "draft").compile(checkpointer=saver)
for thread in (FIRST, SECOND):
    expect(graph.invoke({"steps": []}, thread)["steps"], ["drafted"])

lose_primary()

expect(graph.get_state(FIRST).next, ("approve",))
expect(graph.invoke(Command(resume="approved"), FIRST)["steps"], ["drafted", "approved"])
history = list(graph.get_state_history(FIRST))
expect([state.metadata["step"] for state in history], [2, 1, 0, -1])
expect(graph.get_state(history[1].config).values, {"steps": ["drafted"]})
expect([it.metadata["step"] for it in saver.list(FIRST, filter={"source": "input"})], [-1])
saver.delete_thread(THREADS[0])
expect(list(saver.list(FIRST)), [])
expect(graph.invoke(Command(resume="refused"), SECOND)["steps"], ["drafted", "refused"])
