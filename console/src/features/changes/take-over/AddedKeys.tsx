// The keys that a saved change adds, and the changed ones that name the source. They come first,
// since a new value may fit only the source.
import type { Schema } from '@/api/client';
import { Value } from '@/features/configuration/keys/ChangedKeys';
import { keyMessages } from '@/features/configuration/keys/messages';
import { useChangedKeys } from '@/features/configuration/keys/use-changed-keys';
import { useMessages } from '@/i18n/messages';
import { StateBadge } from '@/ui/Badge';
import { nameKey, QualifiedName } from '@/ui/links';
import { Section } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { changeMessages } from '../messages';
import type { PlannedFile } from './plan';

/** Of one file. Its diff has the others. */
const MOST_SHOWN = 20;

export function AddedKeys({ files, source }: { files: PlannedFile[]; source: string }) {
  const hasWarning = ({ merged }: PlannedFile) => Math.sign(merged.sourceSpecific.length);
  const taken = files
    .filter(({ state, content }) => state !== 'leftOut' && content !== null)
    .sort((a, b) => hasWarning(b) - hasWarning(a));
  return (
    <>
      <Keys kind="added" files={taken} source={source} />
      <Keys kind="changed" files={taken.filter(hasWarning)} source={source} />
    </>
  );
}

type Kind = 'added' | 'changed';

function Keys({ kind, files, source }: { kind: Kind; files: PlannedFile[]; source: string }) {
  const t = useMessages(changeMessages);
  return (
    <div className="added-keys">
      <Section title={t.keysToCheck[kind]}>
        {kind === 'added' && <p className="muted">{t.addedKeysText}</p>}
        {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
        <div className="key-box changed-keys" tabIndex={0}>
          <table className="key-table" aria-label={t.keysToCheck[kind]}>
            <tbody>
              {files.map((file) => (
                <Rows key={nameKey(file)} kind={kind} file={file} source={source} />
              ))}
            </tbody>
          </table>
        </div>
      </Section>
    </div>
  );
}

function Rows({ kind, file, source }: { kind: Kind; file: PlannedFile; source: string }) {
  const [t, words] = [useMessages(changeMessages), useMessages(keyMessages)];
  const { merged, decision } = file;
  const side = (content: string | null) => ({ content: content ?? '', format: merged.saved.type });
  const { changes } = useChangedKeys(file, decision && side(file.present), side(file.content));
  // A warning holds while the key has the value that the node has warned of.
  const isWarned = ({ path, after }: Schema['ChangedKey']) =>
    merged.sourceSpecific.includes(path) && merged.keys.some((key) => key.path === path && key.after === after);
  const keys = (decision ? (changes?.keys ?? []) : merged.keys)
    .filter((key) => (kind === 'added' ? key.before === null : key.before !== null && isWarned(key)))
    .sort((a, b) => Number(isWarned(b)) - Number(isWarned(a)));
  const shown = keys.filter((key, index) => index < MOST_SHOWN || isWarned(key));
  return shown.map((key, index) => (
    <tr key={key.selector}>
      <td className="muted">
        <span>
          <QualifiedName name={file} />
        </span>
      </td>
      <th scope="row">
        <SafeText mono limit={200}>
          {key.path}
        </SafeText>
      </th>
      <td>
        <Value value={key.after} other={null} />
        {isWarned(key) && (
          <p>
            <StateBadge tone="warning">
              <SafeText limit={200}>{t.sourceSpecific(source)}</SafeText>
            </StateBadge>
          </p>
        )}
        {index === shown.length - 1 && keys.length > shown.length && (
          <p className="muted">{words.more(keys.length - shown.length)}</p>
        )}
      </td>
    </tr>
  ));
}
