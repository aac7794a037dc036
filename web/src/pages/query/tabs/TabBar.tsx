import { Plus, X } from "lucide-react";
import styles from "../query.module.css";
import type { QueryTabs } from "./tabs";
import { text } from "../text";

interface TabBarProps {
  tabs: QueryTabs;
  /** Return a short name for a query; empty if it has none. */
  findTitle: (query: string) => string;
  onSelect: (id: number) => void;
  onClose: (id: number) => void;
  onOpen: () => void;
}

/** The open queries. */
export function TabBar({ tabs, findTitle, onSelect, onClose, onOpen }: TabBarProps) {
  return (
    <ul className={styles.tabs} aria-label={text.tabs}>
      {tabs.list.map(({ id, name, text: query }) => {
        const title = (name ?? findTitle(query)) || text.untitled;
        return (
          <li key={id} data-active={id === tabs.activeId ? "" : undefined}>
            <button
              type="button"
              aria-current={id === tabs.activeId}
              onClick={() => onSelect(id)}
              title={query}
            >
              {title}
            </button>
            <button type="button" aria-label={`${text.closeTab} ${title}`} onClick={() => onClose(id)}>
              <X size={12} aria-hidden />
            </button>
          </li>
        );
      })}
      <li>
        <button type="button" aria-label={text.newTab} title={text.newTab} onClick={onOpen}>
          <Plus size={14} aria-hidden />
        </button>
      </li>
    </ul>
  );
}
