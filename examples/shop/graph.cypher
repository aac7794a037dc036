// The catalog, which all users see.
UNWIND [
  ['FT-01', 'Ridge Tent', ['Ridge 2'], 'Shelter', 249.0, 14, 'Tarnwick Canvas', 'Scotland', 21],
  ['FT-02', 'Basecamp Tent', ['Basecamp'], 'Shelter', 429.0, 6, 'Tarnwick Canvas', 'Scotland', 28],
  ['FT-03', 'Squall Tarp', [], 'Shelter', 59.0, 31, 'Tarnwick Canvas', 'Scotland', 14],
  ['FS-01', 'Drift Sleeping Bag', ['Drift bag'], 'Sleeping', 139.0, 22, 'Eiderholm', 'Norway', 35],
  ['FS-02', 'Cloud Mat', [], 'Sleeping', 79.0, 3, 'Eiderholm', 'Norway', 30],
  ['FS-03', 'Nook Pillow', [], 'Sleeping', 19.0, 48, 'Eiderholm', 'Norway', 14],
  ['FC-01', 'Ember Stove', ['Ember'], 'Cooking', 64.0, 9, 'Brennmark Metal', 'Germany', 18],
  ['FC-02', 'Tinder Kettle', [], 'Cooking', 27.0, 40, 'Brennmark Metal', 'Germany', 12],
  ['FC-03', 'Nest Pan Set', [], 'Cooking', 45.0, 17, 'Brennmark Metal', 'Germany', 12],
  ['FL-01', 'Glow Lantern', [], 'Light', 34.0, 2, 'Luzerna', 'Portugal', 10],
  ['FL-02', 'Beam Headtorch', [], 'Light', 39.0, 26, 'Luzerna', 'Portugal', 10],
  ['FP-01', 'Scree Backpack', ['Scree 45'], 'Packs', 119.0, 12, 'Kestrel Stitchworks', 'Wales', 24],
  ['FP-02', 'Otter Dry Bag', [], 'Packs', 16.0, 55, 'Kestrel Stitchworks', 'Wales', 7]
] AS row
MERGE (category:Category {name: row[3], domain: 'organization'})
MERGE (supplier:Supplier {name: row[6], country: row[7], domain: 'organization'})
CREATE (supplier)-[:SUPPLIES {leadDays: row[8]}]->
  (:Product {sku: row[0], name: row[1], aliases: row[2], price: row[4], stock: row[5], domain: 'organization'})
  -[:IN_CATEGORY]->(category)
WITH count(*) AS products

// Customers and their orders, which each of them and the staff see.
UNWIND [
  [1041, 44, 'maya', 'Maya Okafor', 'Leeds', [['FT-01', 1], ['FS-02', 2]]],
  [1042, 40, 'tom', 'Tom Reyes', 'Bristol', [['FC-01', 1], ['FC-02', 1]]],
  [1043, 37, 'priya', 'Priya Nair', 'Glasgow', [['FT-02', 1], ['FL-01', 2], ['FS-03', 4]]],
  [1044, 31, 'jonas', 'Jonas Weber', 'Cardiff', [['FP-01', 1], ['FP-02', 2]]],
  [1045, 26, 'elin', 'Elin Marsh', 'Sheffield', [['FS-01', 1], ['FL-02', 1]]],
  [1046, 22, 'sam', 'Sam Adeyemi', 'Leeds', [['FC-01', 1], ['FC-03', 1]]],
  [1047, 17, 'maya', 'Maya Okafor', 'Leeds', [['FL-01', 1]]],
  [1048, 12, 'jonas', 'Jonas Weber', 'Cardiff', [['FT-03', 1], ['FC-02', 1]]],
  [1049, 8, 'elin', 'Elin Marsh', 'Sheffield', [['FS-02', 1]]],
  [1050, 3, 'tom', 'Tom Reyes', 'Bristol', [['FL-02', 2], ['FP-02', 1]]]
] AS row
MERGE (customer:Customer {user: row[2], name: row[3], city: row[4], owner: row[2]})
CREATE (customer)-[:PLACED]->(order:Order {number: row[0], placedOn: date() - duration({days: row[1]}), owner: row[2]})
WITH order, row[5] AS lines
UNWIND lines AS line
MATCH (product:Product {sku: line[0]})
CREATE (order)-[:CONTAINS {quantity: line[1], price: product.price}]->(product)
