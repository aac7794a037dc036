"""A program that uses the REST API and mem0's routes: `python rest_program.py URL`, for a server without data.
The sentences are model-written."""

import sys

import httpx

ALLERGY = "I am allergic to peanuts."
CHAT = [{"role": "user", "content": ALLERGY}, {"role": "assistant", "content": "Noted."}]


def call(address, status=200, /, **body):
    response = http.request(*address.split(), json=body or None)
    assert response.status_code == status, (address, response.status_code, response.text)
    return response.json()


def use_messages():
    fields = {"user": "ann", "name": "Ann", "conversation": "food", "metadata": {"project": "kiln"}}
    added = call("POST /api/messages", messages=[{"role": "system", "content": "Be brief."}, *CHAT], **fields)
    assert (len(added["ids"]), added["known_count"], added["system_count"]) == (2, 0, 1)
    history = [*CHAT, {"role": "user", "content": "I need to renew my passport."}]
    assert call("POST /api/messages", messages=history, time_zone="Europe/Lisbon", **fields)["known_count"] == 2
    context = call("POST /api/context", user="ann", question="What may I eat?", max_tokens=500)
    assert "allergic to peanuts" in context["text"]
    assert call("POST /api/answers", user="ann", text="No peanuts.", given_items=context["given_items"])["id"]
    assert "Ann is allergic to peanuts" in call("GET /api/profile?user=ann")["text"]
    (task,) = call("GET /api/tasks?user=ann")["tasks"]
    assert ("passport" in task["title"], task["status"], task["category"]) == (True, "open", "todo")
    (hit,) = call("POST /api/search", user="ann", text="peanuts", where={"metadata.project": "kiln"}, limit=1)["hits"]
    assert (hit["text"], hit["item"]["kind"]) == (ALLERGY, "Memory")
    assert call("POST /api/search", user="bob", text="peanuts")["hits"] == []


def use_items():
    gate = call("POST /api/memories", user="ann", text="The gate is red.", key="gate", tags=["house"], importance=0.5)
    query = {"query": "MATCH (m:Memory {id: $id}) RETURN m.text AS text", "parameters": {"id": gate["id"]}}
    assert call("POST /api/query", user="ann", **query)["rows"] == [{"text": "The gate is red."}]
    (error,) = call("POST /api/forget", 404, user="bob", id=gate["id"])["errors"]
    assert error["extensions"]["code"] == "NOT_FOUND"
    assert call("POST /api/forget", user="ann", key="gate", reason="painted")["forgotten"]
    assert call("POST /api/query", all_users=True, **query)["rows"] == []
    assert call("PUT /api/documents", user="ann", key="refunds", text="A refund takes a week.")["added"] == 1
    assert call("POST /api/erase", user="ann")["count"]
    assert call("GET /api/profile?user=ann")["facts"] == []


def use_teams():
    """REST has no route that changes a team."""
    join = 'mutation { changeTeam(input: {team: "support", add: ["hana"]}) { __typename } }'
    assert "errors" not in call("POST /graphql", query=join)
    assert call("PUT /api/documents", team="support", key="goodwill", text="Support may refund 50 euros.")["added"] == 1
    assert "errors" not in call("POST /graphql", query="{ position(waitForMemories: true) }")

    question = "How much may support refund?"
    assert "50 euros" in call("POST /api/context", user="hana", question=question)["text"]
    assert "50 euros" not in call("POST /api/context", user="bob", question=question)["text"]


def to_texts(response):
    return sorted(each["memory"] for each in response["results"])


def use_mem0(user, *, add, search, memories):
    """The platform's versions and the open-source server have their own paths."""
    (memory,) = call(f"POST {add}", messages=CHAT[:1], user_id=user, agent_id="cook", metadata={"n": 1})["results"]
    assert memory.items() >= {"memory": ALLERGY, "event": "ADD", "agent_id": "cook", "metadata": {"n": 1}}.items()
    found = call(f"POST {search}", query="Am I allergic to peanuts?", filters={"user_id": user}, top_k=5)
    assert any("allergic to peanuts" in text for text in to_texts(found))
    notes = [{"role": "user", "content": text} for text in ("The gate is red.", "The shed is open.")]
    gate, _ = call(f"POST {add}", messages=notes, user_id=user, infer=False)["results"]
    path = f"{memories}{gate['id']}"
    call(f"PUT {path}", text="The gate is blue.")
    assert call(f"GET {path}")["memory"] == "The gate is blue."
    call(f"DELETE {path}")
    call(f"GET {path}", 404)
    assert [each["event"] for each in call(f"GET {path}/history")] == ["ADD", "UPDATE", "DELETE"]
    assert to_texts(call(f"GET {memories}?user_id={user}")) == [ALLERGY, "The shed is open."]
    call(f"DELETE {memories}?user_id={user}&agent_id=cook")
    assert to_texts(call(f"GET {memories}?user_id={user}")) == ["The shed is open."]


def use_mem0_lists():
    assert call("GET /v1/ping/")["status"] == "ok"
    for number in (1, 2, 3):
        call("POST /v3/memories/add/", messages=f"Shelf {number}", user_id="fay", metadata={"n": number}, infer=False)
    page = call("POST /v3/memories/?page=1&page_size=2", filters={"user_id": "fay"})
    assert (page["count"], to_texts(page), bool(page["next"])) == (3, ["Shelf 2", "Shelf 3"], True)
    filters = {"AND": [{"user_id": "fay"}, {"metadata": {"n": 1}}]}
    assert to_texts(call("POST /v2/memories/", filters=filters)) == ["Shelf 1"]
    third, second = (each["id"] for each in page["results"])
    call("PUT /v1/batch/", memories=[{"memory_id": third, "text": "Shelf 4"}])
    call("DELETE /v1/batch/", memories=[{"memory_id": second}])
    assert to_texts(call("GET /v1/memories/?user_id=fay")) == ["Shelf 1", "Shelf 4"]
    call("DELETE /v2/entities/user/fay/")
    assert to_texts(call("GET /v1/memories/?user_id=fay")) == []


with httpx.Client(base_url=sys.argv[1], timeout=120) as http:
    use_messages()
    use_items()
    use_mem0("cleo", add="/v3/memories/add/", search="/v3/memories/search/", memories="/v1/memories/")
    use_mem0("dora", add="/v1/memories/", search="/v2/memories/search/", memories="/v1/memories/")
    use_mem0("emil", add="/memories", search="/search", memories="/memories/")
    use_mem0_lists()
    use_teams()
sys.stdout.write("done\n")
