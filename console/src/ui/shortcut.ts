// Keyboard shortcuts. None fires during IME input, and plain keys do not fire in a field or under a dialog.
import { useEffect, useEffectEvent } from 'react';

/** Safari ends a composition before it sends the key, which then has only the code 229. */
export function isComposing(event: KeyboardEvent): boolean {
  return event.isComposing || event.keyCode === 229;
}

/** `shortcut` is a key such as `e`, or `mod+s` for Ctrl or Command with a key. */
export function useShortcut(shortcut: string, action: () => void, enabled = true): void {
  const act = useEffectEvent(action);
  useEffect(() => {
    if (!enabled) return;
    const withModifier = shortcut.startsWith('mod+');
    const key = shortcut.replace('mod+', '');
    const listener = (event: KeyboardEvent) => {
      // Autofill sends events without a key.
      if (isComposing(event) || event.altKey || event.key?.toLowerCase() !== key) return;
      if (withModifier !== (event.ctrlKey || event.metaKey)) return;
      const inField =
        event.target instanceof Element &&
        event.target.closest('input:not([type=checkbox], [type=radio]), textarea, select, [contenteditable=true]');
      if (!withModifier && inField) return;
      const underDialog = document.querySelector('.overlay, .popover');
      if (withModifier || !underDialog) event.preventDefault();
      if (!underDialog) act();
    };
    window.addEventListener('keydown', listener, true);
    return () => window.removeEventListener('keydown', listener, true);
  }, [shortcut, enabled]);
}
