import { useNavigate } from "@tanstack/react-router";
import { useEffect, useEffectEvent } from "react";
import { preloadPalette, type Overlay } from "./Overlays";
import { PAGES } from "./pages";

/** Time for the second key of `g` and a letter, in milliseconds. */
const SEQUENCE_TIME = 1500;

/** Id of the search field in the header, or on the page Ask. */
export const SEARCH_FIELD = "search";

/** Id of the element around the page. */
export const CONTENT = "content";

/** Leave a field, so that the keys of the page work again. */
export function focusContent(): void {
  document.getElementById(CONTENT)?.focus();
}

/** Return whether a key belongs to the field that has the focus. */
export function isTyping(target: EventTarget | null): boolean {
  return (
    target instanceof HTMLElement &&
    (target.isContentEditable || /^(INPUT|TEXTAREA|SELECT)$/.test(target.tagName))
  );
}

/** Handle the keys that work on every page: `/` for the search, `g` and a letter for the pages, Ctrl K (on a Mac also
 * ⌘ K) for the commands, `?` for help. */
export function useShortcuts(onOpen: (overlay: Overlay) => void): void {
  const navigate = useNavigate();
  const open = useEffectEvent(onOpen);
  useEffect(() => {
    let startedAt = -Infinity;
    // The second key is caught first, so that it isn't taken for a key of the page.
    function handleSecondKey(event: KeyboardEvent) {
      if (event.timeStamp - startedAt >= SEQUENCE_TIME || isTyping(event.target)) return;
      startedAt = -Infinity;
      const page = PAGES.find(({ key }) => key === event.key);
      if (!page) return;
      event.preventDefault();
      event.stopPropagation();
      void navigate({ to: page.to });
    }
    function handle(event: KeyboardEvent) {
      if (event.key === "Control" || event.key === "Meta") preloadPalette();
      if ((event.ctrlKey || event.metaKey) && event.key.toLowerCase() === "k" && !event.defaultPrevented) {
        event.preventDefault();
        open("palette");
      }
      if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey || isTyping(event.target))
        return;
      if (event.key === "/") {
        event.preventDefault();
        document.getElementById(SEARCH_FIELD)?.focus();
      } else if (event.key === "?") open("help");
      else if (event.key === "g") startedAt = event.timeStamp;
    }
    document.addEventListener("keydown", handleSecondKey, { capture: true });
    document.addEventListener("keydown", handle);
    return () => {
      document.removeEventListener("keydown", handleSecondKey, { capture: true });
      document.removeEventListener("keydown", handle);
    };
  }, [navigate]);
}
