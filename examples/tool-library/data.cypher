// Fictional data for types.graphql. Load it with `memql query data.cypher`.
UNWIND [
  {code: 'T1', name: 'Cordless drill', deposit: 30.0, condition: 'GOOD', uses: ['holes', 'screws'], shelf: 'Workshop'},
  {code: 'T2', name: 'Bar clamp', deposit: 4.0, condition: 'GOOD', uses: ['gluing'], shelf: 'Workshop'},
  {code: 'T3', name: 'Belt sander', deposit: 25.0, condition: 'WORN', uses: ['floors', 'doors'], shelf: 'Workshop'},
  {code: 'T4', name: 'Hedge trimmer', deposit: 20.0, condition: 'GOOD', uses: ['hedges'], shelf: 'Garden'},
  {code: 'T5', name: 'Wheelbarrow', condition: 'BROKEN', shelf: 'Garden'}
] AS row
MERGE (s:Shelf {name: row.shelf, domain: 'organization'})
CREATE (:Tool {
  code: row.code, name: row.name, deposit_eur: row.deposit, condition: row.condition, uses: row.uses,
  domain: 'organization'
})-[:KEPT_ON]->(s);

CREATE (:Member {card: 1, name: 'Ilse'}), (:Member {card: 2, name: 'Tomo'});

UNWIND [
  {id: 'first', card: 1, due: '2026-05-04', tools: [['T1', 1], ['T2', 4]]},
  {id: 'second', card: 1, due: '2026-06-15', tools: [['T4', 1]]},
  {id: 'third', card: 2, due: '2026-05-11', tools: [['T1', 1], ['T2', 2], ['T3', 1]]}
] AS row
MATCH (m:Member {card: row.card})
CREATE (m)-[:TOOK]->(l:Loan {id: row.id, due: date(row.due)})
WITH l, row UNWIND row.tools AS entry
MATCH (t:Tool {code: entry[0]})
CREATE (l)-[:INCLUDES {quantity: entry[1]}]->(t);
