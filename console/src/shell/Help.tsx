// The keyboard shortcuts, and the version.
import { CircleHelp } from 'lucide-react';
import { useState } from 'react';
import { useMessages } from '@/i18n/messages';
import { useSession } from '@/session/session';
import { Button } from '@/ui/Button';
import { Dialog } from '@/ui/Dialog';
import { Facts, Section } from '@/ui/Page';
import { useShortcut } from '@/ui/shortcut';
import { OWN_BUILD } from './build';
import { shellMessages } from './messages';

export function Help() {
  const t = useMessages(shellMessages);
  const session = useSession();
  const [isOpen, setIsOpen] = useState(false);
  useShortcut('?', () => setIsOpen(true));
  return (
    <>
      <Button icon={CircleHelp} label={t.help} variant="quiet" onPress={() => setIsOpen(true)} />
      {isOpen && (
        <Dialog title={t.help} onClose={() => setIsOpen(false)}>
          <Section title={t.shortcuts}>
            <ul className="shortcuts">
              {Object.entries(t.keys).map(([key, action]) => (
                <li key={key}>
                  {action} <kbd>{key}</kbd>
                </li>
              ))}
            </ul>
          </Section>
          <Section title={t.about}>
            <Facts
              facts={[
                [t.version, session.version],
                [t.node, session.node],
              ]}
            />
            <a href={`assets/${OWN_BUILD}/licenses.txt`} target="_blank" rel="noreferrer">
              {t.licenses}
            </a>
          </Section>
        </Dialog>
      )}
    </>
  );
}
