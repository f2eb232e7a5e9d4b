// The columns of the list of configurations.
import { Link } from '@tanstack/react-router';
import { FlaskConical, Lock } from 'lucide-react';
import type { Schema } from '@/api/client';
import { FORMATS, formatOf, grayId } from '@/features/configuration/data';
import { useMessages } from '@/i18n/messages';
import { useNeeds } from '@/session/session';
import { StateBadge, Tag } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { nameOf } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { NamespaceTag } from '@/ui/NamespaceTag';
import { SafeText } from '@/ui/SafeText';
import type { Column } from '@/ui/Table';
import { Time } from '@/ui/Time';
import type { Filters } from './filters';
import { messages } from './messages';

type Row = Schema['ConfigurationSummary'];

export function useColumns({ query, view, sorting }: Filters, onRestore: (row: Row) => void): (Column<Row> | false)[] {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const needs = useNeeds();
  const { content } = query;
  if (content) return [{ header: t.matchingLines, cell: (row) => <Hit row={row} wanted={content} /> }];
  const isRemoved = view === 'removed';
  return [
    {
      header: t.dataId,
      wrap: true,
      sort: sorting?.byName,
      cell: (row) => (
        <div className="configuration-name">
          <NameLink row={row} />
          <States row={row} />
          <Remarks row={row} />
        </div>
      ),
    },
    {
      header: common.group,
      width: 210,
      wrap: true,
      secondary: true,
      cell: (row) => (
        <small className="muted">
          <SafeText>{row.group}</SafeText>
        </small>
      ),
    },
    {
      header: t.application,
      width: 140,
      wrap: true,
      secondary: true,
      cell: (row) => (
        <small className="muted">
          <SafeText>{row.application}</SafeText>
        </small>
      ),
    },
    {
      header: isRemoved ? t.removedBy : t.author,
      width: 110,
      wrap: true,
      secondary: true,
      cell: (row) => (row.author ? <SafeText>{row.author}</SafeText> : <span className="muted">{t.anonymous}</span>),
    },
    {
      header: isRemoved ? t.removedAt : t.changed,
      sort: sorting?.byChange,
      width: 100,
      align: 'end',
      cell: (row) => (
        <span className="muted">
          <Time value={row.time} />
        </span>
      ),
    },
    isRemoved && {
      header: common.actions,
      width: 96,
      align: 'end',
      cell: (row) => (
        <Button small needs={needs.propose(row.may, row.namespace)} onPress={() => onRestore(row)}>
          {t.restore}
        </Button>
      ),
    },
  ];
}

function searchOf(row: Row, match = row.matches[0]) {
  if (row.removed) return { ...nameOf(row), tab: 'versions' };
  const gray = row.gray.find((release) => release.version === match?.version);
  return { ...nameOf(row), gray: gray && grayId(gray.tag), line: match && String(match.line) };
}

function NameLink({ row }: { row: Row }) {
  return (
    <Link to="/configuration" search={searchOf(row)}>
      <SafeText>{row.name}</SafeText>
    </Link>
  );
}

function States({ row }: { row: Row }) {
  const t = useMessages(messages);
  return (
    <>
      {row.gray.length > 0 && (
        <StateBadge tone="warning" icon={FlaskConical}>
          {t.gray}
        </StateBadge>
      )}
      {row.encrypted && (
        <StateBadge tone="neutral" icon={Lock}>
          {t.encrypted}
        </StateBadge>
      )}
    </>
  );
}

/** The format is named only where the name does not tell it. */
function Remarks({ row: { name, type, description, tags } }: { row: Row }) {
  const labels = formatOf(name) === type ? tags : [FORMATS[type], ...tags];
  if (!description && labels.length === 0) return null;
  return (
    <small className="muted">
      {description && <SafeText>{description}</SafeText>}
      {labels.map((label, index) => (
        <Tag key={index}>
          <SafeText>{label}</SafeText>
        </Tag>
      ))}
    </small>
  );
}

function Hit({ row, wanted }: { row: Row; wanted: string }) {
  const t = useMessages(messages);
  return (
    <div className="hit">
      <div className="hit-title">
        <NameLink row={row} />
        <NamespaceTag namespace={row.namespace} />
        <span className="muted">
          <SafeText mono>{row.group}</SafeText>
        </span>
        <States row={row} />
      </div>
      {row.matches.map((match) => (
        <Link
          key={`${match.version} ${match.line}`}
          className="hit-line"
          to="/configuration"
          search={searchOf(row, match)}
        >
          <span className="muted mono" title={t.atLine(match.line)}>
            {match.line}
          </span>
          <span>
            <Marked text={match.text} wanted={wanted} />
            {match.version !== row.version && (
              <>
                {' '}
                <Tag>{t.gray}</Tag>
              </>
            )}
          </span>
        </Link>
      ))}
      {row.matchCount > row.matches.length && (
        <small className="muted">{t.moreLines(row.matchCount - row.matches.length)}</small>
      )}
    </div>
  );
}

function Marked({ text, wanted }: { text: string; wanted: string }) {
  // The line of a nested key has only the last part of its path.
  const word = text.toLowerCase().includes(wanted.toLowerCase()) ? wanted : wanted.split('.').at(-1) || wanted;
  const parts = text.trim().split(new RegExp(`(${word.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')})`, 'iu'));
  return parts.map((part, index) => {
    const Wrapper = index % 2 === 1 ? 'mark' : 'span';
    return (
      <Wrapper key={index}>
        <SafeText mono multiline>
          {part}
        </SafeText>
      </Wrapper>
    );
  });
}
