// What stands in place of a page that does not exist or has failed.
import { type ErrorComponentProps, Link } from '@tanstack/react-router';
import { useMessages } from '@/i18n/messages';
import { Button } from '@/ui/Button';
import { Page } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { shellMessages } from './messages';

export function NotFoundPage() {
  const t = useMessages(shellMessages);
  return (
    <Page title={t.notFound}>
      <Link to="/">{t.pages['/']}</Link>
    </Page>
  );
}

/** After an upgrade the node no longer has the files of this build, and a reload helps. */
export function BrokenPage({ error }: ErrorComponentProps) {
  const t = useMessages(shellMessages);
  return (
    <Page title={t.broken}>
      <Banner
        tone="bad"
        action={
          <Button small onPress={() => location.reload()}>
            {t.reload}
          </Button>
        }
      >
        <SafeText>{String(error)}</SafeText>
      </Banner>
    </Page>
  );
}
