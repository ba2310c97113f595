"""LlamaIndex: retrieval with filters, from its default schema with two more fields."""

import redis.asyncio
from deployment import connect, expect, lose_primary
from embedding import embed
from llama_index.core import Document, VectorStoreIndex
from llama_index.core.embeddings import BaseEmbedding
from llama_index.core.vector_stores import MetadataFilter, MetadataFilters
from llama_index.vector_stores.redis import RedisVectorStore
from llama_index.vector_stores.redis.schema import RedisVectorStoreSchema


class Words(BaseEmbedding):
    def _get_text_embedding(self, text: str) -> list[float]:
        return embed(text, 1536)

    def _get_query_embedding(self, query: str) -> list[float]:
        return self._get_text_embedding(query)

    async def _aget_query_embedding(self, query: str) -> list[float]:
        return self._get_text_embedding(query)


def retrieve(question: str, *filters: MetadataFilter) -> list[str]:
    retriever = index.as_retriever(similarity_top_k=2, filters=MetadataFilters(filters=list(filters)) if filters else None)
    return [hit.node.ref_doc_id for hit in retriever.retrieve(question)]


client, schema = connect(), RedisVectorStoreSchema()
schema.add_fields([{"name": "topic", "type": "tag"}, {"name": "year", "type": "numeric"}])
store = RedisVectorStore(schema, redis_client=client, redis_client_async=connect(redis.asyncio))
index = VectorStoreIndex.from_vector_store(store, embed_model=Words())
index.insert(Document(id_="doc-apples", text="red apples grow on trees", metadata={"topic": "fruit", "year": 2020}))
index.insert(Document(id_="doc-pears", text="green pears grow slowly", metadata={"topic": "fruit", "year": 2024}))

lose_primary()

index.insert(Document(id_="doc-trains", text="night trains cross borders", metadata={"topic": "travel", "year": 2010}))
expect(retrieve("where do red apples grow"), ["doc-apples", "doc-pears"])
expect(retrieve("red apples", MetadataFilter(key="topic", value="travel")), ["doc-trains"])
expect(retrieve("red apples", MetadataFilter(key="year", value=2020, operator=">")), ["doc-pears"])
index.delete_ref_doc("doc-apples")
expect(retrieve("where do red apples grow"), ["doc-pears", "doc-trains"])
store.delete_index()
expect((store.index_exists(), client.keys("llama_index*")), (False, []))
