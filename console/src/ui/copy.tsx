// Copying: of any text, of a snippet, and of an action as curl.
import { Copy, Terminal } from 'lucide-react';
import { type ApiCall, headersOf, urlOf } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { useSession } from '@/session/session';
import { curlCommand } from '@/text/curl';
import { Button } from './Button';
import { commonMessages } from './messages';
import { SafeText } from './SafeText';
import { toast } from './toast';

/** Pages over plain HTTP have no `navigator.clipboard`, and most consoles are such pages. */
async function writeClipboard(text: string): Promise<boolean> {
  if (navigator.clipboard) {
    return navigator.clipboard.writeText(text).then(
      () => true,
      () => false,
    );
  }
  const supply = (event: ClipboardEvent) => {
    event.clipboardData?.setData('text/plain', text);
    event.preventDefault();
  };
  document.addEventListener('copy', supply);
  const copied = document.execCommand('copy');
  document.removeEventListener('copy', supply);
  return copied;
}

export function useCopy(): (text: string) => Promise<void> {
  const t = useMessages(commonMessages);
  return async (text) => ((await writeClipboard(text)) ? toast(t.copied) : toast(t.copyFailed, 'warning'));
}

export function CopyButton({ text, label }: { text: string; label?: string }) {
  const t = useMessages(commonMessages);
  const copy = useCopy();
  return <Button icon={Copy} label={label ?? t.copy} variant="quiet" small onPress={() => copy(text)} />;
}

export function CopyAsCurl({ calls }: { calls: ApiCall[] }) {
  const t = useMessages(commonMessages);
  const copy = useCopy();
  const { signedIn } = useSession();
  const commands = () =>
    calls.map((call) => curlCommand({ ...call, url: urlOf(call), headers: headersOf(call) }, signedIn)).join('\n');
  return (
    <Button icon={Terminal} variant="quiet" disabled={calls.length === 0} onPress={() => copy(commands())}>
      {t.copyAsCurl}
    </Button>
  );
}

export function Snippet({ title, children }: { title: string; children: string }) {
  return (
    <figure className="snippet">
      <figcaption>
        {title}
        <CopyButton text={children} />
      </figcaption>
      <pre>
        <SafeText multiline mono limit={10_000}>
          {children}
        </SafeText>
      </pre>
    </figure>
  );
}
