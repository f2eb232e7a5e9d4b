// The console: what all parts share, around the session and the pages.
import { QueryClientProvider } from '@tanstack/react-query';
import { RouterProvider } from '@tanstack/react-router';
import { useLayoutEffect } from 'react';
import { I18nProvider } from 'react-aria-components';
import { queryClient } from '@/api/query';
import { LOCALES, language } from '@/i18n/messages';
import { SessionGate } from '@/shell/SessionGate';
import { theme } from '@/shell/theme';
import { ToastRegion } from '@/ui/toast';
import { router } from './router';

export function App({ oidcFailure }: { oidcFailure?: Error }) {
  const locale = LOCALES[language.use()];
  const chosenTheme = theme.use();
  useLayoutEffect(() => {
    document.documentElement.lang = locale;
    document.documentElement.dataset.theme = chosenTheme;
  }, [locale, chosenTheme]);
  return (
    <I18nProvider locale={locale}>
      <QueryClientProvider client={queryClient}>
        <SessionGate oidcFailure={oidcFailure}>
          <RouterProvider router={router} />
        </SessionGate>
        <ToastRegion />
      </QueryClientProvider>
    </I18nProvider>
  );
}
