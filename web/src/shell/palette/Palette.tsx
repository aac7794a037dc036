import { useId, useState, type KeyboardEvent } from "react";
import { isOwnKind } from "../../domain/kinds";
import { KindMark } from "../../ui/Item";
import { Dialog } from "../../ui/Overlay";
import { text as texts } from "../text";
import styles from "./palette.module.css";
import { useCommands, type Command } from "./useCommands";
import { useFoundItems } from "./useFoundItems";

interface PaletteProps {
  tenants: readonly string[];
  onClose: () => void;
  onHelp: () => void;
}

/** Finds pages, actions and items by what is typed, and opens them by keyboard. */
export default function Palette({ tenants, onClose, onHelp }: PaletteProps) {
  const [text, setText] = useState("");
  const groups = [
    { title: texts.pagesAndActions, commands: useCommands(text, tenants, onHelp) },
    { title: texts.items, commands: useFoundItems(text.trim()) },
  ];
  return (
    <Dialog title={texts.commands} isOpen onOpenChange={onClose}>
      <CommandList
        text={text}
        onTextChange={setText}
        groups={groups.filter(({ commands }) => commands.length > 0)}
        onRun={(command) => {
          onClose();
          command.run();
        }}
      />
    </Dialog>
  );
}

interface CommandListProps {
  text: string;
  onTextChange: (text: string) => void;
  groups: { title: string; commands: Command[] }[];
  onRun: (command: Command) => void;
}

/** A field with a list below it. The focus stays in the field, and the arrows choose from the list.
 *
 * The components of react-aria-components for this would be loaded with the first page, since others depend on them. */
function CommandList({ text, onTextChange, groups, onRun }: CommandListProps) {
  const listId = useId();
  const [selectedId, setSelectedId] = useState<string>();
  const commands = groups.flatMap((group) => group.commands);
  const selected = commands.find(({ id }) => id === selectedId) ?? commands[0];

  function handleKey(event: KeyboardEvent) {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (event.key === "Enter" && selected) onRun(selected);
    else if (step && selected) {
      const index = (commands.indexOf(selected) + step + commands.length) % commands.length;
      setSelectedId(commands[index]?.id);
    } else return;
    event.preventDefault();
  }
  return (
    <>
      <input
        className={styles.field}
        role="combobox"
        aria-label={texts.commands}
        aria-expanded
        aria-controls={listId}
        aria-activedescendant={selected && `${listId} ${selected.id}`.replaceAll(" ", "-")}
        autoComplete="off"
        autoFocus
        placeholder={texts.commandsHint}
        value={text}
        onChange={(event) => {
          onTextChange(event.target.value);
          setSelectedId(undefined);
        }}
        onKeyDown={handleKey}
      />
      <div id={listId} role="listbox" aria-label={texts.commands} className={styles.list}>
        {groups.map((group) => (
          <div key={group.title} role="group" aria-label={group.title}>
            <p className={styles.title} aria-hidden>
              {group.title}
            </p>
            {group.commands.map((command) => (
              <div
                key={command.id}
                id={`${listId} ${command.id}`.replaceAll(" ", "-")}
                role="option"
                aria-selected={command === selected}
                ref={command === selected ? scrollIntoView : undefined}
                className={styles.option}
                onClick={() => onRun(command)}
              >
                {command.kind && <KindMark kind={command.kind} />}
                <span className={styles.name}>{command.title}</span>
                {isOwnKind(command.kind) && <small className={styles.kind}>{command.kind}</small>}
                {command.keys && <kbd>{command.keys}</kbd>}
              </div>
            ))}
          </div>
        ))}
      </div>
    </>
  );
}

function scrollIntoView(element: HTMLElement | null) {
  element?.scrollIntoView({ block: "nearest" });
}
