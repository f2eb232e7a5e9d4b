// Saves the answer of a call as a file. It has no timeout: a backup or an export can take minutes.
import { useMutation } from '@tanstack/react-query';
import { formatClock, formatDay } from '@/i18n/time';
import { saveFile } from '@/ui/download';
import { type ApiCall, ApiError, open } from './client';

export interface Download {
  /** The file is named `stem`, the time, and `extension`. */
  start(request: ApiCall, stem: string, extension: string): void;
  pending: boolean;
  error: Error | null;
}

export function useDownload(onSaved?: () => void): Download {
  const { mutate, isPending, error } = useMutation({
    networkMode: 'always',
    onSuccess: () => onSaved?.(),
    mutationFn: async ({ request, name }: { request: ApiCall; name: string }) => {
      const response = await open(request);
      saveFile(name, await response.blob().catch(() => Promise.reject(new ApiError(0, { code: 'noAnswer' }))));
    },
  });
  const start = (request: ApiCall, stem: string, extension: string) => {
    const now = new Date();
    mutate({ request, name: `${stem}-${formatDay(now)}-${formatClock(now).replaceAll(':', '')}.${extension}` });
  };
  return { start, pending: isPending, error };
}
