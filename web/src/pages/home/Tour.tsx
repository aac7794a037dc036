import { Link } from "@tanstack/react-router";
import { Section } from "../../ui/Page";
import styles from "./home.module.css";
import { text } from "./text";

const QUESTION = "Who leads the team that deals with leaking stoves?";
const COMPLAINTS_QUERY = `MATCH (m:Memory {role: 'user'})-[:MENTIONS]->(product:Product)<-[:SUPPLIES]-(supplier:Supplier)
SEARCH m SIMILAR TO 'a complaint about a product', MATCHES 'leak faulty' LIMIT 5
RETURN supplier, product, m AS complaint`;
const LOW_STOCK_QUERY = `query LowStock {
  products(where: {stock: {lt: 5}}) {
    nodes { name stock supplier { node { name } } }
  }
}`;

/** Things to try in the example of `memql serve --demo`, which prints the same as commands. */
export function Tour({ answer }: { answer: string | undefined }) {
  const { title, introduction, ask, query, outdated, graphql } = text.tour;
  return (
    <Section title={title}>
      <p>{introduction}</p>
      <ol className={styles.tour}>
        <li>
          <Link to="/ask" search={{ q: QUESTION }}>
            <b>{ask.title}</b> <span>{ask.detail(QUESTION)}</span>
          </Link>
        </li>
        <li>
          <Link to="/query" search={{ q: COMPLAINTS_QUERY }}>
            <b>{query.title}</b> <span>{query.detail}</span>
          </Link>
        </li>
        {answer && (
          <li>
            <Link to="/item/$id" params={{ id: answer }}>
              <b>{outdated.title}</b> <span>{outdated.detail}</span>
            </Link>
          </li>
        )}
        <li>
          <Link to="/query" search={{ q: LOW_STOCK_QUERY, language: "graphql", api: "app" }}>
            <b>{graphql.title}</b> <span>{graphql.detail}</span>
          </Link>
        </li>
      </ol>
    </Section>
  );
}
