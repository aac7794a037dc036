import { useSyncExternalStore } from "react";

/** What was last dropped on the console, or chosen for an import. */
export interface ChosenFile {
  /** Differs for each choice, also of the same file. */
  id: number;
  /** Undefined for a folder, or for several files. */
  file: File | undefined;
}

let chosenFile: ChosenFile | undefined;
let lastId = 0;
const listeners = new Set<() => void>();

export function chooseFile(files: File[], isFolder = false): void {
  chosenFile = { id: ++lastId, file: files.length === 1 && !isFolder ? files[0] : undefined };
  for (const listener of listeners) listener();
}

/** Forget the choice, so that whoever signs in next doesn't find it. */
export function forgetChosenFile(): void {
  chosenFile = undefined;
}

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

export const useChosenFile = () => useSyncExternalStore(subscribe, () => chosenFile);
