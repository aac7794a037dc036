import type { AnswerQueryFragment, ReliedSourceFragment } from "../../api/operations";
import { ItemRow } from "../../ui/Item";
import { Section } from "../../ui/Page";
import { propertyValue } from "../../ui/propertyValue";
import styles from "./answer.module.css";
import itemStyles from "./item.module.css";
import { sourceAnchor } from "./SourceCard";
import { text } from "./text";

interface Props {
  query: AnswerQueryFragment;
  nodes: readonly ReliedSourceFragment[];
}

/** The query that the language model has written, the rows that it got, and the nodes behind them. */
export function AnswerRows({ query, nodes }: Props) {
  const isNumber = (column: number) => query.rows.some((row) => typeof row[column] === "number") || undefined;
  return (
    <Section title={text.query}>
      <div id={sourceAnchor(query.label)} tabIndex={-1} className={styles.source}>
        <span className={styles.label}>[{query.label}]</span>
        <div className={styles.sourceBody}>
          <pre className={styles.query}>{query.text}</pre>
          <div className={itemStyles.relationTable}>
            <table>
              <thead>
                <tr>
                  {query.columns.map((name, column) => (
                    <th key={name} scope="col" data-number={isNumber(column)}>
                      {name}
                    </th>
                  ))}
                </tr>
              </thead>
              <tbody>
                {query.rows.map((row, index) => (
                  <tr key={index}>
                    {row.map((value, column) => (
                      <td key={column} data-number={isNumber(column)}>
                        {propertyValue(value)}
                      </td>
                    ))}
                  </tr>
                ))}
              </tbody>
            </table>
          </div>
          <p className={styles.small}>{text.queryRows(query.rows.length, query.truncated)}</p>
          {nodes.length > 0 && (
            <details className={itemStyles.data}>
              <summary>{text.queryNodes(nodes.length)}</summary>
              <ul className={styles.others}>
                {nodes.map(({ item }) => (
                  <ItemRow key={item.id} item={item} />
                ))}
              </ul>
            </details>
          )}
        </div>
      </div>
    </Section>
  );
}
