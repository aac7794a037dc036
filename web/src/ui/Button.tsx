import { Button as AriaButton, ToggleButton as AriaToggleButton } from "react-aria-components";
import type { ButtonProps, ToggleButtonProps } from "react-aria-components";
import { Link, type LinkProps } from "@tanstack/react-router";
import { useEffect, type ReactNode } from "react";
import styles from "./controls.module.css";

/** `quiet` has no border until it is pointed at; `primary` is the one action that a view is for. */
export type Emphasis = "normal" | "primary" | "quiet" | "danger";

export function Button({ emphasis = "normal", ...props }: ButtonProps & { emphasis?: Emphasis }) {
  const canBePending = props.isPending !== undefined;
  useEffect(() => (canBePending ? removeEmptyAnnouncements : undefined), [canBePending]);
  return <AriaButton {...props} className={`${styles.button} ${styles[emphasis]}`} />;
}

let announcementObserver: MutationObserver | undefined;

/** React Aria announces a pending button by an image that is labelled by the button and stays for seven seconds.
 * Remove those whose button is gone: they have no name. */
function removeEmptyAnnouncements() {
  const announcer = document.querySelector("[data-live-announcer]");
  if (!announcer) return;
  // The first announcement of a page is delayed, and may come after its button has gone.
  announcementObserver ??= new MutationObserver(removeEmptyAnnouncements);
  announcementObserver.observe(announcer, { childList: true, subtree: true });
  for (const announcement of announcer.querySelectorAll("[aria-labelledby]")) {
    const ids = announcement.getAttribute("aria-labelledby")?.split(" ") ?? [];
    if (!ids.some((id) => document.getElementById(id))) announcement.remove();
  }
}

export function ToggleButton(props: ToggleButtonProps) {
  return <AriaToggleButton {...props} className={`${styles.button} ${styles.normal}`} />;
}

/** A link that looks like a button, for actions that open another view. */
export function ButtonLink({
  emphasis = "normal",
  ...props
}: LinkProps & { emphasis?: Emphasis; children: ReactNode }) {
  return <Link {...props} className={`${styles.button} ${styles[emphasis]}`} />;
}
