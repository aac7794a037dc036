import { useNavigate } from "@tanstack/react-router";
import { useEffect, useState } from "react";
import { chooseFile, forgetChosenFile } from "./chosenFile";
import { useScope } from "./session";
import styles from "./shell.module.css";
import { text } from "./text";

const hasFiles = (event: DragEvent) => event.dataTransfer?.types.includes("Files") ?? false;

/** Takes a file that is dropped on any page to the page Import. The browser would open it in the place of the console. */
export function FileDrop() {
  const navigate = useNavigate();
  const mayWrite = useScope("WRITE");
  const [isDragging, setDragging] = useState(false);
  useEffect(() => {
    if (!mayWrite) return;
    const listeners = new AbortController();
    function listen(type: "dragover" | "dragleave" | "drop", handle: (event: DragEvent) => void) {
      const handleFiles = (event: DragEvent) => {
        if (!hasFiles(event)) return;
        event.preventDefault();
        handle(event);
      };
      document.addEventListener(type, handleFiles, { signal: listeners.signal });
    }
    listen("dragover", () => setDragging(true));
    listen("dragleave", (event) => setDragging(event.relatedTarget !== null));
    listen("drop", (event) => {
      setDragging(false);
      // An editor has taken the file as its text.
      if (event.target instanceof HTMLElement && event.target.isContentEditable) return;
      const isFolder = event.dataTransfer?.items[0]?.webkitGetAsEntry()?.isDirectory ?? false;
      chooseFile([...(event.dataTransfer?.files ?? [])], isFolder);
      void navigate({ to: "/import" });
    });
    return () => listeners.abort();
  }, [mayWrite, navigate]);
  useEffect(() => forgetChosenFile, []);
  return isDragging && <div className={styles.drop}>{text.dropFile}</div>;
}
