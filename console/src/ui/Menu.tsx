// A button that opens a list of actions or choices.
import { Check, type LucideIcon } from 'lucide-react';
import { Menu as AriaMenu, MenuItem, MenuTrigger, Popover } from 'react-aria-components';
import { useMessages } from '@/i18n/messages';
import { Button, type ButtonProps } from './Button';
import { commonMessages } from './messages';
import { SafeText } from './SafeText';

export interface MenuEntry {
  label: string;
  icon?: LucideIcon;
  onAction: () => void;
  danger?: boolean;
  /** Marks the current one of several choices. */
  checked?: boolean;
  /** The right that the user lacks. */
  needs?: string | false;
}

export function Menu({ entries, ...button }: ButtonProps & { entries: (MenuEntry | false)[] }) {
  const t = useMessages(commonMessages);
  const shown = entries.filter((entry) => entry !== false);
  const checked = shown.filter((entry) => entry.checked).map((entry) => entry.label);
  return (
    <MenuTrigger>
      <Button {...button} />
      <Popover className="popover" placement="bottom end" offset={4}>
        <AriaMenu className="options" selectionMode={checked.length ? 'single' : 'none'} selectedKeys={checked}>
          {shown.map(({ label, icon: Icon, onAction, danger, needs, checked }) => (
            <MenuItem
              key={label}
              id={label}
              textValue={label}
              className={danger ? 'option danger' : 'option'}
              isDisabled={Boolean(needs)}
              onAction={onAction}
            >
              {Icon && <Icon aria-hidden />}
              <span className="grow">
                <SafeText>{label}</SafeText>
                {needs && (
                  <small>
                    <SafeText>{t.needsRight(needs)}</SafeText>
                  </small>
                )}
              </span>
              {checked && <Check aria-hidden />}
            </MenuItem>
          ))}
        </AriaMenu>
      </Popover>
    </MenuTrigger>
  );
}
