// A short notice that an action has worked. Errors belong where they happen, not here.
import { useEffect, useState } from 'react';
import { StateBadge, type Tone } from './Badge';
import { SafeText } from './SafeText';

const SHOWN_MS = 5_000;

interface Toast {
  text: string;
  tone: Tone;
}

let show: (toast: Toast) => void = () => {};

export function toast(text: string, tone: Tone = 'good'): void {
  show({ text, tone });
}

export function ToastRegion() {
  const [current, setCurrent] = useState<Toast>();
  useEffect(() => {
    show = setCurrent;
    const timer = current && setTimeout(() => setCurrent(undefined), SHOWN_MS);
    return () => clearTimeout(timer);
  }, [current]);
  return (
    // The attribute keeps React Aria from hiding the region behind a dialog.
    <div className="toasts" role="status" data-react-aria-top-layer>
      {current && (
        <div className="toast">
          <StateBadge tone={current.tone}>
            <SafeText>{current.text}</SafeText>
          </StateBadge>
        </div>
      )}
    </div>
  );
}
