import { Link } from "@tanstack/react-router";
import type { ItemFacetsQuery } from "../../api/operations";
import type { ItemSearch } from "../../domain/itemSearch";
import { isOwnKind, KINDS, kindStyle, PLAIN_KIND } from "../../domain/kinds";
import { KindMark } from "../../ui/Item";
import styles from "./items.module.css";
import { text } from "./text";

const ORDER = Object.keys(KINDS);

/** The list of a kind, or of the plain nodes with a label. */
interface Entry {
  kind?: string;
  label?: string;
  count?: number;
}

interface KindListProps {
  /** Undefined until the numbers are known. */
  facets: ItemFacetsQuery | undefined;
  search: ItemSearch;
}

const nameOf = ({ kind, label }: Entry) => label ?? kind ?? "";
const place = ({ kind = "" }: Entry) => (isOwnKind(kind) ? -1 : ORDER.indexOf(kind));

/** Links to the lists of the kinds, with the numbers of items. Own data comes first, its labels like its kinds. */
export function KindList({ facets, search }: KindListProps) {
  const kinds = facets?.all.aggregate.kinds.nodes ?? [];
  const labels = facets?.plain.aggregate.labels.nodes ?? [];
  const isKind = (name: unknown) => kinds.some(({ keys }) => keys[0]?.value === name);
  const entries: Entry[] = [
    ...kinds
      .map(({ count, keys }) => ({ kind: keys[0]?.value ?? "", count }))
      .filter(({ kind }) => kind !== PLAIN_KIND || facets?.unlabelled.totalCount),
    // A declared kind has adopted the nodes with its name as a label.
    ...labels.flatMap(({ count, keys: [key] }) =>
      key?.value && !isKind(key.value) ? [{ kind: PLAIN_KIND, label: key.value, count }] : [],
    ),
  ];
  const selected = { kind: search.kind, label: search.kind === PLAIN_KIND ? search.label : undefined };
  const isSelected = ({ kind, label }: Entry) => kind === selected.kind && label === selected.label;
  if (search.kind && !entries.some(isSelected)) entries.push(selected);
  entries.sort((a, b) => place(a) - place(b) || nameOf(a).localeCompare(nameOf(b)));

  /** Return the address of a list. Own data shares neither its order nor most filters with other lists. */
  function toSearch(entry: Entry): ItemSearch {
    if (isSelected(entry)) return search;
    const { text, from, to, show } = search;
    const kept = isOwnKind(entry.kind) || isOwnKind(search.kind) ? { text, from, to, show } : search;
    return { ...kept, kind: entry.kind, ...(entry.label && { label: entry.label }) };
  }
  return (
    <nav aria-label={text.kinds} className={styles.kinds}>
      {[{ count: facets?.all.totalCount }, ...entries].map((entry: Entry) => (
        <Link
          key={`${entry.kind} ${entry.label}`}
          to="/items"
          search={toSearch(entry)}
          activeOptions={{ exact: true }}
          className={styles.kind}
        >
          {entry.kind && <KindMark kind={nameOf(entry)} />}
          {entry.kind ? (entry.label ?? kindStyle(entry.kind).plural) : text.allKinds}
          <span className={styles.count}>{entry.count?.toLocaleString()}</span>
        </Link>
      ))}
    </nav>
  );
}
