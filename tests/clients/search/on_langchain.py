"""LangChain: a vector store on hashes and one on JSON, a chat history, and a semantic cache."""

from deployment import connect, expect, lose_primary
from embedding import embed
from langchain_core.embeddings import Embeddings
from langchain_core.language_models import FakeListLLM
from langchain_redis import (
    RedisChatMessageHistory,
    RedisSemanticCache,
    RedisVectorStore,
)
from redisvl.query.filter import Num, Tag

APPLES, PEARS, TRAINS = "red apples grow on trees", "green pears grow slowly", "night trains cross borders"
# Enough documents for an HNSW field to have a graph.
NOTES = [f"note {number} in folder f{number % 20}" for number in range(400)]
client = connect()


class Words(Embeddings):
    def embed_query(self, text: str) -> list[float]:
        return embed(text, 96)

    def embed_documents(self, texts: list[str]) -> list[list[float]]:
        return [self.embed_query(text) for text in texts]


def filled_store(storage: str, algorithm: str) -> RedisVectorStore:
    schema = [{"name": "topic", "type": "tag"}, {"name": "year", "type": "numeric"}]
    store = RedisVectorStore(
        Words(), redis_client=client, index_name=storage, storage_type=storage, indexing_algorithm=algorithm, metadata_schema=schema
    )
    store.add_texts(NOTES, [{"topic": "notes", "year": 1990} for _ in NOTES])
    metadata = [{"topic": "fruit", "year": 2020}, {"topic": "fruit", "year": 2024}, {"topic": "rail-travel", "year": 2010}]
    store.add_texts([APPLES, PEARS, TRAINS], metadata, keys=["apples", "pears", "trains"])
    return store


def nearest(store: RedisVectorStore, text: str, k: int, **options: object) -> list[str]:
    return [document.page_content for document in store.similarity_search(text, k, **options)]


stores = [filled_store("hash", "HNSW"), filled_store("json", "FLAT")]
# With RESP3, a history cannot read FT.INFO of an index that exists, whichever the server.
resp2 = connect(protocol=2)
history = RedisChatMessageHistory("session-1", redis_client=resp2, ttl=3600)
history.add_user_message("Hello")
RedisChatMessageHistory("session-2", redis_client=resp2).add_user_message("Another session")
model = FakeListLLM(responses=["Paris", "Blue", "not cached"], cache=RedisSemanticCache(Words(), redis_client=client))
expect(model.invoke("What is the capital of France?"), "Paris")

lose_primary()

for store in stores:
    expect(nearest(store, NOTES[77], 1), [NOTES[77]])
    expect(nearest(store, "red apples", 5, filter=Tag("topic") == "fruit"), [APPLES, PEARS])
    expect(nearest(store, "red apples", 5, filter=Tag("topic") == "rail-travel"), [TRAINS])
    expect(nearest(store, "red apples", 5, filter=Num("year") > 2020), [PEARS])
    expect([(it.metadata["topic"], round(far, 4)) for it, far in store.similarity_search_with_score(NOTES[5], 1)], [("notes", 0)])
    expect(store.max_marginal_relevance_search("green pears", 2, filter=Num("year") > 2000)[0].page_content, PEARS)
    store.delete(["apples"])
    expect(nearest(store, "red apples", 5, filter=Tag("topic") == "fruit"), [PEARS])

history.add_ai_message("How can I help?")
expect([message.content for message in history.messages], ["Hello", "How can I help?"])
expect([message["content"] for message in history.search_messages("help")], ["How can I help?"])
history.clear()
expect(history.messages, [])

expect(model.invoke("The capital of France is what, please?"), "Paris")
expect(model.invoke("Which colour has a clear sky?"), "Blue")
