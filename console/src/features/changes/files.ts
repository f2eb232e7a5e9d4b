// The files of a change, a proposal or a rollout. For the latter two, the API lists them only if there are several.
import type { Schema } from '@/api/client';
import type { Name } from '@/features/configuration/data';
import { nameKey } from '@/ui/links';

/** The limits of a set. */
export const MOST_FILES = 100;
const MOST_BYTES = 4 << 20;

export interface FileSet<File = Name> {
  files?: File[];
  hiddenFiles?: number | null;
}

/** Those that the user may read. */
export function filesOf<Whole extends Name & FileSet>(set: Whole): (Whole | NonNullable<Whole['files']>[number])[] {
  return set.files?.length ? set.files : [set];
}

export function fileIn<Whole extends Name & FileSet>(set: Whole, name: Name) {
  return filesOf(set).find((file) => nameKey(file) === nameKey(name));
}

export const fileCount = ({ files, hiddenFiles }: FileSet<unknown>) => (files?.length || 1) + (hiddenFiles ?? 0);

export const isSeveral = (set: FileSet<unknown>) => fileCount(set) > 1;

export function fitsOneSet(files: { content: string }[]): boolean {
  return files.length <= MOST_FILES && new Blob(files.map(({ content }) => content)).size <= MOST_BYTES;
}

/** The files of a change, with their full names. */
export function changedFiles({ namespace, files }: Schema['Change']) {
  return files.map((file) => ({ ...file, namespace }));
}
