import { Link, useMatches } from "@tanstack/react-router";
import { useEffect, useRef } from "react";
import { Button } from "../ui/Button";
import type { Overlay } from "./Overlays";
import { usePageLinks } from "./session";
import styles from "./shell.module.css";
import { text } from "./text";

const isMac = navigator.userAgent.includes("Mac");

/** The menu of what the caller may use, grouped by task, and below it what can be done by keyboard. */
export function Navigation({ onOpen }: { onOpen: (overlay: Overlay) => void }) {
  const pages = usePageLinks();
  const entries = pages.filter(({ entry }, index) => entry !== pages[index - 1]?.entry);
  const openEntry = useOpenEntry();
  const navigation = useRef<HTMLElement>(null);
  // Narrow screens show a part of the links only.
  useEffect(() => {
    const link = navigation.current?.querySelector("[aria-current]");
    link?.scrollIntoView({ block: "nearest", inline: "nearest" });
  }, [openEntry]);
  return (
    <nav ref={navigation} aria-label={text.pages} className={styles.navigation}>
      {[...new Set(entries.map(({ group }) => group))].map((name) => (
        <div key={name} className={styles.group}>
          {name && <p>{name}</p>}
          {entries
            .filter(({ group }) => group === name)
            .map(({ to, entry, key }) => (
              <Link
                key={to}
                to={to}
                activeOptions={{ exact: to === "/" }}
                aria-current={entry === openEntry || undefined}
                className={styles.page}
                title={`g ${key}`}
              >
                {entry}
              </Link>
            ))}
        </div>
      ))}
      <div className={styles.hints}>
        <Button emphasis="quiet" onPress={() => onOpen("palette")}>
          {text.commands} <kbd>{isMac ? "⌘" : "Ctrl"} K</kbd>
        </Button>
        <Button emphasis="quiet" onPress={() => onOpen("help")}>
          {text.keyboard} <kbd>?</kbd>
        </Button>
      </div>
    </nav>
  );
}

/** The tabs of the open entry of the menu, if it has several pages. */
export function EntryTabs() {
  const openEntry = useOpenEntry();
  const pages = usePageLinks().filter(({ entry }) => entry === openEntry);
  if (pages.length < 2) return null;
  return (
    <nav aria-label={openEntry} className={styles.tabs}>
      {pages.map(({ to, title, key }) => (
        <Link key={to} to={to} title={`g ${key}`}>
          {title}
        </Link>
      ))}
    </nav>
  );
}

function useOpenEntry(): string | undefined {
  const path = useMatches({ select: (matches) => matches.at(-1)?.routeId });
  return usePageLinks().find(({ to }) => to === path)?.entry;
}
