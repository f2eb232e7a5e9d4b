// The files of a change, a proposal or a rollout: as a list of their diffs, and in a sentence.
import { ChevronRight } from 'lucide-react';
import { Fragment, type ReactNode, useState } from 'react';
import type { Name } from '@/features/configuration/data';
import { useMessages } from '@/i18n/messages';
import { ConfigurationLink, nameKey, QualifiedName } from '@/ui/links';
import { Banner } from '@/ui/states';
import { type FileSet, fileCount, isSeveral } from './files';
import { changeMessages } from './messages';
import './changes.css';

/** Each open file takes requests and an editor, so further ones open on a click. */
const OPEN_AT_FIRST = 10;

interface Props<File> {
  files: File[];
  hidden?: number | null;
  /** After the name. */
  badges?: (file: File) => ReactNode;
  /** Shows also while the file is folded. */
  notices?: (file: File) => ReactNode;
  /** A single file has its name too. Without this, what surrounds the list names it. */
  namesSingle?: boolean;
  children: (file: File) => ReactNode;
}

export function FileList<File extends Name>({ files, hidden, namesSingle, ...parts }: Props<File>) {
  const t = useMessages(changeMessages);
  if (files[0] && files.length === 1 && !hidden && !namesSingle) return parts.children(files[0]);
  return (
    <>
      {Boolean(hidden) && <Banner tone="info">{t.hidden(hidden ?? 0)}</Banner>}
      <ul className="file-list" aria-label={t.files}>
        {files.map((file, index) => (
          <Entry key={nameKey(file)} file={file} opensAtFirst={index < OPEN_AT_FIRST} {...parts} />
        ))}
      </ul>
    </>
  );
}

type EntryProps<File> = Pick<Props<File>, 'badges' | 'notices' | 'children'> & { file: File; opensAtFirst: boolean };

function Entry<File extends Name>({ file, opensAtFirst, badges, notices, children }: EntryProps<File>) {
  const [isOpen, setOpen] = useState(opensAtFirst);
  return (
    <li>
      <button type="button" className="file-title" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        <ChevronRight aria-hidden />
        <strong>
          <QualifiedName name={file} />
        </strong>
        {badges?.(file)}
      </button>
      {notices?.(file)}
      {isOpen && children(file)}
    </li>
  );
}

export function Names({ files, tab }: { files: Name[]; tab?: string }) {
  const t = useMessages(changeMessages);
  return files.map((file, index) => (
    <Fragment key={nameKey(file)}>
      {index > 0 && t.comma}
      {tab ? <ConfigurationLink name={file} tab={tab} /> : <QualifiedName name={file} />}
    </Fragment>
  ));
}

/** Names all files of a set of several. With `tab`, each links to that tab of its page. */
export function FileNames({ set, lead, tab }: { set: FileSet; lead: (count: number) => string; tab?: string }) {
  const t = useMessages(changeMessages);
  if (!isSeveral(set)) return null;
  return (
    <p className="file-names">
      {lead(fileCount(set))}
      <Names files={set.files ?? []} tab={tab} />
      {Boolean(set.hiddenFiles) && t.andHidden(set.hiddenFiles ?? 0)}
    </p>
  );
}

/** In the dialog of an action. */
export function ConcernsAll({ set }: { set: FileSet }) {
  return <FileNames set={set} lead={useMessages(changeMessages).concernsAll} />;
}
