// The switches for language and theme.
import { Contrast, Languages, Monitor, Moon, Sun } from 'lucide-react';
import { language, useMessages } from '@/i18n/messages';
import { Button } from '@/ui/Button';
import { Menu } from '@/ui/Menu';
import { shellMessages } from './messages';
import { THEMES, theme } from './theme';

const ICONS = { system: Monitor, light: Sun, dark: Moon };

export function Appearance() {
  const t = useMessages(shellMessages);
  const chosen = theme.use();
  const entries = THEMES.map((name) => ({
    label: t.themes[name],
    icon: ICONS[name],
    checked: name === chosen,
    onAction: () => theme.set(name),
  }));
  return (
    <>
      <Button icon={Languages} variant="quiet" onPress={() => language.set(language.get() === 'en' ? 'zh' : 'en')}>
        {t.otherLanguage}
      </Button>
      <Menu icon={Contrast} label={t.theme} variant="quiet" entries={entries} />
    </>
  );
}
