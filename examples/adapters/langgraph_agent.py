"""A LangChain agent that remembers across threads, with a LangGraph store. Needs: pip install langchain"""

from langchain.agents import create_agent
from langchain_core.language_models import SimpleChatModel

import memql
from memql.adapters.langchain import MemQLMiddleware
from memql.adapters.langgraph import MemQLStore


class ScriptedModel(SimpleChatModel):
    """Stands in for a language model, and prints what it receives."""

    _llm_type = "scripted"

    def _call(self, messages, *arguments, **options):
        print(*(f"{message.type}: {message.text}" for message in messages), sep="\n", end="\n\n")
        return "Noted."


model = ScriptedModel()

with memql.open() as db:
    ann = db.user("ann", name="Ann")

    store = MemQLStore(ann)
    agent = create_agent(model, middleware=[MemQLMiddleware(ann)], store=store)
    agent.invoke({"messages": "I am allergic to peanuts."}, {"configurable": {"thread_id": "monday"}})
    agent.invoke({"messages": "What should I cook?"}, {"configurable": {"thread_id": "friday"}})

    store.put(("travel",), "seat", {"text": "Prefers aisle seats"})
    for item in store.search(("travel",), query="seats"):
        print(item.key, item.value)
