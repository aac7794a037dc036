import { useNavigate } from "@tanstack/react-router";
import { useEffect, useState } from "react";
import { useRead } from "../../api/hooks";
import { PaletteItems, type PaletteItemsQuery } from "../../api/operations";
import { itemTitle } from "../../domain/kinds";
import type { Command } from "./useCommands";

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
  if (!text || !data) return [];
  return toItems(data).map((item) => ({
    ...item,
    run: () => void navigate({ to: "/item/$id", params: { id: item.id } }),
  }));
}

function toItems({ names, search }: PaletteItemsQuery): { id: string; kind: string; title: string }[] {
  const named = names.__typename === "MemqlResult" ? (names.rows as [string, string, string][]) : [];
  return [
    ...named.map(([id, kind, title]) => ({ id, kind, title })),
    ...search.nodes.map((item) => ({ id: item.id, kind: item.kind, title: itemTitle(item) })),
  ];
}
