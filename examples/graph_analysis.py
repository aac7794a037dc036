"""Analyze what MemQL derives from chats, with data frames and a graph library. Needs: pip install pandas networkx

Run it as a program, or cell by cell in an editor that knows `# %%`, from this folder.
"""

# %% Add the chats of two users. The server derives memories, facts and entities from them.
from pathlib import Path

import networkx as nx
import pandas as pd

import memql

folder = Path(globals().get("__file__", "notebook")).parent / "chats"
db = memql.open()
for file in sorted(folder.glob("*.jsonl")):
    user = db.user(file.stem)
    chats = pd.read_json(file, lines=True).rename(columns={"occurredAt": "time"})
    for conversation, messages in chats.groupby("stream"):
        user.add(messages[["role", "author", "content", "time"]].to_dict("records"), conversation=conversation)
    print(f"{user.id}: {len(chats)} messages, {len(user.facts())} facts")

# %% What kinds of facts are known of each user?
facts = db.query("MATCH (f:Fact) RETURN f.owner AS user, f.predicate AS predicate, f.text AS text").to_pandas()
print(pd.crosstab(facts["predicate"], facts["user"]))

# %% Which entities does Nora mention together? A user's query sees only their own items.
nora = db.user("nora")
pairs = nora.query(
    """MATCH (a:Entity)<-[:MENTIONS]-(m:Memory)-[:MENTIONS]->(b:Entity) WHERE a.name < b.name
    RETURN a.name AS source, b.name AS target, count(m) AS weight ORDER BY source, target"""
).to_pandas()
graph = nx.from_pandas_edgelist(pairs, edge_attr="weight")
print(f"{graph.number_of_nodes()} entities, {graph.number_of_edges()} pairs")

# %% Who connects the others, and which groups are there?
centrality = pd.Series(nx.betweenness_centrality(graph)).nlargest(3)
print("most central:", ", ".join(centrality.index))
for group in nx.community.greedy_modularity_communities(graph, weight="weight"):
    print("group:", ", ".join(sorted(group)))

# %%
db.close()
