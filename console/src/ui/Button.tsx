// The button. For a link that looks like one, give the link the class `button`.
import { LoaderCircle, type LucideIcon } from 'lucide-react';
import type { ReactNode } from 'react';
import { Button as AriaButton, Tooltip, TooltipTrigger } from 'react-aria-components';
import { useMessages } from '@/i18n/messages';
import { visible } from '@/text/visible';
import { commonMessages } from './messages';

export interface ButtonProps {
  children?: ReactNode;
  icon?: LucideIcon;
  /** The name of a button that shows only its icon. */
  label?: string;
  variant?: 'primary' | 'danger' | 'quiet';
  small?: boolean;
  type?: 'button' | 'submit';
  disabled?: boolean;
  pending?: boolean;
  /** The right that the user lacks. The button does nothing, but takes the focus and names the right. */
  needs?: string | false;
  autoFocus?: boolean;
  onPress?: () => void;
}

export function Button({ children, icon, label, variant, small, disabled, pending, needs, ...rest }: ButtonProps) {
  const t = useMessages(commonMessages);
  const Icon = pending ? LoaderCircle : icon;
  const hint = needs ? t.needsRight(visible(needs)) : label;
  // Unlike a disabled button, it keeps the focus.
  const isInert = Boolean(needs || pending);
  const button = (
    <AriaButton
      className={['button', variant, small && 'small', !children && 'icon-only'].filter(Boolean).join(' ')}
      aria-label={label}
      aria-disabled={isInert || undefined}
      isDisabled={disabled}
      {...(isInert ? {} : rest)}
    >
      {Icon && <Icon aria-hidden className={pending ? 'spinning' : undefined} />}
      {children}
    </AriaButton>
  );
  if (!hint) return button;
  return (
    <TooltipTrigger delay={needs ? 0 : 600} closeDelay={0} shouldCloseOnPress={!needs}>
      {button}
      <Tooltip className="tooltip" offset={6}>
        {hint}
      </Tooltip>
    </TooltipTrigger>
  );
}
