import { useState, type CSSProperties, type ReactNode } from "react";
import styles from "./analytics.module.css";
import { text } from "./text";

export interface Series {
  title: string;
  /** The name of a colour of the theme, such as `--kind-event`. */
  color: string;
  /** One for each interval; null where nothing was measured. */
  values: readonly (number | null)[];
  /** The figure of the whole period; the sum by default. */
  total?: number | null;
  /** A part of each value, which is drawn in another colour. */
  part?: { title: string; values: readonly number[] };
  format?: (value: number | null) => string;
}

const sum = (values: readonly (number | null)[]) =>
  values.reduce<number>((all, value) => all + (value ?? 0), 0);
const formatCount = (value: number | null) => (value ?? 0).toLocaleString();

/** A chart for each series over the same intervals, and their numbers as a table. `names` are those of the intervals. */
export function Charts({ names, series }: { names: readonly string[]; series: readonly Series[] }) {
  const [pointed, setPointed] = useState<number>();
  const [isTableOpen, setTableOpen] = useState(false);
  return (
    <>
      <div className={styles.charts}>
        {series.map((each) => (
          <Chart key={each.title} series={each} names={names} pointed={pointed} onPoint={setPointed} />
        ))}
      </div>
      <details onToggle={(event) => setTableOpen(event.currentTarget.open)}>
        <summary className={styles.note}>{text.table}</summary>
        {isTableOpen && <SeriesTable names={names} series={series} />}
      </details>
    </>
  );
}

interface ChartProps {
  series: Series;
  names: readonly string[];
  /** The interval under the pointer, whose figures all charts show in place of their totals. */
  pointed: number | undefined;
  onPoint: (index: number | undefined) => void;
}

function Chart({ series, names, pointed, onPoint }: ChartProps) {
  const { title, color, values, total = sum(values), part, format = formatCount } = series;
  const highest = Math.max(0, ...values.map((value) => value ?? 0));
  const peak = `${text.highest} ${format(highest)}`;
  const partValue = part && (pointed === undefined ? sum(part.values) : (part.values[pointed] ?? 0));
  return (
    <figure className={styles.chart} style={{ "--bar": `var(${color})` } as CSSProperties}>
      <figcaption>
        <span className={styles.title}>
          <span>{title}</span>{" "}
          <span className={styles.peak}>{pointed === undefined ? highest > 0 && peak : names[pointed]}</span>
        </span>
        <span className={styles.figure}>
          <b>{format(pointed === undefined ? total : (values[pointed] ?? null))}</b>{" "}
          {part && <span className={styles.legend}>{`${formatCount(partValue ?? 0)} ${part.title}`}</span>}
        </span>
      </figcaption>
      <div
        role="img"
        aria-label={`${title}, ${peak}`}
        className={styles.bars}
        onPointerLeave={() => onPoint(undefined)}
      >
        {values.map((value, index) => (
          <span
            key={index}
            data-pointed={index === pointed || undefined}
            onPointerEnter={() => onPoint(index)}
          >
            {value ? (
              <span style={{ height: `${(100 * value) / highest}%` }}>
                {part && <span style={{ height: `${(100 * (part.values[index] ?? 0)) / value}%` }} />}
              </span>
            ) : null}
          </span>
        ))}
      </div>
      <p className={styles.range} aria-hidden>
        <span>{names[0]}</span>
        <span>{names.at(-1)}</span>
      </p>
    </figure>
  );
}

/** The newest interval is first. */
function SeriesTable({ names, series }: { names: readonly string[]; series: readonly Series[] }) {
  const columns = series.flatMap((each): Pick<Series, "title" | "values" | "format">[] =>
    each.part ? [each, { ...each.part, title: `… ${each.part.title}` }] : [each],
  );
  return (
    <NumberTable
      label={text.table}
      columns={[text.start, ...columns.map(({ title }) => title)]}
      rows={names
        .map((name, index) => [
          name,
          ...columns.map(({ values, format = formatCount }) => format(values[index] ?? null)),
        ])
        .reverse()}
    />
  );
}

interface NumberTableProps {
  label: string;
  columns: readonly string[];
  /** Each begins with its name. */
  rows: readonly (readonly string[])[];
}

export function NumberTable({ label, columns, rows }: NumberTableProps) {
  return (
    <div className={styles.scroll} role="group" aria-label={label} tabIndex={0}>
      <table className={styles.table}>
        <thead>
          <tr>
            {columns.map((title) => (
              <th key={title}>{title}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(([name, ...cells], row) => (
            <tr key={row}>
              <th scope="row">{name}</th>
              {cells.map((cell, column) => (
                <td key={column}>{cell}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

export interface Share {
  key: string;
  name: ReactNode;
  figure: string;
  /** Length of the bar, from 0 to 1. */
  share: number;
}

/** Names with a figure and a bar each. */
export function Shares({ rows }: { rows: readonly Share[] }) {
  return (
    <ul className={styles.shares}>
      {rows.map(({ key, name, figure, share }) => (
        <li key={key}>
          <div>{name}</div>
          <span className={styles.note}>{figure}</span>
          <span className={styles.track} aria-hidden>
            <span style={{ width: `${100 * share}%` }} />
          </span>
        </li>
      ))}
    </ul>
  );
}
