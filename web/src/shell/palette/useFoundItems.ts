import { useNavigate } from "@tanstack/react-router";
import { useEffect, useState } from "react";
import { useRead } from "../../api/hooks";
import { PaletteItems, type ItemSummaryFragment } from "../../api/operations";
import { itemTitle, typeName } from "../../domain/kinds";
import { text as texts } from "../text";
import type { Command } from "./useCommands";
import { useOwnItems } from "./useOwnItems";

/** Milliseconds without a key after which items are searched. */
const PAUSE = 150;

/** Return commands that open the items that match a text. They are searched once the reader stops typing. */
export function useFoundItems(text: string): Command[] {
  const navigate = useNavigate();
  const [settledText, setSettledText] = useState("");
  useEffect(() => {
    const timer = setTimeout(() => setSettledText(text), PAUSE);
    return () => clearTimeout(timer);
  }, [text]);
  const variables = { text: settledText, params: { text: settledText } };
  const { data } = useRead(PaletteItems, variables, { isEnabled: settledText !== "" });
  const own = useOwnItems(settledText);
  if (!text) return [];
  const named =
    data?.names.__typename === "MemqlResult" ? (data.names.rows as [string, string, string][]) : [];
  const open = (id: string, kind: string, title: string): Command => ({
    id,
    kind,
    title,
    run: () => void navigate({ to: "/item/$id", params: { id } }),
  });
  const openItem = (item: ItemSummaryFragment) => open(item.id, typeName(item), itemTitle(item));
  const listAll = {
    id: "all items",
    title: texts.allMatches,
    run: () => void navigate({ to: "/items", search: { text } }),
  };
  return [
    ...own.items.map(openItem),
    ...named.map((row) => open(...row)),
    ...(data?.search.nodes.map(openItem) ?? []),
    ...(own.totalCount > own.items.length ? [listAll] : []),
  ];
}
